"""An archive pins what the libraries of its model need, however they were installed."""

import subprocess
import sys
import zipfile
from pathlib import Path

from tests.support.commands.inline import call
from tests.support.commands.projects import ran, write

PACKAGES = {
    "of_conda": ["some-extra-types", "client[http2]>=1", "unused; extra == 'docs'"],
    "of_folder": [],
    "some_extra_types": [],
    "client": ["h2; extra == 'http2'", "unused; python_version < '3'"],
    "h2": [],
    "unused": [],
}


def test_packages_of_conda_and_extras_are_pinned_and_others_get_a_warning(tmp_path, monkeypatch):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    (site,) = tmp_path.glob("env/lib/*/site-packages")
    for name, needs in PACKAGES.items():
        record = site / f"{name}-1.0.dist-info"
        lines = [f"Name: {name}", "Version: 1.0", *(f"Requires-Dist: {line}" for line in needs)]
        write(
            {
                site / f"{name}.py": "",
                record / "METADATA": "\n".join(lines),
                record / "RECORD": f"{name}.py,,",
            }
        )
        if name.startswith("of_"):
            write(
                {record / "direct_url.json": "{}", record / "INSTALLER": name.removeprefix("of_")}
            )
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    write({"m.py": "import of_conda, of_folder\ndef f(): return 1"})
    ran("--model", "m.py:f", "--python", str(tmp_path / "env/bin/python"), name="e")
    done = call("archive", "e", "e.zip", columns=400)
    assert "cannot install of_folder" in done.out + done.err
    lines = zipfile.Path(Path("e.zip"), "requirements.txt").read_text().splitlines()
    pins = {line.partition("==")[0] for line in lines if not line.startswith("#")}
    assert pins == {"of-conda", "some-extra-types", "client", "h2"}
