"""Links and pictures of the documentation lead somewhere, and every page is reached."""

from __future__ import annotations

import re
from itertools import pairwise
from pathlib import Path

import pytest

from tests.support.docs.pages import DEPLOYMENT, PAGES, README, ROOT, anchors_of, links_of, name_of

MAX_PICTURE_BYTES = 150_000
ELSEWHERE = ("http://", "https://", "mailto:")


def targets_of(page: Path) -> list[tuple[Path, str]]:
    """Return file and anchor of each link to a file."""
    links = [link.partition("#") for link in links_of(page) if not link.startswith(ELSEWHERE)]
    return [((page.parent / path).resolve() if path else page, a) for path, _, a in links]


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_links_lead_somewhere(page: Path) -> None:
    for target, anchor in targets_of(page):
        assert target.exists(), target
        assert not anchor or anchor in anchors_of(target), f"{target}#{anchor}"


def test_every_page_and_picture_is_reached_from_the_readme() -> None:
    reached: set[Path] = set()
    new = {README, ROOT / "CHANGELOG.md"}
    while new:
        reached |= new
        pages = [page for page in new if page.suffix == ".md"]
        new = {target for page in pages for target, _ in targets_of(page)} - reached
    assert set(PAGES) <= reached
    for picture in (ROOT / "docs").rglob("*.png"):
        assert picture in reached
        assert picture.stat().st_size < MAX_PICTURE_BYTES, picture


def test_pages_name_no_folder_of_one_machine() -> None:
    folders = r"(?<![\w.~])/(?:work|tmp|root|home|Users|var)/\S*"
    found = {name_of(page): re.findall(folders, page.read_text("utf-8")) for page in PAGES}
    assert {page: names for page, names in found.items() if names} == {}


def test_contents_list_each_page_once() -> None:
    docs = ROOT / "docs"
    listed = [target for target, _ in targets_of(docs / "index.md") if target != README]
    # The contents are those of the users' manual. CONTRIBUTING.md leads to the other pages.
    for_contributors = {*docs.glob("contributors/*.md"), docs / "decisions" / "README.md"}
    pages = {*docs.rglob("*.md")} - {docs / "index.md"} - for_contributors
    assert sorted(listed) == sorted([*pages, DEPLOYMENT])


def test_each_tutorial_ends_by_naming_the_next() -> None:
    contents = ROOT / "docs" / "index.md"
    tutorials = [page for page, _ in targets_of(contents) if page.parent.name == "tutorial"]
    assert tutorials[0] in {target for target, _ in targets_of(README)}
    for page, following in pairwise([*tutorials, contents]):
        assert f"{following.name})" in page.read_text("utf-8").splitlines()[-1], page
