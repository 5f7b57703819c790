"""Archives of 0.3.0: what they should not hold, and what they lack."""

import re
import subprocess
import sys
import zipfile
from pathlib import Path

from tests.nightly.sim_core.compat.remedies.commands import today
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT

PRIVATE = {
    "patients.csv": "id,diagnosis\n1,madeup00\n",
    "kaggle.json": '{"username": "test", "key": "madeup00madeup00madeup00madeup00"}',
    "_netrc": "machine data.example.org login test password madeup00madeup",
}


def checked():
    """Return the lines that each command of the page prints for `study.zip`."""
    page = (ROOT / "docs/releases/0.4.0.md").read_text()
    section = page.partition("# Archives that you have shared")[2].partition("\n#")[0]
    commands = re.findall(r"(?m)^\d\. .*`(.+)`\.$", section)
    shell = [command.replace("python", sys.executable) for command in commands]
    done = [subprocess.run(each, shell=True, stdout=subprocess.PIPE, text=True) for each in shell]
    assert [each.returncode for each in done[:2]] == [0, 0]
    return [each.stdout.splitlines() for each in done[1:]]


def holders(text):
    with zipfile.ZipFile("study.zip") as archive:
        return [name for name in archive.namelist() if text in archive.read(name)]


def test_private_files_are_found_and_a_new_archive_has_none(v030):
    write({"m.py": "def f(seed=0): return {'wait': seed % 7}", **PRIVATE})
    v030("run --model m.py:f experiment.replicates=2")
    Path("patients.csv").unlink()
    v030("archive old study.zip")
    listed, naming = checked()
    assert {Path(file).name for file in listed} == {"m.py", *PRIVATE}
    assert naming
    copies = [name for name in holders(b"madeup00") if "project/workspace/versions/files/" in name]
    assert len(copies) == len(PRIVATE)

    subprocess.run(["rm", "-r", "checked", "study.zip"], check=True)
    today("archive old study.zip")
    assert checked() == [["checked/project/m.py"], []]
    assert holders(b"madeup00") == []
    assert "identical: all 2 repeated runs" in today("reproduce study.zip ../again --yes")


def test_new_archive_pins_the_packages_of_conda_and_of_extras(v030, tmp_path):
    def pins(file):
        lines = zipfile.Path(Path(file), "requirements.txt").read_text().splitlines()
        return {line.partition("==")[0] for line in lines if not line.startswith("#")}

    needs = {"solver": [], "maps": ["client[http2]"], "client": ["h2; extra == 'http2'"], "h2": []}
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    (site,) = tmp_path.glob("env/lib/*/site-packages")
    for name, others in needs.items():
        lines = [f"Name: {name}", "Version: 1.0", *(f"Requires-Dist: {each}" for each in others)]
        record = site / f"{name}-1.0.dist-info"
        write({record / "METADATA": "\n".join(lines), record / "RECORD": f"{name}.py,,"})
        write({site / f"{name}.py": ""})
    record = site / "solver-1.0.dist-info"
    write({record / "direct_url.json": "{}", record / "INSTALLER": "conda"})
    write({"m.py": "import maps, solver\ndef f(): return 1"})
    v030(f"run --model m.py:f --python {tmp_path}/env/bin/python experiment.replicates=1")
    v030("archive old ../old.zip")
    assert pins("../old.zip") == {"maps", "client"}
    today("archive old ../new.zip")
    assert pins("../new.zip") == set(needs)
