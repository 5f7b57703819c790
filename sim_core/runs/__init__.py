"""Define and identify runs, and simulate them so that they can be stopped and resumed.

A *point* is one configuration of the model, and a *run* is one replicate of a point. Its *run key*
is a hash of everything that its results depend on, so two runs with equal keys can share a result.
Its *horizon* is the number of steps that an experiment asks for. The *driver* is the process of the
command, and a *worker* is a process that simulates for it. Nothing in this package opens the
ledger.

The life of a run, with the module that does each part:

1. `planning/` turns the points into runs and computes their keys. `points/` has the values of points
   and of uncertain inputs.
2. The driver asks the ledger for a result or a checkpoint with that key
   (`ledger/stored_runs/choice.py`).
3. A worker gets a batch of runs (`worker/`), and simulates each as a series of *segments*
   (`simulate`). Meanwhile, `activity` shows the progress to other commands.
4. A segment has the values of its steps and their hashes (`steps/`), and usually a *checkpoint*:
   the model's state after its last step (`checkpoints`). A large state travels in parts
   (`large_states`).
5. The driver signs the checkpoint of a user's model (`signatures`), stores the run's files
   (`files/`, `records/`), and commits the segment to the ledger. `execution` counts that work.
6. Later commands read the run as a `RunRow` (`run_row`). If the run is simulated again, `same_run`
   decides whether both results are the same.

For example, a run of 120 steps with `checkpoint.every=50` has the segments 0-49, 50-99 and 100-119.
If the command is killed in step 70, the next command computes the same key, finds the checkpoint
before step 50, and resumes there. A later experiment of 200 steps resumes from the checkpoint
before step 120. Runs that differ only from some step on can also share the earlier steps: see
`prefixes`.
"""
