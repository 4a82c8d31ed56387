"""The clients of one round: a writer, a reader, a watch and an informer on every server, and one watch that roams.

They record what they ask and see in the form that `judge-history` reads. Each round has keys of its own, so its history
begins with an empty state. No call is repeated, and every error counts as an unknown outcome.

An informer lists the keys and then watches from the list's header, as Kubernetes does. A large value, the ballast, is stored
between the two halves of the keys, so that RangeStream sends them in different parts. It is not part of the history.
"""

import contextlib
import itertools
import random
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Protocol

import grpc
from etcd3.etcdrpc import kv_pb2, rpc_pb2, rpc_pb2_grpc
from lists import FORMS
from timeline import Finding, Timeline

PREFIX, PREFIX_END = b"/chaos/", b"/chaos0"
KEYS = 8
HALF = KEYS // 2
# A part of a streamed range ends when it has this size.
BALLAST_BYTES = 1 << 20
# An informer lists again when it has seen this many events, or after this time.
INFORMER_EVENTS, INFORMER_SECONDS = 5, 1
CALLS_PER_SECOND = 40
TIMEOUT_SECONDS = 3
WRITES = ("put", "put", "put", "swap", "swap", "delete")
READS = ("get", "get", "get", "serializableGet")
Record = dict[str, int | None]


class Endpoint(Protocol):
    """A member or a proxy, on a host of its own or on loopback."""

    name: str

    @property
    def channel(self) -> grpc.Channel: ...

    @property
    def kv(self) -> rpc_pb2_grpc.KVStub: ...

    @property
    def watch(self) -> rpc_pb2_grpc.WatchStub: ...


@dataclass
class Watch:
    """The events that a watch has shown, over all its connections."""

    name: str
    through: int
    events: list[Record] = field(default_factory=list)


def value_bytes(number: int) -> bytes:
    """Values differ in length, and some span several sectors."""
    return b"%d " % number * (1 + number * 37 % 300)


def ballast_key(round_number: int) -> bytes:
    return PREFIX + b"%d/%d-ballast" % (round_number, HALF - 1)


@contextlib.contextmanager
def watching(server: Endpoint, key: bytes, end: bytes, after: int, seconds: float | None) -> Iterator[grpc.Call]:
    """The responses to a watch. Its requests stay open meanwhile, because etcd's proxy ends a stream that is half closed."""
    is_over = threading.Event()

    def requests() -> Iterator[rpc_pb2.WatchRequest]:
        yield rpc_pb2.WatchRequest(create_request=rpc_pb2.WatchCreateRequest(key=key, range_end=end, start_revision=after + 1))
        is_over.wait()

    stream = server.watch.Watch(requests(), timeout=seconds)
    try:
        yield stream
    finally:
        stream.cancel()
        is_over.set()


