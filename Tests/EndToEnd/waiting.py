"""The one way in which tests wait: name a condition, and ask until it is true.

    wait_until(lambda: READY in member.log, "the member to be ready")
    wait_until(lambda: no_complaint(site.unsettled(name)), "the assembly to run")

The limit only ends a test that has failed, so it is long enough for a slow machine that has other work.
"""

import contextlib
import time
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from typing import TypeVar

Value = TypeVar("Value")

LIMIT_SECONDS = 180
_shorter_limit: ContextVar[tuple[float, str] | None] = ContextVar("shorter_limit", default=None)
_is_measuring = False


@dataclass(frozen=True)
class Complaint:
    """A false value that says what is still wrong. A wait that fails shows the last one."""

    subject: object

    def __bool__(self) -> bool:
        return False


def no_complaint(subject: object) -> bool | Complaint:
    """True if `subject`, such as a text or a list of what is wrong, is empty."""
    return Complaint(subject) if subject else True


def wait_until(condition: Callable[[], Value | Complaint | None], what: str, *, seconds: float = LIMIT_SECONDS) -> Value:
    """Returns the first true value of `condition()`. `what` completes "waited in vain for", and `seconds` may raise the limit."""
    if seconds < LIMIT_SECONDS:
        raise ValueError(f"{seconds} s are too few for a busy machine; leave `seconds` out")
    limit, remark = _shorter_limit.get() or (seconds, "")
    began = time.monotonic()
    while True:
        asked = time.monotonic()
        value = condition()
        if value and not isinstance(value, Complaint):
            return value
        # Only an answer that was asked for after the limit fails the wait, however long the answers take.
        if asked - began > limit:
            complaint = f": {value.subject}" if isinstance(value, Complaint) else ""
            raise AssertionError(f"waited {limit} s{remark} in vain for {what}{complaint}")
        now = time.monotonic()
        time.sleep(_pause(waited=now - began, cost=now - asked))


def _pause(waited: float, cost: float) -> float:
    """Grows with the wait. A costly condition, such as one that runs a program, leaves more of the CPU to what it awaits."""
    longest = 0.02 if _is_measuring else min(max(0.1, 2 * cost), 0.5)
    return min(max(0.02, waited / 10), longest)


def measure_waits() -> None:
    """Keeps all later pauses short, for a benchmark that times its waits."""
    global _is_measuring
    _is_measuring = True


@contextlib.contextmanager
def limited_to(seconds: float, *, because: str) -> Iterator[None]:
    """Shortens the waits inside. It is for a wait that should fail, or that a timer of the product would end too."""
    token = _shorter_limit.set((seconds, f" (because {because})"))
    try:
        yield
    finally:
        _shorter_limit.reset(token)


def holds_for(check: Callable[[], object], seconds: float, what: str) -> None:
    """Shows that something does not happen: fails as soon as `check()` complains within `seconds`."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        complaint = check()
        assert not complaint, f"{what}, but {complaint}"
        time.sleep(0.1)
