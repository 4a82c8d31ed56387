"""The lines that a person reads: one for each part, and at the end the skipped tests and the failures."""

import os
import shlex
from collections import Counter
from collections.abc import Iterator, Sequence

from outcomes import Outcome
from screen import as_minutes

SHOWN_TESTS = 5
SHOWN_REASONS = 10
SHOWN_WIDTH = 500


def summary(outcome: Outcome) -> str:
    verdict = "FAILED" if outcome.failed else "CUT OFF" if outcome.is_cut_off else "ok"
    counts = counted(outcome.passed, outcome.failed, outcome.skipped) if outcome.passed or outcome.skipped else ""
    # The reasons follow at the end of the run, which may be long after this line.
    if outcome.failed and outcome.log:
        counts = f"{counts}; see {os.path.relpath(outcome.log)}".removeprefix("; ")
    return f"{outcome.name:<28} {as_minutes(outcome.seconds):>6}  {verdict:<7}  {counts}".rstrip()


def counted(passed: int, failed: int, skipped: int) -> str:
    return f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")


def explanation(outcome: Outcome) -> Iterator[str]:
    """Each failure with its reason and the command that repeats only it, and the part's log."""
    yield from ("", f"FAILED: {outcome.name}")
    for name, test in list(outcome.failed_tests.items())[:SHOWN_TESTS]:
        yield f"  {name}"
        yield f"    {test.reason[:SHOWN_WIDTH]}"
        yield f"    repeat: {outcome.command} ONLY={shlex.quote(test.only)}"
    if (more := len(outcome.failed_tests) - SHOWN_TESTS) > 0:
        yield f"  and {more} more"
    others = outcome.failures if outcome.failures or outcome.failed_tests else outcome.last_lines
    yield from (f"  {line[:SHOWN_WIDTH]}" for line in others)
    if others or not outcome.failed_tests or more > 0:
        yield f"  repeat: {outcome.command}"
    if outcome.log:
        yield f"  log: {os.path.relpath(outcome.log)}"


def skips(outcomes: Sequence[Outcome]) -> Iterator[str]:
    reasons = sum((outcome.skips for outcome in outcomes), Counter[str]())
    if reasons:
        yield ""
    for reason, count in reasons.most_common(SHOWN_REASONS):
        yield f"{count} skipped: {reason[:SHOWN_WIDTH]}"
    if len(reasons) > SHOWN_REASONS:
        yield f"The logs have {len(reasons) - SHOWN_REASONS} more reasons for skipped tests."


def closing(outcomes: Sequence[Outcome], seconds: float) -> list[str]:
    """The last lines of a run."""
    lines = [*skips(outcomes), *(line for outcome in outcomes if outcome.failed for line in explanation(outcome))]
    logs = [outcome.log.parent for outcome in outcomes if outcome.log]
    place = f"; the logs are in {os.path.relpath(os.path.commonpath(logs))}" if logs else ""
    passed, failed, skipped = (sum(getattr(outcome, kind) for outcome in outcomes) for kind in ("passed", "failed", "skipped"))
    return [*lines, "", f"{as_minutes(seconds)} minutes in all{place}", counted(passed, failed, skipped)]
