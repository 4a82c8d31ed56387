"""Runs one part of the tests, and counts the tests in its output."""

import os
import re
import subprocess
import time
from collections import deque
from dataclasses import dataclass, field
from pathlib import Path
from typing import TextIO

ROOT = Path(__file__).resolve().parents[2]

# The lines by which the tools that the parts use close. Of Swift Testing, which counts mistakes and not tests, failed tests are counted singly.
PYTEST = re.compile(r"^=+ (?:.*, )?\d+ (?:passed|failed|skipped|errors?)\b.* in [\d.:]+")
PYTEST_COUNT = re.compile(r"(\d+) (passed|failed|skipped|errors?)\b")
SWIFT = re.compile(r"Test run with (\d+) tests? in .* (?:passed|failed) after")
SWIFT_FAILED = re.compile(r"✘ Test (?!run |case ).* failed after")
SWIFT_SKIPPED = re.compile(r"[➜➔] Test .* skipped")
PYTEST_SKIPPED = re.compile(r"^SKIPPED \[\d+\] ")
# The reason that a Swift test of the shard `unit` gives elsewhere.
LONG_SWIFT_TEST = "make test-long runs it"
# With CI=true a Swift test may be skipped only for these reasons. `.ci/run` is root, so the last one loses no test there.
ALLOWED_SKIPS = (LONG_SWIFT_TEST, "there is no folder ../shared", "takes root")
OWN = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?(?: in [\d.]+ s)?$")

# The lines that name a failure or say how to repeat it: of the simulator, pytest, Swift Testing and the compiler.
FAILURE = re.compile(r"^seed \d+ failed |^ +replay: |^trap in seed |^(?:FAILED|ERROR) |✘ Test .* recorded an issue|: error: ")
COLOUR = re.compile(r"\x1b\[[\d;]*m")
REPEATED_LINES = 12
REPEATED_WIDTH = 500

# The status of `timeout` when it has interrupted its command, or has had to kill it.
TIMED_OUT = (124, 137, -9)


def is_ci() -> bool:
    """Whether a build server runs the tests, where nobody would notice a skipped one."""
    return os.environ.get("CI") == "true"


@dataclass
class Outcome:
    """The result of a part, as far as its output has told it."""

    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0
    is_cut_off: bool = False
    failures: list[str] = field(default_factory=list)
    skips: list[str] = field(default_factory=list)
    last_lines: deque[str] = field(default_factory=lambda: deque(maxlen=REPEATED_LINES))

    def read(self, line: str) -> None:
        """Counts the tests of which a line of output tells, and keeps the line if it may explain a failure."""
        line = COLOUR.sub("", line)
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
            self.passed -= 1
            if is_ci() and not any(reason in line for reason in ALLOWED_SKIPS):
                self.failed += 1
                self.failures.append(line)
            elif LONG_SWIFT_TEST not in line:
                self.skipped += 1
                self.skips.append(line)
        elif PYTEST_SKIPPED.match(line):
            self.skips.append(line)
        elif found := OWN.match(line):
            self.passed += int(found[1])
            self.failed += int(found[2])
            self.skipped += int(found[3] or 0)

    def explanation(self) -> list[str]:
        """The first lines that name a failure, or the end of the output if none does."""
        return [line[:REPEATED_WIDTH] for line in self.failures or self.last_lines]


@dataclass(frozen=True)
class Part:
    """A script for bash, which runs in the repository's folder and ends at the first command that fails."""

    name: str
    script: str
    # The name of a part that runs beside this one's lane, and must have ended first.
    needs: str | None = None

    def run(self, output: TextIO, is_beside: bool = False, deadline: float | None = None) -> Outcome:
        """Passes on what the script prints. At the deadline, a time of `time.monotonic`, it is interrupted as by Ctrl-C."""
        print(f"== {self.name}", file=output, flush=True)
        outcome, start = Outcome(self.name), time.monotonic()
        if deadline is not None and deadline <= start:
            return Outcome(self.name, is_cut_off=True)
        # Under root, the threads of Swift's Dispatch set their own niceness back to 0, and SwiftPM's compilers inherit that.
        command = ["chrt", "--idle", "0"] if is_beside else []
        if deadline is not None:
            command += ["timeout", "--signal=INT", "--kill-after=60", f"{deadline - start + 0.01:.2f}"]
        command += ["bash", "-euo", "pipefail", "-c", self.script]
        with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process:
            for line in process.stdout or ():
                print(line, end="", file=output, flush=True)
                outcome.read(line.rstrip("\n"))
        outcome.seconds = time.monotonic() - start
        outcome.passed = max(outcome.passed, 0)
        outcome.is_cut_off = deadline is not None and time.monotonic() >= deadline and process.returncode in TIMED_OUT
        if process.returncode and not outcome.failed and (outcome.failures or not outcome.is_cut_off):
            outcome.failed = 1
        return outcome
