"""What one run of a table is. The files are invented; the figures are those of pandas and SciPy."""

import json
import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.sim_core.system.machine import shell
from tests.support.commands.inline import call
from tests.support.statistics.hall import both_tests

FILES = Path(__file__).with_name("simulations")
RNG = np.random.default_rng(0)


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def compared(*words):
    done = call("compare", *map(str, words), "--json", "out.json")
    assert done.code == 0, done.err
    return json.loads(Path("out.json").read_text()), " ".join(done.out.split())


def choices(*words):
    """Return the arguments of each command that a refusal offers, by its condition."""
    done = call("compare", *map(str, words))
    assert (done.code, done.out) == (2, "")
    found = re.findall(r"  (.+):\n    quorumlab compare (.+)", done.err)
    return {condition: shell.split(command) for condition, command in found}


def welch(means, point, baseline):
    return pytest.approx(both_tests(means[point], means[baseline], is_paired=False))


def saved(frame, name="results.csv"):
    Path(name).parent.mkdir(exist_ok=True)
    frame.to_csv(name, index=False)
    return name


VANS = pd.read_csv(FILES / "vans.csv")
PER_RUN = VANS.groupby(["gate", "replication"])["delay"].mean()


def test_customers_of_a_run_are_averaged_and_that_is_said_first():
    found, out = compared(FILES / "vans.csv")
    (row,) = found["comparisons"]
    assert (row["n"], row["n_baseline"], row["p"]) == (4, 4, welch(PER_RUN, "two", "one"))
    assert out.startswith("one run is all rows with the same gate, replication")
    assert re.search(r"\+2\.0 (± |\[)", out)
    (row,) = compared(FILES / "vans.csv", "--point=gate", "--seed=replication")[0]["comparisons"]
    assert row["p"] == pytest.approx(both_tests(PER_RUN["two"], PER_RUN["one"], is_paired=True))


def test_expression_sums_up_the_customers_in_another_way():
    (row,) = compared(FILES / "vans.csv", "--metric=max(delay)")[0]["comparisons"]
    assert row["p"] == welch(VANS.groupby(["gate", "replication"])["delay"].max(), "two", "one")


@pytest.mark.parametrize(
    ("frame", "condition"),
    [
        (VANS.rename(columns={"van_id": "k"}), "for the mean of each run's rows"),
        (VANS.drop(columns="van_id"), "for the mean of each run's rows"),
        (VANS.rename(columns={"replication": "batch"}), "if batch identifies the runs"),
        (
            VANS.rename(columns={"replication": "batch"}).drop(columns="van_id"),
            "if batch identifies the runs",
        ),
    ],
)
def test_rows_that_may_belong_together_get_a_question_that_leads_to_the_runs(frame, condition):
    (row,) = compared(*choices(saved(frame), "--point=gate")[condition])[0]["comparisons"]
    assert (row["n"], row["p"]) == (4, welch(PER_RUN, "two", "one"))


def test_one_queue_for_each_point_gets_no_verdict():
    waits = np.abs(RNG.normal(size=(2, 100)).cumsum(axis=1)).ravel()
    frame = pd.DataFrame({"gate": np.repeat(["a", "b"], 100), "wait": waits})
    (command,) = choices(saved(frame)).values()
    assert compared(*command)[0]["comparisons"][0]["n"] == 100
    shuffled = saved(frame.sample(frac=1, random_state=0))
    assert compared(shuffled)[0]["comparisons"][0]["n"] == 100


def test_column_that_may_be_a_setting_or_the_step_gets_a_question():
    command = choices(FILES / "setting_t.csv")["if t is a setting"]
    for t, difference in ((3, 4.83), (40, -2.15)):
        rows = compared(*command, f"--baseline=flood,{t}")[0]["comparisons"]
        (row,) = [row for row in rows if row["point"] == f"drip,{t}"]
        assert row["difference"] == pytest.approx(difference, abs=0.01)


def test_runs_that_end_early_withhold_the_verdict_that_they_cause():
    found, out = compared(FILES / "aborted.csv")
    assert found["comparisons"][0]["verdict"] == "too many missing runs"
    assert "5 of 5 runs of 5 end at step 2" in out
    alike, own = re.findall(r"--metric '(.+?)'", out)
    steps = pd.read_csv(FILES / "aborted.csv", skiprows=6)
    (row,) = compared(FILES / "aborted.csv", "--metric", alike)[0]["comparisons"]
    assert row["p"] == welch(steps[steps["[step]"] == 2].set_index("food")["algae"], 5, 1)
    assert (
        compared(FILES / "aborted.csv", "--metric", own)[0]["comparisons"][0]["verdict"] == "lower"
    )


