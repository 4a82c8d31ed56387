"""Works beside Patroni. It keeps the replication, the settings, the clients and the archive as they should be, and reports to the cluster."""

import json
import threading
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import archive
import clients
import disk
import in_place
import lock
import login_check
import psycopg2
import store
from archivist import SLOT, Archivist
from local import Status, ask_patroni, connect, primary_status, status
from psycopg2.extras import PhysicalReplicationConnection
from pulse import Pulse
from replica import Progress
from settings import RESTORING, current_variables, has_data, replace_file, shared_settings, variable

# An election is over sooner.
LEADERLESS_SECONDS = 60
SLOW_COMMIT_SECONDS = 2


def repeat(subject: str, work: Callable[[], object], pause: float) -> None:
    """Calls `work` for ever. A failure that lasts is logged once."""
    last = ""
    while True:
        try:
            work()
            last = ""
        except Exception as error:
            if str(error) != last:
                print(f"ERROR: {subject}: {error}")
            last = str(error)
        time.sleep(max(pause, 5) if last else pause)


class Turn:
    """One turn of this instance as the primary."""

    def __init__(self, said: Status) -> None:
        self.status = said
        self.pulse = Pulse(switches=archive.is_wanted())
        self.archivist = Archivist(self.pulse) if archive.is_wanted() else None
        # The passwords that this turn has set.
        self.ready: dict[str, str] = {}
        self.refusals: dict[str, str] = {}
        self.unchecked: set[str] = set()
        self.settled_count: int | None = None
        self.settled_clients: dict[str, str] | None = None
        self.has_finished_restore = False

    @property
    def has_successor(self) -> bool:
        """Whether a replica is synchronous, and so could take over."""
        return any(each.get("sync_state") == "sync" for each in self.status.get("replication", []))

    def watch_disk(self) -> None:
        """A commit also hangs while it waits for a replica, so the disk is tried by itself.

        A replica takes the lock by a write to the store. While that hangs too, as on shared storage, ending the primary helps nobody.
        """
        since = self.pulse.waits_since
        if since is None or time.monotonic() - since < SLOW_COMMIT_SECONDS or not self.has_successor or self.status.get("pause"):
            return
        if store.takes_writes() and disk.is_stalled() and store.takes_writes() and self.pulse.waits_since == since and self.has_successor:
            disk.end_instance()

    def finish_restore(self) -> None:
        if not self.has_finished_restore:
            in_place.finish()
            self.has_finished_restore = True

    def keep(self) -> None:
        variables = current_variables()
        is_settled = self.keep_replication(int(variables["MEGAM_COUNT"]))
        with closing(connect()) as connection, connection.cursor() as sql:
            clients.close_databases(sql)
            self.keep_login_checks(sql)
            self.keep_clients(sql, json.loads(variables.get("MEGAM_CLIENTS", "{}")), admits=is_settled)

    def keep_login_checks(self, sql: clients.Cursor) -> None:
        for name, takes_connections in login_check.lacking(sql).items():
            try:
                login_check.install(sql, name, takes_connections)
            except psycopg2.Error as error:
                # One database must not keep the clients out of the others.
                if name not in self.unchecked:
                    print(f"ERROR: clients: the database {name} has no login check yet: {error}")
                self.unchecked.add(name)

    def keep_replication(self, count: int) -> bool:
        """Returns whether the mode suits the number of instances. Until then no new client gets the database."""
        if count == self.settled_count:
            return True
        present = json.loads(ask_patroni("GET", "/config"))
        # A single instance that gets replicas takes writes while the first one is copied.
        is_strict = count > 1 and (self.has_successor or present.get("synchronous_mode_strict", False))
        slots = {SLOT: {"type": "physical"}} if archive.is_wanted() else None
        ask_patroni("PATCH", "/config", {"synchronous_mode_strict": is_strict, "slots": slots})
        if is_strict == (count > 1):
            self.settled_count = count
        return self.settled_count == count

    def keep_clients(self, sql: clients.Cursor, wanted: dict[str, str], admits: bool) -> None:
        if wanted == self.settled_clients:
            return
        clients.shut_out(sql, set(wanted))
        clients.trust_postgis(not any(map(clients.is_guest, wanted)))
        self.ready = {name: password for name, password in self.ready.items() if wanted.get(name) == password}
        for name in sorted(wanted.keys() - self.ready.keys()) if admits else []:
            try:
                clients.set_up(sql, name, wanted[name])
                self.ready = self.ready | {name: wanted[name]}
            except (RuntimeError, psycopg2.ProgrammingError) as error:
                # A client whose name is taken must not keep the others out.
                if self.refusals.get(name) != str(error):
                    print(f"ERROR: clients: {error}")
                self.refusals[name] = str(error)
        self.settled_clients = wanted if wanted == self.ready else None


