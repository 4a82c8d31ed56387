#!/usr/bin/env python3
"""Runs the parts of `make test`, and ends with how long each took and how many tests passed.

    Tests/run.py build conformance end-to-end --beside lint simulate --after counts

Each NAME is `make test-NAME`. The first list runs in its order. The list after `--beside` runs meanwhile, once the build
is done, at the lowest priority; its output is printed when both have ended. The list after `--after` comes last.
A part that needs one of those beside it (`NEEDS`) waits until that has ended.

A part that fails does not hold up the others, except the build, without which they cannot run. Failures are repeated before the table,
because a seed that was drawn by chance is lost if only the end of a long log is kept.
"""

import argparse
import io
import os
import re
import subprocess
import sys
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TextIO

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

NEEDS = {"unit-waiting": "build-unit"}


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

    def run(self, output: TextIO, is_beside: bool = False) -> None:
        """Runs the part and passes on what it prints."""
        print(f"== test-{self.name}", file=output, flush=True)
        start = time.monotonic()
        # The parts after the build skip the check that the programs are up to date.
        environment = os.environ | {"GULP_BUILT": "" if self.name == "build" else "1"}
        command = ["nice", "-n", "19"] if is_beside else []
        command += [os.environ.get("MAKE", "make"), "--no-print-directory", f"test-{self.name}"]
        with subprocess.Popen(
            command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace"
        ) as process:
            for line in process.stdout:
                print(line, end="", file=output, flush=True)
                self.read(line.rstrip("\n"))
        self.seconds = time.monotonic() - start
        self.passed = max(self.passed, 0)
        if process.returncode and not self.failed:
            self.failed = 1


def as_minutes(seconds: float) -> str:
    """A duration for the table."""
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes:>3}:{rest:02} min"


def run_part(name: str, output: TextIO, is_beside: bool = False) -> Part:
    """Runs the part of this name."""
    part = Part(name)
    part.run(output, is_beside)
    return part


def run_plan(first: list[str], beside: list[str], after: list[str]) -> list[Part]:
    """Returns the parts that have run."""
    parts = [run_part("build", sys.stdout)] if "build" in first else []
    if any(part.failed for part in parts):
        return parts
    held_back = io.StringIO()
    with ThreadPoolExecutor(1) as pool:
        meanwhile = {name: pool.submit(run_part, name, held_back, is_beside=True) for name in beside}
        for name in first:
            if NEEDS.get(name) in meanwhile:
                meanwhile[NEEDS[name]].result()
            if name != "build":
                parts.append(run_part(name, sys.stdout))
        parts += [running.result() for running in meanwhile.values()]
    print(held_back.getvalue(), end="", flush=True)
    return parts + [run_part(name, sys.stdout) for name in after]


def main() -> int:
    """Returns 1 when anything failed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", nargs="*", metavar="NAME")
    parser.add_argument("--beside", nargs="*", default=[], metavar="NAME")
    parser.add_argument("--after", nargs="*", default=[], metavar="NAME")
    plan = parser.parse_args()
    start = time.monotonic()
    parts = run_plan(plan.first, plan.beside, plan.after)
    for part in parts:
        if part.failed:
            print(f"\n== failed in test-{part.name}", *part.explanation(), sep="\n")
    print()
    for part in parts:
        verdict = "FAILED" if part.failed else "passed"
        print(f"{part.name:<16} {as_minutes(part.seconds)}   {verdict}   {part.passed:>6}")
    print(f"{'in all':<16} {as_minutes(time.monotonic() - start)}")
    total = [sum(getattr(part, kind) for part in parts) for kind in ("passed", "failed", "skipped")]
    print()
    print(f"{total[0]} passed, {total[1]} failed" + (f", {total[2]} skipped" if total[2] else ""))
    return 1 if total[1] else 0


if __name__ == "__main__":
    sys.exit(main())
