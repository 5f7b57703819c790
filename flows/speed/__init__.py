"""How long things take: a user's model, a planned experiment, and quorumlab itself.

The modules of this folder serve a user who tunes a model: `profile` finds the slow lines, `benchmark
--against` shows whether an edit is faster and gives the same results, and a scheduled study notices a
slowdown at night. The machine's speed changes from minute to minute, so a time is never compared with
a stored one. The earlier version is executed again, in turns with today's.

A *subject* is one version of the model with one point's settings. A *sample* is one timing of a subject
in a new interpreter. The *reference* is the earlier version, from git or from a stored experiment.

`quorumlab benchmark --model flock.py:simulate --against HEAD` takes these steps:

1. `subjects.py` finds the reference, and makes a subject for each version and point.
2. `differences.py` names the changed files, and refuses a reference that reaches today's files.
3. `turns.py` takes samples in turns, until `versions.py` finds the answer clear. `versions.py` then
   compares the results.
4. `reports.py` makes the report, and `remarks.py` adds what the user must know to read it.

`profile.py` and `profile_files.py` make a profile. `watch.py` times a night, within a `budget.py`. The
measuring itself is in `sim_core/user_models/measuring`. Two folders have other jobs: `estimates/` is
for `run --dry-run`, and `benchmarks/` measures quorumlab.
"""
