"""A member's disk: a file system of its own in memory, which can be full, slow, or without power."""

import contextlib
import os
import random
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from identity import give_to_user
from lossy import LossyDisk, compile_c, compile_library

SIZE_BYTES = 2 << 30


def compile_libraries(directory: Path) -> list[Path]:
    """The libraries in the order of loading: lossy.so must count a sync only when refusing.so has let it end."""
    return [compile_library(directory), compile_c("refusing.c", directory / "refusing.so", "-shared", "-fPIC", "-ldl")]


class WorstLuck(random.Random):
    """Makes a power cut take every byte that was not synced."""

    def random(self) -> float:
        return 0.0


class Disk:
    """Without `libraries` it can only be full: etcd is linked statically and loads none."""

    def __init__(self, folder: Path, libraries: list[Path]) -> None:
        self.root = folder / "disk"
        self.data = self.root / "data"
        self._slowness = folder / "haste"
        self.root.mkdir(parents=True)
        give_to_user(folder)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE_BYTES}", "disk", self.root], check=True)
        self.environment: dict[str, str] = {}
        self._lossy = LossyDisk(libraries[0], self.root, folder / "synced") if libraries else None
        if self._lossy:
            self.environment = self._lossy.environment | {"LD_PRELOAD": ":".join(map(str, libraries)), "REFUSING": str(folder)}

    @property
    def is_in_use(self) -> bool:
        """Whether a member has begun to note its syncs since the last power cut."""
        return self._lossy is not None and self._lossy.table.exists()

    def fill(self) -> None:
        """Shrinks the disk to what it holds. The kernel refuses that if a file has grown meanwhile."""
        if not any(self._resize(max(1, shutil.disk_usage(self.root).used)) for _ in range(100)):
            raise OSError(f"cannot shrink {self.root}")

    def make_room(self) -> None:
        if not self._resize(SIZE_BYTES):
            raise OSError(f"cannot enlarge {self.root}")

    def _resize(self, size: int) -> bool:
        return subprocess.run(["mount", "-o", f"remount,size={size}", self.root], capture_output=True).returncode == 0

    def slow_down(self) -> None:
        self._slowness.touch()

    def speed_up(self) -> None:
        self._slowness.unlink(missing_ok=True)

    @contextlib.contextmanager
    def ordered(self, order: str) -> Iterator[None]:
        """Gives one of the orders that refusing.c lists."""
        path = self._slowness.with_name(order)
        path.touch()
        try:
            yield
        finally:
            path.unlink()

    def lose_unsynced(self, rng: random.Random) -> None:
        """The member must be dead."""
        if self._lossy:
            self._lossy.power_cut(rng)

    def sync(self) -> None:
        """Takes all files for durable, after something other than the member has written them."""
        if self._lossy:
            self._lossy.begin()

    def flip_byte(self, pattern: str, offset: int) -> None:
        """Damages the files of the data directory that match."""
        for path in self.data.glob(pattern):
            with open(path, "r+b") as file:
                byte = os.pread(file.fileno(), 1, offset)
                os.pwrite(file.fileno(), bytes(value ^ 0xFF for value in byte), offset)
        self.sync()

    def wipe(self) -> None:
        """Deletes everything but the machine's identity in a secure cluster."""
        for path in [*self.root.glob("data/*"), *self.root.iterdir()]:
            if path == self.data / "trust" or (path == self.data and (self.data / "trust").exists()):
                continue
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        self.sync()
