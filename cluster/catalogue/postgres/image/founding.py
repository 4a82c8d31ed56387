"""Makes the data directory of a new database: empty, or from an archive. Patroni calls it in one instance."""

import os
import shlex
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from datetime import UTC, datetime
from itertools import takewhile
from pathlib import Path

import archive
import in_place
import inputs
import lives
import psycopg2
import trial
from history import SEGMENT, Backup, History, history_name, newest_timeline
from psycopg2.extensions import connection as Connection
from pulse import idle_seconds
from settings import DATA, LOCALE, PRIVATE, RESTORING, VOLUME, InputError, has_locale, own_settings, replace_file, segment_bytes, shown, trial_source, variable

# PostgreSQL takes any status up to 125 for the end of the log, but only pgBackRest's 1 means that.
FETCH = """end=$(($(date +%s) + 300))
while [ "$(date +%s)" -lt $end ]; do
    pgbackrest archive-get --log-level-console=warn --archive-timeout=15 {option} "$1" "$2"
    case $? in 0) echo "$1" >>{fetched}; exit 0 ;; 1) exit 1 ;; esac
    echo "restore: the bucket does not give $1; trying again" >&2
    sleep 5
done
exit 126
"""
FETCHED = PRIVATE / "fetched"


def found() -> None:
    if trial_source():
        found_copy(trial_source())
        return
    name, order = variable("MEGAM_ASSEMBLY"), in_place.pending()
    source, names_life, chosen = (name if order else variable("RESTORE_FROM")).partition("/")
    if archive.is_wanted():
        archive.configure(None)
    elif order:
        raise InputError("restore: this database has no archive")
    archived = archive.lives_of(source) if source else []
    if source and not archived:
        raise InputError(f"restore-from: the bucket has no base backup in {archive.Folder(source, '').path}; check the name and archive-url")
    if names_life and chosen not in archived:
        raise InputError(f"restore-from: choose one of {', '.join(f'{source}/{each}' for each in archived)}")
    predecessors = archived if source == name else archive.lives_of(name) if archive.is_wanted() and archive.is_in_cluster() else []
    life = lives.Life.begin(datetime.now(UTC), follows=max(predecessors, default=None))
    if archive.is_wanted():
        inputs.check_archive(life)
    # The cluster has ended the former runs before an order, and only one database has its name there.
    if life.follows is not None and not order and not archive.is_in_cluster():
        require_quiet(archive.Folder(name, life.follows))
    if source:
        moment = inputs.restore_moment() if not order else None if order == in_place.LATEST else datetime.fromisoformat(order)
        chosen = chosen if names_life else lives.life_at(archived, moment)
        restore(archive.Folder(source, chosen), moment, is_in_place=bool(order), has_ended=not names_life and chosen != archived[-1])
        replace_file(DATA / lives.FILE, life.text)
    else:
        create(life)
    if archive.is_wanted():
        archive.configure(archive.Folder.own())


def found_copy(source: str) -> None:
    """Restores all that the original's archive has, and drops the other clients' data before Patroni opens a port."""
    kept = trial.kept_clients()
    if not archive.is_in_cluster():
        raise InputError(f"trial: this run has no data, and cannot read the archive of {source}")
    archive.configure(None)
    archived = archive.lives_of(source)
    if not archived:
        raise InputError(f"trial: the archive of {source} has no base backup")
    restore(archive.Folder(source, archived[-1]), None, is_in_place=False, has_ended=False)
    if kept is not None:
        with private_server({"max_logical_replication_workers": 0}) as server:
            if last_commit(server, DATA / "recovery.signal") is None:
                raise RuntimeError("trial: the restored database does not start, and the lines above say why")
            trial.drop_others(connect_privately, kept)
    replace_file(DATA / lives.FILE, lives.Life.begin(datetime.now(UTC)).text)
    # The next run has no archive. It may come before the keeper has seen a primary, and must not set this data aside.
    RESTORING.unlink()


