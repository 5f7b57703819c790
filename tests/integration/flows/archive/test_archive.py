"""A study is archived, and a stranger repeats it."""

import hashlib
import io
import json
import re
import shutil
import subprocess
import zipfile
from contextlib import chdir
from pathlib import Path

import pandas as pd
import pytest
from rocrate.rocrate import ROCrate

import quorumlab
from quorumlab.sim_core.user_models.settings import stamp
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, write

MODEL = """
import os, random

def shop(rate=1.0, staff=1, seed=0):
    if mark := os.environ.get("MARK_FILE"):
        open(mark, "w").close()
    base = float(open("base.txt").read()) * float(os.environ.get("DRIFT", 1))
    return {"profit": base * rate - staff + random.Random(seed).random()}
"""
SHOP = ("--model", "shop.py:shop", "check_seed=false", "isolation=none")
FILES = {
    "shop.py": MODEL,
    "base.txt": "10",
    "seen.csv": "metric,value,sd\nprofit,20,1\n",
    "secrets.yaml": "a: hunter2hunter2",
    "settings.ini": "password=hunter2hunter2\n",
    "aws.cfg": "aws_secret_access_key = hunter2hunter2\n",
    "private.csv": "hunter2hunter2",
    ".gitignore": "private.csv",
    "CITATION.cff": "license: CC-BY-4.0\nauthors: [{name: A shop}]\n",
    ".env": "KEY=hunter2hunter2",
}


@pytest.fixture(scope="module")
def study(tmp_path_factory):
    """Return an archive whose project is gone, and the runs of its last experiment."""
    folder, archive = (
        tmp_path_factory.mktemp("author"),
        tmp_path_factory.mktemp("zip") / "study.zip",
    )
    with chdir(folder):
        write(FILES | {"conf/study/a.yaml": f"note: {folder}/seen.csv"})
        prior = "calibrate.factors={parameters.rate: {low: 1, high: 3}}"
        ran(*SHOP, f"calibrate.data={folder}/seen.csv", prior, "calibrate.runs=200", name="fit")
        ran("-m", *SHOP, "parameters.staff=1,2", "uncertainty.table=fit", name="staff")
        done = call("archive", "staff", str(archive))
        assert done.code == 0, done.err
        assert "project: CITATION.cff, base.txt, conf/study/a.yaml, seen.csv, shop.py" in done.out
        assert "exists" in call("archive", "staff", str(archive)).err
        assert (
            "as calibrate.data"
            in call("archive", "staff", "a.zip", "--exclude=seen.csv", columns=400).err
        )
        runs = quorumlab.load("staff").runs
    shutil.rmtree(folder)
    return archive, runs, folder


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))


def entries_of(archive):
    with zipfile.ZipFile(archive) as file:
        return {name: file.read(name) for name in file.namelist()}


def repacked(entries, *, with_checksums=True):
    sums = (
        f"{hashlib.sha256(c).hexdigest()}  {n}\n" for n, c in entries.items() if n != "SHA256SUMS"
    )
    entries = entries | ({"SHA256SUMS": "".join(sums)} if with_checksums else {})
    with zipfile.ZipFile("other.zip", "w", zipfile.ZIP_DEFLATED) as file:
        for name, content in entries.items():
            file.writestr(name, content)
    return "other.zip"


def test_study_is_identical_and_can_be_extended(study):
    archive, runs, _ = study
    done = call("reproduce", str(archive), "copy", "--yes")
    assert (done.code, done.out.splitlines()[-1]) == (0, "identical: all 24 repeated runs"), done
    with chdir("copy"):
        assert (
            "(4 reused)"
            in call("resume", "staff", "experiment.replicates=3", "executor=inline").out
        )
        assert set(runs["ledger_head"]) < set(quorumlab.load("staff").runs["ledger_head"])
        again = ran("-m", *SHOP, "parameters.staff=1,2", "uncertainty.table=fit")
        assert "(4 reused)" in again.said


@pytest.mark.nightly
def test_changed_model_is_different_or_equal_within_rounding(study, monkeypatch):
    for drift, code, answer in (
        ("1.01", 1, "different"),
        ("1.000000000001", 0, "equal within rounding"),
    ):
        monkeypatch.setenv("DRIFT", drift)
        done = call("reproduce", str(study[0]), "copy", "--yes")
        assert (done.code, done.out.splitlines()[-1].partition(":")[0]) == (code, answer), done


