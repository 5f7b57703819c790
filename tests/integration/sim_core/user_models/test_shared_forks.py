"""Short runs share a fork, and give what a new interpreter gives."""

import re
import textwrap
from pathlib import Path

import numpy as np
import pytest

import quorumlab
from quorumlab.sim_core.runs.shared_forks import DIFFERS
from quorumlab.sim_core.user_models.shared_fork import ENDS_TOO_OFTEN
from tests.support.commands.inline import call
from tests.support.model_oracle.leftovers import QUICK, Case, wrong_runs
from tests.support.model_oracle.sharing import NOT_RESTORED, RESTORED, in_one_batch

SEEDS = (11, 13, 12)


def combined(habits, folder):
    """Write one model with several habits, each in a module of its own."""
    tops = [top for top, _ in habits.values()]
    functions = [
        f"def habit_{i}(size, seed):\n    {lines}\n    return z"
        for i, (_, lines) in enumerate(habits.values())
    ]
    for index, parts in enumerate(zip(tops, functions, strict=True)):
        (folder / f"part_{index}.py").write_text("import os\n" + "\n".join(parts) + "\n")
    names = ", ".join(f"part_{index}" for index in range(len(habits)))
    values = ", ".join(f"'z{i}': part_{i}.habit_{i}(size, seed)" for i in range(len(habits)))
    (folder / "model.py").write_text(
        f"import {names}\ndef run(size=1, seed=0):\n    return {{{values}}}\n"
    )


def run(source, *overrides, seeds=range(1, 7), **limits):
    """Run a model with shared forks. Return its runs by seed, and the workers' reports."""
    Path("model.py").write_text(textwrap.dedent(source))
    with in_one_batch(**limits) as reports:
        results = quorumlab.run(
            *("model=external", "program=model.py:run", f"experiment.seeds={list(seeds)}"),
            *("workspace=../workspace", "check_seed=false", "isolation=shared", *QUICK, *overrides),
            quiet=True,
        )
    return results, reports


@pytest.fixture
def project(tmp_path, monkeypatch):
    (folder := tmp_path / "project").mkdir()
    monkeypatch.chdir(folder)
    return folder


def test_what_runs_change_is_restored(project):
    combined(RESTORED, project)
    arguments = ("model=external", "program=model.py:run", "parameters.size=1,2,3", *QUICK)
    arguments += (f"experiment.seeds={list(SEEDS)}", "check_seed=false")
    expected = quorumlab.run(*arguments, "isolation=fork", "workspace=../a", quiet=True).to_frame()
    with in_one_batch() as reports:
        found = quorumlab.run(
            *arguments, "isolation=shared", "workspace=../b", quiet=True
        ).to_frame()
    columns = ["size", "seed", *(f"z{index}" for index in range(len(RESTORED)))]
    assert found[columns].equals(expected[columns])
    assert sum(report.n_runs for report in reports) == 8


@pytest.mark.parametrize(
    "habit", [*NOT_RESTORED, "the folder", "a variable", "a precision", "a log"]
)
def test_no_run_sees_an_earlier_one(habit, tmp_path):
    with in_one_batch() as reports:
        wrong, _ = wrong_runs(Case(habit, "function", (1, 2), SEEDS), tmp_path, "shared")
    assert not wrong
    assert reports
    assert DIFFERS not in [report.obstacle for report in reports]  # the comparison was enough


@pytest.mark.parametrize("shape", ["class", "script"])
def test_classes_and_scripts_share_forks(shape, tmp_path):
    with in_one_batch() as reports:
        wrong, _ = wrong_runs(
            Case("a module imported late", shape, (1, 2), SEEDS), tmp_path, "shared"
        )
    assert not wrong
    assert [report.n_runs for report in reports] == [5]  # one run is kept for the check of the seed


def test_state_that_no_comparison_sees_is_found_by_the_repeat(project):
    source = """
        import os, time
        def run(seed=0):
            return {"process": os.getpid()}
    """
    results, reports = run(source)
    assert [report.obstacle for report in reports] == [DIFFERS]
    assert results.to_frame()["process"].nunique() == 6


def test_model_that_patches_a_library_returns_to_forks(project):
    source = """
        import math
        def run(seed=0):
            floor = math.floor
            math.floor = lambda x: floor(x) + 1
            return {"z": math.floor(0.5)}
    """
    results, reports = run(source, seeds=range(1, 9))
    assert set(results.to_frame()["z"]) == {1}
    assert reports[-1].obstacle == ENDS_TOO_OFTEN


def test_unknown_library_gets_a_fork_for_each_run(project):
    _, reports = run("import pytest\ndef run(seed=0): return {'z': seed}")
    assert [report.obstacle for report in reports] == [
        "the model imports pytest, which may remember earlier runs"
    ]


