"""Keeps the commit at which each shard last passed, and asks git which shards have changed since."""

import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

FILE = "Tests/Runner/passed.txt"
HEADING = "# The commit at which each shard last passed. `make test-long` writes this file, and CI only reads it.\n"


class Passes:
    """The file passed.txt of the repository at `root`. `paths` are the files and folders that each shard covers."""

    def __init__(self, root: Path, paths: Mapping[str, Sequence[str]]) -> None:
        self.root, self.paths = root, paths
        self.file = root / FILE

    def commits(self) -> dict[str, str]:
        """The noted commit of each shard that has one."""
        rows = [line.split() for line in self.file.read_text().splitlines() if not line.startswith("#")]
        return {row[0]: row[1] for row in rows if len(row) == 2}

    def note(self, shard: str, commit: str) -> None:
        """Records a pass."""
        commits = self.commits() | {shard: commit}
        self.file.write_text(HEADING + "".join(f"{name} {commits[name]}\n" for name in self.paths if name in commits))

    def tested_commit(self) -> str | None:
        """The commit that a run would test now; None if any file but passed.txt has uncommitted changes."""
        return None if self._differs("HEAD", [f":!{FILE}"]) else self._git("rev-parse", "--short=12", "HEAD")

    def due(self) -> list[str]:
        """The shards that have not passed on their present files. The newest change comes first, since time may end before the list."""
        commits = self.commits()
        names = [name for name, paths in self.paths.items() if name not in commits or self._differs(commits[name], paths)]
        return sorted(names, key=self._age)

    def _age(self, shard: str) -> int:
        """The number of commits since the last one that changed the shard's files; -1 for an uncommitted change."""
        if self._differs("HEAD", self.paths[shard]):
            return -1
        last = self._git("rev-list", "-1", "HEAD", "--", *self.paths[shard])
        return int(self._git("rev-list", "--count", f"{last}..HEAD") or 0)

    def _differs(self, commit: str, paths: Sequence[str]) -> bool:
        """Whether these files differ from a commit's. Also true if git cannot tell, as in a shallow clone."""
        changed = self._git("diff", "--name-only", "--end-of-options", commit, "--", *paths)
        return changed != "" or self._git("ls-files", "--others", "--exclude-standard", "--", *paths) != ""

    def _git(self, *arguments: str) -> str | None:
        done = subprocess.run(["git", *arguments], cwd=self.root, capture_output=True, text=True)
        return None if done.returncode else done.stdout.strip()
