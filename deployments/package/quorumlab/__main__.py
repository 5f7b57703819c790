"""`python -m quorumlab` is the command `quorumlab`, for a Python whose scripts are not on the PATH."""

import sys

if __name__ == "__main__":
    if not sys.flags.safe_path:
        del sys.path[0]  # the current folder, where a user's `random.py` would hide Python's

    from quorumlab.flows.cli.main import main

    main()
