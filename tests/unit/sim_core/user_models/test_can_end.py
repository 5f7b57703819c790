"""Which code counts as a way for a model to end itself."""

import importlib.util
import sys

import pytest

from quorumlab.sim_core.user_models.model_process.calling import own_end


def method(line, owner="Model"):
    return f"class {owner}:\n    def step(self):\n        {line}\n"


PLAIN = method("pass")
ENDING = [
    method("self.running = self.day < 365"),
    method("self.running &= self.day < 365"),
    method("self.day, self.running = 1, False"),
    method("setattr(self, 'running', False)"),
    "class Model:\n    running = property(lambda self: self.day < 365)",
    method("self.running = False", "Base") + "class Model(Base): pass",
    method("self.model.running = False", "Agent") + PLAIN,
    PLAIN + "def finish(world):\n    world.running = False",
]
ENDLESS = [
    PLAIN,
    method("self.running = True"),
    method("self.running: bool = True"),
    method("self.day, self.running = 0, True"),
    method("while self.running: print('running')"),
    method("self.running = False", "Machine") + PLAIN,
    PLAIN + 'if __name__ == "__main__":\n    Model().running = False',
]


@pytest.mark.parametrize("code", [*ENDING, *ENDLESS])
def test_only_code_that_can_clear_the_models_flag_counts(code, tmp_path, monkeypatch):
    (tmp_path / "ending.py").write_text(code)
    spec = importlib.util.spec_from_file_location("ending", tmp_path / "ending.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    monkeypatch.setitem(sys.modules, "ending", module)
    monkeypatch.setattr(own_end, "is_own_file", lambda _: False)  # as if it were installed
    assert own_end.can_end_itself(module.Model) == (code in ENDING)


@pytest.mark.parametrize("is_loaded", [False, True])
@pytest.mark.parametrize("line", ["import {}.stop", "from {} import stop"])
@pytest.mark.parametrize("package", ["helpers", "quorumlab"])
def test_a_clone_of_quorumlab_is_no_part_of_the_model(
    package, line, is_loaded, tmp_path, monkeypatch
):
    model, stop = tmp_path / "ending.py", tmp_path / package / "stop.py"
    model.write_text(method(line.format(package)))
    stop.parent.mkdir()
    stop.write_text("def finish(world):\n    world.running = False")
    loaded = {"ending": str(model)} | ({f"{package}.stop": str(stop)} if is_loaded else {})
    monkeypatch.setattr(own_end, "loaded_files", lambda: loaded)
    monkeypatch.syspath_prepend(tmp_path)
    found = own_end.can_end_itself(type("Model", (), {"__module__": "ending"}))
    assert found == (package == "helpers")
