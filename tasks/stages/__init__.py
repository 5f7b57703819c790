"""The stages of an experiment.

A *stage* is an ordinary Python function, and each stage has a separate module. `flows.experiment`
calls the stages in order, and the package `prefect` wraps them as Prefect tasks. The names in
brackets are packages of `tasks`.

    plan           turns points into runs, and computes the run keys
    name           looks up the experiment's name in the ledger (`history`)
    register       adds the experiment and its runs to the ledger
    simulate       executes the runs that have no result yet (`execution`)
    rounds         is the loop of `simulate`: it plans and registers each further round
    validate       checks the stored runs (`validation`)
    read_results   reads the runs, and records the experiment's final state
    compare        computes the findings with the study's method
    write_results  writes tables, charts and the report (`report`)
    publish        sends the results to MLflow (`mlflow`)

Results pass from `simulate` to the later stages through the ledger, not in memory. This makes an
experiment resumable. Suppose that a command is killed after 70 of 100 runs. When the user repeats
the command, it goes through all stages again, simulates the 30 missing runs, and reports the answer
for all 100.

Validation, plots and uploads are skipped if the hash of their content is unchanged. Repeating a
command is then cheap, and still finds damage. `verify` skips nothing.
"""
