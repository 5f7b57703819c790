"""What commands print. These modules decide the layout; `sim_core/findings` decides what is said.

During `quorumlab run`, the stages report to the `Terminal` of `progress.py`, which shows bars, or plain
lines if the output is a file. At the end it prints the answer through `findings.py`, and then the
`closing_lines.py`: how the runs ended, and where the results are. The answer should fit on one screen,
so `tables.py` thins out and narrows its tables. Warnings are never cut.

`experiments.py` has the table of `status`, `errors.py` the last message of a failed command,
`activity.py` a spinner, and `questions.py` a question to the user.

Rich would read a label such as `[red]` as markup, so users' text is passed through `for_terminal`.
"""
