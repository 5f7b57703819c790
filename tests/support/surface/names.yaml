# Written by record.py. Remove a name only with an upgrade step in the changelog.
commands:
  quorumlab: [--version, --shell-completion, -sc]
  quorumlab accept: [argument 1, --workspace]
  quorumlab archive: [argument 1, argument 2, --include, --exclude, --workspace]
  quorumlab benchmark: [argument 1, --model, --python, --against, --output, --baseline, --repeat, --scale, --agents, --steps,
    --threshold, --compare, --trend, --tracking, --workspace, --config-name, -cn, --multirun, -m]
  quorumlab calibrate: [--json, --dry-run, --model, --python, --workspace, --config-name, -cn, --config-path, -cp, --config-dir,
    -cd]
  quorumlab clean: [argument 1, --dry-run, --yes, -y, --workspace]
  quorumlab compare: [argument 1, --baseline, --metric, --point, --seed, --run, --step, --columns, --sheet, --alpha, --smallest-effect,
    --deterministic, --percentile, --tradeoff, --bands, --no-bands, --across-versions, --json, --csv, --html, --workspace,
    --group, --against, --where]
  quorumlab dashboard: [--port, --workspace]
  quorumlab data: []
  quorumlab data check: [argument 1, --folder]
  quorumlab data fetch: [argument 1, --to, --source]
  quorumlab data list: [--folder]
  quorumlab doctor: [--json, --workspace]
  quorumlab down: [--workspace]
  quorumlab export: [argument 1, argument 2, --workspace]
  quorumlab init: [argument 1, --model, --python, --example]
  quorumlab job: [argument 1]
  quorumlab logs: [argument 1, --workspace]
  quorumlab optimise: [--json, --model, --python, --workspace, --config-name, -cn, --config-path, -cp, --config-dir, -cd]
  quorumlab plot: [argument 1, --x, --y, --color, --facet, --where, --relative-to, --kind, --log, --output, -o, --point, --seed,
    --run, --step, --sheet, --workspace, --estimator, --errorbar, --titles]
  quorumlab profile: [--config-name, -cn, --workspace, --model, --python, --time]
  quorumlab publish: [argument 1, --to, --workspace]
  quorumlab ray: []
  quorumlab reconcile: [--workspace, --dry-run, --grace]
  quorumlab replay: [argument 1, --workspace, --script, --pdb]
  quorumlab reproduce: [argument 1, argument 2, --all, --install, --python, --yes, -y, --no-run, --max-size]
  quorumlab resume: [argument 1, argument 2, --workspace]
  quorumlab run: [--model, --multirun, -m, --dry-run, --python, --workspace, --config-name, -cn, --config-path, -cp, --config-dir,
    -cd, --watch]
  quorumlab sensitivity: [argument 1, --metric, -m, --json, --workspace]
  quorumlab status: [argument 1, --workspace]
  quorumlab up: [--prefect-port, --mlflow-port, --dashboard-port, --workspace, --ray-port]
  quorumlab verify: [argument 1, --workspace, --docs]
deployments:
  clean: [dry_run]
  compare: [experiments, baseline, against]
  experiment: [config, points, execute]
  hourly-canary: []
  nightly-benchmark: [repeat, threshold, baseline]
  quickstart: [replicates, profile]
  reconcile: [dry_run]
  study: [study, fail_on_worse, accept]
  sweep: [name, study, profile, model, parameters, detectors, adversaries, nodes, steps, replicates, seed, executor, seeds]
