"""Keeps the commit at which each shard last passed, and the release candidate. Asks git which shards a change has called for since."""

import re
import subprocess
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

FILE = "Tests/Runner/passed.txt"
HEADING = "# The release candidate, and the commit at which each shard last passed. `make candidate` and `make test-long` write this file.\n"
CANDIDATE = "candidate"
VERSION_FILE = "Sources/Utilities/Release/Release.swift"


def version_of(root: Path) -> str:
    """The version that the sources of a repository state."""
    return re.findall(r'let version = "(.+)"', (root / VERSION_FILE).read_text())[0]


@dataclass(frozen=True)
class Candidate:
    """The commit from which every shard must pass once, before `make ship` makes a release of this version."""

    version: str
    commit: str


class Passes:
    """The file passed.txt of the repository at `root`. `shards_for` gives the shards that a change of a file calls for."""

    def __init__(self, root: Path, shards: Collection[str], shards_for: Callable[[str], Collection[str]]) -> None:
        self.root, self.shards, self.shards_for = root, shards, shards_for
        self.file = root / FILE

    def commits(self) -> dict[str, str]:
        """The noted commit of each shard that has one."""
        return {row[0]: row[1] for row in self._rows() if len(row) == 2}

    def candidate(self) -> Candidate | None:
        return next((Candidate(*row[1:]) for row in self._rows() if len(row) == 3 and row[0] == CANDIDATE), None)

    def note(self, shard: str, commit: str) -> None:
        """Records a pass."""
        self._write(self.candidate(), self.commits() | {shard: commit})

    def name_candidate(self, candidate: Candidate) -> None:
        """Forgets all passes, so that every shard is due."""
        self._write(candidate, {})

    def tested_commit(self) -> str | None:
        """The commit that a run would test now; None if any file but passed.txt has uncommitted changes."""
        changed = self._changed_since("HEAD")
        return self._git("rev-parse", "--short=12", "HEAD") if changed is not None and changed <= {FILE} else None

    def due(self) -> list[str]:
        """The shards whose subject has changed since they passed. The newest change comes first, since time may end before the list."""
        commits = self.commits()
        changes = {commit: self._changed_since(commit) for commit in set(commits.values())}
        files = {shard: changes.get(commits.get(shard, "")) for shard in self.shards}
        # A shard without a pass is due. So is one whose commit git does not know, as in a shallow clone.
        due = [shard for shard, changed in files.items() if changed is None or shard in self._called_for(changed)]
        newest = self._newest_first() if due else []
        return sorted(due, key=lambda shard: newest.index(shard) if shard in newest else len(newest))

    def _newest_first(self) -> list[str]:
        """The shards that the uncommitted changes and then the last commits call for."""
        logged = self._git("log", "-z", "--max-count=200", "--no-renames", "--name-only", "--format=") or ""
        files = dict.fromkeys([*sorted(self._changed_since("HEAD") or ()), *filter(None, logged.split("\0"))])
        return list(dict.fromkeys(shard for file in files for shard in self.shards_for(file)))

    def _called_for(self, files: Collection[str]) -> set[str]:
        return {shard for file in files for shard in self.shards_for(file)}

    def _changed_since(self, commit: str) -> set[str] | None:
        """The files that differ from a commit's, with both names of a moved one. None if git cannot tell."""
        changed = self._git("diff", "-z", "--no-renames", "--name-only", "--end-of-options", commit, "--")
        new = self._git("ls-files", "-z", "--others", "--exclude-standard")
        return None if changed is None or new is None else set(f"{changed}{new}".split("\0")) - {""}

    def _rows(self) -> list[Sequence[str]]:
        return [line.split() for line in self.file.read_text().splitlines() if not line.startswith("#")]

    def _write(self, candidate: Candidate | None, commits: dict[str, str]) -> None:
        rows = [f"{CANDIDATE} {candidate.version} {candidate.commit}\n"] if candidate else []
        self.file.write_text("".join([HEADING, *rows, *(f"{name} {commits[name]}\n" for name in self.shards if name in commits)]))

    def _git(self, *arguments: str) -> str | None:
        done = subprocess.run(["git", *arguments], cwd=self.root, capture_output=True, text=True)
        return None if done.returncode else done.stdout.strip()
