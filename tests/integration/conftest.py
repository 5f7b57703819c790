from contextlib import nullcontext

import pytest

from tests.support.commands.warm_models import warm_models


@pytest.fixture(scope="module", autouse=True)
def _start_of_models(request):
    with nullcontext() if request.node.get_closest_marker("cold_models") else warm_models():
        yield
