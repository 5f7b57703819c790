"""The way from a composed study to `flows/experiment.py`, which all entry points share.

head_start.py       starts the slow child processes while the study is still being composed
recent_studies.py   guesses whether a command repeats a study, and so needs none of them
launch.py           plans and names the experiment, and runs it or submits it as a job
earlier_release.py  decides whether an experiment of an earlier release goes on
runs_check.py       checks that stored runs are still valid before they are reused
work_left.py        finds out whether an experiment has anything to simulate
flow_run.py         runs the experiment as a flow run of Prefect
"""
