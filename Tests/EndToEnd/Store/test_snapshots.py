"""Snapshots: saving, checking and restoring, and moving a store between gulpd and etcd."""

import base64
import hashlib
import os
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from gateway import Gateway
from harness import Cluster, Member, Processes, Server, free_ports, in_venv
from logins import Caller
from shared_data import shared_data
from snapshots import MakeCluster, founder_flags, keys, leases, metric, put, restore, save, snapshot
from waiting import wait_until
from writers import Writers, assert_nothing_lost

pytestmark = pytest.mark.gulpd_only("gulpctl restores gulpd's data directories")

ETCDCTL = in_venv("etcdctl")
ETCDUTL = in_venv("etcdutl")
STREAMS = "gulpd_snapshot_streams"


def delete(member: Member, key: bytes, end: bytes) -> int:
    return member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key, range_end=end), timeout=30).header.revision


def compact(member: Member, revision: int) -> None:
    member.kv.Compact(rpc_pb2.CompactionRequest(revision=revision, physical=True), timeout=60)


def fill(member: Member) -> int:
    """Writes leases, large values and enough records for a tree of three levels. The last revision, returned, is a deletion."""
    dice = random.Random(16)
    for lease in (5, 6, 2**62):
        rpc_pb2_grpc.LeaseStub(member.channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(ID=lease, TTL=5000 + lease % 10), timeout=30)
    for turn in range(20):
        puts = [
            rpc_pb2.PutRequest(key=b"k%03d" % key, value=dice.randbytes(dice.choice([0, 50, 900, 2100])), lease=dice.choice([0, 5, 6]))
            for key in dice.sample(range(1000), 120)
        ]
        member.kv.Txn(rpc_pb2.TxnRequest(success=[rpc_pb2.RequestOp(request_put=one) for one in puts]), timeout=30)
        delete(member, b"k%02d" % turn, b"k%02d" % (turn + 3))
    put(member, b"\xff\0large", dice.randbytes(1_500_000))
    return delete(member, b"k90", b"k92")


def state(member: Member) -> tuple:
    return member.hash_kv(), keys(member), leases(member)


@pytest.fixture(scope="module")
def source(server: Server, module_processes: Processes) -> Iterator[Member]:
    """A filled member that no test changes."""
    cluster = Cluster(server, module_processes, 1).start()
    fill(cluster.members[0])
    yield cluster.members[0]
    cluster.close()


@pytest.fixture(scope="module")
def saved(gulpctl: str, source: Member) -> Path:
    return save(gulpctl, source)


@pytest.mark.parametrize(
    "kept",
    [pytest.param(None, marks=pytest.mark.long("store")), pytest.param(15, marks=pytest.mark.long("store")), 0],
    ids=["whole history", "compacted", "compacted at a last deletion"],
)
def test_a_store_moves_in_from_etcd_and_out_again(make_cluster: MakeCluster, reference: Server, gulpctl: str, kept: int | None) -> None:
    def grow(member: Member) -> None:
        revision = fill(member)
        if kept is not None:
            compact(member, revision - kept)

    first = make_cluster(1, server=reference, directory="first").start().members[0]
    grow(first)
    # The hash makes etcd write its last batch into the file.
    expected = state(first)
    ours = restore(gulpctl, save(gulpctl, first), make_cluster(1))
    assert state(ours) == expected

    for member in (first, ours):
        for lease in expected[2]:
            rpc_pb2_grpc.LeaseStub(member.channel).LeaseRevoke(rpc_pb2.LeaseRevokeRequest(ID=lease), timeout=30)
        grow(member)
    file = ours.processes.directory / "exported.db"
    snapshot(gulpctl, "export", "--format", "etcd", file, "--endpoints", ours.endpoint)
    assert "exists; name a new file" in snapshot(gulpctl, "export", file, "--endpoints", ours.endpoint, status=128).stderr
    last = restore(ETCDUTL, file, make_cluster(1, server=reference, directory="last"))
    assert state(last) == state(ours) == state(first)

    # bbolt takes our tree apart, and then finds its pages in order.
    for member in (ours, last):
        delete(member, b"k", b"k8")
        compact(member, put(member, b"end"))
    assert state(last) == state(ours)
    snapshot(ETCDUTL, "status", save(ETCDCTL, last))


