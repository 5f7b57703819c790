"""JSON files are indented ASCII, whatever they contain."""

import json
from math import inf, nan

import numpy as np
import pytest

from quorumlab.tasks.report.json_files import write_json


@pytest.mark.parametrize("text", ["plain", "é😀", "not Unicode: \udc80"])
def test_file_is_indented_and_has_null_for_numbers_that_json_lacks(tmp_path, text):
    plain = {"text": text, "empty": [{}, []], "numbers": [np.float64(0.1), 10**30]}
    write_json(tmp_path / "a.json", plain | {"others": (nan, inf)})
    expected = json.dumps(plain | {"others": [None, None]}, indent=2) + "\n"
    assert (tmp_path / "a.json").read_text() == expected
