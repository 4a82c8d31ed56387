"""PyPI's etcd3gw, which speaks to the JSON gateway, every method of it."""

import base64
from itertools import islice

import etcd3gw
from etcd3gw import exceptions
from recording import begin, fails

recording, host, port = begin(etcd3gw)
raw = recording.raw
client = etcd3gw.client(host=host, port=port, timeout=20)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def connection():
    assert client.base_url == f"http://{host}:{port}" and client.api_path == "/v3/"
    assert client.get_url("/kv/range") == f"http://{host}:{port}/v3/kv/range"
    assert raw(client.post(client.get_url("/kv/put"), json={"key": encoded("/p"), "value": encoded("1")}))["header"]
    assert raw(client.post(client.get_url("/kv/range"), json={"key": encoded("/p")}))["count"] == "1"
    error = fails(exceptions.Etcd3Exception, client.post, client.get_url("/kv/range"), json={"key": "", "limit": 1})
    raw(str(error))
    client.delete("/p")


def reads_and_writes():
    assert client.put("/a", "1") and client.put("/a", b"2")
    assert client.get("/a") == [b"2"]
    ((value, meta),) = raw(client.get("/a", metadata=True, serializable=True))
    assert (value, meta["key"], meta["version"]) == (b"2", b"/a", "2")
    assert client.get("/none") == []
    assert client.create("/b", "1") and not client.create("/b", "2")
    assert client.replace("/b", "1", "3") and not client.replace("/b", "1", "4")
    client.put("/c", "0")
    assert [value for value, _ in raw(client.get_all())] == [b"2", b"3", b"0"]
    assert [value for value, _ in raw(client.get_prefix("/", sort_order="descend", sort_target="value"))] == [b"3", b"2", b"0"]
    assert len(raw(client.get("/a", metadata=True, range_end="/z", limit=2, keys_only=True))) == 2
    assert client.delete("/c") and not client.delete("/c")
    assert client.delete_prefix("/") and client.get_all() == []


def transactions():
    client.put("/t", "1")
    key = encoded("/t")
    answer = raw(
        client.transaction(
            {
                "compare": [{"key": key, "result": "EQUAL", "target": "VALUE", "value": encoded("1")}],
                "success": [{"request_put": {"key": key, "value": encoded("2")}}, {"request_range": {"key": key}}],
                "failure": [],
            }
        )
    )
    assert answer["succeeded"] and answer["responses"][1]["response_range"]["kvs"][0]["value"] == encoded("2")


def watches():
    events, cancel = client.watch("/w")
    below, cancel_below = client.watch_prefix("/w")
    client.put("/w", "1")
    client.delete("/w")
    client.put("/w/below", "2")
    seen = raw(list(islice(events, 2)))
    assert [(event.get("type"), event["kv"]["key"]) for event in seen] == [(None, b"/w"), ("DELETE", b"/w")]
    assert [event["kv"]["key"] for event in islice(below, 3)] == [b"/w", b"/w", b"/w/below"]
    cancel()
    cancel_below()
    past = int(seen[0]["kv"]["mod_revision"])
    assert raw(client.watch_once("/w", timeout=20, start_revision=past))["kv"]["value"] == b"1"
    # It encodes the end of the range twice, so that the prefix is taken for a longer range than it is; etcd's answer counts.
    assert raw(client.watch_prefix_once("/w/", timeout=20, start_revision=past))
    fails(Exception, client.watch_once, "/quiet", timeout=0.1)


def leases():
    lease = client.lease(ttl=600)
    client.put("/leased", "x", lease=lease)
    assert 590 <= lease.ttl() <= 600 and lease.refresh() == 600 and lease.keys() == [b"/leased"]
    assert lease.revoke() and client.get("/leased") == []
    assert lease.ttl() == -1 and lease.refresh() == -1


def locks():
    mine, theirs = client.lock(id="thing", ttl=600), client.lock(id="thing", ttl=600)
    assert mine.uuid != theirs.uuid
    assert mine.acquire() and mine.is_acquired() and not theirs.acquire()
    assert mine.refresh() == 600
    assert mine.release() and not mine.is_acquired()
    with theirs:
        assert theirs.is_acquired()


def upkeep():
    (member,) = raw(client.members())
    assert member["name"] == "m1"
    status = client.status()
    assert status["version"].startswith(("3.5.", "3.6.")) and status["leader"] == member["ID"] and int(status["dbSize"]) > 0


for part in (connection, reads_and_writes, transactions, watches, leases, locks, upkeep):
    part()
recording.print()
