"""Members compare their data. The one that differs from a quorum is stopped and rebuilt: docs/store/self-repair.md."""

import contextlib
import json
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import grpc
import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2
from harness import READY, Cluster, Member, built
from logins import QUICK_HASHES, b64, enable_logins, password_of
from snapshots import founder_flags, metric, put, save, snapshot
from tampering import replace_value
from waiting import wait_until
from writers import Writers

pytestmark = pytest.mark.gulpd_only("etcd stops the whole cluster")

MakeCluster = Callable[..., Cluster]
RIGHT, WRONG = b"the right value", b"the wrong value"
NOT_AT_START = "--experimental-initial-corrupt-check=false"
AFTER_EACH_COMPACTION = "--experimental-compact-hash-check-time=1ms"
OFTEN = "--experimental-corrupt-check-time=1ms"


def checks(member: Member, outcome: str) -> float:
    return metric(member, rf'gulpd_corruption_checks_total\{{outcome="{outcome}"\}}')


def alarms(member: Member) -> list[tuple[int, int]]:
    return [(alarm.memberID, alarm.alarm) for alarm in member.maintenance.Alarm(rpc_pb2.AlarmRequest(), timeout=30).alarms]


def value(member: Member) -> bytes:
    return member.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=30, wait_for_ready=True).kvs[0].value


def compact(member: Member) -> None:
    member.kv.Compact(rpc_pb2.CompactionRequest(revision=put(member, b"other")), timeout=30)


def tamper(cluster: Cluster, member: Member) -> int:
    """Stops the member and changes its copy of a value. Returns its id."""
    put(member, b"key", RIGHT)
    note = member.data / "member/cluster.json"
    others = len(cluster.members) - 1
    wait_until(lambda: note.exists() and len(json.loads(note.read_text())["endpoints"]) == others, "the note of the others")
    identity = member.status().header.member_id
    assert member.stop() == 0
    replace_value(member.data, RIGHT, WRONG)
    return identity


def is_member_again(machine: Member) -> bool:
    return READY in machine.log.partition("this proxy joins the members")[2]


def lead(cluster: Cluster, member: Member) -> None:
    request = rpc_pb2.MoveLeaderRequest(targetID=member.status().header.member_id)
    cluster.leader().maintenance.MoveLeader(request, timeout=30)
    assert cluster.leader() is member


@pytest.mark.long("features")
def test_a_leader_that_differs_after_a_compaction_is_rebuilt_and_its_data_is_kept(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, flags=[NOT_AT_START, AFTER_EACH_COMPACTION]).start()
    sound, other, corrupt = cluster.members
    old = tamper(cluster, corrupt)
    assert value(corrupt.start().wait_ready()) == WRONG
    lead(cluster, corrupt)

    with Writers(cluster, threads=1) as writers:
        compact(sound)
        wait_until(lambda: "self-repair has replaced a voter" in sound.log + other.log, "the rebuild")
    assert "differs from a quorum's" in corrupt.log and corrupt.is_running
    wait_until(lambda: is_member_again(corrupt), "the machine to serve as a member again")
    assert (corrupt.data / f"member/set-aside/{old:x}/member/identity").exists()
    assert [value(member) for member in cluster.members] == [RIGHT] * 3
    wait_until(lambda: alarms(sound) == [], "the alarm to be cleared")
    assert writers.count > 0
    cluster.wait_same_revision()
    cluster.assert_same_hash()


def test_without_self_repair_a_follower_that_differs_at_its_start_stays_out(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, flags=["--autopilot=false"]).start()
    sound, _, corrupt = cluster.members
    old = tamper(cluster, corrupt)
    # The first run is stopped by the alarm, and the second is refused.
    for _ in range(2):
        assert corrupt.start().wait_end() == 1
        assert "differs from that of a quorum" in corrupt.log and "member remove" in corrupt.log
    assert READY not in corrupt.log

    assert alarms(sound) == [(old, rpc_pb2.CORRUPT)]
    assert metric(sound, rf'gulpd_alarm\{{member="{old:x}",alarm="CORRUPT"\}}') == 1
    put(sound, b"writes", b"go on")
    assert [sound.http(path)[0] for path in ("/health", "/readyz")] == [200, 200]

    remove = sound.channel.unary_unary("/etcdserverpb.Cluster/MemberRemove")
    remove(rpc_pb2.MemberRemoveRequest(ID=old).SerializeToString(), timeout=30)
    wait_until(lambda: alarms(sound) == [], "the alarm to be cleared")

    # If all others were lost, this data would be the last copy.
    for member in cluster.members[:2]:
        member.kill()
    corrupt.flags.append("--force-new-cluster")
    assert value(corrupt.start().wait_ready()) == WRONG
    wait_until(lambda: alarms(corrupt) == [], "the only member to clear its alarm")