@pytest.mark.long("store")
def test_a_history_longer_than_one_scan_is_saved_whole(make_cluster: MakeCluster, gulpctl: str) -> None:
    member = make_cluster(1).start().members[0]
    # The first scan ends inside a transaction.
    puts = [rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=b"%d" % key, value=bytes(100_000))) for key in range(10)]
    for _ in range(36):
        member.kv.Txn(rpc_pb2.TxnRequest(success=puts), timeout=30)
    assert state(restore(gulpctl, save(gulpctl, member), make_cluster(1, directory="restored"))) == state(member)


def test_an_empty_store_is_restored_by_both(make_cluster: MakeCluster, reference: Server, gulpctl: str) -> None:
    file = save(ETCDCTL, make_cluster(1).start().members[0])
    assert put(restore(gulpctl, file, make_cluster(1, directory="ours")), b"a") == 2
    assert put(restore(ETCDCTL, file, make_cluster(1, server=reference, directory="theirs")), b"a") == 2


@pytest.mark.parametrize("version", ["3.4.23", "3.5.16", "3.6.0"])
def test_a_snapshot_of_each_etcd_is_imported(make_cluster: MakeCluster, gulpctl: str, version: str) -> None:
    file = shared_data("etcd-snapshots", f"{version}.db")
    member = make_cluster(1).members[0]
    snapshot(gulpctl, "import", file, *founder_flags(member))
    hashed, compacted, revision = member.start().wait_ready().hash_kv()
    rows = [
        f"{kv.key.decode()} {kv.create_revision} {kv.mod_revision} {kv.version} {kv.lease} {hashlib.sha256(kv.value).hexdigest()[:16]}"
        for kv in keys(member, keys_only=False)
    ]
    held = [f"revision {revision}", *rows, f"hashkv {hashed} compacted at {compacted}"]
    held += [f"lease {lease:016x} {ttl}" for lease, (ttl, _) in leases(member).items()]
    assert held == file.with_suffix(".txt").read_text().splitlines()[:-1]
    anybody = Caller(member)
    assert (len(anybody.do("auth/user/list")["users"]), len(anybody.do("auth/role/list")["roles"])) == (2, 1)


def test_status_prints_what_etcdctl_prints(gulpctl: str, saved: Path) -> None:
    for form in ("simple", "json", "table", "fields"):
        assert snapshot(gulpctl, "status", saved, "-w", form).stdout == snapshot(ETCDCTL, "status", saved, "-w", form).stdout
    assert saved.stat().st_mode & 0o777 == 0o600


def test_the_json_gateway_streams_a_snapshot(source: Member) -> None:
    with Gateway(source).stream("/v3/maintenance/snapshot", {}) as stream:
        results = [line["result"] for line in stream.rest()]
    *parts, checksum = [base64.b64decode(result["blob"]) for result in results]
    assert hashlib.sha256(b"".join(parts)).digest() == checksum
    assert int(results[0]["remaining_bytes"]) == sum(map(len, parts[1:]))


def test_three_are_restored_from_a_snapshot_taken_under_writes(three: Cluster, make_cluster: MakeCluster, gulpctl: str) -> None:
    with Writers(three) as writers:
        wait_until(lambda: writers.count > 200, "some writes")
        before = three.members[0].revision()
        file = save(ETCDCTL, three.members[0])
    restored = make_cluster(3, directory="restored")
    restored.members[1].flags.append(f"--wal-dir={file.parent}/other/log")
    hashed, _, revision = restore(gulpctl, file, restored).hash_kv()
    assert revision >= before and hashed == three.members[0].hash_kv(revision)[0]
    put(restored.members[1], b"later")
    restored.kill_all()
    restored.start().wait_same_revision(at_least=revision + 1)
    assert_nothing_lost(restored, [one for one in writers.acknowledged if one.revision <= revision])


def test_a_member_that_joins_later_gets_the_restored_state(make_cluster: MakeCluster, gulpctl: str, source: Member, saved: Path) -> None:
    founder = restore(gulpctl, saved, make_cluster(1))
    late = make_cluster(1, directory="late", flags=["--initial-cluster-state=existing"]).members[0]
    url = f"http://127.0.0.1:{late.peer_port}"
    late.name, late.cluster = "late", f"{founder.cluster},late={url}"
    rpc_pb2_grpc.ClusterStub(founder.channel).MemberAdd(rpc_pb2.MemberAddRequest(peerURLs=[url]), timeout=30)
    assert state(late.start().wait_ready()) == state(source)


