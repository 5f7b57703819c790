"""Keep the names of left-out files out of an archive's records and texts.

A name can be as private as a content, as in `offer_for_acme.xlsx`. Such names get into many places
without anyone's wish: a version lists the whole project, a run notes the files that it looked at, and
an error or a printed line may quote a path. `Names` sorts all paths of the project into two groups:

- *Shown* are packed files, outputs of runs, their folders, and folders that runs expect to find. So is
  a missing file that is *spelt out*, which means that packed files or settings contain every word of
  its path. Hiding that name would protect nothing, and a reviewer who has the file can supply it.
- *Hidden* are all others. `records.py` drops them from lists, and `removed` replaces them in texts.

A hidden name may also be an ordinary word, such as a folder `results`. It is therefore replaced only
where it looks like a name: it has a dot, is part of a path, or stands alone in a line or in quotes. In
the data files that runs wrote, standing alone is not enough, since a cell may hold that word.

Example: `private/acme.csv` is left out. The printed line `cannot parse private/acme.csv` becomes
`cannot parse [left out]/[left out]`, and the line `no private cars` stays as it is.

The author's own files are never rewritten. If one of them names a hidden file, `mentions` finds it,
and the author gets a warning.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from pathlib import PurePath

from quorumlab.flows.archive.needs import Needs
from quorumlab.flows.archive.project import ProjectFiles
from quorumlab.sim_core.versions.version import Kind

WORD = r"[\w.-]*\w"
PLACEHOLDER = "[left out]"
MAX_NAME = 80
MAX_TEXT_BYTES = 2**20
"""A larger file is data, and is not searched for names."""


class Names:
    """Which paths an archive may name: the files that it holds, and those that its source code asks for."""

    def __init__(
        self,
        project: ProjectFiles,
        every: Sequence[Needs],
        settings: Iterable[str],
        outputs: Collection[str],
    ) -> None:
        """`settings` are all texts in the settings of the runs, and `outputs` the files that the runs wrote."""
        self._project = project
        self._texts = {"": "\n".join(settings)}
        for name in sorted(project.packed):
            path = project.target / name
            if path.stat().st_size > MAX_TEXT_BYTES:
                continue
            content = path.read_bytes()
            if b"\0" not in content:
                self._texts[name] = content.decode(errors="replace")
        self._words = {word for text in self._texts.values() for word in re.findall(WORD, text)}
        self.missing = {
            name: why for name, why in project.missing.items() if self.is_spelt_out(name)
        }
        """The needed files that a reviewer may supply, because the model names them anyway."""
        known = {*project.left_out}
        shown = {*project.packed, *outputs, *self.missing, "."}
        for needs in every:
            version = needs.version
            names = (*version.outputs, *(entry.name for entry in version.layout or ()))
            known |= {project.name_of(version, name) for name in names}
            shown |= self._folders_in_use(needs)
        self._shown = _with_folders(shown)
        self._hidden = _with_folders(known) - self._shown
        self._parts = _last_parts(self._hidden) - _last_parts(self._shown)
        # A name without a letter, such as the folder 2024, cannot be told from a number in a text.
        self._parts = {part for part in self._parts if re.search(r"[^\W\d]", part)}
        self._known_parts = _last_parts(self._hidden | self._shown)
        # Names that are more than one word, as with a space, are searched for as they are.
        odd = sorted((p for p in self._parts if not re.fullmatch(WORD, p)), key=len, reverse=True)
        self._pattern = re.compile("|".join([*map(re.escape, odd), WORD]))

    def _folders_in_use(self, needs: Needs) -> set[str]:
        """Return the folders and links that runs may expect, also if nothing in them is packed."""
        version = needs.version
        use = needs.use
        project = self._project
        root = project.store.root_of(version)
        files = needs.unneeded.keys()
        asked = _with_folders((use.paths | use.import_folders) - files)
        if "." in use.trees:  # a search of the project asks about every folder
            asked = set()
        listed_folders = frozenset[str]() if "." in use.trees else use.trees
        found = set()
        for entry in version.layout or ():
            name = project.name_of(version, entry.name)
            if entry.kind == Kind.FILE or name in project.left_out:
                continue
            is_listed = listed_folders & {entry.name, str(PurePath(entry.name).parent)}
            is_expected = entry.name in asked or self.is_spelt_out(entry.name) or is_listed
            if is_expected and not project.choices.excludes(root / entry.name):
                found.add(name)
        return found

    def is_spelt_out(self, name: str) -> bool:
        """Return whether packed files or settings have every word of a path."""
        return self._words.issuperset(re.findall(WORD, name))

    def is_shown(self, name: str) -> bool:
        """Return whether a path belongs to the project of the archive."""
        return name in self._shown

    def is_hidden(self, name: str) -> bool:
        """Return whether a path is left out, or is in a folder that is."""
        return not self._hidden.isdisjoint(_with_folders([name]))

    def removed(self, text: str, *, is_data: bool = False) -> str:
        """Return a text without the hidden names. A plain word counts only where it looks like a name."""

        def replaced(found: re.Match[str]) -> str:
            if found[0] not in self._parts:
                return found[0]
            before = text[max(0, found.start() - MAX_NAME) : found.start()]
            after = text[found.end() : found.end() + MAX_NAME]
            beside = re.findall(rf"({WORD})/\Z", before) + re.findall(rf"^/({WORD})", after)
            is_in_path = any("." in word or word in self._known_parts for word in beside)
            stands_alone = not is_data and not (before[-1:] + after[:1]).strip("'\"\n")
            return PLACEHOLDER if "." in found[0] or is_in_path or stands_alone else found[0]

        return self._pattern.sub(replaced, text) if self._parts else text

    def mentions(self) -> dict[str, str]:
        """Return the left-out files that packed files name, each with a packed file that names it."""
        parts = {
            PurePath(name).name: name for name in self._project.left_out if name in self._hidden
        }
        return {
            parts[word]: file
            for file, text in self._texts.items()
            for word in sorted(parts.keys() & self._parts & {*self._pattern.findall(text)})
            if file and "." in word
        }

    def for_reviewers(self) -> dict[str, str]:
        """Return what the runs lack in the archive. Files whose names are hidden are only counted."""
        counts = Counter(
            why for name, why in self._project.missing.items() if name not in self.missing
        )
        n = counts.total()
        return self.missing | (
            {f"{n:,} of the files that runs read": "; ".join(counts)} if n else {}
        )


def _with_folders(names: Iterable[str]) -> set[str]:
    return {str(part) for name in names for part in (name, *PurePath(name).parents)}


def _last_parts(names: Iterable[str]) -> set[str]:
    return {PurePath(name).name for name in names}
