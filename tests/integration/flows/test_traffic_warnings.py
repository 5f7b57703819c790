"""What the traffic reader changes is said beside the results."""

from tests.support.commands.inline import run_inline


def test_replaced_values_are_a_warning(tmp_path):
    rows = [f"{'?' if k % 7 == 3 else k / 100},{k % 9},normal" for k in range(140)]
    (file := tmp_path / "flows.csv").write_text("\n".join(["dur,size,label", *rows]))
    traffic = ("traffic=table", f"traffic.path={file}", "traffic.missing=zero")
    outcome = run_inline(
        tmp_path, *traffic, "simulation={nodes: 6, steps: 2}", "experiment.replicates=2"
    )
    assert "traffic: 20 of 140 values of dur are not numbers and became 0" in map(
        str, outcome.results.warnings
    )
