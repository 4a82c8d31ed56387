"""An application with an SQLite database and uploads beside it: `ledger_writer.py FOLDER JOURNAL_MODE MEGABYTES`.

The accounts always add up to zero, and each upload that a row names exists. It prints its longest wait for a write.
"""

import itertools
import os
import random
import sqlite3
import sys
import time
from pathlib import Path

ROW_BYTES = 2_000


def found(database: sqlite3.Connection, rows: int) -> None:
    with database:
        database.execute("BEGIN")
        database.execute("CREATE TABLE accounts (amount, filler)")
        database.execute("CREATE INDEX amounts ON accounts (amount)")
        database.execute("CREATE TABLE uploads (name PRIMARY KEY)")
        database.executemany(f"INSERT INTO accounts VALUES (0, randomblob({ROW_BYTES}))", itertools.repeat((), rows))


def write(database: sqlite3.Connection, uploads: Path, rows: int) -> None:
    name, amount = f"{time.time_ns()}", random.randint(1, 1_000)
    (uploads / name).write_bytes(os.urandom(20_000))
    with database:
        for change in amount, -amount:
            database.execute("UPDATE accounts SET amount = amount + ? WHERE rowid = ?", (change, random.randint(1, rows)))
        database.execute("INSERT INTO uploads VALUES (?)", (name,))
        old = database.execute("SELECT name FROM uploads ORDER BY name DESC LIMIT -1 OFFSET 50").fetchall()
        database.executemany("DELETE FROM uploads WHERE name = ?", old)
    for (each,) in old:
        (uploads / each).unlink()


def main(folder: Path, journal_mode: str, megabytes: int) -> None:
    rows, uploads = megabytes * 1_000_000 // ROW_BYTES, folder / "uploads"
    uploads.mkdir(exist_ok=True)
    database = sqlite3.connect(folder / "ledger", timeout=60)
    database.execute(f"PRAGMA journal_mode={journal_mode}")
    if not database.execute("SELECT 1 FROM sqlite_master").fetchone():
        found(database, rows)
    longest, last = 0.0, time.monotonic()
    while True:
        write(database, uploads, rows)
        if (waited := time.monotonic() - last) > longest:
            longest = waited
            print(f"longest wait {longest:.3f}", flush=True)
        time.sleep(0.02)
        last = time.monotonic()


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]))
