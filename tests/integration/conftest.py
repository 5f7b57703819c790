from contextlib import nullcontext

import pytest

from tests.support.commands.warm_models import warm_models


@pytest.fixture(scope="module", autouse=True)
def _start_of_models(request):
    with nullcontext() if request.node.get_closest_marker("cold_models") else warm_models():
        yield


def pytest_collection_modifyitems(items):
    """End with a folder of short files, so that all workers finish together."""
    items.sort(key=lambda item: "integration/sim_core/user_models/" in item.nodeid)
