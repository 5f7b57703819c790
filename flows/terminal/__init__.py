"""The output of commands. These modules decide the layout, and `sim_core/findings` the content.

During `quorumlab run`, the stages report to the `Terminal` of `progress.py`, which shows progress
bars, or plain lines if the output is a file. At the end, the `Terminal` prints the answer through
`findings.py`, and then the summary of `closing_lines.py`: how the runs ended, and where the results
are. The answer should fit on one screen, so `tables.py` drops rows and columns from large tables.
Warnings are never truncated.

`experiments.py` prints the table of `status`, `errors.py` prints the error of a failed command,
`activity.py` shows a spinner, and `questions.py` asks the user for confirmation.

Rich would read a label such as `[red]` as markup, so strings from users are passed through
`for_terminal`.
"""
