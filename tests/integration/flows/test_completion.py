"""Tab completion, through the script that bash runs."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = """
eval "$(quorumlab -sc install=bash)"
complete -p quorumlab > /dev/null || exit 1
for COMP_LINE in "$@"; do
    typed=($COMP_LINE)
    COMP_CWORD=$((${#typed[@]} - 1))
    hydra_bash_completion
    echo "${COMPREPLY[*]}"
done
"""
EXPECTED = {
    "quorumlab comp": "compare",
    "quorumlab compare x --base": "--baseline",
    "quorumlab run +study=quicks": "+study=quickstart",
    "quorumlab run -m topology=ring,lattice detector=mah": "detector=mahalanobis",
    "quorumlab run adversary=colluder adversary.sha": "adversary.share=",
}


@pytest.mark.nightly
def test_commands_options_choices_and_keys_are_completed(tmp_path: Path) -> None:
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "QUORUMLAB_WORKSPACE": str(tmp_path)}
    command = ["bash", "-c", SCRIPT, "bash", *EXPECTED]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert (done.stdout.splitlines(), done.stderr) == (list(EXPECTED.values()), "")
