"""Measure the speed of a user's model, of a planned experiment, and of quorumlab itself.

The modules in this folder are for users who tune a model: `profile` finds the slow lines,
`benchmark --against` shows whether an edit is faster and gives the same results, and a scheduled
study detects slowdowns. A machine's speed changes from minute to minute, so a time is never
compared with a stored time. Instead, the earlier version is executed again, alternating with the
current version.

A *subject* is one version of the model with one point's settings. A *sample* is one timing of a
subject in a new interpreter. The *reference* is the earlier version, from git or from a stored
experiment.

`quorumlab benchmark --model flock.py:simulate --against HEAD` takes these steps:

1. `subjects.py` finds the reference, and creates a subject for each version and point.
2. `differences.py` lists the changed files, and rejects the comparison if the earlier version turns
   out to use the current copy of a changed file.
3. `turns.py` samples the versions alternately, until `versions.py` decides that the verdict is
   clear. `versions.py` then compares the results.
4. `reports.py` builds the report, and `remarks.py` adds the notes that are needed to interpret it.

`profile.py` and `profile_files.py` produce a profile. `watch.py` times the model of a scheduled
experiment, within a time budget (`budget.py`). The measurement code itself is in
`sim_core/user_models/timing`. Two subpackages have other purposes: `estimates/` implements
`run --dry-run`, and `benchmarks/` measures quorumlab.
"""
