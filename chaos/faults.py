"""Faults of processes, disks and the network. Each is a coroutine that does its harm, lets it last, and undoes it."""

import asyncio
import contextlib
import random
import signal
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TypeVar

import grpc
from clients import PREFIX
from disks import WorstLuck
from etcd3.etcdrpc import rpc_pb2
from machines import Machine, Member
from testbed import Testbed, require
from timeline import Finding

# Both targets keep 5,000 entries for late followers, and cut their logs every 100.
FLOOD_ENTRIES = 5_400
Kind = TypeVar("Kind", bound=Machine)


@dataclass
class Strike:
    """A single occurrence of a fault: its own random numbers, and the machines that it has hit."""

    bed: Testbed
    rng: random.Random
    victims: list[Machine] = field(default_factory=list)

    async def take(self, machines: Sequence[Kind]) -> Kind:
        """Draws a machine that no other fault has, the leader more often than others."""
        while not (free := [machine for machine in machines if not machine.is_taken]):
            await asyncio.sleep(0.1)
        [victim] = self.rng.choices(free, [2 if machine is self.bed.leader else 1 for machine in free])
        victim.is_taken = True
        self.victims.append(victim)
        return victim

    async def last(self, longest: float = 7) -> None:
        """Lets the fault last, from less than an election timeout to more than a lease."""
        await asyncio.sleep(self.rng.uniform(0.5, longest))

    async def election_after(self, term: int, seconds: float) -> None:
        """Returns as soon as a later term has a leader, or when the time is over."""
        end = self.bed.timeline.now() + seconds
        while self.bed.leadership.term <= term and self.bed.timeline.now() < end:
            await asyncio.sleep(0.02)
            self.bed.read_logs()


def cut_power(members: list[Member], rng: random.Random) -> None:
    for member in members:
        member.process.kill()
    for member in members:
        member.kill()
        member.disk.lose_unsynced(rng)
        member.disk.speed_up()


async def kill(strike: Strike) -> None:
    await kill_for(strike, await strike.take(strike.bed.members), 7)


async def freeze(strike: Strike) -> None:
    await freeze_for(strike, await strike.take(strike.bed.members), 7)


async def isolate(strike: Strike) -> None:
    await isolate_for(strike, await strike.take(strike.bed.members), 7)


async def bystander(strike: Strike) -> None:
    """Kills, freezes or cuts off a proxy, an agent and an engine, often for long enough that instances move."""
    groups = [group for group in (strike.bed.proxies, strike.bed.agents, strike.bed.engines) if group]
    victims = [await strike.take(group) for group in groups]
    await asyncio.gather(*(strike.rng.choice((kill_for, freeze_for, isolate_for))(strike, victim, 19) for victim in victims))


async def kill_for(strike: Strike, victim: Machine, longest: float) -> None:
    victim.kill()
    await strike.last(longest)
    victim.start()


async def freeze_for(strike: Strike, victim: Machine, longest: float) -> None:
    victim.process.send_signal(signal.SIGSTOP)
    try:
        await strike.last(longest)
    finally:
        victim.process.send_signal(signal.SIGCONT)


async def isolate_for(strike: Strike, victim: Machine, longest: float) -> None:
    with strike.bed.cut([victim], strike.bed.others(victim)):
        await strike.last(longest)


async def restart(strike: Strike) -> None:
    """Stops a member gracefully, so a leader hands over."""
    member = await strike.take(strike.bed.members)
    process, member.process = member.process, None
    process.terminate()
    await strike.bed.until(f"{member.name} to end at SIGTERM", lambda: require(process.poll() is not None, "it runs"))
    # etcd ends by the signal itself, and so does a gulpd that has only just started.
    if process.returncode not in (0, -signal.SIGTERM):
        raise Finding(f"{member.name} ended with status {process.returncode} at SIGTERM")
    await strike.last(3)
    member.start()


