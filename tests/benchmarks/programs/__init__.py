"""Whole studies in quorumlab, beside the scripts that a user would write without it.

    python -m tests.benchmarks.programs everyday_mesa start --repeat 3

`cases.py` lists the cases. Their studies are in `shapes.py`, `everyday.py` and `again.py`, with the
models in `workloads.py` and `everyday_models.py`. The scripts are `pool.py`, `everyday.py`, `policies.py`,
`thresholds.py` and `usual_stack.py`. The reports are those of `quorumlab benchmark`.
"""
