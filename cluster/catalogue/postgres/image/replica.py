"""Decides when a replica is copied anew, which deletes its files. It does no I/O."""

from typing import Any

# A replica that has got nothing from a primary for this long lacks a part of the log that the primary no longer has.
STUCK_SECONDS = 180


class Progress:
    def __init__(self) -> None:
        # The position of a replica that does not stream, and since when it is there.
        self.stuck: tuple[int | None, float] | None = None

    def is_hopeless(self, status: dict[str, Any], now: float) -> bool:
        """Takes Patroni's status of this instance. Without a primary, its files may be the last copy."""
        is_replica = (status.get("role"), status.get("state")) == ("replica", "running")
        # A person has stopped it on purpose.
        is_paused = status.get("pause") or status.get("xlog", {}).get("paused")
        if not is_replica or is_paused or status.get("replication_state") == "streaming" or status.get("cluster_unlocked"):
            self.stuck = None
            return False
        position = status.get("xlog", {}).get("replayed_location")
        if not self.stuck or self.stuck[0] != position:
            self.stuck = position, now
        if now - self.stuck[1] <= STUCK_SECONDS:
            return False
        self.stuck = None
        return True
