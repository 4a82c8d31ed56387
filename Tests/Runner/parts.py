"""Runs one part of the tests, with its output in a log, and prints one line for it."""

import os
import shlex
import subprocess
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from outcomes import Outcome
from records import read_records
from report import summary
from screen import SCREEN

ROOT = Path(__file__).resolve().parents[2]
# The status of `timeout` when it has interrupted its command, or has had to kill it.
TIMED_OUT = (124, 137, -9)
# By these, the `make` that has started the runner would pass its choices on to each `make` that a part or a test calls.
MAKE_VARIABLES = {"MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "PART", "SHARD", "WITHIN"}


@dataclass(frozen=True)
class Run:
    """The settings that the parts of a tier share."""

    # The command that runs the tier, such as `make test`.
    command: str
    logs: Path
    # Parts are interrupted as by Ctrl-C at this time of `time.monotonic`.
    deadline: float | None = None
    # The environment's own values come first.
    variables: Mapping[str, str] = field(default_factory=dict)
    # It is printed before each part's name.
    prefix: str = ""


@dataclass(frozen=True)
class Part:
    """A script for bash, which runs in the repository's folder and ends at the first command that fails.

    pytest writes its records to the file `$GULP_RECORDS`.
    """

    name: str
    script: str
    # The name of a part that runs beside this one's lane, and must have ended first.
    needs: str | None = None
    # The script that runs only the test `$test`; None if the part cannot select one.
    single: str | None = None
    # It is added to the log's name, so that a single test does not replace the log of the whole part.
    log_suffix: str = ""

    def only(self, test: str) -> "Part":
        """The part with this test alone."""
        return Part(self.name, f"test={shlex.quote(test)}\n{self.single}", self.needs, log_suffix="-only")

    def run(self, run: Run, is_beside: bool = False) -> Outcome:
        outcome, start = Outcome(run.prefix + self.name, f"{run.command} PART={self.name}"), time.monotonic()
        if run.deadline is not None and run.deadline <= start:
            outcome.is_cut_off = True
        else:
            status = self._execute(run, is_beside, outcome)
            outcome.seconds = time.monotonic() - start
            outcome.passed = max(outcome.passed, 0)
            outcome.is_cut_off = run.deadline is not None and time.monotonic() >= run.deadline and status in TIMED_OUT
            if status and not outcome.failed and (outcome.failures or outcome.failed_tests or not outcome.is_cut_off):
                outcome.failed = 1
        SCREEN.say(summary(outcome))
        return outcome

    def _execute(self, run: Run, is_beside: bool, outcome: Outcome) -> int:
        """Fills the log and the outcome, and returns the script's status."""
        # Under root, the threads of Swift's Dispatch set their own niceness back to 0, and SwiftPM's compilers inherit that.
        command = ["chrt", "--idle", "0"] if is_beside else []
        if run.deadline is not None:
            command += ["timeout", "--signal=INT", "--kill-after=60", f"{run.deadline - time.monotonic() + 0.01:.2f}"]
        command += ["bash", "-euo", "pipefail", "-c", self.script]

        run.logs.mkdir(parents=True, exist_ok=True)
        outcome.log, records = (run.logs / f"{self.name}{self.log_suffix}.{kind}" for kind in ("log", "tsv"))
        # A part that calls sudo would make a file that only root may read.
        records.write_text("")
        inherited = {name: value for name, value in os.environ.items() if name not in MAKE_VARIABLES}
        environment = {**run.variables, **inherited, "GULP_RECORDS": str(records)}

        def progress() -> str:
            ended = read_records(records)
            return f"{len(ended)} tests" if ended else outcome.progress

        with (
            outcome.log.open("w", buffering=1) as log,
            SCREEN.showing(outcome.name, progress),
            subprocess.Popen(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process,
        ):
            for line in process.stdout or ():
                log.write(line)
                outcome.read(line.rstrip("\n"))
        outcome.count(read_records(records))
        if not records.stat().st_size:
            records.unlink()
        return process.returncode
