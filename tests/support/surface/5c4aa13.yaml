# Recorded from the release by record.py. Never edit it.
commands:
  quorumlab: [--version, --shell-completion, -sc]
  quorumlab benchmark: [argument 1, --output, --baseline, --repeat, --agents, --steps, --workspace]
  quorumlab clean: [argument 1, --dry-run, --yes, -y, --workspace]
  quorumlab compare: [argument 1, --baseline, --metric, --point, --seed, --alpha, --smallest-effect, --across-versions, --json,
    --csv, --html, --workspace]
  quorumlab dashboard: [--port, --workspace]
  quorumlab data: []
  quorumlab data check: [argument 1, --folder]
  quorumlab data fetch: [argument 1, --to, --source]
  quorumlab data list: [--folder]
  quorumlab doctor: [--json, --workspace]
  quorumlab down: [--workspace]
  quorumlab export: [argument 1, argument 2, --workspace]
  quorumlab optimise: [--json, --model, --python, --config-name, -cn]
  quorumlab profile: [--config-name, -cn, --workspace]
  quorumlab publish: [argument 1, --to, --workspace]
  quorumlab reconcile: [--workspace, --dry-run, --grace]
  quorumlab replay: [argument 1, --workspace]
  quorumlab resume: [argument 1, --workspace]
  quorumlab run: [--multirun, -m, --dry-run, --model, --python, --config-name, -cn]
  quorumlab sensitivity: [argument 1, --metric, -m, --json, --workspace]
  quorumlab status: [argument 1, --workspace]
  quorumlab up: [--prefect-port, --mlflow-port, --dashboard-port, --workspace]
  quorumlab verify: [argument 1, --workspace]
deployments:
  clean: [dry_run]
  compare: [experiments, baseline]
  experiment: [config, points, execute]
  hourly-canary: []
  nightly-benchmark: [repeat]
  quickstart: [replicates, profile]
  reconcile: [dry_run]
  sweep: [name, study, profile, model, parameters, detectors, topologies, disseminations, consensus_rules, adversaries, adversary_shares,
    nodes, steps, replicates, seed, executor]