@pytest.mark.long("store")
def test_a_follower_is_found_and_rebuilt_with_tls_and_logins_on(make_cluster: MakeCluster, tmp_path: Path) -> None:
    authority = Authority(tmp_path / "authority")
    cluster = make_cluster(3, flags=QUICK_HASHES).secure(authority).start()
    sound, other, corrupt = cluster.members
    old = tamper(cluster, corrupt)
    root = enable_logins(sound, authority.anonymous.ssl_context())
    (tmp_path / "password").write_text(password_of("root"))
    corrupt.flags += ["--store-user=root", f"--store-password-file={tmp_path / 'password'}"]
    corrupt.start()
    wait_until(lambda: "self-repair has replaced a voter" in sound.log + other.log, "the rebuild")
    wait_until(lambda: is_member_again(corrupt), "the machine to serve as a member again")
    assert (corrupt.data / f"member/set-aside/{old:x}").exists()
    assert root.at(corrupt).log_in("root").do("kv/range", key="key")["kvs"][0]["value"] == b64(RIGHT.decode())
    wait_until(lambda: "alarms" not in root.do("maintenance/alarm"), "the alarm to be cleared")


def test_without_a_quorum_that_agrees_nobody_is_blamed(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2, flags=[NOT_AT_START, OFTEN]).start()
    sound, corrupt = cluster.members
    tamper(cluster, corrupt)
    corrupt.start().wait_ready()
    wait_until(lambda: metric(cluster.leader(), "gulpd_corruption_split") == 1, "the periodic check to report it")
    wait_until(lambda: "no quorum agrees" in sound.log + corrupt.log, "the log to say it")
    assert alarms(sound) == [] and (value(sound), value(corrupt)) == (RIGHT, WRONG)


def test_checks_of_an_idle_cluster_write_nothing(make_cluster: MakeCluster) -> None:
    leader = make_cluster(3, flags=[OFTEN]).start().leader()
    wait_until(lambda: checks(leader, "sound") >= 2, "the first checks")
    index, before = leader.status().raftIndex, checks(leader, "sound")
    wait_until(lambda: checks(leader, "sound") >= before + 2, "further checks")
    assert leader.status().raftIndex == index


@contextlib.contextmanager
def compacting(member: Member) -> Iterator[None]:
    """Deletes keys and compacts at the newest revision, several times a second."""
    stop = threading.Event()

    def run() -> None:
        while not stop.wait(0.15):
            with contextlib.suppress(grpc.RpcError):
                member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=b"other"), timeout=5)
                compact(member)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.mark.long("store")
def test_load_compactions_restarts_catch_ups_and_a_restore_raise_no_suspicion(make_cluster: MakeCluster) -> None:
    flags = [OFTEN, AFTER_EACH_COMPACTION, "--snapshot-count=50"]
    cluster = make_cluster(3, flags=flags).start()

    def wait_for_checks(cluster: Cluster) -> None:
        before = checks(cluster.leader(), "sound")
        wait_until(lambda: checks(cluster.leader(), "sound") >= before + 2, "two checks of all members")

    with Writers(cluster, threads=8) as writers, compacting(cluster.members[0]):
        for member, absence in zip(cluster.members[::-1], (7000, 10, 10)):
            wait_for_checks(cluster)
            member.kill()
            goal = writers.count + absence
            wait_until(lambda: writers.count > goal, "writes in the member's absence", seconds=200)
            member.start().wait_ready()
        wait_for_checks(cluster)
    assert "installing a snapshot" in cluster.members[2].log
    file = save(built("gulpctl"), cluster.members[0])
    cluster.stop()

    restored = make_cluster(3, directory="restored")
    for member in restored.members:
        snapshot(built("gulpctl"), "restore", file, *founder_flags(member))
        member.flags += flags
    compact(restored.start().members[0])
    wait_for_checks(restored)
    # A log holds all runs of its member.
    assert not any("differ" in member.log_path.read_text() for member in cluster.members)
