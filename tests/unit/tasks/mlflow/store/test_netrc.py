"""The login in MLflow's address takes precedence over ~/.netrc."""

from base64 import b64decode

import pytest
import requests

from quorumlab.tasks.mlflow.store.netrc import prefer_login_of


@pytest.mark.parametrize("entry", ["default", "machine 127.0.0.1"])
def test_only_an_address_without_a_login_gets_that_of_netrc(entry, tmp_path, monkeypatch):
    (file := tmp_path / "netrc").write_text(f"{entry} login anonymous password mail\n")
    monkeypatch.setenv("NETRC", str(file))

    def login(url):
        request = requests.Session().prepare_request(requests.Request("GET", url))
        return b64decode(request.headers["Authorization"].removeprefix("Basic ")).decode()

    prefer_login_of("http://ada:secret@127.0.0.1:1")
    assert login("http://ada:secret@127.0.0.1:1/api") == "ada:secret"
    assert login("http://127.0.0.1:1/api") == "anonymous:mail"
