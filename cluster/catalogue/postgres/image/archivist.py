"""Keeps the primary's archive whole, makes its base backups, and knows up to when it can be restored."""

import time
from contextlib import closing, suppress
from dataclasses import dataclass

import archive
import pulse
from history import SEGMENT, Backup, History, history_name, kind_due, position, position_text
from lives import reach
from local import connect
from psycopg2.extensions import cursor as Cursor
from settings import ARCHIVE_COMMAND, DATA, segment_bytes, shown, system_identifier

SURVEY_SECONDS = 600
# The report covers this many earlier lives of the name.
REPORTED_LIVES = 8
# A gap, or the loss of all backups, is reported for this long after a new base backup has ended it.
NOTICE_SECONDS = 3600
# The bucket may fail for this long without an incident.
PATIENCE_SECONDS = 45
# It keeps the log that the archive still lacks. Patroni copies it to the replicas, so the next primary has that log too.
SLOT = "archive"
LOG = DATA / "pg_wal"
MARKS = LOG / "archive_status"


def own_history() -> tuple[History, int]:
    """The primary's history, and the position up to which its log is on the disk."""
    with closing(connect()) as connection, connection.cursor() as sql:
        sql.execute("SELECT pg_walfile_name(at), at FROM pg_current_wal_flush_lsn() AS at")
        name, end = sql.fetchone()
    timeline = int(name[:8], 16)
    file = LOG / history_name(timeline)
    return History.read(timeline, file.read_text() if file.exists() else "", segment_bytes()), position(end)


def waiting() -> list[str]:
    """The segments that PostgreSQL has yet to send."""
    return sorted(mark.stem for mark in MARKS.glob("*.ready") if SEGMENT.fullmatch(mark.stem))


