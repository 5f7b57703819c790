"""Read, check and tidy what a workspace has stored. Nothing here launches an experiment.

- `settings.py` and `plan.py` rebuild the configuration and the plan of a stored experiment.
- `failed_extension.py` undoes an extension that has failed, and `lost_tables.py` restores tables.
- `clean_up.py` removes the data that no experiment needs.
"""
