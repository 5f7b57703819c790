"""Logs, resources, metrics, traces and profiles of experiments. None of them changes a result.

The stages and batches report their activity to a single object, defined in `telemetry`. That object
samples the host's resource usage into `resources.jsonl` (`sampling`), compares the samples with the
limits in `alerts` (`issues`), and exports its measurements to Prometheus and OpenTelemetry
(`exporters`). For example, if batches have been submitted and no worker sends any steps for
`alerts.stalled_seconds`, the user gets an alert.

The other modules are independent: the workspace's log file (`logs`), worker
utilisation (`utilisation`), profiled runs (`profilers`), and library versions (`environment`).
"""
