"""The demands on the store after each round: it has healed, its history is right, and all members hold the same."""

import json
import subprocess
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from clients import KEYS, PREFIX, PREFIX_END, Clients, Endpoint, Record, watching
from etcd3.etcdrpc import kv_pb2, rpc_pb2
from machines import PROGRAMS, SITE, Member, Server
from testbed import NotYet, Testbed, require
from timeline import Finding

TIMEOUT_SECONDS = 10


@dataclass(frozen=True)
class Contents:
    """The clients' keys of all rounds, as the judged histories have left them at a revision."""

    revision: int
    pairs: dict[bytes, kv_pb2.KeyValue]

    def after(self, changes: list[kv_pb2.KeyValue], revision: int) -> "Contents":
        pairs = self.pairs | {pair.key: pair for pair in changes if pair.mod_revision <= revision and pair.key.startswith(PREFIX)}
        return Contents(revision, {key: pair for key, pair in pairs.items() if pair.version})


def current_revision(server: Server) -> int:
    return server.kv.Range(rpc_pb2.RangeRequest(key=PREFIX), TIMEOUT_SECONDS).header.revision


async def wait_serving(bed: Testbed, servers: list[Server]) -> None:
    """Waits until each server has passed a write through the log and answered a linearizable read."""

    def serve(server: Server) -> None:
        server.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=PREFIX), TIMEOUT_SECONDS)
        current_revision(server)

    for server in servers:
        await bed.until(f"{server.name} to serve", partial(serve, server))


async def check_members(bed: Testbed) -> None:
    """All members vote, and none has a new id without a reason: self-repair must not hide data that a fault has damaged."""

    def voters() -> dict[str, dict]:
        listed = bed.member_list(bed.leader)
        is_whole = listed.keys() == {member.peer_url for member in bed.members}
        require(is_whole and all("name" in entry and not entry.get("isLearner") for entry in listed.values()), f"they are {listed}")
        require(bed.leadership.leader, "no log names a leader")
        return listed

    listed = await bed.until("all members to vote", voters)
    for member in bed.members:
        if member.id not in (None, listed[member.peer_url]["ID"]):
            raise Finding(f"{member.name} has joined anew, although no fault has replaced or damaged it")
        member.id = listed[member.peer_url]["ID"]


def read_changes(server: Endpoint, first: int, last: int) -> list[kv_pb2.KeyValue]:
    """The changes to all keys after the revision `first`, up to `last`."""
    changes: list[kv_pb2.KeyValue] = []
    if last <= first:
        raise Finding(f"an acknowledged write is lost: the store was at revision {first}, and a later put made revision {last}")
    with watching(server, b"\0", b"\0", first, 3 * TIMEOUT_SECONDS) as stream:
        for response in stream:
            changes += [event.kv for event in response.events]
            if changes and changes[-1].mod_revision >= last:
                break
        else:
            raise NotYet("the watch ended")
    changes = [pair for pair in changes if pair.mod_revision <= last]
    if odd := {pair.mod_revision for pair in changes} ^ set(range(first + 1, last + 1)):
        raise Finding(f"a watch of all keys on {server.name} from revision {first + 1} is wrong about revision {min(odd)}")
    return changes


def judge(clients: Clients, changes: list[kv_pb2.KeyValue], folder: Path = SITE, program: Path = PROGRAMS / "judge-history") -> None:
    """Has `Linearizability` judge the round. The file stays until the next round is judged."""
    first = clients.first_revision
    revisions: list[list[Record]] = [[] for _ in range(first, changes[-1].mod_revision)]
    for pair in changes:
        if clients.is_recorded(pair):
            revisions[pair.mod_revision - first - 1].append(clients.record(pair))
    history = {"keys": KEYS, "firstRevision": first, "revisions": revisions, "operations": clients.operations}
    path = folder / "history.json"
    path.write_text(json.dumps(history | {"watches": [vars(watch) for watch in clients.watches], "lists": clients.lists}))
    done = subprocess.run([program, path], capture_output=True, text=True)
    if done.returncode:
        raise Finding((done.stdout + done.stderr).strip())


async def check_contents(bed: Testbed, contents: Contents) -> None:
    """Each member itself holds exactly these keys."""
    request = rpc_pb2.RangeRequest(key=PREFIX, range_end=PREFIX_END, revision=contents.revision, serializable=True)
    for member in bed.members:
        answer = await bed.until(f"{member.name} to show revision {contents.revision}", partial(member.kv.Range, request, TIMEOUT_SECONDS))
        held = {pair.key: pair for pair in answer.kvs}
        if wrong := sorted(key for key in held | contents.pairs if held.get(key) != contents.pairs.get(key)):
            raise Finding(f"{member.name} does not hold what was written up to revision {contents.revision}: {wrong[:8]} differ")


async def common_hash(bed: Testbed, revision: int) -> int:
    """HashKV at a revision, which must be the same on all members. A member may still be compacting at first."""

    def hash_of(member: Member) -> int:
        return member.maintenance.HashKV(rpc_pb2.HashKVRequest(revision=revision), TIMEOUT_SECONDS).hash

    def agreed() -> int:
        hashes = {member.name: hash_of(member) for member in bed.members}
        require(len(set(hashes.values())) == 1, f"they are {hashes}")
        return hashes.popitem()[1]

    return await bed.until(f"equal HashKV at revision {revision}", agreed)
