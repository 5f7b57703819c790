"""The form of each model in `conf/model`, as the entry point `quorumlab.flows.forms.NAME`.

This module has no other public names, which would hide a model's.
"""


def __getattr__(name: str) -> object:
    if name.startswith("_"):
        raise AttributeError(name)
    from quorumlab.flows.model_form import model_form

    return model_form(name)
