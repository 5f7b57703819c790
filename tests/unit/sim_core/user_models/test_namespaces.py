"""What a run has assigned to a known library is undone, wherever it stands among thousands of names."""

import sys
from types import ModuleType

from quorumlab.sim_core.model_process.known.namespaces import GROUP_SIZE, Namespaces


def test_each_table_is_restored_whichever_group_it_is_in(monkeypatch):
    library = ModuleType("library")
    tables = [[number] for number in range(3 * GROUP_SIZE)]
    vars(library).update({f"table{number}": table for number, table in enumerate(tables)})
    monkeypatch.setitem(sys.modules, "library", library)
    namespaces = Namespaces()
    namespaces.add("library")
    namespaces.restore()
    for number, table in enumerate(tables):
        table[0] = float(number)  # equal to what was there
        namespaces.restore()
        assert repr(table) == f"[{number}]"
