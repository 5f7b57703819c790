"""`hydra.job.env_set` and `env_copy` reach a user's model. Copied values are stored nowhere."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.user_models.process.control.printed import PrintedOutput
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, first_run, ran, write

MODEL = """
import os

RATE = float(os.environ["RATE"])

def f(seed, n=1, rate=RATE, token=os.environ.get("TOKEN", "")):
    print("logging in with", token)
    if n < 0:
        raise ValueError(f"{token} was refused")
    return {"y": n * rate, "letters": len(token), "threads": int(os.environ["MKL_NUM_THREADS"])}
"""
ONCE = ("--model", "m.py:f", "experiment.replicates=1", "check_seed=false")
RATE, COPY = "hydra.job.env_set.RATE", "hydra.job.env_copy=[TOKEN]"
COPIED = "walrus-in-a-teapot"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TOKEN", COPIED)
    write({"m.py": MODEL})


def test_stored_value_holds_whatever_the_shell_has_later(monkeypatch):
    study = "hydra: {job: {env_set: {RATE: '${parameters.n}'}, env_copy: [TOKEN]}}"
    write({"conf/study/s.yaml": study})
    done = ran(*ONCE, "+study=s", "parameters.n=3", name="kept")
    assert (done.values("y"), done.values("letters")) == ([9], [len(COPIED)])
    monkeypatch.setenv("RATE", "100")
    monkeypatch.setenv("TOKEN", "rotated")
    assert call("resume", "kept", "experiment.replicates=2").code == 0
    runs = quorumlab.load("kept").runs
    assert (list(runs["y"]), list(runs["letters"])) == ([9, 9], [len(COPIED), 7])
    write({"again.py": call("replay", done.keys[0], "--script").out})
    printed = subprocess.check_output([sys.executable, "again.py"], text=True)
    assert json.loads(printed.splitlines()[-1]) == {"y": 9, "letters": 7, "threads": 1}
    monkeypatch.delenv("TOKEN")
    for refused in (call("resume", "kept", "experiment.replicates=3"), attempt(*ONCE, "+study=s")):
        assert refused.code == 2
        assert "'TOKEN' is not set" in refused.err


def test_copied_value_is_not_stored_with_errors_output_or_defaults():
    done = attempt(*ONCE, f"{RATE}=2", COPY, "-m", "parameters.n=1,-1", "logging.level=DEBUG")
    assert "$TOKEN was refused" in done.out
    files = filter(Path.is_file, Path().rglob("*"))
    assert [file for file in files if COPIED.encode() in file.read_bytes()] == []


def test_secret_in_a_setting_is_refused_and_the_advice_keeps_it_out():
    model = (*ONCE, f"{RATE}=2")
    write({"count.py": "import sys; print('letters:', len(sys.argv[1]))"})
    command = "python count.py {} {{seed}}".format
    for words, advice in {
        (*model, f"parameters.token={COPIED}"): "classes.token=os:getenv parameters.token=TOKEN",
        (*model, "-m", f"parameters.token=a,{COPIED}"): "parameters.token",
        (*model, f"parameters.n={{a:[{COPIED}]}}"): "parameters.n",
        (*model, f"hydra.job.env_set.TOKEN={COPIED}"): COPY,
        ("--model", command(COPIED)): "Write $TOKEN in the command",
        (*model, "parameters.token='sql://ann:typed@db/a'"): "an address with a password",
        ("--model", command("sql://ann:typed@db/a")): "an address with a password",
    }.items():
        done = attempt(*words)
        assert (done.code, COPIED in done.out + done.err) == (2, False), words
        assert advice in done.err
    for words in (
        (*model, "classes.token=os:getenv", "parameters.token=TOKEN"),
        ("--model", command("$TOKEN"), "experiment.replicates=1"),
    ):
        assert ran(*words).values("letters") == [len(COPIED)]
    files = filter(Path.is_file, Path().rglob("*"))
    assert [file for file in files if COPIED.encode() in file.read_bytes()] == []


def test_only_set_values_change_a_key():
    plain, *others = (
        first_run("echo y: {seed}", *more).run_key
        for more in ([], [COPY, "resources.cpus=2"], [f"{RATE}=2"])
    )
    assert [key == plain for key in others] == [True, False]


def test_outside_file_that_a_variable_names_is_an_input(tmp_path_factory):
    data = tmp_path_factory.mktemp("outside") / "in.txt"
    write({"go.sh": 'cat "$DATA"'})
    for y in (1, 22):
        data.write_text(f"y: {y}")
        done = ran(
            "--model", "sh go.sh {seed}", *ONCE[2:], f"hydra.job.env_set.DATA={data}", name=f"e{y}"
        )
        assert done.values("y") == [y]


def test_copied_value_is_in_no_name_of_a_metric_and_in_no_script():
    source = (
        "import os\n"
        "def f(seed, db={'url': 'db://' + os.environ['TOKEN'], 'n': 1}):\n"
        "    print('connected with', os.environ['TOKEN'], 'rows: 5')\n"
        "    print('y:', db['n'] * len(db['url']))\n"
    )
    write({"m.py": source})
    done = ran(*ONCE, COPY, "parameters.db.n=2")
    write({"again.py": call("replay", done.keys[0], "--script").out})
    printed = subprocess.check_output([sys.executable, "again.py"], text=True)
    assert json.loads(printed.splitlines()[-1])["y"] == 2 * len(f"db://{COPIED}")
    files = filter(Path.is_file, Path().rglob("*"))
    assert [file for file in files if COPIED.encode() in file.read_bytes()] == []


def test_copied_value_that_is_printed_in_two_pieces_is_hidden_in_live_output():
    output = PrintedOutput(lambda text: text.replace(COPIED, "$TOKEN"))
    for piece in (f"with {COPIED[:7]}", f"{COPIED[7:]}!"):
        os.write(output.descriptor, piece.encode())
        news = output.news()
    assert news == (b"with $TOKEN!", True)
