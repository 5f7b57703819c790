"""MkDocs hooks for links that point outside docs/.

MkDocs only reads docs/. The hooks add top-level pages under `project/` and other linked files under
`source/`, and rewrite the links.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
PAGES = {
    "README.md": "project/readme.md",
    "CHANGELOG.md": "project/changelog.md",
    "CONTRIBUTING.md": "project/contributing.md",
    "SECURITY.md": "project/security.md",
    "deployments/README.md": "project/deployment.md",
}
"""Pages outside docs/ and their paths on the site."""
_FENCED = re.compile(r"^```.*?^```$", flags=re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"(!?\[[^\]]*\]\()([^)\s]+)(\))")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Return the files of docs/ and those outside that pages link to."""
    for name, uri in PAGES.items():
        text = (ROOT / name).read_text("utf-8")
        files.append(File.generated(config, uri, content=text))
    for path in sorted(_linked_files(files)):
        content = (ROOT / path).read_bytes()
        files.append(File.generated(config, f"source/{path}.txt", content=content))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Return a page with its links rewritten for the site."""
    del config, files
    uri = page.file.src_uri
    origin = _origin(uri)

    def turned(link: re.Match[str]) -> str:
        path, mark, anchor = link[2].partition("#")
        place = place_of(path, origin)
        if place is None:
            return link[0]
        target = os.path.relpath(place, Path(uri).parent).replace(os.sep, "/")
        return f"{link[1]}{target}{mark}{anchor}{link[3]}"

    return outside_fences(markdown, lambda text: _LINK.sub(turned, text))


def place_of(link: str, origin: str) -> str | None:
    """Return the site path of a link's target, or None if it is not a file in the checkout.

    Args:
        link: A link's target, without anchor.
        origin: The linking page's path in the checkout.

    >>> place_of("../README.md", "docs/index.md")
    'project/readme.md'
    >>> place_of("docs/built-in/model.md", "README.md")
    'built-in/model.md'
    >>> place_of("LICENSE", "README.md")
    'source/LICENSE.txt'
    >>> place_of("https://example.org", "README.md")
    """
    if not link or ":" in link:
        return None
    path = os.path.normpath(Path(origin).parent / link).replace(os.sep, "/")
    if not (ROOT / path).is_file():
        return None
    if path.startswith("docs/") and not path.startswith("docs/decisions/"):
        return path.removeprefix("docs/")
    return PAGES.get(path, f"source/{path}.txt")


def outside_fences(text: str, change: Callable[[str], str]) -> str:
    r"""Apply a change to the text outside code blocks.

    >>> print(outside_fences("a\n```text\na\n```\na", str.upper))
    A
    ```text
    a
    ```
    A
    """
    done = ""
    start = 0
    for block in _FENCED.finditer(text):
        done += change(text[start : block.start()]) + block[0]
        start = block.end()
    return done + change(text[start:])


def _linked_files(files: Files) -> set[str]:
    """Return the files outside docs/ that pages link to, as paths in the checkout."""
    found = set()
    for file in files.documentation_pages():
        text = _FENCED.sub("", file.content_string)
        places = (
            place_of(link[2].partition("#")[0], _origin(file.src_uri))
            for link in _LINK.finditer(text)
        )
        found |= {place for place in places if place and place.startswith("source/")}
    return {place.removeprefix("source/").removesuffix(".txt") for place in found}


def _origin(uri: str) -> str:
    """Return the path in the checkout of a page of the site."""
    return {there: here for here, there in PAGES.items()}.get(uri, f"docs/{uri}")
