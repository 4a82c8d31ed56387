"""An application that binds the catalogue's PostgreSQL, writes rows from every machine, and reports each that is acknowledged."""

import socket
import threading
import time
from typing import NamedTuple

import debian_images
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from waiting import wait_until

PORT = 4711
# It sets no timeout for a statement, so only the platform can end its wait for a dead primary.
WRITER = f"""#!/usr/bin/python3
import os, socket, time, uuid, psycopg2
report = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
INSERT = "INSERT INTO rows VALUES (%s) RETURNING substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"
while True:
    try:
        connection = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=3)
        connection.autocommit = True
        sql = connection.cursor()
        sql.execute("CREATE TABLE IF NOT EXISTS rows (id text PRIMARY KEY)")
        while True:
            row, sent = uuid.uuid4().hex, time.monotonic()
            sql.execute(INSERT, [row])
            words = row, os.environ["MEGAM_NODE"], int(sql.fetchone()[0], 16), sent, time.monotonic()
            report.sendto(" ".join(map(str, words)).encode(), ("{ADDRESS}", {PORT}))
            time.sleep(0.1)
    except (psycopg2.Error, OSError) as error:
        print(str(error).splitlines()[0], flush=True)
        time.sleep(0.5)
"""
ASSEMBLY = """
name: shop
services:
  writer:
    image: writer
    restart: always
    stop_signal: SIGKILL
    deploy: {replicas: 3}
    x-megam:
      binds: [postgres.db]
"""


class Ack(NamedTuple):
    """All machines share the kernel's clock."""

    row: str
    node: str
    # Each promotion of a replica begins a new one.
    timeline: int
    sent: float
    answered: float


class Client:
    def __init__(self, laptop: Laptop, internet: Internet) -> None:
        self.laptop = laptop
        self.acks: list[Ack] = []
        files = [*debian_images.python_files(), *debian_images.psycopg2_files()]
        internet.registry.push_layer("library/writer", "latest", debian_images.layer(files, {"bin/writer": WRITER}), Cmd=["/bin/writer"])
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((ADDRESS, PORT))
        threading.Thread(target=self._receive, daemon=True).start()

    def _receive(self) -> None:
        while True:
            row, node, timeline, sent, answered = self.socket.recv(200).decode().split()
            self.acks.append(Ack(row, node, int(timeline), float(sent), float(answered)))

    def launch(self) -> None:
        (self.laptop.folder / "shop.yaml").write_text(ASSEMBLY)
        self.laptop.megam("launch", str(self.laptop.folder / "shop.yaml"), "--wait", "--wait-timeout", f"{PATIENCE}s")
        self.await_writes(time.monotonic())

    def await_writes(self, since: float, timeline: int = 0, node: str | None = None) -> float:
        """Returns the seconds until a row that was sent after `since` is acknowledged, on this timeline or a later one."""

        def first() -> Ack | None:
            return next((ack for ack in self.acks if ack.sent > since and ack.timeline >= timeline and node in (None, ack.node)), None)

        return wait_until(first, f"a write to succeed on {node or 'any node'}", seconds=PATIENCE).answered - since

    def longest_pause(self, since: float) -> float:
        times = sorted([since, time.monotonic(), *(ack.answered for ack in self.acks if ack.answered > since)])
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def judge(self, stored: set[str], acks: list[Ack]) -> None:
        assert [ack for ack in acks if ack.row not in stored] == [], "acknowledged rows are lost"
        for timeline in {ack.timeline for ack in acks}:
            began = min(ack.answered for ack in acks if ack.timeline == timeline)
            assert [ack for ack in acks if ack.timeline < timeline and ack.sent > began] == [], "two primaries have acknowledged"
