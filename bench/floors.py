#!/usr/bin/env python3
"""What this machine's disk and loopback allow, with no store at all. The rows of `bench` that wait for the disk cannot do better.

    python3 bench/floors.py [SECONDS]
"""

import multiprocessing
import os
import select
import socket
import statistics
import sys
import tempfile
import threading
import time
from pathlib import Path

MIB = 1 << 20
LOG_BYTES = 16 * MIB
TABLE_BYTES = 24 * MIB
MESSAGE = bytes(400)


class Log:
    """A file that is overwritten in a circle and synced after each write, which is the cheapest way to make bytes durable."""

    def __init__(self, path: Path) -> None:
        self.descriptor, self.place = os.open(path, os.O_RDWR | os.O_CREAT), 0
        # Large writes would make large pages in the cache, each of which a sync writes whole.
        for _ in range(LOG_BYTES // 4096):
            os.write(self.descriptor, bytes(4096))
        os.fsync(self.descriptor)

    def append(self, record: bytes) -> None:
        if self.place + len(record) > LOG_BYTES:
            self.place = 0
        self.place += os.pwrite(self.descriptor, record, self.place)
        os.fdatasync(self.descriptor)


def write_tables(directory: Path, due: threading.Semaphore, room: threading.Semaphore, stopped: threading.Event) -> None:
    """Writes a new file and syncs it whenever one is due."""
    part = os.urandom(MIB)
    while due.acquire() and not stopped.is_set():
        with tempfile.NamedTemporaryFile(dir=directory, delete=False, buffering=0) as table:
            for _ in range(TABLE_BYTES // MIB):
                table.write(part)
            os.fdatasync(table.fileno())
        room.release()


def values_per_second(directory: Path, size: int, in_flight: int, seconds: float) -> float:
    """Writes each value to a log and once to a table. Half of the values in flight share a sync, while the others travel."""
    log, batch = Log(directory / "log"), os.urandom(size * in_flight // 2)
    due, room, stopped = threading.Semaphore(0), threading.Semaphore(2), threading.Event()
    tables = threading.Thread(target=write_tables, args=(directory, due, room, stopped))
    tables.start()
    start, written = time.monotonic(), 0
    while time.monotonic() < start + seconds:
        log.append(batch)
        written += len(batch)
        if written % TABLE_BYTES < len(batch):
            room.acquire()
            due.release()
    rate = written / size / (time.monotonic() - start)
    stopped.set()
    due.release()
    tables.join()
    return rate


def connected_pair() -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        pair = socket.create_connection(listener.getsockname()), listener.accept()[0]
    for end in pair:
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return pair


def follow(log: Log, leader: socket.socket) -> None:
    while records := leader.recv(MIB):
        log.append(records)
        leader.sendall(bytes(len(records)))


def lead(log: Log, client: socket.socket, followers: list[socket.socket]) -> None:
    """Answers when its own log and one follower's have the record."""
    sent, acknowledged = 0, dict.fromkeys(followers, 0)
    while record := client.recv(len(MESSAGE), socket.MSG_WAITALL):
        for follower in followers:
            follower.sendall(record)
        sent += len(record)
        log.append(record)
        while max(acknowledged.values()) < sent:
            for follower in select.select(followers, [], [])[0]:
                acknowledged[follower] += len(follower.recv(MIB))
        client.sendall(record)


def lone_put_milliseconds(directory: Path, seconds: float) -> float:
    """Sends one record at a time through three processes that only pass it on and sync it."""
    client, served = connected_pair()
    links = [connected_pair() for _ in range(2)]
    work = [(lead, served, [near for near, _ in links]), *((follow, far) for _, far in links)]
    fork = multiprocessing.get_context("fork")
    members = [fork.Process(target=task, args=(Log(directory / f"m{n}"), *ends), daemon=True) for n, (task, *ends) in enumerate(work)]
    for member in members:
        member.start()
    times, end = [], time.monotonic() + seconds
    while (before := time.monotonic()) < end:
        client.sendall(MESSAGE)
        client.recv(len(MESSAGE), socket.MSG_WAITALL)
        times.append(time.monotonic() - before)
    for member in members:
        member.kill()
        member.join()
    return statistics.median(times) * 1000


def main() -> None:
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 2.5
    rows = [
        ("Put of 16 KiB, 64 in flight", "{:,.0f}/s", lambda folder: values_per_second(folder, 16 << 10, 64, seconds)),
        ("Put of 1 MiB, 16 in flight", "{:,.0f}/s", lambda folder: values_per_second(folder, MIB, 16, seconds)),
        ("three members: Put, one at a time: median", "{:.2f} ms", lambda folder: lone_put_milliseconds(folder, seconds)),
    ]
    print("| work | without a store: median of three |\n| --- | ---: |")
    for title, form, measure in rows:
        figures = []
        for _ in range(3):
            with tempfile.TemporaryDirectory(prefix="gulp-bench-") as folder:
                figures.append(measure(Path(folder)))
        print(f"| {title} | {form.format(statistics.median(figures))} |", flush=True)


if __name__ == "__main__":
    main()