async def split(strike: Strike) -> None:
    """Parts all machines in two, with the largest minority of the members on one side."""
    bed = strike.bed
    side = strike.rng.sample(bed.members, len(bed.members) // 2) + strike.rng.sample(bed.bystanders, 2)
    with bed.cut(side, [machine for machine in bed.machines if machine not in side]):
        await strike.last(10)


async def bridge(strike: Strike) -> None:
    """Parts the members in two halves, and leaves one member that reaches both."""
    _, *members = strike.rng.sample(strike.bed.members, len(strike.bed.members))
    with strike.bed.cut(members[::2], members[1::2]):
        await strike.last()


async def far_behind(strike: Strike) -> None:
    """Cuts a member off until the others have dropped the entries that it lacks, so that it needs their state."""
    bed = strike.bed
    member = await strike.take(bed.members)
    end, threads = bed.timeline.now() + 20, 16

    def flood(_: int) -> None:
        # Deleting an absent key makes an entry and no revision. Another fault may keep the flood from its end.
        for _ in range(FLOOD_ENTRIES // threads):
            if bed.timeline.now() < end:
                with contextlib.suppress(grpc.RpcError):
                    bed.leader.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=PREFIX), 2, wait_for_ready=True)

    with bed.cut([member], bed.others(member)), ThreadPoolExecutor(threads) as pool:
        # After this time the peers have given up their connections, and with them the entries that were on their way.
        await asyncio.sleep(6)
        await asyncio.to_thread(list, pool.map(flood, range(threads)))
        await asyncio.sleep(1)


async def full_disk(strike: Strike) -> None:
    """The member may end with an error. It is then started on the full disk once more, as a service manager would."""
    member = await strike.take(strike.bed.members)
    member.may_end = True
    member.disk.fill()
    await asyncio.sleep(strike.rng.uniform(4, 8))
    member.start()
    await strike.last(2)
    member.kill()
    member.disk.make_room()
    member.may_end = False
    member.start()


async def slow_disk(strike: Strike) -> None:
    member = await strike.take(strike.bed.members)
    member.disk.slow_down()
    await strike.last()
    member.disk.speed_up()


async def power_loss(strike: Strike) -> None:
    """The disk is slow at first, so that the power fails during a sync."""
    member = await strike.take(strike.bed.members)
    await strike.bed.until(f"{member.name} to start", lambda: require(member.disk.is_in_use, "it has not loaded lossy.so"))
    member.disk.slow_down()
    await strike.last(1.5)
    cut_power([member], strike.rng)
    await strike.last(5)
    member.start()


async def blackout(strike: Strike) -> None:
    """All members lose their power. The leader returns last, so the followers' disks must hold every acknowledged write."""
    bed, leader = strike.bed, strike.bed.leader
    for member in bed.others(leader):
        member.disk.slow_down()
    await strike.last(2)
    cut_power(bed.members, strike.rng)
    for member in bed.others(leader):
        member.start()
    await strike.election_after(bed.leadership.term, 15)
    await strike.last(2)
    leader.start()


async def election(strike: Strike) -> None:
    """Asks voters for a second vote in one term, with a power loss in between.

    The leader is cut off, and stays in its term with the longest log. The others elect a successor, and lose their power
    before their slow disks have its first entry. They return without the successor, and the old leader campaigns for
    the term that is taken.
    """
    bed, old, term = strike.bed, strike.bed.leader, strike.bed.leadership.term
    with bed.cut([old], bed.others(old)):
        for member in bed.others(old):
            member.disk.slow_down()
        await strike.election_after(term, 15)
        cut_power(bed.others(old), WorstLuck())
        successor = bed.leader
        # The old leader starts anew, because the answers to its heartbeats would tell it the new term.
        old.kill()
    for member in [old, *bed.others(old, successor)]:
        member.start()
    await strike.election_after(bed.leadership.term, 15)
    successor.start()
