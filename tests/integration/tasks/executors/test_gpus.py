"""`resources.gpus` with logical devices, in worker processes and in the driver."""

import os
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write
from tests.support.own_models.gpu_models import RUN, gpu_project, most_on_each_device

REPORTING = """
    import os
    VISIBLE = os.environ["CUDA_VISIBLE_DEVICES"]
    def f(seed, n=1):
        reserves = os.environ.get("XLA_PYTHON_CLIENT_PREALLOCATE") != "false"
        grows = os.environ.get("TF_FORCE_GPU_ALLOW_GROWTH") == "true"
        return {"devices": int(VISIBLE.replace(",", "")), "reserves": int(reserves), "grows": int(grows)}
"""
MODEL = ("--model", "reporting.py:f")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    for name, value in gpu_project(tmp_path).items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path / "project")
    write({"reporting.py": REPORTING})


def metrics_of(*overrides):
    return [run["metrics"] for run in ran(*RUN, "executor=processes", *overrides).runs]


@pytest.mark.parametrize(
    "settings",
    [
        ["isolation=fork"],
        ["isolation=none"],
        ["isolation=reimport"],
        ["isolation=process", "parameters.kills=true"],
    ],
    ids=" ".join,
)
def test_no_two_runs_hold_one_whole_device(settings):
    runs = metrics_of("parameters.gpus=1", "experiment.replicates=5", *settings)
    assert [run["first"] + run["second"] for run in runs] == [1] * 5
    assert most_on_each_device(runs) == [1, 1]
    assert Path("../devices/killed").exists() == ("parameters.kills=true" in settings)


def test_share_does_not_span_devices():
    runs = metrics_of("parameters.gpus=0.4", "parameters.n_meeting=4", "experiment.replicates=6")
    assert most_on_each_device(runs) == [2, 2]


def test_points_with_different_needs_never_overfill_a_device():
    runs = metrics_of("-m", "parameters.gpus=0,0.5,1,2", "parameters.n_meeting=1", "isolation=none")
    assert [run["first"] + run["second"] for run in runs] == [0, 0, 1, 1, 1, 1, 2, 2]
    halves = [run for run in runs for _ in range(2 if run["gpus"] >= 1 else 1)]
    assert max(most_on_each_device(halves)) == 2


def test_import_in_the_driver_leaves_the_device_to_the_runs():
    holding = f"{Path('m.py').read_text()}\noccupy(NAMES[0])\n"
    write({"m.py": holding})
    runs = metrics_of("parameters.gpus=1", "isolation=none", "experiment.replicates=4")
    assert most_on_each_device(runs) == [1, 1]


def test_check_and_replay_see_as_many_devices_as_the_run(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,5,6")
    done = ran(*MODEL, "resources.gpus=2", "executor=processes")
    assert (done.values("devices"), done.warnings) == ([45, 45], [])
    assert call("replay", done.keys[0]).code == 0


@pytest.mark.parametrize("model", ["sh command.sh {seed}", "script.py"])
def test_commands_and_scripts_get_their_device(monkeypatch, model):
    script = (
        "import os, random\nrandom.random()\nprint('device:', os.environ['CUDA_VISIBLE_DEVICES'])"
    )
    write({"command.sh": "echo device: $CUDA_VISIBLE_DEVICES", "script.py": script})
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,5")
    done = ran("--model", model, "resources.gpus=0.5", "executor=processes")
    assert set(done.values("device")) <= {4, 5}


@pytest.mark.parametrize(
    ("gpus", "expected"), [("null", (45, 1, 0)), ("0", (-1, 0, 1)), ("0.25", (4, 0, 1))]
)
def test_variables_of_a_run(monkeypatch, gpus, expected):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,5")
    first = ran(*MODEL, f"resources.gpus={gpus}").runs[0]["metrics"]
    assert (first["devices"], first["reserves"], first["grows"]) == expected
    assert os.environ["CUDA_VISIBLE_DEVICES"] == "4,5"


def test_own_choice_of_allocation_stays(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4")
    monkeypatch.setenv("XLA_PYTHON_CLIENT_PREALLOCATE", "true")
    done = ran(*MODEL, "resources.gpus=0.5", "hydra.job.env_set.TF_FORCE_GPU_ALLOW_GROWTH=no")
    assert (done.values("reserves"), done.values("grows")) == ([1, 1], [0, 0])


def test_reuse_depends_neither_on_the_device_nor_on_the_setting(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4")
    first = ran(*MODEL, "resources.gpus=1", "executor=processes", name="first")
    for visible, gpus in (("7,8", 0.5), ("", 1)):
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
        again = ran(*MODEL, f"resources.gpus={gpus}")
        assert (again.keys, again.values("devices")) == (first.keys, [4, 4])
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "7,8")
    assert call("resume", "first", "experiment.replicates=3").code == 0
    assert list(quorumlab.load("first").runs["devices"]) == [4, 4, 7]


@pytest.mark.parametrize(
    ("visible", "settings", "reason"),
    [
        ("", ["resources.gpus=0.5"], "a run needs 0.5, but this command has no GPU"),
        (
            "4,5",
            ["-m", "parameters.n=1,3", "resources.gpus=${parameters.n}"],
            "needs 3, but this command has 2",
        ),
        ("4,5", ["resources.gpus=1.5"], "a whole number, or a share"),
        (
            "4,5",
            ["resources.gpus=1", "hydra.job.env_set.CUDA_VISIBLE_DEVICES=5"],
            "remove it from hydra.job",
        ),
    ],
)
def test_request_that_cannot_be_met_is_refused(monkeypatch, visible, settings, reason):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    refused = attempt(*MODEL, *settings)
    assert refused.code == 2
    assert reason in refused.err
    assert "resources.gpus" in refused.err


@pytest.mark.parametrize(
    ("gpus", "error", "advice"),
    [
        ("null", "CUDA out of memory. Tried to allocate 200.00 GiB.", "set resources.gpus=1"),
        (
            "0.25",
            "RESOURCE_EXHAUSTED: Out of memory while trying to allocate 200.00GiB.",
            "With resources.gpus=0.25, runs share",
        ),
        (
            "1",
            "Out of memory allocating 214,748,364,800 bytes (allocated so far: 0 bytes).",
            "With resources.gpus=1, no other run",
        ),
    ],
    ids=["PyTorch", "JAX", "CuPy"],
)
def test_lack_of_gpu_memory_names_the_setting(gpus, error, advice):
    kind = "class OutOfMemoryError(Exception): pass"
    write({"full.py": f"{kind}\ndef f(seed):\n    raise OutOfMemoryError({error!r})"})
    failed = attempt("--model", "full.py:f", f"resources.gpus={gpus}")
    assert advice in failed.out + failed.err
