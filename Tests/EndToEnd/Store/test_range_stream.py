"""A streamed list and a watch from its header have every key between them, as Kubernetes expects."""

import contextlib
import itertools
from collections.abc import Callable, Iterator

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("RangeStream came with etcd 3.7")]

KEYS = 300
VALUE = bytes(100_000)


def range_response(message: bytes) -> rpc_pb2.RangeResponse:
    """Reads field 1 of a RangeStreamResponse, which etcd3's messages lack."""
    length_end = next(place for place in range(1, len(message)) if message[place] < 0x80)
    return rpc_pb2.RangeResponse.FromString(message[length_end + 1 :])


@contextlib.contextmanager
def unfinished_list(member: Member) -> Iterator[tuple[int, Iterator[rpc_pb2.RangeResponse]]]:
    """Yields the revision and the parts of a list whose first part has arrived, and whose last part is not read yet."""
    for number in range(KEYS):
        listed = member.kv.Put(rpc_pb2.PutRequest(key=b"pods/%04d" % number, value=VALUE), timeout=60).header.revision
    # A small window keeps the member from reading all parts before the client has taken the first.
    with grpc.insecure_channel(f"127.0.0.1:{member.client_port}", [("grpc.http2.bdp_probe", 0)]) as channel:
        stream = channel.unary_stream("/etcdserverpb.KV/RangeStream", rpc_pb2.RangeRequest.SerializeToString, range_response)
        parts = stream(rpc_pb2.RangeRequest(key=b"pods/", range_end=b"pods0"), timeout=120)
        yield listed, itertools.chain([next(parts)], parts)


@pytest.mark.parametrize("compacts", [False, True])
def test_keys_and_header_are_of_one_revision_despite_writes_between_the_parts(make_cluster: Callable[..., Cluster], compacts: bool) -> None:
    member, whole = make_cluster(1).start().leader(), rpc_pb2.RangeResponse()
    with unfinished_list(member) as (listed, parts):
        member.kv.Put(rpc_pb2.PutRequest(key=b"pods/late"), timeout=60)
        member.kv.Put(rpc_pb2.PutRequest(key=b"pods/%04d" % (KEYS - 1)), timeout=60)
        member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=b"pods/%04d" % (KEYS - 2)), timeout=60)
        if compacts:
            member.kv.Compact(rpc_pb2.CompactionRequest(revision=listed, physical=True), timeout=60)
        for part in parts:
            whole.MergeFrom(part)
    assert (len(whole.kvs), whole.count, whole.header.revision) == (KEYS, KEYS, listed)
    assert all(pair.value == VALUE for pair in whole.kvs)


def test_a_compaction_past_its_revision_ends_a_list_without_a_header(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1).start().leader()
    with unfinished_list(member) as (_, parts):
        late = member.kv.Put(rpc_pb2.PutRequest(key=b"pods/late"), timeout=60).header.revision
        member.kv.Compact(rpc_pb2.CompactionRequest(revision=late), timeout=60)
        with pytest.raises(grpc.RpcError, match="required revision has been compacted"):
            for part in parts:
                assert not part.HasField("header")
