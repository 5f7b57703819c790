"""Which files seem to hold a secret."""

from pathlib import Path

import pytest

from quorumlab.flows.archive.contents.privacy import LocalPaths, is_secret

TOKEN_STARTS = ("gho_", "ghu_", "ghs_", "ghr_", "github_pat_", "glpat-", "xoxb-", "SK-", "hf_")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("password = madeUp12345", True),
        ("aws_secret_access_key = madeUp/12345678", True),
        ("GITHUB_TOKEN: madeUp12345", True),
        ("t = 'ghp_" + "x1" * 18 + "'", True),
        ("program: bash m.sh --api-key madeUp12345", True),
        ("program: bash m.sh --api-key $KEY", False),
        ("token: madeup00madeup00madeup", True),
        ("MLflow     http://127.0.0.1:5000/?token=" + "0a" * 16, True),
        ("machine example.org login a password b", True),
        ("-----BEGIN RSA PRIVATE KEY-----", True),
        ("postgresql://ann:madeUp@db/x", True),
        ("AKIA" + "X1" * 8, True),
        ("AIza" + "x" * 35, True),
        ("bash m.sh --secret madeUp12345", True),
        *((start + "x1" * 10, True) for start in TOKEN_STARTS),
        ("token = next_token_of_the_ring_2", False),
        ("password = read_password", False),
        ("end_token = 'endoftext'", False),
        ("risk-adjusted-return-on-capital-2020", False),
    ],
)
def test_secret_is_told_from_ordinary_text(text, expected):
    assert is_secret("file.txt", text.encode()) == expected


def test_secret_is_told_by_its_usual_name():
    secrets = ["kaggle.json", "pgpass.conf", "_netrc", ".env.local", "a/service-account-1.json"]
    others = ["auth.py", "service.yaml", "keys.csv", "environment.yml"]
    assert [name for name in secrets + others if is_secret(name, b"")] == secrets


@pytest.mark.parametrize("before", [0, 2**20 - 5, 3 * 2**20])
def test_local_folder_is_found_anywhere_in_a_large_file(tmp_path, before):
    folder = Path("/study/shop")
    paths = LocalPaths({folder: "."})
    file = tmp_path / "large"
    file.write_bytes(b"\n" * before + f"{folder}/a.csv".encode())
    assert paths.are_in_file(file)
    file.write_bytes(b"\n" * before + f"{folder}ping".encode())
    assert not paths.are_in_file(file)
