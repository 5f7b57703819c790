"""Both ends of a warm start; see `warm.py`. This script imports only the standard library.

    python fork_server.py serve CHANNEL CODE           execute CODE, then fork for each request
    python fork_server.py ask CHANNEL PIPE ARGUMENTS   stand in for `python ARGUMENTS`

The stand-in hands its folder, variables and standard streams to the fork, writes the fork's process
id to PIPE, and ends as the fork ends. CHANNEL and PIPE are file descriptors.
"""

import gc
import json
import os
import signal
import socket
import sys


def ask(channel, pipe, *arguments):
    ours, theirs = socket.socketpair()
    with theirs:
        socket.send_fds(channel, [b"!"], [theirs.fileno(), 0, 1, 2])
    channel.close()
    with ours, ours.makefile("rw") as talk:
        request = [arguments, os.getcwd(), dict(os.environ), os.umask(0)]  # noqa: PTH109
        print(json.dumps(request), file=talk, flush=True)
        os.write(int(pipe), talk.readline().encode())
        code = int(talk.readline())
    if code < 0:
        if -code != signal.SIGKILL:
            signal.signal(-code, signal.SIG_DFL)
        os.kill(os.getpid(), -code)
    sys.exit(code)


def serve(channel, code):
    prepared = {"after_fork": lambda: None}
    exec(code, prepared)
    gc.freeze()
    arguments, folder, variables, umask = next_request(channel)
    os.chdir(folder)
    os.umask(umask)
    os.environ.clear()
    os.environ.update(variables)
    prepared["after_fork"]()
    if arguments[0] == "-c":
        sys.argv, main = ["-c", *arguments[2:]], type(sys)("__main__")
        sys.path.insert(0, "")
        sys.modules["__main__"] = main
        exec(arguments[1], vars(main))
    else:
        import runpy  # the stand-in starts sooner without it

        sys.argv = arguments
        runpy.run_path(arguments[0], run_name="__main__")


def next_request(channel):
    """Return a request, in a new fork. The server itself stays here until its channel closes."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    while descriptors := socket.recv_fds(channel, 1, 4)[1]:
        if not os.fork():
            channel.close()
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            return watched_fork(*descriptors)
        for descriptor in descriptors:
            os.close(descriptor)
    os._exit(0)


def watched_fork(connection, *streams):
    """Return the request in a child. This process reports how the child ends."""
    with socket.socket(fileno=connection) as stand_in, stand_in.makefile("rw") as talk:
        request = json.loads(talk.readline())
        if child := os.fork():
            print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), file=talk, flush=True)
            os._exit(0)
        os.setsid()
        for number, stream in enumerate(streams):
            os.dup2(stream, number)
            os.close(stream)
        print(os.getpid(), file=talk, flush=True)
    return request


if __name__ == "__main__":
    {"ask": ask, "serve": serve}[sys.argv[1]](socket.socket(fileno=int(sys.argv[2])), *sys.argv[3:])
