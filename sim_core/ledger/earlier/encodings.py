"""The encodings in which releases up to 0.8.0 edited parameter files and templates.

New experiments refuse such files. But nobody can save the file of a stored version as UTF-8, and its
runs must still be repeated.
"""

from __future__ import annotations

from contextlib import suppress

WIDE_ENCODINGS = ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be")


def stored_encoding(content: bytes) -> str:
    r"""Return the encoding of a stored file. It decodes a byte order mark as a character.

    >>> stored_encoding(b"Z\xfcrich"), stored_encoding(b"\xff\xfea\0")
    ('cp1252', 'utf-16-le')
    """
    wide = [each for each in WIDE_ENCODINGS if content.startswith("\ufeff".encode(each))]
    for encoding in (*wide, "utf-8", "cp1252"):
        with suppress(UnicodeDecodeError):
            content.decode(encoding)
            return encoding
    return "latin-1"
