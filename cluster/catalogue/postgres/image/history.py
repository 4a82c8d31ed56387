"""Says which files of the write-ahead log make one unbroken history. It does no I/O."""

import json
import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

SEGMENT = re.compile("[0-9A-F]{24}")
HISTORY = re.compile(r"[0-9A-F]{8}\.history")
DAY_SECONDS = 86_400


def position(text: str) -> int:
    """Reads a position in the log, such as 0/3000060."""
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def position_text(offset: int) -> str:
    return f"{offset >> 32:X}/{offset & 0xFFFFFFFF:X}"


def history_name(timeline: int) -> str:
    return f"{timeline:08X}.history"


def newest_timeline(names: Iterable[str]) -> int:
    """The highest timeline among the names of segments and history files."""
    return max((int(name[:8], 16) for name in names), default=1)


@dataclass(frozen=True)
class Backup:
    """A base backup. Its times are whole seconds since 1970."""

    label: str
    is_full: bool
    began_at: int
    ended_at: int
    timeline: int
    start: int
    stop: int


def stored_files(label: str, manifest: str) -> frozenset[str]:
    """The files in the bucket that a base backup needs, without the ending of their compression. Some are an earlier backup's."""
    rows = manifest.partition("\n[target:file]\n")[2].partition("\n\n")[0].splitlines()
    names = set()
    for name, _, text in (row.partition("={") for row in rows):
        file = json.loads("{" + text)
        # Small files share a bundle, and an empty one is not stored.
        if file["size"]:
            place = f"bundle/{file['bni']}" if "bni" in file else name
            names.add(f"{file.get('reference', label)}/{place}")
    return frozenset(names)


@dataclass(frozen=True)
class History:
    """A timeline and its ancestors. Each promotion of a replica, and each restore, begins a new timeline."""

    # Each timeline with the position at which it begins, the oldest first.
    forks: Sequence[tuple[int, int]]
    segment_bytes: int

    @staticmethod
    def read(timeline: int, text: str, segment_bytes: int) -> "History":
        """Reads the timeline's history file, whose lines say where each ancestor ends."""
        rows = [line.split() for line in text.splitlines() if line.strip() and not line.startswith("#")]
        timelines = [*(int(row[0]) for row in rows), timeline]
        return History(list(zip(timelines, [0, *(position(row[1]) for row in rows)], strict=True)), segment_bytes)

    @property
    def timeline(self) -> int:
        return self.forks[-1][0]

    def number_of(self, name: str) -> int:
        """The number of a segment, counted from the start of the log."""
        return (int(name[8:16], 16) << 32) // self.segment_bytes + int(name[16:24], 16)

    def name_of(self, number: int) -> str:
        """The file that recovery reads. A timeline's first segment has a copy of its parent's part, so it counts for both."""
        timeline = next(timeline for timeline, start in reversed(self.forks) if start // self.segment_bytes <= number)
        high, low = divmod(number, (1 << 32) // self.segment_bytes)
        return f"{timeline:08X}{high:08X}{low:08X}"

    def holds(self, backup: Backup) -> bool:
        """False for a backup of a former primary that has ended after the next one took over."""
        ends = [*(start for _, start in self.forks[1:]), backup.stop]
        return any(timeline == backup.timeline and backup.stop <= end for (timeline, _), end in zip(self.forks, ends, strict=True))

    def names(self, start: int, stop: int) -> list[str]:
        """The segments from the one with the position `start` up to the one before that with `stop`."""
        return [self.name_of(number) for number in range(start // self.segment_bytes, stop // self.segment_bytes)]

    def end_of(self, names: Collection[str]) -> int:
        """The position behind the last of these files that belongs to this history."""
        numbers = [self.number_of(name) for name in names if SEGMENT.fullmatch(name) and self.name_of(self.number_of(name)) == name]
        return (max(numbers, default=-1) + 1) * self.segment_bytes


def kind_due(backups: Sequence[Backup], timeline: int, is_whole: bool, now: float) -> str | None:
    """A full backup is due each week, and one of the changes since then each day, after a new primary and after a gap.

    A backup from the future shows a wrong clock, and holds nothing up.
    """

    def is_recent(backup: Backup, days: int) -> bool:
        return -3600 < now - backup.began_at < days * DAY_SECONDS

    if not any(backup.is_full and is_recent(backup, 7) for backup in backups):
        return "full"
    return None if is_whole and backups[-1].timeline == timeline and any(is_recent(backup, 1) for backup in backups) else "diff"
