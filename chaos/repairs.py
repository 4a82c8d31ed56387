"""Faults after which members are made anew. An operator's commands are repeated while other faults make them fail."""

import asyncio
import json

from checks import current_revision
from faults import Strike
from machines import Member
from testbed import NotYet, Testbed, require
from timeline import Finding


async def replace(strike: Strike) -> None:
    """Removes a member, dead or alive, and adds its machine with an empty disk as a learner, which is then promoted."""
    bed = strike.bed
    member = await strike.take(bed.members)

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
    if strike.rng.random() < 0.5:
        member.kill()
    await bed.until(f"the removal of {member.name}", remove)
    await bed.until(f"the removed {member.name} to stop", lambda: require(not member.is_running, "it runs"))
    member.disk.wipe()
    member.id = None
    await bed.until(f"{member.name} to be added", add)
    member.cluster_flags = [*bed.initial_cluster, "--initial-cluster-state", "existing"]
    starter = asyncio.create_task(keep_starting(member))
    try:
        await bed.until(f"the promotion of {member.name}", promote)
    finally:
        starter.cancel()
    member.may_end = False


async def keep_starting(member: Member) -> None:
    """A member that joins may give up while it reaches no peer."""
    while True:
        member.start()
        await asyncio.sleep(2)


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
        await use_snapshot(bed, "restore", *member.own_flags, *member.cluster_flags)
        member.disk.sync()
    bed.snapshot.unlink()


async def use_snapshot(bed: Testbed, verb: str, *flags: str) -> str:
    try:
        return await asyncio.to_thread(bed.command, "snapshot-tool", "snapshot", verb, bed.snapshot, *flags)
    except NotYet as error:
        raise Finding(f"a saved snapshot is refused: {error}") from None
