"""Faults of machines that come and go: clones, new addresses, and voters that a person takes out."""

import asyncio
import contextlib
import json
import shutil
import signal
import subprocess
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path

from checks import check_members, wait_serving
from faults import Strike
from launches import Launches
from machines import PROGRAMS, Machine, Member, address_flags, agent_flags
from repairs import add_anew, check_set_aside, make_spare_a_proxy, wait_for_note
from testbed import Testbed, require
from timeline import Finding

# An agent that is not registered starts the instances of its files after 30 s.
CLONE_SECONDS = 35
# After this time the engine has replaced the instances of a node that it has lost.
LOSS_SECONDS = 13


async def clone(strike: Strike) -> None:
    await strike.rng.choice((clone_voter, clone_proxy))(strike)


async def clone_voter(strike: Strike) -> None:
    """The copy of a running voter must end with 1, and leave the members and the instances as they are."""
    bed = strike.bed
    member = await strike.take(bed.members)
    async with with_agent(bed, member) as assembly:
        runs = runs_of(member, assembly)
        with booted_copy(bed, member) as copy:
            await bed.until(f"the copy of {member.name} to end", lambda: require(has_ended(bed, copy), "it runs"))
        if copy.returncode != 1:
            raise Finding(f"the copy of {member.name} ended with status {copy.returncode}")
        await check_members(bed)
        check_undisturbed(member, assembly, runs)


async def clone_proxy(strike: Strike) -> None:
    """The copy of a proxy with an agent must be reported and start nothing, also after a reboot without the store."""
    bed, spare = strike.bed, strike.bed.spare
    strike.victims.append(spare)
    make_spare_a_proxy(bed, await wait_for_note(bed, bed.leader))
    async with with_agent(bed, spare) as assembly:
        runs = runs_of(spare, assembly)

        def check() -> None:
            check_idle(bed)
            check_undisturbed(spare, assembly, runs)

        def reported() -> None:
            check()
            refusal = json.loads(Launches(bed).megam("nodes", "-o", "json"))["refusals"].get(spare.name, {})
            require(refusal.get("address") == f"{bed.clone.host.address}:2390", "it is not listed")

        is_cut = strike.rng.random() < 0.5
        with booted_copy(bed, spare):
            await bed.until(f"megam nodes to show the copy of {spare.name}", reported)
            if not is_cut:
                await keep_checking(check, CLONE_SECONDS)
        if is_cut:
            with bed.cut([bed.clone], bed.members), booted_copy(bed, spare, is_fresh=False):
                await keep_checking(check, CLONE_SECONDS)
    spare.kill()


@contextlib.contextmanager
def booted_copy(bed: Testbed, original: Member, is_fresh: bool = True) -> Iterator[subprocess.Popen]:
    """Boots the clones' host with a copy of a member's disks, and switches it off afterwards."""
    host = bed.clone.host
    if is_fresh:
        original.process.send_signal(signal.SIGSTOP)
        try:
            for source in (original.disk.data, agent_directory(original)):
                shutil.rmtree(host.directory / source.name, ignore_errors=True)
                subprocess.run(["cp", "-a", source, host.directory], check=True)
        finally:
            original.process.send_signal(signal.SIGCONT)
    process = host.boot(
        bed.clone.name, PROGRAMS / "etcd-member", "--name", original.name, "--data-dir", "data", *address_flags(host),
        *original.cluster_flags, *guest_flags(original, bed.clone),
    )  # fmt: skip
    try:
        yield process
    finally:
        host.switch_off(process)


def has_ended(bed: Testbed, copy: subprocess.Popen) -> bool:
    check_idle(bed)
    return copy.poll() is not None


def check_idle(bed: Testbed) -> None:
    if instances := bed.clone.host.instances():
        raise Finding(f"a clone runs the original's instances: {sorted(instances)}")


async def move(strike: Strike) -> None:
    await strike.rng.choice((move_voter, move_all_voters, move_agent))(strike)


async def move_voter(strike: Strike) -> None:
    await move_voters(strike, [await strike.take(strike.bed.members)])


async def move_all_voters(strike: Strike) -> None:
    await move_voters(strike, [await strike.take([member]) for member in strike.bed.members])


