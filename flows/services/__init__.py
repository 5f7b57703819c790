"""Start, find and stop the services of a workspace.

Prefect needs a server, and users want web interfaces. There are two ways to start them:

- `quorumlab up` starts five background services: Prefect's server, Prefect's worker, MLflow's
  server, the dashboard, and a Ray instance that experiments share. These services run until
  `quorumlab down`.
- Without `up`, a command starts a *temporary* Prefect server, which ends with the command. That
  server uses the workspace's database, so a later `up` shows the command's flow run too.

All services listen on localhost only. Prefect's server has a password, and Ray has a token, because
every user of a machine can connect to localhost, and both services execute the code that is
submitted to them. MLflow and the dashboard show results, and need the same password as Prefect.
Later commands find the services through `tasks/services/service_processes.py`.

    start_stop.py           `up` and `down`: the order in which services start
    login_gate.py           the login of MLflow and the dashboard
    mlflow_server.py        MLflow's server, behind that login
    ray_service.py          keeps the shared Ray running
    register.py             registers quorumlab's deployments and the project's deployments
    project_deployments.py  finds and checks the project's deployments
    schedules.py            sets the schedules of prefect.yaml, and keeps those from Prefect's UI
    plain_forms.py          simplifies the forms of quorumlab's deployments
    missed_runs.py          skips scheduled flow runs that were due while the services were down
    heartbeats.py           lets the server notice a flow run whose process has died
    prefect_server.py       chooses the Prefect server for a command
    temporary_server.py     the process of a temporary Prefect server
    prefect_database.py     the database of Prefect's server
    server_process.py       makes Prefect's server wait for SQLite's write lock
    mlflow_pages.py         links to an experiment's pages in MLflow
"""
