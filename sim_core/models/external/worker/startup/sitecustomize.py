"""Python imports this as it starts. It must be valid in any version, also in Python 2."""

# ruff: noqa: PTH120

import os
import sys

if __name__ == "sitecustomize":
    folder = os.path.dirname(__file__)
    if hasattr(sys, "addaudithook") and not sys.argv[0].startswith(os.path.dirname(folder)):
        __import__("_quorumlab_files").Watch().install()
    sys.path.remove(folder)
    this = sys.modules.pop(__name__)
    try:
        __import__(__name__)  # the one that this hides
    except ImportError:
        sys.modules[__name__] = this
