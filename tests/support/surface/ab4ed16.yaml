# Recorded from the release by record.py. Never edit it.
commands:
  quorumlab: []
  quorumlab benchmark: [--suite, --output, --baseline, --compare, --trend, --threshold, --repeat, --warmup, --workers, --agents,
    --steps, --cache-size, --runs, --tracking, --workspace, --debug]
  quorumlab clean: [argument 1, --dry-run, --yes, -y, --workspace, --debug]
  quorumlab compare: [argument 1, --baseline, --metric, --alpha, --smallest-effect, --across-versions, --json, --csv, --html,
    --workspace, --debug]
  quorumlab dashboard: [--port, --workspace, --debug]
  quorumlab data: []
  quorumlab data check: [argument 1, --folder, --debug]
  quorumlab data fetch: [argument 1, --to, --source, --attempts, --wait, --debug]
  quorumlab data list: [--folder, --debug]
  quorumlab doctor: [--json, --workspace, --debug]
  quorumlab down: [--workspace, --debug]
  quorumlab export: [argument 1, argument 2, --workspace, --debug]
  quorumlab laws: [argument 1, --replicates, --output, --workspace, --debug]
  quorumlab optimise: [--json, --config-name, -cn, --debug]
  quorumlab profile: [--summary, --config-name, -cn, --workspace, --debug]
  quorumlab publish: [argument 1, --to, --workspace, --debug]
  quorumlab reconcile: [--workspace, --dry-run, --grace, --debug]
  quorumlab replay: [argument 1, --workspace, --debug]
  quorumlab resume: [argument 1, --workspace, --debug]
  quorumlab run: [--multirun, -m, --dry-run, --config-name, -cn, --debug]
  quorumlab sensitivity: [argument 1, --metric, -m, --json, --workspace, --debug]
  quorumlab status: [argument 1, --workspace, --debug]
  quorumlab up: [--prefect-port, --mlflow-port, --dashboard-port, --workspace, --debug]
  quorumlab verify: [argument 1, --workspace, --debug]
deployments:
  clean: [dry_run]
  compare: [experiments, baseline]
  experiment: [config, points, execute]
  hourly-canary: []
  nightly-benchmark: [suite, repeat, threshold, baseline]
  quickstart: [replicates, profile]
  reconcile: [dry_run]
  sweep: [name, study, profile, detectors, topologies, disseminations, consensus_rules, adversaries, shares_of_liars, nodes,
    steps, replicates, seed, executor]