files:
  export/comparison.json: [alpha, baseline, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].is_paired', 'comparisons[].mean',
    'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline', 'comparisons[].n_undefined', 'comparisons[].p',
    'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed', 'comparisons[].sd', 'comparisons[].sentence',
    'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', correction,
    experiments, family, left_out, power, smallest_effect, smallest_effect.absolute_of, smallest_effect.relative, smallest_effect.relative_of,
    smallest_effect.smallest_mean_within_one]
  export/config.yaml: []
  export/experiment.json: [config, created_at, environment, environment.cpus, environment.git_commit, environment.memory_gb,
    environment.model_version, environment.packages, environment.platform, environment.processor, environment.python, key,
    name, points, 'points[].label', 'points[].settings', 'points[].values', 'points[].values.adversary', 'points[].values.adversary.share',
    revision, state, updated_at, validation, validation.expectations, validation.failed, validation.success]
  export/ledger/alert.parquet: [bytes_transferred, destination_ip, flow, matched, node, protocol, run_id, score, source_ip,
    step, timestamp]
  export/ledger/block.parquet: [digests, hash, previous, run_id, step]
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
  export/resources.jsonl: [committed_steps, cpu_utilization_percentage, disk_available_megabytes, disk_read_megabytes, disk_usage_percentage,
    disk_write_megabytes, driver_rss_megabytes, finished_runs, network_receive_megabytes, network_transmit_megabytes, other_programs_cpu_percentage,
    process_tree_cpu_percentage, process_tree_processes, process_tree_rss_megabytes, seconds, system_memory_usage_megabytes,
    system_memory_usage_percentage, time, workers_rss_megabytes]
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
  export/summary.json: [adaptation, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].is_paired', 'comparisons[].mean',
    'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline', 'comparisons[].n_undefined', 'comparisons[].p',
    'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed', 'comparisons[].sd', 'comparisons[].sentence',
    'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', counts,
    counts.failed, counts.finished, counts.planned, counts.quarantined, counts.reused, environment, environment.cpus, environment.git_commit,
    environment.memory_gb, environment.model_version, environment.packages, environment.platform, environment.processor, environment.python,
    experiment, issues, key, operations, points, 'points[].label', 'points[].metrics', 'points[].metrics.*', 'points[].metrics.*.ci_high',
    'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n', 'points[].metrics.*.sd', 'points[].mlflow_run_id',
    'points[].n', 'points[].point', 'points[].until', queues, queues.ledger, queues.ledger.batches, queues.ledger.deepest,
    queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, runs, 'runs[].error', 'runs[].horizon',
    'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics', 'runs[].metrics.*', 'runs[].point', 'runs[].replicate',
    'runs[].resumed_from_step', 'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps', 'runs[].steps_executed', 'runs[].steps_shared',
    'runs[].wall_seconds', state, utilisation, utilisation.advice, utilisation.between_share, utilisation.busy_share, utilisation.nodes,
    utilisation.nodes.vm, utilisation.seconds, utilisation.start_share, utilisation.tail_share, utilisation.workers, validation,
    validation.expectations, validation.failed, validation.success, wall_seconds]
  export/validation.json: [expectations, failed, success]
  results/comparison.json: [alpha, baseline, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].is_paired', 'comparisons[].mean',
    'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline', 'comparisons[].n_undefined', 'comparisons[].p',
    'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed', 'comparisons[].sd', 'comparisons[].sentence',
    'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', correction,
    experiments, family, left_out, power, smallest_effect, smallest_effect.absolute_of, smallest_effect.relative, smallest_effect.relative_of,
    smallest_effect.smallest_mean_within_one]
  results/config.yaml: []
  results/report.html: []
  results/resources.jsonl: [committed_steps, cpu_utilization_percentage, disk_available_megabytes, disk_read_megabytes, disk_usage_percentage,
    disk_write_megabytes, driver_rss_megabytes, finished_runs, network_receive_megabytes, network_transmit_megabytes, other_programs_cpu_percentage,
    process_tree_cpu_percentage, process_tree_processes, process_tree_rss_megabytes, seconds, system_memory_usage_megabytes,
    system_memory_usage_percentage, time, workers_rss_megabytes]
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
  results/summary.json: [adaptation, comparisons, 'comparisons[].baseline', 'comparisons[].baseline_mean', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].is_paired', 'comparisons[].mean',
    'comparisons[].metric', 'comparisons[].n', 'comparisons[].n_baseline', 'comparisons[].n_undefined', 'comparisons[].p',
    'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed', 'comparisons[].sd', 'comparisons[].sentence',
    'comparisons[].smallest_effect', 'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', counts,
    counts.failed, counts.finished, counts.planned, counts.quarantined, counts.reused, environment, environment.cpus, environment.git_commit,
    environment.memory_gb, environment.model_version, environment.packages, environment.platform, environment.processor, environment.python,
    experiment, issues, key, operations, points, 'points[].label', 'points[].metrics', 'points[].metrics.*', 'points[].metrics.*.ci_high',
    'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n', 'points[].metrics.*.sd', 'points[].mlflow_run_id',
    'points[].n', 'points[].point', 'points[].until', queues, queues.ledger, queues.ledger.batches, queues.ledger.deepest,
    queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, runs, 'runs[].error', 'runs[].horizon',
    'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics', 'runs[].metrics.*', 'runs[].point', 'runs[].replicate',
    'runs[].resumed_from_step', 'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps', 'runs[].steps_executed', 'runs[].steps_shared',
    'runs[].wall_seconds', state, utilisation, utilisation.advice, utilisation.between_share, utilisation.busy_share, utilisation.nodes,
    utilisation.nodes.vm, utilisation.seconds, utilisation.start_share, utilisation.tail_share, utilisation.workers, validation,
    validation.expectations, validation.failed, validation.success, wall_seconds]
  results/timeline.json: [traceEvents, 'traceEvents[].args', 'traceEvents[].args.name', 'traceEvents[].args.runs', 'traceEvents[].dur',
    'traceEvents[].name', 'traceEvents[].ph', 'traceEvents[].pid', 'traceEvents[].tid', 'traceEvents[].ts']
  results/validation.html: []
  results/validation.json: [expectations, failed, success]