async def move_voters(strike: Strike, members: list[Member]) -> None:
    """The voters must keep their ids, and the cluster must list their new addresses."""
    bed = strike.bed
    for member in members:
        member.kill()
    await strike.last(5)
    for member in members:
        bed.move(member)
    for member in members:
        # If all have moved, none knows where another is.
        member.extra_flags = [] if bed.others(*members) else ["--join", ",".join(other.host.address for other in bed.others(member))]
        member.start()
        member.extra_flags = []
    await wait_serving(bed, members)
    await check_members(bed)

    def announced() -> None:
        listed = bed.member_list(bed.leader)
        for member in members:
            require(listed.get(member.peer_url, {}).get("clientURLs") == [member.url], f"they are {listed}")

    await bed.until("the members to announce their new client URLs", announced)


async def move_agent(strike: Strike) -> None:
    """The agent is no clone: it must get its node back, under the new address."""
    bed = strike.bed
    agent = await strike.take(bed.agents)
    agent.kill()
    await strike.last(12)
    bed.move(agent)
    agent.start()

    def announced() -> None:
        record = Launches(bed).keys("/megam/nodes/")[f"/megam/nodes/{agent.name}"].value
        require(record["address"] == agent.host.address, f"its record is {record}")

    await bed.until(f"{agent.name} to announce its new address", announced)


async def remove(strike: Strike) -> None:
    """A person removes or demotes a voter. It must go on as a proxy, keep its instances, and set its data aside."""
    bed = strike.bed
    member = await strike.take(bed.members)
    verb, old = strike.rng.choice(("remove", "demote")), member.id

    def take_out() -> None:
        through = strike.rng.choice(bed.others(member))
        if any(entry["ID"] == old for entry in bed.member_list(through).values()):
            bed.command("gulpctl", "--endpoints", through.url, "member", verb, f"{old:x}")

    async with with_agent(bed, member) as assembly:
        runs = runs_of(member, assembly)
        await bed.until(f"gulpctl member {verb} of {member.name}", take_out)
        await keep_checking(lambda: check_undisturbed(member, assembly, runs), LOSS_SECONDS)
        await wait_serving(bed, [member])
        if member.peer_url in await bed.until("the members", lambda: bed.member_list(bed.others(member)[0])):
            raise Finding(f"{member.name} is a member again, although a person has taken it out")
        check_set_aside(member, old)
    member.kill()
    await add_anew(strike, member)
    if verb == "demote":
        # Only this command lifts the demotion, and a later fault may need self-repair to choose the machine.
        promote = ("gulpctl", "--endpoints", member.url, "member", "promote", member.name)
        await bed.until(f"gulpctl member promote of {member.name}", lambda: bed.command(*promote))


@contextlib.asynccontextmanager
async def with_agent(bed: Testbed, member: Member) -> AsyncIterator[str]:
    """Restarts a member or the spare with an agent, and gives it an assembly, whose name it yields. Then it undoes both."""
    launches = Launches(bed)

    async def restart(flags: list[str]) -> None:
        member.kill()
        member.extra_flags = flags
        member.start()
        await wait_serving(bed, [member])

    await restart(guest_flags(member, member))
    bed.guests.append(member)
    assembly = await launches.launch(f"guest{int(bed.timeline.now())}", requirements={"labels": {"guest": member.name}})
    await launches.wait_running(assembly)
    yield assembly
    await launches.wait_running(assembly)
    await launches.destroy(assembly)
    await bed.until(f"the drain of {member.name}", lambda: launches.megam("drain", member.name))
    await bed.until(f"all instances on {member.name} to end", lambda: require(not member.host.instances(), "some run"))
    bed.guests.remove(member)
    await restart([])
    await bed.until(f"the node {member.name} to be forgotten", lambda: launches.forget(member.name))
    shutil.rmtree(agent_directory(member))


def agent_directory(machine: Machine) -> Path:
    """It is not on a member's disk, which other faults wipe."""
    return machine.host.directory / "agent"


def guest_flags(member: Member, machine: Machine) -> list[str]:
    """The flags of a member's agent on a machine."""
    return [*agent_flags(machine.host), "--agent-data-dir", str(agent_directory(machine)), "--agent-labels", f"guest={member.name}"]


def runs_of(member: Member, assembly: str) -> dict[str, list[int]]:
    return {instance: pids for instance, pids in member.host.instances().items() if instance.startswith(f"{assembly}.")}


def check_undisturbed(member: Member, assembly: str, before: dict[str, list[int]]) -> None:
    if (now := runs_of(member, assembly)) != before:
        raise Finding(f"the processes of the instances on {member.name} were {before}, and are {now}")


async def keep_checking(check: Callable[[], None], seconds: float) -> None:
    for _ in range(int(2 * seconds)):
        await asyncio.to_thread(check)
        await asyncio.sleep(0.5)
