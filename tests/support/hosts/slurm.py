"""A real SLURM on test hosts. The shared folder is no NFS.

It is as strict as real sites are: a job gets little memory by default, it is killed if it takes more, and
it is forgotten soon after its end. SLURM samples the memory, since the tests make no control groups.
"""

import re
from contextlib import closing

import pytest

from tests.support.hosts.network import Hosts, expect_programs, wait_until

NODES = ("n1", "node2", "node3")
"""Names of different lengths, which end up in the paths of checkpoints."""
SETTINGS = f"""
ClusterName=test
SlurmctldHost=login
AuthInfo=socket=/run/munge.socket,cred_expire=10
StateSaveLocation=/run/state
SlurmdSpoolDir=/run/state
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
DefMemPerCPU=256
JobAcctGatherType=jobacct_gather/linux
JobAcctGatherParams=OverMemoryKill,UsePss
JobAcctGatherFrequency=task=2
JobCompType=jobcomp/filetxt
JobCompLoc=/run/state/ended_jobs
SlurmdParameters=config_overrides
SchedulerParameters=sched_interval=2
MessageTimeout=30
MinJobAge=2
MaxArraySize=4
MailProg=/bin/true
NodeName={",".join(NODES)} CPUs=4 RealMemory=8000
PartitionName=all Nodes=ALL Default=YES
"""
MUNGE = """
mkdir /run/state
munged --force --key-file ../munge.key --socket /run/munge.socket --pid-file /run/munge.pid \
    --log-file /run/munge.log --seed-file /run/munge.seed
"""
QUICK = "orchestrator=none tracking=off output.plots=false validation=off experiment.replicates=5"


class Slurm(Hosts):
    def login(self, command, **options):
        return self.run("login", command, **options)

    def submit(self, arguments):
        """Return the number of the job that a command of quorumlab submits."""
        return re.search(r"SLURM job (\d+)", self.login(f"quorumlab {arguments}"))[1]

    def facts(self, job):
        """Return what SLURM knows of a job, or else the last record of its end."""
        ended = f"grep '^JobId={job} ' /run/state/ended_jobs | tail -n 1"
        said = self.login(f"scontrol show job {job} 2>/dev/null || {ended}", user=0)
        return dict(re.findall(r"(\w+)=(\S*)", said))

    def wait_until_forgotten(self, job):
        wait_until(lambda: str(job) not in self.login("squeue -h -t all -o %i").split())

    def queue(self):
        """Return the state of each job in the queue. Each job of an array has an id such as `2_0`."""
        return dict(map(str.split, self.login("squeue -h --array -o '%i %T'").splitlines()))

    def output(self, job):
        file = self.project / f"slurm-{job}.out"
        return file.read_text() if file.exists() else ""

    def has_ended(self, job):
        return self.facts(job)["JobState"] not in (
            "PENDING",
            "CONFIGURING",
            "RUNNING",
            "COMPLETING",
        )

    def wait(self, job, condition):
        wait_until(lambda: condition() or self.has_ended(job))
        assert condition(), self.output(job)

    def expect_end(self, job, state="COMPLETED"):
        wait_until(lambda: self.has_ended(job))
        assert self.facts(job)["JobState"] == state, self.output(job)

    def warn_of_the_limit(self, job):
        self.login(f"scancel --batch --signal=USR1 {job}")

    def set_node(self, node, state):
        self.login(f"scontrol update NodeName={node} State={state} Reason=test", user=0)


@pytest.fixture
def slurm(tmp_path):
    expect_programs("slurmctld", "slurmd", "sbatch", "munged")
    (tmp_path / "slurm.conf").write_text(SETTINGS)
    (tmp_path / "cgroup.conf").write_text("CgroupPlugin=cgroup/v1\n")  # unused, but looked for
    with closing(Slurm(tmp_path, ["login", *NODES])) as cluster:
        cluster.environment["SLURM_CONF"] = str(tmp_path / "slurm.conf")
        cluster.boot()
        cluster.login("mungekey --keyfile ../munge.key", user=0)
        for host in cluster.names:
            cluster.run(host, MUNGE + ("slurmctld" if host == "login" else "slurmd"), user=0)
        wait_until(lambda: cluster.login("sinfo --noheader --format '%D %t'") == "3 idle\n")
        yield cluster
