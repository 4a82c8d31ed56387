"""Faults that leave one member alive but of no use, and the demand that this costs no more than its death."""

import asyncio
import contextlib
import json
import signal
import subprocess
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractContextManager

import grpc
from checks import wait_serving
from etcd3.etcdrpc import rpc_pb2
from faults import Strike
from launch_harness import live_runs
from machines import Member
from testbed import Testbed, require
from timeline import Finding

LEASE_SECONDS = 5
# Each fault lasts at least this long, which outlasts this lease and those of the agents.
FAULT_SECONDS = 12


class Keeper:
    """Renews a lease through each of the members in turn, as a client with several endpoints does."""

    def __init__(self, members: list[Member], lease: int) -> None:
        self.members, self.lease = members, lease
        self.is_lost = False
        self.renewals = 0
        self.end = threading.Event()

    def run(self) -> None:
        attempts = 0
        while not self.is_lost:
            attempts += 1
            with contextlib.suppress(grpc.RpcError):
                request = rpc_pb2.LeaseKeepAliveRequest(ID=self.lease)
                self.is_lost = next(self.members[attempts % len(self.members)].lease.LeaseKeepAlive(iter([request]), 1)).TTL <= 0
                self.renewals += 1
                self.end.wait(LEASE_SECONDS / 3 - 0.1)
            if self.end.wait(0.1):
                return


def lasting_runs() -> set[str]:
    return {run.marker for instance, runs in live_runs("chaos").items() if instance.startswith("lasting") for run in runs}


@contextlib.asynccontextmanager
async def losing_nothing(bed: Testbed, healthy: list[Member]) -> AsyncIterator[Keeper]:
    """Demands that no renewed lease ends meanwhile, and that no instance is stopped."""
    grant = rpc_pb2.LeaseGrantRequest(TTL=LEASE_SECONDS)
    keeper = Keeper(healthy, (await bed.until("a lease", lambda: healthy[0].lease.LeaseGrant(grant, 10))).ID)
    runs = lasting_runs()
    if not runs:
        raise Finding("no instance runs before the fault")
    renewing = asyncio.create_task(asyncio.to_thread(keeper.run))
    try:
        yield keeper
        await wait_renewed(bed, keeper)
    finally:
        keeper.end.set()
        await renewing
    if ended := runs - lasting_runs():
        raise Finding(f"instances on healthy nodes were stopped: {sorted(ended)}")


async def wait_renewed(bed: Testbed, keeper: Keeper) -> None:
    before = keeper.renewals
    await bed.until("a renewal", lambda: require(keeper.is_lost or keeper.renewals > before, "none was answered"))
    if keeper.is_lost:
        raise Finding("a lease has ended, although a client kept renewing it through healthy members")


async def outlast(strike: Strike, fault: Callable[[Member], AbstractContextManager[None]], victim_runs: bool = True) -> None:
    """Makes a member sick, most often the leader, and demands that the cluster loses nothing by it."""
    bed = strike.bed
    victim = await strike.take([bed.leader] if strike.rng.random() < 0.7 else bed.members)
    async with losing_nothing(bed, bed.others(victim)) as keeper:
        with fault(victim):
            await demand_service(bed, victim, victim_runs)
            await wait_renewed(bed, keeper)


async def demand_service(bed: Testbed, victim: Member, victim_runs: bool) -> None:
    """While the victim is sick, the others must lead, write and name it. It must not serve."""
    healthy = bed.others(victim)
    starts = {member: member.log_size for member in bed.members}
    least = asyncio.create_task(asyncio.sleep(FAULT_SECONDS))

    def is_named(member: Member) -> bool:
        entries = [json.loads(line) for line in member.lines_since(starts[member]) if '"a member is sick"' in line]
        return any(entry["name"] == victim.name for entry in entries)

    def knows_it() -> bool:
        has_said = any('"this member is sick' in line for line in victim.lines_since(starts[victim]))
        return has_said or victim.maintenance.Status(rpc_pb2.StatusRequest(), 3).leader == 0

    await bed.until(f"a leader other than {victim.name}", lambda: require(bed.leader is not victim, "it goes on leading"))
    await bed.until(f"a leader to name {victim.name} as sick", lambda: require(any(map(is_named, healthy)), "no log does"))
    if victim_runs:
        await bed.until(f"{victim.name} to stop serving", lambda: require(knows_it(), "it has a leader and finds itself healthy"))
    await least
    await wait_serving(bed, [*healthy, *bed.proxies])


async def hanging_disk(strike: Strike) -> None:
    await outlast(strike, lambda member: member.disk.ordered("hang"))


async def crawling_disk(strike: Strike) -> None:
    await outlast(strike, lambda member: member.disk.ordered("crawl"))


async def stuck_apply(strike: Strike) -> None:
    await outlast(strike, lambda member: member.disk.ordered("apply"))


@contextlib.contextmanager
def stopped(member: Member, pause_seconds: float | None) -> Iterator[None]:
    """Stops the member, and lets it run for a moment after each pause; never if the pause is None."""
    end = threading.Event()

    def hold_up() -> None:
        while not end.wait(0.03):
            member.process.send_signal(signal.SIGSTOP)
            end.wait(pause_seconds)
            member.process.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=hold_up)
    thread.start()
    try:
        yield
    finally:
        end.set()
        thread.join()


async def pause(strike: Strike) -> None:
    await outlast(strike, lambda member: stopped(member, None), victim_runs=False)


async def starve(strike: Strike) -> None:
    """The pauses are too short for an election."""
    await outlast(strike, lambda member: stopped(member, 0.85))


@contextlib.contextmanager
def dropping(member: Member, incoming: str, outgoing: str) -> Iterator[None]:
    """Drops the packets of the member's host that match nftables' expressions. An empty expression drops none."""
    nft = ["nsenter", f"--target={member.host.holder.pid}", "--net", "nft"]
    matches = {"input": incoming, "output": outgoing}
    chains = [f"chain {hook} {{ type filter hook {hook} priority 0; {match} drop; }}" for hook, match in matches.items() if match]
    subprocess.run([*nft, "-f", "-"], input="table ip sick {\n" + "\n".join(chains) + "\n}\n", text=True, check=True)
    try:
        yield
    finally:
        subprocess.run([*nft, "delete", "table", "ip", "sick"], check=True)


async def one_way(strike: Strike) -> None:
    """Each member sends on the connections that it has dialled, so a closed peer port stops one direction."""
    await outlast(strike, lambda member: dropping(member, *strike.rng.sample(["tcp dport 2380", ""], 2)))


async def lossy_link(strike: Strike) -> None:
    def lose(member: Member) -> AbstractContextManager[None]:
        peers = "{ " + ", ".join(other.host.address for other in strike.bed.others(member)) + " }"
        chance = f"numgen random mod 100 < {strike.rng.randint(55, 85)}"
        return dropping(member, f"ip saddr {peers} {chance}", f"ip daddr {peers} {chance}")

    await outlast(strike, lose)


async def slow_disks(strike: Strike) -> None:
    """All disks are slow, so no member is better than the leader."""
    bed, term = strike.bed, strike.bed.leadership.term
    async with losing_nothing(bed, bed.members):
        with contextlib.ExitStack() as stack:
            for member in bed.members:
                stack.enter_context(member.disk.ordered("haste"))
            await asyncio.sleep(FAULT_SECONDS)
            await wait_serving(bed, bed.members)
    if bed.leadership.term > term + 1:
        raise Finding(f"with all disks slow, the lead went round: from term {term} to {bed.leadership.term}")
