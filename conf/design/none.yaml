# No sampling. Points come from the study or a sweep, or the base configuration is the only point.
kind: none
