"""Start the worker: `python __main__.py MODEL`. Any Python must be able to read this file, to refuse itself."""

import sys

PACKAGE = "quorumlab_worker"
OLDEST = (3, 9)
TOO_OLD = "{0} is Python {1}.{2}, but a model needs {3}.{4} or later: pass a newer one to --python"

if __name__ == "__main__":
    if sys.version_info < OLDEST:
        import json

        text = TOO_OLD.format(sys.executable, *(sys.version_info[:2] + OLDEST))
        sys.stdout.write(json.dumps({"error": text}) + "\n")  # the answer to the first request
        sys.stdout.flush()
        sys.stdin.read()
        sys.exit(1)
    folder = __file__.rpartition("/")[0]
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]  # our modules must not hide the user's
    sys.modules[PACKAGE] = type(sys)(PACKAGE)
    sys.modules[PACKAGE].__path__ = [folder]
    __import__(PACKAGE + ".server").server.main(*sys.argv[1:])
