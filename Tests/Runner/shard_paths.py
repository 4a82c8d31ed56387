#!/usr/bin/env python3
"""Says which shards a change of a file calls for. subjects.txt has the table for the sources, and the Python tests follow from their marks.

As a program it applies the table to the commits of a range that change Sources, and prints what the median commit costs:

    Tests/Runner/shard_paths.py aaaa965..df5d36f
"""

import functools
import re
import statistics
import subprocess
import sys
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from parts import ROOT
from passes import FILE as PASSES_FILE
from plan import SHARDS

GENERAL_SHARDS = tuple(name for name, shard in SHARDS.items() if shard.is_general)
SUITES = ("EndToEnd", "Conformance", "Oracle", "Packages")
IMPORT = re.compile(r"(?m)^\s*(?:from|import) (\w+)")
MARK = re.compile(r'mark\.long\("([a-z-]+)"\)')


@dataclass(frozen=True)
class Rule:
    """One path of a row of subjects.txt, from the repository's folder."""

    pattern: str
    shards: tuple[str, ...]

    def matches(self, file: str) -> bool:
        return file.startswith(f"{self.pattern}/") or fnmatchcase(file, self.pattern)


@functools.cache
def rules() -> list[Rule]:
    lines = Path(__file__).with_name("subjects.txt").read_text().replace("\n ", " ").splitlines()
    rows = [line.split(":") for line in lines if line and not line.startswith("#")]
    return [Rule(path[1:] if path.startswith("/") else f"Sources/{path}", tuple(shards.split())) for shards, paths in rows for path in paths.split()]


def rule_for(file: str) -> Rule | None:
    return next((rule for rule in reversed(rules()) if rule.matches(file)), None)


def imports_of_tests(texts: dict[Path, str]) -> dict[Path, list[Path]]:
    """The files that each Python file of the suites imports. pytest adds the suite's conftest.py to each."""
    modules: dict[str, list[Path]] = {}
    for path in texts:
        modules.setdefault(path.stem, []).append(path)

    def imported_by(file: Path) -> list[Path]:
        # Two suites may have a module of one name, and then each takes its own.
        suite = ROOT.joinpath(*file.relative_to(ROOT).parts[:2])
        choices = [modules.get(name, []) for name in ["conftest", *IMPORT.findall(texts[file])]]
        return [path for paths in choices for path in paths if len(paths) == 1 or path.is_relative_to(suite)]

    return {path: imported_by(path) for path in texts}


@functools.cache
def shards_of_tests() -> dict[str, tuple[str, ...]]:
    """A file of tests calls for the shards that it names. A module calls for the quickest of the shards that import it most directly."""
    texts = {path: path.read_text() for suite in SUITES for path in (ROOT / "Tests" / suite).rglob("*.py")}
    imports = imports_of_tests(texts)
    found = {path: tuple(sorted(set(MARK.findall(text)) - set(GENERAL_SHARDS))) for path, text in texts.items() if path.name.startswith("test_")}
    nearest = found = {path: shards for path, shards in found.items() if shards}
    while nearest:
        users: dict[Path, list[str]] = {}
        for path, shards in nearest.items():
            for module in imports[path]:
                users.setdefault(module, []).extend(shards)
        nearest = {module: (min(shards, key=lambda name: (SHARDS[name].minutes, name)),) for module, shards in users.items() if module not in found}
        found = found | nearest
    return {str(path.relative_to(ROOT)): shards for path, shards in found.items()}


@functools.cache
def shards_for(file: str) -> tuple[str, ...]:
    """The shards whose subject has this file. Its path is from the repository's folder."""
    rule = rule_for(file)
    return rule.shards if rule else shards_of_tests().get(file, ())


def shards_due_after(file: str) -> tuple[str, ...]:
    """All shards that a change of this file calls for, the general ones first. Noting a pass calls for none."""
    return () if file == PASSES_FILE else GENERAL_SHARDS + shards_for(file)


def moved_since(commit: str) -> dict[str, str]:
    """Today's paths of the files that have moved since a commit. The table knows only these."""
    command = ["git", "-c", f"safe.directory={ROOT}", "diff", "--find-renames=40%", "-l0", "--diff-filter=R", "--name-status", commit, "HEAD", "--", "Sources"]
    rows = [line.split("\t") for line in subprocess.check_output(command, cwd=ROOT, text=True).splitlines()]
    return {old: new for _, old, new in rows}


def minutes_of_commits(commits: str) -> list[int]:
    """The minutes of the shards that each commit of a range calls for, if it changes Sources and is no merge."""
    command = ["git", "-c", f"safe.directory={ROOT}", "log", "--no-merges", "--full-history", "--full-diff", "--no-renames", "--name-only"]
    log = subprocess.check_output([*command, "--format=%x00", commits, "--", "Sources"], cwd=ROOT, text=True)
    moved = moved_since(commits.rpartition("..")[2])
    called = [{shard for file in commit.splitlines() for shard in shards_for(moved.get(file, file))} for commit in log.split("\0")[1:]]
    return [sum(SHARDS[shard].minutes for shard in shards) for shards in called]


if __name__ == "__main__":
    minutes = minutes_of_commits(sys.argv[1]) if len(sys.argv) == 2 else sys.exit(__doc__)
    if not minutes:
        sys.exit("no commit of this range changes Sources")
    print(f"{len(minutes)} commits: the median one calls for {statistics.median(minutes):.0f} minutes of shards, and the worst for {max(minutes)}")
