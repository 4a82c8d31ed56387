"""Records of pools and machines as an engine writes them, for tests of what people see. No engine may run meanwhile."""

import contextlib
import json
from collections.abc import Iterator
from typing import Any

from etcd3.etcdrpc import rpc_pb2
from fake_cloud import FakeCloud
from launch_harness import Site

TIME = "2026-01-02T03:04:05.000Z"


def fake_cloud(site: Site) -> FakeCloud:
    return FakeCloud(site.processes.directory / "cloud.json")


def put(site: Site, key: str, value: dict) -> None:
    site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=key.encode(), value=json.dumps(value).encode()), timeout=60)


def delete(site: Site, prefix: str) -> None:
    request = rpc_pb2.DeleteRangeRequest(key=prefix.encode(), range_end=prefix.encode() + b"\xff")
    site.store.members[0].kv.DeleteRange(request, timeout=60)


def put_machine(site: Site, name: str, pool: str = "workers", **fields: Any) -> None:
    wanted = site.keys("/megam/cloud/pools/")[f"/megam/cloud/pools/{pool}"].value
    record = {"name": name, "pool": pool, "cloud": wanted["cloud"], "template": wanted["template"], "purpose": {"kind": "minimum"}}
    put(site, f"/megam/cloud/machines/{name}", record | {"state": "ready", "created": TIME, "since": TIME} | fields)


@contextlib.contextmanager
def without_engines(site: Site) -> Iterator[None]:
    """Stops the engines, and deletes all records of clouds before they start again."""
    for engine in site.engines:
        engine.stop()
    try:
        yield
    finally:
        delete(site, "/megam/cloud/")
        for engine in site.engines:
            engine.start()
        site.wait_up()
