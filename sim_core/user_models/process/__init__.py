"""Our side of the model's process: how it is started, what it is asked, and what it reports.

    pool.py           keeps the loaded models of a driver or worker
    loaded_model.py   one process, with its private copy of the project
    handle.py         the pipe to that process, and its limits

`isolation.py` decides where a run starts, and `shared_libraries.py` and `spare.py` make that start
quicker. `request.py` builds the request for a run. Of the responses, `steps.py` reads the series,
`resuming.py` the checkpoints, and `usage.py` and `read_variables.py` what the run has used.
`sim_core/model_process` is the other side.
"""
