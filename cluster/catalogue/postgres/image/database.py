#!/usr/bin/python3
"""Runs and tends one instance of PostgreSQL under Patroni.

database start           the container's command
database hand-over       makes the synchronous replica the primary
database archive         on the primary: puts all that is committed into the archive now, and lists its backups
database import NAME     on the primary: reads a dump of `pg_dump -Fc` into the database of the assembly NAME;
                         further words are options of pg_restore
database check-archive   fails if the archive has fallen behind
database restore         Patroni's first step with the input restore-from
"""

import json
import os
import re
import subprocess
import sys
import time
import urllib.error
from contextlib import closing, suppress

import archive
import clients
import keeper
import psycopg2
import settings


def set_unfinished_data_aside() -> None:
    """Patroni would wait for ever on half a copy, and would promote half a restore. Both begin again instead."""
    data = settings.DATA
    if data.exists() and any(data.iterdir()) and (settings.RESTORING.exists() or not (data / "global/pg_control").exists()):
        print(f"a copy or a restore was interrupted; its files are now in {data.rename(data.with_name(f'unfinished-{time.time():.0f}'))}")
    settings.RESTORING.unlink(missing_ok=True)


def publish_shared_settings() -> None:
    """It comes before PostgreSQL's start, which alone applies them. It fails before the first one, and that takes them from the file."""
    options = [f"--pg={name}={value}" for name, value in settings.shared_settings().items()]
    with suppress(subprocess.TimeoutExpired):
        subprocess.run(["patronictl", "edit-config", "--quiet", "--force", *options], capture_output=True, timeout=30)


def start() -> None:
    os.umask(0o077)
    archive.check_inputs()
    if archive.is_wanted():
        archive.configure()
    file = settings.PRIVATE / "patroni.json"
    file.write_text(json.dumps(settings.patroni(archive.is_wanted())))
    set_unfinished_data_aside()
    settings.require_same_passwords()
    publish_shared_settings()
    if os.fork() == 0:
        keeper.Keeper().run()
    os.execvp("patroni", ["patroni", str(file)])


def hand_over() -> None:
    if not keeper.role():
        return
    try:
        print(keeper.ask_patroni("POST", "/switchover", {"leader": settings.member_name()}, timeout=60))
    except urllib.error.HTTPError as error:
        sys.exit(error.read().decode())


def require_primary() -> None:
    if not keeper.role():
        sys.exit("this instance is not the primary; leave its number out, and megam exec chooses the primary")


def import_dump(name: str, *options: str) -> None:
    if not re.fullmatch("[a-z0-9][a-z0-9_-]{0,62}", name):
        sys.exit("name the assembly that gets the data; for another organisation's, write ORGANISATION_ASSEMBLY")
    require_primary()
    with closing(keeper.connect()) as connection, connection.cursor() as sql:
        clients.admit_locally(sql, name)
    if name not in json.loads(settings.current_variables().get("MEGAM_CLIENTS", "{}")):
        print(f"{name} does not bind this database yet; it finds the data when it does")
    # A dump that is cut short, or meets a table of its own name, adds nothing.
    os.execvp("pg_restore", ["pg_restore", "--single-transaction", "--no-owner", "--no-privileges", f"--username={name}", f"--dbname={name}", *options])


def archive_now() -> None:
    if not archive.is_wanted():
        sys.exit("there is no archive; give the input archive-url")
    require_primary()
    with closing(keeper.connect()) as connection, connection.cursor() as sql:
        # A restore stops at the first commit after its moment, so the archive needs one.
        sql.execute("SELECT pg_current_xact_id()")
    archive.run("check")
    print(archive.run("info"))


def check_archive() -> None:
    with closing(psycopg2.connect(connect_timeout=60)) as connection, connection.cursor() as sql:
        sql.execute("SELECT pg_read_file(%s, 0, 20, true), extract(epoch FROM now() - pg_postmaster_start_time())", [str(keeper.ARCHIVE_NOTE)])
        note, up_seconds = sql.fetchone()
        if note is None:
            print("there is no archive; give the input archive-url to get one")
            return
        sql.execute("SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready' AND modification < now() - interval '10 min'")
        if late := sql.fetchone()[0]:
            sys.exit(f"{late} files of the write-ahead log wait for the archive, and fill the disk; see the primary's log")
        if min(time.time() - int(note or 0), up_seconds) > archive.DAY_SECONDS:
            sys.exit("no backup has succeeded for a day; see the primary's log")


COMMANDS = {"start": start, "hand-over": hand_over, "archive": archive_now, "check-archive": check_archive, "restore": archive.restore}

if __name__ == "__main__":
    try:
        match sys.argv[1:]:
            case ["import", name, *options]:
                import_dump(name, *options)
            case [command] if command in COMMANDS:
                COMMANDS[command]()
            case _:
                sys.exit(__doc__)
    except (settings.InputError, RuntimeError, psycopg2.Error) as error:
        sys.exit(f"ERROR: {error}")
