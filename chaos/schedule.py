"""The table of faults, and the rounds that a seed draws from it."""

import itertools
import random
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass

import faults
import fleet
import repairs
import sickness


@dataclass(frozen=True)
class Fault:
    inflict: Callable[[faults.Strike], Awaitable[None]]
    # It needs a library in the member's process, or a feature that etcd lacks.
    needs_gulpd: bool = False
    # It directs all members, or needs all links whole, so it has its round to itself.
    is_alone: bool = False
    # It takes a member's data for good. Two such faults at once could leave no majority to repair from.
    takes_data: bool = False
    # It takes much time or CPU, so only every third deck has it.
    is_rare: bool = False
    # etcd 3.5.1 is known to fail under it, which would end every comparison early. It runs there only if it is named.
    breaks_etcd: bool = False


FAULTS = {
    "kill": Fault(faults.kill),
    "restart": Fault(faults.restart),
    "freeze": Fault(faults.freeze),
    "isolate": Fault(faults.isolate),
    "split": Fault(faults.split),
    "bridge": Fault(faults.bridge),
    "far-behind": Fault(faults.far_behind, is_rare=True, breaks_etcd=True),
    "bystander": Fault(faults.bystander),
    "full-disk": Fault(faults.full_disk),
    "slow-disk": Fault(faults.slow_disk, needs_gulpd=True),
    "hanging-disk": Fault(sickness.hanging_disk, needs_gulpd=True, is_alone=True),
    "crawling-disk": Fault(sickness.crawling_disk, needs_gulpd=True, is_alone=True),
    "stuck-apply": Fault(sickness.stuck_apply, needs_gulpd=True, is_alone=True),
    "pause": Fault(sickness.pause, needs_gulpd=True, is_alone=True),
    "starve": Fault(sickness.starve, needs_gulpd=True, is_alone=True),
    "one-way": Fault(sickness.one_way, needs_gulpd=True, is_alone=True),
    "lossy-link": Fault(sickness.lossy_link, needs_gulpd=True, is_alone=True),
    "slow-disks": Fault(sickness.slow_disks, needs_gulpd=True, is_alone=True),
    "power-loss": Fault(faults.power_loss, needs_gulpd=True),
    "blackout": Fault(faults.blackout, needs_gulpd=True, is_alone=True),
    "election": Fault(faults.election, needs_gulpd=True, is_alone=True),
    "replace": Fault(repairs.replace, takes_data=True),
    "damage": Fault(repairs.damage, needs_gulpd=True, takes_data=True),
    "dead-voter": Fault(repairs.dead_voter, needs_gulpd=True, is_alone=True, is_rare=True),
    "clone": Fault(fleet.clone, needs_gulpd=True, is_alone=True),
    "move": Fault(fleet.move, needs_gulpd=True, is_alone=True),
    "remove": Fault(fleet.remove, needs_gulpd=True, is_alone=True),
    "restore": Fault(repairs.save_snapshot),
}


def plan(seed: int, names: list[str], together: int | None) -> Iterator[list[str]]:
    """The faults of each round. They are dealt like cards, so every kind comes once before any comes again."""
    rng, kinds = random.Random(seed), sorted(set(names))
    for number in itertools.count():
        deck = [name for name in rng.sample(kinds, len(kinds)) if number % 3 == 0 or not FAULTS[name].is_rare]
        while deck:
            hand, size = [deck[0]], together or rng.randint(1, 3)
            for name in deck[1:]:
                if len(hand) < size and go_together([*hand, name]):
                    hand.append(name)
            deck = [name for name in deck if name not in hand]
            yield hand


def go_together(names: list[str]) -> bool:
    return not any(FAULTS[name].is_alone for name in names) and sum(FAULTS[name].takes_data for name in names) < 2
