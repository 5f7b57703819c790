"""The form of each model in `conf/model`, as the entry point `quorumlab.flows.forms.NAME`.

Prefect finds a flow by a module and a name in it. The models belong to the user's project, so each flow
is made when its name is asked for. This module has no other public names, which would hide a model's.
"""


def __getattr__(name: str) -> object:
    from quorumlab.flows.config.registered import registered_models

    if name not in registered_models():
        raise AttributeError(f"there is no model conf/model/{name}.yaml")
    from quorumlab.flows.deployed.model_form import model_form

    return model_form(name)
