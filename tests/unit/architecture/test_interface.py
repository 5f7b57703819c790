"""The engine knows no model, and the manual teaches only the public modules."""

import ast
import re

from quorumlab import Model
from tests.support.docs.pages import README, ROOT

ENGINE = (
    "tasks",
    "sim_core/results",
    "sim_core/inference",
    "sim_core/tables",
    "sim_core/runs",
    "sim_core/ledger",
    "sim_core/text",
)
OF_MODELS = {"network", "intervention", "adversary", "detector", "traffic", "plugins"}
OF_MODELS |= {"external", "program", "frozen", "binding", "seeding", "corrections", "extendable"}
PUBLIC = {"", ".capabilities", ".mesa", ".network", ".stages"}
EXAMPLE = ROOT / "tests/integration/end_to_end/plugins/example_package/quorumlab_example"


def test_engine_names_no_key_of_a_model():
    found = [
        f"{path.relative_to(ROOT)}:{node.lineno}"
        for folder in ENGINE
        for path in (ROOT / folder).rglob("*.py")
        if not {"migrations", "earlier"} & {*path.parts}  # stored data names the models of its time
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.Constant) and str(node.value).partition(".")[0] in OF_MODELS
    ]
    assert found == []


def test_model_has_one_required_method_and_few_others():
    assert Model.__abstractmethods__ == {"start"}
    methods = {name for name, value in vars(Model).items() if callable(value)}
    assert methods == {"start", "version", "identity", "check", "notes_on", "settings"}


def test_manual_imports_only_public_modules():
    files = [
        README,
        *ROOT.glob("docs/**/*.md"),
        *ROOT.glob("docs/**/*.ipynb"),
        *EXAMPLE.glob("*.py"),
    ]
    text = "\n".join(file.read_text("utf-8") for file in files)
    assert set(re.findall(r"from quorumlab([\w.]*) import", text)) <= PUBLIC
