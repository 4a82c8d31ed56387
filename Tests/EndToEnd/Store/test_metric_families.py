"""Every family of etcd 3.5.16 is served with real values, or docs/operate/monitoring.md says why it has no meaning here."""

import contextlib
import fnmatch
import json
import os
import re
import socket
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from certificates import DAY, Authority
from discovery_harness import run
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import ROOT, Cluster, Member, Processes, Server, built, current_etcd, free_ports
from live_folder import contents_in
from logins import BAD_LOGIN, QUICK_HASHES, enable_logins
from snapshots import metric, put, save
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it compares gulpd with etcd")

MakeCluster = Callable[..., Cluster]


@pytest.fixture
def reference() -> Server:
    return current_etcd()


def families(member: Member) -> set[str]:
    return set(re.findall(r"^# TYPE (\S+)", member.http("/metrics")[1], re.MULTILINE))


def test_each_family_is_served_or_documented_with_a_reason(pair: list) -> None:
    for gateway in pair:
        put(gateway.member, b"key")
    ours, theirs = (families(gateway.member) for gateway in pair)
    table = (ROOT / "docs/operate/monitoring.md").read_text().split("These families of etcd are not served:")[1].split("\n\n")[1]
    rows = [row.strip("| ").split(" | ") for row in table.splitlines()[2:]]
    patterns = [pattern for names, reason in rows if reason for pattern in re.findall(r"`(.*?)`", names)]
    assert all(fnmatch.filter(theirs, pattern) for pattern in patterns)
    assert theirs - ours == {name for pattern in patterns for name in fnmatch.filter(theirs, pattern)}


def test_puts_leases_and_compactions_count_as_in_etcd(pair: list) -> None:
    members = [gateway.member for gateway in pair]
    for member in members:
        for value in (b"1", b"22", b"333"):
            revision = put(member, b"key", value)
        for ttl in (60, 64, 65, 2_000_000):
            rpc_pb2_grpc.LeaseStub(member.channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=ttl), timeout=30)
        member.kv.Compact(rpc_pb2.CompactionRequest(revision=revision, physical=True), timeout=30)
        save(built("gulpctl"), member, f"{member.name}.db")
    for name, expected in {
        "etcd_debugging_auth_revision": 1,
        "etcd_debugging_mvcc_total_put_size_in_bytes": 15,
        "etcd_debugging_mvcc_db_compaction_keys_total": 2,
        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count": 1,
        "etcd_debugging_lease_ttl_total_sum": 2_000_189,
        r'etcd_debugging_lease_ttl_total_bucket\{le="64"\}': 2,
        r'etcd_debugging_lease_ttl_total_bucket\{le="2.097152e\+06"\}': 4,
        "etcd_disk_backend_snapshot_duration_seconds_count": 1,
    }.items():
        for member in members:
            wait_until(lambda: metric(member, name) == expected, f"{name} of {member.name} to be {expected}")
    ours = members[0]
    assert abs(metric(ours, "etcd_debugging_mvcc_db_compaction_last") - time.time()) < 600
    assert metric(ours, "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds_count") >= 1
    assert 0 < metric(ours, "etcd_disk_wal_write_duration_seconds_sum") < metric(ours, "etcd_disk_wal_fsync_duration_seconds_sum")


def test_a_stalled_client_shows_as_a_slow_watcher_and_an_open_read(make_cluster: MakeCluster) -> None:
    member = make_cluster(1).start().members[0]
    slow, reading = "etcd_debugging_mvcc_slow_watcher_total", "etcd_mvcc_db_open_read_transactions"
    watch = rpc_pb2_grpc.WatchStub(member.channel).Watch(iter([rpc_pb2.WatchRequest(create_request={"key": b"key"})]))
    assert next(watch).created and metric(member, slow) == metric(member, reading) == 0
    wait_until(lambda: put(member, b"key", bytes(1 << 20)) and metric(member, slow) == 1, "the watch to be paused")
    snapshot = member.maintenance.Snapshot(rpc_pb2.SnapshotRequest())
    wait_until(lambda: metric(member, reading) == 1, "the snapshot's view")
    for call in (watch, snapshot):
        call.cancel()
    wait_until(lambda: metric(member, slow) == metric(member, reading) == 0, "both to be released")


def test_a_promotion_and_a_received_state_are_counted(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, flags=["--snapshot-count=2"]).start()
    leader = cluster.members[0]
    client, peer = free_ports(2)
    url = f"http://127.0.0.1:{peer}"
    learner = Member(leader.server, leader.processes, "m2", client, peer, leader.data.parent / "m2", f"{leader.cluster},m2={url}")
    learner.flags = ["--initial-cluster-state=existing"]
    control = [built("gulpctl"), f"--endpoints={leader.endpoint}", "--command-timeout=30s", "member"]
    run(*control, "add", "m2", "--learner", f"--peer-urls={url}")
    learner.start().wait_ready()
    assert metric(leader, "etcd_server_learner_promote_successes") == 0
    run(*control, "promote", "m2")
    assert [metric(member, "etcd_server_learner_promote_successes") for member in (leader, learner)] == [1, 0]
    assert metric(learner, "etcd_snap_db_save_total_duration_seconds_count") == 1
    wait_until(lambda: metric(leader, "etcd_debugging_snap_save_total_duration_seconds_count") > 0, "a flush")


