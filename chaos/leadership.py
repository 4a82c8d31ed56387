"""Follows leadership in the members' logs. Polling would miss a leader that lasts for milliseconds."""

import json
import re

from timeline import Finding, Span

ETCD = re.compile(r"raft\.node: \w+ (?:(?:elected leader|changed leader from \w+ to) (\w+)|lost leader \w+) at term (\d+)")
GULPD = re.compile(r'^\{[^{]*"msg":"(?:leader elected|no leader)"[^{]*\}$')


class Leadership:
    def __init__(self) -> None:
        # The names of all members that there ever were, by their ids.
        self.names: dict[int, str] = {}
        self._leaders_by_term: dict[int, int] = {}
        # Each time in which a member took an id for its leader's, and the times that have not ended.
        self._beliefs: list[tuple[Span, int]] = []
        self._open: dict[str, Span] = {}

    @property
    def term(self) -> int:
        """The newest term that has had a leader."""
        return max(self._leaders_by_term, default=0)

    @property
    def leader(self) -> str | None:
        """The name of that term's leader."""
        return self.names.get(self._leaders_by_term.get(self.term, 0))

    def read(self, member: str, line: str, now: float) -> None:
        """Takes a line of a member's log. Raises a finding if it names a second leader of a term."""
        if found := ETCD.search(line):
            leader, term = int(found[1] or "0", 16), int(found[2])
        elif GULPD.match(line):
            fields = json.loads(line)
            leader, term = int(fields["leader"], 16), int(fields["term"])
        else:
            return
        self.end_belief(member, now)
        if not leader:
            return
        self._open[member] = Span(member, now, float("inf"), f"term {term}")
        self._beliefs.append((self._open[member], leader))
        if (first := self._leaders_by_term.setdefault(term, leader)) != leader:
            raise Finding(f"two leaders in term {term}: {self.names.get(first, first)} and {self.names.get(leader, leader)}")

    def end_belief(self, member: str, now: float) -> None:
        if span := self._open.pop(member, None):
            span.end = now

    def forget_terms(self) -> None:
        """A restored cluster counts its terms anew."""
        self._leaders_by_term.clear()

    def spans(self) -> list[Span]:
        """The times in which members took themselves for the leader."""
        return [span for span, leader in self._beliefs if self.names.get(leader) == span.lane]