def test_a_founder_with_another_snapshot_is_kept_out(make_cluster: MakeCluster, gulpctl: str, saved: Path) -> None:
    other = save(gulpctl, make_cluster(1, directory="other").start().members[0])
    members = make_cluster(3).members
    for member, file in zip(members, (saved, saved, other)):
        snapshot(gulpctl, "restore", file, *founder_flags(member))
        member.start()
    put(members[0].wait_ready(), b"later")
    cluster_id = f"{members[0].status().header.cluster_id:x}"
    wait_until(lambda: cluster_id in members[2].log, "the third member to name the others' cluster")
    assert members[2].status().leader == 0 and members[2].revision() == 1


def test_a_bumped_revision_is_compacted(make_cluster: MakeCluster, reference: Server, gulpctl: str, source: Member, saved: Path) -> None:
    member = restore(gulpctl, saved, make_cluster(1), "--bump-revision=1000000", "--mark-compacted")
    bumped = source.revision() + 1_000_000
    assert member.hash_kv()[1:] == (bumped, bumped) and keys(member) == keys(source)
    assert state(restore(ETCDUTL, save(gulpctl, member), make_cluster(1, server=reference, directory="etcd"))) == state(member)
    assert put(member, b"next") == bumped + 1


def test_the_data_is_rescued_without_a_quorum_and_from_a_killed_member(three: Cluster, make_cluster: MakeCluster, gulpctl: str) -> None:
    survivor = three.leader()
    fill(survivor)
    expected = state(survivor)
    for member in three.members:
        if member is not survivor:
            member.kill()
    wait_until(lambda: survivor.status().leader == 0, "the leader to step down")
    online = save(gulpctl, survivor)
    offline = online.with_name("offline.db")
    assert str(survivor.process.pid) in snapshot(gulpctl, "export", offline, "--data-dir", survivor.data, status=1).stderr
    survivor.kill()
    snapshot(gulpctl, "export", offline, "--data-dir", survivor.data)
    for file in (online, offline):
        assert state(restore(gulpctl, file, make_cluster(1, directory=file.stem))) == expected


def test_a_store_with_auth_on_is_opened_on_request(make_cluster: MakeCluster, reference: Server, gulpctl: str) -> None:
    etcd = make_cluster(1, server=reference, directory="etcd", flags=["--bcrypt-cost=4"]).start().members[0]
    for command in ("put secret 1", "user add root:pw", "auth enable"):
        subprocess.run([ETCDCTL, "--endpoints", etcd.endpoint, *command.split()], check=True, capture_output=True, timeout=60)
    etcd.stop()
    file, cluster = etcd.data / "member/snap/db", make_cluster(1)
    command = ["import", file, *founder_flags(cluster.members[0])]
    assert "add --skip-hash-check" in snapshot(gulpctl, *command, status=1).stderr
    assert not cluster.members[0].data.exists()
    assert [kv.key for kv in keys(restore(gulpctl, file, cluster, "--skip-hash-check", "--without-auth"))] == [b"secret"]


def test_a_foreign_cut_or_damaged_file_is_refused(gulpctl: str, saved: Path, processes: Processes) -> None:
    good, file = saved.read_bytes(), processes.directory / "bad.db"

    def flipped(place: int) -> bytes:
        return good[:place] + bytes([good[place] ^ 1]) + good[place + 1 :]

    bad_page = flipped(len(good) - 32 - 4096)[:-32]
    for content, complaint in [
        (b"", "is no snapshot of gulpd or etcd: it is empty"),
        (b"SQLite format 3\0" * 1000, "is no snapshot"),
        (good[:100], "is cut short"),
        (good[: 100 * 4096], "is cut short"),
        (good[:-1], "is damaged: it does not end with a whole SHA-256"),
        (flipped(40), "is damaged: a meta page"),
        (flipped(len(good) - 500_000), "is damaged: it does not match its SHA-256"),
        (bad_page + hashlib.sha256(bad_page).digest(), "is damaged: page"),
    ]:
        file.write_bytes(content)
        for command in (["status"], ["restore", "--data-dir", file.parent / "new"]):
            assert snapshot(gulpctl, *command, file, status=1).stderr.startswith(f"Error: {file} {complaint}")
        assert os.listdir(file.parent) == [file.name]


