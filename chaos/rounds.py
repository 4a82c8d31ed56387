"""The course of a run: rounds of faults, healing and judgement, until the time is over or something is found."""

import asyncio
import contextlib
import random
import traceback
from collections.abc import Coroutine, Iterator

import checks
import grpc
import repairs
from checks import Contents
from clients import Clients
from etcd3.etcdrpc import kv_pb2, rpc_pb2
from faults import Strike
from launches import Launches
from schedule import FAULTS
from testbed import Testbed, require
from timeline import Finding, Span, clock

CLOSING_CLIENT = 99


class Run:
    def __init__(self, bed: Testbed, seed: int) -> None:
        self.bed, self.seed, self.timeline = bed, seed, bed.timeline
        self.launches = Launches(bed)
        self.contents = Contents(1, {})
        # The clients of the round whose history is not judged yet.
        self.clients: Clients | None = None

    async def play(self, plan: Iterator[list[str]], rounds: int | None, minutes: float) -> None:
        """Leaves all that it finds in the timeline."""
        try:
            await self._report(self._play_observed(plan, rounds, minutes))
            if self.clients:
                # A cluster that does not heal has often lied before, and that is the better clue.
                self.bed.patience = min(self.bed.patience, 15)
                await self._report(self._judge(self.clients, is_healed=False))
        finally:
            if self.clients:
                with contextlib.suppress(Finding):
                    self.clients.stop()

    async def _report(self, work: Coroutine) -> None:
        try:
            await work
        except Exception as error:
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            is_finding = isinstance(error, Finding)
            self.timeline.add_finding(str(error) if is_finding else "chaos itself failed:\n" + "".join(traceback.format_exception(error)))

    async def _play_observed(self, plan: Iterator[list[str]], rounds: int | None, minutes: float) -> None:
        async with asyncio.TaskGroup() as group:
            observer = group.create_task(self.bed.observe())
            await self.bed.found()
            await self._boot()
            await self.launches.add("lasting")
            for number, names in enumerate(plan, 1):
                await self._play_round(number, names)
                self.timeline.rounds = number
                if number == rounds or (not rounds and self.timeline.now() >= 60 * minutes):
                    break
            observer.cancel()

    async def _boot(self) -> None:
        for member in self.bed.members:
            member.start()
        await checks.wait_serving(self.bed, self.bed.members)
        for machine in self.bed.bystanders:
            machine.start()
        await self._wait_healed()

    async def _wait_healed(self) -> None:
        await checks.wait_serving(self.bed, self.bed.servers)
        await checks.check_members(self.bed)
        await self.launches.check()

    async def _play_round(self, number: int, names: list[str]) -> None:
        bed, before, began = self.bed, self.contents, self.timeline.now()
        clients = self.clients = Clients(bed.servers, number, before.revision, self.timeline)
        clients.start(f"{self.seed}/{number}")
        with contextlib.suppress(grpc.RpcError):
            await asyncio.to_thread(bed.leader.kv.Compact, rpc_pb2.CompactionRequest(revision=before.revision), checks.TIMEOUT_SECONDS)
        await self.launches.destroy_passing()
        await self.launches.add(f"round{number}")
        async with asyncio.TaskGroup() as group:
            strikes = [group.create_task(self._strike(name, number)) for name in names]

        mended = self.timeline.now()
        await self._wait_healed()
        healing = self.timeline.now() - mended
        self.timeline.longest_healing = max(self.timeline.longest_healing, healing)

        changes = await self._judge(clients, is_healed=True)
        self.contents = before.after(changes, changes[-1].mod_revision)
        await checks.check_contents(bed, self.contents)
        await checks.common_hash(bed, self.contents.revision)
        if "restore" in names:
            await self._restore(before.after(changes, await repairs.snapshot_revision(bed)))
        faults = " + ".join(strike.result() for strike in strikes)
        print(f"{clock(began):>6}  round {number}: {faults}; healed in {healing:.1f} s, {len(clients.operations)} calls judged")

    async def _strike(self, name: str, number: int) -> str:
        """Inflicts one fault, and returns its name with those of its victims."""
        strike = Strike(self.bed, random.Random(f"{self.seed}/{number}/{name}"))
        await asyncio.sleep(strike.rng.uniform(0, 2))
        with self._span(name) as span:
            try:
                await FAULTS[name].inflict(strike)
            finally:
                span.note = " ".join(victim.name for victim in strike.victims)
        for victim in strike.victims:
            victim.is_taken = False
        return f"{name} {span.note}".strip()

    @contextlib.contextmanager
    def _span(self, name: str) -> Iterator[Span]:
        span = Span(name, self.timeline.now(), float("inf"))
        self.timeline.faults.append(span)
        yield span
        span.end = self.timeline.now()

    async def _judge(self, clients: Clients, is_healed: bool) -> list[kv_pb2.KeyValue]:
        """Closes the history with a put that every watch must show, judges it, and returns the round's changes to all keys."""
        bed = self.bed
        await asyncio.to_thread(clients.stop_calls)
        last = await bed.until("a last put", lambda: clients.call(CLOSING_CLIENT, bed.leader, "put", 0, 1))
        for watch in clients.watches if is_healed else []:
            await bed.until(
                f"the watch {watch.name} to show revision {last}", lambda: require(watch.through >= last, f"it is at {watch.through}")
            )
        self.clients = None
        await asyncio.to_thread(clients.stop)
        changes = await bed.until("the round's events", lambda: checks.read_changes(bed.leader, clients.first_revision, last))
        await asyncio.to_thread(checks.judge, clients, changes)
        self.timeline.events += sum(len(watch.events) for watch in clients.watches)
        return changes

    async def _restore(self, saved: Contents) -> None:
        """A restore goes back in time, so it stands between two histories."""
        expected = await checks.common_hash(self.bed, saved.revision)
        with self._span("restore"):
            await repairs.restore_snapshot(self.bed)
            await self._boot()
        self.contents = saved
        await checks.check_contents(self.bed, saved)
        if (restored := await checks.common_hash(self.bed, saved.revision)) != expected:
            raise Finding(f"HashKV at revision {saved.revision} was {expected}, and is {restored} after the restore")
