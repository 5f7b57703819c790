"""MLflow and the dashboard answer only those who have the workspace's secret."""

import asyncio
import os

import httpx
import psutil
import pytest
from starlette.responses import PlainTextResponse

from quorumlab.flows.services.login_gate import offering_cookie, requiring_login
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.tasks.services.service_processes import MLFLOW, Service, start_time, write_services
from quorumlab.tasks.services.service_tokens import token_for, token_of

PASSWORD = "quorumlab:first"
TOKEN = token_of(PASSWORD)
OTHER_TOKEN = token_of("quorumlab:second")
RESULTS = PlainTextResponse("results")
GUARDED = requiring_login(RESULTS, PASSWORD, ["/health"])


def ask(app, path, method="GET", cookies=None, **options):
    async def request():
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), cookies=cookies) as client:
            return await client.request(method, f"http://127.0.0.1:1{path}", **options)

    return asyncio.run(request())


@pytest.mark.parametrize(
    "login",
    [
        {"headers": {"Authorization": f"Bearer {PASSWORD}"}},
        {"headers": {"Authorization": f"Bearer {TOKEN}"}},
        {"auth": ("quorumlab", "first")},
        {"auth": ("ada", PASSWORD)},
        {"auth": ("ada", TOKEN)},
    ],
)
def test_script_logs_in_with_the_password_or_the_token(login):
    assert ask(GUARDED, "/api", "POST", **login).text == "results"


@pytest.mark.parametrize(
    "login",
    [
        {},
        {"params": {"token": ""}},
        {"params": {"token": OTHER_TOKEN}},
        {"params": {"token": "\N{SNOWMAN}"}},
        {"headers": {"Authorization": "Bearer "}},
        {"headers": {"Authorization": f"Bearer {OTHER_TOKEN}"}},
        {"headers": {"Authorization": b"Basic \xff"}},
        {"headers": {"Authorization": "Basic /w=="}},
        {"auth": ("quorumlab", "")},
        {"auth": ("quorumlab", "second")},
    ],
)
@pytest.mark.parametrize("path", ["/", "/health/more"])
def test_anything_else_is_refused(path, login):
    refusal = ask(GUARDED, path, **login)
    assert (refusal.status_code, dict(refusal.cookies)) == (401, {})
    assert "MLFLOW_TRACKING_TOKEN" in refusal.json()["message"]


def test_health_is_open_and_a_browser_is_told_how_to_log_in():
    assert ask(GUARDED, "/health").is_success
    refusal = ask(GUARDED, "/", headers={"Accept": "text/html,*/*"})
    assert refusal.status_code == httpx.codes.UNAUTHORIZED
    assert "<code>quorumlab up</code>" in refusal.text


@pytest.mark.parametrize(
    ("link", "page"),
    [("/?", "/"), ("/live?experiment=a%26b&", "/live?experiment=a%26b"), ("//name?", "/name")],
)
def test_link_is_exchanged_for_a_cookie(link, page):
    answer = ask(GUARDED, f"{link}token={TOKEN}")
    assert answer.headers["location"] == page
    assert ask(GUARDED, page, cookies=answer.cookies).text == "results"


@pytest.mark.parametrize("typed", [PASSWORD, f" {PASSWORD} ", TOKEN])
def test_password_on_the_page_is_exchanged_for_a_cookie(typed):
    form = {"data": {"password": typed}, "headers": {"Accept": "text/html"}}
    answer = ask(GUARDED, "/live?experiment=a", "POST", **form)
    assert (answer.status_code, answer.headers["location"]) == (303, "/live?experiment=a")
    assert ask(GUARDED, "/live", cookies=answer.cookies).text == "results"
    other_tab = ask(GUARDED, "/live", "POST", cookies=answer.cookies, **form)
    assert other_tab.status_code == httpx.codes.SEE_OTHER


@pytest.mark.parametrize("typed", ["", "first", "quorumlab:second", "\N{SNOWMAN}", "x" * 10_000])
def test_page_asks_again_after_a_wrong_password(typed):
    refusal = ask(GUARDED, "/", "POST", data={"password": typed}, headers={"Accept": "text/html"})
    assert (refusal.status_code, dict(refusal.cookies)) == (401, {})
    assert "That is not the password" in refusal.text


def test_browser_is_logged_in_to_two_workspaces_at_once():
    other = requiring_login(RESULTS, "quorumlab:second", [])
    cookies = ask(GUARDED, f"/?token={TOKEN}").cookies
    assert ask(other, "/", cookies=cookies).status_code == httpx.codes.UNAUTHORIZED
    cookies.update(ask(other, f"/?token={OTHER_TOKEN}").cookies)
    assert [ask(app, "/", cookies=cookies).text for app in (GUARDED, other)] == ["results"] * 2


def test_login_to_prefect_counts_for_the_other_pages():
    prefect = offering_cookie(RESULTS, PASSWORD)
    browser = {"Sec-Fetch-Site": "same-origin"}
    assert not ask(prefect, "/api", headers=browser, auth=("quorumlab", "second")).cookies
    cookies = ask(prefect, "/api", headers=browser, auth=("quorumlab", "first")).cookies
    assert ask(GUARDED, "/", cookies=cookies).text == "results"


def test_token_goes_only_to_the_running_server_of_the_workspace(tmp_path):
    def record(began):
        log = str(tmp_path / "logs" / "mlflow.log")
        service = Service(MLFLOW, os.getpid(), began, "http://127.0.0.1:500", "", log)
        write_services(Workspace(tmp_path), [service])

    (tmp_path / "prefect.password").write_text(PASSWORD + "\n")
    record(start_time(psutil.Process()))
    for own in ("http://127.0.0.1:500", "http://localhost:500/#/experiments"):
        assert token_for(own, tmp_path) == TOKEN
    for other in ("http://127.0.0.1:5000", "http://127.0.0.1:500@example.org", "sqlite:///a.db"):
        assert token_for(other, tmp_path) is None
    record(began=-1.0)  # the server has ended, so any program may have its port
    assert token_for("http://127.0.0.1:500", tmp_path) is None
