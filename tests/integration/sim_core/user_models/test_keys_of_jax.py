"""A constant key of JAX is a fixed seed.

JAX is no dependency, so a small library with its interface takes its place. Its key is the seed
itself, and a traced value refuses to become an integer, as JAX's does.
"""

import pytest

from tests.support.commands.projects import attempt, ran, write
from tests.support.model_oracle.fixed_seeds import REFUSAL, varied
from tests.support.own_models.without_ledger import SEEDS

LIBRARIES = {
    "jax-1.0.dist-info/METADATA": "Name: jax\nVersion: 1.0\n",
    "jax-1.0.dist-info/RECORD": "jax/__init__.py,,\njax/random.py,,\n",
    "jax/__init__.py": """
        from jax import random
        class Tracer:
            ndim = 0
            def __index__(self):
                raise TypeError("The __index__() method was called on traced array")
    """,
    "jax/random.py": """
        def key(seed, *, impl=None):
            return seed
        def PRNGKey(seed, *, impl=None):
            return seed
    """,
    "jax/nnx.py": """
        import jax
        class Rngs:
            def __init__(self, default=None, **rngs):
                self.key = jax.random.key(default)
    """,
}
MODEL = """
    import jax, jax.nnx
    from jax.random import PRNGKey
    def simulate(seed=0):
        key = {}
        return dict(key=key, noise=seed)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    site = tmp_path / "site-packages"
    write({site / name: text for name, text in LIBRARIES.items()})
    monkeypatch.setenv("PYTHONPATH", str(site), prepend=":")
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


@pytest.mark.parametrize("call", ["PRNGKey(42)", "jax.random.key(seed=42)", "jax.nnx.Rngs(42).key"])
def test_constant_key_is_refused_and_can_be_varied(call):
    write({"m.py": MODEL.format(call)})
    assert f"{REFUSAL} m.py:simulate.key" in attempt("--model", "m.py:simulate").err
    done = ran("--model", "m.py:simulate", "fixed_seeds=vary")
    assert done.values("key") == [varied(42, seed) for seed in SEEDS[:2]]
    assert done.warnings == []
    assert "differ" not in done.said


def test_keys_of_the_seed_and_of_traced_values_pass():
    write({"m.py": MODEL.format("jax.random.key(jax.Tracer()) and PRNGKey(seed + 1)")})
    done = ran("--model", "m.py:simulate")
    assert done.values("key") == [seed + 1 for seed in SEEDS[:2]]
