"""Judges `megam status` by what a visitor saw while hosts were broken: docs/contributing/chaos.md.

It only reads a recorded timeline. That is a list of episodes, each with a fault, its repair, and the quiet period after it:

    struck ── verdict ── repaired ── all incidents closed ── quiet ── the next episode
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

# All times are seconds. An outage of this length must have an incident.
OUTAGE = 90
# With its default flags, megamd waits so long before it opens an incident, and needs so long to look at a calm cluster.
USUAL_PATIENCE, USUAL_LOOK = 20, 12
# By default an incident stays open so long after its fault. One that has returned stays for this many times the patience.
USUAL_LINGERING, RELAPSE_UNITS = 60, 45
# A visitor who is served for so long has got over a fault. It is longer than an engine's lease.
SERVED = 15
# A lasting fault must have an incident after so long, even if no visitor notices it.
UNNOTICED = 150
# A repaired cluster has so long to serve again and to see that its fault is gone.
RECOVERY = 180
KINDS_OF_HOSTS = {"way-broken", "door-failed", "network-broken", "disk-filling", "node-lost"}


@dataclass(frozen=True)
class Incident:
    """An open incident. `sign` is the hop of a broken way, or else the kind. `node` is None unless it blames a host."""

    sign: str
    node: str | None
    has_recovered: bool = False

    @staticmethod
    def from_json(report: dict[str, Any]) -> "Incident":
        kind, cause = report["kind"], report["cause"]
        # An organisation's broken way is an instance that does not listen.
        blames_host = kind in KINDS_OF_HOSTS and not report.get("organisation")
        sign = cause.get("name", kind) if kind == "way-broken" else kind
        return Incident(sign, cause.get("node") if blames_host else None, "recoveredAt" in report)


@dataclass(frozen=True)
class Look:
    """A visit, and the answer of `megam status` just after it. `incidents` is None if that has failed."""

    time: float
    is_served: bool
    incidents: tuple[Incident, ...] | None

    @property
    def blames(self) -> list[Incident]:
        return [each for each in self.incidents or () if each.node and not each.has_recovered]


@dataclass(frozen=True)
class Fault:
    """An incident names it by its node and one of its signs. Unless it `lasts`, gulp may repair it or not be hurt by it."""

    name: str
    node: str
    signs: frozenset[str]
    lasts: bool

    def is_named(self, look: Look) -> bool:
        return any(each.node == self.node and each.sign in self.signs for each in look.blames)

    def is_misnamed(self, look: Look) -> bool:
        return any(each.node != self.node for each in look.blames)


@dataclass
class Episode:
    """A run's first episode has no fault, and counts as repaired from its start."""

    fault: Fault | None
    struck: float
    repaired: float | None = None
    looks: list[Look] = field(default_factory=list)


class Verdict(Enum):
    """The ways in which a fault passes."""

    NAMED = "an incident has named it"
    SURVIVED = "the visitor was served without a repair"


class Mistake(Enum):
    MISSED = f"the visitor has failed for {OUTAGE} s, and no incident has named the fault in time"
    UNREPORTED = f"no incident has named the fault within {UNNOTICED} s"
    MISNAMED = "an incident has blamed another node"
    UNSETTLED = "after the repair an incident has stayed open, or the visitor was not served"
    FALSE_ALARM = "an incident was open in a quiet period"
    UNDECIDED = "the fault was repaired before its verdict"


def streaks(looks: Sequence[Look], holds: Callable[[Look], bool]) -> Iterator[tuple[float, Look]]:
    """Each look of which something holds, with the time since which it has held without a break."""
    since = None
    for look in looks:
        if not holds(look):
            since = None
            continue
        since = look.time if since is None else since
        yield since, look


def has_failed(look: Look) -> bool:
    return not look.is_served


@dataclass(frozen=True)
class Judge:
    """`patience` is megamd's `--incident-after`. A short one saves time, and the judge then expects incidents so much earlier."""

    patience: float = USUAL_PATIENCE

    @property
    def head_start(self) -> float:
        return (USUAL_PATIENCE + USUAL_LOOK) * (1 - self.patience / USUAL_PATIENCE)

    @property
    def closing_limit(self) -> float:
        return RECOVERY + RELAPSE_UNITS * self.patience

    def verdict(self, episode: Episode) -> Verdict | None:
        """None while the fault must go on. Only the looks before the repair count."""
        fault = episode.fault
        looks = [look for look in episode.looks if episode.repaired is None or look.time <= episode.repaired]
        if not fault or not looks or fault.is_misnamed(last := looks[-1]):
            return None
        *_, (since, _) = streaks(looks, lambda look: look.is_served == last.is_served)
        if fault.is_named(last):
            first = next(look.time for look in looks if look.time >= since and fault.is_named(look))
            return Verdict.NAMED if last.is_served or first - since <= OUTAGE - self.head_start else None
        may_pass = not fault.lasts or any(map(has_failed, looks))
        return Verdict.SURVIVED if may_pass and last.is_served and last.time - since >= SERVED else None

    def quiet_since(self, episode: Episode) -> float | None:
        """The first look after the repair without an incident. The probes may report an outage for a while after its end."""
        troubled = episode.struck
        for look in episode.looks:
            if has_failed(look):
                troubled = look.time
            is_repaired = episode.repaired is not None and look.time > episode.repaired
            if is_repaired and look.incidents == () and look.time - troubled >= USUAL_PATIENCE:
                return look.time
        return None

    def mistakes(self, episode: Episode) -> set[Mistake]:
        """The mistakes of an episode so far. No later look can excuse them."""
        fault, looks = episode.fault, episode.looks
        named = [look.time for look in looks if fault and fault.is_named(look)]
        quiet = self.quiet_since(episode)
        found = set()

        for since, look in streaks(looks, has_failed):
            # With the default patience, an incident that is seen in this time would be open now.
            latest = look.time - self.head_start
            if look.time - since >= OUTAGE and not any(latest - USUAL_LINGERING <= time <= latest for time in named):
                found.add(Mistake.MISSED)
        # The first report of a fault may point at the way's other end. The default patience hides that.
        if fault and any(look.time - since >= USUAL_PATIENCE - self.patience for since, look in streaks(looks, fault.is_misnamed)):
            found.add(Mistake.MISNAMED)
        for look in looks:
            if episode.repaired is None or look.time <= episode.repaired:
                if not named and look.time - episode.struck > UNNOTICED:
                    found.add(Mistake.UNREPORTED)
            elif quiet is None or look.time <= quiet:
                if look.time - episode.repaired > self.closing_limit:
                    found.add(Mistake.UNSETTLED)
            elif look.incidents:
                found.add(Mistake.FALSE_ALARM)
        return found

    def findings(self, timeline: Sequence[Episode]) -> dict[int, set[Mistake]]:
        """The mistakes of a run that has ended, by the numbers of their episodes. An episode that was cut short is one too."""
        found = {}
        for number, episode in enumerate(timeline):
            if mistakes := self.mistakes(episode):
                found[number] = mistakes
            elif episode.fault and not self.verdict(episode):
                found[number] = {Mistake.UNDECIDED}
            elif self.quiet_since(episode) is None:
                found[number] = {Mistake.UNSETTLED}
        return found
