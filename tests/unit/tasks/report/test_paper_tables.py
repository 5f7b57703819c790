"""Tables for a paper fit its pages."""

from quorumlab.sim_core.answers.tables import ReportTable, TableColumn
from quorumlab.tasks.report.paper import in_parts


def test_large_table_is_split_and_keeps_every_cell():
    heads = [f"metric_number_{k}" for k in range(12)]
    names = TableColumn("point", range(50), "p{}".format)
    columns = [TableColumn(head, range(50), f"{{}} {head}".format) for head in heads]
    parts = list(in_parts(ReportTable("Means", [names, *columns])))
    cells = [
        (name, head, cell)
        for part in parts
        for name, *row in part.cells
        for head, cell in zip(part.heads[1:], row, strict=True)
    ]
    assert sorted(cells) == sorted((f"p{k}", h, f"{k} {h}") for k in range(50) for h in heads)
    assert {(len(part.heads), part.n_rows) for part in parts} == {(4, 40), (4, 10)}
