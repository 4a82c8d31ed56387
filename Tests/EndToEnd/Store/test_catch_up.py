"""A follower whose entries have left the leader's log gets the state: paced, resumed after a break, and only once."""

import json
import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member, Server, free_ports, released_gulpd
from live_folder import paths_in
from waiting import wait_until
from writers import Writers, assert_nothing_lost

pytestmark = pytest.mark.gulpd_only("etcd neither paces nor resumes a snapshot")

MIB = 1 << 20
STATE_MIB = 6
# A new leader begins a transfer anew, so a loaded machine must not cause an election.
FLAGS = ["--snapshot-count", "10", "--election-timeout", "3000"]
SLOW = ["--catch-up-bytes-per-second", str(MIB)]


def lines(member: Member, message: str) -> list[dict[str, str]]:
    """The whole lines with this message since the member's last start."""
    return [json.loads(line) for line in member.log.split("\n")[:-1] if f'"{message}"' in line]


def wait_for_line(member: Member, message: str) -> dict[str, str]:
    return wait_until(lambda: lines(member, message), f"{member.name} to log '{message}'")[-1]


def leave_behind(cluster: Cluster) -> tuple[Member, Member]:
    """Runs two members until they have a state and have cut their logs. Returns the leader and the stopped third."""
    away = cluster.members[2]
    for member in [member.start() for member in cluster.members[:2]]:
        member.wait_ready()
    away.start().wait_ready().kill()
    leader = cluster.leader()
    for number in range(STATE_MIB * 4):
        leader.kv.Put(rpc_pb2.PutRequest(key=b"large%d" % number, value=os.urandom(MIB // 4)), timeout=30)
    # The branch that is not taken fills the log past its 64 MiB, and leaves the state small.
    unused = rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=b"unused", value=bytes(MIB)))
    for _ in range(75):
        leader.kv.Txn(rpc_pb2.TxnRequest(failure=[unused]), timeout=30)
    for member in cluster.members[:2]:
        first_file = member.data / "member/log/records/000001.log"

        def is_cut(file: Path = first_file) -> bool:
            # A file that was cut off keeps its name until the log needs another file.
            leader.kv.Txn(rpc_pb2.TxnRequest(failure=[unused]), timeout=30)
            return not file.exists()

        wait_until(is_cut, f"{member.name} to cut its log")
    return leader, away


def assert_caught_up_by_one_snapshot(cluster: Cluster, away: Member) -> None:
    away.wait_ready()
    cluster.wait_same_revision()
    cluster.assert_same_hash()
    assert len(lines(away, "installing a snapshot")) == 1
    assert not paths_in(away.data, "member/state/incoming-*")


@pytest.mark.long("store")
def test_a_slow_transfer_under_writes_needs_one_snapshot(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=FLAGS + SLOW + ["--snapshot-count", "100"])
    leader, away = leave_behind(cluster)
    wait_for_line(away.start(), "receiving a snapshot")
    away.process.send_signal(signal.SIGSTOP)
    with Writers(cluster, threads=8) as writers:
        # The log keeps 5,000 entries, so it no longer reaches back to the snapshot.
        wait_until(lambda: writers.count >= 6000, "6000 acknowledged puts", seconds=200)
        away.process.send_signal(signal.SIGCONT)
        wait_for_line(leader, "a follower has caught up")
    assert_caught_up_by_one_snapshot(cluster, away)
    assert_nothing_lost(cluster, writers.acknowledged)


@pytest.mark.long("store")
def test_a_follower_works_off_a_backlog_with_flushes_in_between(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=[*FLAGS, "--catch-up-bytes-per-second", str(4 * MIB)])
    leader, away = leave_behind(cluster)
    wait_for_line(away.start(), "receiving a snapshot")
    away.process.send_signal(signal.SIGSTOP)
    for _ in range(40):
        leader.kv.Put(rpc_pb2.PutRequest(key=b"backlog", value=os.urandom(MIB)), timeout=30)
    away.process.send_signal(signal.SIGCONT)
    assert_caught_up_by_one_snapshot(cluster, away)


@pytest.mark.parametrize("victim", [pytest.param("follower", marks=pytest.mark.long("store")), "connection"])
def test_a_transfer_goes_on_where_it_broke_off(make_cluster: Callable[..., Cluster], victim: str) -> None:
    cluster = make_cluster(3, flags=FLAGS + SLOW)
    (port,) = free_ports(1)
    cluster.members[2].flags += ["--listen-peer-urls", f"http://127.0.0.1:{port}"]
    forward = [sys.executable, Path(__file__).parents[1] / "link.py", f"{cluster.members[2].peer_port}:{port}"]
    link = cluster.processes.start(forward, "link")
    leader, away = leave_behind(cluster)
    kept = int(wait_for_line(away.start(), "received part of a snapshot")["bytes"])
    if victim == "follower":
        away.kill()
        away.start()
    else:
        link.kill()
        link.wait()
        cluster.processes.start(forward, "link")
    resumed = wait_for_line(away, "resuming a snapshot")
    assert MIB <= kept <= int(resumed["bytes"])
    assert wait_for_line(leader, "resuming a snapshot")["bytes"] == resumed["bytes"]
    assert_caught_up_by_one_snapshot(cluster, away)
    assert 0 < int(wait_for_line(leader, "sent part of a snapshot")["percent"]) < 100


@pytest.mark.long("store")
def test_a_new_leader_does_not_continue_the_snapshot_of_the_old_one(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=FLAGS + SLOW)
    leader, away = leave_behind(cluster)
    wait_for_line(away.start(), "received part of a snapshot")
    assert leader.stop() == 0
    leader.start().wait_ready()
    assert_caught_up_by_one_snapshot(cluster, away)
    assert len(lines(away, "receiving a snapshot")) >= 2
    assert not lines(away, "resuming a snapshot")


@pytest.mark.needs_root("the released gulpd serves clients only as root")
@pytest.mark.long("upgrade")
@pytest.mark.parametrize("released", [[0, 1], [2]], ids=["sender", "receiver"])
def test_a_released_member_takes_part(make_cluster: Callable[..., Cluster], released: list[int]) -> None:
    cluster = make_cluster(3, flags=FLAGS)
    for place in released:
        cluster.members[place].server = Server(released_gulpd(), "gulpd")
    _, away = leave_behind(cluster)
    assert_caught_up_by_one_snapshot(cluster, away.start())
