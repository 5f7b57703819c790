"""The commands `data fetch` and `data check`, with a server on this machine that has the real files."""

from __future__ import annotations

import json
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from types import SimpleNamespace
from urllib.parse import unquote

import pytest

from quorumlab.sim_core.built_in.engine.traffic.datasets import DATASETS, LABELS, SMTP
from tests.support.commands.inline import Done, call
from tests.support.docs.pages import ROOT, commands_of


class Mirror(ThreadingHTTPServer):
    """Serves files by their paths."""

    files: dict[str, bytes]


class Handler(BaseHTTPRequestHandler):
    server: Mirror

    def do_GET(self) -> None:
        content = self.server.files.get(unquote(self.path))
        self.send_response(404 if content is None else 200)
        self.send_header("Content-Length", str(len(content or b"")))
        self.end_headers()
        self.wfile.write(content or b"")

    def log_message(self, *_: object) -> None:
        """Print nothing."""


@pytest.fixture
def mirror(data_folder: Path) -> Iterator[Mirror]:
    with Mirror(("127.0.0.1", 0), Handler) as server:
        server.files = {}
        for dataset in DATASETS.values():
            for name in dataset.files:
                content = (data_folder / dataset.folder / name).read_bytes()
                if name == LABELS:  # upstream has labels of other series too
                    labels = {"a/first.csv": [], **json.loads(content), "z/last.csv": []}
                    content = json.dumps(labels, indent=4).encode()
                path = f"/{dataset.repository}/{dataset.commit}/{dataset.upstream}{name}"
                server.files[path] = content
        Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def fetch(mirror: Mirror, name: str, folder: Path) -> Done:
    source = f"http://127.0.0.1:{mirror.server_port}"
    return call("data", "fetch", name, "--to", str(folder), "--source", source)


def test_every_data_set_arrives_as_published(
    mirror: Mirror, data_folder: Path, tmp_path: Path
) -> None:
    for dataset in DATASETS.values():
        assert call("data", "check", dataset.name, "--folder", str(tmp_path)).code == 1
        done = fetch(mirror, dataset.name, tmp_path)
        assert done.code == 0, done.err
        assert dataset.citation in done.out
        for name in dataset.files:
            path = Path(dataset.folder) / name
            assert (tmp_path / path).read_bytes() == (data_folder / path).read_bytes()
        assert call("data", "check", dataset.name, "--folder", str(tmp_path)).code == 0


def test_command_of_the_guide_fetches_a_data_set(
    mirror: Mirror, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (argv,) = (argv for argv in commands_of(ROOT / "docs/built-in/traffic.md") if "fetch" in argv)
    assert call(*argv, "--source", f"http://127.0.0.1:{mirror.server_port}").code == 0
    assert call("data", "check", "nsl_kdd", "--folder", "data").code == 0


@pytest.mark.parametrize("change", [lambda real: b"x" + real[1:], lambda real: real * 2])
def test_other_content_is_refused_and_not_kept(
    mirror: Mirror, tmp_path: Path, change, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pooch.core.time", SimpleNamespace(sleep=lambda _: None))  # between tries
    ((name, sha256),) = SMTP.files.items()
    address = f"/{SMTP.repository}/{SMTP.commit}/{SMTP.upstream}{name}"
    mirror.files[address] = change(mirror.files[address])
    done = fetch(mirror, "smtp", tmp_path)
    assert done.code == 1
    assert sha256 in done.err
    assert not [path for path in tmp_path.rglob("*") if path.is_file()]
