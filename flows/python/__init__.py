"""The Python interface: `quorumlab.run` and its `Results`, for scripts and notebooks.

A call runs the same experiment as the command line, with the same settings and the same ledger. The
difficulty is that a caller passes objects in memory, while runs happen in other processes, and must be
repeatable from files on another day. So every argument is turned into text or into a file first:

    results = quorumlab.run(model=shop, parameters={"tills": [1, 2, 3]}, replicates=10)

becomes `--model shop.py:shop parameters.tills=1,2,3 experiment.replicates=10`.

1. `api.py` has `run`, `optimise` and `calibrate`. `plain_arguments.py` turns their arguments into
   overrides, with `plain_parameters.py` and `plain_intervention.py` for the values of the points.
2. `notebook/ways.py` decides how the model gets to the runs. An imported model is named by its file
   (`model_objects.py`), once `imported/` has shown that the file still is what the caller has. A model
   from cells or a script is written into a file (`notebook/`).
3. `flows/launch.py` runs the experiment, as it does for the command line.
4. `load_results.py` reads it from the ledger as `Results`. That class is in `results.py`, with its charts
   in `result_charts.py` and the data of single runs in `run_data.py`.
"""
