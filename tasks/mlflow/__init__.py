"""Show experiments in MLflow, where users compare their points side by side.

The ledger has the truth, and MLflow a copy that can be made again at any time. So a failure of
MLflow is only a warning, and the next command publishes what is missing. The words differ between
the two:

    our study or model   an MLflow experiment, here called a *group*
    our experiment       an MLflow run, the *whole*, with the answer and the report
    our point            an MLflow run nested in it, with means and curves
    our run              an MLflow run nested in its point, only with `tracking.replicates`

The order of events, which `tasks/publish.py` ends:

1. The driver starts a child, the *publisher*, so that it neither imports MLflow nor waits for it
   (`messenger`, `publisher`). Without that child, the driver does step 4 itself.
2. While runs are simulated, the publisher shows their progress in *live* runs (`live`).
3. After the validation, the driver says what each MLflow run should show (`content`, with `names`,
   `curves` and `descriptions`), and sends that over (`parcel`).
4. `runs` compares it with what MLflow has in the group (`groups`) from this workspace (`owner`). It
   completes live runs (`completion`), creates others (`creation`), and keeps what users added to
   replaced ones (`additions`).
5. If the command is killed, a file lets the next command end its live runs (`reminders`).

`client` connects, and `database` and `connections` look after the workspace's own `mlflow.db`.
`direct` writes the runs of large sweeps into that file.

For example, a sweep of 3 points with 20 replicates gives 4 MLflow runs. With a fourth point, the
first three keep their MLflow runs, one run is added, and the whole is replaced.

The publisher is a process, and not a thread, because importing MLflow or Prefect in a background thread
can deadlock. Where it cannot be a fork, the driver publishes a short experiment with few points itself.
Live runs get their results in place, so that links to them keep working. They get them only after the
validation: points take turns, so nearly all end with the sweep, and publishing them earlier would gain
little.
"""
