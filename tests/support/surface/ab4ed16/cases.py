"""Experiments with keys that only the first release had. To record its results, run with its Python:

python cases.py > results.json
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

BASE = (
    "simulation={nodes: 12, steps: 45}",
    "experiment.replicates=2",
    "executor=inline",
    "tracking=off",
    "validation=off",
    "output.plots=false",
)
FOREST = ["detector=isolation_forest", "detector.trees=5"]
LATER = ["intervention.step=15"]
MODEL = {
    "count": ["adversary=colluder", "adversary.count=7"],
    "sybil_count": ["adversary=sybil", "adversary.join_step=5", "adversary.count=7"],
    "accept": ["adversary=random_voter", "adversary.share=0.6", "adversary.accept_probability=0.1"],
    "ridge": ["detector=mahalanobis", "detector.ridge=0.5"],
    "robust": ["detector.robust=true"],
    "samples": [*FOREST, "detector.samples=20"],
    "shared": [*FOREST, "detector.shared=true"],
    "shared_large": [
        *FOREST,
        "simulation.nodes=70",
        "detector.samples=600",
        "detector.shared=true",
    ],
    "small_window": [*FOREST, "detector.window=4"],
    "size_limit": ["detector=half_space_trees", "detector.size_limit=0.5"],
    "lifetime": ["dissemination=push_pull", "dissemination.lifetime=1"],
    "auroc_every": ["metrics.auroc_every=3"],
    "min_scale": ["signature.min_scale=2"],
    "width": ["dissemination=push_pull", "topology=lattice", "topology.width=6"],
    "day_steps": ["traffic.day_amplitude=2", "traffic.day_steps=20"],
    "min_history": ["adversary=poisoner", "voting.min_history=32"],
    "neighbours": ["voting.unseen=abstain", "adversary=poisoner", "voting.unseen_neighbours=30"],
    "radius": ["voting.unseen=abstain", "voting.unseen_radius=50"],
    "later_count": [
        *LATER,
        "adversary@intervention.adversary=colluder",
        "intervention.adversary.count=8",
    ],
    "later_scale": [*LATER, "intervention.signature={min_scale: 2}"],
}
"""The last override of each point is the one that is tested."""
SCALE = "{signature: {min_scale: {low: 0.5, high: 2}}}"
BOTH = "{signature: {min_support: {low: 2, high: 9, integer: true}}, adversary: [none, flipper]}"
EXPERIMENTS = {
    "grid": ["design=grid", f"design.factors={BOTH}", "design.levels=3"],
    "list": [
        "design=list",
        "design.factors={simulation: {nodes: [8, 9]}, adversary: [none, flipper]}",
    ],
    "seed": ["design=random", f"design.factors={SCALE}", "design.samples=1", "design.seed=7"],
    "levels": ["design=morris", f"design.factors={SCALE}", "design.samples=2", "design.levels=6"],
    "until": ["experiment.until={metrics: [f1], half_width: 0.03, minimum: 3, step: 4}"],
    "cost": [
        "adversary=colluder",
        "adversary.count=7",
        "traffic=gaussian",
        "cost.missed=3",
        "cost.blocked=0.5",
    ],
}
METRICS = [
    "f1",
    "auroc",
    "messages_sent",
    "bytes_sent",
    "rejections",
    "expirations",
    "cost",
    "aurocs",
]
SEARCH = (
    f"optimise.factors={SCALE}",
    "optimise.metric=[f1]",
    "optimise.direction=minimise",
    "optimise.batch=4",
)
SEARCHES = {
    "tpe": ["optimise={seed: 3, trials: 14, confirm: 1, start: [{signature: {min_scale: 1}}, {}]}"],
    "nsgaii": ["optimise={sampler: nsgaii, trials: 20, confirm: 0}"],
    "sobol": ["optimise={sampler: sobol, trials: 6, confirm: 2, start: []}"],
    "random": ["optimise={sampler: random, trials: 5, seed: 9}"],
}


def figures(results):
    """Return some metrics of each run, by point."""
    aurocs = results.steps.groupby("run_id")["auroc"].count()
    points = results.runs.assign(aurocs=results.runs["run_id"].map(aurocs)).groupby(
        "label", sort=False
    )
    return {
        label: runs.filter([*METRICS, "signature.min_scale"])
        .fillna(-1)
        .to_numpy(float)
        .round(9)
        .tolist()
        for label, runs in points
    }


def search_command(name, folder):
    place = (f"experiment.name={name}", f"workspace={folder}", "orchestrator=none")
    return ["optimise", *BASE, *SEARCH, *SEARCHES[name], *place]


if __name__ == "__main__":
    from flows import load, run

    with tempfile.TemporaryDirectory() as folder:
        found = {"model": figures(run(*BASE, points=MODEL, workspace=folder, quiet=True))}
        for name, overrides in EXPERIMENTS.items():
            found[name] = figures(run(*BASE, *overrides, workspace=folder, quiet=True))
        for name in SEARCHES:
            program = Path(sys.executable).with_name("quorumlab")
            subprocess.run([program, *search_command(name, folder)], stdout=sys.stderr, check=True)
            found[name] = figures(load(name, workspace=folder))
    print(json.dumps(found).replace("]], ", "]],\n  ").replace("}, ", "},\n "))
