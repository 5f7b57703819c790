"""Compose a study: turn files and overrides into a validated configuration and its points.

An *override* is a word such as `parameters.tills=2`. A *sweep* is an override with several values. A
*point* has a label, and the settings in which it differs from the configuration. quorumlab uses Hydra
only to merge settings, and expands sweeps itself, because all points belong to one experiment.

**Composing already runs the user's code.** Only the model knows its parameters and their defaults, and
these are part of the settings. Overrides and interpolations may name them, so this cannot wait for a
later stage. So `values.load_values` calls the model's `Preparation.complete`. For a user's model, that
freezes the project, reads the ledger for versions whose runs can be reused, and loads and tries the
model (`sim_core.user_models`). `values.read_values` stops before that step.

`compose.compose_experiment` goes through these modules:

1. `overrides` checks what the user has typed. `names`, `metric_overrides` and `given` deal with keys
   and values that Hydra's grammar cannot express.
2. `sweeps` expands the sweeps into one list of overrides for each combination.
3. `hydra_config` lets Hydra merge the files (`search_path`, `project_files`) and the overrides.
   `hydra_errors` and `quoting` explain what Hydra refuses.
4. `values` has the model complete the result, and the model's schema validates it. Steps 3 and 4
   are done for the configuration, and again for each combination. `offered_intervention` first
   leaves out an intervention that only the model's file has.
5. `points` combines the sweeps with the points and parts of a study, `labels` names them, and
   `design_points` makes the points of a design. `tables`, `calibration` and `search` add what a
   table of draws, a calibration or a search needs.
6. `derived_values` keeps the interpolations that must follow values which are drawn later, and
   `command_line` records the command.

For example, `-m --model shop.py:run parameters.tills=1,2` gives one configuration and the points
`tills-1` and `tills-2`. What a form in Prefect may set is decided in `registered`.
"""
