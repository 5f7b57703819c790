"""Let users write `max(ill)` in an override, which Hydra would parse as a function call."""

from __future__ import annotations

import re

KEYS = re.compile(
    r"\+*(comparison(\.metrics|\.cost|\.tradeoff(\.\w+)?)?|optimise(\.metric|\.constraints)?"
    r"|figures(\.[^.]+(\.[xy])?)?|calibrate\.columns|experiment(\.until(\.metrics|\.best)?)?)"
)
OUTCOME = re.compile(r"\+*outcomes\..+")
HYDRAS_OWN = "bool|choice|extend_list|float|int|json_str|range|shuffle|sort|str"
QUOTED = r"'(?:\\.|[^'\\])*'" + r'|"(?:\\.|[^"\\])*"'
PLAIN = r"""[^()'"\\]"""
CALL = rf"\b(?!(?:{HYDRAS_OWN})\()\w+\((?:{PLAIN}|\({PLAIN}*\))*\)"
NAME = r"\b[A-Za-z_][\w.]*"
AT_STEP = rf"{NAME}\[ *-?\d+ *\]"
LIMIT = r" *(?:[<>]=?|[=!]=) *[-+.\deE]+"
EXPRESSION = re.compile(
    rf"{QUOTED}|(?P<key>{CALL})(?= *: *[-+.\d])"
    rf"|(?P<value>(?:(?:{CALL}|{AT_STEP})(?:{LIMIT})?|{NAME}{LIMIT})(?::higher|:lower)?)"
)


def quote_expressions(override: str) -> str:
    r"""Quote the expressions in an override of a setting that names metrics.

    >>> print(quote_expressions("comparison.metrics=[mean(ill[2:]):lower, 'max(ill)', length]"))
    comparison.metrics=['mean(ill[2:]):lower', 'max(ill)', length]
    >>> print(quote_expressions("comparison.cost={max(ill): 2}"))
    comparison.cost={max\(ill\): 2}
    >>> print(quote_expressions("outcomes.worst=max(ill[5:], dead) / 2"))
    outcomes.worst='max(ill[5:], dead) / 2'
    """
    key, equals, value = override.partition("=")
    if OUTCOME.fullmatch(key) and re.search(r"[][()<>=!^`]", value) and "'" not in value:
        return override if value.startswith('"') else f"{key}='{value}'"
    return key + equals + EXPRESSION.sub(_quoted, value) if KEYS.fullmatch(key) else override


def _quoted(match: re.Match[str]) -> str:
    if match["key"]:  # Hydra does not support quoted keys
        return re.sub(r"[()\[\]{}:=, ]", r"\\\g<0>", match["key"])
    return f"'{match[0]}'" if match["value"] else match[0]
