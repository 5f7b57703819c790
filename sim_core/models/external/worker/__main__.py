"""Start the worker: `python __main__.py MODEL`."""

import sys

PACKAGE = "quorumlab_worker"

if __name__ == "__main__":
    folder = __file__.rpartition("/")[0]
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]  # our modules must not hide the user's
    sys.modules[PACKAGE] = type(sys)(PACKAGE)
    sys.modules[PACKAGE].__path__ = [folder]
    __import__(f"{PACKAGE}.server").server.main(*sys.argv[1:])
