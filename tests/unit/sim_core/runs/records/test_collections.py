"""Steps and types of a collector's rows, in models that treat it in their own way."""

import mesa

from quorumlab.sim_core.model_process.reading.agent_tables import tables_of
from quorumlab.sim_core.model_process.reading.collections_log import NOTES, catch_up


class Wolf(mesa.Agent):
    pass


def collect(collector, model):
    collector.collect(model)
    catch_up(collector, model)


def columns(collector, model, table):
    return dict(tables_of(model, {"": collector}, {}, 1))[table].columns


def test_filtered_records_keep_the_types_of_dead_agents():
    model, collector = mesa.Model(), mesa.DataCollector(agent_reporters={"n": "unique_id"})
    _, wolf = mesa.Agent(model), Wolf(model)
    collect(collector, model)
    del collector._agent_records[0][0]
    wolf.remove()
    assert list(columns(collector, model, "agents")["agent_type"]) == ["Wolf"]


def test_collections_are_counted_if_the_clock_stands_still():
    model, collector = mesa.Model(), mesa.DataCollector({"n": "steps"})
    for _ in range(3):
        collect(collector, model)
    assert columns(collector, model, "model")["step"] == [0, 1, 2]


def steps_after_an_old_checkpoint(period):
    model, collector = mesa.Model(), mesa.DataCollector({"n": "steps"})
    for _ in range(3):
        vars(collector).pop(NOTES, None)
        for _ in range(period):
            model.step()
        collect(collector, model)
    return columns(collector, model, "model")["step"]


def test_steps_before_a_checkpoint_without_notes_are_given_only_if_known():
    assert steps_after_an_old_checkpoint(1) == [1, 2, 3]
    assert steps_after_an_old_checkpoint(5) == [None, None, 15]
