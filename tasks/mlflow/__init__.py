"""Show experiments in MLflow, where users compare their points side by side.

The ledger is the source of truth. MLflow holds a copy that can be rebuilt at any time, so an MLflow
failure only causes a warning, and the next command publishes the missing data. The two systems use
different terms:

    our study or model   an MLflow experiment, here called a *group*
    our experiment       an MLflow run, called the *whole*, with the answer and the report
    our point            an MLflow run nested in the whole, with means and curves
    our run              an MLflow run nested in its point, only with `tracking.replicates`

Publishing takes these steps. `tasks/stages/publish.py` runs the final publication.

1. The driver starts a child process, the *publisher*, so that the driver neither imports MLflow nor
   waits for it (`messenger`, `publisher`). If there is no publisher, the driver does step 4 itself.
2. While runs are simulated, the publisher shows their progress in *live* runs (`live`).
3. After validation, the driver builds the content of each MLflow run (`contents/`), and sends the
   contents to the publisher (`parcel`).
4. The module `runs` gets the contents as a `job`, and compares them with the MLflow runs that this
   workspace has already published in the group (`published/`). It completes live runs, and creates
   the missing runs (`store/`). When it replaces a run, it preserves anything that users added to
   that run.
5. If the command is killed, it leaves a file behind. The next command uses that file to end the
   killed command's live runs (`reminders`).

For example, a sweep of 3 points with 20 replicates gives 4 MLflow runs. If the user adds a fourth
point, the first three keep their MLflow runs, one run is added, and the parent run (the whole) is
replaced.

The publisher is a process rather than a thread, because importing MLflow or Prefect in a background
thread can deadlock. A short experiment with few points gets a publisher only if that process can be
forked. Otherwise the driver publishes the results.

Live runs are updated in place with their results, so that links to them keep working. This happens
only after validation: the runs of different points are interleaved, so nearly all points finish at
the end of the sweep, and publishing them earlier would gain little.
"""