class Keeper:
    def __init__(self) -> None:
        self.turn: Turn | None = None
        self.progress = Progress()
        self.led_at = time.monotonic()
        self.restart_due = 0.0
        self.is_successor = False
        self.configured: archive.Folder | None = None

    def run(self) -> None:
        """Each duty has a thread, since a commit or the bucket may hang."""
        duties: dict[str, tuple[Callable[[], object], float]] = {
            "clients": (lambda: self.as_primary(Turn.keep), 1),
            "writes": (lambda: self.as_primary(lambda turn: turn.pulse.beat()), 10),
            "disk": (lambda: self.as_primary(Turn.watch_disk), 1),
            "restore": (lambda: self.as_primary(Turn.finish_restore), 1),
            "archive: its settings": (self.configure_archive, 1),
            "archive": (lambda: self.as_archivist(Archivist.keep_log), 3),
            "archive: a base backup": (lambda: self.as_archivist(Archivist.keep_backups), 2),
            "failover": (self.watch_primary, 1),
            "instance": (self.keep_instance, 5),
        }
        for subject, (work, pause) in duties.items():
            threading.Thread(target=repeat, args=(subject, work, pause), daemon=True).start()
        repeat("report", self.observe, 1)

    def as_primary(self, work: Callable[[Turn], None]) -> None:
        if turn := self.turn:
            work(turn)

    def as_archivist(self, work: Callable[[Archivist], None]) -> None:
        if (turn := self.turn) and turn.archivist:
            work(turn.archivist)

    def configure_archive(self) -> None:
        """A replica knows its life only when it has its data."""
        if archive.is_wanted() and has_data() and not RESTORING.exists() and self.configured != (own := archive.Folder.own()):
            archive.configure(own)
            self.configured = own

    def observe(self) -> None:
        said = primary_status()
        if said:
            RESTORING.unlink(missing_ok=True)
        if said and self.turn and said.get("timeline") == self.turn.status.get("timeline"):
            self.turn.status = said
        elif said or not self.is_only_slow():
            self.turn = Turn(said) if said else None
        self.report()

    def is_only_slow(self) -> bool:
        """A busy primary may miss a check. Its turn, with all that it knows of the archive, ends only with its role."""
        return self.turn is not None and status().get("role", "primary") == "primary"

    def report(self) -> None:
        turn = self.turn
        archivist = turn and turn.archivist
        until = archivist and archivist.restorable_until
        is_leaderless = not turn and time.monotonic() - self.led_at > LEADERLESS_SECONDS
        no_primary = "no instance is the primary, and this one may lack the last commits; bring the others back, or see docs/guides/postgres.md"
        write_outputs({
            "CLIENTS": turn and ",".join(sorted(turn.ready)),
            "MEGAM_RESTORABLE_SINCE": until and archivist and archivist.restorable_since,
            "MEGAM_RESTORABLE_GAPS": until and archivist and " ".join(f"{first}-{last}" for first, last in archivist.gaps),
            "MEGAM_RESTORABLE_UNTIL": archive.is_wanted() and (str(int(until)) if until else "unknown"),
            "MEGAM_BACKUP_FAULT": archivist and (archivist.fault or "")[:400],
            "MEGAM_FAULT": no_primary if is_leaderless else turn and turn.pulse.fault,
        })  # fmt: skip

    def watch_primary(self) -> None:
        if self.turn or not self.is_successor:
            return
        with closing(connect()) as connection, connection.cursor() as sql:
            sql.execute("SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming' AND last_msg_receipt_time > now() - interval '4 s'")
            is_heard = sql.fetchone()[0]
        if not is_heard:
            lock.free_if_abandoned()

    def keep_instance(self) -> None:
        said = status()
        if "state" in said and not said.get("cluster_unlocked"):
            self.is_successor = bool(said.get("sync_standby")) and not said.get("pause")
        if not said.get("cluster_unlocked") or RESTORING.exists() or not has_data():
            self.led_at = time.monotonic()
        if self.progress.is_hopeless(said, time.monotonic()):
            copy_anew()
        elif said.get("state") == "running":
            with closing(connect()) as connection, connection.cursor() as sql:
                clients.end_former_sessions(sql)
            self.apply_lower_limits(said)

    def apply_lower_limits(self, said: Status) -> None:
        """A replica cannot run with a lower limit than its primary. So an update leaves all with the old one, until the primary restarts."""
        wanted = shared_settings()
        if not wanted.keys() & said.get("pending_restart_reason", {}).keys() or time.monotonic() < self.restart_due:
            return
        published = json.loads(ask_patroni("GET", "/config"))["postgresql"]["parameters"]
        # An instance of the former revision is about to be replaced anyway.
        if any(str(published.get(name)).lower() not in spellings(value) for name, value in wanted.items()):
            return
        primary = leader()
        if said["role"] == "primary" or (primary and not wanted.keys() & primary.get("pending_restart_reason", {}).keys()):
            print(f"settings: PostgreSQL restarts for {', '.join(said['pending_restart_reason'])}")
            self.restart_due = time.monotonic() + 60
            ask_patroni("POST", "/restart", {"restart_pending": True}, timeout=600)


def spellings(value: str) -> tuple[str, ...]:
    """patronictl reads values as YAML, so `on` is stored as true."""
    return next((words for words in (("on", "true", "yes"), ("off", "false", "no")) if value.lower() in words), (value.lower(),))


def leader() -> Status | None:
    return next((each for each in json.loads(ask_patroni("GET", "/cluster"))["members"] if each["role"] == "leader"), None)


def copy_anew() -> None:
    """That deletes the replica's files, so a primary must have let it in first."""
    if primary := leader():
        login = {"user": "replicator", "password": variable("REPLICATION_PASSWORD"), "connect_timeout": 10}
        psycopg2.connect(host=primary["host"], port=primary["port"], connection_factory=PhysicalReplicationConnection, **login).close()
        print("replica: it cannot catch up with the primary, and is copied anew")
        ask_patroni("POST", "/reinitialize", {})


def write_outputs(values: dict[str, object]) -> None:
    file = Path(variable("MEGAM_OUTPUTS"))
    text = "".join(f"{name}={' '.join(str(value).split())}\n" for name, value in values.items() if value)
    if (file.read_text() if file.exists() else "") != text:
        replace_file(file, text)
