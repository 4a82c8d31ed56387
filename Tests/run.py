#!/usr/bin/env python3
"""Runs the parts of `make test` one after the other, and ends with how long each took and how many tests passed.

    Tests/run.py build unit conformance ...     # each NAME is `make test-NAME`

A part that fails does not hold up the others, except the build, without which they cannot run. What failed is
repeated before the table, because a seed that was drawn by chance is lost if only the end of a long log is kept.
"""

import os
import re
import subprocess
import sys
import time
from collections import deque
from dataclasses import dataclass, field

# The lines by which the tools that the parts use close. Of Swift Testing, which counts mistakes and not tests, failed tests are counted singly.
PYTEST = re.compile(r"^=+ (?:.*, )?\d+ (?:passed|failed|skipped|errors?)\b.* in [\d.:]+")
PYTEST_COUNT = re.compile(r"(\d+) (passed|failed|skipped|errors?)\b")
SWIFT = re.compile(r"Test run with (\d+) tests? in .* (?:passed|failed) after")
SWIFT_FAILED = re.compile(r"✘ Test (?!run |case ).* failed after")
SWIFT_SKIPPED = re.compile(r"[➜➔] Test .* skipped")
UNITTEST = re.compile(r"^Ran (\d+) tests? in ")
OWN = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?(?: in [\d.]+ s)?$")

# The lines that name a failure or say how to repeat it: of the simulator, pytest, Swift Testing and the compiler.
FAILURE = re.compile(r"^seed \d+ failed |^ +replay: |^trap in seed |^(?:FAILED|ERROR) |✘ Test .* recorded an issue|: error: ")
REPEATED_LINES = 12
REPEATED_WIDTH = 500


@dataclass
class Part:
    """A part of the tests, and what its lines have told of it so far."""

    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0
    failures: list[str] = field(default_factory=list)
    last_lines: deque[str] = field(default_factory=lambda: deque(maxlen=REPEATED_LINES))

    def read(self, line: str) -> None:
        """Counts the tests of which a line of output tells, and keeps the line if it may explain a failure."""
        self.last_lines.append(line)
        if len(self.failures) < REPEATED_LINES and FAILURE.search(line):
            self.failures.append(line)
        if PYTEST.match(line):
            for number, kind in PYTEST_COUNT.findall(line):
                if kind in ("passed", "skipped"):
                    setattr(self, kind, getattr(self, kind) + int(number))
                else:
                    self.failed += int(number)
        elif found := SWIFT.search(line):
            # The failed and the skipped ones are among them, and were counted when they ended.
            self.passed += int(found[1])
        elif SWIFT_FAILED.search(line):
            self.failed += 1
            self.passed -= 1
        elif SWIFT_SKIPPED.search(line):
            self.skipped += 1
            self.passed -= 1
        elif found := UNITTEST.match(line):
            self.passed += int(found[1])
        elif found := OWN.match(line):
            self.passed += int(found[1])
            self.failed += int(found[2])
            self.skipped += int(found[3] or 0)

    def explanation(self) -> list[str]:
        """The first lines that name a failure, or the end of the output if none does."""
        return [line[:REPEATED_WIDTH] for line in self.failures or self.last_lines]

    def run(self) -> None:
        """Runs the part and passes on what it prints."""
        start = time.monotonic()
        # What is built stays as it is, so that the parts after the build need not look again.
        environment = os.environ | {"GULP_BUILT": "" if self.name == "build" else "1"}
        command = [os.environ.get("MAKE", "make"), "--no-print-directory", f"test-{self.name}"]
        with subprocess.Popen(
            command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace"
        ) as process:
            for line in process.stdout:
                sys.stdout.write(line)
                sys.stdout.flush()
                self.read(line.rstrip("\n"))
        self.seconds = time.monotonic() - start
        self.passed = max(self.passed, 0)
        if process.returncode and not self.failed:
            self.failed = 1


def main() -> int:
    """Returns 1 when anything failed."""
    parts = []
    for name in sys.argv[1:]:
        print(f"== test-{name}", flush=True)
        parts.append(Part(name))
        parts[-1].run()
        if name == "build" and parts[-1].failed:
            break
    for part in parts:
        if part.failed:
            print(f"\n== failed in test-{part.name}", *part.explanation(), sep="\n")
    print()
    for part in parts:
        minutes, seconds = divmod(round(part.seconds), 60)
        verdict = "FAILED" if part.failed else "passed"
        print(f"{part.name:<14} {minutes:>3}:{seconds:02} min   {verdict}   {part.passed:>6}")
    total = [sum(getattr(part, kind) for part in parts) for kind in ("passed", "failed", "skipped")]
    print()
    print(f"{total[0]} passed, {total[1]} failed" + (f", {total[2]} skipped" if total[2] else ""))
    return 1 if total[1] else 0


if __name__ == "__main__":
    sys.exit(main())
