"""Recognise arrays, and write them in NumPy's format `.npy`, without pickles.

An array is one of NumPy, one that NumPy can convert, such as a tensor, or nested lists of equal lengths.
Lists need no NumPy. The header is written here, so that a file's hash does not depend on its version.

>>> grid = array_of([[1, 2, 3], [4, 5, 6]])
>>> grid.shape, grid.dtype, grid.n_bytes
((2, 3), '<i8', 48)
>>> array_of([[1, 2], [3]]) is None
True
"""

from __future__ import annotations

import math
import sys
from array import array
from itertools import chain
from numbers import Integral, Real
from typing import IO, Any, NamedTuple

from .categories import name_of
from .leaves import dimensions_of

MAGIC = b"\x93NUMPY\x01\x00"
ALIGNMENT = 64
MAX_DIMENSIONS = 32
ORDER = "<" if sys.byteorder == "little" else ">"
NESTING = (list, tuple)


class Array(NamedTuple):
    """An array that is ready to be written."""

    shape: tuple[int, ...]
    dtype: Any
    """As the header of the file describes it, such as `<f8`."""
    content: Any
    """An array of NumPy, or a `memoryview` of the values row by row."""

    @property
    def n_bytes(self) -> int:
        """The size of its values."""
        return int(self.content.nbytes)

    def write(self, file: IO[bytes]) -> None:
        """Write the header and the values."""
        header = ascii({"descr": self.dtype, "fortran_order": False, "shape": self.shape}).encode()
        header += b" " * (-(len(MAGIC) + 2 + len(header) + 1) % ALIGNMENT) + b"\n"
        file.write(MAGIC + len(header).to_bytes(2, "little") + header)
        if isinstance(self.content, memoryview):
            file.write(self.content)
        else:
            self.content.tofile(file)  # row by row, however it lies in memory


def is_grid(value: Any) -> bool:
    """Return whether a value is a library's array with several dimensions, and no data frame."""
    return (dimensions_of(value) or 0) > 1 and not hasattr(type(value), "columns")


def array_of(value: Any) -> Array | None:
    """Return a value as an array, or None if it is ragged or holds objects."""
    if dimensions_of(value) and "numpy" in sys.modules:
        return _of_library(value)
    return _of_lists(value) if isinstance(value, NESTING) else None


def _of_library(value: Any) -> Array | None:
    numpy = sys.modules["numpy"]
    if hasattr(type(value), "detach"):  # of PyTorch
        value = value.detach().cpu()
    if type(value).__name__ == "MaskedArray" and value.dtype.kind in "biufc":
        value = (value if value.dtype.kind in "fc" else value.astype(float)).filled(math.nan)
    values = numpy.asarray(value)
    if values.dtype.hasobject:
        return _of_lists(values.tolist()) if values.ndim else None
    return Array(values.shape, numpy.lib.format.dtype_to_descr(values.dtype), values)


def _of_lists(rows: Any) -> Array | None:
    shape = [len(rows)]
    cells = rows
    while cells and all(isinstance(cell, NESTING) for cell in cells):
        if len(set(map(len, cells))) > 1 or len(shape) == MAX_DIMENSIONS:
            return None
        shape.append(len(cells[0]))
        cells = list(chain.from_iterable(cells))
    if cells and all(map(dimensions_of, cells)):  # such as a list of frames
        return _stacked(cells, shape)
    found = _packed(cells)
    return None if found is None else Array(tuple(shape), found[0], memoryview(found[1]))


def _stacked(parts: Any, shape: list[int]) -> Array | None:
    arrays = [each for each in map(array_of, parts) if each is not None]
    if len(arrays) < len(parts) or len({each.shape for each in arrays}) > 1:
        return None
    contents = [
        sys.modules["numpy"].frombuffer(each.content, each.dtype).reshape(each.shape)
        if isinstance(each.content, memoryview)
        else each.content
        for each in arrays
    ]
    return _of_library(sys.modules["numpy"].stack(contents).reshape(*shape, *arrays[0].shape))


def _packed(cells: Any) -> tuple[str, Any] | None:
    """Return the type that holds all cells, and their bytes. None counts as an undefined number."""
    types = set(map(type, cells))
    flags = {each for each in types if each.__name__ in ("bool", "bool_")}
    if types and types == flags:
        return "|b1", bytes(map(bool, cells))
    if types and all(issubclass(each, Integral) for each in types - flags):
        is_in_range = min(cells) >= -(2**63) and max(cells) < 2**63
        return (f"{ORDER}i8", array("q", map(int, cells))) if is_in_range else None
    if all(issubclass(each, Real) for each in types - flags - {type(None)}):
        return f"{ORDER}f8", array("d", (math.nan if cell is None else cell for cell in cells))
    names = list(map(name_of, cells))
    texts = [name for name in names if name is not None]
    if len(texts) < len(names):
        return None
    width = max(1, *map(len, texts))
    return f"<U{width}", "".join(text.ljust(width, "\0") for text in texts).encode("utf-32-le")