def test_a_restore_with_wrong_flags_writes_nothing(gulpctl: str, source: Member, saved: Path, processes: Processes) -> None:
    for flags, status, complaint in [
        (["--data-dir", source.data], 1, "not empty: it holds member"),
        (["--wal-dir", source.data / "member/log"], 1, "not empty: it holds records"),
        (["--wal-dir", saved / "log"], 1, "Not a directory"),
        (["--wal-dir", processes.directory / "new/data/member/wal"], 1, "could not rename"),
        (["--initial-cluster=other=http://127.0.0.1:1"], 1, "couldn't find local name"),
        (["--initial-advertise-peer-urls=nonsense"], 1, "--initial-advertise-peer-urls"),
        (["--bump-revision=5"], 128, "--mark-compacted"),
        (["--bump-revision=-5", "--mark-compacted"], 1, "--bump-revision must be between"),
        ([f"--bump-revision={2**63 - 1}", "--mark-compacted"], 1, "--bump-revision must be between"),
    ]:
        done = snapshot(gulpctl, "restore", saved, "--data-dir", processes.directory / "new/data", *flags, status=status)
        assert complaint in done.stderr and os.listdir(processes.directory) == []


def test_the_drafts_of_a_killed_member_do_not_stop_a_restore(gulpctl: str, saved: Path, processes: Processes) -> None:
    for name in ("cluster.json.new", "earlier-cluster.new"):
        (processes.directory / name).write_text("{")
    snapshot(gulpctl, "restore", saved, "--data-dir", processes.directory)
    assert (processes.directory / "member/identity").exists()


def test_a_failed_save_leaves_the_old_file(gulpctl: str, source: Member, processes: Processes) -> None:
    file = processes.directory / "old.db"
    file.write_text("old")
    snapshot(gulpctl, "save", file, f"--endpoints=127.0.0.1:{free_ports(1)[0]}", "--command-timeout=200ms", status=5)
    assert "one selected node" in snapshot(gulpctl, "save", file, f"--endpoints={source.endpoint},{source.endpoint}", status=5).stderr
    assert "not a regular file" in snapshot(gulpctl, "save", file.parent, f"--endpoints={source.endpoint}", status=5).stderr
    assert os.listdir(file.parent) == [file.name] and file.read_text() == "old"


def stalled_download(member: Member) -> tuple[bytes, Iterator]:
    """The first part of a snapshot, and its call, whose window stays small."""
    options = [("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 65536)]
    stub = rpc_pb2_grpc.MaintenanceStub(grpc.insecure_channel(member.endpoint, options))
    call = stub.Snapshot(rpc_pb2.SnapshotRequest(), timeout=280)
    return next(call).blob, call


@pytest.mark.long("store")
def test_slow_clients_get_their_moment_and_hold_up_nothing(make_cluster: MakeCluster, gulpctl: str, saved: Path) -> None:
    member = restore(gulpctl, saved, make_cluster(1))
    expected = state(member)
    (first, slow), _staying, *leaving = [stalled_download(member) for _ in range(8)]
    with pytest.raises(grpc.RpcError, match="too many requests"):
        stalled_download(member)
    rpc_pb2_grpc.LeaseStub(member.channel).LeaseRevoke(rpc_pb2.LeaseRevokeRequest(ID=5), timeout=30)
    compact(member, delete(member, b"\0", b"\0"))
    member.maintenance.Defragment(rpc_pb2.DefragmentRequest(), timeout=60)
    for _, call in leaving:
        call.cancel()
    wait_until(lambda: metric(member, STREAMS) == 2, "the views of the cancelled calls to be released")

    file = member.processes.directory / "slow.db"
    file.write_bytes(first + b"".join(part.blob for part in slow))
    assert member.stop() == 0
    assert state(restore(gulpctl, file, make_cluster(1, directory="slow"))) == expected


@pytest.mark.long("store")
def test_a_client_that_stops_reading_loses_its_call(source: Member) -> None:
    _, call = stalled_download(source)
    wait_until(lambda: metric(source, STREAMS) == 0, "the view to be released", seconds=240)
    with pytest.raises(grpc.RpcError, match="took no part"):
        list(call)