def test_forks_are_shared_only_on_request(project):
    _, reports = run("def run(seed=0): return {'z': seed}", "isolation=null")
    assert not reports


@pytest.mark.parametrize(
    ("line", "setting", "error"),
    [
        ("1 / 0", "limits.attempts=1", "ZeroDivisionError"),
        ("os.kill(os.getpid(), 11)", "limits.attempts=1", "SIGSEGV"),
        ("os._exit(3)", "limits.attempts=1", "exit code 3"),
        ("time.sleep(60)", "limits.max_seconds=2", "max_seconds"),
        ("held = b'x' * 400_000_000; time.sleep(60)", "limits.memory_mb=300", "memory_mb"),
    ],
)
def test_failure_is_charged_to_its_run(line, setting, error, project):
    source = f"""
        import os, time
        def run(seed=0):
            if seed == 4:
                {line}
            return {{"z": 2 * seed}}
    """
    results, reports = run(source, setting)
    runs = results.runs.set_index("model_seed")
    assert runs["z"].dropna().to_dict() == {seed: 2 * seed for seed in (1, 2, 3, 5, 6)}
    (message,) = results.runs["error"].dropna()
    assert error in message
    assert reports[0].n_runs == 3


def test_file_outside_the_project_is_written_once_by_each_run(project, tmp_path):
    source = f"""
        def run(seed=0):
            if seed > 2:
                try:
                    with open({str(tmp_path / "log.txt")!r}, "a") as file:
                        file.write(f"{{seed}} ")
                except BaseException:
                    return {{"z": -1}}
            return {{"z": seed}}
    """
    results, reports = run(source)
    assert sorted(results.to_frame()["z"]) == [1, 2, 3, 4, 5, 6]
    assert (tmp_path / "log.txt").read_text() == "3 4 5 6 "
    assert reports[0].n_runs == 2


def test_each_run_delivers_its_own_files(project):
    source = """
        def run(seed=0):
            open(f"out-{seed}.txt", "w").write(str(seed))
            with open("all.txt", "a") as file:
                file.write(f"{seed}\\n")
            return {"z": seed}
    """
    _, reports = run(source)
    assert [(project / f"out-{seed}.txt").read_text() for seed in range(1, 7)] == list("123456")
    assert sorted((project / "all.txt").read_text().split()) == list("123456")
    assert [report.n_runs for report in reports] == [5]  # one run is kept for the check of the seed


def test_data_set_outside_the_project_gets_each_row_once(project, tmp_path):
    source = f"""
        import pandas as pd
        def run(seed=0):
            table = pd.DataFrame({{"seed": [seed], "z": [1]}})
            table.to_parquet({str(tmp_path / "rows")!r}, partition_cols=["seed"])
            return {{"z": seed}}
    """
    run(source, seeds=range(1, 5))
    assert len(list(tmp_path.glob("rows/*/*.parquet"))) == 4


def test_buffered_log_is_written(project):
    source = """
        import logging, logging.handlers
        file = logging.FileHandler("run.log", delay=True)
        logging.getLogger().addHandler(logging.handlers.MemoryHandler(100, target=file))
        def run(seed=0):
            logging.warning("%d", seed)
            return {"z": seed}
    """
    run(source)
    assert sorted((project / "run.log").read_text().split()) == list("123456")


def test_late_difference_warns_about_the_earlier_runs(project):
    source = "import os\ndef run(seed=0): return {'z': os.getpid() * (seed == 3)}"
    results, _ = run(source, group_seconds=1e-9)
    assert any("fresh=true" in str(warning) for warning in results.warnings)


def test_command_says_how_many_runs_shared_forks_and_they_are_reused(project):
    (project / "model.py").write_text("def run(seed=0): return {'z': seed % 7}")
    command = ("run", "--model", "model.py:run", "experiment.replicates=60", *QUICK)
    done = call(*command, "isolation=shared", columns=400)
    (n_shared,) = re.findall(r"(\d+) runs shared forks", done.out + done.err)
    assert 0 < int(n_shared) < 60
    again = call(*command, "experiment.name=other", columns=400)
    assert "(60 reused)" in again.out + again.err


def test_model_may_choose_another_bit_generator(project):
    (project / "model.py").write_text(
        "import numpy as np\nnp.random.set_bit_generator(np.random.PCG64(1))\n"
        "def run(seed=0):\n    np.random.seed(seed)\n    return {'z': np.random.random()}"
    )
    results = quorumlab.run(
        "model=external", "program=model.py:run", "experiment.seeds=[5]", *QUICK, quiet=True
    )
    assert list(results.to_frame()["z"]) == [np.random.Generator(np.random.PCG64(5)).random()]
