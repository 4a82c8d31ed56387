"""The file in which pytest records each test of a part: the seconds of its phases, its result, and the reason of a failure or a skip.

The columns are separated by tabs, so `sort -rn FILE` lists the longest set-ups first.
"""

from dataclasses import dataclass
from pathlib import Path

HEADING = "set-up\tbody\ttear-down\tresult\ttest\treason\tonly\n"


@dataclass
class Record:
    """One test. Its name is `FILE::TEST`, with the path from the repository's folder."""

    test: str
    setup_seconds: float = 0
    body_seconds: float = 0
    teardown_seconds: float = 0
    result: str = "passed"
    reason: str = ""
    # The test's file, if it needs the tests before it.
    only: str = ""

    def line(self) -> str:
        seconds = [f"{each:.2f}" for each in (self.setup_seconds, self.body_seconds, self.teardown_seconds)]
        return "\t".join([*seconds, self.result, self.test, " ".join(self.reason.split()), self.only]) + "\n"


def read_records(file: Path) -> list[Record]:
    """The tests that have ended so far. A part without pytest has none."""
    # The text after the last line break is a record that is still being written.
    lines = file.read_text(errors="replace").split("\n")[1:-1]
    rows = [line.split("\t") for line in lines]
    return [Record(test, float(setup), float(body), float(teardown), result, *rest) for setup, body, teardown, result, test, *rest in rows]
