"""The decisions of the catalogue's PostgreSQL that need no server. Tests/Packages/test_entry.py runs the real programs."""

import random
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).parents[2] / "cluster/catalogue/postgres/image"))

from history import Backup, History, kind_due, newest_timeline, position, position_text
from lives import Life, life_at, reach
from replica import STUCK_SECONDS, Progress

MIB, DAY = 1 << 20, 86_400
# Timeline 2 was abandoned, and 4 has left 3 within the segment in which that began.
FORKED = "1\t0/5000A0\tno recovery target specified\n\n3\t0/5800D0\tbefore 2027-01-02 05:55:03+00\n"
STALLED = {"role": "replica", "state": "running", "xlog": {"replayed_location": 7}}


def backup(timeline: int = 1, stop: int = 0, age: float = 0, is_full: bool = True) -> Backup:
    return Backup("label", is_full, int(-age), int(-age), timeline, 0, stop)


def test_a_segment_belongs_to_the_last_timeline_that_began_in_it() -> None:
    assert History.read(4, FORKED, MIB).names(4 * MIB + 1, 7 * MIB + 1) == [
        "000000010000000000000004", "000000040000000000000005", "000000040000000000000006"]  # fmt: skip


@pytest.mark.parametrize(("size", "name"), [(MIB, "000000010000000000000FFF"), (16 * MIB, "0000000100000000000000FF")])
def test_names_go_on_across_four_gibibytes(size: int, name: str) -> None:
    assert History.read(1, "", size).names((1 << 32) - 1, (1 << 32) + size) == [name, "000000010000000100000000"]


def test_in_the_clusters_bucket_a_later_launch_of_a_name_joins_the_earlier_ones() -> None:
    earlier, later = "20270101T000000Z", "20270102T000000Z"
    assert Life(later).may_join([earlier], owns_name=True) and not Life(later).may_join([earlier])
    assert not Life(earlier).may_join([later], owns_name=True)


def test_the_reach_has_a_gap_from_each_later_life_to_its_first_backup() -> None:
    second, third = "19700101T001000Z", "19700101T002000Z"
    assert reach({"": 100, second: 700, third: 1300}) == (100, [(600, 699), (1200, 1299)])
    assert reach({"": 100, second: None, third: 1300}) == (100, [(600, 1299)])
    assert reach({"": None, second: 700}) == (700, []) and reach({second: None}) == (None, [])


def test_names_and_positions_are_read_as_they_are_written() -> None:
    chance = random.Random(1)
    for _ in range(1000):
        history, at = History.read(4, FORKED, MIB << chance.randrange(11)), chance.getrandbits(chance.randrange(1, 64))
        assert position(position_text(at)) == at
        assert history.number_of(history.name_of(at // history.segment_bytes)) == at // history.segment_bytes


def test_the_end_of_an_archive_ignores_a_former_primarys_tail() -> None:
    files = ["000000010000000000000004", "000000010000000000000009", "000000020000000000000008", "00000004.history"]
    assert newest_timeline(files) == 4
    assert History.read(4, FORKED, MIB).end_of(files) == 5 * MIB
    assert History.read(4, FORKED, MIB).end_of([*files, "000000040000000000000007"]) == 8 * MIB


def test_a_backup_counts_only_if_it_ended_before_its_timeline_was_left() -> None:
    stops = [(1, 0x5000A0), (1, 0x5000A1), (2, 0x500100), (3, 0x500100), (4, 1 << 40)]
    assert [History.read(4, FORKED, MIB).holds(backup(*each)) for each in stops] == [True, False, False, True, True]


@pytest.mark.parametrize(("backups", "is_whole", "due"), [
    ([], False, "full"),
    ([backup(age=60)], True, None),
    ([backup(age=60)], False, "diff"),
    ([backup(timeline=2, age=60)], True, "diff"),
    ([backup(age=DAY + 1)], True, "diff"),
    ([backup(age=7 * DAY + 1), backup(age=60, is_full=False)], True, "full"),
    ([backup(age=-365 * DAY)], True, "full"),
])  # fmt: skip
def test_the_backup_that_is_due(backups: list[Backup], is_whole: bool, due: str | None) -> None:
    assert kind_due(backups, 1, is_whole, now=0) == due


def test_only_a_restore_of_the_newest_life_joins_a_name() -> None:
    now = datetime(2027, 1, 2, tzinfo=UTC)
    first = Life.begin(now)
    second = Life.begin(now - timedelta(days=9), follows=first.name)
    assert second.name > first.name, "a wrong clock has turned the order round"
    assert first.may_join([]) and first.may_join([first.name, second.name]) and second.may_join(["", first.name])
    assert not first.may_join([""]) and not Life().may_join([first.name])
    assert not Life.begin(now + timedelta(days=1), follows=first.name).may_join([first.name, second.name])
    assert Life.begin(now, follows="").may_join([""])


def test_a_restore_takes_the_life_of_its_moment() -> None:
    lives = ["", "20270102T120000Z", "20270105T000000Z"]
    moments = ["2026-12-01T00:00Z", "2027-01-02T12:30+01:00", "2027-01-02T12:30Z", "2027-02-01T00:00Z"]
    assert [life_at(lives, datetime.fromisoformat(each)) for each in moments] == ["", "", lives[1], lives[2]]
    assert life_at(lives, None) == lives[2]


def test_a_replica_is_erased_after_it_has_stood_still() -> None:
    progress = Progress()
    assert [progress.is_hopeless(STALLED, now) for now in (0, STUCK_SECONDS, STUCK_SECONDS + 1, STUCK_SECONDS + 2)] == [False, False, True, False]


@pytest.mark.parametrize("change", [
    {"cluster_unlocked": True}, {"replication_state": "streaming"}, {"role": "primary"}, {"state": "starting"},
    {"xlog": {"replayed_location": 8}}, {"xlog": {"replayed_location": 7, "paused": True}}, {"pause": True},
])  # fmt: skip
def test_a_replica_is_kept(change: dict) -> None:
    """Its wait also begins again afterwards."""
    progress = Progress()
    looks = [(STALLED, 0), (STALLED | change, STUCK_SECONDS + 1), (STALLED, STUCK_SECONDS + 2), ({}, 2 * STUCK_SECONDS + 3)]
    assert not any(progress.is_hopeless(*look) for look in looks)
