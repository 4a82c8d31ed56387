"""The one way in which tests read the folder of a running program, whose files and directories may vanish at any moment.

Each function takes a pattern of `Path.glob`. What has vanished is left out, and any other error of a read is raised.
"""

import contextlib
import os
import stat
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TypeVar

Fact = TypeVar("Fact")

# /proc answers with the last one for a process that has just ended.
_VANISHED = (FileNotFoundError, NotADirectoryError, ProcessLookupError)


def paths_in(folder: Path, pattern: str = "**/*") -> list[Path]:
    """The files and directories, sorted. The search begins again if a directory vanishes, so that it misses nothing that stays."""
    while True:
        with contextlib.suppress(*_VANISHED):
            return sorted(folder.glob(pattern))


def stats_in(folder: Path, pattern: str = "**/*") -> dict[Path, os.stat_result]:
    """The status of each file and directory."""
    return _read_each(paths_in(folder, pattern), Path.stat)


def size_of(folder: Path, pattern: str = "**/*") -> int:
    """The bytes of the regular files together."""
    return sum(status.st_size for status in stats_in(folder, pattern).values() if stat.S_ISREG(status.st_mode))


def contents_in(folder: Path, pattern: str = "**/*") -> dict[Path, bytes]:
    """The content of each regular file."""
    files = [path for path, status in stats_in(folder, pattern).items() if stat.S_ISREG(status.st_mode)]
    return _read_each(files, Path.read_bytes)


def _read_each(paths: Iterable[Path], read: Callable[[Path], Fact]) -> dict[Path, Fact]:
    found = {}
    for path in paths:
        with contextlib.suppress(*_VANISHED):
            found[path] = read(path)
    return found
