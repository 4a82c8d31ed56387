"""Chaos that needs no root: members on loopback are killed by `kill -9` under the clients and the judge of `make chaos`."""

import contextlib
import random
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Self, TypeVar

import checks
import grpc
from clients import Clients
from harness import Cluster, Member, built
from lists import FORMS
from rounds import CLOSING_CLIENT
from timeline import Timeline
from waiting import wait_until

Value = TypeVar("Value")
WRITES_BETWEEN_STEPS = 20


def answer(call: Callable[[], Value]) -> Value | None:
    """The result of a call, or None if the member gave none."""
    with contextlib.suppress(grpc.RpcError):
        return call()
    return None


class LoopbackRound:
    """One history on a running cluster. The clients work within a `with` statement, until `judge`."""

    def __init__(self, cluster: Cluster, number: int, seed: int) -> None:
        self.cluster = cluster
        self.chance = random.Random(f"{seed}/{number}")
        self.clients = Clients(cluster.members, number, cluster.wait_same_revision(), Timeline())

    def __enter__(self) -> Self:
        self.clients.start(str(self.chance.random()))
        return self

    def __exit__(self, *_: object) -> None:
        self.clients.stop()

    def await_writes(self) -> None:
        """Waits for more acknowledged writes, so that each kill has some to lose, and so that a store that stays down is found."""

        def count() -> int:
            return sum(call["answer"]["wrote"] for call in list(self.clients.operations) if "answer" in call)

        wanted = count() + WRITES_BETWEEN_STEPS + self.chance.randrange(WRITES_BETWEEN_STEPS)
        wait_until(lambda: count() >= wanted, "the store to acknowledge more writes")

    def await_lists(self) -> None:
        """Waits for a list of each form whose watch has shown events. The paged and the streamed one must have several parts."""

        def forms() -> set[str]:
            return {each["form"] for each in list(self.clients.lists) if each["events"] and (each["parts"] > 1 or each["form"] == "whole")}

        wait_until(lambda: forms() == set(FORMS), "a list of each form")

    def kill(self, victims: Sequence[Member]) -> None:
        """Kills members under load. If a majority is left, it must go on writing."""
        self.await_writes()
        for victim in victims:
            victim.kill()
        if 2 * len(victims) < len(self.cluster.members):
            self.await_writes()

    def judge(self) -> None:
        """Starts the dead members again, and raises `Finding` if the clients saw a history that cannot be."""
        clients, member = self.clients, self.cluster.members[0]
        self.cluster.start()
        self.await_writes()
        self.await_lists()
        clients.stop_calls()
        last = wait_until(partial(answer, lambda: clients.call(CLOSING_CLIENT, member, "put", 0, 1)), "a last put")
        wait_until(lambda: all(watch.through >= last for watch in clients.watches), f"every watch to show revision {last}")
        clients.stop()
        changes = checks.read_changes(member, clients.first_revision, last)
        checks.judge(clients, changes, self.cluster.processes.directory, Path(built("judge-history")))
