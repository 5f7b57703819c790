"""Mesa models that record much, and a comparison of our tables with Mesa's, cell by cell."""

import json
import subprocess
import sys
from collections import defaultdict

from tests.support.own_models import collected_by_hand
from tests.support.own_models.collected_by_hand import rows_of
from tests.support.services.refusing_proxy import proxy_variables

OF_THE_RUN = ["run_id", "label", "replicate", "model_seed"]
EXAMPLES = {
    "advanced.epstein_civil_violence.model:EpsteinCivilViolence": {"width": 8, "height": 8},
    "advanced.pd_grid.model:PdGrid": {"width": 6, "height": 6},
    "advanced.sugarscape_g1mt.model:SugarscapeG1mt": {"initial_population": 60},
    "advanced.wolf_sheep.model:WolfSheep": {},
    "advanced.alliance_formation.model:MultiLevelAllianceModel": {"n": 10},
    "basic.boid_flockers.model:BoidFlockers": {},
    "basic.boltzmann_wealth_model.model:BoltzmannWealth": {},
    "basic.conways_game_of_life.model:ConwaysGameOfLife": {"width": 6, "height": 6},
    "basic.schelling.model:Schelling": {},
    "basic.virus_on_network.model:VirusOnNetwork": {},
}
TOWN = """
import mesa, numpy

class Person(mesa.Agent):
    def __init__(self, model):
        super().__init__(model)
        self.cash, self.age, self.side = 100, 0, ("east", "west")[self.unique_id % 2]

class Owner(Person):
    houses = 1

class Town(mesa.Model):
    def __init__(self, rent=1, people=4, rng=None):
        super().__init__(rng=rng)
        self.rent, self.land = rent, numpy.zeros((2, 3))
        Owner.create_agents(self, 2), Person.create_agents(self, people)
        self.datacollector = mesa.DataCollector(
            {
                "total": lambda m: sum(m.agents.get("cash")),
                "land": lambda m: m.land.copy(),
                "phase": lambda m: "late" if m.steps > 2 else "early",
                "ages": lambda m: m.agents.get("age"),
            },
            {"cash": "cash", "side": "side"},
            {Owner: {"houses": "houses"}},
            {"moves": ["who", "side", "km"]},
        )
        self.datacollector.collect(self)

    def step(self):
        self.land += self.rng.random((2, 3))
        leaver = self.agents_by_type[Person][0]
        move = {"who": leaver.unique_id, "side": leaver.side, "km": self.rng.random()}
        self.datacollector.add_table_row("moves", move)
        leaver.remove(), Person(self)
        for each in self.agents:
            each.age += 1
            each.cash += self.rent * int(self.rng.integers(1, 4)) * (1 if each.side == "east" else -1)
        self.datacollector.collect(self)
"""
"""Its agents have two types, and come and go. A rent that is no whole number changes a column's type."""


def by_hand(runs, python=sys.executable, folder=None):
    """Return the tables of runs, each given as model, parameters, seed and steps."""
    command = [python, "-P", collected_by_hand.__file__, json.dumps(runs)]
    done = subprocess.run(
        command,
        env={"PYTHONHASHSEED": "0"} | proxy_variables(),
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def cells_of_agents(rows):
    """Return the cells that have a value, by step and agent."""
    cells = defaultdict(dict)
    for row in map(dict, rows):
        key = row.pop("Step"), row.pop("AgentID")
        cells[key] |= {name: value for name, value in row.items() if value is not None}
    return cells


def assert_as_collected(results, expected):
    """Compare the tables of each run with those by hand, and return the number of cells."""
    n_cells = 0
    for run, tables in zip(results.runs["run_id"], expected, strict=True):
        stored = {name for name in results.files(run) if name.startswith("tables/")}
        assert stored - {"tables/final_agents.parquet"} == {
            f"tables/{name}.parquet" for name in tables
        }
        for name, rows in tables.items():
            own = results.table(name).loc[lambda table, run=run: table["run_id"] == run]
            keys = list(own.filter(like="parameters."))
            plain = [key.removeprefix("parameters.") for key in keys]
            own = own.drop(columns=[*OF_THE_RUN, *keys, *plain])
            n_cells += own.size
            if name == "agents":
                own = own.drop(columns="agent_type")
                own = own.rename(columns=lambda column: column.removeprefix("metrics."))
                found = rows_of(own.rename(columns={"step": "Step", "agent": "AgentID"}))
                wanted = cells_of_agents(row for frame in rows for row in frame)
                assert (len(found), cells_of_agents(found)) == (len(wanted), wanted)
            else:
                assert rows_of(own.drop(columns=["step"] * (name == "model"))) == rows
    return n_cells
