"""Result files as people and other tools save them. The values are invented; figures are those of `both_tests`."""

import gzip
import json
import re
import shlex
from pathlib import Path

import pandas as pd
import pytest

from tests.support.commands.inline import call
from tests.support.statistics.hall import both_tests

FILES = Path(__file__).with_name("files")
TEXT = (FILES / "clean.csv").read_text()
FRAME = pd.read_csv(FILES / "clean.csv")
CLEAN = {"n": 6, "difference": 0.020667, "ci_low": 0.01737, "ci_high": 0.024459, "p": 1.676e-05}
OF_FOLDS = {"n": 6, "difference": 0.020667, "ci_low": 0.020667 - 0.003297 * (1 + 6 / 5) ** 0.5}
"""The margin of `CLEAN`, widened as by Nadeau and Bengio."""
LAST_STEPS = {"n": 4, "difference": 5.0632, "ci_low": -5.1915, "ci_high": 15.112, "p": 0.26896}
OPEN = {"verdict": "too few replicates"}
KEYS = "--point method --seed seed --metric accuracy:higher"


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved(content):
    if isinstance(content, pd.DataFrame):
        content = content.to_csv(index=False)
    Path("results.dat").write_bytes(content if isinstance(content, bytes) else content.encode())
    return "results.dat"


def compared(file, options=""):
    done = call("compare", str(file), *shlex.split(options), "--json", "out.json")
    assert done.code == 0, done.err
    return json.loads(Path("out.json").read_text())["comparisons"], " ".join(done.out.split())


def expect(row, figures):
    for key, value in figures.items():
        assert row[key] == (pytest.approx(value, rel=1e-3) if isinstance(value, float) else value)


@pytest.mark.parametrize(
    ("command", "figures", "words"),
    [
        ("clean.csv", CLEAN | {"caution": None}, "assumed --point method --seed seed"),
        ("spaces.csv", CLEAN, "--seed seed"),
        ("spaces.csv --point method --seed seed", CLEAN, "adam is higher"),
        ("tabs.csv", CLEAN, "separated by tabs"),
        ("UPPER.CSV", CLEAN, "adam is higher"),
        ("sep_line.csv", CLEAN, "adam is higher"),
        ("blank_row.csv", CLEAN, "adam is higher"),
        ("r_csv2.csv", CLEAN, "decimal commas"),
        ("results.xlsx", CLEAN, "sheet"),
        ("wide.csv", CLEAN, "a column per method: sgd, adam; paired by dataset"),
        ("wide.csv --columns sgd,adam --metric accuracy:higher", CLEAN, "adam is better"),
        ("cv_results.csv", OF_FOLDS, "is better"),
        ("cv_results.csv --point param_C --metric mean_test_score", OF_FOLDS, "6 pairs"),
        ("blocks.csv --point method --seed dataset,seed", CLEAN, "6 pairs"),
        ("blocks.csv", CLEAN, "--seed '?seed,dataset"),
        (f"mlflow_runs.csv {KEYS}", CLEAN, "left out: 1 FAILED run"),
        (
            f"mlflow_killed.csv {KEYS}",
            {"difference": None, "verdict": "undefined"},
            "left out: 1 KILLED run.*cannot be compared: 1 of 7 runs of adam",
        ),
        (
            "error_cell.csv --metric 'observed(accuracy)'",
            {"n": 5, "difference": 0.0198, "p": 6.853e-05},
            r"accuracy\) has no value in data row 1",
        ),
        ("hyperfine.json", {"n": 6, "ci_low": -0.012631, "p": 0.1965}, "hyperfine"),
        ("mesa_steps.csv --point rate --metric Infected:lower", LAST_STEPS | OPEN, "last Step"),
        ("mesa_steps.csv --metric Infected", LAST_STEPS, "assumed --point rate"),
        (
            "netlogo_table.csv --point rate --metric 'count turtles'",
            LAST_STEPS | {"metric": "count turtles"},
            "steps of 8 runs",
        ),
        (
            "survivors.csv --metric minutes:lower",
            {"difference": None, "p": None, "verdict": "undefined"},
            "6 of 10 runs of risky have no (finite )?value, and 0 of 10 of safe",
        ),
        ("no_event.csv", OPEN | {"ci_high": 0.522}, "a chance above 52 %"),
        (
            "mesa_one_seed.csv --point rate --seed iteration --metric mood:higher",
            {"difference": 0.002, "p": None, "verdict": "not tested"},
            "exact only if the model has no randomness",
        ),
        (
            "near_one.csv --metric accuracy:higher",
            OPEN | {"difference": -0.0184, "p": 0.0814},
            "inconclusive",
        ),
    ],
)
def test_file_gives_its_right_value(command, figures, words):
    name, _, options = command.partition(" ")
    (row,), out = compared(FILES / name, options)
    expect(row, figures)
    assert re.search(words, out)


