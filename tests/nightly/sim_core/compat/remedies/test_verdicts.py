"""Tables that `compare` of 0.2.0 read differently."""

import re

from tests.nightly.sim_core.compat.remedies.commands import today
from tests.support.commands.projects import write


def test_command_for_a_reading_compares_runs_instead_of_their_rows(v020):
    rows = [
        f"{policy},{batch},{wait + customer / 100}"
        for policy, waits in (("old", (5, 9, 7)), ("new", (8, 4, 6)))
        for batch, wait in enumerate(waits)
        for customer in range(40)
    ]
    write({"t.csv": "\n".join(["policy,batch,wait", *rows])})
    assert "new is lower" in v020("compare t.csv")
    said = today("compare t.csv", code=2)
    command = re.search(r"batch identifies the runs:\s+quorumlab (.*)", said)[1]
    margin = 2.776 * 2 * (2 / 3) ** 0.5  # Student's t for three runs each, whose sd is 2
    assert f"wait is inconclusive: -1.0 ± {margin:.1f}" in today(command)


def test_setting_is_compared_if_it_is_named(v020):
    rows = [
        f"{policy},{beds},{seed},{seed**2 / beds}"
        for policy, beds in (("old", 10), ("new", 13))
        for seed in range(8)
    ]
    write({"t.csv": "\n".join(["policy,beds,seed,wait", *rows])})
    command, difference = "compare t.csv --point policy --seed seed", r"beds.*\+3\b"
    assert re.search(difference, v020(command))
    assert not re.search(difference, today(command))
    assert re.search(difference, today(f"{command} --metric beds"))
