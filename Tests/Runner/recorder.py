"""A plugin for pytest: `--record FILE` writes the file of records.py."""

import os
import re
from pathlib import Path

import pytest
from records import HEADING, Record

PHASES = {"setup": "setup_seconds", "call": "body_seconds", "teardown": "teardown_seconds"}
LONGEST_REASON = 1000


def reason_of(report: pytest.TestReport | pytest.CollectReport) -> str:
    """The message of the skip or of the exception, without the traceback."""
    if isinstance(report.longrepr, tuple):
        return re.sub(r"^[\w.]*Skip\w*: ", "", report.longrepr[2])
    if crash := getattr(report.longrepr, "reprcrash", None):
        return str(crash.message)[:LONGEST_REASON]
    return report.longreprtext.strip().rpartition("\n")[2][:LONGEST_REASON]


class Recorder:
    """Writes a test's record when its last phase has ended."""

    def __init__(self, config: pytest.Config, file: Path) -> None:
        # It is opened now, because the end-to-end tests run as another user.
        self.file = file.open("w", buffering=1, errors="backslashreplace")
        config.add_cleanup(self.file.close)
        self.file.write(HEADING)
        self.suite = os.path.relpath(config.rootpath, config.invocation_params.dir)
        self.running: dict[str, Record] = {}

    def new_record(self, node: str) -> Record:
        return Record(node if self.suite == "." else f"{self.suite}/{node}")

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            record = self.new_record(report.nodeid)
            record.result, record.reason = report.outcome, reason_of(report)
            self.file.write(record.line())

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        record = self.running.setdefault(report.nodeid, self.new_record(report.nodeid))
        if "in_order" in report.keywords:
            record.only = record.test.partition("::")[0]
        if report.when in PHASES:
            setattr(record, PHASES[report.when], report.duration)
        if not report.passed and record.result != "failed":
            record.result, record.reason = report.outcome, reason_of(report)
        # xdist reports the crash of a worker with a phase of its own, and no other follows.
        if report.when not in ("setup", "call"):
            self.file.write(self.running.pop(report.nodeid).line())


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record", type=Path, metavar="FILE", help="write each test's result, and the seconds of its set-up and body")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "in_order: the tests of this file build on each other, so a failure is repeated by the whole file")
    # The workers of xdist send their reports to the first process.
    if (file := config.getoption("--record")) and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder(config, file))
