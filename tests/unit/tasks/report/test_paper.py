"""Tables for a paper."""

from quorumlab.sim_core.answers.tables import ReportTable, TableColumn
from quorumlab.tasks.report.paper import table_in_latex, table_in_markdown

TABLE = ReportTable(
    "50 % of x_1", [TableColumn("point", ["[a|b] $"]), TableColumn("a & b", ["1 ± 2"])]
)


def test_latex_has_a_cell_for_each_text():
    lines = table_in_latex(TABLE).splitlines()
    assert lines[1] == r"\caption{50 \% of x\_1}"
    assert lines[4:7] == [r"point & a \& b \\", r"\hline", r"{[}a$|$b{]} \$ & 1 $\pm$ 2 \\"]


def test_markdown_has_a_cell_for_each_text():
    assert table_in_markdown(TABLE).splitlines()[-1] == r"| \[a\|b\] \$ | 1 ± 2 |"
