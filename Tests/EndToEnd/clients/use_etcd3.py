"""PyPI's etcd3 (gRPC), every method of it."""

import hashlib
import io
import threading
from itertools import islice

import etcd3
from etcd3 import exceptions
from recording import begin, fails

MEMBERS = "no call adds or removes members yet"
recording, host, port = begin(
    etcd3,
    {
        "Etcd3Client.add_member": MEMBERS,
        "Etcd3Client.remove_member": MEMBERS,
        "Etcd3Client.update_member": MEMBERS,
        "Member.remove": MEMBERS,
        "Member.update": MEMBERS,
    },
)
raw = recording.raw
client = etcd3.client(host=host, port=port, timeout=20)
txn = client.transactions


def keys_and_values(found):
    return [(meta.key, value) for value, meta in found]


def reads_and_writes():
    assert raw(client.put("/a", "1")).header.revision == 2
    assert raw(client.put("/a", "2", prev_kv=True)).prev_kv.value == b"1"
    value, meta = raw(client.get("/a"))
    assert (value, meta.key, meta.version, meta.create_revision, meta.mod_revision) == (b"2", b"/a", 2, 2, 3)
    assert raw(client.get_response("/a", serializable=True)).count == 1
    assert client.get("/none") == (None, None)
    assert client.put_if_not_exists("/b", "1") and not client.put_if_not_exists("/b", "2")
    assert client.replace("/b", "1", "3") and not client.replace("/b", "1", "4")
    client.put("/c", "0")
    assert keys_and_values(client.get_prefix("/")) == [(b"/a", b"2"), (b"/b", b"3"), (b"/c", b"0")]
    assert raw(client.get_prefix_response("/", sort_order="descend", sort_target="value")).kvs[0].key == b"/b"
    assert keys_and_values(client.get_range("/a", "/c", sort_order="descend")) == [(b"/b", b"3"), (b"/a", b"2")]
    assert raw(client.get_range_response("/b", "/z", sort_order="ascend", sort_target="mod", keys_only=True)).count == 2
    assert len(list(client.get_all(sort_order="ascend", sort_target="version"))) == 3
    assert raw(client.get_all_response(sort_order="descend", sort_target="create")).kvs[0].key == b"/c"
    assert client.delete("/c") and not client.delete("/c")
    assert raw(client.delete("/b", prev_kv=True, return_response=True)).prev_kvs[0].value == b"3"
    assert raw(client.delete_prefix("/")).deleted == 1


def transactions():
    client.put("/t", "1")
    done, answers = raw(
        client.transaction(
            compare=[txn.value("/t") == "1", txn.version("/t") < 2, txn.create("/t") > 0, txn.mod("/t") != 1],
            success=[txn.put("/t", "2", prev_kv=True), txn.get("/t"), txn.txn([txn.value("/t") == "1"], [txn.get("/t")], [])],
            failure=[txn.delete("/t")],
        )
    )
    # The compares of all levels are judged before anything is written.
    assert done and answers[1][0][0] == b"2" and answers[2].response_txn.succeeded
    done, answers = raw(client.transaction([txn.version("/t") == 1], [], [txn.delete("/t", prev_kv=True)]))
    assert not done and answers[0].response_delete_range.deleted == 1


def watches():
    events, cancel = client.watch("/w", prev_kv=True)
    responses, cancel_responses = client.watch_response("/w")
    below, cancel_below = client.watch_prefix("/w")
    responses_below, cancel_responses_below = client.watch_prefix_response("/w")
    called = []
    arrived = threading.Semaphore(0)

    def take(response):
        called.append(response)
        arrived.release()

    numbers = [client.add_watch_callback("/w", take), client.add_watch_prefix_callback("/w", take)]
    first = client.put("/w", "1").header.revision
    client.put("/w", "2")
    client.delete("/w")
    client.put("/w/below", "3")
    for _ in range(3 + 4):
        assert arrived.acquire(timeout=20), f"only {len(called)} of 7 responses came"
    seen = list(islice(events, 3))
    assert [(type(event).__name__, event.key, event.value) for event in seen] == [
        ("PutEvent", b"/w", b"1"),
        ("PutEvent", b"/w", b"2"),
        ("DeleteEvent", b"/w", b""),
    ]
    assert [event.prev_value for event in seen] == [b"", b"1", b"2"]
    raw(seen)
    assert [raw(response).header.revision for response in islice(responses, 3)] == [first, first + 1, first + 2]
    assert [event.key for event in islice(below, 4)] == [b"/w", b"/w", b"/w", b"/w/below"]
    assert [response.events[0].value for response in islice(responses_below, 4)] == [b"1", b"2", b"", b"3"]
    for end in (cancel, cancel_responses, cancel_below, cancel_responses_below):
        end()
    for number in numbers:
        client.cancel_watch(number)
    past = {"timeout": 20, "start_revision": first}
    assert client.watch_once("/w", **past).value == b"1"
    assert raw(client.watch_once_response("/w", **past)).events[0].value == b"1"
    assert client.watch_prefix_once("/w/", **past).value == b"3"
    assert raw(client.watch_prefix_once_response("/w/", **past)).events[0].value == b"3"
    fails(exceptions.WatchTimedOut, client.watch_once, "/quiet", timeout=0.1)


def leases():
    lease = client.lease(600, lease_id=4711)
    assert (lease.id, lease.ttl, lease.granted_ttl) == (4711, 600, 600) and 590 <= lease.remaining_ttl <= 600
    client.put("/leased", "x", lease=lease)
    assert list(lease.keys) == [b"/leased"]
    assert raw(lease.refresh())[0].TTL == 600
    assert raw(list(client.refresh_lease(4711)))[0].ID == 4711
    assert client.get_lease_info(4711).grantedTTL == 600
    lease.revoke()
    assert client.get("/leased") == (None, None)
    client.lease(600, lease_id=4712)
    client.revoke_lease(4712)
    assert client.get_lease_info(4712).TTL == -1


def locks():
    mine, theirs = client.lock("thing", ttl=600), client.lock("thing", ttl=600)
    assert mine.acquire(timeout=10) and mine.is_acquired() and not theirs.acquire(timeout=0)
    assert mine.refresh()[0].TTL == 600
    assert mine.release() and not mine.is_acquired()
    with theirs:
        assert theirs.is_acquired()


def upkeep():
    (member,) = client.members
    assert member.name == "m1" and list(raw(member.client_urls)) == [f"http://{host}:{port}"]
    status = client.status()
    assert status.version.startswith(("3.5.", "3.6.")) and status.leader.id == member.id and status.db_size > 0
    assert isinstance(client.hash(), int)
    client.defragment()
    client.snapshot(file := io.BytesIO())
    assert hashlib.sha256(file.getvalue()[:-32]).digest() == file.getvalue()[-32:]
    assert raw(client.create_alarm())[0].alarm_type == 1
    assert len(raw(list(client.list_alarms()))) == 1
    assert len(raw(list(member.active_alarms))) == 1
    fails(Exception, client.put, "/a", "refused")
    assert len(raw(client.disarm_alarm())) == 1
    assert raw(client.put("/a", "taken")).header.revision > 2
    revision = client.get("/a")[1].mod_revision
    client.put("/a", "taken again")
    client.compact(revision + 1, physical=True)
    events, _ = client.watch("/a", start_revision=revision)
    compacted = fails(exceptions.RevisionCompactedError, next, events)
    assert raw(compacted.compacted_revision) == revision + 1


for part in (reads_and_writes, transactions, watches, leases, locks, upkeep):
    part()
client.close()
recording.print()
