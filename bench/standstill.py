#!/usr/bin/env python3
"""How long this machine stands still, whatever runs on it.

A process of the highest real-time priority sleeps a millisecond at a time and notes how late it wakes. Nothing that the system runs can
hold it up for long, so any delay was taken from the whole virtual machine: by its host, whose quota of CPU time counts the work of the
virtual disk as well. No server that has to sync before it answers can have a better tail
than that.

    sudo python3 bench/standstill.py [SECONDS]
"""

import multiprocessing
import os
import sys
import tempfile
import time


def burn(stopped):
    while not stopped.is_set():
        for _ in range(100_000):
            pass


def sync(stopped, directory):
    """Writes and syncs as a log does."""
    with open(os.path.join(directory, "log"), "wb", buffering=0) as file:
        os.posix_fallocate(file.fileno(), 0, 64 << 20)
        place = 0
        while not stopped.is_set():
            os.pwrite(file.fileno(), b"x" * 8192, place % (64 << 20))
            place += 8192
            os.fdatasync(file.fileno())


def lateness(seconds):
    """Milliseconds by which each sleep of one millisecond was too long, in order."""
    late = []
    end = time.monotonic() + seconds
    while (before := time.monotonic()) < end:
        time.sleep(0.001)
        late.append((time.monotonic() - before - 0.001) * 1000)
    return sorted(late)


def measure(name, workers, seconds):
    stopped = multiprocessing.Event()
    running = [multiprocessing.Process(target=work, args=(stopped, *arguments)) for work, *arguments in workers]
    for process in running:
        process.start()
    time.sleep(1)
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(99))
    late = lateness(seconds)
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    stopped.set()
    for process in running:
        process.join()
    lost = sum(each for each in late if each > 1)
    print(
        f"| {name} | {late[len(late) // 2]:.2f} ms | {late[len(late) * 99 // 100]:.1f} ms | {late[-1]:.1f} ms "
        f"| {lost / seconds / 10:.1f} % |"
    )


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 10
    if os.geteuid() != 0:
        sys.exit("standstill: needs root for a real-time priority")
    cores = os.cpu_count()
    print("| beside it | late: median | p99 | most | time lost |\n| --- | ---: | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory(dir=".") as directory:
        measure("nothing", [], seconds)
        measure("synced writes", [(sync, directory)], seconds)
        measure(f"{cores} busy processes", [(burn,)] * cores, seconds)
        measure(f"{cores} busy processes and synced writes", [(burn,)] * cores + [(sync, directory)], seconds)


if __name__ == "__main__":
    main()