def test_five_wins_are_stronger_than_four():
    rows, _ = compared(FILES / "binary.csv", "--metric ok:higher")
    assert {row["point"]: row["p"] for row in rows} == pytest.approx(
        {"four": 0.125, "five": 0.0625}
    )


def exported(failed, **columns):
    """Return the runs and one that failed, with the columns of a tracking tool."""
    frame = pd.concat([FRAME, FRAME[:1].assign(accuracy=0.1)], ignore_index=True)
    return frame.assign(**columns, state=[failed[0]] * len(FRAME) + [failed[1]])


FORMS = {
    "windows": TEXT.replace("accuracy", "Güte").replace("\n", "\r\n").encode(),
    "bom": TEXT.encode("utf-8-sig"),
    "gzip": gzip.compress(TEXT.encode()),
    "titles and total": f"Results, May 2024\nBy,me\n\n{TEXT}\nTotal,,9.592\nSource: lab\n",
    "upper case": TEXT.upper(),
    "header twice": TEXT.replace("adam,1", "method,seed,accuracy\nadam,1"),
    "aligned": FRAME.to_string(index=False),
    "quoted commas": FRAME.to_csv(decimal=","),
    "percent": FRAME.assign(accuracy=FRAME["accuracy"].map("{:.1%}".format)),
    "identifiers": FRAME.assign(run_id=range(12), timestamp=range(12)),
    "json lines": FRAME.to_json(orient="records", lines=True),
    **{
        f"json {o}": FRAME.to_json(orient=o)
        for o in ("records", "columns", "split", "index", "table")
    },
    "column per seed": FRAME.pivot(index="method", columns="seed", values="accuracy")[::-1]
    .add_prefix("seed_")
    .to_csv(),
    "epochs": pd.concat([FRAME.assign(epoch=10), FRAME.assign(epoch=9, accuracy=0.5)]),
    "w&b": exported(("finished", "crashed"), Name=list("abcdefghijklm"), Runtime=range(13)),
    "optuna": exported(("COMPLETE", "PRUNED"), number=range(13)).rename(
        columns={"method": "params_method", "seed": "params_seed", "accuracy": "value"}
    ),
    "mlflow with a parent": exported(("FINISHED", "FINISHED"), run_id=range(13), start_time="")
    .assign(**{"tags.mlflow.parentRunId": [12] * 12 + [""]})
    .rename(columns={"method": "params.method", "seed": "params.seed", "state": "status"}),
}


@pytest.mark.parametrize("form", FORMS)
def test_any_ordinary_form_gives_the_result_of_the_clean_file(form):
    (row,), _ = compared(saved(FORMS[form]))
    expect(row, CLEAN)


def test_expression_reduces_the_steps_of_each_run_whatever_the_order_and_the_agents():
    steps = pd.read_csv(FILES / "mesa_steps.csv", index_col=0)
    peaks = steps.groupby(["rate", "RunId"])["Infected"].max()
    agents = pd.concat([steps.assign(AgentID=k, wealth=steps["Infected"] + k) for k in (-1, 1)])
    options = "--baseline 0.1 --metric max(Infected) --metric wealth"
    (peak, wealth), out = compared(saved(agents.sample(frac=1, random_state=1)), options)
    expect(peak, {"n": 4, "p": both_tests(peaks[0.2], peaks[0.1], is_paired=False)})
    expect(wealth, LAST_STEPS)
    assert "wealth is the mean over AgentID" in out


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (TEXT.replace("sgd,3", "sgd.,3"), "data row 3 is the only run of its point"),
        (TEXT.replace("method", "config_id"), "assumed --point config_id"),
        (pd.read_csv(FILES / "mlflow_runs.csv").assign(depth=3), "taken for settings: depth"),
    ],
    ids=["stray point", "identifier as point", "unmarked setting"],
)
def test_doubtful_reading_is_pointed_out(content, words):
    assert words in compared(saved(content))[1]


