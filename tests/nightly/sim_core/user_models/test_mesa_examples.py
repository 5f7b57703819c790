"""Every example that ships with Mesa, unchanged."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.own_models.mesa_examples import Example, check_example, environment_with_mesa

# Not here: alliance_formation, which gives other numbers with the same seed when Mesa calls it itself.
EXAMPLES = (
    Example("basic.boid_flockers.BoidFlockers", 3, ("population_size", 10, 20), ("vision", 5, 10)),
    Example("basic.boltzmann_wealth_model.BoltzmannWealth", 10, ("n", 20, 50), ("width", 5, 10)),
    Example("basic.conways_game_of_life.ConwaysGameOfLife", 3, ("width", 10, 20), ("height", 10, 20)),
    Example("basic.schelling.Schelling", 5, ("homophily", 0.3, 0.5), ("density", 0.6, 0.8)),
    Example("basic.virus_on_network.VirusOnNetwork", 10, ("num_nodes", 20, 50), ("recovery_chance", 0.1, 0.3)),
    Example("advanced.epstein_civil_violence.EpsteinCivilViolence", 3, ("width", 10, 20), ("legitimacy", 0.6, 0.8)),
    Example("advanced.pd_grid.PdGrid", 3, ("width", 10, 20), ("activation_order", "Random", "Sequential")),
    Example("advanced.sugarscape_g1mt.SugarscapeG1mt", 3, ("initial_population", 50, 100), ("enable_trade", True, False)),
    Example("advanced.wolf_sheep.WolfSheep", 10, ("initial_wolves", 10, 50), ("sheep_reproduce", 0.02, 0.04)),
)  # fmt: skip


@pytest.fixture(scope="module")
def python(tmp_path_factory: pytest.TempPathFactory, package_index: None) -> Path:
    return environment_with_mesa(tmp_path_factory.mktemp("mesa") / "environment")


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.model)
def test_example_is_what_mesa_makes_of_it_killed_or_not(
    example: Example, python: Path, tmp_path: Path
) -> None:
    check_example(example, python, tmp_path)
