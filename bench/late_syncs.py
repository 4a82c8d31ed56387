#!/usr/bin/env python3
"""Measures how long small syncs take after a large file was written or deleted, without a store.

A virtual disk may stall many seconds after such work. One measurement's data then raises the latencies of the next.
"""

import os
import statistics
import tempfile
import time
from pathlib import Path

SECONDS = 35
PAUSE_SECONDS = 0.005
RECORD = b"x" * 300
LARGE_MIB = 900


def print_syncs(after: str, log: int) -> None:
    """Syncs records as a lone client's puts would, and prints a row of their times."""
    milliseconds: list[float] = []
    end = time.monotonic() + SECONDS
    while (start := time.monotonic()) < end:
        os.pwrite(log, RECORD, len(milliseconds) * len(RECORD))
        os.fdatasync(log)
        milliseconds.append((time.monotonic() - start) * 1000)
        time.sleep(PAUSE_SECONDS)
    print(f"| {after} | {statistics.median(milliseconds):.1f} ms | {max(milliseconds):.0f} ms |", flush=True)


def write_synced(path: Path, mebibytes: int) -> None:
    """Writes random bytes, which a host cannot compress or skip."""
    with path.open("wb", buffering=0) as file:
        for _ in range(mebibytes):
            file.write(os.urandom(1 << 20))
        os.fsync(file.fileno())


def main() -> None:
    """Prints the table."""
    print(f"| in the {SECONDS} s after | a sync: median | longest |\n| --- | ---: | ---: |")
    with tempfile.TemporaryDirectory() as folder:
        small, large = Path(folder, "log"), Path(folder, "large")
        # As in a member's log, the blocks exist before a record is written to them.
        write_synced(small, 4)
        with small.open("r+b") as log:
            print_syncs("no other work", log.fileno())
            write_synced(large, LARGE_MIB)
            print_syncs(f"{LARGE_MIB} MiB were written and synced", log.fileno())
            large.unlink()
            print_syncs("they were deleted", log.fileno())


if __name__ == "__main__":
    main()
