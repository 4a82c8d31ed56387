"""Every command of etcdctl, of 3.4.23 and of 3.5.1, for the server under test.

Commands that answer at once run in test_etcdctl_parity.py, which compares each answer with etcd's. Here are the others: what goes on
until a signal, what changes the cluster, and what takes its time.
"""

import re
import signal
import subprocess
import tempfile

import pytest
from command_line import Client
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, free_ports, in_venv
from test_etcdctl_parity import DEBIAN_ETCDCTL, after, script
from waiting import wait_until

PROGRAMS = {"3.4.23": DEBIAN_ETCDCTL, "3.5.1": in_venv("etcdctl")}

# Commands of what is not served yet, and those that ask no server.
LATER = {
    "auth": "users and roles", "role": "users and roles", "user": "users and roles",
    "completion": "asks no server", "help": "asks no server", "migrate": "asks no server",
    "version": "asks no server",
}  # fmt: skip


@pytest.fixture(scope="module")
def cluster(server, module_processes):
    cluster = Cluster(server, module_processes, 3).start()
    yield cluster
    cluster.close()


@pytest.fixture(scope="module", autouse=True)
def performance_checks(server, module_processes):
    """`check perf` writes for a minute, so it does that beside the other tests, on a member of its own."""
    member = Cluster(server, module_processes, 1, directory="perf").start().members[0]
    return {
        version: module_processes.start(
            [program, "--endpoints", member.endpoint, "check", "perf", f"--prefix=/{version}/"], f"perf-{version}"
        )
        for version, program in PROGRAMS.items()
    }


@pytest.fixture(params=PROGRAMS)
def version(request):
    return request.param


@pytest.fixture
def etcdctl(version, cluster):
    class Whole:
        endpoint = cluster.endpoints

    return Client(PROGRAMS[version], Whole)


def alarms(etcdctl, cluster, start):
    member = cluster.members[0]
    identity = member.status().header.member_id
    member.maintenance.Alarm(rpc_pb2.AlarmRequest(action="ACTIVATE", memberID=identity, alarm="NOSPACE"), timeout=60)
    alarm = f"memberID:{identity} alarm:NOSPACE \n".encode()
    assert etcdctl.run("alarm", "list") == (alarm, [], 0)
    assert etcdctl.run("put", "a", "1")[1] == ["Error: etcdserver: mvcc: database space exceeded"]
    assert etcdctl.run("alarm", "disarm") == (alarm, [], 0)
    assert etcdctl.run("alarm", "list") == (b"", [], 0) and etcdctl.run("put", "a", "1")[2] == 0


def defragment(etcdctl, cluster, start):
    done = "".join(f"Finished defragmenting etcd member[{member.endpoint}]\n" for member in cluster.members)
    assert etcdctl.run("defrag") == (done.encode(), [], 0)


def move_leader(etcdctl, cluster, start):
    leader = cluster.leader()
    other = next(member for member in cluster.members if member is not leader)
    names = [f"{member.status().header.member_id:x}" for member in (leader, other)]
    # The endpoints are taken from the flag alone.
    outcome = etcdctl.run("move-leader", names[1], "--endpoints", cluster.endpoints, env={"ETCDCTL_ENDPOINTS": None})
    assert outcome == (f"Leadership transferred from {names[0]} to {names[1]}\n".encode(), [], 0)
    wait_until(lambda: cluster.leader() is other, f"{other.name} to lead")


def change_members(etcdctl: Client, cluster: Cluster, start: object) -> None:
    first, second = (f"--peer-urls=http://127.0.0.1:{port}" for port in free_ports(2))
    # etcd refuses for five seconds after its members have met.
    added = wait_until(lambda: etcdctl.run("member", "add", "new", "--learner", first)[0], "the addition")
    member = added.split()[1].decode()
    assert "in sync with leader" in etcdctl.run("member", "promote", member)[1][0]
    assert b" updated in cluster " in etcdctl.run("member", "update", member, second)[0]
    assert b" removed from cluster " in etcdctl.run("member", "remove", member)[0]


def snapshot(etcdctl: Client, cluster: Cluster, start: object) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file, one = f"{folder}/saved.db", {"ETCDCTL_ENDPOINTS": cluster.members[0].endpoint}
        assert etcdctl.run("snapshot", "save", file, env=one) == (f"Snapshot saved at {file}\n".encode(), [], 0)
        assert etcdctl.run("snapshot", "status", file)[2] == 0
        assert etcdctl.run("snapshot", "restore", file, "--data-dir", f"{folder}/etcd")[2] == 0


