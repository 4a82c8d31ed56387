"""`/metrics` has etcd's names, kinds and words, and after the same calls the same numbers."""

import os
import re
import signal
import time

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from gateway import Gateway, b64
from harness import current_etcd
from waiting import wait_until

key = b64("key")
# gulpd's own families, and those that came with etcd 3.6.
FURTHER = ("gulpd_", "etcd_server_range_duration_seconds", "etcd_network_known_peers")


def page(member):
    """The samples by name and labels, and each metric's kind and help."""
    status, text = member.http("/metrics")
    assert status == 200
    samples, heads = {}, {}
    for line in text.splitlines():
        if line.startswith("# HELP "):
            name, words = line[7:].split(" ", 1)
            heads[name] = (words,)
        elif line.startswith("# TYPE "):
            name, kind = line[7:].split(" ")
            heads[name] += (kind,)
        else:
            name, labels, value = re.fullmatch(r"([a-z_0-9]+)(?:\{(.*)\})? (\S+)", line).groups()
            samples[name, frozenset((labels or "").split(","))] = float(value)
    return samples, heads


@pytest.fixture
def reference():
    """Some families came after etcd 3.5.1."""
    return current_etcd()


def test_names_kinds_and_words_are_etcds(pair):
    (_, ours), (_, theirs) = (page(gateway.member) for gateway in pair)
    assert {name: head for name, head in ours.items() if not name.startswith(FURTHER)}.items() <= theirs.items()
    assert len(ours) >= 45


def test_labels_and_buckets_are_etcds(pair):
    ours, theirs = {}, {}
    for gateway, found in zip(pair, (ours, theirs)):
        gateway.call("/v3/kv/put", {"key": key})
        for name, labels in page(gateway.member)[0]:
            # Of a label its name counts, but of a bucket's bound the value too.
            shape = frozenset(label if label.startswith("le=") else label.split("=")[0] for label in labels)
            found.setdefault(name, set()).add(shape)
    assert {name: shapes for name, shapes in ours.items() if not name.startswith(FURTHER)}.items() <= theirs.items()
    buckets = {name.removesuffix("_bucket"): len(ours[name]) for name in ours if name.endswith("_bucket")}
    assert buckets == {
        "etcd_disk_wal_fsync_duration_seconds": 15,
        "etcd_disk_backend_commit_duration_seconds": 15,
        "etcd_disk_backend_defrag_duration_seconds": 14,
        "etcd_mvcc_hash_duration_seconds": 16,
        "etcd_mvcc_hash_rev_duration_seconds": 16,
        "etcd_server_apply_duration_seconds": 21,
        "etcd_server_range_duration_seconds": 21,
        "etcd_debugging_lease_ttl_total": 25,
        "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds": 14,
        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds": 15,
        "etcd_debugging_snap_save_total_duration_seconds": 15,
        "etcd_disk_backend_snapshot_duration_seconds": 18,
        "etcd_disk_wal_write_duration_seconds": 15,
        "etcd_snap_db_save_total_duration_seconds": 11,
    }


def test_commands_are_counted_by_kind_and_success(pair):
    for gateway in pair:
        for path, body in (
            ("kv/put", {"key": key}),
            ("kv/put", {"key": key}),
            ("kv/put", {"key": key, "lease": 7}),
            ("kv/txn", {"success": [{"request_put": {"key": key}}]}),
            ("kv/deleterange", {"key": key}),
            ("kv/compaction", {"revision": 3}),
            ("kv/compaction", {"revision": 2}),
            ("kv/compaction", {"revision": 300}),
            ("lease/grant", {"TTL": 100, "ID": 7}),
            ("lease/revoke", {"ID": 7}),
        ):
            gateway.call(f"/v3/{path}", body)
    ours, theirs = (
        {
            labels: value
            for (name, labels), value in page(gateway.member)[0].items()
            if name == "etcd_server_apply_duration_seconds_count" and 'version="v3"' in labels
        }
        for gateway in pair
    )
    assert ours == theirs and len(ours) == 8


def test_the_same_calls_count_the_same(pair):
    before = [page(gateway.member)[0] for gateway in pair]
    for gateway in pair:
        for _ in range(3):
            gateway.call("/v3/kv/put", {"key": key, "value": key})
        gateway.call("/v3/kv/put", {"key": b64("other")})
        gateway.call("/v3/kv/put", {})
        gateway.call("/v3/kv/range", {"key": key})
        gateway.call("/v3/kv/txn", {"success": [{"request_put": {"key": key}}, {"request_put": {"key": b64("third")}}]})
        gateway.call("/v3/kv/deleterange", {"key": b64("other")})
        gateway.call("/v3/lease/grant", {"TTL": 100, "ID": 7})
        gateway.call("/v3/lease/revoke", {"ID": 7})
        gateway.call("/v3/maintenance/hash", {})
        for revision in (0, 2):
            gateway.member.hash_kv(revision)
        gateway.call("/v3/maintenance/defragment", {})
    after = [page(gateway.member)[0] for gateway in pair]

    def growth(server, name, *labels):
        sample = (name, frozenset(labels or [""]))
        return after[server].get(sample, 0) - before[server].get(sample, 0)

    for name in (
        "etcd_mvcc_put_total", "etcd_mvcc_delete_total", "etcd_mvcc_txn_total",
        "etcd_debugging_mvcc_current_revision", "etcd_debugging_lease_granted_total",
        "etcd_debugging_lease_revoked_total", "etcd_server_proposals_failed_total",
    ):  # fmt: skip
        assert growth(0, name) == growth(1, name), name
    for name, count in (
        ("etcd_mvcc_hash_duration_seconds_count", 1), ("etcd_mvcc_hash_rev_duration_seconds_count", 2),
        ("etcd_disk_backend_defrag_duration_seconds_count", 1), ("etcd_disk_defrag_inflight", 0),
    ):  # fmt: skip
        assert growth(0, name) == growth(1, name) == count, name
    assert growth(0, "etcd_disk_wal_write_bytes_total") > 0
    put = ['grpc_method="Put"', 'grpc_service="etcdserverpb.KV"', 'grpc_type="unary"']
    for name in ("grpc_server_started_total", "grpc_server_msg_received_total", "grpc_server_msg_sent_total"):
        assert growth(0, name, *put) == growth(1, name, *put) > 0, name
    for code in ("OK", "InvalidArgument"):
        labels = [f'grpc_code="{code}"', *put]
        name = "grpc_server_handled_total"
        assert growth(0, name, *labels) == growth(1, name, *labels) > 0, code


