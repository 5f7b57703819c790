"""What the runs have recorded, and the facts that follow from it alone, without the ledger.

- `units`: the conversion of a run's numbers to common units.
- `categories` and `state_counts`: results that are strings, and counts of agents by state.
- `interventions`: when an intervention began, and whether it had an effect.
- `run_settings`: the setting that a name in a formula stands for.
- `chance`: whether a constant is exact, or only lacks a seed.
- `run_warnings`: reasons to distrust the results.
"""
