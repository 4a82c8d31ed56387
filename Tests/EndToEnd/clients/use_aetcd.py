"""PyPI's aetcd (gRPC with asyncio), every method of it."""

import asyncio
import hashlib
import io

import aetcd
from recording import begin

MEMBERS = "no call adds or removes members yet"
recording, host, port = begin(
    aetcd,
    {
        "Client.add_member": MEMBERS,
        "Client.remove_member": MEMBERS,
        "Client.update_member": MEMBERS,
        "Member.remove": MEMBERS,
        "Member.update": MEMBERS,
        "Member.active_alarms": "it awaits what is no awaitable, whatever the server",
    },
)
raw = recording.raw


async def fails(error, awaitable):
    try:
        answer = await awaitable
    except error as raised:
        return raised
    raise AssertionError(f"{answer!r} came instead of {error}")


async def take(events, count):
    """The first events of a watch."""
    seen = []
    async with asyncio.timeout(20):
        async for event in events:
            seen.append(event)
            if len(seen) == count:
                return seen


async def reads_and_writes(client):
    assert raw(await client.put(b"/a", b"1")).header.revision == 2
    assert raw(await client.put(b"/a", b"2", prev_kv=True)).prev_kv.value == b"1"
    found = raw(await client.get(b"/a", serializable=True))
    assert (found.value, found.version, found.create_revision, found.mod_revision) == (b"2", 2, 2, 3)
    assert await client.get(b"/none") is None
    await client.put(b"/b", b"1")
    assert await client.replace(b"/b", b"1", b"3") and not await client.replace(b"/b", b"1", b"4")
    await client.put(b"/c", b"0")
    assert [kv.key for kv in raw(await client.get_prefix(b"/", sort_order="descend", sort_target="value"))] == [b"/b", b"/a", b"/c"]
    assert raw(await client.get_range(b"/a", b"/c", sort_order="ascend", sort_target="mod")).count == 2
    assert raw(await client.get_all(sort_order="descend", sort_target="create", keys_only=True)).count == 3
    assert raw(await client.delete(b"/c", prev_kv=True)).prev_kv.value == b"0"
    assert await client.delete(b"/c") is None
    assert raw(await client.delete_range(b"/b", b"/c", prev_kv=True)).deleted == 1
    assert raw(await client.delete_prefix(b"/")).deleted == 1


async def transactions(client):
    txn = client.transactions
    await client.put(b"/t", b"1")
    done, answers = raw(
        await client.transaction(
            compare=[txn.value(b"/t") == b"1", txn.version(b"/t") < 2, txn.create(b"/t") > 0, txn.mod(b"/t") != 1],
            success=[txn.put(b"/t", b"2", prev_kv=True), txn.get(b"/t")],
            failure=[txn.delete(b"/t")],
        )
    )
    assert done and answers[1][0][0] == b"2"
    done, answers = raw(await client.transaction([txn.version(b"/t") == 1], [], [txn.delete(b"/t", prev_kv=True)]))
    assert not done and answers[0].response_delete_range.deleted == 1


async def watches(client):
    events = await client.watch(b"/w", prev_kv=True)
    deletions = await client.watch(b"/w", kind=aetcd.EventKind.DELETE)
    below = await client.watch_prefix(b"/w")
    first = (await client.put(b"/w", b"1")).header.revision
    await client.put(b"/w", b"2")
    await client.delete(b"/w")
    await client.put(b"/w/below", b"3")
    seen = raw(await take(events, 3))
    assert [(event.kind, event.kv.value) for event in seen] == [("PUT", b"1"), ("PUT", b"2"), ("DELETE", b"")]
    assert seen[1].prev_kv.value == b"1"
    assert raw(await take(deletions, 1))[0].kv.mod_revision == first + 2
    assert [event.kv.key for event in await take(below, 4)] == [b"/w", b"/w", b"/w", b"/w/below"]
    for watch in (events, deletions, below):
        await watch.cancel()
    assert raw(await client.watch_once(b"/w", timeout=20, start_revision=first)).kv.value == b"1"
    assert raw(await client.watch_prefix_once(b"/w/", timeout=20, start_revision=first)).kv.value == b"3"
    await fails(aetcd.WatchTimeoutError, client.watch_once(b"/quiet", timeout=0.1))

    # Use the underlying watcher directly.
    watcher = aetcd.Watcher(aetcd.rpc.WatchStub(client.channel), timeout=20)
    await watcher.setup()
    queue = asyncio.Queue()
    callback = await watcher.add_callback(b"/w", queue.put, start_revision=first)
    assert raw(await asyncio.wait_for(queue.get(), 20)).kv.value == b"1"
    await watcher.cancel(callback.watch_id)
    await watcher.shutdown()


async def leases(client):
    lease = await client.lease(600, lease_id=4711)
    assert (lease.id, lease.ttl, await lease.granted_ttl()) == (4711, 600, 600)
    assert 590 <= await lease.remaining_ttl() <= 600
    await client.put(b"/leased", b"x", lease=lease)
    assert list(await lease.keys()) == [b"/leased"]
    assert raw(await lease.refresh()).TTL == 600
    assert raw(await client.refresh_lease(4711)).ID == 4711
    assert (await client.get_lease_info(4711)).grantedTTL == 600
    await lease.revoke()
    assert await client.get(b"/leased") is None
    await client.lease(600, lease_id=4712)
    await client.revoke_lease(4712)
    assert (await client.get_lease_info(4712)).TTL == -1


async def locks(client):
    mine, theirs = client.lock(b"thing", ttl=600), client.lock(b"thing", ttl=600)
    assert await mine.acquire(timeout=10) and await mine.is_acquired() and not await theirs.acquire(timeout=0)
    assert (await mine.refresh()).TTL == 600
    waiting = asyncio.create_task(theirs.acquire(timeout=20))
    assert await mine.release() and await waiting and not await mine.is_acquired()
    assert await theirs.release()


async def upkeep(client):
    (member,) = [member async for member in client.members()]
    assert member.name == "m1" and list(raw(member.client_urls)) == [f"http://{host}:{port}"]
    status = await client.status()
    assert status.version.startswith(("3.5.", "3.6.")) and status.leader.id == member.id and status.db_size > 0
    assert isinstance(await client.hash(), int)
    await client.defragment()
    await client.snapshot(file := io.BytesIO())
    assert hashlib.sha256(file.getvalue()[:-32]).digest() == file.getvalue()[-32:]
    assert raw(await client.create_alarm())[0].alarm_type == 1
    assert len(raw([alarm async for alarm in client.list_alarms()])) == 1
    await fails(Exception, client.put(b"/a", b"refused"))
    assert len(raw(await client.disarm_alarm())) == 1
    revision = raw(await client.put(b"/a", b"taken")).header.revision
    await client.put(b"/a", b"taken again")
    await client.compact(revision + 1, physical=True)
    await fails(Exception, client.get_range(b"/a", b"/b", revision=revision))


async def main():
    client = aetcd.Client(host=host, port=port, timeout=20)
    await client.connect()
    for part in (reads_and_writes, transactions, watches, leases, locks, upkeep):
        await part(client)
    await client.close()


asyncio.run(main())
recording.print()
