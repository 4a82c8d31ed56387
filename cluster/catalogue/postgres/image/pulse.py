"""Commits a little on the primary. That shows whether writes hang, and gives a restore a commit to stop at."""

import time
from collections import deque
from contextlib import closing

from history import position
from local import connect
from settings import segment_bytes, shown

SWITCH_SECONDS = 60
# A new synchronous replica is chosen sooner.
HANG_SECONDS = 30


def idle_seconds(size: int) -> int:
    """The time between two switches of the log while nobody else writes. Each sends a whole segment to every replica."""
    return SWITCH_SECONDS if size <= 1 << 20 else 3 * SWITCH_SECONDS


def commit() -> tuple[int, int, float]:
    """Returns its transaction's number, a position behind it in the log, and a time before it."""
    with closing(connect()) as connection, connection.cursor() as sql:
        sql.execute("SELECT pg_current_xact_id(), extract(epoch FROM now()), pg_logical_emit_message(true, 'megam', '')")
        number, moment, _ = sql.fetchone()
        sql.execute("SELECT pg_current_wal_insert_lsn()")
        return int(number), position(sql.fetchone()[0]), float(moment)


def switch_log() -> None:
    with closing(connect()) as connection, connection.cursor() as sql:
        sql.execute("SELECT pg_switch_wal()")


class Pulse:
    def __init__(self, switches: bool) -> None:
        self.switches = switches
        # The positions and times of the commits that the archive may still lack.
        self.beats: deque[tuple[int, float]] = deque(maxlen=10_000)
        self.waits_since: float | None = None
        self.switched_at = float("-inf")
        self.number = 0
        self.has_others_commits = True

    def beat(self) -> None:
        self.waits_since = time.monotonic()
        try:
            self.commit_and_switch()
        finally:
            self.waits_since = None

    def commit_and_switch(self) -> None:
        number, end, moment = commit()
        self.has_others_commits |= number != self.number + 1
        self.number = number
        if not self.switches:
            return
        self.beats.append((end, moment))
        if time.monotonic() - self.switched_at >= (SWITCH_SECONDS if self.has_others_commits else idle_seconds(segment_bytes())):
            switch_log()
            self.switched_at, self.has_others_commits = time.monotonic(), False

    def last_before(self, end: int) -> float | None:
        """The time of the last commit that lies wholly before a position."""
        return max((moment for at, moment in list(self.beats) if at <= end), default=None)

    @property
    def fault(self) -> str | None:
        since = self.waits_since
        if since is None or time.monotonic() - since < HANG_SECONDS:
            return None
        began = shown((time.time() - (time.monotonic() - since)) // 60 * 60)
        return f"writes have hung since about {began}; a commit needs a replica, so bring one back, or update to instances=1"