def test_each_code_of_a_call_has_a_series_before_it_occurs(pair: list[Gateway]) -> None:
    ours, theirs = (
        {labels for name, labels in page(gateway.member)[0] if name == "grpc_server_handled_total" and 'grpc_method="Put"' in labels}
        for gateway in pair
    )
    assert ours == theirs and len(ours) == 17


def test_members_count_what_they_say_to_each_other(three):
    leader = three.leader()
    samples, _ = page(leader)
    for name, label in (("etcd_network_peer_sent_bytes_total", "To"), ("etcd_network_active_peers", "Remote")):
        found = [labels for (sample, labels), value in samples.items() if sample == name and value > 0]
        for member in three.members:
            if member is not leader:
                own = f'{label}="{member.status().header.member_id:x}"'
                assert any(own in labels for labels in found), f"{name} of {member.name}"


def test_calls_are_counted_by_their_clients_version(pair):
    name = "etcd_server_client_requests_total"
    before = [page(gateway.member)[0] for gateway in pair]
    for gateway in pair:
        for version in ("3.5", "3.5", "3.6"):
            metadata = [("client-api-version", version)]
            gateway.member.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=60, metadata=metadata)
        gateway.member.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=60)
        gateway.call("/v3/kv/range", {"key": key}, headers={"Grpc-Metadata-client-api-version": "3.4"})
        with gateway.stream("/v3/watch", {"create_request": {"key": key}}) as stream:
            stream.lines(1)
    ours, theirs = (
        {sample: value - old.get(sample, 0) for sample, value in page(gateway.member)[0].items() if sample[0] == name}
        for gateway, old in zip(pair, before)
    )
    assert ours == theirs and sorted(ours.values()) == [1, 1, 1, 1, 2]


def total(member, name):
    return page(member)[0][name, frozenset([""])]


def test_heartbeats_that_left_late_are_counted(three):
    leader = three.leader()
    name = "etcd_server_heartbeat_send_failures_total"
    before = total(leader, name)
    os.kill(leader.process.pid, signal.SIGSTOP)
    time.sleep(0.5)  # The fault is a pause of five heartbeats.
    os.kill(leader.process.pid, signal.SIGCONT)
    wait_until(lambda: total(leader, name) >= before + 2, "a late heartbeat to each follower to be counted")


@pytest.mark.long("features")
@pytest.mark.gulpd_only("etcd counts them as failed when the leader loses its lead")
def test_reads_that_nobody_confirms_are_counted(make_cluster):
    cluster = make_cluster(2).start()
    leader = cluster.leader()
    next(member for member in cluster.members if member is not leader).kill()
    with pytest.raises(grpc.RpcError):
        leader.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=1)
    wait_until(lambda: total(leader, "etcd_server_slow_read_indexes_total") == 1, "the read to be given up")


@pytest.mark.gulpd_only("etcd probes its peers every 30 s, and gathers commits for 100 ms")
def test_round_trips_to_peers_and_commits_of_the_state_are_timed(three):
    member, *others = three.members
    for other in others:
        sample = "etcd_network_peer_round_trip_time_seconds_count", frozenset([f'To="{other.status().header.member_id:x}"'])
        wait_until(lambda: page(member)[0].get(sample), f"a round trip to {other.name}")
    commits = "etcd_disk_backend_commit_duration_seconds_count"
    for _ in range(3):
        before = total(member, commits)
        member.kv.Put(rpc_pb2.PutRequest(key=b"key"), timeout=30)
        wait_until(lambda: total(member, commits) > before, "the commit of the put to be counted")


@pytest.mark.long("features")
def test_an_answered_put_is_counted_already(make_cluster):
    member = make_cluster(1).start().leader()
    for count in range(1, 201):
        member.kv.Put(rpc_pb2.PutRequest(key=b"%d" % count), timeout=30)
        samples = page(member)[0]
        for name in ("etcd_mvcc_put_total", "etcd_debugging_mvcc_keys_total"):
            assert samples[name, frozenset([""])] == count, name


def test_an_empty_request_does_not_stay_pending(pair):
    for gateway in pair:
        gateway.call("/v3/lease/grant", {})
        wait_until(lambda: total(gateway.member, "etcd_server_proposals_pending") == 0, "no proposal to be pending")
