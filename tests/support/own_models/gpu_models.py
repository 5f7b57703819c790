"""A model that uses logical GPUs, which are folders. It locks a device until its process ends."""

from pathlib import Path

from tests.support.services.timed_project import most_at_once

DEVICES = ("3", "GPU-8932f937")
MODEL = """
import fcntl, functools, os, time
import psutil

NAMES = os.environ["CUDA_VISIBLE_DEVICES"].split(",")

@functools.cache
def occupy(name):
    folder = os.open(os.path.join(os.environ["DEVICES"], name), os.O_RDONLY)
    fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)

def kill_worker_once():
    if os.system('mkdir "$DEVICES/killed" 2>/dev/null') == 0:
        parents = psutil.Process().parents()
        next(p for p in parents if "model_process" not in " ".join(p.cmdline())).kill()
        time.sleep(600)

def f(seed, gpus=1.0, n_meeting=2, kills=False):
    began = time.time()
    if gpus >= 1:
        for name in NAMES:
            occupy(name)
    if kills:
        kill_worker_once()
    os.system(f'cd "$DEVICES"; echo >> {gpus}; until [ $(wc -l < {gpus}) -ge {n_meeting} ]; do sleep 0.1; done')
    time.sleep(0.3)
    return {
        "began": began,
        "ended": time.time(),
        "gpus": gpus,
        "first": int("3" in NAMES),
        "second": int("GPU-8932f937" in NAMES),
    }
"""
RUN = (
    *("--model", "m.py:f", "check_seed=false", "executor.num_cpus=6", "limits.max_seconds=180"),
    "resources.gpus=${parameters.gpus}",
)


def gpu_project(folder: Path) -> dict[str, str]:
    """Write a project into `folder / "project"`, and return the variables of its command."""
    for name in ("project", *(f"devices/{device}" for device in DEVICES)):
        (folder / name).mkdir(parents=True)
    (folder / "project/m.py").write_text(MODEL)
    return {"CUDA_VISIBLE_DEVICES": ",".join(DEVICES), "DEVICES": str(folder / "devices")}


def most_on_each_device(runs: list[dict[str, float]]) -> list[int]:
    """Return the largest number of runs that overlapped, for each device."""
    return [most_at_once([run for run in runs if run[name]]) for name in ("first", "second")]
