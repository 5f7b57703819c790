"""An experiment beside earlier ones: what happens if its name exists, and what has changed since.

Users run the same command again and again in one workspace, and edit the model in between. A finished
result must never change unnoticed, but runs that exist should not be simulated twice. So an experiment
may be *repeated* or *extended* (more points, replicates or steps) under its name. Anything else is a
*conflict*. It is refused, or the experiment *starts over*, and the old one is kept under a dated name.

1. `generated_names` chooses the name if the user has given none.
2. `name_use` decides what to do with the stored experiment of that name. `growth` has the rules for all
   studies, and `sim_core.methods.continuation` has those that depend on the kind of study.
3. `start_over` renames the old experiment. `deleted_files` removes the files of an experiment that
   failed without any result, and is replaced.
4. After the runs, `earlier_results` finds what the same command gave before an edit, and `changes`
   compares the two.

For example, `experiment.name=tills` has 5 replicates. With 10 replicates, the command adds 5. With
another seed, it is refused. With another seed and `experiment.keep_old=true`, it starts over.

`nights` and `night_verdict` compare the dated experiments of a scheduled study, as a regression test.
"""
