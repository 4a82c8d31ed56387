"""The record of a run from which its page is made. Times are seconds since the run began."""

import threading
import time
from array import array
from collections import defaultdict
from dataclasses import dataclass, field


class Finding(Exception):
    """The cluster has broken a promise."""


@dataclass
class Span:
    """A fault or a leadership. `lane` is the kind of fault, or the member."""

    lane: str
    start: float
    end: float
    note: str = ""


@dataclass
class Calls:
    """The calls that ended in some time: the milliseconds of each answered call, and the number of the others."""

    latencies: array = field(default_factory=lambda: array("f"))
    failed: int = 0

    def percentile(self, percent: int) -> float:
        """0 if no call was answered."""
        ordered = sorted(self.latencies)
        return ordered[min(len(ordered) * percent // 100, len(ordered) - 1)] if ordered else 0


class Timeline:
    def __init__(self) -> None:
        self.faults: list[Span] = []
        self.leaders: list[Span] = []
        self.findings: list[str] = []
        self.rounds = self.events = 0
        self.length = self.longest_healing = 0.0
        self._began = time.monotonic()
        self._seconds: dict[int, Calls] = defaultdict(Calls)
        self._lock = threading.Lock()

    def now(self) -> float:
        return time.monotonic() - self._began

    def add_call(self, milliseconds: float | None) -> None:
        """Counts a call that has just ended; None for a call without an answer. Any thread may call this."""
        with self._lock:
            calls = self._seconds[int(self.now())]
            if milliseconds is None:
                calls.failed += 1
            else:
                calls.latencies.append(milliseconds)

    def add_finding(self, text: str) -> None:
        self.findings.append(text)
        print(f"FOUND at {clock(self.now())}: {text}")

    def calls(self, *times: tuple[float, float]) -> Calls:
        """The calls of all seconds that these pairs of a start and an end touch."""
        total = Calls()
        for second in {second for start, end in times for second in range(int(start), int(end) + 1)} & self._seconds.keys():
            total.latencies += self._seconds[second].latencies
            total.failed += self._seconds[second].failed
        return total


def clock(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"
