"""Scheduled backups: their files, their retention, failures and restarts."""

import calendar
import os
import re
import time

import pytest
from harness import Processes
from lossy import compile_c
from snapshots import MakeCluster, metric, put, restore
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd makes no backups")

MADE, FAILED, LAST = "gulpd_backups_total", "gulpd_backup_failures_total", "gulpd_backup_last_success_timestamp_seconds"
STAMP = "%Y%m%dT%H%M%SZ"


def test_only_own_old_backups_go_and_only_after_a_good_one(make_cluster: MakeCluster, processes: Processes, gulpctl: str) -> None:
    folder = processes.directory / "backups"
    member = make_cluster(1).start().members[0]
    put(member, b"a", b"1")
    header, expected = member.status().header, member.hash_kv()
    member.stop()
    own = f"gulp-{header.cluster_id:x}-{header.member_id:x}-"
    old = {f"{own}2001010{day}T000000Z-r1.db" for day in (1, 2, 3)}
    others = {"mine.db", f"{own}20010101T000000Z-r1.db.keep", "gulp-1-2-20010101T000000Z-r1.db", f"{own}20010101T000000Z-r99.db"}
    obstacle = folder / f"{own}next.part"
    obstacle.mkdir(parents=True)
    for name in old | others:
        (folder / name).touch()

    member.flags += [f"--backup-dir={folder}", "--backup-interval=1s", "--backup-keep=2"]
    member.start().wait_ready()
    wait_until(lambda: metric(member, FAILED) and re.search("a backup failed.*Is a directory", member.log), "a failure")
    assert metric(member, MADE) == 0 and set(os.listdir(folder)) == old | others | {obstacle.name}

    obstacle.rmdir()
    wait_until(lambda: metric(member, MADE) >= 3, "three backups")
    assert member.stop() == 0
    newest = re.findall(rf"{own}\w+-r2\.db", member.log)[-2:]
    assert set(os.listdir(folder)) == others | set(newest)
    assert restore(gulpctl, folder / newest[1], make_cluster(1, directory="restored")).hash_kv() == expected


def test_a_restart_keeps_the_schedule(make_cluster: MakeCluster, processes: Processes) -> None:
    folder = processes.directory / "new/backups"
    member = make_cluster(1, flags=[f"--backup-dir={folder}"]).start().members[0]
    made = wait_until(lambda: metric(member, LAST), "the first backup")
    member.kill()
    (file,) = folder.iterdir()
    stamp = file.name.split("-")[3]
    assert calendar.timegm(time.strptime(stamp, STAMP)) == made

    # Date the file back, so that its hour ends soon after the restart.
    due = int(time.time()) + 4
    file.rename(file.with_name(file.name.replace(stamp, time.strftime(STAMP, time.gmtime(due - 3600)))))
    member.start().wait_ready()
    wait_until(lambda: metric(member, MADE) == 1, "the second backup")
    assert metric(member, LAST) >= due and len(os.listdir(folder)) == 2


def test_backups_go_on_after_the_clock_was_a_year_ahead(make_cluster: MakeCluster, processes: Processes) -> None:
    folder, ahead = processes.directory / "backups", processes.directory / "ahead"
    library = compile_c("ahead.c", processes.directory / "ahead.so", "-shared", "-fPIC")
    member = make_cluster(1, flags=[f"--backup-dir={folder}", "--backup-interval=1s", "--backup-keep=2"]).members[0]
    member.environment |= {"LD_PRELOAD": str(library), "AHEAD": str(ahead)}
    ahead.touch()
    member.start().wait_ready()
    wait_until(lambda: metric(member, MADE) >= 2 and metric(member, LAST) > time.time() + 86_400, "backups in the future")

    ahead.unlink()
    made = metric(member, MADE)
    wait_until(lambda: metric(member, MADE) >= made + 3, "more backups")
    assert metric(member, LAST) <= time.time()
    assert member.stop() == 0
    assert set(os.listdir(folder)) == set(re.findall(r"gulp-[\w-]+\.db", member.log)[-2:])


@pytest.mark.parametrize(
    "flags,complaint",
    [(["--backup-keep=3"], "without --backup-dir"), (["--backup-dir=b", "--backup-interval=-1h"], "--backup-interval must be")],
)
def test_wrong_flags_are_refused(make_cluster: MakeCluster, flags: list[str], complaint: str) -> None:
    member = make_cluster(1, flags=flags).members[0].start()
    assert member.wait_end() == 1 and complaint in member.log and not member.data.exists()
