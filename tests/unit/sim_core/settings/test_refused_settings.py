"""Settings that contradict each other are refused, with words that say what to change."""

import re

import pytest
import yaml

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.settings.experiment import ExperimentConfig, validated
from quorumlab.sim_core.settings.metric_settings import MetricConfig

REFUSALS = {
    "calibrate: {noise: {kind: poisson, sd: 1}}": "sd belongs to kind normal, not to poisson",
    "calibrate: {noise: {kind: normal, sd: {distribution: normal, mean: 1, sd: 1}}}": "give it a lower bound",
    "calibrate: {factors: {a: [1, 2]}}": "calibrate.factors needs data to fit",
    "calibrate: {data: cases.csv}": "name the settings to fit",
    "design: {kind: list, factors: {a: [1, 2], b: [1, 2, 3]}}": "lists of the same length",
    "design: {kind: list, factors: {a: {low: 0, high: 1}}}": "Ranges are not allowed",
    "design: {kind: morris, samples: 1, factors: {a: [1, 2]}}": "design=morris needs at least 2 samples",
    "design: {kind: grid, factors: {a: []}}": "the list of values is empty",
    "design: {kind: grid, factors: {a: {low: 0.5, high: 3, integer: true}}}": "low=0.5 and high=3 must both be whole numbers",
    "comparison: {tradeoff: {cost: a, effect: 'a:higher'}}": "cost and effect are the same metric",
    "experiment: {until: {best: 'a:lower', within: 1, relative: 0.1}}": "set either the keys `best` and `within`, or",
    "experiment: {until: {maximum: 10}}": "the stopping rule has no goal",
    "experiment: {replicates: 9, until: {metrics: [a], relative: 0.1, maximum: 8}}": "replicates=9 is above until.maximum=8",
    "experiment: {until: {metrics: [a], relative: 0.1, minimum: 9, maximum: 8}}": "until.minimum=9 is above until.maximum=8",
    "executor: {kind: slurm, jobs: 2, address: 'localhost:6379'}": "Leave out executor.address",
    'figures: {"two\\nlines": {y: a}}': "the name of a figure must be one line",
    "figures: {f: {kind: shares, color: a}}": "kind: shares does not support color",
    "figures: {f: {kind: box, y: [a, b]}}": "kind: box draws one y",
    "figures: {f: {kind: ecdf, estimator: median}}": "kind: ecdf has no estimator",
    "figures: {f: {kind: heatmap, errorbar: sd}}": "kind: heatmap has no room for an errorbar",
    "figures: {f: {kind: runs, estimator: sd}}": "do not belong on the axis of estimator: sd",
    "outcomes: {peak: '`max(ill` + 1'}": "cannot read 'max(ill'",
    "outcomes: {twice: 2 * peak, peak: max(ill)}": "twice uses peak. Put peak before twice",
    "uncertainty: {seeds: 3}": "Without draws, use experiment.replicates",
}


@pytest.mark.parametrize(("study", "words"), REFUSALS.items())
def test_contradictory_settings_are_refused(study, words):
    with pytest.raises(ConfigurationError, match=re.escape(words)):
        validated(ExperimentConfig, {"model": "network"} | yaml.safe_load(study))


@pytest.mark.parametrize("phrase", ["customers wait", "{} wait {} minutes"])
def test_phrase_needs_one_place_for_the_number(phrase):
    with pytest.raises(ConfigurationError, match=r"expected one \{\} for the number"):
        validated(MetricConfig, {"phrase": phrase})
