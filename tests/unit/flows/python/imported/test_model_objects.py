"""An imported model gets the text that names it, unless runs would import something else."""

import functools
import importlib
import os
import re
import sys
from pathlib import Path

import pytest

from quorumlab.flows.python.imported.model_objects import model_text
from quorumlab.sim_core.errors import ConfigurationError

HELPER = "GAIN = 1\nSHIFT = 1\ndef far(): return 1\n"
MODEL = """
import dataclasses, enum, functools, math
import numpy as np
import aid
from aid import GAIN, far

RATE = 1
ROOT = math.sqrt(1) * 1
TABLE = {"k": [1]}
WEIGHTS = np.array([1, 0])
CALLS, CACHE, COUNTS = 0, {}, [0]

@dataclasses.dataclass
class Settings:
    size: int = 0
SETTINGS = Settings(size=1)

class Kind(enum.Enum):
    ONE = 1

class Base:
    def factor(self): return 2

class Agent(Base):
    speed = 1
    made = 0
    def __init__(self): Agent.made += 1
    def factor(self): return 1

def times(n):
    def decorate(function):
        @functools.wraps(function)
        def wrapper(): return n * function()
        return wrapper
    return decorate

@times(1)
def near(): return 1

def bump(counter): counter[0] += 1

def f(a=1, *, b=1, seen=[]):
    global CALLS
    CALLS += 1
    CACHE[a] = b
    seen.append(a)
    bump(COUNTS)
    return math.prod([1, a, b, RATE, ROOT, TABLE["k"][0], WEIGHTS[0], SETTINGS.size,
        Kind.ONE.value, Agent.speed, Agent().factor(), near(), far(), GAIN, aid.SHIFT])

@functools.lru_cache
def cached(): return f()

def careless(function): return lambda: function()

@careless
def unnamed(): return 1

fast = functools.cache(f)
"""
EDITS = ["prod([1", "(self): return 1", "near(): return 1", "far(): return 1"]
"""Edits that the functions in memory show. The others need the .pyc file."""
OF_VALUES = [
    *("a=1", "b=1", "RATE = 1", '"k": [1', "speed = 1", "GAIN = 1", "SHIFT = 1"),
    *(") * 1", "array([1", "size=1", "ONE = 1", "times(1"),
]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.delitem(sys.modules, "IPython.extensions.autoreload", raising=False)
    before = set(sys.modules)
    yield
    for name in sys.modules.keys() - before:
        if name.split(".")[0] in ("herd", "aid", "farm"):
            del sys.modules[name]


def write(name, text):
    """Write a file, always in the same second: Python then trusts a .pyc file if the size is the same."""
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text)
    os.utime(name, (1e9, 1e9))
    importlib.invalidate_caches()


def imported(text=MODEL):
    write("aid.py", HELPER)
    write("herd.py", text)
    return importlib.import_module("herd")


def after_advice(model, match):
    with pytest.raises(ConfigurationError, match=match) as refusal:
        model_text(model)
    names = {}
    exec(re.search(r"`(.*?)`", str(refusal.value))[1], names)
    assert model_text(names["f"]) == str(Path.cwd() / "herd.py:f")
    return names["f"]


def test_texts_pass_through():
    assert [*map(model_text, (None, "m.py:f", Path("a/m.py")))] == [None, "m.py:f", "a/m.py"]


@pytest.mark.parametrize("name", ["f", "Agent", "near", "cached", "unnamed", "fast"])
def test_calls_by_hand_and_comments_change_nothing(tmp_path, name):
    model = getattr(imported(), name)
    model()
    write("herd.py", "# a comment\n" + MODEL)
    assert model_text(model) == str(tmp_path / f"herd.py:{name}")


def test_package_is_named_by_its_file_and_a_library_by_its_module(tmp_path):
    write("farm/aid.py", HELPER)
    write("farm/herd.py", "from . import aid\ndef f(): return aid.GAIN")
    herd = importlib.import_module("farm.herd")
    assert model_text(herd.f) == str(tmp_path / "farm/herd.py:f")
    assert model_text(importlib.import_module("textwrap").fill) == "textwrap:fill"


@pytest.mark.parametrize(
    ("old", "has_pyc"), [*((old, False) for old in EDITS), *((old, True) for old in OF_VALUES)]
)
def test_edit_is_refused_until_the_model_is_reloaded(old, has_pyc):
    sys.dont_write_bytecode = not has_pyc
    herd = imported()
    file, text = ("aid.py", HELPER) if old in HELPER else ("herd.py", MODEL)
    write(file, text.replace(old, old[:-1] + "2"))
    assert after_advice(herd.f, file)() == 2


def test_removed_method_is_noticed():
    herd = imported()
    write("herd.py", MODEL.replace("def factor(self): return 1", ""))
    assert after_advice(herd.f, "has changed since")() == 2


def test_object_from_before_a_reload_is_refused():
    herd = imported()
    stale = herd.f
    importlib.reload(herd)
    assert after_advice(stale, "reloaded") is herd.f


def test_class_that_autoreload_has_updated_is_accepted(tmp_path):
    from IPython.extensions.autoreload import superreload

    herd = imported()
    agent = herd.Agent
    write("herd.py", MODEL.replace("(self): return 1", "(self): return 10"))
    superreload(herd)
    assert agent().factor() == 10
    assert model_text(agent) == f"{tmp_path / 'herd.py'}:Agent"


def test_what_runs_cannot_import_is_refused():
    def local(): ...

    herd = imported()
    for model, words in [
        (lambda: 1, r"a lambda \(.*test_model_objects.py, line"),
        (local, "defined inside test_what"),
        (functools.partial(herd.f, 2), "Pass f itself"),
        (herd.Agent().factor, "bound method Agent.factor"),
        (herd.Agent(), "instance of Agent"),
        (herd, "module herd"),
    ]:
        with pytest.raises(ConfigurationError, match=words):
            model_text(model)


def test_module_must_not_start_its_own_experiment():
    call = "from quorumlab.flows.python.imported.model_objects import model_text; model_text(f)"
    with pytest.raises(ConfigurationError, match="line 2 would start the experiment again"):
        imported(f"def f(): return 1\n{call}")


def test_helper_that_runs_would_take_from_elsewhere_is_refused(tmp_path, monkeypatch):
    write("other/aid.py", HELPER)
    monkeypatch.syspath_prepend(tmp_path / "other")
    with pytest.raises(ConfigurationError, match=r"other.aid\.py, but runs would import"):
        model_text(imported().f)
    Path("other/aid.py").replace("aid.py")
    del sys.modules["aid"], sys.modules["herd"]
    assert model_text(imported().f) == f"{tmp_path / 'herd.py'}:f"


def test_broken_file_is_refused():
    herd = imported()
    write("aid.py", "def (")
    with pytest.raises(ConfigurationError, match=r"aid\.py, which can no longer be read"):
        model_text(herd.f)
