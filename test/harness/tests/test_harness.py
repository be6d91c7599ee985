"""Checks that the harness reports failures and leaves no process behind."""
import subprocess
import sys

import pytest

from harness import CallFailed, Failure
from harness.client import Client
from harness.operations import create, segments
from harness.process import Process, free_port, is_running, wait_for

SCRIPT = """
import sys
from harness.process import Process, wait_for
with Process(["sh", "-c", "echo $$; exec sleep 600"], sys.argv[1]) as process:
    print(wait_for("output", process.output), end="", flush=True)
    process.child.wait()
"""


def printed_pid(process):
    return int(wait_for("a process ID", lambda: process.output().endswith("\n") and process.output()))


def test_waiting_tolerates_only_the_named_exceptions():
    def refuse():
        raise CallFailed("refused")

    with pytest.raises(CallFailed):
        wait_for("a call", refuse)
    with pytest.raises(Failure, match="waited 0 s for a call: refused"):
        wait_for("a call", refuse, 0, tolerate=CallFailed)


def test_the_wait_for_background_work_names_what_is_pending(server):
    create(server, "notes", [1])
    server.put_object("segments", b"not a directory")
    Client(f"127.0.0.1:{server.port}", 60).flush("notes")  # Unlike the REST call, this does not wait for the segment.
    wait_for("a failed flush", lambda: any(server.metric("elanus_streamingnode_flush_retry_total")))
    with pytest.raises(Failure, match="background work.*flush"):
        server.await_idle(seconds=0)

    (server.data / "objects/segments").unlink()
    server.await_idle()
    assert len(segments(server)) == 1


def test_concurrent_processes_get_different_ports():
    ours = {free_port() for _ in range(400)}
    script = "from harness.process import free_port; print(*(free_port() for _ in range(400)))"
    theirs = set(map(int, subprocess.check_output([sys.executable, "-c", script]).split()))

    assert len(ours | theirs) == 800


def test_an_exit_is_reported_with_the_output_since_the_last_start(tmp_path):
    process = Process([], tmp_path / "log")
    for word in "first", "second":
        process.start(["sh", "-c", f"echo {word}; exit 3"])
        process.child.wait()

    with pytest.raises(Failure, match="exited with code 3; .* ends with:\nsecond\n$"):
        process.await_ready()


def test_leaving_the_block_kills_the_children(tmp_path):
    with Process(["sh", "-c", "sleep 600 & echo $!; wait"], tmp_path / "log") as process:
        child = printed_pid(process)
        assert is_running(child)

    wait_for("the child to exit", lambda: not is_running(child))


def test_a_process_does_not_outlive_a_killed_script(tmp_path):
    with Process([sys.executable, "-c", SCRIPT, tmp_path / "inner"], tmp_path / "log") as process:
        child = printed_pid(process)

    wait_for("the child to exit", lambda: not is_running(child))
