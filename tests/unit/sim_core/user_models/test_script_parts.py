"""A script takes its functions from several modules, and puts them into one."""

import ast
import inspect
from collections import Counter

from quorumlab.sim_core.user_models.script import assembly


def test_no_name_is_defined_in_two_modules():
    trees = [ast.parse(inspect.getsource(module)) for module in assembly.MODULES[:-5]]
    nodes = [node for tree in trees for node in tree.body]
    names = [node.name for node in nodes if isinstance(node, ast.FunctionDef | ast.ClassDef)]
    names += [node.targets[0].id for node in nodes if isinstance(node, ast.Assign)]
    assert [name for name, n in Counter(names).items() if n > 1] == []
