"""A job asks for memory only if neither its user nor its site gives quorumlab enough."""

import pytest

from quorumlab.flows.slurm.memory import memory_options

SCONTROL = """#!/bin/sh
case "$*" in
*partition) echo "PartitionName=small Default=YES DefMemPerNode=UNLIMITED MaxMemPerNode=UNLIMITED"
    echo "PartitionName=large Default=NO DefMemPerCPU=4000"
    echo "PartitionName=whole Default=NO DefMemPerNode=3000";;
*config) echo "DefMemPerCPU            = 256";;
esac
"""


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", "--mem-per-cpu=2304M"),
        ("-c4 --mem-bind=local", "--mem-per-cpu=768M"),
        ("--partition=large,small --cpus-per-task 32", "--mem-per-cpu=320M"),
        ("-p large", ""),
        ("-pwhole", ""),
        ("-pwhole -c8", "--mem-per-cpu=512M"),
        ("--mem=100", ""),
    ],
)
def test_job_gets_2_gb_and_256_mb_for_each_cpu(options, expected, tmp_path, monkeypatch):
    (tmp_path / "scontrol").write_text(SCONTROL)
    (tmp_path / "scontrol").chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert memory_options(options.split()) == expected.split()
