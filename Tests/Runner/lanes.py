"""Runs the parts of a tier in two lanes."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from outcomes import Outcome
from parts import Part, Run


@dataclass(frozen=True)
class Tier:
    """`make check`, a half of the gate, or a shard. A part that fails holds up no other, unless it is one of `before`."""

    before: Sequence[Part] = ()
    # These run in their order. Most of them wait for processes and have deadlines.
    parts: Sequence[Part] = ()
    # These only compute. They run meanwhile at the lowest priority.
    beside: Sequence[Part] = ()
    # These need the machine to themselves.
    after: Sequence[Part] = ()

    @property
    def all_parts(self) -> list[Part]:
        return [*self.before, *self.parts, *self.beside, *self.after]

    def run(self, run: Run) -> list[Outcome]:
        outcomes = []
        for part in self.before:
            outcomes.append(part.run(run))
            if outcomes[-1].failed:
                return outcomes
        pool = ThreadPoolExecutor(1)
        try:
            meanwhile = {part.name: pool.submit(part.run, run, is_beside=True) for part in self.beside}
            for part in self.parts:
                if part.needs in meanwhile:
                    meanwhile[part.needs].result()
                outcomes.append(part.run(run))
            outcomes += [running.result() for running in meanwhile.values()]
        finally:
            pool.shutdown(cancel_futures=True)
        return outcomes + [part.run(run) for part in self.after]
