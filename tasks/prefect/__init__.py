"""The stages of an experiment as Prefect tasks, and their presentation in Prefect's UI.

Prefect displays and schedules the work, but the ledger determines which work is already done. The
tasks therefore have no cache, and only wrap the ordinary Python functions in `tasks/`. The module
`stages` defines these tasks. `artifacts` and `answer_artifact` put the progress and the answer on a
flow run's page. `flow_run_states` labels each flow run with its workspace and experiment. For
example, if a killed command has left its flow run RUNNING, `quorumlab reconcile` finds the flow run
by those labels and corrects the flow run's state. `night_in_prefect` shows the verdict on a scheduled
experiment.
"""
