"""The command `run` refuses bad input: one paragraph on stderr, exit code 2, nothing written."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from quorumlab.flows.terminal.errors import wrapped
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import QUICK, call, run_inline
from tests.support.network.real_data import data_set

MISTAKES = {
    "unknown key": (["simulation.node=3"], "did you mean 'simulation.nodes'"),
    "key of another section": (["experiment.nodes=3"], "did you mean 'simulation.nodes'"),
    "key of another choice": (["adversary.join_step=3"], "adversary=sybil"),
    "value without quotes": (["+points={liars: [adversary=flipper]}"], "quotes"),
    "study without plus": (["study=quickstart"], "+study=NAME"),
    "wrong type": (["simulation.nodes=many"], "simulation.nodes"),
    "share above 1": (["adversary=poisoner", "adversary.share=1.2"], "adversary.share"),
    "column called like a kind": (
        ["traffic=table", "traffic.columns={label: y, time: 5}"],
        "traffic.columns.time:",
    ),
    "unknown detector": (["detector=crystal_ball"], "mahalanobis"),
    "name with a path": (["experiment.name=../x"], "experiment.name"),
    "interpolation": (["experiment.name=${oc.env:HOME}"], "not accepted"),
    "target": (["+detector._target_=os.system"], "not accepted"),
    "not an override": (["hello world"], "hello world"),
    "equal points": (["+points.a=[]", "+points.b=[]"], "same configuration"),
    "too many runs": (["experiment.replicates=100000", "limits.max_runs=10"], "limits.max_runs"),
    "missing data": (["traffic=nsl_kdd", "traffic.path=/none"], "KDDTest+.txt"),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_is_refused_and_named(
    mistake: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    argv, named = MISTAKES[mistake]
    code, out, err = call("run", *argv, "workspace=W")
    assert (code, out) == (2, "")
    assert err.startswith("quorumlab: error: ")
    assert named in err
    assert len(err.strip().splitlines()) == 1 + (named == "quotes")  # the corrected command
    assert list(tmp_path.iterdir()) == []


def test_password_in_an_address_is_refused_and_not_shown(tmp_path: Path) -> None:
    address = "ledger.url=postgresql://me:secret@127.0.0.1:9/ledger"
    done = call("run", "ledger=postgresql", address, f"workspace={tmp_path}/W")
    assert done.code == 2
    assert "PGPASSWORD" in done.err
    assert "secret" not in done.err


def test_without_a_token_nothing_is_asked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("RAY_AUTH_MODE", "RAY_AUTH_TOKEN"):  # of another test in this process
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("RAY_AUTH_TOKEN_PATH", str(tmp_path / "token"))
    cluster = ("executor=ray_cluster", "executor.min_nodes=1", "executor.address=127.0.0.1:9")
    with pytest.raises(UserError, match=re.escape(str(tmp_path / "token"))):
        run_inline(tmp_path, *cluster)


def test_damaged_data_file_is_named_with_row_and_column(tmp_path: Path) -> None:
    shutil.copytree(data_set("nsl_kdd"), tmp_path / "nsl-kdd")
    path = tmp_path / "nsl-kdd" / "KDDTest+.txt"
    path.chmod(0o600)  # the data sets may be read-only
    lines = path.read_text().splitlines()
    cells = lines[6].split(",")
    lines[6] = ",".join([*cells[:4], "n/a", *cells[5:]])
    path.write_text("\n".join(lines))
    done = call("run", "traffic=nsl_kdd", f"traffic.path={path.parent}", f"workspace={tmp_path}/W")
    assert done.code == 2
    assert "KDDTest+.txt, row 7, column src_bytes" in done.err
    assert not (tmp_path / "W").exists()


def test_workspace_that_is_a_file_is_refused(tmp_path: Path) -> None:
    (tmp_path / "W").write_text("not a folder")
    done = call("run", f"workspace={tmp_path}/W")
    assert done.code == 2
    assert str(tmp_path / "W") in done.err


@pytest.mark.parametrize("command", ["status", "verify", "resume x", "replay x", "clean"])
def test_other_commands_need_a_workspace(command: str, tmp_path: Path) -> None:
    done = call(*command.split(), "--workspace", str(tmp_path / "none"))
    assert done.code == 2
    assert str(tmp_path / "none") in done.err
    assert not (tmp_path / "none").exists()


def test_dry_run_shows_the_points_and_writes_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    sweep = ("-m", "adversary=poisoner", "adversary.share=0.1,0.2,0.3")
    done = call("run", *sweep, "simulation.steps=20", "--dry-run")
    assert done.code == 0
    assert "share-0.1, share-0.2, share-0.3" in done.out
    assert list(tmp_path.iterdir()) == []


def test_help_of_run_lists_options_and_choices() -> None:
    done = call("run", "--help", columns=80)
    assert done.code == 0
    assert all(word in done.out for word in ("--dry-run", "--model", "+study=", "mahalanobis"))


def test_help_lists_the_commands() -> None:
    done = call("--help")
    assert done.code == 0
    assert all(command in done.out for command in ("run", "resume", "status", "verify", "replay"))


def test_run_warns_of_traffic_that_is_mostly_attacks(tmp_path: Path) -> None:
    rows = [f"{k % 7},{k % 11},{'scan' if k % 4 else 'benign'}" for k in range(400)]
    (tmp_path / "flows.csv").write_text("\n".join(["a,b,label", *rows]))
    traffic = ("traffic=table", f"traffic.path={tmp_path}/flows.csv")
    small = (
        "simulation={nodes: 4, steps: 2}",
        "experiment.replicates=2",
        *map("=".join, QUICK.items()),
    )
    done = call("run", *traffic, *small, f"workspace={tmp_path}")
    assert done.code == 0, done.err
    assert "traffic.attack_share" in done.out


@pytest.mark.parametrize("command", ["", "run", "compare", "data"])
def test_help_shows_no_type_for_a_flag(command):
    out = call(*command.split(), "--help").out
    assert "--help" in out
    assert "<bool>" not in out


def test_an_error_breaks_between_words_but_not_in_a_command():
    text = "quorumlab: some runs failed. Try: quorumlab resume a-name x=1.5. Or 'a b' not"
    assert list(wrapped(text, 18)) == [
        "quorumlab: some",
        "runs failed. Try:",
        "quorumlab resume a-name x=1.5.",
        "Or 'a b' not",
    ]
