"""The interface between the engine and the models it runs. Start with `model.py`."""