files:
  export/comparison.json: [alpha, baseline, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].bootstrap_high',
    'comparisons[].bootstrap_low', 'comparisons[].ci_high', 'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size',
    'comparisons[].is_paired', 'comparisons[].mean', 'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline',
    'comparisons[].n_undefined', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sentence', 'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved',
    'comparisons[].verdict', correction, experiments, family, left_out, power, smallest_effect, smallest_effect.absolute_of,
    smallest_effect.relative, smallest_effect.relative_of, smallest_effect.smallest_mean_within_one]
  export/config.yaml: []
  export/experiment.json: [config, created_at, environment, environment.cpus, environment.git_commit, environment.memory_gb,
    environment.model_version, environment.packages, environment.platform, environment.processor, environment.python, key,
    name, points, 'points[].label', 'points[].settings', 'points[].values', 'points[].values.adversary', 'points[].values.adversary.share',
    revision, state, updated_at, validation, validation.expectations, validation.failed, validation.success]
  export/ledger/alert.parquet: [bytes_transferred, destination_ip, flow, matched, node, protocol, run_id, score, source_ip,
    step, timestamp]
  export/ledger/block.parquet: [alert, decision, hash, metrics, previous, proposal, run_id, step, support, vote]
  export/ledger/decision.parquet: [abstain, accept, ballots, outcome, proposal, registered, reject, run_id, step]
  export/ledger/metrics.parquet: [alerts, auroc, benign_blocked, blacklist_coverage, bytes_sent, confirmed, decision_steps,
    expired, false_confirmations, fn, fp, honest_fn, honest_fp, honest_tn, honest_tp, immunity_share, infected, messages_delivered,
    messages_in_flight, messages_lost, messages_sent, nodes_up, pending, proposals, rejected, reputation_dishonest, reputation_honest,
    run_id, step, supports, tn, tp, true_confirmations, votes_abstain, votes_accept, votes_reject]
  export/ledger/proposal.parquet: [centroid, confidence, family, is_true, n_support, proposal, proposer, protocol, run_id,
    scale, step]
  export/ledger/support.parquet: [node, proposal, run_id, step]
  export/ledger/vote.parquet: [ballot, node, proposal, run_id, step]
  export/manifest.json: [experiment, files, quorumlab]
  export/resources.parquet: [committed_steps, cpu_utilization_percentage, disk_available_megabytes, disk_read_megabytes, disk_usage_megabytes,
    disk_usage_percentage, disk_write_megabytes, driver_rss_megabytes, finished_runs, network_receive_megabytes, network_transmit_megabytes,
    other_programs_cpu_percentage, process_tree_cpu_percentage, process_tree_open_files, process_tree_processes, process_tree_rss_megabytes,
    process_tree_threads, seconds, system_memory_usage_megabytes, system_memory_usage_percentage, time, workers_rss_megabytes]
  export/runs.parquet: [adversary, adversary.share, auroc, benign_blocked, benign_blocked_share, bytes_sent, cpu_seconds,
    decision_steps, detected_share, detection_delay_steps, error, expirations, f1, false_confirmations, first_flag_delay_steps,
    immunity_delay_steps, immunity_share, infected_share, label, ledger_head, ledger_rows, mcc, messages_lost, messages_sent,
    missed, peak_rss_mb, precision, recall, rejections, replicate, run_id, run_length_steps, state, steps, steps_per_minute,
    true_confirmations, wall_seconds]
  export/steps.parquet: [alerts, auroc, benign_blocked, benign_blocked_share, blacklist_coverage, bytes_sent, confirmed, decision_steps,
    expired, f1, false_confirmations, fn, fp, honest_fn, honest_fp, honest_tn, honest_tp, immunity_share, infected, label,
    mcc, messages_delivered, messages_in_flight, messages_lost, messages_sent, nodes_up, pending, precision, proposals, recall,
    rejected, replicate, reputation_dishonest, reputation_honest, run_id, step, supports, tn, tp, true_confirmations, votes_abstain,
    votes_accept, votes_reject]
  export/summary.json: [adaptation, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].bootstrap_high',
    'comparisons[].bootstrap_low', 'comparisons[].ci_high', 'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size',
    'comparisons[].is_paired', 'comparisons[].mean', 'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline',
    'comparisons[].n_undefined', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sentence', 'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved',
    'comparisons[].verdict', counts, counts.failed, counts.finished, counts.planned, counts.quarantined, counts.reused, environment,
    environment.cpus, environment.git_commit, environment.memory_gb, environment.model_version, environment.packages, environment.platform,
    environment.processor, environment.python, experiment, issues, key, operations, points, 'points[].label', 'points[].metrics',
    'points[].metrics.*', 'points[].metrics.*.ci_high', 'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n',
    'points[].metrics.*.sd', 'points[].n', 'points[].point', 'points[].until', queues, queues.ledger, queues.ledger.batches,
    queues.ledger.deepest, queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, queues.publication,
    queues.publication.batches, queues.publication.deepest, queues.publication.dropped, queues.publication.failed, queues.publication.processed,
    queues.publication.waited, queues.telemetry, queues.telemetry.batches, queues.telemetry.deepest, queues.telemetry.dropped,
    queues.telemetry.failed, queues.telemetry.processed, queues.telemetry.waited, runs, 'runs[].error', 'runs[].horizon',
    'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics', 'runs[].metrics.*', 'runs[].mlflow_run_id',
    'runs[].point', 'runs[].replicate', 'runs[].resumed_from_step', 'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps',
    'runs[].steps_executed', 'runs[].steps_shared', 'runs[].wall_seconds', state, utilisation, utilisation.advice, utilisation.between_share,
    utilisation.busy_share, utilisation.nodes, utilisation.nodes.vm, utilisation.seconds, utilisation.start_share, utilisation.tail_share,
    utilisation.workers, validation, validation.expectations, validation.failed, validation.success, wall_seconds]
  export/validation.json: [expectations, failed, success]
  results/comparison.json: [alpha, baseline, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].bootstrap_high',
    'comparisons[].bootstrap_low', 'comparisons[].ci_high', 'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size',
    'comparisons[].is_paired', 'comparisons[].mean', 'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline',
    'comparisons[].n_undefined', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sentence', 'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved',
    'comparisons[].verdict', correction, experiments, family, left_out, power, smallest_effect, smallest_effect.absolute_of,
    smallest_effect.relative, smallest_effect.relative_of, smallest_effect.smallest_mean_within_one]
  results/config.yaml: []
  results/report.html: []
  results/resources.parquet: [committed_steps, cpu_utilization_percentage, disk_available_megabytes, disk_read_megabytes,
    disk_usage_megabytes, disk_usage_percentage, disk_write_megabytes, driver_rss_megabytes, finished_runs, network_receive_megabytes,
    network_transmit_megabytes, other_programs_cpu_percentage, process_tree_cpu_percentage, process_tree_open_files, process_tree_processes,
    process_tree_rss_megabytes, process_tree_threads, seconds, system_memory_usage_megabytes, system_memory_usage_percentage,
    time, workers_rss_megabytes]
  results/runs.parquet: [adversary, adversary.share, auroc, benign_blocked, benign_blocked_share, bytes_sent, cpu_seconds,
    decision_steps, detected_share, detection_delay_steps, error, expirations, f1, false_confirmations, first_flag_delay_steps,
    immunity_delay_steps, immunity_share, infected_share, label, ledger_head, ledger_rows, mcc, messages_lost, messages_sent,
    missed, peak_rss_mb, precision, recall, rejections, replicate, run_id, run_length_steps, state, steps, steps_per_minute,
    true_confirmations, wall_seconds]
  results/steps.parquet: [alerts, auroc, benign_blocked, benign_blocked_share, blacklist_coverage, bytes_sent, confirmed,
    decision_steps, expired, f1, false_confirmations, fn, fp, honest_fn, honest_fp, honest_tn, honest_tp, immunity_share,
    infected, label, mcc, messages_delivered, messages_in_flight, messages_lost, messages_sent, nodes_up, pending, precision,
    proposals, recall, rejected, replicate, reputation_dishonest, reputation_honest, run_id, step, supports, tn, tp, true_confirmations,
    votes_abstain, votes_accept, votes_reject]
  results/summary.json: [adaptation, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].bootstrap_high',
    'comparisons[].bootstrap_low', 'comparisons[].ci_high', 'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size',
    'comparisons[].is_paired', 'comparisons[].mean', 'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline',
    'comparisons[].n_undefined', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sentence', 'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved',
    'comparisons[].verdict', counts, counts.failed, counts.finished, counts.planned, counts.quarantined, counts.reused, environment,
    environment.cpus, environment.git_commit, environment.memory_gb, environment.model_version, environment.packages, environment.platform,
    environment.processor, environment.python, experiment, issues, key, operations, points, 'points[].label', 'points[].metrics',
    'points[].metrics.*', 'points[].metrics.*.ci_high', 'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n',
    'points[].metrics.*.sd', 'points[].n', 'points[].point', 'points[].until', queues, queues.ledger, queues.ledger.batches,
    queues.ledger.deepest, queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, queues.publication,
    queues.publication.batches, queues.publication.deepest, queues.publication.dropped, queues.publication.failed, queues.publication.processed,
    queues.publication.waited, queues.telemetry, queues.telemetry.batches, queues.telemetry.deepest, queues.telemetry.dropped,
    queues.telemetry.failed, queues.telemetry.processed, queues.telemetry.waited, runs, 'runs[].error', 'runs[].horizon',
    'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics', 'runs[].metrics.*', 'runs[].mlflow_run_id',
    'runs[].point', 'runs[].replicate', 'runs[].resumed_from_step', 'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps',
    'runs[].steps_executed', 'runs[].steps_shared', 'runs[].wall_seconds', state, utilisation, utilisation.advice, utilisation.between_share,
    utilisation.busy_share, utilisation.nodes, utilisation.nodes.vm, utilisation.seconds, utilisation.start_share, utilisation.tail_share,
    utilisation.workers, validation, validation.expectations, validation.failed, validation.success, wall_seconds]
  results/timeline.json: [displayTimeUnit, traceEvents, 'traceEvents[].args', 'traceEvents[].args.name', 'traceEvents[].args.runs',
    'traceEvents[].cat', 'traceEvents[].dur', 'traceEvents[].name', 'traceEvents[].ph', 'traceEvents[].pid', 'traceEvents[].tid',
    'traceEvents[].ts']
  results/validation.html: []
  results/validation.json: [expectations, failed, success]
