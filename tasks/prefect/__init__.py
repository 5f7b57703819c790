"""The stages as Prefect tasks, and what Prefect's pages show of them.

Prefect shows and schedules the work, but the ledger decides what is done already. So the tasks have
no cache, and only wrap the plain functions of `tasks/` (`stages`). `artifacts` and
`answer_artifact` put the progress and the answer on a flow run's page. `flow_run_states` labels
each flow run with its workspace and experiment. For example, if a killed command has left its flow
run RUNNING, `quorumlab reconcile` finds it by those labels, and corrects it.
"""
