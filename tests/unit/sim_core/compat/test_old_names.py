"""Old keys and flags are translated with a note, or name their replacement."""

import json

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.adversaries import Ballot, Colluder
from quorumlab.sim_core.built_in.engine.settings.protocol import AdversaryBase, malicious_count
from quorumlab.sim_core.compat.commands import translate_arguments
from quorumlab.sim_core.compat.modules import spec_of
from quorumlab.sim_core.compat.plugins import current_adversary, old_base_class
from quorumlab.sim_core.ledger.earlier.settings import upgrade_settings
from quorumlab.sim_core.schema import dump_for_key
from tests.support.commands.inline import call


@pytest.mark.parametrize("more", [{}, {"model": "shop", "experiment": {}}])
def test_other_models_keep_sections_with_old_names(more):
    settings = {"cost": {"missed": 3}, "cache": {"memory_mb": 5}, **more}
    assert upgrade_settings(settings) == settings


def test_count_of_a_plug_in_keeps_its_meaning_and_its_run_key():
    class Repeater(AdversaryBase):
        count: int = 7

    assert malicious_count(Repeater(), 10) == 2
    assert dump_for_key(Repeater()) == {"share": 0.2, "count": 7}


def test_old_adversary_can_call_its_base_class():
    class Mine(old_base_class(Colluder)):
        def ballots(self, opinion, **given):
            return super().ballots(opinion, **given | {"by_liar": ~given["by_liar"]})

    mask = np.array([True, False])
    ballots = current_adversary(Mine()).ballots(None, own=mask, by_malicious=mask, uniforms=None)
    assert ballots.tolist() == [Ballot.REJECT, Ballot.ACCEPT]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("benchmark --suite ledger --warmup=0 --repeat 2", "benchmark insert query --repeat 2"),
        ("data fetch --attempts 3 nab --wait 0", "data fetch nab"),
    ],
)
def test_flags_are_translated(old, new):
    assert translate_arguments(old.split()) == new.split()


@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("laws --replicates 3", "tests/nightly/sim_core/built_in/engine/test_laws.py"),
        ("run +study=laws/gossip", "tests/nightly/sim_core/built_in/engine/test_laws.py"),
        ("benchmark --suite ray", "sweep_300"),
        ("profile --summary", "WORKSPACE/profiles"),
        ("run adversary=silent adversary.count=101", "simulation.nodes=100"),
    ],
)
def test_what_cannot_be_done_says_why(command, advice):
    done = call(*command.split())
    assert done.code == 2
    assert advice in done.err


def test_contracts_name_their_replacement():
    with pytest.raises(ImportError, match="quorumlab verify"):
        spec_of("sim_core.contracts")


def test_benchmark_compares_files_but_not_with_an_old_suite(tmp_path):
    def report(name, median, **more):
        row = {
            "name": "insert",
            "unit": "ms",
            "median": median,
            "p95": median,
            "samples": [median] * 5,
        }
        (tmp_path / name).write_text(json.dumps({"results": [row], **more}))
        return str(tmp_path / name)

    files = report("a.json", 100), report("b.json", 115)
    assert call("benchmark", "--compare", *files).code == 0
    assert call("benchmark", "--compare", *files, "--threshold", "10%").code == 1
    assert call("benchmark", "--compare", report("old.json", 1, suite="ledger"), files[1]).code == 2
