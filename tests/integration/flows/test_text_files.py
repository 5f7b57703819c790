"""Users' files are UTF-8, and others are refused by name. A program's stray bytes lose no result."""

from pathlib import Path

import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write

ONE_RUN = "experiment.replicates=1"
MODEL = """
    import json

    def length(word="a"):
        return {"length": len(word)}

    def from_file():
        return {"length": len(json.loads(open("word.json", "rb").read())["word"])}
"""
FILES = {
    "conf/study/word.yaml": ("parameters:\n  word: süß\n", "m.py:length", "+study=word"),
    "conf/config.yaml": ("defaults: [quorumlab, _self_]\nparameters: {word: süß}\n", "m.py:length"),
    "word.json": ('{"word": "süß"}', "m.py:from_file", "parameter_file=word.json"),
    "words.csv": ("word\nsüß\n", "m.py:length", "design=table", "design.path=words.csv"),
}
"""A file's text, the model, and the settings that make a command read it."""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


@pytest.mark.parametrize("name", FILES)
def test_file_is_refused_until_it_is_saved_as_utf_8(name):
    text, *settings = FILES[name]
    file = Path(name)
    file.parent.mkdir(parents=True, exist_ok=True)
    for encoding in ("utf-16", "utf-16-le", "cp1252"):
        file.write_text(text, encoding)
        done = attempt("--model", *settings, ONE_RUN)
        assert done.code == 2, done.out + done.err
        assert f"{file.name}: line " in done.err
        assert "is not UTF-8 text. Save it as UTF-8" in done.err
    file.write_text(text, "utf-8-sig")
    assert ran("--model", *settings, ONE_RUN).values("length") == [3]


def test_archive_does_not_lose_the_authors_of_an_undecodable_citation():
    Path("CITATION.cff").write_text("authors: [{name: Süß}]", "cp1252")
    ran("--model", "m.py:length", ONE_RUN, name="a")
    done = call("archive", "a", "a.zip")
    assert done.code == 2, done.out + done.err
    assert "CITATION.cff: line 1 is not UTF-8 text" in done.err
    assert not Path("a.zip").exists()


@pytest.mark.parametrize("collect", [(), ("collect.file=out.txt",)])
def test_stray_bytes_of_a_program_change_no_number(collect):
    text = b"\xef\xbb\xbfrate \xe1: 1\nrate \xe2: 2\nrate \x9a: 3\n\x81\x00\ntime: 900\xb5s\n"
    write({"sim.py": f"import os\nos.write(1, {text})\nopen('out.txt', 'wb').write({text})"})
    done = ran("--model", "python sim.py", *collect, ONE_RUN)
    assert (done.values("rate á"), done.values("rate â")) == ([1], [2])
    assert done.values("rate š") == [3]
    assert done.values("time") == [900]


def test_stray_byte_in_the_answer_of_a_program_loses_no_result():
    answer = b'{"done": true, "note": "caf\xe9", "metrics": {"wait": 2.5}}\n'
    write({"sim.py": f"import os\ninput()\nos.write(1, {answer})"})
    done = ran("--model", "python sim.py", "run_as=program", "simulation.steps=1", ONE_RUN)
    assert done.values("wait") == [2.5]


def test_result_file_in_utf_16_fails_the_run():
    write({"sim.py": "open('out.txt', 'w', encoding='utf-16').write('wait 25')"})
    collect = "collect.file=out.txt", r"collect.patterns={wait:'(\d+)'}"
    done = attempt("--model", "python sim.py", *collect, ONE_RUN)
    assert done.code != 0
    assert "out.txt cannot be read: it is not UTF-8 text" in done.out + done.err
