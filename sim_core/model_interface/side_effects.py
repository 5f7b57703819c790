"""How a run says that the user's reporters have a side effect on the model."""

from __future__ import annotations

from typing import Final

SIDE_EFFECT: Final = "draws random numbers or changes the model"
"""The error of the run that was checked contains these words. Stored runs are found by them."""
