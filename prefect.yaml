# Deployments: flows that a worker runs when you start them. None has a schedule until you add one.
# `quorumlab up` registers them. With your own server, run:
#   python -m quorumlab.flows.services.register      (work pool, deployments, crash detection)
#   prefect worker start --pool quorumlab
# Each flow's signature defines its form. How-to: docs/guides/services.md
name: quorumlab
prefect-version: 3.10.0

# No pull step: a worker runs flows in the folder where they were registered.
definitions:
  work_pool: &pool
    name: quorumlab
  # A second flow run waits for the first. `up` allows four, because they share its Ray.
  one_at_a_time: &one_at_a_time
    limit: 1
    collision_strategy: ENQUEUE
  # A scheduled flow run is skipped while the previous one is running.
  one_or_none: &one_or_none
    limit: 1
    collision_strategy: CANCEL_NEW

deployments:
  - name: experiment
    description: Run an experiment from a full configuration, as printed by `quorumlab run --cfg job`.
    entrypoint: quorumlab.flows.prefect_flow.experiment
    tags: [quorumlab]
    work_pool: *pool
    # One process per flow run; a run of a killed worker ends as crashed, see quorumlab reconcile.

  - name: quickstart
    description: Are five voters enough for fifty nodes when one in five colludes? Two points, 20 replicates, about a minute.
    entrypoint: quorumlab.flows.sweep.quickstart
    tags: [quorumlab, experiment]
    work_pool: *pool

  - name: sweep
    description: Run every combination of the detectors, topologies, rules, adversaries and sizes you choose.
    entrypoint: quorumlab.flows.sweep.sweep
    tags: [quorumlab, experiment]
    work_pool: *pool
    concurrency_limit: *one_at_a_time

  - name: study
    description: Run a study, and compare it with the last time that it passed or was accepted.
    entrypoint: quorumlab.flows.study.study
    tags: [quorumlab, experiment]
    work_pool: *pool
    concurrency_limit: *one_at_a_time

  - name: compare
    description: Compare the points of one or more experiments with a baseline, and write a report.
    entrypoint: quorumlab.flows.sweep.compare
    tags: [quorumlab, results]
    work_pool: *pool

  - name: nightly-benchmark
    description: Measure the speed of quorumlab on this machine. Fails if it is slower than on previous nights. Results are in WORKSPACE/benchmarks.
    entrypoint: quorumlab.flows.maintenance.benchmark
    tags: [quorumlab, measurement]
    work_pool: *pool
    concurrency_limit: *one_or_none
    parameters: {repeat: 5}

  - name: hourly-canary
    description: Run a small fixed experiment again. Fails if its results have changed.
    entrypoint: quorumlab.flows.maintenance.canary
    tags: [quorumlab, check]
    work_pool: *pool
    concurrency_limit: *one_or_none

  - name: reconcile
    description: Resume crashed experiments, publish missing results, and verify all hash chains.
    entrypoint: quorumlab.flows.maintenance.reconcile
    tags: [quorumlab, check]
    work_pool: *pool
    concurrency_limit: *one_or_none

  - name: clean
    description: Free disk space. Keeps results and everything needed to resume or verify them.
    entrypoint: quorumlab.flows.maintenance.clean
    tags: [quorumlab, maintenance]
    work_pool: *pool
    concurrency_limit: *one_or_none
