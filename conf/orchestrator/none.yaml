# Runs without a server, Prefect or Great Expectations. The same validation rules apply.
kind: none
