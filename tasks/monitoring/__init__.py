"""Logs, resources, metrics, traces and profiles of experiments. None of them changes a result.

`telemetry` is the one object that the stages and batches tell what they do. It samples the host's
resources into `resources.jsonl` (`sampling`), compares them with the limits in `alerts` (`issues`),
and offers its figures to Prometheus and OpenTelemetry (`exporters`). For example, if batches are in
flight and no segment arrives for `alerts.stalled_seconds`, the user gets an alert.

The other modules stand alone: the workspace's log file (`logs`, `callers_logging`), how busy the
workers were (`utilisation`), runs under a profiler (`profilers`), and the versions of the libraries
(`environment`).
"""
