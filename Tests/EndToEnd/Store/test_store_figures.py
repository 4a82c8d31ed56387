"""Compares the sizes that a member reports with those of etcd 3.5.1."""

import pytest
from etcd3.etcdrpc import rpc_pb2
from gateway import Gateway, b64
from waiting import wait_until

VALUE_BYTES = 10_000


def figures(member):
    """The whole size and what of it is in use: measured twice a second, and after a compaction."""
    status = Gateway(member).call("/v3/maintenance/status", {})[2]
    return int(status["dbSize"]), int(status["dbSizeInUse"])


def in_use(member):
    return figures(member)[1]


def put(member, key):
    return member.kv.Put(rpc_pb2.PutRequest(key=b"%d" % key, value=b"v" * VALUE_BYTES), timeout=60).header.revision


def compact(member, revision):
    member.kv.Compact(rpc_pb2.CompactionRequest(revision=revision, physical=True), timeout=30)


@pytest.mark.long("store")
def test_what_is_in_use_is_counted_over_all_files_and_falls_with_a_compaction(make_pair):
    # gulpd writes a table after every hundred entries then.
    for member in [gateway.member for gateway in make_pair("--snapshot-count=200")]:
        for number in range(700):
            put(member, number)
        for _ in range(2):
            wait_until(lambda: in_use(member) > 700 * VALUE_BYTES, f"{member.name} to count all values")
            total, used = figures(member)
            assert used <= total < 3 * 700 * VALUE_BYTES
            member.stop()
            member.start().wait_ready()
        for number in range(700):
            newest = put(member, number % 10)
        wait_until(lambda: in_use(member) > 1400 * VALUE_BYTES, f"{member.name} to count all revisions")
        before = in_use(member)
        compact(member, newest)
        assert 700 * VALUE_BYTES < in_use(member) < 0.85 * before
        newest = member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=b"\0", range_end=b"\0"), timeout=10).header.revision
        compact(member, newest)
        # etcd frees the pages of a compaction only when it next writes.
        nudge = rpc_pb2.PutRequest(key=b"nudge")
        wait_until(lambda: member.kv.Put(nudge, timeout=10) and in_use(member) < 0.05 * before, "the space in use to fall")
        member.maintenance.Defragment(rpc_pb2.DefragmentRequest(), timeout=30)
        assert figures(member)[0] < 0.05 * before


@pytest.mark.gulpd_only("etcd's file shrinks only by a defragmentation")
def test_a_few_large_values_among_many_small_ones_give_their_room_back(make_cluster):
    member = make_cluster(1).start().members[0]
    for batch in range(20):
        puts = [rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=b"small %d %d" % (batch, number))) for number in range(100)]
        member.kv.Txn(rpc_pb2.TxnRequest(success=puts), timeout=60)
    for number in range(40):
        # A value that stays lies between those that go.
        put(member, number)
        newest = member.kv.Put(rpc_pb2.PutRequest(key=b"large", value=b"v" * 500_000), timeout=60).header.revision
    member.stop()
    member.start().wait_ready()
    wait_until(lambda: figures(member)[0] > 20_000_000, "the size to count the large values")
    compact(member, newest)
    wait_until(lambda: figures(member)[0] < 2_000_000, "the files to shrink")
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"7"), timeout=60).kvs[0].value == b"v" * VALUE_BYTES


@pytest.mark.long("store")
def test_a_refused_write_takes_no_room(make_pair):
    """Of a quota of 2 MB: too large a request, and transactions and puts that come to nothing."""
    for gateway in make_pair("--quota-backend-bytes=2000000"):
        large = {"key": b64("large"), "value": b64("v" * 1_900_000)}
        for _ in range(3):
            status, _, answer = gateway.call("/v3/kv/put", large)
            assert (status, answer["message"]) == (400, "etcdserver: request is too large")
        large["value"] = b64("v" * 1_400_000)
        for _ in range(3):
            assert gateway.call("/v3/kv/put", {**large, "lease": "7"})[0] == 404
            compare = {"key": b64("none"), "target": "VERSION", "version": "1"}
            assert gateway.call("/v3/kv/txn", {"compare": [compare], "success": [{"request_put": large}]})[0] == 200
        assert gateway.call("/v3/kv/put", large)[0] == 200
        assert gateway.call("/v3/maintenance/alarm", {})[2].get("alarms", []) == []


@pytest.mark.gulpd_only("etcd 3.5.1 refuses to hash the compacted revision")
def test_a_compaction_that_removes_nothing_keeps_the_hash_of_its_revision(make_cluster):
    member = make_cluster(1).start().members[0]
    revision = [put(member, number) for number in range(6)][3]
    before = member.hash_kv(revision)[:2]
    compact(member, revision)
    assert member.hash_kv(revision)[:2] == before
