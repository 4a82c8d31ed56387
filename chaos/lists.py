"""The three ways to list a range. Each returns the answer as one message, and the number of its parts."""

from collections.abc import Callable

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc

PAGE_KEYS = 3
Listed = tuple[rpc_pb2.RangeResponse, int]


def whole(channel: grpc.Channel, request: rpc_pb2.RangeRequest, timeout: float) -> Listed:
    return rpc_pb2_grpc.KVStub(channel).Range(request, timeout), 1


def paged(channel: grpc.Channel, request: rpc_pb2.RangeRequest, timeout: float) -> Listed:
    """Later pages ask for the revision of the first, whose header and count stand for the list."""
    kv, parts = rpc_pb2_grpc.KVStub(channel), 1
    answer = page = kv.Range(rpc_pb2.RangeRequest(key=request.key, range_end=request.range_end, limit=PAGE_KEYS), timeout)
    while page.more:
        key, revision = page.kvs[-1].key + b"\0", answer.header.revision
        page = kv.Range(rpc_pb2.RangeRequest(key=key, range_end=request.range_end, limit=PAGE_KEYS, revision=revision), timeout)
        answer.kvs.extend(page.kvs)
        parts += 1
    return answer, parts


def streamed(channel: grpc.Channel, request: rpc_pb2.RangeRequest, timeout: float) -> Listed:
    answer, parts = rpc_pb2.RangeResponse(), 0
    for message in channel.unary_stream("/etcdserverpb.KV/RangeStream", rpc_pb2.RangeRequest.SerializeToString)(request, timeout):
        # etcd3's messages lack RangeStreamResponse. Its only field is a RangeResponse, after a tag and a length.
        length_end = next(place for place in range(1, len(message)) if message[place] < 0x80)
        answer.MergeFromString(message[length_end + 1 :])
        parts += 1
    return answer, parts


FORMS: dict[str, Callable[[grpc.Channel, rpc_pb2.RangeRequest, float], Listed]] = {"whole": whole, "paged": paged, "streamed": streamed}