files:
  export/comparison.json: [alpha, baseline, best, comparisons, 'comparisons[].baseline', 'comparisons[].caution', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].mean', 'comparisons[].metric',
    'comparisons[].n', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sd_chance', 'comparisons[].sd_inputs', 'comparisons[].sentence', 'comparisons[].smallest_effect',
    'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', correction, effects, 'effects[].caution',
    'effects[].factors', 'effects[].metric', 'effects[].p', 'effects[].p_holm', 'effects[].shape', 'effects[].share', experiments,
    family, means, outcomes, percentiles, power, rankings, smallest_effect, smallest_effect.relative, tradeoff, uncertainty,
    warnings]
  export/config.yaml: []
  export/experiment.json: [config, created_at, environment, environment.cpus, environment.model_version, environment.packages,
    environment.processor, environment.python, key, metrics, metrics.auroc, metrics.auroc.axis, metrics.auroc.better, metrics.auroc.is_main,
    metrics.auroc.phrase, metrics.auroc.title, metrics.benign_blocked, metrics.benign_blocked.better, metrics.benign_blocked_share,
    metrics.benign_blocked_share.axis, metrics.benign_blocked_share.better, metrics.benign_blocked_share.is_main, metrics.benign_blocked_share.phrase,
    metrics.benign_blocked_share.title, metrics.bytes_sent, metrics.bytes_sent.better, metrics.decision_steps, metrics.decision_steps.better,
    metrics.detected_share, metrics.detected_share.axis, metrics.detected_share.better, metrics.detected_share.phrase, metrics.detected_share.title,
    metrics.detection_delay_steps, metrics.detection_delay_steps.axis, metrics.detection_delay_steps.better, metrics.detection_delay_steps.is_main,
    metrics.detection_delay_steps.phrase, metrics.detection_delay_steps.title, metrics.expirations, metrics.expirations.better,
    metrics.f1, metrics.f1.axis, metrics.f1.better, metrics.f1.is_main, metrics.f1.phrase, metrics.f1.title, metrics.false_confirmations,
    metrics.false_confirmations.axis, metrics.false_confirmations.better, metrics.false_confirmations.is_main, metrics.false_confirmations.phrase,
    metrics.false_confirmations.title, metrics.first_flag_delay_steps, metrics.first_flag_delay_steps.better, metrics.immunity_delay_steps,
    metrics.immunity_delay_steps.better, metrics.immunity_share, metrics.immunity_share.axis, metrics.immunity_share.better,
    metrics.immunity_share.is_main, metrics.immunity_share.phrase, metrics.immunity_share.title, metrics.infected_share, metrics.infected_share.better,
    metrics.infected_share.phrase, metrics.mcc, metrics.mcc.axis, metrics.mcc.better, metrics.mcc.title, metrics.messages_lost,
    metrics.messages_lost.better, metrics.messages_sent, metrics.messages_sent.axis, metrics.messages_sent.better, metrics.messages_sent.is_main,
    metrics.messages_sent.phrase, metrics.messages_sent.title, metrics.missed, metrics.missed.better, metrics.precision, metrics.precision.axis,
    metrics.precision.better, metrics.precision.is_main, metrics.precision.phrase, metrics.precision.title, metrics.recall,
    metrics.recall.axis, metrics.recall.better, metrics.recall.is_main, metrics.recall.phrase, metrics.recall.title, metrics.rejections,
    metrics.run_length_steps, metrics.true_confirmations, metrics.true_confirmations.axis, metrics.true_confirmations.is_main,
    metrics.true_confirmations.phrase, metrics.true_confirmations.title, name, points, 'points[].coordinates', 'points[].coordinates.choices',
    'points[].coordinates.swept', 'points[].coordinates.swept.adversary', 'points[].label', 'points[].settings', 'points[].values',
    'points[].values.adversary', 'points[].values.adversary.share', revision, state, updated_at, validation, validation.expectations,
    validation.failed, validation.rules, 'validation.rules[].description', 'validation.rules[].name', 'validation.rules[].reason',
    'validation.rules[].rows', 'validation.rules[].severity', 'validation.rules[].status', 'validation.rules[].table', validation.success,
    validation.warnings]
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
  export/resources.jsonl: [seconds, time]
  export/resources.parquet: [seconds, time]
  export/runs.parquet: [adversary, adversary.share, auroc, benign_blocked, benign_blocked_share, bytes_sent, cpu_seconds,
    decision_steps, detected_share, detection_delay_steps, error, expirations, f1, false_confirmations, first_flag_delay_steps,
    immunity_delay_steps, immunity_share, infected_share, label, ledger_head, ledger_rows, mcc, messages_lost, messages_sent,
    missed, model_seed, peak_rss_mb, precision, recall, rejections, replicate, run_id, run_length_steps, state, steps, steps_per_minute,
    true_confirmations, wall_seconds]
  export/steps.parquet: [adversary, adversary.share, alerts, auroc, benign_blocked, benign_blocked_share, blacklist_coverage,
    bytes_sent, confirmed, decision_steps, expired, f1, false_confirmations, fn, fp, honest_fn, honest_fp, honest_tn, honest_tp,
    immunity_share, infected, label, mcc, messages_delivered, messages_in_flight, messages_lost, messages_sent, nodes_up,
    pending, precision, proposals, recall, rejected, replicate, reputation_dishonest, reputation_honest, run_id, step, supports,
    tn, tp, true_confirmations, votes_abstain, votes_accept, votes_reject]
  export/summary.json: [adaptation, answer, best, comparisons, 'comparisons[].baseline', 'comparisons[].caution', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].mean', 'comparisons[].metric',
    'comparisons[].n', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sd_chance', 'comparisons[].sd_inputs', 'comparisons[].sentence', 'comparisons[].smallest_effect',
    'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', counts, counts.failed, counts.finished,
    counts.planned, counts.quarantined, counts.reused, environment, environment.cpus, environment.model_version, environment.packages,
    environment.processor, environment.python, experiment, issues, key, operations, points, 'points[].label', 'points[].metrics',
    'points[].metrics.*', 'points[].metrics.*.ci_high', 'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n',
    'points[].metrics.*.sd', 'points[].mlflow_run_id', 'points[].n', 'points[].point', 'points[].until', queues, queues.ledger,
    queues.ledger.batches, queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, runs,
    'runs[].details', 'runs[].error', 'runs[].horizon', 'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics',
    'runs[].metrics.*', 'runs[].mlflow_run_id', 'runs[].model_seed', 'runs[].point', 'runs[].replicate', 'runs[].resumed_from_step',
    'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps', 'runs[].steps_executed', 'runs[].steps_shared', 'runs[].wall_seconds',
    state, utilisation, utilisation.advice, utilisation.between_share, utilisation.busy_share, utilisation.nodes, utilisation.seconds,
    utilisation.start_share, utilisation.tail_share, utilisation.workers, validation, validation.expectations, validation.failed,
    validation.rules, 'validation.rules[].description', 'validation.rules[].name', 'validation.rules[].reason', 'validation.rules[].rows',
    'validation.rules[].severity', 'validation.rules[].status', 'validation.rules[].table', validation.success, validation.warnings,
    wall_seconds, warnings]
  export/validation.json: [expectations, failed, rules, 'rules[].description', 'rules[].name', 'rules[].reason', 'rules[].rows',
    'rules[].severity', 'rules[].status', 'rules[].table', success, warnings]
  results/.written: []
  results/comparison.json: [alpha, baseline, best, comparisons, 'comparisons[].baseline', 'comparisons[].caution', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].mean', 'comparisons[].metric',
    'comparisons[].n', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sd_chance', 'comparisons[].sd_inputs', 'comparisons[].sentence', 'comparisons[].smallest_effect',
    'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', correction, effects, 'effects[].caution',
    'effects[].factors', 'effects[].metric', 'effects[].p', 'effects[].p_holm', 'effects[].shape', 'effects[].share', experiments,
    family, means, outcomes, percentiles, power, rankings, smallest_effect, smallest_effect.relative, tradeoff, uncertainty,
    warnings]
  results/config.yaml: []
  results/paper/methods.md: []
  results/paper/methods.tex: []
  results/paper/tables.md: []
  results/paper/tables.tex: []
  results/report.html: []
  results/resources.jsonl: [seconds, time]
  results/resources.parquet: [seconds, time]
  results/results.csv: []
  results/runs.parquet: [adversary, adversary.share, auroc, benign_blocked, benign_blocked_share, bytes_sent, cpu_seconds,
    decision_steps, detected_share, detection_delay_steps, error, expirations, f1, false_confirmations, first_flag_delay_steps,
    immunity_delay_steps, immunity_share, infected_share, label, ledger_head, ledger_rows, mcc, messages_lost, messages_sent,
    missed, model_seed, peak_rss_mb, precision, recall, rejections, replicate, run_id, run_length_steps, state, steps, steps_per_minute,
    true_confirmations, wall_seconds]
  results/steps.parquet: [adversary, adversary.share, alerts, auroc, benign_blocked, benign_blocked_share, blacklist_coverage,
    bytes_sent, confirmed, decision_steps, expired, f1, false_confirmations, fn, fp, honest_fn, honest_fp, honest_tn, honest_tp,
    immunity_share, infected, label, mcc, messages_delivered, messages_in_flight, messages_lost, messages_sent, nodes_up,
    pending, precision, proposals, recall, rejected, replicate, reputation_dishonest, reputation_honest, run_id, step, supports,
    tn, tp, true_confirmations, votes_abstain, votes_accept, votes_reject]
  results/summary.json: [adaptation, answer, best, comparisons, 'comparisons[].baseline', 'comparisons[].caution', 'comparisons[].ci_high',
    'comparisons[].ci_low', 'comparisons[].difference', 'comparisons[].effect_size', 'comparisons[].mean', 'comparisons[].metric',
    'comparisons[].n', 'comparisons[].p', 'comparisons[].p_holm', 'comparisons[].point', 'comparisons[].replicates_needed',
    'comparisons[].sd', 'comparisons[].sd_chance', 'comparisons[].sd_inputs', 'comparisons[].sentence', 'comparisons[].smallest_effect',
    'comparisons[].test', 'comparisons[].variance_saved', 'comparisons[].verdict', counts, counts.failed, counts.finished,
    counts.planned, counts.quarantined, counts.reused, environment, environment.cpus, environment.model_version, environment.packages,
    environment.processor, environment.python, experiment, issues, key, operations, points, 'points[].label', 'points[].metrics',
    'points[].metrics.*', 'points[].metrics.*.ci_high', 'points[].metrics.*.ci_low', 'points[].metrics.*.mean', 'points[].metrics.*.n',
    'points[].metrics.*.sd', 'points[].mlflow_run_id', 'points[].n', 'points[].point', 'points[].until', queues, queues.ledger,
    queues.ledger.batches, queues.ledger.dropped, queues.ledger.failed, queues.ledger.processed, queues.ledger.waited, runs,
    'runs[].details', 'runs[].error', 'runs[].horizon', 'runs[].label', 'runs[].ledger_head', 'runs[].ledger_rows', 'runs[].metrics',
    'runs[].metrics.*', 'runs[].mlflow_run_id', 'runs[].model_seed', 'runs[].point', 'runs[].replicate', 'runs[].resumed_from_step',
    'runs[].run_id', 'runs[].seed', 'runs[].state', 'runs[].steps', 'runs[].steps_executed', 'runs[].steps_shared', 'runs[].wall_seconds',
    state, utilisation, utilisation.advice, utilisation.between_share, utilisation.busy_share, utilisation.nodes, utilisation.seconds,
    utilisation.start_share, utilisation.tail_share, utilisation.workers, validation, validation.expectations, validation.failed,
    validation.rules, 'validation.rules[].description', 'validation.rules[].name', 'validation.rules[].reason', 'validation.rules[].rows',
    'validation.rules[].severity', 'validation.rules[].status', 'validation.rules[].table', validation.success, validation.warnings,
    wall_seconds, warnings]
  results/timeline.json: []
  results/validation.html: []
  results/validation.json: [expectations, failed, rules, 'rules[].description', 'rules[].name', 'rules[].reason', 'rules[].rows',
    'rules[].severity', 'rules[].status', 'rules[].table', success, warnings]