def lock(etcdctl, cluster, start):
    first = start(etcdctl, "lock", "l").wait_for(b"\n\n")
    second = start(etcdctl, "lock", "l", "--", "sh", "-c", "echo $ETCD_LOCK_KEY; exit 3")
    keys = lambda: etcdctl.run("get", "l/", "--prefix", "--keys-only")[0].count(b"l/")  # noqa: E731
    wait_until(lambda: keys() == 2, "the second to stand in the queue")
    assert re.fullmatch(rb"l/[0-9a-f]+\n\n", first.output) and second.process.poll() is None
    assert first.end(signal.SIGINT)[2] == 0
    output, _, status = second.end()
    assert re.fullmatch(rb"l/[0-9a-f]+\n", output) and status in (3, 1)  # 3.4 has one status for all
    wait_until(lambda: keys() == 0, "the keys to be gone")


def elect(etcdctl, cluster, start):
    follower = start(etcdctl, "elect", "-l", "e")
    first = start(etcdctl, "elect", "e", "one").wait_for(b"one\n")
    second = start(etcdctl, "elect", "e", "two")
    follower.wait_for(b"one\n")
    assert first.end(signal.SIGINT)[2] == 0
    second.wait_for(b"two\n")
    follower.wait_for(b"two\n")
    assert second.end(signal.SIGINT)[2] == 0


def make_mirror(etcdctl, cluster, start):
    etcdctl.run("put", "from/a", "1")
    start(etcdctl, "make-mirror", "--prefix=from/", "--dest-prefix=to/", cluster.members[0].endpoint)
    wait_until(lambda: etcdctl.run("get", "to/a")[0] == b"to/a\n1\n", "what was there")
    etcdctl.run("put", "from/b", "2")
    etcdctl.run("del", "from/a")
    wait_until(lambda: etcdctl.run("get", "to/", "--prefix")[0] == b"to/b\n2\n", "what changed")
    etcdctl.run("del", "to/", "--prefix")


def check_data_scale(etcdctl, cluster, start):
    done = etcdctl.check_data_scale()
    assert done.returncode == 0 and b"\nPASS: Approximate system memory used : " in done.stdout, done.stdout[-500:]


CALLS = {
    "snapshot save": snapshot, "snapshot status": snapshot, "snapshot restore": snapshot,
    "alarm disarm": alarms, "alarm list": alarms, "defrag": defragment, "move-leader": move_leader, "lock": lock, "elect": elect,
    "make-mirror": make_mirror, "check datascale": check_data_scale,
    "member add": change_members, "member promote": change_members, "member remove": change_members, "member update": change_members,
}  # fmt: skip


@pytest.mark.parametrize("call", dict.fromkeys(CALLS.values()), ids=lambda call: call.__name__)
def test_a_command_does_its_work(etcdctl, cluster, start, call):
    call(etcdctl, cluster, start)


def test_no_command_is_left_out(version):
    overview = subprocess.run([PROGRAMS[version], "help"], env={"ETCDCTL_API": "3"}, capture_output=True, text=True, timeout=60).stdout
    commands = set(re.findall(r"^\t([a-z-]+(?: [a-z-]+)?)\t+[A-Z\[]", overview, re.MULTILINE))
    assert len(commands) > 40
    steps = [" ".join(step.arguments) + " " for step in script("/k", "1") + after("/k", 5)]
    called = {command for command in commands if any(step.startswith(f"{command} ") for step in steps)}
    left = {command for command in commands - called - CALLS.keys() - {"check perf"}}
    assert {command for command in left if not any(f"{command} ".startswith(f"{name} ") for name in LATER)} == set()


@pytest.mark.long("store")
def test_the_performance_is_checked(performance_checks, module_processes, version):
    """Whether a machine is fast enough is not the question here."""
    process = performance_checks[version]
    wait_until(lambda: process.poll() is not None, "the check to end", seconds=200)
    output = (module_processes.directory / f"perf-{version}.log").read_text()
    assert re.search(r"Throughput (is|too low:) \d+ writes/s", output) and "ERROR" not in output
    assert process.returncode == (0 if output.endswith("\nPASS\n") else 1)
