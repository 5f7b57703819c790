"""`Results`: an experiment as a script or a notebook reads it.

load_results.py     `load` and `experiments`, which read the ledger
results.py          the class `Results`
result_charts.py    its pictures, and its display in a notebook
run_data.py         its methods for the data of single runs
run_arrays.py       the frame of `Results.arrays`
compare_results.py  its comparison with another experiment
batch_results.py    a subclass that can replace the rows of Mesa's `batch_run`
figure_calls.py     calls a figure that is a function of the user's
figure_process.py   the child process that does so for the figures of a study
"""