names:
  quorumlab.Direction: [HIGHER]
  quorumlab.ExecutionOptions: ['__init__(1:detail)', '__init__(2:partitions)', '__init__(4:checkpoint_every)', '__init__(5:memory_mb)',
    checkpoint_every, detail, memory_mb, partitions]
  quorumlab.Frozen: []
  quorumlab.Metric: [axis, better, is_main, phrase, title, unit]
  quorumlab.Model: [check, 'check(1:settings)', experiment, identity, 'identity(1:settings)', metrics, name, notes_on, 'notes_on(1:settings)',
    series, settings, start, 'start(1:settings)', 'start(2:replicates)', 'start(3:options)', version]
  quorumlab.ModelSettings: [model, simulation]
  quorumlab.Note: [text, title]
  quorumlab.Positive: []
  quorumlab.PositiveShare: []
  quorumlab.Progress: ['__init__(10:step)', '__init__(13:outputs)', '__init__(1:results)', '__init__(2:state)', '__init__(3:metrics)',
    '__init__(4:entries)', '__init__(5:digests)', '__init__(6:cpu_seconds)', '__init__(8:details)', '__init__(9:files)', cpu_seconds,
    details, digests, entries, files, metrics, outputs, results, state, step]
  quorumlab.QuorumlabError: ['__init__(1:text)', __init__(advice), __init__(code), __init__(fields), advice, code, message,
    problem]
  quorumlab.Replicate: ['__init__(1:seed)', '__init__(2:number)', '__init__(3:state)', number, seed, state]
  quorumlab.Results: ['__init__(1:name)', '__init__(2:state)', '__init__(4:config)', '__init__(5:runs)',
    '__init__(6:points)', agents, answer, arrays, 'arrays(1:name)', arrays(points), bands, 'bands(1:series)', 'bands(2:baseline)',
    best, 'best(1:metric)', best(alpha), compare, 'compare(1:baseline)', compare(against), compare(alpha), compare(group),
    compare(metrics), compare(smallest_effect), config, effects, estimates, figure, 'figure(1:name)', figure(ax), figure(color),
    figure(errorbar), figure(estimator), figure(facet), figure(kind), figure(log), figure(relative_to), figure(titles), figure(where),
    figure(x), figure(y), files, 'files(1:run_id)', folder, means, name, percentiles, percentiles(levels), percentiles(metrics),
    plot, 'plot(1:name)', plot(color), plot(errorbar), plot(estimator), plot(facet), plot(kind), plot(log), plot(metric),
    plot(relative_to), plot(titles), plot(where), plot(x), plot(y), points, posterior, predictions, report, 'report(1:baseline)',
    report(alpha), report(metrics), report(percentiles), report(smallest_effect), runs, sensitivity, state, steps, table,
    'table(1:name)', table(columns), table(points), table(steps), thresholds, to_frame, top_sources, 'top_sources(1:run_id)',
    top_sources(first_step), top_sources(last_step), trials, warnings]
  quorumlab.RunFailed: ['__init__(1:text)', __init__(advice), __init__(code), __init__(fields), advice, code, message, problem]
  quorumlab.ServiceUnavailable: ['__init__(1:text)', __init__(advice), __init__(code), __init__(fields), advice, code, message,
    problem]
  quorumlab.Share: []
  quorumlab.Simulation: []
  quorumlab.StepModel: [check, 'check(1:settings)', experiment, first_state, 'first_state(1:settings)', 'first_state(2:rng)',
    identity, 'identity(1:settings)', memory_mb, 'memory_mb(1:settings)', metrics, name, notes_on, 'notes_on(1:settings)',
    of, reads_horizon, series, settings, size, 'size(1:settings)', start, 'start(1:settings)', 'start(2:replicates)', 'start(3:options)',
    step, 'step(1:settings)', 'step(2:state)', 'step(3:rng)', together, 'together(1:settings)', version]
  quorumlab.StepsSection: [steps]
  quorumlab.UserError: ['__init__(1:text)', __init__(advice), __init__(code), __init__(fields), advice, code, message, problem]
  quorumlab.__version__: []
  quorumlab.calibrate: [overrides, data, factors, noise, runs, model, parameters, intervention, replicates, steps, name, workspace,
    orchestrator, quiet]
  quorumlab.capabilities.Branching: [of]
  quorumlab.capabilities.Checkpointing: [checkpoint_every, 'checkpoint_every(1:settings)', 'checkpoint_every(2:every)', of]
  quorumlab.capabilities.Hashing: [digest, 'digest(1:kind)', 'digest(2:n)', 'digest(3:records)', of]
  quorumlab.capabilities.LookAhead: [of]
  quorumlab.capabilities.OwnEntries: [entries, expectations, kept, 'kept(1:detail)', of]
  quorumlab.capabilities.Placement: [needs, 'needs(1:config)', 'needs(2:points)', of]
  quorumlab.capabilities.PointNames: [of]
  quorumlab.capabilities.Preparation: [complete, 'complete(1:values)', of]
  quorumlab.capabilities.Rehearsing: [of]
  quorumlab.capabilities.SeedCheck: [of]
  quorumlab.capabilities.Sizing: [memory_mb, 'memory_mb(1:settings)', of, size, 'size(1:settings)', together, 'together(1:settings)']
  quorumlab.experiments: [workspace]
  quorumlab.load: ['1:name', workspace, metrics, where]
  quorumlab.mesa.AnomalyAgent: ['__init__(1:model)', '__init__(2:cell)', alarms, blacklist_capacity, cast, 'cast(1:proposal)',
    'cast(2:vote)', cooldown_steps, detect, learn, learning_rate, max_benign_coverage, min_history, min_support, move, neighbours,
    observe, propose, receive, 'receive(1:message)', reputation, respond, score, 'score(1:flows)', step, vote, 'vote(1:proposal)']
  quorumlab.mesa.AnomalyModel: ['__init__(10:features)', '__init__(12:node_share)', '__init__(13:flow_share)', '__init__(14:intensity)',
    '__init__(15:rng)', '__init__(1:nodes)', '__init__(2:liars)', '__init__(4:adversary)', '__init__(5:committee)', '__init__(6:dissemination)',
    '__init__(7:activation)', '__init__(8:walk_rate)', '__init__(9:flows_per_node)', step]
  quorumlab.mesa.NetworkModel: ['__init__(1:config)', __init__(seed), agents, collect, means, 'means(1:values)', 'means(2:mask)',
    record, 'record(1:kind)', 'record(2:number)', record(columns), step]
  quorumlab.mesa.NodeAgent: ['__init__(1:model)', '__init__(2:node)', alarms, blacklist, inbox, is_honest, neighbour_alerts,
    neighbours, position, reputation, threshold]
  quorumlab.mesa.Proposal: ['__init__(10:outcome)', '__init__(1:proposer)', '__init__(2:step)', '__init__(3:centroid)', '__init__(4:scale)',
    '__init__(5:confidence)', '__init__(6:is_true)', '__init__(7:number)', '__init__(8:voters)', '__init__(9:votes)', centroid,
    confidence, is_true, matches, 'matches(1:flows)', number, outcome, proposer, scale, step, voters, votes]
  quorumlab.network.ADVERSARIES: [colluder, flipper, none, poisoner, random_voter, silent, sleeper, sybil]
  quorumlab.network.Adversary: ['__init__(1:config)', ballots, 'ballots(1:opinion)', ballots(own), supporting_flows, 'supporting_flows(1:support)',
    'supporting_flows(2:score)', 'supporting_flows(3:flagged)', 'supporting_flows(4:config)']
  quorumlab.network.Ballot: []
  quorumlab.network.DETECTORS: [cusum, ecod, ewma, half_space_trees, hbos, isolation_forest, mahalanobis, zscore]
  quorumlab.network.DISSEMINATIONS: [centralised, flood, ledger, none, pull, push, push_pull]
  quorumlab.network.Detector: ['__init__(1:config)', '__init__(2:streams)', init, 'init(1:n_nodes)', 'init(2:warmup)', init(first),
    learn, 'learn(1:state)', 'learn(2:x)', 'learn(3:mask)', score, 'score(1:state)', 'score(2:x)', 'score(3:rows)']
  quorumlab.network.DetectorBase: [learn, threshold]
  quorumlab.network.FlowRecords: ['__init__(1:timestamp)', '__init__(2:source_ip)', '__init__(3:destination_ip)', '__init__(4:bytes_transferred)',
    '__init__(5:protocol)', bytes_transferred, destination_ip, protocol, source_ip, timestamp]
  quorumlab.network.Flows: ['__init__(1:x)', '__init__(2:y)', '__init__(4:first)', empty, first, of, 'of(1:first)', 'of(2:last)',
    x, y]
  quorumlab.network.NetworkConfig: [adversary, churn, consensus, detector, dissemination, intervention, metrics, model, n_voters,
    response, signature, simulation, topology, traffic, voting]
  quorumlab.network.Outcome: []
  quorumlab.network.Plugin: ['__init__(1:config)', '__init__(2:make)', '__init__(3:data_files)', config, data_files, make]
  quorumlab.network.RULES: [bft, majority, supermajority, weighted]
  quorumlab.network.TOPOLOGIES: [complete, edge_list, lattice, random, ring, scale_free, small_world]
  quorumlab.network.TRAFFIC: [gaussian, nab, nsl_kdd, smtp, synthetic, table]
  quorumlab.network.Tally: ['__init__(1:accept)', '__init__(2:reject)', '__init__(3:registered)', '__init__(4:outstanding)',
    accept, append, append(more), empty, join, outstanding, registered, reject, take, 'take(1:rows)']
  quorumlab.network.Target: ['__init__(1:name)', '__init__(2:family)', '__init__(3:start)', '__init__(4:duration)', duration,
    family, name, start]
  quorumlab.network.Traffic: [describe, 'describe(1:step)', 'describe(2:flows)', 'describe(3:rows)', 'describe(4:columns)',
    draw, 'draw(1:step)', 'draw(2:first)', 'draw(3:last)', draw(infected), draw(into), families, targets, warmup, 'warmup(1:first)',
    'warmup(2:last)']
  quorumlab.network.decide: ['1:config', '2:votes', '3:weights']
  quorumlab.network.flows_innermost: ['1:x']
  quorumlab.network.spread_rows: ['1:values', '2:n_nodes']
  quorumlab.optimise: [overrides, metric, factors, trials, constraints, model, parameters, intervention, replicates, steps,
    name, workspace, orchestrator, quiet, raise_on_failure]
  quorumlab.run: [overrides, points, model, parameters, intervention, outcomes, within, replicates, steps, name, workspace,
    orchestrator, quiet, raise_on_failure]
  quorumlab.stages: [compare, plan, publish, read_results, register, simulate, validate, write_results]