def test_change_after_unpacking_is_named(study):
    assert "checksums match" in call("reproduce", str(study[0]), "copy", "--no-run").out
    Path("copy/workspace/experiments/staff/runs.parquet").unlink()
    done = call("reproduce", str(study[0]), "copy", "--no-run")
    assert "changed since it was unpacked: workspace/experiments/staff/runs.parquet" in done.out


def test_changed_table_is_different(study):
    entries, name = entries_of(study[0]), "project/workspace/experiments/staff/runs.parquet"
    table = pd.read_parquet(io.BytesIO(entries[name]))
    entries[name] = table.assign(profit=table["profit"] + 1).to_parquet()
    done = call("reproduce", repacked(entries), "copy", "--no-run")
    assert (done.code, "column profit" in done.out) == (1, True), done


def test_outcome_that_an_earlier_release_read_differently_is_no_change(monkeypatch):
    write({"rod.py": "def rod(length=3): return {'mass': 2.0}"})
    outcomes = ("outcomes.long=2*length", "outcomes.longer=long+1", "outcomes.heavy=2*mass")
    ran("--model", "rod.py:rod", "isolation=none", *outcomes, name="rod")
    assert call("archive", "rod", "rod.zip").code == 0
    entries, name = entries_of("rod.zip"), "project/workspace/experiments/rod/runs.parquet"
    table = pd.read_parquet(io.BytesIO(entries[name])).assign(long=2.0, longer=3.0)

    def verified(table, folder):
        archive = repacked(entries | {name: table.to_parquet()})
        return call("reproduce", archive, folder, "--no-run")

    assert verified(table, "of_today").code == 1
    monkeypatch.setattr(stamp, "STAMP", stamp.STAMP + 1)
    done = verified(table, "earlier")
    assert (done.code, done.out.count("is not checked")) == (0, 2), done
    assert verified(table.assign(heavy=5.0), "changed").code == 1


def test_nothing_runs_without_consent(study, monkeypatch, tmp_path):
    monkeypatch.setenv("MARK_FILE", str(tmp_path / "mark"))
    monkeypatch.setattr("sys.stdin", io.StringIO("\n"))
    assert call("reproduce", str(study[0]), "copy", "--no-run").code == 0
    for _ in ("an empty answer", "no answer"):
        done = call("reproduce", str(study[0]), "copy")
        assert (done.code, "shop.py:shop" in done.out) == (2, True)
    assert not (tmp_path / "mark").exists()


