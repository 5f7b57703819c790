"""Let several short runs use one fork, and still start each of them in the state of a new fork.

A fork and its page faults cost about 9 ms, which is more than a run of a Monte Carlo study. A *shared
fork* therefore stays after its run, undoes what the run has done, and takes the next request:

1. The new fork records all Python objects that a module can reach (`heap`), and the settings that compiled
   code keeps for the process (`settings`).
2. It executes a run.
3. It restores the settings and the objects, and then compares them with the records. If anything
   still differs, the fork ends. The run is valid all the same, because it began in a clean state. The
   next run gets a new fork.

For example, `Agent.count += 1` and `pandas.set_option(...)` are undone. After `numpy.mean = my_mean`, the
fork ends, because compiled code may have kept the new function.

This module does not import the model again, as `reimport` does. A second import would repeat what the
first has done to libraries, and `reimport` looks only at some of their variables. Here the comparison
covers all of them after every run, so it also finds a change at only one point or one seed.

Compiled code can keep state that no comparison sees. So only models with known libraries share a fork
(`conditions`), and the worker repeats some runs in new forks (`sim_core/runs/shared_forks.py`).

Two things remain that neither finds: what uninitialised memory holds, and when garbage is collected. That
is why the user has to ask for sharing, with `isolation=shared`.

A run in a shared fork must be harmless to repeat. If it is about to change a file outside its private
copy, or to start a program or a thread, it is abandoned before that happens (`fork`). The worker then
executes it in a fork of its own.
"""
