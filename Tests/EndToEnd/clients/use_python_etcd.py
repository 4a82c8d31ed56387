"""Uses PyPI's python-etcd, a client of the v2 API, on an empty tree at the loopback port that is its argument."""

import sys
import threading
from collections.abc import Callable

import etcd


def assert_raises(error: type[Exception], call: Callable[[], object]) -> None:
    try:
        call()
    except error:
        return
    raise AssertionError(f"no {error.__name__}")


client = etcd.Client(port=int(sys.argv[1]), read_timeout=120)
assert client.leader["name"] == "m1" and client.machines == client.leader["clientURLs"]
assert list(client.members) == [client.stats["id"]] == [client.leader_stats["leader"]]
assert "getsFail" in client.store_stats

first = client.write("/shop/open", "yes", ttl=600)
assert first.newKey and 0 < first.ttl <= 600 and "/shop/open" in client
assert_raises(etcd.EtcdAlreadyExist, lambda: client.write("/shop/open", "no", prevExist=False))
assert_raises(etcd.EtcdCompareFailed, lambda: client.test_and_set("/shop/open", "late", "no"))
assert_raises(etcd.EtcdNotFile, lambda: client.set("/shop", "x"))
assert_raises(etcd.EtcdNotDir, lambda: client.set("/shop/open/x", "x"))
assert client.refresh("/shop/open", 6000).value == "yes"
read = client.get("/shop/open")
read.value = "schön"
assert client.update(read).action == "compareAndSwap"
assert client.watch("/shop", index=first.modifiedIndex + 1, recursive=True, timeout=120).value == "schön"
assert_raises(etcd.EtcdWatchTimedOut, lambda: client.watch("/quiet", timeout=0.2))

for order in ("tea", "cake"):
    client.write("/shop/orders", order, append=True)
assert [node.value for node in client.read("/shop/orders", sorted=True).leaves] == ["tea", "cake"]
assert_raises(etcd.EtcdDirNotEmpty, lambda: client.delete("/shop/orders", dir=True))
assert client.pop("/shop/open").value == "schön"
client.delete("/shop", recursive=True)
assert_raises(etcd.EtcdKeyNotFound, lambda: client.get("/shop"))

# The library's lock queues by POST, and waits for the key before its own.
holder, waiter = etcd.Lock(client, "till"), etcd.Lock(client, "till")
assert holder.acquire(lock_ttl=600) and not waiter.acquire(blocking=False, lock_ttl=600)
waiting = threading.Thread(target=waiter.acquire, kwargs={"lock_ttl": 600})
waiting.start()
holder.release()
waiting.join()
assert waiter.is_acquired