names:
  flows.api.Results: ['__init__(1:name)', '__init__(2:state)', '__init__(3:folder)', '__init__(4:config)', '__init__(5:runs)',
    '__init__(6:steps)', '__init__(7:points)', compare, 'compare(1:baseline)', compare(alpha), compare(metrics), compare(smallest_effect),
    config, folder, name, points, report, 'report(1:baseline)', report(alpha), report(metrics), report(smallest_effect), runs,
    state, steps]
  flows.api.load: ['1:name', workspace]
  flows.api.run: [overrides, points, workspace, orchestrator, quiet]
  flows.load: ['1:name', workspace]
  flows.run: [overrides, points, workspace, orchestrator, quiet]
  sim_core.adversaries.Ballot: [ABSTAIN, ACCEPT, NONE, REJECT]
  sim_core.adversaries.strategies.ADVERSARIES: [colluder, flipper, none, poisoner, random_voter, silent, sleeper, sybil]
  sim_core.adversaries.strategies.Adversary: [ballots, 'ballots(1:opinion)', ballots(by_liar), ballots(luck), ballots(own),
    supporting_flows, 'supporting_flows(1:support)', 'supporting_flows(2:score)', 'supporting_flows(3:flagged)', 'supporting_flows(4:config)']
  sim_core.adversaries.strategies.Ballot: [ABSTAIN, ACCEPT, NONE, REJECT]
  sim_core.adversaries.strategies.Honest: [ballots, 'ballots(1:opinion)', ballots(by_liar), ballots(luck), ballots(own), supporting_flows,
    'supporting_flows(1:support)', 'supporting_flows(2:score)', 'supporting_flows(3:flagged)', 'supporting_flows(4:config)']
  sim_core.config.AdversaryBase: [count, model_config, share]
  sim_core.config.DetectorBase: [learn, model_config, threshold]
  sim_core.config.Frozen: [model_config]
  sim_core.config.Positive: []
  sim_core.config.PositiveShare: []
  sim_core.config.Share: []
  sim_core.consensus.rules.Outcome: [CONFIRMED, EXPIRED, PENDING, REJECTED]
  sim_core.consensus.rules.RULES: [bft, majority, supermajority, weighted]
  sim_core.consensus.rules.Tally: ['__init__(1:accept)', '__init__(2:reject)', '__init__(3:registered)', '__init__(4:outstanding)',
    accept, join, outstanding, registered, reject, take, 'take(1:rows)']
  sim_core.consensus.rules.decide: ['1:config', '2:votes', '3:weights', '4:due']
  sim_core.contracts.checks.keeps_its_contract: [settings]
  sim_core.detectors.DETECTORS: [cusum, ecod, ewma, half_space_trees, hbos, isolation_forest, mahalanobis, zscore]
  sim_core.detectors.base.Detector: [advance, 'advance(1:state)', 'advance(2:x)', 'advance(3:up)', 'advance(4:alarmed)', forget,
    'forget(1:state)', 'forget(2:rows)', 'forget(3:centroid)', 'forget(4:scale)', 'forget(5:radius)', init, 'init(1:n_nodes)',
    'init(2:warmup)', init(first), learn, 'learn(1:state)', 'learn(2:x)', 'learn(3:mask)', prepare, 'prepare(1:common)', score,
    'score(1:state)', 'score(2:x)', 'score(3:rows)']
  sim_core.detectors.base.Stationary: [advance, 'advance(1:state)', 'advance(2:x)', 'advance(3:up)', 'advance(4:alarmed)',
    forget, 'forget(1:state)', 'forget(2:rows)', 'forget(3:centroid)', 'forget(4:scale)', 'forget(5:radius)', prepare, 'prepare(1:common)']
  sim_core.detectors.base.flows_innermost: ['1:x']
  sim_core.detectors.base.spread_rows: ['1:values', '2:n_nodes']
  sim_core.errors.UserError: [exit_code]
  sim_core.network.DISSEMINATIONS: [centralised, flood, ledger, none, pull, push, push_pull]
  sim_core.network.TOPOLOGIES: [complete, edge_list, lattice, random, ring, scale_free, small_world]
  sim_core.plugins.Plugin: ['__init__(1:config)', '__init__(2:make)', '__init__(3:data_files)', '__init__(4:quick)', config,
    data_files, make, quick]
  sim_core.traffic.TRAFFIC: [gaussian, nab, nsl_kdd, smtp, synthetic, table]
  sim_core.traffic.base.FlowRecords: ['__init__(1:timestamp)', '__init__(2:source_ip)', '__init__(3:destination_ip)', '__init__(4:bytes_transferred)',
    '__init__(5:protocol)', bytes_transferred, destination_ip, protocol, source_ip, timestamp]
  sim_core.traffic.base.Flows: ['__init__(1:x)', '__init__(2:y)', '__init__(3:origin)', '__init__(4:first)', by_feature, empty,
    first, origin, x, y]
  sim_core.traffic.base.REFERENCE_FLOWS: []
  sim_core.traffic.base.STEP_MILLISECONDS: []
  sim_core.traffic.base.TCP: []
  sim_core.traffic.base.Target: ['__init__(1:name)', '__init__(2:family)', '__init__(3:start)', '__init__(4:duration)', duration,
    family, name, start]
  sim_core.traffic.base.Traffic: [describe, 'describe(1:step)', 'describe(2:flows)', 'describe(3:rows)', 'describe(4:columns)',
    draw, 'draw(1:step)', 'draw(2:first)', 'draw(3:last)', draw(infected), draw(into), families, feature_names, protocols,
    references, targets, warmup, 'warmup(1:first)', 'warmup(2:last)']
  sim_core.traffic.base.UDP: []
  sim_core.traffic.base.address: ['1:base', '2:offset']
  sim_core.traffic.base.scramble: [parts]
