"""Compose a study: turn files and overrides into a validated configuration and its points.

An *override* is an argument such as `parameters.tills=2`. A *sweep* is an override with several
values. A *point* consists of a label and the settings that differ from the shared configuration.
quorumlab uses Hydra only to merge settings. Sweeps are expanded by quorumlab, not by Hydra, because
all points belong to one experiment.

**Composing already runs the user's code.** The model's parameters and their defaults are part of
the settings, and can be read only from the model. Overrides and interpolations may refer to the
parameters, so loading the model cannot wait for a later stage. `values.load_values` therefore calls
the model's `Preparation.complete`. For a user's model, that method freezes the project (takes a
snapshot of its code and data), searches the ledger for versions whose runs can be reused, and loads
and briefly tests the model (`sim_core.user_models`). `values.read_values` stops before that step.

`compose.compose_experiment` goes through these modules:

1. `overrides` checks the overrides that the user has typed. `names`, `metric_overrides` and `given`
   deal with keys and values that Hydra's grammar cannot express.
2. `sweeps` expands the sweeps into one list of overrides for each combination. `studies` splits
   a sweep over studies beforehand, because each study is an experiment of its own.
3. `hydra_config` lets Hydra merge the files (`search_path`, `project_files`) and the overrides.
   `study_model` lets a study name its model. `hydra_errors` and `quoting` explain Hydra's errors.
4. `values` lets the model complete the merged values, and then validates them against the model's
   schema. Steps 3 and 4 are done for the shared configuration, and again for each combination of
   the sweep. Before validation, `offered_intervention` removes an intervention if only the model's
   file sets it.
5. `points` combines the sweeps with the study's named points, which may have sweeps or designs of
   their own. `labels` names the resulting points, and `design_points` makes the rows of a design,
   whose factors `factor_checks` has checked. `similar_points` composes each of these points.
   `tables`, `calibration` and `search` add the settings for a table of values for uncertain inputs,
   a calibration or a search.
6. `derived_values` keeps the interpolations that depend on values which are drawn later, and
   `command_line` records the command.

For example, `-m --model shop.py:run parameters.tills=1,2` gives one configuration and the points
`tills-1` and `tills-2`. `registered` defines which values a Prefect form may set.
`study_sweeps` lets a form change a study's sweeps, and `swept_policies` lets it offer a sweep's policies.
"""
