"""Turn the titles in a picture back into names, and check that each stands where it belongs.

A reader passes every text through `Glossary.read`, with its role. The rest of the oracle then sees
only names. A title in the wrong place so becomes a wrong name, and a garbled one names nothing.
"""

import re

from tests.support.figure_oracle.naming import names_values
from tests.support.figure_oracle.picture import number_in, spoken
from tests.support.figure_oracle.studies import SIZE_FORMULA
from tests.support.figure_oracle.titles import ROLES, SHOWN

PROSE = ("caption", "notes")
"""The roles of sentences, which may have names."""
NO_NAMES = (SIZE_FORMULA, "the control")


class Glossary:
    """Knows the titles of one figure, and remembers the texts that have been read."""

    def __init__(self, study, description):
        self._description = description
        titles = study.titles | description.titles
        self._titles = {key: SHOWN[title] for key, title in titles.items()}
        self._replaced = [
            SHOWN[title] for key, title in study.titles.items() if key in description.titles
        ]
        self._seen = {}

    def read(self, role, text):
        """Return a text with names in place of titles."""
        self._seen[role, text] = None
        if role == "legend" and not text and self._titles.get("color") == "":
            return self._name_of("color", role)
        for key, title in self._titles.items():
            if title:
                name = self._name_of(key, role)
                text = text.replace(title, name)
                without_unit = re.sub(r" \([^()]*\)$", "", title)  # a ratio has none
                text = text.replace(f"{without_unit}, relative to", f"{name}, relative to")
                if role == "entry" and key in self._description.y and text == without_unit:
                    text = name  # the axis has the unit
        return text

    def _name_of(self, key, role):
        description = self._description
        if key in ROLES:
            is_ecdf = description.form == "ecdf"
            names = {"x": description.y if is_ecdf else [description.x], "y": description.y}
            return ", ".join(map(spoken, names.get(key, description.color)))
        if key in description.y or "=" not in key:
            return spoken(key)
        factor, _, value = key.partition("=")
        is_bare = role.endswith("label") or number_in(value) is None
        return value if is_bare else f"{spoken(factor)} {value}"

    def flaws(self):
        """Return pairs of a rule and a sentence, once the whole picture has been read."""
        return [*self._names_in_place_of_titles(), *self._titles_of_roles()]

    def _names_in_place_of_titles(self):
        formulas = [entry for entry in self._description.y if entry not in self._titles]
        formulas += [spoken(entry) for entry in formulas]
        formulas.sort(key=len, reverse=True)
        for role, text in self._seen:
            if any(title in text for title in self._replaced):
                yield "study's title in place of the figure's", f"{role}: {text!r}"
            rest = text
            for known in [*filter(None, self._titles.values()), *formulas, *NO_NAMES]:
                rest = rest.replace(known, "…")
            for key in self._titles.keys() - ROLES:
                if role not in PROSE and self._has_name(role, rest, key):
                    yield "name in place of its title", f"{key} in the {role} {text!r}"

    def _has_name(self, role, text, key):
        factor, _, value = key.rpartition("=")
        if number_in(value) is None:
            return re.search(rf"(?<![\w.]){re.escape(spoken(value))}(?![\w.])", spoken(text))
        description = self._description
        rows = description.color[0] if description.kind == "heatmap" else None
        if role.endswith("label"):
            on_axis = {"x label": description.x, "y label": rows}.get(role)
            return on_axis == factor and number_in(text) == float(value)
        title = spoken(factor) if description.color == (factor,) and role == "entry" else ""
        return any(names_values(word, {factor: float(value)}, title) for word in text.split(", "))

    def _titles_of_roles(self):
        places = {"x": "x", "y": "y", "color": "legend"}
        if self._description.kind == "heatmap":
            has_phases = self._description.form == "phases"
            places = {"x": "x", "y": "legend" if has_phases else "key", "color": "y"}
        for key in self._titles.keys() & ROLES:
            texts = {text for role, text in self._seen if role == places[key]}
            if places[key] == "legend" and self._titles[key]:  # that of the entries has no title
                texts = texts - {""} or texts
            if texts - {self._titles[key]}:
                yield "wrong title", f"{key} is {self._titles[key]!r}, but it has {sorted(texts)}"
