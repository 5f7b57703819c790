"""`quorumlab compare` refuses a table that it cannot read, and says what to change."""

import zipfile
from pathlib import Path

import pytest

from tests.support.commands.inline import call

PLAIN = "rule,seed,y|a,1,1|a,2,2|b,1,3|b,2,5"
ROLES = "--point rule --seed seed --metric y"
DRAWN = "r1,a,0,0,h1,1|r2,a,1,1,h2,2|r3,b,0,,h3,3|r4,b,1,,h4,5"
REFUSALS = [
    (PLAIN, "--sheet runs", "it is not a workbook. Leave out --sheet"),
    ('[{"rule": "a", "y": 1},', "", "it is not valid JSON"),
    ("[" * 60 + "]" * 60, "", "it is nested more than 50 deep"),
    ("[run number],1,2|food,3,5|[steps],1,1||[all run data],ants,ants|,4,|,5,", "", "run 2 has no values"),
    ("run,type,module,name,attrname,attrvalue|r1,itervar,,,load,1|r2,itervar,,,load,2", "", "OMNeT++ has no scalars"),
    ("rule,seed,status,y|a,,failed,1|b,,failed,2", ROLES, "no run has values for --point rule --seed seed"),
    ("number,state,value,params_a,params_b,params_c,params_d|0,COMPLETE,1,1,2,3,4|1,COMPLETE,2,5,6,7,8", "", "no two runs have the same settings"),
    ("seed,old,new|1,1,2|2,2,4", "--columns old,new --point seed", "pass no --point and at most one --metric"),
    ("rule,seed,t,y|a,1,0,1|a,1,,2|b,1,0,3|b,1,1,4", f"{ROLES} --step t", "column 't' has no value in row 2"),
    ("rule,seed,t,y|a,1,0,1|a,1,1,2|a,1,1,7|b,1,0,3|b,1,1,4", f"{ROLES} --step t", "data rows 2 and 3 have the same rule, seed, t. They differ in: y."),
    ("rule,seed,run,y|a,1,1,1|a,1,2,2|b,1,3,3|b,2,4,5", f"{ROLES} --run run", "data rows 1 and 2 both belong to point a with the same seed. They differ in: run, y."),
    (f"run_id,label,replicate,draw,ledger_head,y|{DRAWN}", "", "needs a number in the column 'draw' of every row"),
    (f"run_id,label,seed,draw,ledger_head,y|{DRAWN}", "--point label --metric y", "needs a number in the column 'replicate'"),
]  # fmt: skip


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved(text, name="runs.csv"):
    Path(name).write_text(text.replace("|", "\n"))
    return name


def refusal(*arguments):
    done = call("compare", *arguments, columns=1000)
    assert (done.code, done.out) == (2, "")
    return done.err


@pytest.mark.parametrize(("text", "options", "words"), REFUSALS)
def test_unreadable_table_is_refused(text, options, words):
    assert words in refusal(saved(text), *options.split())


def test_empty_column_of_draws_leaves_plain_replicates():
    rows = DRAWN.replace(",0,h1", ",,h1").replace(",1,h2", ",,h2")
    done = call("compare", saved(f"run_id,label,replicate,draw,ledger_head,y|{rows}"))
    assert (done.code, "draws" in done.out) == (0, False), done


def test_files_with_different_columns_are_not_joined():
    said = refusal(saved(PLAIN), saved("town,size|x,1|y,2", "towns.csv"))
    assert "runs.csv and towns.csv have different columns (rule, seed, y; town, size)" in said


def test_workbook_with_two_tables_needs_a_sheet():
    names = ("monday", "tuesday")
    cells = "".join(f'<row r="{n}"><c r="A{n}"><v>{n}</v></c></row>' for n in (1, 2, 3))
    sheets = "".join(f'<sheet name="{name}" r:id="{name}"/>' for name in names)
    kind = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
    links = "".join(
        f'<Relationship Id="{name}" Type="{kind}/worksheet" Target="worksheets/{name}.xml"/>'
        for name in names
    )
    parts = {
        "_rels/.rels": f'<Relationships><Relationship Id="book" Type="{kind}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        "xl/workbook.xml": f'<workbook xmlns:r="{kind}"><sheets>{sheets}</sheets></workbook>',
        "xl/_rels/workbook.xml.rels": f"<Relationships>{links}</Relationships>",
    }
    for name in names:
        parts[f"xl/worksheets/{name}.xml"] = (
            f"<worksheet><sheetData>{cells}</sheetData></worksheet>"
        )
    with zipfile.ZipFile("runs.xlsx", "w") as book:
        for name, text in parts.items():
            book.writestr(name, text)
    assert "Pass --sheet with one of: monday, tuesday" in refusal("runs.xlsx")