overrides:
  ? ''
  : [experiment.name=null, experiment.seed=1, experiment.replicates=null, experiment.seeds=null, experiment.keep_old=true,
    experiment.question=null, experiment.labels=null, experiment.until=null, output.tables=true, output.plots=true, output.bands=null,
    output.time.unit="step", output.time.per_step=1, output.time.start=null, uncertainty.factors=null, uncertainty.table=null,
    uncertainty.seeds=1, optimise.factors=null, optimise.metric=null, optimise.trials=50, optimise.constraints=null, optimise.sampler="auto",
    optimise.seed=null, optimise.batch=8, optimise.start=null, optimise.confirm=null, calibrate.data=null, calibrate.factors=null,
    calibrate.noise=null, calibrate.runs=2000, calibrate.draws=4000, calibrate.batch=100, calibrate.sheet=null, calibrate.columns=null,
    calibrate.rows=null, calibrate.series=null, calibrate.time=null, calibrate.date_order=null, calibrate.start=null, calibrate.per_step=null,
    comparison.baseline=null, 'comparison.metrics=[]', 'comparison.cost={}', comparison.alpha=0.05, comparison.smallest_effect=0.05,
    comparison.deterministic=false, 'comparison.percentiles=[]', comparison.tradeoff=null, comparison.timing_seconds=null,
    'comparison.where={}', checkpoint.every=50, retention.every_hours=null, retention.max_workspace_mb=null, retention.keep_days=30,
    adaptation.enabled=false, monitoring.enabled=true, monitoring.every_seconds=1, monitoring.port=null, alerts.enabled=true,
    alerts.cpu_percent=85, alerts.memory_percent=90, alerts.response_seconds=1, alerts.error_percent=5, alerts.throughput_drop_percent=20,
    alerts.stalled_seconds=60, logging.level="INFO", logging.format="human", limits.max_seconds=300, limits.memory_mb=null,
    limits.max_runs=1000000, limits.max_estimated_mb=null, limits.attempts=3]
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
  adversary=random_voter: [adversary.share=0.2, adversary.accept_probability=0.5, adversary.count=null]
  adversary=silent: [adversary.share=0.2, adversary.count=null]
  adversary=sleeper: [adversary.share=0.2, adversary.wake_reputation=0.8, adversary.count=null]
  adversary=sybil: [adversary.share=0.2, adversary.join_step=30, adversary.count=null]
  consensus=bft: [consensus.min_turnout=0.0, consensus.vote_deadline=5, consensus.committee=null]
  consensus=majority: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  consensus=supermajority: [consensus.share=0.6666666666666666, consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5,
    consensus.committee=null]
  consensus=weighted: [consensus.base="cast", consensus.min_turnout=0.5, consensus.vote_deadline=5, consensus.committee=null]
  design=grid: [design.factors=null, design.levels=5]
  design=latin_hypercube: [design.factors=null, design.samples=64, design.seed=null, design.seed_per_point=false]
  design=list: [design.factors=null]
  design=morris: [design.factors=null, design.samples=20, design.levels=4, design.seed=null, design.seed_per_point=false]
  design=none: []
  design=one_at_a_time: [design.factors=null]
  design=random: [design.factors=null, design.samples=64, design.seed=null, design.seed_per_point=false]
  design=saltelli: [design.factors=null, design.samples=64, design.seed=null, design.seed_per_point=false]
  design=sobol: [design.factors=null, design.samples=64, design.seed=null, design.seed_per_point=false]
  design=table: ['design.path="???"', design.sheet=null]
  detector=cusum: [detector.slack=0.5, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=ecod: [detector.window=512, detector.learn=true, detector.threshold.mode="calibrated", detector.threshold.value=3.0,
    detector.threshold.share=0.01]
  detector=ewma: [detector.weight=0.1, detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=half_space_trees: [detector.trees=10, detector.height=8, detector.window=250, detector.learn=true, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01, detector.size_limit=0.1]
  detector=hbos: [detector.bins=10, detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01]
  detector=isolation_forest: [detector.trees=100, detector.window=512, detector.refit_every=50, detector.learn=true, detector.threshold.mode="calibrated",
    detector.threshold.value=3.0, detector.threshold.share=0.01, detector.samples=256, detector.shared=false]
  detector=mahalanobis: [detector.learn=true, detector.learning_rate=0.02, detector.threshold.mode="calibrated", detector.threshold.value=3.0,
    detector.threshold.share=0.01, detector.ridge=0.001]
  detector=zscore: [detector.aggregate="mean_square", detector.moments="warmup", detector.learn=true, detector.learning_rate=0.02,
    detector.threshold.mode="calibrated", detector.threshold.value=3.0, detector.threshold.share=0.01, detector.robust=false]
  dissemination=centralised: [dissemination.lifetime=100]
  dissemination=flood: [dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=ledger: [dissemination.lifetime=100]
  dissemination=none: [dissemination.lifetime=100]
  dissemination=pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=push: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10, dissemination.lifetime=100]
  dissemination=push_pull: [dissemination.fanout=1, dissemination.latency=0, dissemination.loss=0.0, dissemination.batch=10,
    dissemination.lifetime=100]
  executor=auto: [executor.address="auto", executor.min_nodes=null, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=inline: [executor.address="auto", executor.min_nodes=null, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=processes: [executor.address="auto", executor.min_nodes=null, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=ray_cluster: [executor.address="auto", executor.min_nodes=null, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1, executor.wait_seconds=null]
  executor=ray_local: [executor.address="auto", executor.min_nodes=null, executor.num_cpus=null, executor.nice=0, executor.object_store_mb=128,
    executor.dashboard=false, executor.max_in_flight=null, executor.partitions=1]
  executor=slurm: [executor.sbatch="", executor.jobs=0, executor.array_sbatch="", executor.address="auto", executor.min_nodes=null,
    executor.nice=0, executor.object_store_mb=128, executor.dashboard=false, executor.num_cpus=null, executor.max_in_flight=null,
    executor.partitions=1, executor.wait_seconds=null]
  ledger=postgresql: [ledger.url=null, ledger.detail="decisions", ledger.segments_at_once=500, ledger.lock_timeout_seconds=30,
    ledger.statement_timeout_seconds=600, ledger.pool_size=4, ledger.max_overflow=8]
  ledger=sqlite: [ledger.detail="decisions", ledger.segments_at_once=500, ledger.lock_timeout_seconds=30, ledger.statement_timeout_seconds=600,
    ledger.synchronous="NORMAL", ledger.cache_mb=16, ledger.mmap_mb=0, ledger.temp_store="MEMORY", ledger.wal_checkpoint_pages=1000]
  model=external: [program=null, run_as=null, python=null, 'parameters={}', parameter_file=null, 'templates=[]', 'classes={}',
    seed_parameter=null, seed_type=null, further_seeds=null, fixed_seeds=null, stop_when=null, check_seed=true, isolation=null,
    checkpoints=null, 'inputs=[]', 'ignore=[]', fresh=false, 'metrics={}', 'requirements=[]', resources.cpus=1, resources.memory_mb=null,
    'collect.attributes=[]', collect.reporters=null, 'collect.names=[]', collect.file=null, 'collect.patterns={}', collect.again=null,
    collect.every=null, collect.keep=null, simulation.steps=null, checkpoint.every=null, limits.max_seconds=null, alerts.stalled_seconds=null]
  model=network: [simulation.nodes=100, simulation.flows_per_node=20, simulation.steps=100, simulation.activation="simultaneous",
    signature.min_support=3, signature.cooldown_steps=10, signature.match_radius=2.0, signature.min_scale=0.5, voting.mode="detector",
    voting.competence=0.8, voting.max_benign_coverage=0.05, voting.unseen="judge", voting.unseen_neighbours=3, voting.unseen_radius=4.0,
    voting.min_history=8, response.blacklist_capacity=16, churn.crash_rate=0.0, churn.recovery_rate=0.1, metrics.from_step=0,
    metrics.auroc_every=10, intervention.step=null, intervention.consensus=null, intervention.adversary=null, intervention.voting=null,
    intervention.signature=null]
  orchestrator=none: []
  orchestrator=prefect: []
  profile=development: []
  profile=edge: []
  profile=high_performance: []
  profile=production: []
  topology=complete: []
  topology=edge_list: [topology.path=null]
  topology=lattice: [topology.walk_rate=0.0, topology.width=null]
  topology=random: [topology.mean_degree=8.0]
  topology=ring: [topology.neighbours=2]
  topology=scale_free: [topology.attachments=2]
  topology=small_world: [topology.neighbours=4, topology.rewire=0.1]
  tracking=mlflow_caller: [tracking.uri=null, tracking.prefix="", tracking.replicates=false]
  tracking=mlflow_local: [tracking.uri=null, tracking.replicates=false]
  tracking=mlflow_server: [tracking.uri=null, tracking.prefix="", tracking.replicates=false]
  tracking=off: [tracking.uri=null, tracking.replicates=false]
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
  traffic=table: [traffic.path=null, traffic.warmup_path=null, traffic.catalogue=null, traffic.columns.label=null, traffic.columns.benign=null,
    traffic.columns.numeric=null, 'traffic.columns.symbolic=[]', 'traffic.columns.ignore=[]', traffic.columns.node=null, traffic.columns.time=null,
    traffic.columns.bytes_transferred=null, traffic.columns.protocol=null, traffic.max_mb=1000, traffic.missing=null, traffic.split="iid",
    traffic.split_alpha=1.0, traffic.order="random", traffic.attack_share=null, traffic.transform="log1p", traffic.symbolic="drop",
    traffic.warmup_share=0.5]
  validation=off: [validation.mode="off"]
  validation=strict: [validation.mode="strict", 'validation.expectations=[]']
  validation=warn: [validation.mode="warn", 'validation.expectations=[]']
strings:
  metrics: [quorumlab_release, quorumlab_resource, quorumlab_runs, quorumlab_worker]
  pages: [advice, benchmarks, compare, ledger, live, network]
  routes: [/health, /metrics, /ready]
  variables: [QUORUMLAB_ALERT_URLS, QUORUMLAB_CHECKPOINT_KEY_FILE, QUORUMLAB_DATA, QUORUMLAB_LEDGER_URL, QUORUMLAB_MAX_RESTARTS,
    QUORUMLAB_OVERRIDES, QUORUMLAB_PUSH_GATEWAY, QUORUMLAB_RESERVE_MB, QUORUMLAB_WORKSPACE]