def test_curves_that_all_end_at_zero_lead_to_their_peak():
    _, out = compared(FILES / "ends_at_zero.csv")
    assert "no significant difference" not in out
    (metric,) = re.findall(r"--metric '(.+?)'", out)
    assert "+40.0 ± 2.3" in compared(FILES / "ends_at_zero.csv", "--metric", metric)[1]


@pytest.mark.parametrize(
    ("command", "point", "metrics"),
    [
        ("scalars.csv", "2", ["delay:mean"]),
        ("constant_setting.csv", "2", ["moves"]),
        ("constant_setting.csv --point scenario", "2", ["moves"]),
        ("one_per_run", "two", ["delay"]),
        ("error_at_setup.csv --metric max(mean-age)", "5", ["max(mean-age)"]),
    ],
)
def test_settings_name_the_points_and_are_no_metrics(command, point, metrics):
    name, *options = command.split()
    rows = compared(FILES / name, *options)[0]["comparisons"]
    assert [(row["point"], row["metric"]) for row in rows] == [(point, m) for m in metrics]


def test_error_text_at_setup_is_no_value():
    steps = pd.read_csv(FILES / "error_at_setup.csv", skiprows=6).query("`[step]` > 0")
    peaks = steps.astype({"mean-age": float}).groupby(["food", "[run number]"])["mean-age"].max()
    (row,) = compared(FILES / "error_at_setup.csv", "--metric=max(mean-age)")[0]["comparisons"]
    assert row["p"] == welch(peaks, 5, 1)


def test_several_files_are_one_table():
    (row,) = compared(*sorted((FILES / "one_per_run").iterdir()))[0]["comparisons"]
    assert (row["n"], row["p"]) == (2, pytest.approx(stats.ttest_rel([13, 9], [10, 14]).pvalue))


@pytest.mark.parametrize("pattern", ["{}_{}.csv", "{}/run{}.csv", "out-seed={1}-{0}.csv"])
def test_names_of_files_give_points_and_runs(pattern):
    Path("all").mkdir()
    for (gate, run), rows in VANS.groupby(["gate", "replication"]):
        saved(rows[["van_id", "delay"]], "all/" + pattern.format(gate, run))
    (row,) = compared("all")[0]["comparisons"]
    assert (row["n"], row["difference"]) == (
        4,
        pytest.approx(PER_RUN["two"].mean() - PER_RUN["one"].mean()),
    )


def test_two_bare_numbers_in_the_names_of_files_get_a_question():
    for (gate, run), rows in VANS.groupby(["gate", "replication"]):
        saved(rows[["van_id", "delay"]], f"all/out_{int(gate == 'two')}_{run}.csv")
    first, *_ = choices("all").values()
    assert compared(*first)[0]["comparisons"][0]["p"] == welch(PER_RUN, "two", "one")


def test_table_with_a_row_per_value_has_a_metric_for_each_name():
    runs = PER_RUN.reset_index().assign(cost=RNG.normal(size=8))
    long = runs.melt(["gate", "replication"], var_name="metric")
    rows = compared(saved(long))[0]["comparisons"]
    assert [row["metric"] for row in rows] == ["delay", "cost"]
    assert rows[0]["p"] == welch(PER_RUN, "two", "one")


def test_scalars_of_omnet_are_averaged_over_modules():
    rows = [
        row
        for (gate, run), mean in PER_RUN.items()
        for row in [
            (f"{gate}{run}", "itervar", "", "", "gate", gate, ""),
            (f"{gate}{run}", "runattr", "", "", "repetition", run, ""),
            *((f"{gate}{run}", "scalar", f"host[{k}]", "delay", "", "", mean + k) for k in (-1, 1)),
        ]
    ]
    heads = ["run", "type", "module", "name", "attrname", "attrvalue", "value"]
    (row,) = compared(saved(pd.DataFrame(rows, columns=heads)))[0]["comparisons"]
    assert row["p"] == welch(PER_RUN, "two", "one")


def test_row_that_sums_up_the_runs_is_no_run():
    Path("out.dat").write_text(
        "Replication\tserved\t\tlost\t\n1\t5\t\t1\t\n2\t7\t\t0\t\n3\t9\t\t5\t\n\t7\t5\t2\t6.6\n"
    )
    assert (
        compared(*choices("out.dat")["if they are metrics of one variant"])[0]["means"]["served"][
            "n"
        ]
        == 3
    )


def test_one_point_gets_its_mean_and_interval():
    costs = pd.read_csv(FILES / "single.csv")["cost"]
    found, out = compared(FILES / "single.csv", "--html=page.html")
    ends = found["means"]["cost"]["ci_low"], found["means"]["cost"]["ci_high"]
    assert ends == pytest.approx(stats.ttest_1samp(costs, 0).confidence_interval())
    assert "cost is 5.6 ± 1.2" in out
    assert "cost is 5.6 ± 1.2" in Path("page.html").read_text()


