"""Power cuts: running a program under chaos/lossy.so, and taking away what it had not synced."""

import os
import struct
import subprocess
from dataclasses import dataclass
from pathlib import Path

from harness import ROOT
from live_folder import stats_in

RECORD = struct.Struct("<QQQ")
OVERWRITTEN = struct.Struct("<QQQQ")
SECTOR = 512


def compile_c(source, output, *flags):
    """Compiles one file of chaos/ and returns the result's path."""
    compiler = os.environ.get("CC", "cc")
    source = ROOT / "chaos" / source
    subprocess.run([compiler, "-O2", "-Wall", "-Wextra", "-o", output, source, *flags], check=True)
    return Path(output)


def compile_library(directory):
    return compile_c("lossy.c", Path(directory) / "lossy.so", "-shared", "-fPIC", "-ldl", "-pthread")


@dataclass(frozen=True)
class Cut:
    """The effect of a power cut on one file."""

    path: Path
    synced: int
    written: int
    kept: int


class LossyDisk:
    """The files below `directory`, as one process started with `environment` knows them to be synced."""

    def __init__(self, library, directory, table):
        self.library, self.directory, self.table = library, Path(directory), Path(table)
        self.begin()

    @property
    def environment(self):
        return {"LD_PRELOAD": str(self.library), "LOSSY_TABLE": str(self.table)}

    def begin(self):
        """Marks the present files as durable, as a program finds them after a power cut."""
        self.table.unlink(missing_ok=True)
        self._old_bytes.unlink(missing_ok=True)
        self.found = {(about.st_dev, about.st_ino): about.st_size for _, about in self._files()}

    @property
    def _old_bytes(self):
        return Path(f"{self.table}.old")

    def power_cut(self, rng):
        """Cuts every file at a random point between its synced length and its size, at the former as often as not, and puts back any
        of the sectors that were overwritten and not synced, as often as not all of them."""
        synced = self._synced_lengths()
        overwritten = self._overwritten()
        cuts = []
        for path, about in self._files():
            identity = (about.st_dev, about.st_ino)
            if about.st_size == 0:
                continue  # nothing to lose; one killed between making a file and noting it leaves such
            length = synced.get(identity, self.found.get(identity))
            assert length is not None, f"{path} was made without lossy.so seeing it: nothing can be said of its syncs"
            if about.st_size > length:
                kept = length if rng.random() < 0.5 else rng.randrange(length, about.st_size + 1)
                os.truncate(path, kept)
                cuts.append(Cut(path, length, about.st_size, kept))
            if writes := overwritten.get(identity):
                put_back(path, writes, rng)
                cuts.append(Cut(path, writes[0][0], writes[-1][0] + len(writes[-1][1]), writes[0][0]))
        self.begin()
        return cuts

    def _files(self):
        for path, status in stats_in(Path(self.directory)).items():
            if path.is_file() and not path.is_symlink():
                yield path, status

    def _overwritten(self):
        """Of each file what it held where it was overwritten since it was last synced, in the order of the writes."""
        found, raw, place = {}, self._old_bytes.read_bytes(), 0
        while place + OVERWRITTEN.size <= len(raw):
            device, inode, offset, length = OVERWRITTEN.unpack_from(raw, place)
            place += OVERWRITTEN.size
            if offset == 2**64 - 1:
                found.pop((device, inode), None)
            else:
                found.setdefault((device, inode), []).append((offset, raw[place : place + length]))
            place += length
        return found

    def _synced_lengths(self):
        raw = self.table.read_bytes()
        assert raw, f"{self.table} is empty: the program did not run under lossy.so"
        return {(device, inode): length for device, inode, length in RECORD.iter_unpack(raw) if inode}


def put_back(path, writes, rng):
    """Undoes writes, all of them or in some sectors."""
    held = bytearray(path.read_bytes())
    old = bytearray(held)
    for offset, before in reversed(writes):
        old[offset : offset + len(before)] = before
    everything = rng.random() < 0.5
    for offset, before in writes:
        for sector in range(offset // SECTOR * SECTOR, offset + len(before), SECTOR):
            if everything or rng.random() < 0.5:
                held[sector : sector + SECTOR] = old[sector : sector + SECTOR]
    with open(path, "r+b") as file:
        file.write(held)