def test_seeds_that_one_point_lacks_are_named_in_the_sentence():
    (row,), _ = compared(saved(FRAME[:-2]))
    assert "adam has no run for 2 of the 6 seeds of sgd" in row["sentence"]


@pytest.mark.parametrize(
    ("rows", "options", "reason"),
    [
        ("p,step,x a,1,1 a,2,2 b,1,8 b,2,9", "--point p", "(?s)steps are not replicates.*--seed"),
        ("p,seed,k,x a,1,1,1 a,1,2,2 b,2,1,8 b,2,2,9", "", "(?s)differ in k.*--step k"),
        ('p,x a,"1,234" a,"1,240" b,"1,300" b,999', "", "1,234 is ambiguous"),
        ("p;x a;0,5 a;0.6 b;0,7 b;0,8", "", "mixes decimal separators"),
        ("p;x a;0.5 a;4.201.771 b;0.7 b;0.8", "", "data row 2 has '4.201.771'"),
        ("a,1 a,2 b,8 b,9", "", "no header"),
        ('p,x a,1 "a,2 b,8 b,9', "", "quote in line 3"),
        ("load,cost,time 1,5,6 2,6,8 3,9,7 4,7,9", "", "(?s)--point is missing.*--point load"),
        ("p,run,x a,1,1 a,1,2 b,1,8 b,1,9", "", "not clear what one run is"),
        ("p,x a,1 a,2 b,8 b,9", "--metric max(x)", "needs a row per step"),
        ('{"a":1}', "", "holds no table"),
    ],
)
def test_ambiguous_file_gets_its_cause(rows, options, reason):
    done = call("compare", saved(rows.replace(" ", "\n")), *options.split())
    assert done.code == 2
    assert re.search(reason, done.err)


@pytest.mark.parametrize(
    "rows",
    [
        "rule,city,load,x a,A,0.5,1.2 a,A,0.9,5.3 a,B,0.5,1.4 b,A,0.5,2.2 b,B,0.5,2.9 b,B,0.9,7.7",
        "rule,city,load,x a,A,2,1.2 a,A,3,5.3 a,B,4,1.4 b,A,5,2.2 b,B,8,2.9",
        "load,rule,city,x 2,a,A,1.2 3,a,A,5.3 2,a,B,1.4 2,b,A,2.2 2,b,B,2.9",
    ],
)
def test_no_hint_for_a_table_of_means_takes_settings_for_replicates(rows):
    said = call("compare", saved(rows.replace(" ", "\n"))).err
    said = said.replace("'", "")  # PowerShell needs quotes around commas
    hints = re.findall(r"(?m)^ +quorumlab compare results.dat (.*)", said)
    assert "--point rule,city,load" in hints
    for hint in hints:
        assert set(re.split("[ ,]", hint)) >= {"rule", "city", "load"}
        assert "warning" not in compared("results.dat", hint)[1]


def test_numbers_that_each_point_repeats_are_not_taken_for_a_result():
    done = call("compare", saved("rule,load,x\na,0.5,1.2\na,0.9,5.3\nb,0.5,2.2\nb,0.9,8.2"))
    assert (done.code, "--point rule,load" in done.err.replace("'", "")) == (2, True)


def test_workbook_is_measured_unpacked(monkeypatch):
    book = FILES / "results.xlsx"
    monkeypatch.setattr("quorumlab.sim_core.tables.sizes.MAX_UNPACKED_BYTES", 1_000)
    assert "results.xlsx: it unpacks to more than" in call("compare", str(book)).err
