"""Start, find and stop the services of a workspace.

Prefect needs a server, and users want pages. There are two ways to get them:

- `quorumlab up` starts five lasting services: Prefect's server, Prefect's worker, MLflow's server, the
  dashboard, and a Ray that experiments share. They run until `quorumlab down`.
- Without `up`, a command starts a *temporary* Prefect server, which ends with the command. It uses the
  workspace's database, so a later `up` shows the command's flow run too.

All listen on localhost only. Prefect's server has a password, and Ray a token, because every user of a
machine can connect there, and both execute what they are given.

    start_stop.py           `up` and `down`: what starts in which order
    processes.py            `services.json`, through which later commands find the services
    ray_service.py          keeps the shared Ray running
    register.py             registers the deployments: ours, and those of `project_deployments.py`
    plain_forms.py          simplifies their forms
    missed_runs.py          skips what schedules had planned while the services were down
    heartbeats.py           lets the server notice a flow run whose process has died
    prefect_server.py       chooses the server for a command; `temporary_server.py` is its process
    prefect_database.py     the server's database; `server_process.py` makes it wait for SQLite's lock
    mlflow_pages.py         links to an experiment's pages in MLflow
"""
