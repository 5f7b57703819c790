"""Record the origin of a figure inside its file, so that copies of the file keep it."""

from __future__ import annotations

import re
import struct
import zlib
from html import escape

END_OF_PNG_HEADER = 33


def svg_with_title(svg: str, title: str) -> str:
    """Return an SVG with a description."""
    return svg.replace(">", f"><metadata>{escape(title)}</metadata>", 1)


def png_with_title(png: bytes, title: str) -> bytes:
    """Return a PNG with a chunk of international text."""
    chunk = b"iTXtTitle\0\0\0\0\0" + title.encode(errors="replace")
    framed_chunk = struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk))
    return png[:END_OF_PNG_HEADER] + framed_chunk + png[END_OF_PNG_HEADER:]


def pdf_with_title(pdf: bytes, title: str) -> bytes:
    """Return a PDF with a title, which is appended as an update.

    Importing a PDF library for this would take longer than drawing all figures.
    """
    trailer = pdf[pdf.rindex(b"trailer") :].decode("latin-1")
    size, root, previous = (
        re.findall(pattern, trailer)[0]
        for pattern in (r"/Size (\d+)", r"/Root (\d+ \d+ R)", r"startxref\s+(\d+)")
    )
    text = title.encode("utf-16-be", errors="replace").hex()
    info = f"\n{size} 0 obj\n<< /Title <feff{text}> /Creator (quorumlab) >>\nendobj\n"
    table = f"xref\n0 1\n0000000000 65535 f \n{size} 1\n{len(pdf) + 1:010d} 00000 n \n"
    keys = f"/Size {int(size) + 1} /Root {root} /Info {size} 0 R /Prev {previous}"
    end = f"trailer\n<< {keys} >>\nstartxref\n{len(pdf) + len(info)}\n%%EOF\n"
    return pdf + (info + table + end).encode()
