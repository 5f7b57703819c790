"""Python imports this as it starts. It must be valid in any version, also in Python 2."""

# ruff: noqa: PTH120

import os
import sys

if __name__ == "sitecustomize":
    folder = os.path.dirname(__file__)
    if hasattr(sys, "addaudithook") and not sys.argv[0].startswith(os.path.dirname(folder)):
        watch, use = __import__("_quorumlab_files").Watch(), __import__("_quorumlab_use")
        watch.install()
        use.Use(watch.note, watch.may_be_of_project).install()
        watch.note(use.STARTED, "")
    sys.path.remove(folder)
    this = sys.modules.pop(__name__)
    try:
        __import__(__name__)  # the one that this hides
    except ImportError:
        sys.modules[__name__] = this
