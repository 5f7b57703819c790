"""One seed hangs, one raises an error and one runs out of memory. All other runs finish."""

from tests.support.commands.program import Program
from tests.support.commands.troubled_sweep import follow_troubled_sweep


def test_status_and_logs_explain_each_in_worker_processes(tmp_path):
    (project := tmp_path / "project").mkdir()
    program = Program(project)
    try:
        follow_troubled_sweep(program, tmp_path, "executor=processes", "executor.num_cpus=2")
    finally:
        program.stop_all()