def test_own_table_of_runs_needs_no_options():
    runs = PER_RUN.reset_index().rename(columns={"gate": "label", "replication": "replicate"})
    runs.insert(0, "run_id", list("abcdefgh"))
    runs.insert(2, "parameters.lanes", np.repeat([1, 2], 4))
    runs = runs.assign(state="finished", steps=9, ledger_head="0f", cost=np.repeat([0, 7], 4))
    runs.assign(wall_seconds=RNG.random(8), error=None).to_parquet("runs.parquet")
    delay, cost = compared("runs.parquet")[0]["comparisons"]
    assert delay["p"] == pytest.approx(both_tests(PER_RUN["two"], PER_RUN["one"], is_paired=True))
    assert "7 more in every run" in cost["sentence"]


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("stats_format.csv", "means, not individual runs.*table output"),
        ("no_names.csv", "'plan' is empty"),
    ],
)
def test_file_without_runs_or_points_gets_its_cause(name, words):
    done = call("compare", str(FILES / name))
    assert done.code == 2
    assert re.search(words, done.err)


def test_thirty_pairs_that_agree_get_no_caution():
    found, _ = compared(FILES / "halved.csv", "--metric=wait:lower")
    assert (found["comparisons"][0]["verdict"], found["comparisons"][0]["caution"]) == (
        "better",
        None,
    )


def planned(n=6):
    """Return runs in which `b` is lower at each load, but has more runs at the high one."""
    rows = [
        (p, load)
        for p, sizes in (("a", (3, 1)), ("b", (1, 3)))
        for load, k in zip((1, 9), sizes, strict=True)
        for _ in range(k * n)
    ]
    frame = pd.DataFrame(rows, columns=["policy", "load"]).assign(run=range(8 * n))
    return frame.assign(
        wait=frame["load"] * np.where(frame["policy"] == "b", 0.8, 1) + RNG.normal(0, 0.05, 8 * n)
    )


@pytest.mark.parametrize("frame", [planned(), planned().sample(frac=1, random_state=0)])
def test_numeric_setting_is_not_pooled(frame):
    command = choices(saved(frame))["if it is"]
    rows = compared(*command, "--baseline=a,9")[0]["comparisons"]
    assert {row["point"]: row["verdict"] for row in rows}["b,9"] == "lower"


def test_result_that_is_nearly_always_zero_is_no_setting():
    frame = pd.DataFrame(
        {
            "replication": [1, 2, 3] * 4,
            "unseen": [0] * 11 + [1],
            "scenario": np.repeat([1, 2, 3, 4], 3),
        }
    )
    assert "4 points with 3 runs each" in compared(saved(frame.assign(wait=RNG.random(12))))[1]


def test_column_that_tells_the_runs_of_a_seed_apart_names_the_points():
    frame = PER_RUN.reset_index().assign(machine=list("xxxyxxyy"))
    assert compared(saved(frame))[0]["comparisons"][0]["p"] == welch(PER_RUN, "two", "one")


def test_statistics_are_no_runs():
    rows = [(s, f"m{k}", k + 1, k + 1.1) for s in ("min", "mean", "max") for k in range(4)]
    done = call(
        "compare", saved(pd.DataFrame(rows, columns=["", "output", "low demand", "high demand"]))
    )
    assert "the rows are statistics (min, mean, max), not runs" in done.err


def test_setting_in_the_names_of_files_is_no_run_number():
    for policy in "ab":
        for load in (10, 20, 30):
            saved(pd.DataFrame({"wait": [RNG.random()]}), f"all/{policy}_load{load}.csv")
    assert any("file name,file_part_1" in command for command in choices("all").values())


def test_lines_that_a_spreadsheet_has_put_in_quotes_are_read():
    lines = (FILES / "ends_at_zero.csv").read_text().splitlines()
    wrapped = ('"' + line.replace('"', "", 2).replace('"', '""') + '"' for line in lines)
    Path("wrapped.csv").write_text("\n".join(wrapped))
    assert "+40.0 ± 2.3" in compared("wrapped.csv", "--metric=max(count tadpoles)")[1]


def test_advice_names_each_setting_once():
    rows = [(load, year, seed) for load in (0.2, 0.5) for year in (1, 2) for seed in range(4)]
    frame = pd.DataFrame(rows, columns=["load", "year", "seed"])
    frame["wait"] = np.random.default_rng(1).random(len(frame))
    offered = [words[words.index("--point") + 1] for words in choices(saved(frame)).values()]
    assert "load,year" in offered