overrides:
  ? ''
  : [experiment.name=null, experiment.title="experiment", experiment.seed=1, experiment.replicates=5, experiment.fork=true,
    experiment.until=null, simulation.nodes=100, simulation.flows_per_node=20, simulation.steps=100, simulation.activation="simultaneous",
    signature.min_support=3, signature.cooldown_steps=10, signature.match_radius=2.0, signature.min_scale=0.5, voting.mode="detector",
    voting.competence=0.8, voting.min_history=8, voting.max_benign_coverage=0.05, voting.unseen="judge", voting.unseen_neighbours=3,
    voting.unseen_radius=4.0, response.blacklist_capacity=16, churn.crash_rate=0.0, churn.recovery_rate=0.1, metrics.auroc_every=10,
    metrics.from_step=0, intervention.step=null, intervention.consensus=null, intervention.adversary=null, intervention.voting=null,
    intervention.signature=null, output.tables=true, output.plots=true, cache.memory_mb=100, cache.ttl_seconds=300, cache.compress=false,
    cache.warm_up=false, cache.warm_up_seconds=null, cost.missed=null, cost.blocked=null, optimise.factors=null, optimise.metric=null,
    optimise.direction=null, optimise.trials=50, optimise.batch=8, optimise.sampler="auto", optimise.seed=null, optimise.constraints=null,
    optimise.start=null, optimise.confirm=5, 'optimise.choices={}', comparison.baseline=null, 'comparison.metrics=[]', comparison.alpha=0.05,
    comparison.smallest_effect=0.05, checkpoint.every=10, checkpoint.keep=2, checkpoint.compress=false, retention.every_hours=null,
    retention.checkpoints=1, retention.max_workspace_mb=null, retention.keep_days=30, adaptation.enabled=false, adaptation.every_seconds=10,
    adaptation.memory_percent=80, adaptation.cpu_percent=70, adaptation.transaction_seconds=0.4, monitoring.enabled=true,
    monitoring.every_seconds=1, monitoring.port=null, monitoring.trace_runs=0.1, alerts.enabled=true, alerts.every_seconds=30,
    alerts.window_seconds=300, alerts.cpu_percent=85, alerts.cpu_spike=25, alerts.memory_percent=90, alerts.memory_spike=20,
    alerts.driver_mb=2000, alerts.growth_mb=200, alerts.response_seconds=1, alerts.error_percent=5, alerts.throughput_drop_percent=20,
    alerts.stalled_seconds=60, alerts.repeat_seconds=3600, alerts.most_per_hour=20, logging.level="INFO", logging.format="human",
    logging.console=false, logging.file=true, logging.max_mb=10, logging.backups=5, logging.sample.first=100, logging.sample.every=100,
    profiling.runs=1, limits.max_seconds=300, limits.memory_mb=null, limits.max_runs=100000, limits.max_nodes=1000000, limits.max_flows=100000000,
    limits.max_steps=1000000, limits.max_estimated_mb=null, limits.attempts=3]
  +study=breaking_point: []
  +study=committee: []
  +study=cooperation: []
  +study=gossip_cost: []
  +study=non_iid: []
  +study=nsl_kdd: []
  +study=nsl_kdd_detectors: []
  +study=quickstart: []
  +study=quorum: []
  +study=smtp_detectors: []
  adversary=colluder: [adversary.share=0.2, adversary.count=null]
  adversary=flipper: [adversary.share=0.2, adversary.count=null]
  adversary=none: []
  adversary=poisoner: [adversary.share=0.2, adversary.count=null]
  adversary=random_voter: [adversary.share=0.2, adversary.count=null, adversary.accept_probability=0.5]
  adversary=silent: [adversary.share=0.2, adversary.count=null]
  adversary=sleeper: [adversary.share=0.2, adversary.count=null, adversary.wake_reputation=0.8]
  adversary=sybil: [adversary.share=0.2, adversary.count=null, adversary.join_step=30]
  consensus=bft: [consensus.min_turnout=0.0, consensus.vote_deadline=5, consensus.committee=null]
  consensus=majority: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  consensus=supermajority: [consensus.share=0.6666666666666666, consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5,
    consensus.committee=null]
  consensus=weighted: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  design=grid: [design.factors=null, design.levels=5]
  design=latin_hypercube: [design.factors=null, design.samples=64, design.seed=1]
  design=list: [design.factors=null]
  design=morris: [design.factors=null, design.samples=20, design.levels=4, design.seed=1]
  design=none: []
  design=random: [design.factors=null, design.samples=64, design.seed=1]
  design=saltelli: [design.factors=null, design.samples=64, design.seed=1]
  design=sobol: [design.factors=null, design.samples=64, design.seed=1]
  detector=cusum: [detector.slack=0.5, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=ecod: [detector.window=512, detector.learn=true, detector.threshold.mode="calibrated", detector.threshold.value=3.0,
    detector.threshold.share=0.01]
  detector=ewma: [detector.weight=0.1, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=half_space_trees: [detector.trees=10, detector.height=8, detector.window=250, detector.size_limit=0.1, detector.learn=true,
    detector.threshold.mode="calibrated", detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=hbos: [detector.bins=10, detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=isolation_forest: [detector.trees=100, detector.samples=256, detector.window=512, detector.refit_every=50, detector.shared=false,
    detector.learn=true, detector.threshold.mode="calibrated", detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=mahalanobis: [detector.ridge=0.001, detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=zscore: [detector.aggregate="mean_square", detector.robust=false, detector.moments="warmup", detector.learn=true,
    detector.learning_rate=0.02, detector.threshold.mode="calibrated", detector.threshold.value=3.0, detector.threshold.share=0.01]
  dissemination=centralised: [dissemination.lifetime=100]
  dissemination=flood: [dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=ledger: [dissemination.lifetime=100]
  dissemination=none: [dissemination.lifetime=100]
  dissemination=pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=push: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=push_pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10,
    dissemination.lifetime=100]
  executor=inline: [executor.address="auto", executor.min_nodes=1, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.shard_runs=null, executor.network_shards=1]
  executor=processes: [executor.address="auto", executor.min_nodes=1, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.shard_runs=null, executor.network_shards=1]
  executor=ray_cluster: [executor.address="auto", executor.min_nodes=1, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.shard_runs=null, executor.network_shards=1]
  executor=ray_local: [executor.address="auto", executor.min_nodes=1, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.shard_runs=null, executor.network_shards=1]
  ledger=postgresql: [ledger.url=null, ledger.replica_url=null, ledger.detail="decisions", ledger.attempts=6, ledger.segments_at_once=64,
    ledger.flush_seconds=0.2, ledger.statement_timeout_seconds=600, ledger.slow_query_seconds=1.0, ledger.pool_size=4, ledger.max_overflow=8,
    ledger.pool_recycle_seconds=1800, ledger.pool_timeout_seconds=30]
  ledger=sqlite: [ledger.detail="decisions", ledger.attempts=6, ledger.segments_at_once=64, ledger.flush_seconds=0.2, ledger.statement_timeout_seconds=600,
    ledger.slow_query_seconds=1.0, ledger.synchronous="NORMAL", ledger.busy_timeout_seconds=60, ledger.cache_mb=16, ledger.mmap_mb=0,
    ledger.temp_store="MEMORY", ledger.wal_checkpoint_pages=1000]
  orchestrator=none: []
  orchestrator=prefect: []
  profile=development: []
  profile=edge: []
  profile=high_performance: []
  profile=production: []
  topology=complete: []
  topology=edge_list: [topology.path=null]
  topology=lattice: [topology.width=null, topology.walk_rate=0.0]
  topology=random: [topology.mean_degree=8.0]
  topology=ring: [topology.neighbours=2]
  topology=scale_free: [topology.attachments=2]
  topology=small_world: [topology.neighbours=4, topology.rewire=0.1]
  tracking=mlflow_local: [tracking.uri=null]
  tracking=mlflow_server: [tracking.uri=null]
  tracking=off: [tracking.uri=null]
  traffic=gaussian: [traffic.features=1, traffic.warmup_flows=256, 'traffic.campaigns=[]', traffic.drift=0.0, traffic.day_amplitude=0.0,
    traffic.day_steps=1440]
  traffic=nab: [traffic.path=null, 'traffic.files=["ec2_network_in_257a54", "ec2_network_in_5abac7", "elb_request_count_8c0756",
      "ec2_request_latency_system_failure"]', traffic.lags=1, traffic.warmup_share=0.15]
  traffic=nsl_kdd: [traffic.path=null, traffic.file="KDDTest+.txt", traffic.warmup_file="KDDTrain+_20Percent.txt", traffic.split="iid",
    traffic.split_alpha=1.0, traffic.split_column="service", traffic.order="random", traffic.attack_share=null, traffic.transform="none",
    traffic.symbolic="drop", traffic.warmup_share=0.5]
  traffic=smtp: [traffic.path=null, traffic.split="iid", traffic.split_alpha=1.0, traffic.order="random", traffic.attack_share=null,
    traffic.transform="none", traffic.symbolic="drop", traffic.warmup_share=0.5]
  traffic=synthetic: [traffic.mixture_alpha=0.3, traffic.warmup_flows=256, 'traffic.campaigns=[{family: "port_scan", start:
      15, duration: 40, node_share: 0.5, flow_share: 0.3, intensity: 1.0}, {family: "ddos", start: 35, duration: 40, node_share:
      0.5, flow_share: 0.3, intensity: 1.0}, {family: "exfiltration", start: 55, duration: 40, node_share: 0.5, flow_share:
      0.3, intensity: 1.0}]', traffic.drift=0.0, traffic.day_amplitude=0.0, traffic.day_steps=1440]
  traffic=table: [traffic.path=null, traffic.warmup_path=null, traffic.columns.label="y", 'traffic.columns.benign=["0", "0.0",
      "normal", "benign", "BENIGN"]', traffic.columns.numeric=null, 'traffic.columns.symbolic=[]', 'traffic.columns.ignore=[]',
    traffic.columns.node=null, traffic.columns.time=null, traffic.columns.bytes_transferred=null, traffic.columns.protocol=null,
    traffic.split="iid", traffic.split_alpha=1.0, traffic.order="random", traffic.attack_share=null, traffic.transform="none",
    traffic.symbolic="drop", traffic.warmup_share=0.5]
  validation=off: [validation.mode="off", validation.engine="great_expectations"]
  validation=strict: [validation.mode="strict", validation.engine="great_expectations"]
  validation=warn: [validation.mode="warn", validation.engine="great_expectations"]
strings:
  metrics: [quorumlab_alerts_total, quorumlab_cache_megabytes, quorumlab_cache_requests_total, quorumlab_experiment_info,
    quorumlab_issues_total, quorumlab_node_steps_total, quorumlab_operation_errors_total, quorumlab_operation_in_flight, quorumlab_operation_seconds,
    quorumlab_queue_items_total, quorumlab_resource, quorumlab_runs, quorumlab_steps_total]
  pages: [advice, benchmarks, compare, ledger, live, network, start]
  routes: [/health, /metrics, /ready]
  variables: [QUORUMLAB_ALERT_WEBHOOK, QUORUMLAB_DATA, QUORUMLAB_FAULT, QUORUMLAB_LEDGER, QUORUMLAB_LEDGER_URL, QUORUMLAB_OVERRIDES,
    QUORUMLAB_PAGERDUTY_KEY, QUORUMLAB_PAGERDUTY_URL, QUORUMLAB_PUSH_GATEWAY, QUORUMLAB_RUNNER, QUORUMLAB_WORKSPACE]