def test_certificates_handshakes_and_logins_are_reported(make_cluster: MakeCluster, tmp_path: Path) -> None:
    authority = Authority(tmp_path / "authority")
    member = make_cluster(1, flags=QUICK_HASHES).secure(authority, clients=False).start().members[0]

    def days_left() -> int:
        return round((metric(member, r'gulpd_tls_certificate_expiry_timestamp_seconds\{listener="peer"\}') - time.time()) / DAY)

    assert days_left() == 30
    renewed = authority.issue(member.name, days=(-1, 90))
    files = dict(flag.split("=", 1) for flag in member.flags if "=" in flag)
    renewed.key.replace(files["--peer-key-file"])
    renewed.cert.replace(files["--peer-cert-file"])
    wait_until(lambda: days_left() == 90, "the renewal to show without a handshake")

    with socket.create_connection(("127.0.0.1", member.peer_port)) as plain:
        plain.sendall(b"GET / HTTP/1.1\r\n\r\n")
        wait_until(lambda: metric(member, r'gulpd_tls_rejected_connections_total\{listener="peer"\}') == 1, "the rejection")

    root = enable_logins(member)
    assert root.error("auth/authenticate", name="root", password="wrong") == BAD_LOGIN
    assert [metric(member, rf'gulpd_logins_total\{{outcome="{outcome}"\}}') for outcome in ("granted", "refused")] == [1, 1]
    assert metric(member, "etcd_debugging_auth_revision") == int(root.do("auth/status")["authRevision"]) > 1

def test_deletions_count_as_in_etcd(pair: list) -> None:
    def delete(key: bytes, end: bytes = b"") -> dict:
        return {"key": key, "range_end": end}

    members = [gateway.member for gateway in pair]
    for member in members:
        leases = rpc_pb2_grpc.LeaseStub(member.channel)
        lease = leases.LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=600), timeout=30).ID
        for key in (b"a1", b"a2", b"a3", b"l1", b"l2"):
            member.kv.Put(rpc_pb2.PutRequest(key=key, lease=lease if key.startswith(b"l") else 0), timeout=30)
        for request in (delete(b"missing"), delete(b"a", b"b")):
            member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(**request), timeout=30)
        member.kv.Txn(rpc_pb2.TxnRequest(success=[{"request_delete_range": delete(key)} for key in (b"x", b"y", b"z")]), timeout=30)
        leases.LeaseRevoke(rpc_pb2.LeaseRevokeRequest(ID=lease), timeout=30)
    for member in members:
        wait_until(lambda: metric(member, "etcd_mvcc_delete_total") == 7, f"the deletions of {member.name}")


def test_calls_are_timed_and_slow_ones_logged_as_in_etcd(make_pair: Callable[..., list]) -> None:
    gateways = make_pair("--metrics=extensive", "--experimental-warning-apply-duration=1ns")
    members = [gateway.member for gateway in gateways]
    for gateway, member in zip(gateways, members, strict=True):
        for _ in range(3):
            member.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=30)
        assert gateway.call("/v3/kv/range", {"key": "a2V5"})[0] == 200
        calls = r'grpc_server_handling_seconds_count\{grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"\}'
        wait_until(lambda: metric(member, calls) >= 4, f"the calls of {member.name} to be timed")
        variables = json.loads(member.http("/debug/vars")[1])
        assert variables["file_descriptor_limit"] > 0 and variables["raft.status"]["raftState"] == "StateLeader"
        assert variables["raft.status"]["id"] == variables["raft.status"]["lead"]
        log = member.processes.directory / f"{member.name}.log"
        wait_until(lambda: re.search(r"(?i)took too long.*range|range.*took too long", log.read_text()), f"the warning of {member.name}")
    bounds = [re.findall(r'grpc_server_handling_seconds_bucket\{grpc_method="Range".*le="(.*)"', member.http("/metrics")[1]) for member in members]
    assert bounds[0] == bounds[1] != []
    # These two came with etcd 3.6.
    assert metric(members[0], r'etcd_network_known_peers\{Local="\w+",Remote="\w+"\}') == 1
    assert metric(members[0], r'etcd_server_range_duration_seconds_count\{success="true"\}') >= 3


def test_a_lost_peer_is_counted_as_in_etcd(server: Server, reference: Server, processes: Processes) -> None:
    for kind, name in ((server, "ours"), (reference, "theirs")):
        with contextlib.closing(Cluster(kind, processes, size=3, directory=name, token=name)) as cluster:
            leader = cluster.start().leader()
            lost = next(member for member in cluster.members if member is not leader)
            labels = rf'\{{Local="{leader.status().header.member_id:x}",Remote="{lost.status().header.member_id:x}"\}}'
            wait_until(lambda: metric(leader, f"etcd_network_active_peers{labels}") == 1, "the connection")
            lost.kill()
            wait_until(lambda: re.search(rf"etcd_network_disconnected_peers_total{labels} [1-9]", leader.http("/metrics")[1]), "the count")
            wait_until(lambda: metric(leader, f"etcd_network_active_peers{labels}") == 0, "the peer to be inactive")


def test_a_login_keeps_up_with_busy_neighbours(make_cluster: MakeCluster) -> None:
    """Its thread must not have a lower priority than other programs."""
    member = make_cluster(1, flags=["--bcrypt-cost=13"]).start().members[0]
    tasks = Path(f"/proc/{member.process.pid}/task")

    def niceness() -> dict[str, int]:
        found = {}
        for status in contents_in(tasks, "*/stat").values():
            name, _, fields = status.decode().partition("(")[2].rpartition(")")
            found[name.strip()] = int(fields.split()[16])
        return found

    with ThreadPoolExecutor() as pool:
        login, seen = pool.submit(enable_logins, member), set()
        while not login.done():
            seen |= {value for name, value in niceness().items() if name == "passwords"}
        login.result()
    assert seen == {os.getpriority(os.PRIO_PROCESS, member.process.pid)}
