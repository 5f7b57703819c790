"""Tables of scenarios and of draws say how they are read, and have only one reading."""

from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import UserError

MODEL = """
def f(policy="none", contact_rate=10, share=0.5, uptake=25.0):
    return {"cases": contact_rate * share}
"""


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "m.py").write_text(MODEL)


def composed(text, *overrides):
    Path("t.csv").write_text(text.replace("|", "\n"))
    return compose_experiment(["model=external", "program=m.py:f", *overrides])


def scenarios(text):
    config, points = composed(text, "design=table", "design.path=t.csv")
    values = [config.with_settings(point.settings).model_dump()["parameters"] for point in points]
    return [(own["policy"], own["contact_rate"], own["share"]) for own in values], config.readings[
        0
    ]


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("Policy,Contact Rate|none,10|masks,12", "Policy sets parameters.policy"),
        ("id,scenario,policy,contact_rate|1,a,none,10|2,b,masks,12", "columns left out: id"),
        (
            "Policy,policy,contact_rate|No masks,none,10|Masks,masks,12",
            "named by the column Policy",
        ),
        ("name,policy,contact_rate|a,none,10|b,masks,12|Source: a guess", "Source: a guess"),
        ("policy,contact_rate,share|none,10,50 %|masks,12,50 %", "50 % is read as 0.5"),
        ("name,policy,contact_rate|a,none,10|b,masks,12|Total,,22", "total or remark: data row 3"),
        ("policy,contact_rate,share|none,10,50 %|masks,12,50 %|TOTAL:,22,100 %", "TOTAL:"),
        ("policy;contact_rate;share|none;10;0,5|masks;12;0,5|Summe;22;0,5", "Summe"),
        ("name,policy,contact_rate|a,none,10|b,masks,12|Total (2 plans),-,22", "Total (2 plans)"),
        ("name,policy,contact_rate|a,none,10|b,masks,12|Total", "data row 3"),
        ("policy,contact_rate|none,10|masks,12|Total,22|Sum,44", "4 ('Sum')"),
        ("```|,name,policy,contact_rate|,a,none,10|,b,masks,12|```", "named by the column name"),
        (",plan,policy,contact_rate|,a,none,10|,b,masks,12", "named by the column plan"),
        ("id,policy,contact_rate|1,none,10|2,masks,12|Mean,,11|SD,,1.41|Max,,12", "5 ('Max')"),
        ("policy,contact_rate|none,10|Subtotal,10|masks,12|Subtotal,12|Total,22", "2 ('Subtotal')"),
    ],
)
def test_scenarios_are_read_alike(text, said):
    values, reading = scenarios(text)
    assert values == [("none", 10, 0.5), ("masks", 12, 0.5)]
    assert said in reading


@pytest.mark.parametrize(
    ("last", "values", "is_doubted"),
    [
        ("total,,30", ("none", 30), False),
        ("total,closing,22", ("closing", 22), True),
        ("average,,11", ("none", 11), True),
        ("total lockdown,,22", ("none", 22), True),
        ("std", ("none", 10), False),
        ("max,,40", ("none", 40), False),
    ],
)
def test_scenario_may_have_the_name_of_a_statistic(last, values, is_doubted):
    found, reading = scenarios(f"name,policy,contact_rate|low,,10|high,,12|{last}")
    assert [row[:2] for row in found] == [("none", 10), ("none", 12), values]
    assert ("may summarise other rows" in reading) == is_doubted


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Policy,contact_rate|masks,10|closing,12", "could set parameters.policy, or only name"),
        ("name,uptake|a,|b,60 %", "60 % is read as 0.6, but its default is 25"),
    ],
)
def test_scenarios_with_two_readings_are_refused(text, message):
    with pytest.raises(UserError, match=message):
        scenarios(text)


@pytest.mark.parametrize(
    "text",
    [
        "draw,share|1e+05,0.1|1.000000000000000000e+00,0.3",
        "draw,share|1,0.1|2,0.3|Mean,0.2|SD,0.14",
        "draw,Share|1,0.1|2,0.3|3,0.1|4,0.3|5,0.1|6,0.3|Variance,0.01|97.5%,0.3",
        "# one chain|draw,share|1,0.1|2,0.3|#|# done after 3 s",
        "draw,share|1,0.1|2,0.3|Source: a sampler",
        "policy,share|none,0.1|masks,0.3|Total,0.4",
    ],
)
def test_summaries_and_comments_are_no_draws(text):
    config, _ = composed(text, "uncertainty.table=t.csv")
    assert set(config.uncertainty.columns()["parameters.share"]) == {0.1, 0.3}


def test_last_draw_may_have_a_text_that_looks_like_a_total():
    config, _ = composed("policy,share|none,0.1|max,0.3", "uncertainty.table=t.csv")
    assert config.uncertainty.columns()["parameters.policy"] == ["none", "max"]
