"""Our questions to MLflow's server log in as its own client would."""

import pytest

from quorumlab.flows.services.mlflow_pages import _login


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, None),
        ({"TOKEN": "abc"}, "Bearer abc"),
        (  # the example of RFC 7617
            {"USERNAME": "Aladdin", "PASSWORD": "open sesame", "TOKEN": "abc"},
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==",
        ),
    ],
)
def test_header_follows_the_variables_of_mlflow(monkeypatch, tmp_path, variables, expected):
    for name in ("USERNAME", "PASSWORD", "TOKEN"):
        monkeypatch.setenv(f"MLFLOW_TRACKING_{name}", variables.get(name, ""))
    assert _login("http://127.0.0.1:1", tmp_path).get("Authorization") == expected
