"""The steps with which `flows/services/register.py` registers deployments.

project_deployments.py  finds and checks the project's deployments
schedules.py            sets the schedules of prefect.yaml, and keeps those from Prefect's UI
plain_forms.py          simplifies the forms of quorumlab's deployments
missed_runs.py          skips scheduled flow runs that were due while the services were down
shared_work.py          lets the forms share the import of a model

A study's form overrides single lines of the study, so its run keys are those of the edited file.
"""
