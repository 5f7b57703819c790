"""Stand in for `python ARGUMENTS`, which runs in a fork of `fork_server.py`.

    python -I -S stand_in.py CHANNEL PIPE ARGUMENTS

It hands its folder, variables and standard streams to the fork, writes the fork's process id to PIPE,
and ends as the fork ends. CHANNEL and PIPE are file descriptors.

It starts thousands of times, and importing `json`, `os`, `signal` and `socket` would take
three times as long as all else. So it uses the built-in modules beneath them.
"""

import _signal
import _socket
import marshal
import posix
import sys


def ask(channel, pipe, *arguments):
    server, (ours, theirs) = _socket.socket(fileno=int(channel)), _socket.socketpair()
    descriptors = b"".join(n.to_bytes(4, sys.byteorder) for n in (theirs.fileno(), 0, 1, 2))
    server.sendmsg([b"!"], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, descriptors)])
    theirs.close()
    server.close()
    ours.sendall(marshal.dumps([list(arguments), posix.getcwd(), posix.environ, posix.umask(0)]))
    with open(ours.detach(), "rb") as answers:  # noqa: PTH123 - a descriptor
        posix.write(int(pipe), answers.readline())
        code = int(answers.readline())
    if code < 0:
        if -code != _signal.SIGKILL:
            _signal.signal(-code, _signal.SIG_DFL)
        posix.kill(posix.getpid(), -code)
    posix._exit(code)


if __name__ == "__main__":
    ask(*sys.argv[1:])
