"""The examples in the docstrings of the Python API work, and every public function has one."""

import doctest
import inspect
import shutil
import sys

import pytest

import quorumlab
from quorumlab.flows.python import api
from tests.support.docs.pages import ROOT

QUICK = ("executor=inline", "tracking=off", "output.plots=false", "isolation=none")


@pytest.fixture
def project(tmp_path, monkeypatch):
    def quickly(overrides, model, *rest):
        return arguments([*overrides, *(QUICK if model else QUICK[:-1])], model, *rest)

    arguments = api.Arguments
    shutil.copy(ROOT / "docs/examples/shop.py", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(api, "Arguments", quickly)
    yield tmp_path
    sys.modules.pop("shop", None)


def test_every_public_function_has_an_example_that_works(project):
    public = {name: getattr(quorumlab, name) for name in ["run", *quorumlab.__all__]}
    members = {k: v for c in quorumlab.Results.__mro__ for k, v in vars(c).items() if k[0] != "_"}
    runner, report = doctest.DocTestRunner(optionflags=doctest.ELLIPSIS), []
    for name, each in (public | members).items():
        if inspect.isfunction(each) or isinstance(each, property):
            test = doctest.DocTestParser().get_doctest(each.__doc__, public, name, None, 0)
            assert test.examples or isinstance(each, property), name
            runner.run(test, out=report.append)
    assert not runner.failures, "".join(report)
    assert "Three tills are enough" in (project / "tills.svg").read_text()

    from shop import shop

    done = quorumlab.load("tills")
    as_text = quorumlab.run(
        "-m", "parameters.tills=1,2,3", "experiment.replicates=10", model="shop.py:shop", quiet=True
    )
    assert list(as_text.runs["run_id"]) == list(done.runs["run_id"])
    for record in done._results.all_runs.each():
        by_hand = shop(tills=record.point.values["parameters.tills"], seed=record.details["seed"])
        assert record.metrics["wait"] == by_hand["wait"]
