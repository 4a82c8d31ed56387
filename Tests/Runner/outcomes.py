"""Reads the output of a part: how many tests have passed, which have failed and why, and how far it has got."""

import os
import re
from collections import Counter, deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from records import Record

# Swift Testing closes with the number of all tests and of their mistakes, so failed and skipped tests are counted singly.
SWIFT_END = re.compile(r"Test run with (\d+) tests? in .* (?:passed|failed) after")
SWIFT_PASSED = re.compile(r"✔ Test (?!run |case ).* passed after")
SWIFT_FAILED = re.compile(r"✘ Test (?!run |case ).* failed after")
SWIFT_ISSUE = re.compile(r"✘ Test (\w+)\(.*?\) recorded an issue (?:with \d+ arguments? .*? (?=at \S+\.swift:))?(.*)")
# The comment of an issue follows it in a line of its own.
SWIFT_COMMENT = re.compile(r"^\s*↳ (?!//)(.*)")
SWIFT_SKIPPED = re.compile(r'[➜➔] Test .* skipped(?:: "?(.*?)"?|\.)$')
# The reason that a Swift test of the shard `unit` gives elsewhere.
LONG_SWIFT_TEST = "make test-long runs it"
# With CI=true a Swift test may be skipped only for these reasons. `.ci/run` is root, so the last one loses no test there.
ALLOWED_SKIPS = (LONG_SWIFT_TEST, "there is no folder ../shared", "takes root")
# The closing line of the simulator, the chaos tests and our other scripts.
OWN_END = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?(?: in [\d.]+ s)?$")
# The lines that name a failure or say how to repeat it: of the simulator, the compiler, the linters and Swift's runtime.
FAILURE = re.compile(r"^seed \d+ failed |^ +replay: |^trap in seed |: error: |\b(?:Fatal error|Precondition failed): ")
# The lines that tell how far a build or an installation has got.
PROGRESS = re.compile(r"^\[\d+/\d+\] \w+ \S+|^(?:installing|Fetching) .*")
COLOUR = re.compile(r"\x1b\[[\d;]*m")
KEPT_LINES = 12


def is_ci() -> bool:
    """Whether a build server runs the tests, where nobody would notice a skipped one."""
    return os.environ.get("CI") == "true"


@dataclass
class FailedTest:
    reason: str
    # The value of ONLY that repeats it.
    only: str


@dataclass
class Outcome:
    """The result of a part, as far as its output has told it."""

    name: str
    # The command that runs the part again.
    command: str = ""
    log: Path | None = None
    passed: int = 0
    failed: int = 0
    seconds: float = 0
    is_cut_off: bool = False
    progress: str = ""
    failed_tests: dict[str, FailedTest] = field(default_factory=dict)
    # The lines that name a failure, but no test.
    failures: list[str] = field(default_factory=list)
    # The number of skipped tests for each reason.
    skips: Counter[str] = field(default_factory=Counter)
    last_lines: deque[str] = field(default_factory=lambda: deque(maxlen=KEPT_LINES))
    _swift_passed: int = 0
    _last_issue: FailedTest | None = None

    @property
    def skipped(self) -> int:
        return self.skips.total()

    def read(self, line: str) -> None:
        """Counts the tests of which a line of output tells, and keeps the line if it may explain a failure."""
        line = COLOUR.sub("", line)
        self.last_lines.append(line)
        commented, self._last_issue = self._last_issue, None
        if found := SWIFT_ISSUE.search(line):
            if found[1] not in self.failed_tests:
                self.failed_tests[found[1]] = FailedTest(found[2], only=found[1])
                self._last_issue = self.failed_tests[found[1]]
        elif commented and line.lstrip().startswith("↳"):
            self._last_issue = commented
            commented.reason += f" - {found[1]}" if (found := SWIFT_COMMENT.match(line)) else ""
        elif FAILURE.search(line):
            if len(self.failures) < KEPT_LINES and line not in self.failures:
                self.failures.append(line)
        elif found := PROGRESS.match(line):
            self.progress = found[0]
        elif SWIFT_PASSED.search(line):
            self._swift_passed += 1
            self.progress = f"{self._swift_passed} tests"
        elif found := SWIFT_END.search(line):
            # The failed and the skipped ones are among them, and were subtracted when they ended.
            self.passed += int(found[1])
        elif SWIFT_FAILED.search(line):
            self.failed += 1
            self.passed -= 1
        elif found := SWIFT_SKIPPED.search(line):
            self._skip_swift_test(line, found[1] or "")
        elif found := OWN_END.match(line):
            self.passed += int(found[1])
            self.failed += int(found[2])
            self.skips += Counter({"the log names the reason": int(found[3] or 0)})

    def _skip_swift_test(self, line: str, reason: str) -> None:
        self.passed -= 1
        if is_ci() and not any(allowed in reason for allowed in ALLOWED_SKIPS):
            self.failed += 1
            self.failures.append(line)
        elif LONG_SWIFT_TEST not in reason:
            self.skips[reason] += 1

    def count(self, records: Iterable[Record]) -> None:
        """Adds the tests that pytest has recorded. Each worker of xdist reports a file that cannot be imported."""
        for record in records:
            if record.result == "passed":
                self.passed += 1
            elif record.result == "skipped":
                self.skips[record.reason] += 1
            elif record.test not in self.failed_tests:
                self.failed += 1
                self.failed_tests[record.test] = FailedTest(record.reason, record.only or record.test)
                # pytest's output has what the programs under test have said, which looks like failures too.
                self.failures.clear()