@dataclass(frozen=True)
class Survey:
    """What a look at the archive has found."""

    began: float
    timeline: int
    # The base backups that have all their files, and those that do not.
    backups: list[Backup]
    damaged: list[Backup]
    # The newest base backup from which the log is whole, or will be when the waiting files are sent.
    base: Backup | None
    # The recent segments that neither the archive nor this instance has.
    lost: list[str]

    @staticmethod
    def take() -> "Survey":
        """Also queues the files that a former primary has failed to send."""
        folder, began = archive.Folder.own(), time.monotonic()
        # It needs pgBackRest's locks, which a backup and a busy log hold. It fails for another database's archive.
        owners, backups = folder.contents()
        if owners != [system_identifier()]:
            folder.run("stanza-create")
        damaged = folder.damaged(backups)
        backups = [backup for backup in backups if backup not in damaged]
        history, end = own_history()
        usable = [backup for backup in backups if history.holds(backup)]
        first = next((backup for backup in reversed(usable) if backup.ended_at < time.time() - NOTICE_SECONDS), usable[0] if usable else None)
        start = first.start if first else end
        # A file that is sent between these two looks must be in one of them.
        queued = set(waiting())
        present = queued | folder.log(start).keys()
        needed = [history_name(timeline) for timeline, _ in history.forks if timeline > 1] + history.names(start, end)
        lost = [name for name in needed if name not in present and not queue(name) and SEGMENT.fullmatch(name)]
        is_whole = usable and all(history.number_of(name) < usable[-1].start // history.segment_bytes for name in lost)
        return Survey(began, history.timeline, backups, damaged, usable[-1] if is_whole else None, lost)

    @property
    def lacks_files(self) -> bool:
        """Whether a backup of the changes would build on files that are gone."""
        newest_full = max((backup.began_at for backup in self.backups if backup.is_full), default=0)
        return any(backup.began_at > newest_full for backup in self.damaged)


def queue(name: str) -> bool:
    """Has PostgreSQL send a file again. Returns false if this instance lacks it."""
    if (LOG / name).exists():
        (MARKS / f"{name}.ready").touch()
        (MARKS / f"{name}.done").unlink(missing_ok=True)
    # A checkpoint may have taken it meanwhile.
    return (LOG / name).exists()


class Archivist:
    """One exists for each turn of an instance as the primary."""

    def __init__(self, beats: pulse.Pulse) -> None:
        self.pulse = beats
        self.survey: Survey | None = None
        self.survey_due = 0.0
        self.backed_up_at = float("-inf")
        self.is_superseded = self.is_overridden = False
        self.restorable_since: int | None = None
        self.gaps: list[tuple[int, int]] = []
        self.restorable_until: float | None = None
        # The lasting failures by their subject, each with the time since which it lasts.
        self.failures: dict[str, tuple[str, float]] = {}
        # A loss that people must hear of, and the time until which it is told.
        self.notice = ("", 0.0)

    @property
    def fault(self) -> str | None:
        """The subjects are in the order of their names, which puts the bucket's own words first."""
        lasting = [text for _, (text, since) in sorted(self.failures.items()) if time.monotonic() - since > PATIENCE_SECONDS]
        return next(iter(lasting), self.notice[0] if time.monotonic() < self.notice[1] else None)

    def note(self, subject: str, failure: object) -> None:
        if not failure:
            self.failures.pop(subject, None)
        else:
            self.failures[subject] = str(failure), self.failures.get(subject, ("", time.monotonic()))[1]

    def tell(self, loss: str, seconds: float) -> None:
        if loss != self.notice[0]:
            print(f"ERROR: archive: {loss}")
        self.notice = loss, time.monotonic() + seconds

    def keep_log(self) -> None:
        try:
            if time.monotonic() >= self.survey_due:
                self.look()
                self.note("archive", None)
        except Exception as error:
            self.survey_due = 0
            self.note("archive", error)
            raise
        finally:
            # Before the first survey, the slot may hold files that are not queued yet.
            if self.survey:
                self.follow(self.survey)

    def look(self) -> None:
        self.survey_due = time.monotonic() + SURVEY_SECONDS
        own = archive.Folder.own()
        # With a new recovery key, the cluster's bucket has new passwords.
        archive.password.cache_clear()
        archive.configure(own)
        former, found = self.survey, Survey.take()
        self.survey = found
        lives = archive.lives_of(own.assembly)
        later = [life for life in lives if life > own.life]
        self.restorable_since, self.gaps = reach(self.first_moments(own, lives, found.backups))
        self.is_superseded = bool(later)
        if found.lacks_files or (former and set(found.damaged) - set(former.damaged)):
            first = f"nothing before {shown(found.backups[0].ended_at)}" if found.backups else "nothing before the next one"
            self.tell(f"the base backup of {shown(found.damaged[-1].ended_at)} has lost files in the bucket; {first} can be restored", NOTICE_SECONDS)
        elif former and former.backups and not found.backups:
            self.tell("its base backups have vanished from the bucket, so no earlier moment can be restored; the archive begins anew", NOTICE_SECONDS)
        elif later:
            self.tell(f"a restore of this name now takes another database; this one is restore-from={own.assembly}/{own.life}", 2 * SURVEY_SECONDS)
        elif found.lost:
            again = f"the base backup of {shown(found.base.ended_at)}" if found.base else "the next base backup"
            loss = f"it lacks {len(found.lost)} files of the log, the first of which is {found.lost[0]}"
            self.tell(f"{loss}; no moment from there up to {again} can be restored", SURVEY_SECONDS + 60)
        # PostgreSQL looks for queued files only after a switch, or once a minute.
        if waiting():
            pulse.switch_log()

    @staticmethod
    def first_moments(own: archive.Folder, lives: list[str], backups: list[Backup]) -> dict[str, int | None]:
        """The first moment that each recent life can restore; None for one without a backup that opens."""
        found: dict[str, list[Backup]] = {own.life: backups}
        for life in [each for each in lives if each < own.life][-REPORTED_LIVES:]:
            found[life] = []
            with suppress(archive.ArchiveError):
                found[life] = archive.Folder(own.assembly, life).backups()
        return {life: kept[0].ended_at + 1 if kept else None for life, kept in found.items()}

    def follow(self, survey: Survey) -> None:
        """Moves the restorable time and the slot up to the first segment that is not sent yet."""
        history, end = own_history()
        sent = min([end // history.segment_bytes, *map(history.number_of, waiting())]) * history.segment_bytes
        with closing(connect()) as connection, connection.cursor() as sql:
            sql.execute("SELECT current_setting('archive_command') = %s AND current_setting('archive_library') = ''", [ARCHIVE_COMMAND])
            is_ours = sql.fetchone()[0] and not self.is_overridden
            self.note("settings", not is_ours and "ALTER SYSTEM has changed how the log is archived; reset that, and restart the database")
            # PostgreSQL has marked files as sent that went elsewhere, so only the next turn's survey can be trusted.
            self.is_overridden = not is_ours
            if is_ours:
                move_slot(sql, sent)
            sql.execute("SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver")
            is_failing = bool(sql.fetchone()[0] and waiting())
        self.note("log", is_failing and "the log cannot be sent to the bucket, and piles up on the disk")
        if is_failing:
            # A survey gets the bucket's own words.
            self.survey_due = min(self.survey_due, time.monotonic() + 20)
        moment = self.pulse.last_before(sent)
        if not survey.base or self.is_superseded:
            self.restorable_until = None
        elif is_ours and moment and int(moment) > survey.base.ended_at:
            self.restorable_until = moment

    def keep_backups(self) -> None:
        survey = self.survey
        if not survey or "archive" in self.failures:
            return
        if survey.began < self.backed_up_at:
            self.survey_due = 0
        elif kind := "full" if survey.lacks_files else kind_due(survey.backups, survey.timeline, survey.base is not None, time.time()):
            try:
                archive.Folder.own().run("backup", f"--type={kind}")
            except archive.ArchiveError as error:
                self.note("backup", f"a base backup fails: {error}")
                raise
            print(f"archive: a backup of the type {kind} is done")
            self.backed_up_at = time.monotonic()
            # The first moment that it can restore needs a later commit in the archive.
            self.pulse.switched_at = float("-inf")
        else:
            self.note("backup", None)


def move_slot(sql: Cursor, to: int) -> None:
    """Patroni makes the slot again if it is dropped. It does not do so for one that has passed its limit on the primary."""
    own = {"slot": SLOT, "to": position_text(to)}
    slots = "FROM pg_replication_slots WHERE slot_name = %(slot)s AND"
    sql.execute(f"SELECT pg_drop_replication_slot(slot_name) {slots} wal_status = 'lost'", own)
    sql.execute(f"SELECT pg_replication_slot_advance(slot_name, %(to)s) {slots} restart_lsn < %(to)s::pg_lsn", own)
