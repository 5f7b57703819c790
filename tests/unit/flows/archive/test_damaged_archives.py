"""ZIP files that are not whole archives are refused before anything is unpacked."""

import json
import zipfile

import pytest

from quorumlab import UserError
from quorumlab.flows.archive.container import pack
from quorumlab.flows.archive.environment import pins_in
from quorumlab.sim_core.errors import FileWriteError
from tests.support.commands.inline import call

MANIFEST = json.dumps({"format": 1, "quorumlab": "0.8.0", "created": "", "experiments": ["a"]})
LISTS = {"archive.json": MANIFEST, "SHA256SUMS": ""}


@pytest.mark.parametrize(
    ("files", "words"),
    [
        ({"model.py": ""}, "it lacks archive.json or SHA256SUMS"),
        (LISTS | {"archive.json": "{}"}, "archive.json does not have the expected format"),
        (LISTS, "'project/workspace/ledger.db' is missing"),
        (LISTS | {"project/a": "", "project/a/b": ""}, "'project/a' is both a file and a folder"),
        (LISTS | {"project/\u00e9": "", "project/e\u0301": ""}, "twice"),
    ],
)
def test_damaged_archive_is_refused(files, words, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with zipfile.ZipFile("a.zip", "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    done = call("reproduce", "a.zip", "new", "--no-run", columns=2000)
    assert done.code != 0
    assert words in done.err
    assert [path.name for path in tmp_path.iterdir()] == ["a.zip"]


@pytest.mark.parametrize("line", ["numpy", "numpy>=2", "-e .", "./wheels/a.whl"])
def test_only_pinned_libraries_are_installed(line, tmp_path):
    requirements = tmp_path / "requirements.txt"
    requirements.write_text(f"# libraries\nmesa==3.0.0\n{line}\n")
    with pytest.raises(UserError) as refused:
        pins_in(requirements)
    assert f"has {line!r}, which is not NAME==VERSION" in str(refused.value)


def test_archive_that_cannot_be_written_is_named(tmp_path):
    (tmp_path / "file").touch()
    with pytest.raises(FileWriteError, match=r"a\.zip"):
        pack(tmp_path, tmp_path / "file" / "a.zip")
