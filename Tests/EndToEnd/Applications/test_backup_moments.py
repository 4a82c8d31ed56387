"""A backup is one moment of all files, whatever the application writes meanwhile.

LEDGER_MEGABYTES and LEDGER_ROUNDS choose a larger run.
"""

import os
import re
import shutil
import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from harness import Processes, Server, clean_environment
from launch_harness import Programs, Site, running_site
from live_folder import paths_in
from test_volumes import NEVER, PASSWORD, backups, folder, set_secret
from waiting import wait_until

pytestmark = [pytest.mark.long("applications"), pytest.mark.gulpd_only("it runs no other store")]

MEGABYTES, ROUNDS = int(os.environ.get("LEDGER_MEGABYTES", 30)), int(os.environ.get("LEDGER_ROUNDS", 3))
WRITER = (Path(__file__).parent / "ledger_writer.py").read_text()
BACKUP = {"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}, "keep": {"last": 2}}
# One failed check would restart it.
STRICT = {"command": ["true"], "interval": "200ms", "timeout": "20s", "threshold": 1}


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as made:
        yield made


def launch(site: Site, word: str, script: str, **fields: Any) -> str:
    set_secret(site, site.name(word), "word", PASSWORD)
    return site.launch(word, site.shell("db", script, volumes=["data"], backup=BACKUP, **fields)) + ".db.0"


def launch_ledger(site: Site, word: str, journal_mode: str, megabytes: int, **fields: Any) -> str:
    script = f'exec /usr/bin/python3 -c "$WRITER" "$MEGAM_VOLUME_DATA" {journal_mode} {megabytes}'
    db = launch(site, word, script, env={"WRITER": WRITER}, **fields)
    wait_until(lambda: "longest wait" in site.megam("logs", db).out, "the first write")
    return db


def fetch(site: Site, db: str, target: Path) -> Path:
    """Restores the newest backup by restic alone, so that no application has opened it."""
    [repository] = paths_in(site.agent("n1").data, f"**/backups/**/{db}")
    shutil.rmtree(target, ignore_errors=True)
    command = ["restic", "--no-cache", "--quiet", "--repo", repository, "restore", "latest", "--target", target]
    subprocess.run(command, env=clean_environment(RESTIC_PASSWORD=PASSWORD), check=True)
    return target / "data"


def named_uploads(data: Path) -> set[str]:
    """Returns the uploads that the rows name, if the database is whole."""
    with closing(sqlite3.connect(data / "ledger")) as database:
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        assert database.execute("SELECT sum(amount), sum(amount != 0) > 0 FROM accounts").fetchone() == (0, 1)
        return {name for (name,) in database.execute("SELECT name FROM uploads")}


@pytest.mark.parametrize("journal_mode", ["wal", "delete"])
def test_a_database_under_writes_and_its_uploads_are_of_one_moment(site: Site, tmp_path: Path, journal_mode: str) -> None:
    db = launch_ledger(site, journal_mode, journal_mode, MEGABYTES, health=STRICT)
    pid = site.report(db.split(".")[0], db)["pid"]
    for _ in range(ROUNDS):
        said = site.megam("backups", "run", db, "--wait", deadline=600)
        assert "mayBeInconsistent" not in backups(site, db), said.text
        data = fetch(site, db, tmp_path / "fetched")
        assert named_uploads(data) <= set(os.listdir(data / "uploads"))
    assert site.report(db.split(".")[0], db)["pid"] == pid
    assert not paths_in(site.agent("n1").data, "**/volumes/*/*+partial-*")
    print(re.findall(r"longest wait \S+", site.megam("logs", db).out)[-1])
    site.megam("destroy", db.split(".")[0], "--volumes", "--wait")


def test_a_primary_is_never_paused_and_its_database_is_saved_by_sqlite(site: Site, tmp_path: Path) -> None:
    db = launch_ledger(site, "primary", "wal", 10, primary={"command": ["true"]})
    said = site.megam("backups", "run", db, "--wait").err
    assert "is not of one moment: ledger, uploads/" in said and "never paused. Each database of SQLite is whole" in said
    assert "possibly inconsistent" in site.megam("backups", "list", db.split(".")[0]).out
    assert named_uploads(fetch(site, db, tmp_path / "fetched"))
    site.megam("destroy", db.split(".")[0], "--volumes", "--wait")


def test_a_pause_ends_although_its_agent_hangs_or_is_killed(programs: Programs, processes: Processes) -> None:
    sleeper = processes.start(["sh", "-c", "sleep 600 & wait"], "sleeper")
    child = int(wait_until(lambda: Path(f"/proc/{sleeper.pid}/task/{sleeper.pid}/children").read_text(), "its child"))
    guard = Path(programs.gulpd).parent / "gulp-guard"

    def states() -> list[str]:
        return [Path(f"/proc/{pid}/stat").read_text().split()[2] for pid in (sleeper.pid, child)]

    for limit, is_killed in ("60000", True), ("3000", False):
        with subprocess.Popen([guard, "--pause", limit, f"+{sleeper.pid}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as pause:
            assert pause.stdout and pause.stdin and pause.stdout.read(1) == b"+" and states() == ["T", "T"]
            if is_killed:
                pause.stdin.close()
            assert pause.wait(60) == (0 if is_killed else 1)
        assert "T" not in states()
    os.kill(child, 9)


def test_an_idle_volume_needs_no_pause(site: Site) -> None:
    script = 'cd "$MEGAM_VOLUME_DATA"; trap "echo was paused" CONT; echo row >rows; while :; do sleep 0.1; done'
    db = launch(site, "idle", script)
    wait_until(lambda: (folder(site, db) / "rows").exists(), "its data")
    site.megam("backups", "run", db, "--wait")
    assert "mayBeInconsistent" not in backups(site, db) and "was paused" not in site.megam("logs", db).out
