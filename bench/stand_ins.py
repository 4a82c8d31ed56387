"""Connections that ask of a voter what a resting proxy with an agent asks, for fleets too large for this machine."""

import asyncio
import os
import random
import threading
import time
from collections.abc import Awaitable, Callable

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc

OWN_CONNECTION = [("grpc.use_local_subchannel_pool", 1), ("grpc.http2.bdp_probe", 0)]
# etcd3's messages are too old to have these fields.
LINEARIZABLE, PROGRESS = b"\x08\x01", b"\x1a\x00"
BACKGROUND = (("hasleader", "true"), ("gulp-background", "1"))
PROGRESS_SECONDS, MEMBERS_SECONDS = 30, 600
SKEW_SECONDS = float(os.environ.get("BENCH_SKEW", 0.005))


async def repeat(seconds: float, origin: float, action: Callable[[], Awaitable]) -> None:
    """Acts at the wall clock's `origin` plus the multiples of `seconds`, so that a busy machine does not lower the load."""
    due = time.monotonic() + (origin - time.time()) % seconds
    while True:
        await asyncio.sleep(due - time.monotonic())
        await action()
        due += seconds


class StandIns:
    """Runs the connections on a thread of their own. `records` holds a real node's values: node, presence and standby."""

    def __init__(self, records: list[bytes]) -> None:
        self.records = records
        self.channels: list[grpc.aio.Channel] = []
        self.tasks: list[asyncio.Task] = []
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def add(self, endpoints: list[str]) -> None:
        for adding in [asyncio.run_coroutine_threadsafe(self._add(endpoint), self.loop) for endpoint in endpoints]:
            adding.result(60)

    def close(self) -> None:
        asyncio.run_coroutine_threadsafe(self._close(), self.loop).result(60)

    async def _add(self, endpoint: str) -> None:
        name, channel = b"stand-in%d" % len(self.channels), grpc.aio.insecure_channel(endpoint, OWN_CONNECTION)
        self.channels.append(channel)
        prefix = b"/megam/agents/" + name
        keys = [(b"/megam/nodes/" + name, 0), (prefix + b"/alive", 10), (b"/gulp/standbys/" + name, 30)]
        # A node's moments are thirds of a second, as far as its clock is right.
        origin = random.randrange(3 * PROGRESS_SECONDS) / 3 + random.uniform(0, SKEW_SECONDS)
        for (key, seconds), value in zip(keys, self.records):
            lease = await self._keep_lease(channel, seconds, origin) if seconds else 0
            await rpc_pb2_grpc.KVStub(channel).Put(rpc_pb2.PutRequest(key=key, value=value, lease=lease))
        watch = channel.stream_stream("/etcdserverpb.Watch/Watch")()

        async def ask(request: bytes) -> None:
            await watch.write(request)
            await watch.read()

        await ask(rpc_pb2.WatchRequest(create_request={"key": prefix + b"/", "range_end": prefix + b"0"}).SerializeToString())
        members = channel.unary_unary("/etcdserverpb.Cluster/MemberList")
        self.tasks += [
            asyncio.create_task(repeat(PROGRESS_SECONDS, origin, lambda: ask(PROGRESS))),
            asyncio.create_task(repeat(MEMBERS_SECONDS, random.uniform(0, MEMBERS_SECONDS), lambda: members(LINEARIZABLE))),
        ]

    async def _keep_lease(self, channel: grpc.aio.Channel, seconds: int, origin: float) -> int:
        lease = (await rpc_pb2_grpc.LeaseStub(channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=seconds))).ID
        stream = channel.stream_stream("/etcdserverpb.Lease/LeaseKeepAlive")(metadata=BACKGROUND)
        request = rpc_pb2.LeaseKeepAliveRequest(ID=lease).SerializeToString()

        async def renew() -> None:
            await stream.write(request)
            await stream.read()

        await renew()
        self.tasks.append(asyncio.create_task(repeat(seconds / 3, origin, renew)))
        return lease

    async def _close(self) -> None:
        for task in self.tasks:
            task.cancel()
        for channel in self.channels:
            await channel.close()
        self.tasks, self.channels = [], []