names:
  quorumlab.flows.api.Results: ['__init__(1:name)', '__init__(2:state)', '__init__(3:folder)', '__init__(4:config)', '__init__(5:runs)',
    '__init__(6:steps)', '__init__(7:points)', compare, 'compare(1:baseline)', compare(alpha), compare(metrics), compare(smallest_effect),
    config, folder, name, points, runs, state, steps, top_sources, 'top_sources(1:run_id)', top_sources(first_step), top_sources(last_step)]
  quorumlab.flows.api.load: ['1:name', workspace]
  quorumlab.flows.api.run: [overrides, points, model, workspace, orchestrator, quiet]
  quorumlab.load: ['1:name', workspace]
  quorumlab.run: [overrides, points, model, workspace, orchestrator, quiet]
  quorumlab.sim_core.config.ExperimentConfig: [adaptation, alerts, checkpoint, comparison, design, executor, experiment, ledger,
    limits, logging, model, model_config, model_part, monitoring, optimise, orchestrator, output, profiling, retention, settings,
    simulation, tracking, validation, with_settings, 'with_settings(1:settings)', workspace]
  quorumlab.sim_core.errors.UserError: ['__init__(1:text)', __init__(fields), exit_code, handling, message]
  quorumlab.sim_core.models.network.mesa_view.NetworkModel: ['__init__(1:config)', __init__(seed), agents, collect, means,
    'means(1:values)', 'means(2:mask)', record, 'record(1:kind)', 'record(2:number)', record(columns), step, uniforms, 'uniforms(1:purpose)']
  quorumlab.sim_core.models.network.mesa_view.NodeAgent: ['__init__(1:model)', '__init__(2:node)', alarms, blacklist, inbox,
    is_honest, is_up, neighbour_alerts, neighbours, position, reputation, threshold]
  quorumlab.sim_core.network.adversaries.ADVERSARIES: [colluder, flipper, none, poisoner, random_voter, silent, sleeper, sybil]
  quorumlab.sim_core.network.adversaries.Adversary: ['__init__(1:config)', ballots, 'ballots(1:opinion)', ballots(by_malicious),
    ballots(own), ballots(uniforms), supporting_flows, 'supporting_flows(1:support)', 'supporting_flows(2:score)', 'supporting_flows(3:flagged)',
    'supporting_flows(4:config)']
  quorumlab.sim_core.network.adversaries.Ballot: [ABSTAIN, ACCEPT, NONE, REJECT]
  quorumlab.sim_core.network.consensus.Outcome: [CONFIRMED, EXPIRED, PENDING, REJECTED]
  quorumlab.sim_core.network.consensus.RULES: [bft, majority, supermajority, weighted]
  quorumlab.sim_core.network.consensus.Tally: ['__init__(1:accept)', '__init__(2:reject)', '__init__(3:registered)', '__init__(4:outstanding)',
    accept, append, append(more), empty, in_order, outstanding, registered, reject, take, 'take(1:rows)']
  quorumlab.sim_core.network.consensus.decide: ['1:config', '2:votes', '3:weights', '4:due']
  quorumlab.sim_core.network.detectors.DETECTORS: [cusum, ecod, ewma, half_space_trees, hbos, isolation_forest, mahalanobis,
    zscore]
  quorumlab.sim_core.network.detectors.base.Detector: ['__init__(1:config)', '__init__(2:streams)', advance, 'advance(1:state)',
    'advance(2:x)', 'advance(3:up)', 'advance(4:alarmed)', forget, 'forget(1:state)', 'forget(2:rows)', 'forget(3:centroid)',
    'forget(4:scale)', 'forget(5:radius)', init, 'init(1:n_nodes)', 'init(2:warmup)', init(first), is_random, learn, 'learn(1:state)',
    'learn(2:x)', 'learn(3:mask)', score, 'score(1:state)', 'score(2:x)', 'score(3:rows)']
  quorumlab.sim_core.network.detectors.base.flows_innermost: ['1:x']
  quorumlab.sim_core.network.detectors.base.spread_rows: ['1:values', '2:n_nodes']
  quorumlab.sim_core.network.dissemination.DISSEMINATIONS: [centralised, flood, ledger, none, pull, push, push_pull]
  quorumlab.sim_core.network.settings.AdversaryBase: [model_config, share]
  quorumlab.sim_core.network.settings.DetectorBase: [learn, model_config, threshold]
  quorumlab.sim_core.network.settings.NetworkConfig: [adversary, at_step, 'at_step(1:step)', churn, consensus, detector, dissemination,
    intervention, metrics, model, model_config, n_voters, response, signature, simulation, topology, traffic, voting]
  quorumlab.sim_core.network.topology.TOPOLOGIES: [complete, edge_list, lattice, random, ring, scale_free, small_world]
  quorumlab.sim_core.network.traffic.TRAFFIC: [gaussian, nab, nsl_kdd, smtp, synthetic, table]
  quorumlab.sim_core.network.traffic.base.FlowRecords: ['__init__(1:timestamp)', '__init__(2:source_ip)', '__init__(3:destination_ip)',
    '__init__(4:bytes_transferred)', '__init__(5:protocol)', bytes_transferred, destination_ip, protocol, source_ip, timestamp]
  quorumlab.sim_core.network.traffic.base.Flows: ['__init__(1:x)', '__init__(2:y)', '__init__(3:origin)', '__init__(4:first)',
    empty, first, of, 'of(1:first)', 'of(2:last)', origin, x, y]
  quorumlab.sim_core.network.traffic.base.REFERENCE_FLOWS: []
  quorumlab.sim_core.network.traffic.base.STEP_MILLISECONDS: []
  quorumlab.sim_core.network.traffic.base.TCP: []
  quorumlab.sim_core.network.traffic.base.Target: ['__init__(1:name)', '__init__(2:family)', '__init__(3:start)', '__init__(4:duration)',
    duration, family, name, start]
  quorumlab.sim_core.network.traffic.base.Traffic: [describe, 'describe(1:step)', 'describe(2:flows)', 'describe(3:rows)',
    'describe(4:columns)', draw, 'draw(1:step)', 'draw(2:first)', 'draw(3:last)', draw(infected), draw(into), families, feature_names,
    protocols, references, targets, warmup, 'warmup(1:first)', 'warmup(2:last)']
  quorumlab.sim_core.network.traffic.base.UDP: []
  quorumlab.sim_core.network.traffic.base.address: ['1:base', '2:offset']
  quorumlab.sim_core.network.traffic.base.scramble: [parts]
  quorumlab.sim_core.plugins.Plugin: ['__init__(1:config)', '__init__(2:make)', '__init__(3:data_files)', config, data_files,
    make]
  quorumlab.sim_core.schema.Frozen: [model_config]
  quorumlab.sim_core.schema.Positive: []
  quorumlab.sim_core.schema.PositiveShare: []
  quorumlab.sim_core.schema.Share: []
  quorumlab.sim_core.simulation.Direction: [HIGHER, LOWER, NEITHER]
  quorumlab.sim_core.simulation.Metric: [axis, better, is_count, is_main, is_share, phrase, title]
  quorumlab.sim_core.simulation.Model: [change_step, 'change_step(1:settings)', check, 'check(1:settings)', check_state, 'check_state(1:state)',
    'check_state(2:step)', checkpoint_every, 'checkpoint_every(1:settings)', 'checkpoint_every(2:every)', complete, 'complete(1:values)',
    describe, 'describe(1:settings)', digest, 'digest(1:kind)', 'digest(2:n)', 'digest(3:records)', entries, expectations,
    experiment, identity, 'identity(1:settings)', kept, 'kept(1:detail)', memory_mb, 'memory_mb(1:settings)', metrics, name,
    rehearse, 'rehearse(1:settings)', 'rehearse(2:seed)', 'rehearse(3:after_step)', settings_before_change, 'settings_before_change(1:settings)',
    size, 'size(1:settings)', start, 'start(1:settings)', 'start(2:replicates)', 'start(3:options)', step_metrics, 'step_metrics(1:ledger)',
    'step_metrics(2:runs)', together, 'together(1:settings)', version]
  quorumlab.sim_core.simulation.ModelSettings: [model, model_config, simulation]
  quorumlab.sim_core.simulation.Progress: ['__init__(1:results)', '__init__(2:state)', '__init__(3:metrics)', '__init__(4:entries)',
    '__init__(5:digests)', '__init__(6:cpu_seconds)', '__init__(7:rss_mb)', cpu_seconds, digests, entries, metrics, results,
    rss_mb, state]
