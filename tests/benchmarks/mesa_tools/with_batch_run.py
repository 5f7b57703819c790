"""Mesa's `batch_run` on all processors. Arguments: REPLICATES STEPS WIDTH..."""

import sys

import pandas as pd
from mesa import batch_run
from wealth import Wealth

if __name__ == "__main__":
    replicates, steps, *widths = map(int, sys.argv[1:])
    rows = batch_run(
        Wealth,
        {"width": widths, "seed": range(replicates)},
        number_processes=None,
        data_collection_period=1,
        max_steps=steps - 1,  # it takes one step more
        display_progress=False,
    )
    pd.DataFrame(rows).to_parquet("steps.parquet")
