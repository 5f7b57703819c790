"""Tables for a paper fit its pages."""

from quorumlab.sim_core.answers.tables import ReportTable, Row
from quorumlab.tasks.report.paper import in_parts


def test_large_table_is_split_and_keeps_every_cell():
    heads = [f"metric_number_{k}" for k in range(12)]
    rows = [Row(f"p{row}", [f"{row} {head}" for head in heads]) for row in range(50)]
    parts = list(in_parts(ReportTable("Means", ["point", *heads], rows)))
    cells = [
        (row.name, head, cell)
        for part in parts
        for row in part.rows
        for head, cell in zip(part.heads[1:], row.cells, strict=True)
    ]
    assert sorted(cells) == sorted((f"p{k}", h, f"{k} {h}") for k in range(50) for h in heads)
    assert {(len(part.heads), len(part.rows)) for part in parts} == {(4, 40), (4, 10)}
