"""Turn frames, files and printed text into lines that are the same in every recording."""

import html
import json
import re
from collections import defaultdict

import pandas as pd
import yaml

RESOURCES = ("steps_per_minute", "peak_rss_mb", "cpu_seconds", "wall_seconds")
VARYING_NAMES = re.compile(
    rf"{'|'.join(RESOURCES)}|^\.frozen$"
    r"|(^|\.)(environment|queues|utilisation|operations|issues|mlflow_run_id|machine)\b"
    r"|_at$|last_run"
)
"""Columns and keys whose values depend on the clock, the machine, the folder or the commit."""
VARYING_TEXT = (
    (r"\d{4}-\d\d-\d\d([ T]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|\+00:00| UTC)?)?", "DATE"),
    (r"\b[A-Z][a-z]{2} \d\d \d\d:\d\d", "DATE"),
    (r"\b\d+(\.\d+)? ?(ms|s|seconds?|kB|MB|GB)\b", "AMOUNT"),
    (r"(\d\.\d+\.\d+) \([0-9a-f]{12}\S*\)", r"\1 (COMMIT)"),
    (r"[-─━]{4,}", "----"),
    (r"  +", "  "),
)
RECORDS_OF_THE_PROCESS = ("timeline.json", "made.json", "resources.parquet", "manifest.json")


def normalised(line, places):
    """Replace the paths in `places`, and all times, by words."""
    for path, word in places.items():
        line = line.replace(str(path), word)
    for pattern, word in VARYING_TEXT:
        line = re.sub(pattern, word, line)
    return line.rstrip()


def lines_of(value):
    """Return the lines for a value that the Python API has given."""
    if isinstance(value, pd.DataFrame):
        return _of_frame(value)
    return str(value).splitlines() if isinstance(value, str) else _of_tree(value)


def lines_of_file(file):
    """Return the lines for the content of a file. A picture, for example, has none."""
    if file.name in RECORDS_OF_THE_PROCESS:
        return []
    match file.suffix:
        case ".parquet":
            return _of_frame(pd.read_parquet(file))
        case ".csv":
            return _of_frame(pd.read_csv(file, dtype=object, keep_default_na=False))
        case ".json":
            return _of_tree(json.loads(file.read_bytes()))
        case ".yaml":
            return _of_tree(yaml.load(file.read_bytes(), yaml.CSafeLoader))
        case ".html":
            return _of_page(file.read_text("utf-8"))
        case ".md" | ".tex" | ".txt" | ".py":
            return file.read_text("utf-8").splitlines()
    return []


def _of_frame(frame):
    lines = [] if isinstance(frame.index, pd.RangeIndex) else [f"index: {frame.index.tolist()}"]
    if "metric" in frame:
        frame = frame[~frame["metric"].isin(RESOURCES)]
    for name, column in frame.items():
        values = [each.tolist() if hasattr(each, "tolist") else each for each in column.tolist()]
        lines.append(f"{name} ({column.dtype}): {'' if VARYING_NAMES.search(name) else values}")
    return lines + _of_tree(frame.attrs, "attrs") if frame.attrs else lines


def _of_tree(tree, root=""):
    """Return a line for each path of keys. The items of a list share their lines."""
    values = defaultdict(list)

    def visit(node, path):
        if VARYING_NAMES.search(path):
            values[path] = ""
        elif isinstance(node, dict) and node:
            for key, child in node.items():
                visit(child, f"{path}.{key}")
        elif isinstance(node, list) and any(isinstance(item, dict) for item in node):
            for item in node:
                visit(item, f"{path}[]")
        else:
            values[path].append(node)

    visit(tree, root)
    return [f"{path}: {found}" for path, found in values.items()]


def _of_page(page):
    """Return the visible text, with a line for each paragraph and each row of a table."""
    page = re.sub(r"(?s)<(script|style|svg)\b.*?</\1>", "", page)
    blocks = re.split(r"</(?:p|li|tr|h\d|summary|figcaption|pre|dd)>", page)
    texts = (" ".join(re.sub(r"<[^>]*>", " ", block).split()) for block in blocks)
    return [html.unescape(text) for text in texts if text]