def create(life: lives.Life) -> None:
    draft = VOLUME / "data.new"
    shutil.rmtree(draft, ignore_errors=True)
    locale = [f"--locale={LOCALE}"] if has_locale() else ["--locale-provider=builtin", "--locale=C.UTF-8"]
    # Each minute's switch of the log sends a whole segment to each replica, so it has the smallest size.
    # initdb would shrink the other three with it.
    log = ["--wal-segsize=1", "--set=max_wal_size=1GB", "--set=min_wal_size=80MB", "--set=wal_buffers=16MB"]
    subprocess.run(["initdb", "--data-checksums", "--encoding=UTF8", "--auth=trust", "--no-instructions", *log, *locale, draft], check=True)
    replace_file(draft / lives.FILE, life.text)
    draft.rename(DATA)


def require_quiet(former: archive.Folder) -> None:
    """A drill under a living database's name would take its place in every later restore."""
    start = max((backup.start for backup in former.backups()), default=0)
    before = former.log(start)
    # A database of release 0.4 has the usual size of segments.
    patience = idle_seconds(1 << 20 if former.life else 16 << 20) + 45
    seconds = min(patience, max((entry["time"] for entry in before.values()), default=0) + patience - time.time())
    if seconds > 0:
        print(f"restore: waiting {seconds:.0f} s, to see that the former {former.assembly} archives no more")
        time.sleep(seconds)
    if former.log(start).keys() - before.keys():
        raise InputError(f"restore-from: another {former.assembly} still writes to this archive; end it first, or launch under another name")


def restore(source: archive.Folder, moment: datetime | None, is_in_place: bool, has_ended: bool) -> None:
    """Fills the data directory with all that was committed before the moment, or with all that the archive has. Anything less fails.

    `has_ended` says that a later life has taken its place.
    """
    try:
        backups = source.backups()
    except archive.ArchiveError as error:
        raise InputError(f"archive-password: it does not open the archive of {source.assembly}: {error}") from None
    if damaged := source.damaged(backups):
        print(f"restore: passing over {len(damaged)} base backups that have lost files in the bucket")
        backups = [backup for backup in backups if backup not in damaged]
    early = [backup for backup in backups if not moment or backup.ended_at < int(moment.timestamp())]
    if not early:
        first = f"its first base backup has ended at {shown(backups[0].ended_at)}, so choose a later moment" if backups else "it has no whole base backup"
        raise InputError(f"restore-to: the archive of {source.assembly} does not reach back to then; {first}")
    # A former primary may have made the last one. Each further one makes the listing longer.
    choices = early[-3:]
    files = source.log(min(backup.start for backup in choices))
    timeline = newest_timeline(files)
    text = source.read(history_name(timeline)) if history_name(timeline) in files else ""
    # The size of a segment is known only with the backup's files, and its choice does not depend on that.
    backup = next(filter(History.read(timeline, text, 1).holds, reversed(choices)), None)
    if not backup:
        raise RuntimeError(f"restore: no recent base backup of {source.assembly} belongs to its timeline {timeline}; choose an earlier restore-to")

    RESTORING.touch()
    os.sync()
    DATA.mkdir(mode=0o700, exist_ok=True)
    print(f"restore: from the base backup of {shown(backup.ended_at)} in {source.path}")
    source.run("restore", f"--set={backup.label}", "--type=none", "--process-max=4")
    history = History.read(timeline, text, segment_bytes())
    needed = history.names(backup.start, max(history.end_of(files), backup.stop))
    whole = list(takewhile(files.__contains__, needed))
    ends_at = max((files[name]["time"] for name in whole), default=backup.ended_at)
    # An order has no word for a gap, so it names the gap's own time.
    consent = f"megam backups restore {source.assembly} --from {shown(ends_at)}" if is_in_place else f"restore-to={inputs.UP_TO_GAP}"
    gap = gap_advice(needed[len(whole)], ends_at, backups[backups.index(backup) + 1 :], consent) if whole != needed else None
    if gap and not moment and (is_in_place or not variable("RESTORE_TO")):
        raise RuntimeError(gap)
    if gap and is_in_place and moment and int(moment.timestamp()) == int(ends_at):
        moment = None
    reached = replay(source, timeline, moment)
    # PostgreSQL stops only at a commit after the moment, and a life that had ended by then has none.
    if reached is None and moment and has_ended and not gap and set(FETCHED.read_text().split()).issuperset(whole):
        reached = replay(source, timeline, None)
        reached = reached if reached is not None and reached <= moment.timestamp() else None
    fetched = set(filter(SEGMENT.fullmatch, FETCHED.read_text().split()))
    # In place of a missing file PostgreSQL takes a former primary's, which may have commits that were given up.
    has_strayed = any(history.name_of(history.number_of(name)) != name for name in fetched)
    if reached is None or (has_strayed if moment else not fetched.issuperset(whole)):
        goal = "restore-to" if moment else "the end of the archive"
        usual = f"restore: the replay has not reached {goal}, and the lines above say why; the archive's last file came at {shown(ends_at)}"
        raise RuntimeError(gap if gap and fetched.issuperset(whole) else usual)
    print(f"restore: done; the last commit in the data is of {shown(reached or backup.ended_at)}")


