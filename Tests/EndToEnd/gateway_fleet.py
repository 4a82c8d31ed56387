"""Gateways that share one SQLite database through a secure cluster's store."""

import contextlib
from collections.abc import Iterator, Sequence

from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from platform_harness import Gateway
from secure_mode import SecureStore

LOG = b"/camp/accounts/"


class Fleet:
    """A secure store, and gateways with a file each."""

    def __init__(self, store: SecureStore, processes: Processes) -> None:
        self.store, self.processes = store, processes

    def gateway(self, name: str, role: str | None) -> Gateway:
        flags = ["--share-database", role] if role else []
        return Gateway(self.processes, self.store.endpoints, str(self.processes.directory / f"{name}.db"), flags)

    def start(self, name: str, role: str = "join") -> Gateway:
        gateway = self.gateway(name, role).start()
        gateway.wait_parts(database="ok")
        return gateway

    def stored(self, prefix: bytes = LOG) -> dict[bytes, bytes]:
        request = rpc_pb2.RangeRequest(key=prefix, range_end=prefix[:-1] + b"0")
        return {each.key: each.value for each in self.store.members[0].kv.Range(request, timeout=60).kvs}

    def replace_log(self, values: dict[bytes, bytes]) -> None:
        """Does to the accounts what the restore of a snapshot does. It is one step, or a running gateway would fill the empty log."""
        # A transaction must not put a key that it deletes, so it deletes the ranges between the keys.
        keys = sorted(values)
        gaps = zip([LOG, *(key + b"\0" for key in keys)], [*keys, LOG[:-1] + b"0"])
        deletes = [rpc_pb2.RequestOp(request_delete_range=rpc_pb2.DeleteRangeRequest(key=start, range_end=end)) for start, end in gaps]
        puts = [rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=key, value=value)) for key, value in values.items()]
        self.store.members[0].kv.Txn(rpc_pb2.TxnRequest(success=deletes + puts), timeout=60)


@contextlib.contextmanager
def started(server: Server, processes: Processes, size: int, flags: Sequence[str] = ()) -> Iterator[Fleet]:
    store = SecureStore(server, processes, size, flags)
    try:
        yield Fleet(store.start(), processes)
    finally:
        store.close()
