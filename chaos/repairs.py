"""Faults after which members are made anew. An operator's commands are repeated while other faults make them fail."""

import asyncio
import json
import shutil
from collections.abc import Coroutine
from pathlib import Path

from checks import current_revision, wait_serving
from faults import Strike
from identity import give_to_user
from machines import Member
from testbed import NotYet, Testbed, require
from timeline import Finding

NOTE = "cluster.json"


async def replace(strike: Strike) -> None:
    """Removes a member, dead or alive, and adds its machine with an empty disk as a learner, which is then promoted."""
    member = await strike.take(strike.bed.members)
    if strike.rng.random() < 0.5:
        member.kill()
    await add_anew(strike, member)


async def add_anew(strike: Strike, member: Member) -> None:
    """Removes the member if it still is one, waits for its program to end, and makes its machine a new voter."""
    bed = strike.bed

    def look_up() -> tuple[Member, dict | None]:
        # A command without an answer may have taken effect, so each attempt first looks at the list.
        through = strike.rng.choice(bed.others(member))
        return through, bed.member_list(through).get(member.peer_url)

    def remove() -> None:
        through, entry = look_up()
        if entry:
            bed.etcdctl(through, "member", "remove", f"{entry['ID']:x}")

    def add() -> None:
        through, entry = look_up()
        if not entry:
            bed.etcdctl(through, "member", "add", member.name, "--learner", "--peer-urls", member.peer_url)

    def promote() -> None:
        through, entry = look_up()
        require(entry and "name" in entry, f"it is listed as {entry}")
        if entry.get("isLearner"):
            bed.etcdctl(through, "member", "promote", f"{entry['ID']:x}")

    member.may_end = True
    await bed.until(f"the removal of {member.name}", remove)
    await bed.until(f"the removed {member.name} to stop", lambda: require(not member.is_running, "it runs"))
    member.disk.wipe()
    member.id = None
    await bed.until(f"{member.name} to be added", add)
    member.cluster_flags = [*bed.initial_cluster, "--initial-cluster-state", "existing"]
    await keep_starting(member, bed.until(f"the promotion of {member.name}", promote))


async def keep_starting(member: Member, wait: Coroutine) -> None:
    """Plays the service manager during a wait, because a member that joins may give up while it reaches no quorum."""
    member.may_end = True
    async with asyncio.TaskGroup() as group:
        waiting = group.create_task(wait)
        while not waiting.done():
            if complaint := member.unexpected_end():
                raise Finding(complaint)
            member.start()
            await asyncio.wait([waiting], timeout=2)
    member.may_end = False


async def damage(strike: Strike) -> None:
    """Flips a byte in a member's log or in its state's manifest. It must rebuild itself, and keep the damaged files."""
    bed = strike.bed
    member = await strike.take(bed.members)
    await wait_for_note(bed, member)
    member.kill()
    member.disk.flip_byte(*strike.rng.choice([("member/log/records/*.log", 70), ("member/state/0*/MANIFEST-*", 10)]))
    old, member.id = member.id, None
    await keep_starting(member, wait_for_succession(strike, old, member, bed.others(member)))
    check_set_aside(member, old)


async def dead_voter(strike: Strike) -> None:
    """A voter stays dead until a spare proxy has its place. It returns as a proxy, and gets the place back when the spare dies."""
    bed, spare = strike.bed, strike.bed.spare
    member = await strike.take(bed.members)
    survivors = bed.others(member)
    make_spare_a_proxy(bed, await wait_for_note(bed, member))
    spare.start()
    member.kill()
    old, member.id = member.id, None
    if strike.rng.random() < 0.5:
        # The next leader must finish the repair.
        await bed.until("a repair to begin", lambda: require(spare.peer_url in bed.member_list(survivors[0]), "the spare is no member"))
        if (leader := bed.leader) in survivors:
            leader.kill()
            leader.start()
    successor = await wait_for_succession(strike, old, spare, survivors)
    member.start()
    await wait_serving(bed, [member])
    check_set_aside(member, old)
    spare.kill()
    await wait_for_succession(strike, successor, member, survivors)


def make_spare_a_proxy(bed: Testbed, note: dict) -> None:
    """Gives the stopped spare the note that discovery leaves to a proxy, from a member's note."""
    disk = bed.spare.disk
    disk.wipe()
    disk.data.mkdir(mode=0o700, exist_ok=True)
    give_to_user(disk.data)
    (disk.data / NOTE).write_text(json.dumps({"role": "proxy", "cluster": note["cluster"], "endpoints": note["endpoints"]}))


def place_of(name: str, member: Member) -> Path:
    """A plain member keeps its note and its predecessors' files inside `member`, and any other gulpd beside it."""
    beside = member.disk.data / name
    return beside if beside.exists() else member.disk.data / "member" / name


async def wait_for_note(bed: Testbed, member: Member) -> dict:
    """Self-repair needs the note that a member writes soon after its start."""

    def read() -> dict:
        path = place_of(NOTE, member)
        note = json.loads(path.read_text()) if path.exists() else {}
        require(int(note.get("member", "0"), 16) == member.id and len(note["endpoints"]) == len(bed.members) - 1, f"it is {note}")
        return note

    return await bed.until(f"the {NOTE} of {member.name}", read)


async def wait_for_succession(strike: Strike, old: int, successor: Member, witnesses: list[Member]) -> int:
    """Waits until the id `old` is gone and the successor votes, and returns the successor's id."""

    def look() -> int:
        listed = strike.bed.member_list(strike.rng.choice(witnesses))
        entry, is_gone = listed.get(successor.peer_url, {}), all(each["ID"] != old for each in listed.values())
        require(is_gone and "name" in entry and not entry.get("isLearner"), f"the members are {listed}")
        return entry["ID"]

    return await strike.bed.until(f"self-repair to make {successor.name} a voter", look)


def check_set_aside(member: Member, old: int) -> None:
    """The old files must be kept. They are then deleted, as by an operator who needs the room."""
    folder = place_of("set-aside", member)
    if not any(folder.glob(f"*{old:x}/member/log/records/*.log")):
        raise Finding(f"{member.name} has not kept the data of member {old:x} in set-aside")
    shutil.rmtree(folder)


async def save_snapshot(strike: Strike) -> None:
    """The first half of `restore`, under load and beside other faults. The file must hold all that its member had shown."""
    bed = strike.bed

    def save() -> int:
        member = strike.rng.choice(bed.members)
        shown = current_revision(member)
        bed.etcdctl(member, "snapshot", "save", bed.snapshot)
        return shown

    await strike.last(3)
    shown = await bed.until("a snapshot", save)
    if (saved := await snapshot_revision(bed)) < shown:
        raise Finding(f"a snapshot ends at revision {saved}, and its member had shown revision {shown} before")


async def snapshot_revision(bed: Testbed) -> int:
    return json.loads(await use_snapshot(bed, "status", "-w", "json"))["revision"]


async def restore_snapshot(bed: Testbed) -> None:
    """The second half: all programs die, all members' disks are lost, and each is restored from the file."""
    for machine in bed.machines:
        machine.kill()
    bed.prepare_founding()
    for member in bed.members:
        await use_snapshot(bed, "restore", *member.own_flags, "--initial-advertise-peer-urls", member.peer_url, *member.cluster_flags)
        member.disk.sync()
    bed.snapshot.unlink()


async def use_snapshot(bed: Testbed, verb: str, *flags: str) -> str:
    try:
        return await asyncio.to_thread(bed.command, "etcdutl", "snapshot", verb, bed.snapshot, *flags)
    except NotYet as error:
        raise Finding(f"a saved snapshot is refused: {error}") from None
