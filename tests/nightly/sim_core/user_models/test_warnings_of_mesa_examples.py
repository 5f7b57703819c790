"""The examples that come with Mesa get no red warning in their reports."""

import mesa.examples
import pytest

from tests.support.commands.projects import attempt


@pytest.mark.parametrize("name", mesa.examples.__all__)
def test_report_has_no_red_warning(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program = f"{getattr(mesa.examples, name).__module__}:{name}"
    settings = "simulation.steps=5", "output.tables=true", "experiment.name=e"
    done = attempt("--model", program, *settings)
    assert done.code == 0, done.out + done.err
    report = (tmp_path / "workspace/experiments/e/report.html").read_text()
    assert "before you rely on this" not in report, done.out
