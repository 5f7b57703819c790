"""Models of installed packages: their version, and mistakes that show when they are loaded."""

import sys

import pytest

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.model_interface.model import _version_of_package

SOURCE = """
from quorumlab import Model
from quorumlab.capabilities import Sizing

class Mine({bases}):
    {line}

    def start(self, settings, replicates, options):
        return {value}  # {comment}

MODEL = Mine()
"""


@pytest.fixture
def install(tmp_path, monkeypatch):
    about = tmp_path / "mine-1.0.dist-info"
    about.mkdir()
    (about / "METADATA").write_text("Name: mine\nVersion: 1.0\nRequires-Dist: helper\n")
    (about / "entry_points.txt").write_text("[quorumlab.models]\nmine = my_model:MODEL\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def forget():
        registry.loaded.pop("mine", None)
        sys.modules.pop("my_model", None)
        _version_of_package.cache_clear()

    def load(bases="Model", line="name = 'mine'", value=1, comment=""):
        forget()
        text = SOURCE.format(bases=bases, line=line, value=value, comment=comment)
        (tmp_path / "my_model.py").write_text(text)
        return registry.load_model("mine")

    yield load
    forget()


def test_version_changes_with_the_code_but_not_with_a_comment(install):
    first = install().version()
    assert install(comment="why").version() == first
    assert install(value=2).version() != first


def test_version_changes_with_a_library_whatever_the_model_is_called(install, tmp_path):
    (about := tmp_path / "helper-1.dist-info").mkdir()
    versions = set()
    for number in (1, 2):
        (about / "METADATA").write_text(f"Name: helper\nVersion: {number}\n")
        versions.add(install(line="name = 'My model'").version())
    assert len(versions) == 2


def test_method_of_a_capability_needs_its_base_class(install):
    line = "name, size = 'mine', lambda self, settings: 7"
    with pytest.raises(ConfigurationError, match=r"`size`.*quorumlab\.capabilities\.Sizing"):
        install(line=line)
    assert install("Model, Sizing", line).together(None) == 714


@pytest.mark.parametrize(
    ("bases", "line", "message"),
    [
        ("object", "name = 'mine'", "is not a Model"),
        ("Model", "pass", 'name = "mine"'),
        ("Model", "name, settings = 'mine', dict", "subclass of quorumlab.ModelSettings"),
        ("Model", "name, metrics = 'mine', {'x': 'lower'}", "a Metric for each"),
        ("Model, Sizing", "name, size = 'mine', 50", "hides a method"),
    ],
)
def test_incomplete_model_is_refused(install, bases, line, message):
    with pytest.raises(ConfigurationError, match=message):
        install(bases, line)
