"""gulpd and megamd go on whatever becomes of their log and of the terminal that they were started from."""

import fcntl
import json
import os
import signal
import subprocess
import urllib.error

import pytest
from etcd3.etcdrpc import rpc_pb2
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("megamd is there, too")


@pytest.fixture
def start_both(make_cluster, programs, processes):
    """start_both(log): a member and an engine whose standard error is `log`, when both work; behind a command if there is one."""

    def start(log, *before):
        (member,) = make_cluster(1).members
        engine = [programs.megamd, "--endpoints", member.endpoint, "--name", "engine"]
        started = [processes.start([*before, *argv], "unused", log=log) for argv in (member.argv(), engine)]
        wait_until(lambda: works(member, "engine"), "the member to serve and the engine to lead")
        return member, started

    return start


def works(member, engine):
    """Whether the member takes a put, and the engine leads."""
    try:
        if member.http("/health")[0] != 200:
            return False
    except (urllib.error.URLError, OSError):
        return False
    member.kv.Put(rpc_pb2.PutRequest(key=b"k", value=b"v"), timeout=60)
    status = member.kv.Range(rpc_pb2.RangeRequest(key=b"/megam/engine/status"), timeout=60).kvs
    return bool(status) and json.loads(status[0].value)["leader"] == engine


def end(started):
    """The exit statuses after SIGTERM, the engine's first."""
    statuses = []
    for process in reversed(started):
        process.terminate()
        statuses.append(process.wait(30))
    return statuses


def test_a_full_disk_under_the_log_ends_nothing(start_both):
    with open("/dev/full", "wb") as log:
        member, started = start_both(log)
    assert end(started) == [0, 0]


def test_a_reader_of_the_log_that_is_gone_ends_nothing(start_both):
    reader, writer = os.pipe()
    member, started = start_both(writer)
    os.close(writer)
    os.close(reader)
    assert end(started) == [0, 0]


def test_a_reader_of_the_log_that_does_not_read_holds_up_nothing_and_misses_nothing_that_fits(start_both):
    reader, writer = os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETFL, os.O_NONBLOCK)
    filled = os.write(writer, b"\n" * (1 << 20))
    # The programs share the open file, and wait at their writes.
    fcntl.fcntl(writer, fcntl.F_SETFL, 0)
    # The pipe is full before the first line.
    member, started = start_both(writer)
    os.close(writer)
    assert len(os.read(reader, filled)) == filled
    assert end(started) == [0, 0]
    with open(reader, "rb") as log:
        lines = log.read().splitlines()
    assert any(b"ready to serve client requests" in line for line in lines)
    assert all(json.loads(line)["level"] for line in lines)


def test_standard_files_that_are_closed_are_not_taken_for_others(start_both):
    member, started = start_both(None, "sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh")
    for process in started:
        assert {os.readlink(f"/proc/{process.pid}/fd/{number}") for number in range(3)} == {"/dev/null"}
    assert end(started) == [0, 0]


def test_signals_that_ask_for_nothing_end_nothing(start_both):
    member, started = start_both(None)
    for process in started:
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2, signal.SIGPIPE):
            process.send_signal(number)
    assert works(member, "engine")
    assert end(started) == [0, 0]


@pytest.mark.parametrize("name", ["gulpd", "megamd"])
def test_help_that_cannot_be_written_is_a_failure(programs, name):
    with open("/dev/full", "wb") as full:
        done = subprocess.run([getattr(programs, name), "--help"], stdout=full, stderr=subprocess.PIPE, text=True, timeout=60)
    assert done.returncode == 1 and "No space left" in done.stderr
