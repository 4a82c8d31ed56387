"""A seeded schedule breaks hosts while a visitor uses their application, and `megam status` is judged: docs/contributing/chaos.md.

    GULP_SEED             repeats the schedule (printed; the timing of processes is not repeated)
    GULP_STRIKES          the number of faults
    GULP_FAULTS           only these kinds of host_faults.py, separated by commas
    GULP_PROBES=0         starts the agents without probes, so that the run fails
    GULP_INCIDENT_AFTER   megamd's patience in seconds
"""

import os
import random
import time
from collections.abc import Callable, Sequence

import pytest
from breakable_fleet import BreakableFleet
from harness import Processes
from host_faults import KINDS, Step, schedule
from hosts import Host
from launch_harness import Programs
from status_judge import Episode, Incident, Judge, Look, Mistake
from waiting import LIMIT_SECONDS, wait_until

pytestmark = [
    pytest.mark.long("status"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
    pytest.mark.parametrize("hosts", [4], indirect=True, ids=[pytest.HIDDEN_PARAM]),
]

# With the default of 20 s, an incident that has opened twice would need 15 minutes to close.
JUDGE = Judge(patience=float(os.environ.get("GULP_INCIDENT_AFTER") or 0.3))
# The first and the last quiet period have three rounds of probes.
LONG_QUIET_SECONDS = 30
PAUSE_SECONDS = 0.7


@pytest.fixture(autouse=True)
def time_limit() -> None:
    """Replaces the limit of other tests. A run is as long as its schedule, and each of its waits has a limit."""


class Run:
    """Records a timeline. It ends each fault at its verdict, and the whole run at the first mistake."""

    def __init__(self, fleet: BreakableFleet) -> None:
        self.fleet = fleet
        self.timeline: list[Episode] = []

    def play(self, steps: Sequence[Step]) -> None:
        self.timeline.append(Episode(None, time.monotonic(), repaired=time.monotonic()))
        self.rest(LONG_QUIET_SECONDS)
        for step in steps:
            if JUDGE.findings(self.timeline[-1:]):
                return
            self.strike(step)
            self.rest(LONG_QUIET_SECONDS if step is steps[-1] else step.quiet_seconds)

    def strike(self, step: Step) -> None:
        episode = Episode(step.fault, time.monotonic())
        self.timeline.append(episode)
        print(f"fault {len(self.timeline) - 1}: {step.fault.name} on {step.fault.node}", flush=True)
        with KINDS[step.fault.name].strike(self.fleet, self.fleet.hosts[step.fault.node]):
            self.watch(lambda: JUDGE.verdict(episode), "the fault's verdict")
        episode.repaired = time.monotonic()
        verdict = JUDGE.verdict(episode)
        print(f"    {episode.repaired - episode.struck:4.0f} s  repaired; {verdict.value if verdict else 'it has not passed'}", flush=True)

    def rest(self, seconds: float) -> None:
        episode = self.timeline[-1]
        self.watch(lambda: (since := JUDGE.quiet_since(episode)) and episode.looks[-1].time - since >= seconds, "a quiet period")

    def watch(self, is_done: Callable[[], object], what: str) -> None:
        episode = self.timeline[-1]

        def has_ended() -> bool:
            self.look(episode)
            return bool(JUDGE.mistakes(episode) or is_done())

        if not JUDGE.mistakes(episode):
            wait_until(has_ended, what, seconds=JUDGE.closing_limit + LIMIT_SECONDS)

    def look(self, episode: Episode) -> None:
        # The pause leaves CPU for the cluster.
        time.sleep(PAUSE_SECONDS)
        is_served, reports = self.fleet.serves(), self.fleet.incidents()
        look = Look(time.monotonic(), is_served, None if reports is None else tuple(map(Incident.from_json, reports)))
        if not any((last.is_served, last.incidents) == (look.is_served, look.incidents) for last in episode.looks[-1:]):
            told = [f"{each['kind']}{' (recovered)' if 'recoveredAt' in each else ''}: {each['text']}" for each in reports or []]
            said = "status fails" if reports is None else " | ".join(told) or "no incident"
            print(f"    {look.time - episode.struck:4.0f} s  the visitor {'is served' if is_served else 'fails'}; {said}", flush=True)
        episode.looks.append(look)


def record(fleet: BreakableFleet, steps: Sequence[Step]) -> list[Episode]:
    run = Run(fleet)
    with fleet.running():
        run.play(steps)
    return run.timeline


def test_status_names_each_fault_and_nothing_else(hosts: list[Host], programs: Programs, processes: Processes) -> None:
    seed = int(os.environ.get("GULP_SEED") or random.SystemRandom().randrange(1 << 32))
    names = (os.environ.get("GULP_FAULTS") or ",".join(KINDS)).split(",")
    assert set(names) <= set(KINDS), f"set GULP_FAULTS to some of {', '.join(KINDS)}"
    steps = schedule(seed, int(os.environ.get("GULP_STRIKES") or 30), names)
    print(f"seed of the faults: GULP_SEED={seed}")
    fleet = BreakableFleet(hosts, programs, processes, JUDGE.patience, has_probes=os.environ.get("GULP_PROBES") != "0")
    timeline = record(fleet, steps)
    assert JUDGE.findings(timeline) == {}, f"repeat it by make chaos WORKLOAD=status SEED={seed}"
    assert len(timeline) == len(steps) + 1


def test_the_run_fails_without_probes(hosts: list[Host], programs: Programs, processes: Processes) -> None:
    fleet = BreakableFleet(hosts, programs, processes, JUDGE.patience, has_probes=False)
    assert JUDGE.findings(record(fleet, schedule(1, 1, ["closed-database"]))) == {1: {Mistake.MISSED}}
