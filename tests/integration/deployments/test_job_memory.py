"""A job asks for memory only if neither its user nor its site gives quorumlab enough."""

import pytest

from quorumlab.flows.slurm.memory import memory_options
from quorumlab.sim_core.errors import ConfigurationError

SCONTROL = """#!/bin/sh
case "$*" in
*other*config) echo "DefMemPerCPU = 16000";;
*partition) echo "PartitionName=small Default=YES DefMemPerNode=UNLIMITED MaxMemPerNode=UNLIMITED"
    echo "PartitionName=large Default=NO DefMemPerCPU=4000"
    echo "PartitionName=whole Default=NO DefMemPerNode=3000"
    echo "PartitionName=capped Default=NO MaxMemPerCPU=2000"
    echo "PartitionName=gpu Default=NO JobDefaults=DefMemPerGPU=64000";;
*config) echo "DefMemPerCPU            = 256";;
esac
"""


@pytest.fixture(autouse=True)
def scontrol(tmp_path, monkeypatch):
    (program := tmp_path / "scontrol").write_text(SCONTROL)
    program.chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    return program


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", "--mem-per-cpu=2304M"),
        ("-c4 --mem-bind=local", "--mem-per-cpu=768M"),
        ("--cpus-per-task 32", "--mem-per-cpu=320M"),
        ("--ntasks-per-node=8 -c4 -n16", "--mem-per-cpu=320M"),
        ("--mincpus=32 --exclude=a", "--mem-per-cpu=320M"),
        ("-n 64", ""),
        ("--nodes=2 --exclusive", ""),
        ("--partition=large,small -c32", ""),
        ("--part=large", ""),
        ("-p gpu --gpus=1", ""),
        ("-p capped", "--mem-per-cpu=2000M"),
        ("-Mother", ""),
        ("-p large", ""),
        ("-pwhole", ""),
        ("-pwhole -c8", "--mem-per-cpu=512M"),
        ("--mem=100", ""),
    ],
)
def test_job_gets_2_gb_and_256_mb_for_each_cpu(options, expected):
    assert memory_options(options.split()) == expected.split()


def test_node_gets_room_for_one_large_run():
    assert memory_options(["-c32"], 13_952) == ["--mem-per-cpu=500M"]  # 16,000 MB in all
    assert memory_options(["-c32", "-plarge"], 13_952) == []


def test_command_gets_room_for_the_results_of_a_million_runs():
    assert memory_options([], results_mb=2_100) == ["--mem-per-cpu=3892M"]
    assert memory_options([], results_mb=100) == ["--mem-per-cpu=2304M"]


def test_cluster_may_come_from_a_variable(monkeypatch):
    monkeypatch.setenv("SBATCH_CLUSTERS", "other")
    assert memory_options([]) == []


def test_site_may_have_no_default_partition(scontrol):
    scontrol.write_text('#!/bin/sh\necho "PartitionName=a Default=NO DefMemPerCPU=256"')
    assert memory_options([]) == ["--mem-per-cpu=2304M"]


def test_ambiguous_abbreviation_is_refused():
    with pytest.raises(ConfigurationError, match="Write the option in full"):
        memory_options(["--cpus=4"])
