"""How `make test` closes. A script stands in for make and prints what the parts would."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

RUN = Path(__file__).with_name("run.py")

MAKE = """#!/bin/sh
case $2 in
test-seeds)
    echo "seed 77 failed after 3.000 s: term 4 has two leaders"
    echo "  replay: simulate --seed 77"
    seq 100
    echo "99 passed, 1 failed"
    exit 1;;
test-unknown) seq 100; echo "a tool is missing"; exit 2;;
test-fine) echo "ERROR is only a word here"; seq 100; echo "5 passed, 0 failed";;
test-build) exit 1;;
test-waits) timeout 20 sh -c 'until [ -e "$0.mark" ]; do sleep 0.05; done' "$0" && echo "1 passed, 0 failed";;
test-marks) touch "$0.mark"; echo "priority $(nice)"; echo "2 passed, 0 failed";;
test-build-unit) sleep 0.3; touch "$0.built";;
test-unit-waiting) [ -e "$0.built" ] && echo "1 passed, 0 failed";;
esac
"""


def run(*parts: str) -> tuple[int, list[str]]:
    """Returns the status and the last 30 lines of a run of these parts."""
    with tempfile.TemporaryDirectory() as folder:
        make = Path(folder) / "make"
        make.write_text(MAKE)
        make.chmod(0o755)
        done = subprocess.run([sys.executable, RUN, *parts], env=os.environ | {"MAKE": str(make)}, capture_output=True, text=True)
    return done.returncode, done.stdout.splitlines()[-30:]


class ClosingTests(unittest.TestCase):
    def test_a_failing_seed_is_repeated_at_the_end(self) -> None:
        status, end = run("seeds", "fine")
        self.assertEqual((status, end[-1]), (1, "104 passed, 1 failed"))
        self.assertIn("seed 77 failed after 3.000 s: term 4 has two leaders", end)
        self.assertIn("  replay: simulate --seed 77", end)

    def test_a_failure_of_an_unknown_form_is_shown_by_its_last_lines(self) -> None:
        status, end = run("unknown", "fine")
        self.assertEqual((status, end[-1]), (1, "5 passed, 1 failed"))
        self.assertIn("a tool is missing", end)

    def test_nothing_is_repeated_of_a_part_that_passed(self) -> None:
        status, end = run("fine")
        self.assertEqual((status, end[-1]), (0, "5 passed, 0 failed"))
        self.assertNotIn("ERROR is only a word here", end)


class PlanTests(unittest.TestCase):
    def test_a_part_runs_beside_one_that_waits_for_it(self) -> None:
        status, end = run("waits", "--beside", "marks")
        self.assertEqual((status, end[-1]), (0, "3 passed, 0 failed"))
        self.assertIn("priority 19", end)

    def test_the_unit_tests_wait_for_their_build(self) -> None:
        status, end = run("unit-waiting", "marks", "--beside", "build-unit", "waits")
        self.assertEqual((status, end[-1]), (0, "4 passed, 0 failed"))

    def test_a_failure_beside_or_after_the_others_counts(self) -> None:
        for place in ("--beside", "--after"):
            status, end = run("fine", place, "seeds")
            self.assertEqual((status, end[-1]), (1, "104 passed, 1 failed"))

    def test_nothing_runs_after_a_failed_build(self) -> None:
        status, end = run("build", "fine", "--beside", "fine", "--after", "fine")
        self.assertEqual((status, end[-1]), (1, "0 passed, 1 failed"))
