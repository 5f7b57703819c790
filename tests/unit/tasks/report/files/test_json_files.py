"""JSON files are indented ASCII, whatever they contain."""

import json
from math import inf, nan

import numpy as np
import pytest

from quorumlab.tasks.report.files import json_files
from quorumlab.tasks.report.files.json_files import reading_json, write_json


@pytest.mark.parametrize("text", ["plain", "é😀", "not Unicode: \udc80"])
def test_file_is_indented_and_has_null_for_numbers_that_json_lacks(tmp_path, text):
    plain = {"text": text, "empty": [{}, []], "numbers": [np.float64(0.1), 10**30]}
    write_json(tmp_path / "a.json", plain | {"others": (nan, inf)})
    expected = json.dumps(plain | {"others": [None, None]}, indent=2) + "\n"
    assert (tmp_path / "a.json").read_text() == expected


@pytest.fixture
def _small_parts(monkeypatch):
    monkeypatch.setattr(json_files, "ITEMS_AT_ONCE", 2)
    monkeypatch.setattr(json_files, "BYTES_AT_ONCE", 150)


def summary_of(n_runs, text="plain"):
    """Return a document whose texts and inner lists look like the marks that the reader looks for."""
    runs = [{"n": n, "text": text, "runs": [{"a": "\n    },\n  ]"}, {}]} for n in range(n_runs)]
    return {"before": {"runs": [{"n": -1}]}, "runs": runs, "after": [{"n": -2}, {"n": -3}]}


@pytest.mark.usefixtures("_small_parts")
@pytest.mark.parametrize("text", ["plain", "é😀", "not Unicode: \udc80"])
@pytest.mark.parametrize("n_runs", [0, 1, 2, 7])
def test_long_list_is_written_and_read_in_parts(tmp_path, n_runs, text):
    path, summary = tmp_path / "a.json", summary_of(n_runs, text)
    write_json(path, summary | {"runs": iter(summary["runs"])})
    assert path.read_text() == json.dumps(summary, indent=2) + "\n"
    with reading_json(path, "runs") as found:
        assert isinstance(found["runs"], list) == (n_runs == 0)
        assert found | {"runs": list(found["runs"])} == summary


@pytest.mark.usefixtures("_small_parts")
@pytest.mark.parametrize("indent", [None, 1, 4, "\t"])
def test_file_that_another_program_has_formatted_is_read_at_once(tmp_path, indent):
    (tmp_path / "a.json").write_text(json.dumps(summary_of(3) | {"before": 1}, indent=indent))
    with reading_json(tmp_path / "a.json", "runs") as found:
        assert found == summary_of(3) | {"before": 1}


def test_file_that_breaks_off_is_no_json(tmp_path):
    (tmp_path / "a.json").write_text(json.dumps(summary_of(9), indent=2)[:400], newline="\n")
    with pytest.raises(ValueError, match="has no end"), reading_json(tmp_path / "a.json", "runs"):
        pass
