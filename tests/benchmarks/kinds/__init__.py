"""What a run of each kind of model costs, beside the same run in a process pool.

    python -m tests.benchmarks.kinds PYTHON [KIND ...]

PYTHON has Numba, JAX, PyTorch, SimPy, Mesa and pandas. `models/` has a file for each kind. Its `work` is
about the milliseconds of a run.

The figures are processor seconds of all processes, on Linux. Each is the difference between two commands,
so that it leaves out what a command costs once, such as the services and the first compilation.
"""
