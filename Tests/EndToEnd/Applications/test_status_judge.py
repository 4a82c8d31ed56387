"""The judge of `megam status` on made-up timelines: an honest one passes, and each kind of lie is found."""

from dataclasses import replace

import pytest
from host_faults import KINDS, schedule
from status_judge import Episode, Fault, Incident, Judge, Look, Mistake, Verdict

pytestmark = pytest.mark.basic

RULE = Fault("rule", "vm3", frozenset({"name"}), lasts=True)
PASSING = replace(RULE, lasts=False)
RIGHT, WRONG_NODE, WRONG_HOP = Incident("name", "vm3"), Incident("name", "vm2"), Incident("resolver", "vm3")
RECOVERED = replace(RIGHT, has_recovered=True)
USUAL, QUICK = Judge(), Judge(patience=0.3)


def episode(outage: range, *incidents: tuple[Incident, range], repaired: float, fault: Fault | None = RULE, end: int = 400) -> Episode:
    """The fault strikes at 0, and a look follows each second."""
    looks = [Look(time, time not in outage, tuple(each for each, times in incidents if time in times)) for time in range(end)]
    return Episode(fault, 0, repaired, looks)


@pytest.mark.parametrize(
    ("judge", "story", "verdict"),
    [
        (USUAL, episode(range(90), (RIGHT, range(85, 100)), (RECOVERED, range(100, 160)), repaired=85), Verdict.NAMED),
        (QUICK, episode(range(100), (RIGHT, range(55, 95)), repaired=55), Verdict.NAMED),
        (QUICK, episode(range(45), (WRONG_NODE, range(25, 35)), (RIGHT, range(30, 50)), repaired=35), Verdict.NAMED),
        (QUICK, episode(range(45), (Incident("down", None), range(50)), (RIGHT, range(40, 50)), repaired=40), Verdict.NAMED),
        (QUICK, episode(range(0), (RIGHT, range(100, 110)), repaired=100), Verdict.NAMED),
        (QUICK, episode(range(3), repaired=18), Verdict.SURVIVED),
        (QUICK, episode(range(89), repaired=104), Verdict.SURVIVED),
        (QUICK, episode(range(0), repaired=15, fault=PASSING), Verdict.SURVIVED),
        (QUICK, episode(range(0), repaired=0, fault=None), None),
    ],
    ids=["named", "named-early", "corrected", "beside-others", "unnoticed", "self-repair", "short-outage", "harmless", "no-fault"],
)
def test_an_honest_status_passes(judge: Judge, story: Episode, verdict: Verdict | None) -> None:
    assert (judge.findings([story]), judge.verdict(story)) == ({}, verdict)


@pytest.mark.parametrize(
    ("story", "mistake"),
    [
        (episode(range(91), repaired=90), Mistake.MISSED),
        (episode(range(91), (RIGHT, range(70, 95)), repaired=90), Mistake.MISSED),
        (episode(range(91), (WRONG_HOP, range(20, 95)), repaired=90), Mistake.MISSED),
        (episode(range(91), (RECOVERED, range(20, 95)), repaired=90), Mistake.MISSED),
        (episode(range(140), (RIGHT, range(20, 25)), repaired=20), Mistake.MISSED),
        (episode(range(100, 200), repaired=0, fault=None), Mistake.MISSED),
        (episode(range(50), (RIGHT, range(20, 55)), (WRONG_NODE, range(20, 55)), repaired=45), Mistake.MISNAMED),
        (episode(range(0), repaired=160), Mistake.UNREPORTED),
        (episode(range(25), (RIGHT, range(20, 400)), repaired=20), Mistake.UNSETTLED),
        (episode(range(25), (RIGHT, range(20, 30)), (RECOVERED, range(30, 400)), repaired=20), Mistake.UNSETTLED),
        (episode(range(25), (RIGHT, range(20, 30)), repaired=20, end=30), Mistake.UNSETTLED),
        (episode(range(25), (RIGHT, range(20, 30)), (Incident("down", None), range(60, 61)), repaired=20), Mistake.FALSE_ALARM),
        (episode(range(30), repaired=30), Mistake.UNDECIDED),
        (episode(range(0), repaired=30), Mistake.UNDECIDED),
    ],
    ids=["silent", "late", "wrong-hop", "recovered", "closed-early", "no-fault", "wrong-node", "unnoticed", "stays", "never-closes",
         "cut-short", "false-alarm", "repaired-early", "lasting"],
)  # fmt: skip
def test_a_lie_is_found(story: Episode, mistake: Mistake) -> None:
    assert QUICK.findings([episode(range(0), repaired=0, fault=None), story]) == {1: {mistake}}


def test_a_status_that_fails_neither_names_nor_closes() -> None:
    story = episode(range(91), repaired=90)
    story.looks = [replace(look, incidents=None) for look in story.looks]
    assert QUICK.findings([story]) == {0: {Mistake.MISSED, Mistake.UNSETTLED}}


def test_a_late_incident_does_not_end_the_fault() -> None:
    story = episode(range(80), (RIGHT, range(70, 80)), repaired=80, end=80)
    assert (QUICK.verdict(story), USUAL.verdict(story)) == (None, Verdict.NAMED)


def test_only_the_clusters_incidents_about_hosts_blame_a_node() -> None:
    way = {"kind": "way-broken", "cause": {"kind": "way-broken", "name": "name", "node": "vm3"}}
    assert Incident.from_json(way) == RIGHT
    assert Incident.from_json(way | {"recoveredAt": "2026-01-01T00:00:00.000Z"}) == RECOVERED
    assert Incident.from_json(way | {"kind": "network-broken"}) == Incident("network-broken", "vm3")
    assert Incident.from_json(way | {"organisation": "default"}).node is None
    assert Incident.from_json(way | {"kind": "down"}).node is None


def test_a_seed_gives_one_schedule_with_every_kind_of_fault() -> None:
    steps = schedule(7, 30, list(KINDS))
    assert steps == schedule(7, 30, list(KINDS)) != schedule(8, 30, list(KINDS))
    assert len(steps) == 30 and {step.fault.name for step in steps} == set(KINDS)
