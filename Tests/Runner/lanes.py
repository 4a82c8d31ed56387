"""Runs the parts of a tier in two lanes, and closes with a table."""

import io
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from parts import Outcome, Part


@dataclass(frozen=True)
class Tier:
    """`make check`, a half of the gate, or a shard. A part that fails holds up no other, unless it is one of `before`."""

    before: Sequence[Part] = ()
    # These run in their order. Most of them wait for processes and have deadlines.
    parts: Sequence[Part] = ()
    # These only compute. They run meanwhile at the lowest priority, and their output is printed afterwards.
    beside: Sequence[Part] = ()
    # These need the machine to themselves.
    after: Sequence[Part] = ()

    @property
    def all_parts(self) -> list[Part]:
        return [*self.before, *self.parts, *self.beside, *self.after]

    def run(self, deadline: float | None = None) -> list[Outcome]:
        outcomes = []
        for part in self.before:
            outcomes.append(part.run(sys.stdout, deadline=deadline))
            if outcomes[-1].failed:
                return outcomes
        held_back = io.StringIO()
        pool = ThreadPoolExecutor(1)
        try:
            meanwhile = {part.name: pool.submit(part.run, held_back, True, deadline) for part in self.beside}
            for part in self.parts:
                if part.needs in meanwhile:
                    meanwhile[part.needs].result()
                outcomes.append(part.run(sys.stdout, deadline=deadline))
            outcomes += [running.result() for running in meanwhile.values()]
        finally:
            pool.shutdown(cancel_futures=True)
        print(held_back.getvalue(), end="", flush=True)
        return outcomes + [part.run(sys.stdout, deadline=deadline) for part in self.after]


def as_minutes(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes:>3}:{rest:02} min"


def closing(outcomes: Sequence[Outcome], seconds: float) -> list[str]:
    """The last lines of a run. They repeat the failures, because a random seed is lost if only the end of a long log is kept."""
    lines = [line for outcome in outcomes if outcome.skips for line in ("", f"== skipped in {outcome.name}", *outcome.skips)]
    lines += [line for outcome in outcomes if outcome.failed for line in ("", f"== failed in {outcome.name}", *outcome.explanation())] + [""]
    for outcome in outcomes:
        verdict = "FAILED" if outcome.failed else "CUT OFF" if outcome.is_cut_off else "passed"
        lines.append(f"{outcome.name:<28} {as_minutes(outcome.seconds)}   {verdict:<7}  {outcome.passed:>6}")
    passed, failed, skipped = (sum(getattr(outcome, kind) for outcome in outcomes) for kind in ("passed", "failed", "skipped"))
    return [*lines, f"{'in all':<28} {as_minutes(seconds)}", "", f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")]
