"""Ray on separate hosts, started as the cluster guide says."""

import re
from contextlib import closing

import pytest

from tests.support.hosts.network import Hosts, wait_until
from tests.support.hosts.slurm import QUICK

MODEL = """
import os, rates

def simulate(seed=0):
    os.system("cd; until test -e go; do sleep 1; done")
    return {"x": rates.RATE + seed}
"""


@pytest.mark.timeout(900)
def test_study_goes_on_without_a_bad_node_and_names_a_lost_one(tmp_path):
    def await_text(text):
        wait_until(lambda: driver.poll() is not None or (log.exists() and text in log.read_text()))
        assert text in log.read_text()

    with closing(Hosts(tmp_path, ["main", "good", "bad"])) as hosts:
        hosts.boot()
        hosts.environment["PYTHONPATH"] = site = "/tmp/site-packages"
        for host in ("main", "good"):
            hosts.run(host, f"mkdir {site}; echo RATE = 1 > {site}/rates.py")
        (hosts.project / "model.py").write_text(MODEL)
        start, log = "quorumlab ray start &>/tmp/log", tmp_path / "home/log"
        hosts.run("main", f"{start} --head --port=6379 --num-cpus=0 --include-dashboard=false")
        assert (tmp_path / "home/.ray/auth_token").stat().st_mode & 0o777 == 0o600
        for host in ("good", "bad"):
            hosts.run(host, f"{start} --address=main:6379 --num-cpus=1")
        on_ray = "executor=ray_cluster executor.address=main:6379"
        driver = hosts.start(
            "main", f"quorumlab run --model model.py:simulate {QUICK} {on_ray} &>~/log"
        )
        await_text("node bad/")
        hosts.run("good", "pkill -KILL --exact raylet")
        await_text("node good has left")
        hosts.run("good", re.search("run there: (.*)", log.read_text())[1] + " &>/tmp/log")
        (tmp_path / "home/go").touch()
        await_text("5 of 5 runs finished")
        driver.communicate()
        assert driver.returncode == 0