class Clients:
    def __init__(self, servers: Sequence[Endpoint], number: int, first_revision: int, timeline: Timeline) -> None:
        self.servers, self.first_revision, self.timeline = servers, first_revision, timeline
        self.prefix = PREFIX + b"%d/" % number
        self._ballast, self._old_ballast = ballast_key(number), ballast_key(number - 1)
        self.operations: list[dict] = []
        self.lists: list[dict] = []
        self.watches: list[Watch] = []
        self._values = itertools.count(1)
        self._modified: dict[int, int] = {}
        self._calls_end, self._watches_end = threading.Event(), threading.Event()
        self._pool = ThreadPoolExecutor(4 * len(servers) + 2)
        self._callers: list[Future] = []
        self._watchers: list[Future] = []
        self._streams: dict[str, grpc.Call] = {}

    def start(self, seed: str) -> None:
        for client, (server, kinds) in enumerate(itertools.product(self.servers, (WRITES, READS))):
            self._callers.append(self._pool.submit(self._keep_calling, client, server, kinds, random.Random(f"{seed}/{client}")))
        self._callers.append(self._pool.submit(self._store_ballast))
        for client, server in enumerate(self.servers, 2 * len(self.servers)):
            self._callers.append(self._pool.submit(self._keep_listing, client, server, random.Random(f"{seed}/{client}")))
        routes = [(f"on {server.name}", [server], None) for server in self.servers] + [("that roams", self.servers, 1.5)]
        for name, servers, seconds in routes:
            self.watches.append(Watch(name, self.first_revision))
            self._watchers.append(self._pool.submit(self._keep_watching, self.watches[-1], servers, seconds))

    def stop_calls(self) -> None:
        self._calls_end.set()
        for caller in self._callers:
            caller.result()

    def stop(self) -> None:
        """Ends all threads, and raises what any of them has found."""
        self._calls_end.set()
        self._watches_end.set()
        for stream in list(self._streams.values()):
            stream.cancel()
        self._pool.shutdown()
        for thread in self._callers + self._watchers:
            thread.result()

    def is_recorded(self, pair: kv_pb2.KeyValue) -> bool:
        """Whether the key belongs to this round's history."""
        return pair.key.startswith(self.prefix) and pair.key != self._ballast

    def record(self, pair: kv_pb2.KeyValue) -> Record:
        """A record in numbers. The record of a deletion has the version 0."""
        key, number = pair.key.removeprefix(self.prefix), pair.value.partition(b" ")[0]
        if not key.isdigit() or (pair.version and not (number.isdigit() and pair.value == value_bytes(int(number)))):
            raise Finding(f"a client was shown a record that nobody wrote among its keys: {pair}")
        value = int(number) if pair.version else None
        return {"key": int(key), "value": value, "created": pair.create_revision, "modified": pair.mod_revision, "version": pair.version}

    def call(self, client: int, server: Endpoint, kind: str, key: int, end: int) -> int:
        """Makes and records one call, and returns the revision of its answer."""
        value, expected, called_at = next(self._values), self._modified.get(key, 0), self._microseconds()
        operation = {"client": client, "server": server.name, "kind": kind, "key": key, "end": end}
        operation |= {"value": value, "expected": expected, "calledAt": called_at}
        self.operations.append(operation)
        try:
            revision, wrote, pairs = self._ask(server, kind, range(key, end), value_bytes(value), expected)
        except grpc.RpcError as error:
            operation["error"] = error.details()
            self.timeline.add_call(None)
            raise
        at, found = self._microseconds(), [self.record(pair) for pair in pairs]
        operation["answer"] = {"at": at, "revision": revision, "wrote": wrote, "found": found}
        self.timeline.add_call((at - called_at) / 1000)
        if wrote:
            self._modified[key] = 0 if kind == "delete" else revision
        return revision

    def _ask(self, server: Endpoint, kind: str, keys: range, value: bytes, expected: int) -> tuple[int, bool, list[kv_pb2.KeyValue]]:
        """The revision, whether the call wrote, and the records that it showed."""
        key, end = self._key(keys.start), self._key(keys[-1]) + b"\0" if len(keys) > 1 else b""
        read = rpc_pb2.RangeRequest(key=key, range_end=end, serializable=kind == "serializableGet")
        if kind == "put":
            answer = server.kv.Put(rpc_pb2.PutRequest(key=key, value=value, prev_kv=True), TIMEOUT_SECONDS)
            return answer.header.revision, True, [answer.prev_kv] if answer.HasField("prev_kv") else []
        if kind == "delete":
            answer = server.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key, range_end=end, prev_kv=True), TIMEOUT_SECONDS)
            return answer.header.revision, answer.deleted > 0, answer.prev_kvs
        if kind == "swap":
            swap = rpc_pb2.TxnRequest(
                compare=[rpc_pb2.Compare(key=key, target=rpc_pb2.Compare.MOD, mod_revision=expected)],
                success=[rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=self._key(each), value=value)) for each in keys],
                failure=[rpc_pb2.RequestOp(request_range=read)],
            )
            answer = server.kv.Txn(swap, TIMEOUT_SECONDS)
            return answer.header.revision, answer.succeeded, answer.responses[0].response_range.kvs
        answer = server.kv.Range(read, TIMEOUT_SECONDS)
        return answer.header.revision, False, answer.kvs

    def _keep_calling(self, client: int, server: Endpoint, kinds: tuple[str, ...], rng: random.Random) -> None:
        while self._await_beat(rng):
            kind, key = rng.choice(kinds), rng.randrange(KEYS)
            # No call reaches over the ballast.
            end = key + 1 if kind == "put" else min(HALF if key < HALF else KEYS, key + rng.randint(1, 3))
            with contextlib.suppress(grpc.RpcError):
                self.call(client, server, kind, key, end)

    def _await_beat(self, rng: random.Random) -> bool:
        """Returns false when the calls end. All clients wake on one beat, because at this pace their calls would hardly ever overlap."""
        beat = 2 * len(self.servers) / CALLS_PER_SECOND
        return not self._calls_end.wait(beat - time.monotonic() % beat + rng.uniform(0, 0.004))

    def _store_ballast(self) -> None:
        """Also deletes the ballast of the round before, so that a long run does not fill the disks."""
        delete = rpc_pb2.RequestOp(request_delete_range=rpc_pb2.DeleteRangeRequest(key=self._old_ballast))
        put = rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=self._ballast, value=bytes(BALLAST_BYTES)))
        for server in itertools.cycle(self.servers):
            with contextlib.suppress(grpc.RpcError):
                server.kv.Txn(rpc_pb2.TxnRequest(success=[delete, put]), TIMEOUT_SECONDS)
                return
            if self._calls_end.wait(1):
                return

    def _keep_listing(self, client: int, server: Endpoint, rng: random.Random) -> None:
        """etcd before 3.7 refuses the streamed form, which then is one more failed call."""
        while self._await_beat(rng):
            with contextlib.suppress(grpc.RpcError):
                self._list_and_watch(client, server, rng.choice(list(FORMS)))

    def _list_and_watch(self, client: int, server: Endpoint, form: str) -> None:
        request, called_at = rpc_pb2.RangeRequest(key=self._key(0), range_end=self._key(KEYS)), self._microseconds()
        whole, parts = FORMS[form](server.channel, request, TIMEOUT_SECONDS)
        at, revision = self._microseconds(), whole.header.revision
        if whole.count != len(whole.kvs):
            raise Finding(f"a {form} list on {server.name} at revision {revision} counts {whole.count} keys, and has {len(whole.kvs)}")
        events: list[Record] = []
        self.lists.append(
            {"client": client, "server": server.name, "form": form, "parts": parts, "calledAt": called_at, "at": at}
            | {"revision": revision, "found": [self.record(pair) for pair in whole.kvs if pair.key != self._ballast], "events": events}
        )
        with watching(server, request.key, request.range_end, revision, INFORMER_SECONDS) as stream:
            for response in stream:
                events += [self.record(event.kv) for event in response.events if event.kv.key != self._ballast]
                if response.canceled or len(events) >= INFORMER_EVENTS:
                    return

    def _keep_watching(self, watch: Watch, servers: Sequence[Endpoint], seconds: float | None) -> None:
        for server in itertools.cycle(servers):
            with contextlib.suppress(grpc.RpcError), watching(server, self._key(0), self._key(KEYS), watch.through, seconds) as stream:
                self._streams[watch.name] = stream
                if self._watches_end.is_set():
                    return
                for response in stream:
                    if response.compact_revision > watch.through + 1:
                        raise Finding(f"the watch {watch.name} was ended by a compaction that nobody asked for: {response}")
                    if response.canceled:
                        break
                    for event in response.events:
                        if event.kv.key != self._ballast:
                            watch.events.append(self.record(event.kv))
                        watch.through = event.kv.mod_revision
            self._watches_end.wait(0.3)

    def _key(self, number: int) -> bytes:
        return self.prefix + b"%d" % number

    def _microseconds(self) -> int:
        return int(self.timeline.now() * 1e6)
