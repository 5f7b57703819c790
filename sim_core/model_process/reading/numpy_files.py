"""Read a file `.npz` or `.npy` that a model has written.

This needs NumPy in the model's Python. `user_models/binding/result_file.py` checks that before the runs.
"""

from __future__ import annotations

import io
from typing import Any

NUMPY_STARTS = (b"\x93NUMPY", b"PK")
"""The first bytes of an array, and of a ZIP archive of arrays."""


def numpy_arrays(content: bytes) -> Any:
    """Return the array in a file `.npy`, or the dictionary of those in a file `.npz`.

    Raises:
        ValueError: it is no such file, or it has pickles, which could run code.
    """
    import zipfile

    import numpy as np

    if not content.startswith(NUMPY_STARTS):
        raise ValueError("it is not a file of numpy.save or numpy.savez")
    try:
        loaded = np.load(io.BytesIO(content), allow_pickle=False)
        return loaded if isinstance(loaded, np.ndarray) else dict(loaded)
    except (EOFError, zipfile.BadZipFile) as error:
        raise ValueError(f"it is incomplete ({error})") from error
    except ValueError as error:
        if "allow_pickle" not in str(error):
            raise
        raise ValueError(
            "it has Python objects, which are not loaded. Save only arrays of numbers or strings, "
            "and a dictionary as numpy.savez(FILE, **dictionary)"
        ) from error
