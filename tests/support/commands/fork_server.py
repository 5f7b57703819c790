"""Execute some code, then fork for each request of a `stand_in.py`. See `warm.py`.

    python fork_server.py CHANNEL CODE

CHANNEL is a file descriptor. This script imports only the standard library.
"""

import gc
import marshal
import os
import runpy
import signal
import socket
import sys


def serve(channel, code):
    prepared = {"after_fork": lambda: None}
    exec(code, prepared)
    gc.freeze()
    arguments, folder, variables, umask = next_request(channel)
    os.chdir(folder)
    os.umask(umask)
    os.environ.clear()
    os.environb.update(variables)
    prepared["after_fork"]()
    if arguments[0] == "-c":
        sys.argv, main = ["-c", *arguments[2:]], type(sys)("__main__")
        sys.path.insert(0, "")
        sys.modules["__main__"] = main
        exec(arguments[1], vars(main))
    else:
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
        request = marshal.load(talk.buffer)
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
    serve(socket.socket(fileno=int(sys.argv[1])), sys.argv[2])
