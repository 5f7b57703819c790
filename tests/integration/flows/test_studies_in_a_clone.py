"""In a clone, a user's study lies beside the built-in ones, and is read like one of a project."""

import shutil

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.files import project_files, search_path
from quorumlab.flows.config.files.search_path import CONF


def test_each_listed_built_in_study_exists():
    assert {*project_files.BUILT_IN_STUDIES} <= {path.stem for path in CONF.glob("study/*.yaml")}


@pytest.mark.parametrize("header", ["", "# @package _global_\n"])
def test_study_may_name_its_model_and_have_a_formula_in_a_title(header, tmp_path, monkeypatch):
    conf = shutil.copytree(CONF, tmp_path / "package/conf")
    study = "model: m.py:run\ntitles: {rate: '${\\beta}$'}\n"
    (conf / "study/mine.yaml").write_text(header + study)
    (tmp_path / "m.py").write_text("def run(rate=1): return rate")
    for module in (project_files, search_path):
        monkeypatch.setattr(module, "CONF", conf)
    monkeypatch.chdir(tmp_path)
    config, _ = compose_experiment(["+study=mine"])
    assert (config.program.endswith("m.py:run"), config.titles) == (True, {"rate": "${\\beta}$"})
