"""Children are forks only under the rule, inherit nothing from later, and outlive their server."""

import json
import subprocess
import sys
from textwrap import dedent

import pytest

from quorumlab.sim_core.system.machine.operating_system import can_fork

pytestmark = pytest.mark.skipif(not can_fork(), reason="this system starts interpreters")

CHILD = """
import gc, os, sys, threading
from quorumlab.tasks.processes.child_process import from_parent

def main():
    parent, arguments = from_parent()
    files = [os.path.realpath(f"/proc/self/fd/{n}") for n in os.listdir("/proc/self/fd")]
    parent.send({
        "arguments": arguments, "is_fork": "colorsys" in sys.modules, "files": files,
        "threads": len(os.listdir("/proc/self/task")), "has_plugin": "plugin" in sys.modules,
        "gc": gc.get_threshold(),
        "variables": dict(os.environ), "folder": os.getcwd(), "session": os.getsid(0) == os.getpid(),
    })
    sys.exit(parent.recv())

def pid():
    return os.getpid()

def refuse():
    from quorumlab.sim_core.errors import UserError
    raise UserError(f"refused by {os.getpid()}")

if __name__ == "__main__":
    main()
"""
START = """
import json, os, signal, sqlite3, threading, time
import psutil
from quorumlab.tasks.processes.child_process import ChildProcess
from quorumlab.tasks.processes.fork_servers import allow_forks, importing_for_children
from quorumlab.tasks.processes.prepared_pool import PreparedPool

def keep_server():
    with importing_for_children():
        import colorsys

def start_thread():
    threading.Thread(target=time.sleep, args=[60], daemon=True).start()

allow_forks()
"""


def result_of(folder, code):
    (folder / "child.py").write_text(CHILD)
    (folder / "plugin.py").touch()
    command = ["env", f"PYTHONPATH={folder}", sys.executable, "-c", START + dedent(code)]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_fork_has_the_imports_and_nothing_that_came_later(tmp_path):
    seen, cause = result_of(
        tmp_path,
        """
        os.environ["OF_THE_COMMAND"] = "1"
        early = open("early.txt", "w")
        import gc
        gc.set_threshold(100_000, 20, 20)
        keep_server()
        import plugin
        database = sqlite3.connect("ledger.db")
        database.execute("CREATE TABLE t (x)")
        start_thread()
        first = ChildProcess("child", environment={"PASSWORD": "of the first child"})
        first.connection.recv()
        os.chdir("/")
        child = ChildProcess("child", "a b", environment={"OWN": "2"})
        seen = child.connection.recv()
        child.connection.send("it has failed")
        print(json.dumps([seen, child.cause_of_death()]))
        first.close()
        """,
    )
    assert [name for name in seen.pop("files") if str(tmp_path) in name] == []
    fresh = [sys.executable, "-I", "-c", "import gc; print(list(gc.get_threshold()))"]
    assert seen == {
        "gc": json.loads(subprocess.check_output(fresh)),
        "arguments": ["a b"],
        "is_fork": True,
        "threads": 1,
        "has_plugin": False,
        "variables": {"OWN": "2"},
        "folder": "/",
        "session": True,
    }
    assert cause.endswith("ended with exit code 1: it has failed")


@pytest.mark.parametrize("before", ["start_thread()", "import plugin"])
def test_no_fork_after_a_thread_or_a_plugin(tmp_path, before):
    code = f"{before}\nkeep_server()\nprint(json.dumps(ChildProcess('child').connection.recv()))"
    seen = result_of(tmp_path, code)
    assert (seen["is_fork"], seen["has_plugin"]) == (False, False)


def test_children_and_the_command_go_on_if_the_server_is_killed(tmp_path):
    assert result_of(
        tmp_path,
        """
        keep_server()
        (server,) = psutil.Process().children()
        child = ChildProcess("child")
        child.connection.recv()
        server.kill()
        server.wait()
        has_ended = child.wait(0.3)
        later = ChildProcess("child").connection.recv()
        child.kill()
        print(json.dumps([has_ended, later["is_fork"], child.exit_code]))
        """,
    ) == [False, False, -9]


def test_helper_does_the_work_and_the_command_does_it_after_a_kill(tmp_path):
    ours, helper, refusal, afterwards = result_of(
        tmp_path,
        """
        keep_server()
        import child
        helpers = PreparedPool(child.pid)
        helpers.start()
        helper = helpers.call(child.pid)
        try:
            helpers.call(child.refuse)
        except Exception as error:
            refusal = str(error)
        os.kill(helper, signal.SIGKILL)
        print(json.dumps([os.getpid(), helper, refusal, [helpers.call(child.pid) for _ in "ab"]]))
        """,
    )
    assert helper != ours
    assert (refusal, afterwards) == (f"refused by {helper}", [ours, ours])
