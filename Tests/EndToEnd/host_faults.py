"""The ways to break a host of a `BreakableFleet`, and a seeded schedule of them. Each fault lasts as long as its context."""

import contextlib
import errno
import random
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass

from breakable_fleet import BreakableFleet
from hosts import Host
from launch_harness import freeze, thaw
from network_fleet import inside
from row_shop import PORT
from status_judge import Fault

Strike = Callable[[BreakableFleet, Host], AbstractContextManager[None]]


@contextlib.contextmanager
def own_chain(host: Host, hook: str, rules: str) -> Iterator[None]:
    inside(host, "nft", f"table inet own {{ chain closed {{ type filter hook {hook} priority 0; {rules}; }}; }}")
    try:
        yield
    finally:
        inside(host, "nft", "delete table inet own")


def filtering(hook: str, rules: str) -> Strike:
    return lambda _, host: own_chain(host, hook, rules)


def ignored_by_resolver(fleet: BreakableFleet, host: Host) -> AbstractContextManager[None]:
    """The rule is on another machine, so the node cannot read it."""
    return own_chain(fleet.outsider, "input", f"ip saddr {host.address} udp dport 53 drop")


def once(*command: str) -> Strike:
    """Nobody but gulp repairs it."""

    @contextlib.contextmanager
    def strike(_: BreakableFleet, host: Host) -> Iterator[None]:
        inside(host, *command)
        yield

    return strike


def freezing(find: Callable[[BreakableFleet, Host], list[int]]) -> Strike:
    @contextlib.contextmanager
    def strike(fleet: BreakableFleet, host: Host) -> Iterator[None]:
        pids = find(fleet, host)
        assert pids, f"nothing to freeze on {host.name}"
        try:
            for pid in pids:
                freeze(pid)
            yield
        finally:
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    thaw(pid)

    return strike


@contextlib.contextmanager
def full_disk(_: BreakableFleet, host: Host) -> Iterator[None]:
    ballast = host.directory / "ballast"
    try:
        with ballast.open("wb", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
    try:
        yield
    finally:
        ballast.unlink()


@contextlib.contextmanager
def power_cut(fleet: BreakableFleet, host: Host) -> Iterator[None]:
    fleet.power_off(host)
    try:
        yield
    finally:
        fleet.power_on(host)


@contextlib.contextmanager
def reboot(fleet: BreakableFleet, host: Host) -> Iterator[None]:
    fleet.power_off(host)
    fleet.power_on(host)
    yield


@dataclass(frozen=True)
class Kind:
    """A fault that may strike one of `nodes`. `signs` are the hops and the kinds of incidents that describe it."""

    strike: Strike
    nodes: tuple[str, ...]
    signs: str
    lasts: bool = True


DOOR, WEB, DATABASE = ("vm1",), ("vm2",), ("vm3",)
WORKERS = WEB + DATABASE
FORWARDED = "port route name resolver overlay"
TUNNELLED = "network-broken tunnel route name overlay"
KINDS = {
    "closed-door": Kind(filtering("input", "tcp dport 80 drop"), DOOR, "entrance door-failed"),
    "closed-by-default": Kind(filtering("input", "policy drop; iif lo accept; ct state established,related accept"), DOOR, "entrance"),
    "closed-route": Kind(filtering("output", "tcp dport 61000-65535 reject"), DOOR, "route"),
    "closed-web": Kind(filtering("forward", f"tcp dport {PORT} drop"), WEB, "port route name"),
    "closed-database": Kind(filtering("forward", f"tcp dport {PORT} drop"), DATABASE, "name"),
    "flushed-rules": Kind(once("nft", "flush ruleset"), DOOR + WORKERS, f"{FORWARDED} {TUNNELLED}", lasts=False),
    "forward-policy": Kind(filtering("forward", "policy drop"), WORKERS, FORWARDED, lasts=False),
    "no-forwarding": Kind(once("sysctl", "net.ipv4.ip_forward=0"), WORKERS, FORWARDED, lasts=False),
    "closed-resolver": Kind(filtering("forward", "udp dport 53 drop"), WEB, "resolver"),
    "silent-resolver": Kind(ignored_by_resolver, WEB, "resolver"),
    "closed-tunnel": Kind(filtering("input", "udp dport 2390 drop"), DOOR + WORKERS, TUNNELLED),
    "deleted-tunnel": Kind(once("ip", "link", "delete", "gulp0"), DOOR + WORKERS, TUNNELLED, lasts=False),
    "frozen-podman": Kind(freezing(lambda fleet, host: [each.pid for each in fleet.engines[host.name].services]), WORKERS, "engine"),
    "frozen-haproxy": Kind(freezing(lambda fleet, host: fleet.pids(host, {"haproxy"})), DOOR, "door-failed"),
    # Nothing opens an incident meanwhile, so the visitor must be served.
    "frozen-megamd": Kind(freezing(lambda fleet, _: [fleet.megamd.pid]), DOOR, "", lasts=False),
    "full-disk": Kind(full_disk, WORKERS, "disk-filling"),
    "power-cut": Kind(power_cut, WORKERS, "node-lost"),
    "reboot": Kind(reboot, WORKERS, f"node-lost agent {FORWARDED} {TUNNELLED}", lasts=False),
}


@dataclass(frozen=True)
class Step:
    fault: Fault
    quiet_seconds: float


def schedule(seed: int, count: int, names: Sequence[str]) -> list[Step]:
    """Each of the named kinds strikes once before any strikes again."""
    chance = random.Random(seed)
    order: list[str] = []
    while len(order) < count:
        order += chance.sample(names, len(names))

    def step(name: str) -> Step:
        kind = KINDS[name]
        return Step(Fault(name, chance.choice(kind.nodes), frozenset(kind.signs.split()), kind.lasts), chance.uniform(2, 6))

    return [step(name) for name in order[:count]]
