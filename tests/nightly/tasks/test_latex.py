"""The tables and methods of a report compile, whatever the labels contain."""

import shutil
import string
import subprocess

import pytest

from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.answers.of_points import NOT_COMPARED
from quorumlab.sim_core.answers.tables import ReportTable, TableColumn
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.text.latex import ACCENTS, SIGNS
from quorumlab.tasks.report.methods import Methods
from quorumlab.tasks.report.page import ReportData
from quorumlab.tasks.report.paper import write_paper
from quorumlab.tasks.report.references import REFERENCES

TEXTS = [
    *string.punctuation,
    *SIGNS,
    *(f"a{accent}" for accent in ACCENTS),
    *map(chr, range(0xA1, 0x400, 3)),
    r"\input{x}",
    "北京 🙂\n\n^^M",
]


@pytest.mark.skipif(not shutil.which("pdflatex"), reason="needs pdflatex")
def test_paper_compiles(tmp_path):
    tables = [ReportTable(text, [TableColumn(text, [text] * 2)] * 2) for text in TEXTS]
    methods = Methods(" ".join(TEXTS), [*REFERENCES.values(), "[x"])
    subject = ReportData(
        "t", [], [], Runs.of(()), Findings(NOT_COMPARED, tables=lambda _: tables), methods
    )
    write_paper(subject, "a\nb", tmp_path)
    main = r"\documentclass{article}\begin{document}\input{methods}\input{tables}\end{document}"
    (tmp_path / "main.tex").write_text(main)
    command = ["pdflatex", "-halt-on-error", "-interaction=nonstopmode", "main.tex"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 0, done.stdout[-2000:]
