"""Progress of an experiment, its metrics, resources and runs, while it is running and afterwards."""

from __future__ import annotations

import time
from pathlib import Path

import pandas as pd
import psutil
import streamlit as st

from quorumlab.dashboard import components as ui
from quorumlab.dashboard.queries import (
    experiments,
    metric_curves,
    newest_step,
    run_table,
    step_metric_names,
)
from quorumlab.sim_core.analysis.spans import mean_samples
from quorumlab.sim_core.findings.charts.of_table import Placement
from quorumlab.sim_core.text.escaping import for_markdown
from quorumlab.tasks.monitoring.sampling import read_issues, read_resources

# Throughput is averaged over several samples, because steps are committed in batches.
RATE = "steps_per_minute"
RATE_SAMPLES = 10
MAX_NAMED = 6
HEIGHT = 340

CHARTS = {
    "Processors, percent": {
        "process_tree_cpu_percentage": "experiment (100: one processor)",
        "cpu_utilization_percentage": "machine (100: all processors)",
    },
    "Memory, megabytes": {
        "process_tree_rss_megabytes": "experiment",
        "system_memory_usage_megabytes": "machine",
    },
    "Steps per minute": {RATE: "committed"},
    "Disk and network, megabytes since the start": {
        "disk_write_megabytes": "written",
        "disk_read_megabytes": "read",
        "network_receive_megabytes": "received",
        "network_transmit_megabytes": "sent",
    },
    "Ray": {"ray_nodes": "nodes", "ray_cpus_in_use": "processors in use"},
}
"""Charts of resources: a title, and the names of its columns."""


def show() -> None:
    """Show the page."""
    st.title("Live")
    name = ui.choose_experiment()
    if name is None:
        return
    ui.live(_progress, name)
    metrics = ui.query(step_metric_names, name)
    if metrics:
        metric = st.selectbox("Metric", metrics, key="metric")
        ui.live(_curves, name, metric)
    st.subheader("Resources")
    ui.live(_resources, name)
    st.subheader("Runs")
    ui.live(_runs, name)
    report = ui.workspace().experiment(name) / "report.html"
    if report.is_file():
        content = report.read_bytes()
        st.download_button("Download the report", content, f"{name}.html", on_click="ignore")
    else:
        st.caption("The report is written when an experiment of several points ends.")


def _progress(name: str) -> None:
    runs = ui.query(run_table, name)
    newest = ui.query(newest_step, name)
    states = ui.query(experiments)
    if runs is None or newest is None or states is None:
        return
    done = int(runs["steps"].sum())
    planned = max(1, int(runs["of"].sum()))
    counts = runs["state"].value_counts()
    others = ", ".join(f"{n:,} {state}" for state, n in counts.items() if state != "finished")
    failed = int(runs.loc[runs["steps"] > 0, "nodes"].sum()) - newest["nodes_up"]
    samples = resource_samples(ui.workspace().experiment(name))
    with st.container(horizontal=True):
        ui.tile("State", states.get(name, "-"), f"as of {ui.clock(time.time())}")
        ui.tile("Steps", done, f"of {planned:,}")
        if states.get(name) == "running" and RATE in samples:
            ui.tile("Steps per minute", samples[RATE].dropna().iloc[-1:].sum(), "committed")
        ui.tile("Runs finished", int(counts.get("finished", 0)), others or f"of {len(runs):,}")
        if newest["nodes_up"]:
            ui.tile("Nodes up", newest["nodes_up"], f"{failed:,} failed")
            ui.tile("Proposals", newest["pending"], "without a decision")
        ui.tile("Processors", psutil.cpu_percent(0.1), "all programs", form="{:.0f} %")
        ui.tile("Memory", psutil.virtual_memory().percent, "all programs", form="{:.0f} %")
    st.progress(done / planned, f"{done / planned:.0%} of the steps")
    for at, issue in read_issues(ui.workspace().experiment(name)):
        ui.show_issue(issue.severity, f"{issue.text} (at {ui.clock(at)})", issue.advice)


def _curves(name: str, metric: str) -> None:
    tables = ui.query(metric_curves, name, metric)
    if tables is None:
        return
    if not tables:
        st.info(f"{for_markdown(metric)} has no value yet.", icon=":material/info:")
        return
    (table,) = tables
    if "step" in table.rows:
        table = table.thinned(ui.max_points(), ui.max_points())
    last = table.rows.dropna(subset="value").groupby("cell").tail(1).head(MAX_NAMED)
    labels = table.arrangement.layout.labels
    pairs = zip(last["cell"], last["value"], strict=True)
    newest = "; ".join(f"{labels[cell]}: {value:.3g}" for cell, value in pairs)
    caption = f"{metric}: {'; '.join(table.notes)}. Last step: {newest}."
    chart = Placement(table).chart().properties(title=table.title, width="container", height=HEIGHT)
    ui.show_chart(chart, caption, key="curves")


def resource_samples(folder: Path) -> pd.DataFrame:
    """Return the resource samples of an experiment, with throughput as `steps_per_minute`."""
    samples = read_resources(folder)
    if "committed_steps" in samples:
        steps = samples["committed_steps"].diff(RATE_SAMPLES)
        seconds = samples["seconds"].diff(RATE_SAMPLES)
        samples[RATE] = (60 * steps / seconds).where((seconds > 0) & (steps >= 0))
    return samples


def _resources(name: str) -> None:
    samples = resource_samples(ui.workspace().experiment(name))
    if samples.empty:
        st.caption("There are no samples yet, or monitoring.enabled=false.")
        return
    samples["time"] = samples["time"].dt.tz_localize(None)
    means, notes = mean_samples(samples, ui.max_points())
    columns = st.columns(2)
    for index, (title, names) in enumerate(CHARTS.items()):
        known = means[["time", *(name for name in names if name in samples)]]
        table = known.rename(columns=names).melt("time", var_name="of", value_name=title).dropna()
        if table.empty:
            continue
        peaks = samples[known.columns[1:]].max().dropna().rename(names)
        caption = "Highest: " + "; ".join(f"{of} {peak:,.0f}" for of, peak in peaks.items())
        caption += "".join(f". In the chart, {note}." for note in notes)
        with columns[index % 2]:
            ui.show_lines(table, "time", title, caption, key=title, series="of")


def _runs(name: str) -> None:
    runs = ui.query(run_table, name)
    if runs is None:
        return
    state = st.segmented_control("State", list(runs["state"].unique()), key="state")
    rows = runs[runs["state"] == state] if state else runs
    if len(rows) > ui.max_points():
        st.caption(f"The first {ui.max_points():,} of {len(rows):,} runs.")
    rows = rows.head(ui.max_points()).loc[:, :"error"].assign(run=rows["run"].str[:12])
    ui.show_table(rows.dropna(axis="columns", how="all"), f"Runs of {name}", key="runs")
