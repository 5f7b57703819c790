"""A table is cut by its values, and formatted last."""

from quorumlab.sim_core.answers.tables import ReportTable, TableColumn


def test_rows_keep_their_points_and_styles():
    columns = [TableColumn("point", "abc"), TableColumn("y", [0.25, 1.0, 2.0], "{:.1f}".format)]
    table = ReportTable("", columns, styles=["good", "", "bad"], points="abc").with_rows([2, 0])
    assert table.columns[1].values == [2.0, 0.25]
    assert table.cells == [("c", "2.0"), ("a", "0.2")]
    assert (table.styles, table.points) == (["bad", "good"], ["c", "a"])


def test_thinned_map_has_the_means_of_its_cells():
    means = [[10 * row + column for column in range(7)] for row in range(6)]
    columns = [TableColumn(str(k), [row[k] for row in means]) for k in range(7)]
    part = ReportTable("Map", [TableColumn("a", range(6)), *columns], means=means).thinned(2, 2)
    assert part.title == "Map (2 of 6 rows, 2 of 7 columns)"
    assert part.cells == [("0", "0", "6"), ("5", "50", "56")]
    assert part.means == [[0, 6], [50, 56]]


def test_turned_table_keeps_the_format_of_each_metric():
    metrics = [TableColumn("y", [1, 2], "{:.1f}".format), TableColumn("z", [3, 4], "{} s".format)]
    table = ReportTable("", [TableColumn("point", "ab"), *metrics], columns_are="metric").turned()
    assert table.heads == ["metric", "a", "b"]
    assert table.cells == [("y", "1.0", "2.0"), ("z", "3 s", "4 s")]
