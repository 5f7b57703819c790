"""Find the runs that are already in MLflow, and keep what matters of them.

groups      locates an experiment in MLflow
owner       tells this workspace's runs from those of other workspaces
completion  completes live runs with the final results
additions   copies what users have added to a run to its replacement
list_names  lets MLflow's list tell points apart
"""
