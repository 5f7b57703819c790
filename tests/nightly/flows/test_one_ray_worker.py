"""A Ray with one processor leaves the ledger that this process leaves."""

from tests.support.commands.inline import FORKED, ledger_rows, run_inline


def test_one_ray_worker_leaves_the_same_ledger(tmp_path):
    run_inline(tmp_path / "inline", *FORKED)
    on_ray = ("executor=ray_local", "executor.num_cpus=1")
    outcome = run_inline(tmp_path / "ray", *FORKED, "validation.mode=strict", *on_ray)
    assert outcome.counts["finished"] == 6
    assert ledger_rows(tmp_path / "ray") == ledger_rows(tmp_path / "inline")
