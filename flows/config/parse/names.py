"""Support keys with characters that Hydra does not accept, such as `parameters.p.Birth rate`.

A model's parameters can have any name, but Hydra accepts only keys of ASCII letters, digits, `_`
and `-`. An override whose key contains other characters is called *foreign*. Hydra parses only its
value, and quorumlab sets the key afterwards.

A name may be written with or without quotes: `parameters.p."Birth rate"`. Quotes are required only
if the name contains `=` or `.`, or ends with a space. The rest of the code splits overrides at
these characters, so within a name they are replaced by look-alike characters until the key is set.
"""

from __future__ import annotations

import re
import unicodedata

_WORD = r"(?:[A-Za-z_$][\w$-]*|0|[1-9]\d*)"
OF_HYDRA = re.compile(rf"\+*{_WORD}(\.{_WORD})*\s*", re.ASCII)
IN_A_SECTION = re.compile(r"\+*\w+\.")
"""The start of a key in a section. Elsewhere, `/` and `@` name a config group and its package."""
QUOTED_NAME = r""""(?:[^"\\]|\\.)+"|'(?:[^'\\]|\\.)+'"""
NAME = re.compile(rf"\.(?:(?P<quoted>{QUOTED_NAME})(?=[.=])|[^.=]*)")
SIGNS = "=."
STAND_INS = "\N{FULLWIDTH EQUALS SIGN}\N{ONE DOT LEADER}"
LAST_SPACE = "\N{SYMBOL FOR SPACE}"


def is_foreign(override: str) -> bool:
    """Return whether Hydra cannot read the key of an override.

    >>> [is_foreign(key) for key in ("parameters.km/h=1", "β=1", "policy@later.policy=lax", "a.b=1")]
    [True, True, False, False]
    """
    key = override.partition("=")[0]
    return not key.isascii() or bool(IN_A_SECTION.match(key) and not OF_HYDRA.fullmatch(key))


def with_readable_key(override: str) -> str:
    """Replace a foreign key by a placeholder, so that Hydra can parse the override's value."""
    _, equals, value = override.partition("=")
    return f"key={value}" if equals and is_foreign(override) else override


def without_quoted_names(override: str) -> str:
    """Return the override with the quotes removed from the names in its key.

    >>> without_quoted_names('parameters.p."Birth rate"="a.b"')
    'parameters.p.Birth rate="a.b"'
    """
    if (section := IN_A_SECTION.match(override)) is None:
        return override
    end = section.end() - 1
    key = override[:end]
    while name := NAME.match(override, end):
        key += f".{_with_stand_ins(name['quoted'])}" if name["quoted"] else name[0]
        end = name.end()
    return key + override[end:]


def _with_stand_ins(quoted: str) -> str:
    name = re.sub(r"""\\(["'\\])""", r"\1", quoted[1:-1]).translate(str.maketrans(SIGNS, STAND_INS))
    return re.sub(r" \Z", LAST_SPACE, name)


def names_in(override: str) -> list[str]:
    """Split the key of an override into its names, spelled as in the model.

    >>> names_in(without_quoted_names('++parameters."a=b.c "=1'))
    ['parameters', 'a=b.c ']
    """
    translation = str.maketrans(STAND_INS + LAST_SPACE, SIGNS + " ")
    key = override.partition("=")[0].lstrip("+").rstrip(" ")
    return [name.translate(translation) for name in key.split(".")]


def as_typed_key(key: str) -> str:
    """Return a dotted key with quotes around the names that need them on a command line.

    >>> print(as_typed_key("parameters.Birth rate"), as_typed_key("parameters.P(x=1)"))
    parameters.Birth rate parameters."P(x=1)"
    """
    names = []
    for name in key.split("."):
        needs_quotes = "=" in name or name.endswith(" ") or name.startswith(("'", '"'))
        escaped = re.sub(r'["\\]', r"\\\g<0>", name)
        names.append(f'"{escaped}"' if needs_quotes else name)
    return ".".join(names)


def as_name(text: str) -> str:
    """Convert a string to the characters that are allowed in names and labels.

    >>> as_name("β_0"), as_name("año 2.0")
    ('beta_0', 'ano-2-0')
    """
    letters = (
        unicodedata.name(letter).split()[-1].lower()
        if "GREEK" in unicodedata.name(letter, "")
        else letter
        for letter in unicodedata.normalize("NFKD", text)
        if not unicodedata.combining(letter)
    )
    return re.sub(r"[^A-Za-z0-9_-]+", "-", "".join(letters)).lstrip("-_").rstrip("-") or "x"
