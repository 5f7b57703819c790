"""`${calc:...}` gives what Python gives, whether Hydra resolves it or a value is set later."""

import math
import random

import pytest
from omegaconf import OmegaConf

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.points.derived import INTERPOLATIONS, with_values
from quorumlab.sim_core.runs.points.formulas import RESOLVER, calculated, for_omegaconf

FUNCTIONS = {"abs": abs, "max": max, "min": min, "round": round, "sqrt": math.sqrt}


def later(texts, **given):
    settings = dict.fromkeys([*texts, *given], 0) | {
        INTERPOLATIONS: {"texts": texts, "context": {}}
    }
    return with_values(settings, given)


def drawn(rng, depth):
    if not depth:
        return rng.choice(["${a}", "${b}", "2", "0.5", "1e-2"])
    one, other = drawn(rng, depth - 1), drawn(rng, rng.randrange(depth))
    forms = [f"{one} {sign} {other}" for sign in ("+", "-", "*", "/", "//", "%")]
    forms += [f"({one}) ** 2", "${a} ** 2", f"-{one}", f"sqrt(abs({one}))", f"round({one})"]
    return rng.choice([*forms, f"max({one}, {other})", f"min({one}, {other})"])


def test_formulas_equal_python_in_hydra_and_in_later_values():
    OmegaConf.register_new_resolver(RESOLVER, calculated, replace=True)
    rng = random.Random(1)
    for _ in range(150):
        formula, values = drawn(rng, 3), {"a": rng.choice([-3, 4]), "b": rng.uniform(-2, 2)}
        text = f"${{calc:'{formula} + 0 * ${{a}}'}}"
        try:
            expected = eval(formula.replace("${", "").replace("}", ""), FUNCTIONS | values)
        except ZeroDivisionError:
            with pytest.raises(ConfigurationError, match="division by zero"):
                later({"c": text}, **values)
            continue
        by_hydra = OmegaConf.create(values | {"c": for_omegaconf(text)}).c
        assert by_hydra == later({"c": text}, **values)["c"] == pytest.approx(expected), formula


def test_formula_waits_for_the_values_that_it_reads():
    texts = {"inverse": "${calc:1 / ${twice}}", "twice": "${calc:2 * ${a}}"}
    texts["file"] = "n${calc:${twice} + ${calc:${a} * 10}}.csv"
    found = later(texts, a=2)
    assert (found["inverse"], found["file"]) == (0.25, "n24.csv")


@pytest.mark.parametrize(
    "override",
    [
        "churn.recovery_rate=${calc:sqrt(${churn.crash_rate})}",
        "churn.recovery_rate='${calc:max(0.1, 2 * ${churn.crash_rate})}'",
        "churn.recovery_rate=\"${calc:'(1 - ${.crash_rate}) - 0.25'}\"",
        "churn={recovery_rate: ${calc:0.75 - ${.crash_rate}}}",
    ],
)
def test_formula_can_be_typed_with_or_without_quotes(override):
    config, _ = compose_experiment(["churn.crash_rate=0.25", override])
    assert config.churn.recovery_rate == 0.5


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ("9**9**9", "too large"),
        ("round(1, 10**9)", "has no value"),
        ("1/0", "division by zero"),
        ("crash_rate * 2", "is not a number. Refer to a setting as"),
        ("__import__(os)", "is not a number"),
        ("[1] * 10**9", "is not a number"),
        ("1 +", "expected a number"),
        ("${model} * 2", "needs numbers"),
    ],
)
def test_what_is_no_arithmetic_is_refused_with_its_key(formula, message):
    with pytest.raises(ConfigurationError, match=rf"churn\.crash_rate: .*{message}"):
        compose_experiment([f"churn.crash_rate=${{calc:{formula}}}"])
