"""The stages of an experiment, and the services that they use.

A *stage* is a plain function in a module of its own. `flows.experiment` calls the stages in order, and
`prefect` wraps them as Prefect's tasks. A `session.Session` gives a stage the ledger, the log and the
progress display, and `outcome` has the values that one stage passes to the next.

    plan           turns points into runs, each with its key
    name           says what the experiment's name means in the ledger (`history`)
    register       enters the experiment and its runs in the ledger
    simulate       executes the runs without a result (`execution`)
    validate       checks the stored runs (`validation`)
    read_results   reads the runs, and records how the experiment has ended
    compare        asks the study's method for its findings
    write_results  writes tables, charts and the report (`report`)
    publish        sends the results to MLflow (`mlflow`)

Results travel from `simulate` to the later stages through the ledger, and not in memory. So after a
kill at run 70 of 100, the same command goes through all stages again, simulates the 30 missing runs,
and gives the answer of all 100.

`child_process` starts workers and quorumlab's other child processes, if possible as forks
(`fork_servers`). `prepared_pool` has children that call slow libraries, and `monitoring` measures.
"""
