"""A user's script for the first release, with its example plug-in. That release printed script.txt."""

import sys

from flows import run

if __name__ == "__main__":
    done = run(
        *("traffic=bursts", "traffic.every=3", "detector=distance"),
        *("adversary=saboteur", "adversary.spite=0.7", "adversary.count=7"),
        *("simulation.nodes=10", "simulation.steps=25", "experiment.replicates=3"),
        *("checkpoint.keep=3", "tracking=off", "validation=off", "output.plots=false"),
        *sys.argv[1:],
        quiet=True,
    )
    print(done.runs[["f1", "messages_sent", "rejections"]].round(9).to_csv(index=False), end="")