@pytest.mark.parametrize(
    ("changes", "with_checksums", "message"),
    [
        ({"project/base.txt": b"11"}, False, "does not match"),
        ({"project/more.py": b""}, False, "does not match"),
        ({"project/../../out.txt": b""}, True, "leaves the folder"),
        ({"/out.txt": b""}, True, "leaves the folder"),
        ({"project/workspace/ledger.json": b"{}"}, True, "does not belong"),
        ({"project/zeros": bytes(6_000_000)}, True, "--max-size"),
        ({"archive.json": b'{"format": 2}'}, True, "Upgrade"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_bad_archive_is_refused_before_anything_is_written(study, changes, with_checksums, message):
    file = repacked(entries_of(study[0]) | changes, with_checksums=with_checksums)
    done = call("reproduce", file, "copy", "--yes", "--max-size", "5")
    assert (done.code, message in done.err) == (2, True), done
    assert [path.name for path in Path().iterdir()] == [file]


def test_cut_off_archive_and_used_folder_are_refused(study):
    Path("half.zip").write_bytes(study[0].read_bytes()[:5000])
    assert "truncated" in call("reproduce", "half.zip", "copy").err
    assert "not empty" in call("reproduce", str(study[0]), ".").err
    assert [path.name for path in Path().iterdir()] == ["half.zip"]


def test_archive_has_no_secret_and_no_path_of_this_machine(study):
    entries = entries_of(study[0])
    for text in (
        "hunter2",
        "aws.cfg",
        "private.csv",
        str(study[2].parent),
        str(Path(quorumlab.__file__).parents[3]),
    ):
        assert [name for name, content in entries.items() if text.encode() in content] == []
    assert json.loads(entries["archive.json"])["left_out"] == {}


def test_public_library_reads_the_metadata(study):
    zipfile.ZipFile(study[0]).extractall("crate")
    crate = ROCrate("crate")
    assert all(Path("crate", entity.id).exists() for entity in crate.data_entities)
    actions = {action["name"]: action for action in crate.get_by_type("CreateAction")}
    assert actions.keys() == {"fit", "staff"}
    assert (crate.license, crate.root_dataset["author"][0]["name"]) == ("CC-BY-4.0", "A shop")
    assert any(file.id.endswith("posterior.csv") for file in actions["fit"]["result"])


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("low", "high", "instead"),
    [
        (2, 3, "float('nan')"),
        (2, 3, "1 / 0 if a > 2.5 else float('inf')"),
        (1.2, 3, "1 / 0"),  # the trial at the prior's median fails too
        (1.5, 1.5, "float('nan')"),  # only the trial fails
    ],
)
def test_every_output_counts_all_failed_runs_of_a_calibration(low, high, instead):
    model = f"def f(a=1.0):\n    return {{'x': ({instead}) if {low} <= a <= {high} else 4 * a}}\n"
    write({"m.py": model, "data.csv": "metric,value,sd\nx,6,1\n"})
    fit = ("calibrate.data=data.csv", "calibrate.factors={parameters.a: {low: 0, high: 3}}")
    more = ("calibrate.runs=200", "output.tables=true", "isolation=none")
    ran("--model", "m.py:f", *fit, *more, name="fit")
    runs, folder = quorumlab.load("fit").runs, Path("workspace/experiments/fit")
    failed = runs["replicate"][runs["parameters.a"].between(low, high)]
    text = (folder / "paper" / "methods.md").read_text()
    assert f"Of 200 runs, {len(failed)} gave no result and counted against their parameters" in text
    found = json.loads((folder / "calibration.json").read_text())
    assert found["warnings"][-1].startswith(f"{len(failed)} of 200 runs failed")
    for each in found["rounds"]:
        assert each["n_failed"] == (failed < each["n_runs"]).sum()


def test_methods_name_the_metrics_whose_comparisons_leave_runs_out():
    model = (
        "import random\n"
        "def f(a=1.0, seed=0):\n"
        "    u = a * random.Random(seed).random()\n"
        "    return {'whole': u, 'partial': u if u < 1.2 else float('nan')}\n"
    )
    write({"m.py": model})
    more = ("experiment.replicates=12", "output.tables=true", "isolation=none")
    compared = "comparison.metrics=[whole,partial,'observed(partial)']"
    ran("-m", "--model", "m.py:f", "parameters.a=1,2", compared, *more, name="e")
    text = Path("workspace/experiments/e/paper/methods.md").read_text()
    assert "a finite value of observed(partial) were left out of its comparisons." in text


def test_report_and_methods_say_what_was_run(tmp_path):
    write({"shop.py": MODEL, "base.txt": "10"})
    for command in ("init -q", "add .", "-c user.name=a -c user.email=a@example.org commit -qm a"):
        subprocess.run(["git", *command.split()], check=True)
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:12]
    sizes = ("experiment.replicates=7", "experiment.seed=43", "comparison.alpha=0.02")
    more = ("comparison.baseline=staff-1", "output.tables=true")
    ran("-m", *SHOP, "parameters.staff=1,2,3", *sizes, *more, name="e")
    folder = Path("workspace/experiments/e")
    page = (folder / "report.html").read_text()
    assert all(
        text in page for text in (commit, "rate = 1.0", "quorumlab run -m --model shop.py:shop")
    )
    assert str(tmp_path) not in page
    text = (folder / "paper/methods.md").read_text().split("\n\n")[1]
    numbers = re.findall(r"(?<![\w.-])\d+(?:\.\d+)?(?![\w.]\w)", text.replace(commit, ""))
    assert numbers == ["3", "7", "43", "0.02", "2", "1979", "98", "1.0"]
    assert commit[:7] in call("status").out
    assert call("status", "e").out.splitlines()[1].endswith(commit)
    write({"new.py": MODEL})
    new = ("--model", "new.py:shop", "parameters.staff=1,2", "output.tables=true")
    ran("-m", *new, name="untracked")
    page = Path("workspace/experiments/untracked/report.html").read_text()
    assert f"{commit} with uncommitted changes" in page