overrides:
  ? ''
  : [experiment.name=null, experiment.seed=1, experiment.replicates=5, experiment.until=null, output.tables=true, output.plots=true,
    optimise.factors=null, optimise.metric=null, optimise.trials=50, optimise.constraints=null, comparison.baseline=null,
    'comparison.metrics=[]', 'comparison.cost={}', comparison.smallest_effect=0.05, checkpoint.every=50, retention.every_hours=null,
    retention.max_workspace_mb=null, retention.keep_days=30, adaptation.enabled=false, monitoring.enabled=true, monitoring.every_seconds=1,
    monitoring.port=null, alerts.cpu_percent=85, alerts.memory_percent=90, alerts.response_seconds=1, alerts.error_percent=5,
    alerts.throughput_drop_percent=20, alerts.stalled_seconds=60, logging.level="INFO", logging.format="human", limits.max_seconds=300,
    limits.memory_mb=null, limits.max_runs=100000, limits.max_estimated_mb=null, limits.attempts=3]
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
  adversary=colluder: [adversary.share=0.2]
  adversary=flipper: [adversary.share=0.2]
  adversary=none: []
  adversary=poisoner: [adversary.share=0.2]
  adversary=random_voter: [adversary.share=0.2]
  adversary=silent: [adversary.share=0.2]
  adversary=sleeper: [adversary.share=0.2, adversary.wake_reputation=0.8]
  adversary=sybil: [adversary.share=0.2, adversary.join_step=30]
  consensus=bft: [consensus.min_turnout=0.0, consensus.vote_deadline=5, consensus.committee=null]
  consensus=majority: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  consensus=supermajority: [consensus.share=0.6666666666666666, consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5,
    consensus.committee=null]
  consensus=weighted: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  design=latin_hypercube: [design.factors=null, design.samples=64]
  design=morris: [design.factors=null, design.samples=20]
  design=none: []
  design=random: [design.factors=null, design.samples=64]
  design=saltelli: [design.factors=null, design.samples=64]
  design=sobol: [design.factors=null, design.samples=64]
  detector=cusum: [detector.slack=0.5, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=ecod: [detector.window=512, detector.learn=true, detector.threshold.mode="calibrated", detector.threshold.value=3.0,
    detector.threshold.share=0.01]
  detector=ewma: [detector.weight=0.1, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=half_space_trees: [detector.trees=10, detector.height=8, detector.window=250, detector.learn=true, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=hbos: [detector.bins=10, detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=isolation_forest: [detector.trees=100, detector.window=512, detector.refit_every=50, detector.learn=true, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=mahalanobis: [detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated", detector.threshold.value=3.0,
    detector.threshold.share=0.01]
  detector=zscore: [detector.aggregate="mean_square", detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02,
    detector.threshold.mode="calibrated", detector.threshold.value=3.0, detector.threshold.share=0.01]
  dissemination=centralised: []
  dissemination=flood: [dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10]
  dissemination=ledger: []
  dissemination=none: []
  dissemination=pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10]
  dissemination=push: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10]
  dissemination=push_pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10]
  executor=inline: [executor.address="auto", executor.min_nodes=1000, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=processes: [executor.address="auto", executor.min_nodes=1000, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=ray_cluster: [executor.address="auto", executor.min_nodes=1, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=ray_local: [executor.address="auto", executor.min_nodes=1000, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  ledger=postgresql: [ledger.url=null, ledger.detail="decisions", ledger.segments_at_once=64, ledger.lock_timeout_seconds=30,
    ledger.statement_timeout_seconds=600, ledger.pool_size=4, ledger.max_overflow=8]
  ledger=sqlite: [ledger.detail="decisions", ledger.segments_at_once=64, ledger.lock_timeout_seconds=30, ledger.statement_timeout_seconds=600,
    ledger.synchronous="NORMAL", ledger.cache_mb=16, ledger.mmap_mb=0, ledger.temp_store="MEMORY", ledger.wal_checkpoint_pages=1000]
  model=external: [program=null, python=null, 'parameters={}', checkpoints=false, simulation.steps=null]
  model=network: [simulation.nodes=100, simulation.flows_per_node=20, simulation.steps=100, simulation.activation="simultaneous",
    signature.min_support=3, signature.cooldown_steps=10, signature.match_radius=2.0, voting.mode="detector", voting.competence=0.8,
    voting.max_benign_coverage=0.05, voting.unseen="judge", response.blacklist_capacity=16, churn.crash_rate=0.0, churn.recovery_rate=0.1,
    metrics.from_step=0, intervention.step=null, intervention.consensus=null, intervention.adversary=null, intervention.voting=null,
    intervention.signature=null]
  orchestrator=none: []
  orchestrator=prefect: []
  profile=development: []
  profile=edge: []
  profile=high_performance: []
  profile=production: []
  topology=complete: []
  topology=edge_list: [topology.path=null]
  topology=lattice: [topology.walk_rate=0.0]
  topology=random: [topology.mean_degree=8.0]
  topology=ring: [topology.neighbours=2]
  topology=scale_free: [topology.attachments=2]
  topology=small_world: [topology.neighbours=4, topology.rewire=0.1]
  tracking=mlflow_local: [tracking.uri=null]
  tracking=mlflow_server: [tracking.uri=null]
  tracking=off: [tracking.uri=null]
  traffic=gaussian: [traffic.features=1, traffic.warmup_flows=256, 'traffic.campaigns=[]', traffic.drift=0.0, traffic.day_amplitude=0.0]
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
      0.3, intensity: 1.0}]', traffic.drift=0.0, traffic.day_amplitude=0.0]
  traffic=table: [traffic.path=null, traffic.warmup_path=null, traffic.catalogue=null, traffic.columns.label=null, traffic.columns.benign=null,
    traffic.columns.numeric=null, 'traffic.columns.symbolic=[]', 'traffic.columns.ignore=[]', traffic.columns.node=null, traffic.columns.time=null,
    traffic.columns.bytes_transferred=null, traffic.columns.protocol=null, traffic.max_mb=1000, traffic.missing=null, traffic.split="iid",
    traffic.split_alpha=1.0, traffic.order="random", traffic.attack_share=null, traffic.transform="log1p", traffic.symbolic="drop",
    traffic.warmup_share=0.5]
  validation=off: [validation.mode="off"]
  validation=strict: [validation.mode="strict", 'validation.expectations=[]']
  validation=warn: [validation.mode="warn", 'validation.expectations=[]']
strings:
  metrics: [quorumlab_experiment_info, quorumlab_issues_total, quorumlab_node_steps_total, quorumlab_operation_busy_seconds_total,
    quorumlab_operation_errors_total, quorumlab_operation_in_flight, quorumlab_operation_seconds, quorumlab_operations_total,
    quorumlab_queue_items_total, quorumlab_resource, quorumlab_runs, quorumlab_steps_total]
  pages: [advice, benchmarks, compare, ledger, live, network]
  routes: [/health, /metrics, /ready]
  variables: [QUORUMLAB_ALERT_URLS, QUORUMLAB_DATA, QUORUMLAB_LEDGER, QUORUMLAB_LEDGER_URL, QUORUMLAB_OVERRIDES, QUORUMLAB_PUSH_GATEWAY,
    QUORUMLAB_SERVICE_LOG, QUORUMLAB_TABLES, QUORUMLAB_WORKSPACE]
