"""Python imports this as it starts. It must be valid in any version, also in Python 2."""

# ruff: noqa: PTH120

import os
import sys


def _show_position(stack):  # type: ignore[no-untyped-def]
    """Answer requests for the stack, and print each line at once, so that a run that hangs has both."""
    if os.name == "posix" and os.access(stack, os.W_OK):
        descriptor = os.open(stack, os.O_WRONLY | os.O_APPEND)
        __import__("faulthandler").register(__import__("_signal").SIGURG, descriptor)
    if sys.stdout is not None and not sys.stdout.seekable():
        sys.stdout.reconfigure(line_buffering=True)  # type: ignore[union-attr]


if __name__ == "sitecustomize":
    folder = os.path.dirname(__file__)
    # A script in `model_process` is quorumlab's own, and decides itself whether to watch.
    if hasattr(sys, "addaudithook") and not sys.argv[0].startswith(os.path.dirname(folder)):
        _show_position(os.environ.get("QUORUMLAB_POSITION", "") + "/stack")  # type: ignore[no-untyped-call]
        watch = __import__("_quorumlab_files").Watch()
        use = __import__("_quorumlab_use")
        watch.install()
        use.SearchWatch(watch.note, watch.may_be_of_project).install()
        watch.note(use.STARTED, "")
    sys.path.remove(folder)  # the user's script must find the search path that it has by hand
    this = sys.modules.pop(__name__)
    try:
        __import__(__name__)  # the environment's own `sitecustomize`, which this file hides
    except ImportError:
        sys.modules[__name__] = this
