"""Disks that refuse something: hard links, room, one sync. chaos/refusing.c plays them."""

import pytest
from etcd3.etcdrpc import rpc_pb2
from gateway import Gateway, b64
from lossy import compile_c
from waiting import wait_until
from writers import Writers, assert_nothing_lost

pytestmark = pytest.mark.gulpd_only("it is linked statically, so no library can be loaded into it")


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return compile_c("refusing.c", tmp_path_factory.mktemp("refusing") / "refusing.so", "-shared", "-fPIC", "-ldl")


@pytest.fixture
def refuse(library, make_cluster, processes):
    """Makes a cluster of which each member has a disk of its own, and a function that lets one refuse something."""

    def make(size):
        cluster = make_cluster(size)
        for member in cluster.members:
            member.orders = processes.directory / f"{member.name}-refuses"
            member.orders.mkdir()
            member.environment = {"LD_PRELOAD": str(library), "REFUSING": str(member.orders)}
        return cluster

    return make


def test_a_member_starts_again_where_there_are_no_hard_links(refuse):
    member = refuse(1).members[0]
    (member.orders / "links").touch()
    for number in range(1, 4):
        member.start().wait_ready()
        assert member.kv.Put(rpc_pb2.PutRequest(key=b"key", value=b"v" * 100_000), timeout=60).header.revision == number + 1
        assert member.stop() == 0
    member.start().wait_ready()
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"key"), timeout=60).kvs[0].version == 3


@pytest.mark.long("features")
def test_a_member_whose_log_could_not_be_synced_ends_and_comes_back(refuse):
    """Nothing is acknowledged on the failed sync, and the others go on."""
    cluster = refuse(3).start()
    for member in cluster.members:
        with Writers(cluster, prefix=member.name) as writers:
            wait_until(lambda: writers.count >= 100, "100 acknowledged puts")
            (member.orders / "sync").touch()
            assert member.wait_end() == 1
            assert "could not sync" in member.log
            so_far = writers.count
            wait_until(lambda: writers.count >= so_far + 100, "the others to go on")
        member.start().wait_ready()
        assert_nothing_lost(cluster, writers.acknowledged)


def test_a_member_whose_disk_is_full_ends_with_the_error_and_comes_back(refuse):
    """RocksDB would abort the process if it tried to note the error in a log of its own on that disk."""
    cluster = refuse(1)
    member = cluster.members[0]
    member.flags += ["--snapshot-count", "200"]
    with Writers(cluster.start(), prefix="full") as writers:
        wait_until(lambda: writers.count >= 100, "100 acknowledged puts")
        (member.orders / "room").touch()
        assert member.wait_end() == 1
    assert "No space left on device" in member.log
    assert member.start().wait_end() == 1
    (member.orders / "room").unlink()
    assert_nothing_lost(cluster.start(), writers.acknowledged)


def test_a_defragmentation_that_finds_no_room_says_so(refuse):
    member = refuse(1).start().members[0]
    gateway = Gateway(member)
    key, value = b64("key"), b64("v" * 100_000)
    for _ in range(20):
        assert gateway.call("/v3/kv/put", {"key": key, "value": value})[0] == 200
    (member.orders / "tables").touch()
    status, _, answer = gateway.call("/v3/maintenance/defragment", {})
    assert status != 200 and "not rewritten" in answer["message"], answer
    # RocksDB takes nothing more after that, and the member ends with the next write.
    (member.orders / "tables").unlink()
    member.kill()
    member.start().wait_ready()
    assert gateway.call("/v3/maintenance/defragment", {})[0] == 200
    assert gateway.call("/v3/kv/range", {"key": key})[2]["kvs"][0]["version"] == "20"
