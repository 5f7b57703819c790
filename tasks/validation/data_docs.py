"""Build the Data Docs of Great Expectations from suites and their results.

The library treats some texts as HTML, some as Markdown, and some as `$` templates. So it gets
stand-ins for the characters that have a meaning there, and the finished pages get their entities.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from quorumlab.sim_core.config.validation import OPERATORS
from quorumlab.sim_core.ledger.validation_report import SuiteResult
from quorumlab.sim_core.system.folders.result_folder import DATA_DOCS, ResultFolder
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.tasks.validation.library import imported_quietly, new_context

MARKUP = "<>&\"'$`\\{}[]*"
STAND_INS = {ord(character): 0xFDD0 + n for n, character in enumerate(MARKUP)}
"""Unicode reserves these code points for use within a program."""


def write_data_docs(folder: Path, experiment: str, suites: Sequence[SuiteResult]) -> Path:
    """Write the pages into an experiment's folder, in place of earlier ones. Return the first page."""
    folder.mkdir(parents=True, exist_ok=True)
    with TemporaryFolder() as built, ResultFolder(folder).recording():
        _build(str(built), experiment, suites)
        ResultFolder(folder).keep_only(DATA_DOCS, ())
        files = filter(Path.is_file, built.rglob("*"))
        # The first page comes last, so that all its links work once it is there.
        for file in sorted(files, key=lambda file: file == built / "index.html"):
            content = file.read_bytes()
            if file.suffix == ".html":
                content = _with_entities(content.decode()).encode()
            write_whole(folder / DATA_DOCS / file.relative_to(built), content)
    return folder / DATA_DOCS / "index.html"


def _build(target: str, experiment: str, suites: Sequence[SuiteResult]) -> None:
    with imported_quietly() as great_expectations:
        from great_expectations.core import expectationSuiteValidationResultSchema
        from great_expectations.data_context.types.resource_identifiers import (
            ExpectationSuiteIdentifier,
            ValidationResultIdentifier,
        )

        context = new_context(great_expectations)
        run = great_expectations.RunIdentifier(experiment)
        for each in suites:
            suite, result = map(_as_text, each)
            _add_notes(suite, result)
            asset = {"data_asset_name": suite["meta"]["table"]}
            result["meta"] |= {"run_id": run.to_json_dict(), "batch_spec": asset}
            context.suites.add(great_expectations.ExpectationSuite(**suite))
            key = ValidationResultIdentifier(ExpectationSuiteIdentifier(suite["name"]), run, "runs")
            if result["results"]:  # or it would be listed as a success
                loaded = expectationSuiteValidationResultSchema.load(result)
                context.validation_results_store.set(key, loaded)
        site = {
            "class_name": "SiteBuilder",
            "show_how_to_buttons": False,
            "store_backend": {
                "class_name": "TupleFilesystemStoreBackend",
                "base_directory": target,
            },
            "site_index_builder": {"class_name": "DefaultSiteIndexBuilder"},
        }
        context.add_data_docs_site("quorumlab", site)
        context.build_data_docs(["quorumlab"])


def _add_notes(suite: dict[str, Any], result: dict[str, Any]) -> None:
    """Add what the pages would leave out: the rules without rows, and the failed runs."""
    unchecked = result["meta"]["not_checked"].items()
    suite["notes"] = [_note(f"Not checked: {name} ({why})") for name, why in unchecked] or None
    for each in result["results"]:
        config = each["expectation_config"]
        meta = each["meta"]
        if runs := [f"run {run[:12]}: {text}" for run, text in meta["first_failures"].items()]:
            heading = (
                config.get("description") or meta["rule"],
                f"Failed runs: {meta['failed_runs']:,}",
            )
            config["description"] = "\n".join([*heading, *runs])
        if "distinct_values" in config["type"]:  # the library cannot render its results for sets
            each["result"] = {"observed_value": None}


def _note(text: str) -> str:
    return " ".join(text.split()).replace("_", r"\_")


def _with_entities(page: str) -> str:
    """Replace the stand-ins, also where the library has spelt them out as JSON does."""
    for code, stand_in in STAND_INS.items():
        page = page.replace(chr(stand_in), f"&#{code};").replace(rf"\u{stand_in:x}", f"&#{code};")
    return page


def _as_text(value: Any) -> Any:
    """Return a copy of JSON values with stand-ins."""
    if isinstance(value, dict):
        return {
            _as_text(key): each if key == "operator" and each in OPERATORS else _as_text(each)
            for key, each in value.items()
        }
    if isinstance(value, list):
        return list(map(_as_text, value))
    return value.translate(STAND_INS) if isinstance(value, str) else value
