"""A streamed list and a watch from its header have every key between them, as Kubernetes expects."""

from collections.abc import Callable

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("RangeStream came with etcd 3.7")]

KEYS = 300


def range_response(message: bytes) -> rpc_pb2.RangeResponse:
    """Reads field 1 of a RangeStreamResponse, which etcd3's messages lack."""
    length_end = next(place for place in range(1, len(message)) if message[place] < 0x80)
    return rpc_pb2.RangeResponse.FromString(message[length_end + 1 :])


def test_the_header_names_the_revision_of_the_keys_despite_a_write_between_the_parts(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1).start().leader()
    for number in range(KEYS):
        listed = member.kv.Put(rpc_pb2.PutRequest(key=b"pods/%04d" % number, value=bytes(100_000)), timeout=60).header.revision
    # A small window keeps the member from reading all parts before the client has taken the first.
    with grpc.insecure_channel(f"127.0.0.1:{member.client_port}", [("grpc.http2.bdp_probe", 0)]) as channel:
        stream = channel.unary_stream("/etcdserverpb.KV/RangeStream", rpc_pb2.RangeRequest.SerializeToString, range_response)
        parts = stream(rpc_pb2.RangeRequest(key=b"pods/", range_end=b"pods0"), timeout=120)
        whole = next(parts)
        member.kv.Put(rpc_pb2.PutRequest(key=b"pods/late"), timeout=60)
        for part in parts:
            whole.MergeFrom(part)
    assert (len(whole.kvs), whole.count, whole.header.revision) == (KEYS, KEYS, listed)