def gap_advice(missing: str, whole_until: float, later: list[Backup], consent: str) -> str:
    fact = f"restore: the archive lacks the file {missing} of the log, which follows {shown(whole_until)}"
    again = f", and moments after {shown(later[0].ended_at)} work again" if later else ""
    return f"{fact}; {consent} gives all before it{again}"


def replay(source: archive.Folder, timeline: int, moment: datetime | None) -> float | None:
    """Replays the log in a server that nobody can reach. Returns the time of the last commit, 0 if there was none, and None for a failure."""
    script = PRIVATE / "fetch.sh"
    script.write_text(FETCH.format(option=shlex.quote(f"--repo1-path={source.path}"), fetched=FETCHED))
    FETCHED.write_text("")
    recovery = {"restore_command": f"sh {script} %f %p", "recovery_target_timeline": timeline, "recovery_target_action": "promote"}
    recovery |= {"recovery_target_time": f"{moment:%Y-%m-%d %H:%M:%S.%f%z}"} if moment else {}
    (DATA / "recovery.signal").touch()
    with private_server(recovery, source.environment) as server:
        return last_commit(server, DATA / "recovery.signal")


@contextmanager
def private_server(further: dict[str, object], environment: dict[str, str] | None = None) -> Iterator[subprocess.Popen]:
    """Runs PostgreSQL on the data with only a socket of its own, and waits for its end."""
    configuration = PRIVATE / "replay.conf"
    configuration.touch()
    (PRIVATE / "replay.hba").write_text("local all postgres trust\n")
    parameters = {
        "data_directory": DATA, "hba_file": PRIVATE / "replay.hba", "ident_file": DATA / "pg_ident.conf", "listen_addresses": "",
        "unix_socket_directories": PRIVATE, "archive_mode": "off", "synchronous_standby_names": "", "ssl": "off",
        # Without readers, the replay does not depend on the limits that the source had.
        "hot_standby": "off", "max_prepared_transactions": own_settings().get("max_prepared_transactions", 1000),
    } | further  # fmt: skip
    words = [f"--{name}={value}" for name, value in parameters.items()]
    with subprocess.Popen(["postgres", f"--config-file={configuration}", *words], env=environment) as server:
        try:
            yield server
        finally:
            server.terminate()


def connect_privately(database: str) -> Connection:
    # The owner of a database chooses its settings and its triggers, and none of them may work for the superuser.
    options = "-c statement_timeout=0 -c transaction_timeout=0 -c default_transaction_read_only=off -c search_path=pg_catalog -c event_triggers=off"
    connection = psycopg2.connect(host=str(PRIVATE), user="postgres", dbname=database, options=options)
    connection.autocommit = True
    return connection


def last_commit(server: subprocess.Popen, signal: Path) -> float | None:
    while server.poll() is None:
        time.sleep(0.5)
        if signal.exists():
            continue
        with suppress(psycopg2.OperationalError), closing(psycopg2.connect(host=str(PRIVATE), user="postgres")) as connection:
            sql = connection.cursor()
            sql.execute("SELECT coalesce(extract(epoch FROM pg_last_xact_replay_timestamp()), 0)")
            return float(sql.fetchone()[0])
    return None
