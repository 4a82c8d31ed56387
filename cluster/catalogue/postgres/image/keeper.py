"""Works beside Patroni. On the primary it keeps the mode of replication, the clients and the archive as they should be."""

import base64
import json
import threading
import time
import urllib.request
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import archive
import clients
import psycopg2
from psycopg2.extensions import connection as Connection
from psycopg2.extras import PhysicalReplicationConnection
from settings import RESTORING, SOCKETS, current_variables, variable

# `check-archive` runs elsewhere, and reads the time of the last good look at the archive from this file of the primary.
ARCHIVE_NOTE = Path("/tmp/archive-checked")
# A replica that has got nothing from a primary for this long lacks a part of the log that the primary no longer has.
STUCK_SECONDS = 180


def ask_patroni(method: str, path: str, body: Any = None, timeout: float = 10) -> str:
    login = base64.b64encode(f"patroni:{variable('API_PASSWORD')}".encode()).decode()
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:8008{path}", data, {"Authorization": f"Basic {login}"}, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=timeout) as answer:
        return answer.read().decode()


def role() -> dict[str, Any] | None:
    """Patroni's status if this instance is the primary and takes writes."""
    try:
        status = json.loads(ask_patroni("GET", "/primary"))
    except OSError:
        return None
    return status if (status.get("role"), status.get("state")) == ("primary", "running") else None


def connect() -> Connection:
    # A failed statement would put a password into the log.
    connection = psycopg2.connect(host=SOCKETS, user="postgres", options="-c log_min_error_statement=panic -c log_statement=none")
    connection.autocommit = True
    return connection


def repeat(subject: str, work: Callable[[], float]) -> None:
    """Calls `work` for ever, with the pause that it returns. A failure that lasts is logged once."""
    last = ""
    while True:
        try:
            pause, last = work(), ""
        except Exception as error:
            if str(error) != last:
                print(f"ERROR: {subject}: {error}")
            pause, last = 5, str(error)
        time.sleep(pause)


class Keeper:
    def __init__(self) -> None:
        # The passwords that this run has set since it became the primary.
        self.ready: dict[str, str] = {}
        self.refusals: dict[str, str] = {}
        self.settled_count: int | None = None
        self.settled_clients: dict[str, str] | None = None
        self.archive_due = 0.0
        # The position of a replica that does not stream, and since when it is there.
        self.stuck: tuple[int | None, float] | None = None

    def run(self) -> None:
        if archive.is_wanted():
            ARCHIVE_NOTE.write_text("0")
            threading.Thread(target=repeat, args=("archive", self.keep_archive), daemon=True).start()
        threading.Thread(target=repeat, args=("sessions", self.end_sessions), daemon=True).start()
        threading.Thread(target=repeat, args=("replica", self.keep_replica), daemon=True).start()
        repeat("clients", self.keep_primary)

    def keep_primary(self) -> float:
        status, variables = role(), current_variables()
        if not status:
            self.ready, self.settled_count, self.settled_clients = {}, None, None
        else:
            RESTORING.unlink(missing_ok=True)
            is_settled = self.keep_replication(int(variables["MEGAM_COUNT"]), status)
            self.keep_clients(json.loads(variables.get("MEGAM_CLIENTS", "{}")), admits=is_settled)
        self.write_output("CLIENTS", ",".join(sorted(self.ready)))
        return 1

    def keep_replication(self, count: int, status: dict[str, Any]) -> bool:
        """Returns whether the mode suits the number of instances. Until then no new client gets the database."""
        if count == self.settled_count:
            return True
        present = json.loads(ask_patroni("GET", "/config"))
        # A single instance that gets replicas takes writes while the first one is copied.
        has_replica = any(each.get("sync_state") == "sync" for each in status.get("replication", []))
        is_strict = count > 1 and (has_replica or present.get("synchronous_mode_strict", False))
        ask_patroni("PATCH", "/config", {"synchronous_mode_strict": is_strict})
        if is_strict == (count > 1):
            self.settled_count = count
        return self.settled_count == count

    def keep_clients(self, wanted: dict[str, str], admits: bool) -> None:
        if wanted == self.settled_clients:
            return
        with closing(connect()) as connection, connection.cursor() as sql:
            clients.shut_out(sql, set(wanted))
            self.ready = {name: password for name, password in self.ready.items() if wanted.get(name) == password}
            for name in sorted(wanted.keys() - self.ready.keys()) if admits else []:
                try:
                    clients.set_up(sql, name, wanted[name])
                    self.ready[name] = wanted[name]
                except (RuntimeError, psycopg2.ProgrammingError) as error:
                    # A client whose name is taken must not keep the others out.
                    if self.refusals.get(name) != str(error):
                        print(f"ERROR: clients: {error}")
                    self.refusals[name] = str(error)
        self.settled_clients = wanted if wanted == self.ready else None

    def keep_replica(self) -> float:
        """Has a replica copied anew that cannot catch up. That deletes its files, so a primary must have let it in first."""
        try:
            status = json.loads(ask_patroni("GET", "/replica"))
        except OSError:
            status = {"replication_state": "streaming"}
        if status.get("replication_state") == "streaming" or status.get("cluster_unlocked"):
            self.stuck = None
            return 10
        position = status["xlog"].get("replayed_location")
        if not self.stuck or self.stuck[0] != position:
            self.stuck = position, time.monotonic()
        if time.monotonic() - self.stuck[1] > STUCK_SECONDS:
            self.stuck = None
            [leader] = [each for each in json.loads(ask_patroni("GET", "/cluster"))["members"] if each["role"] == "leader"]
            login = {"user": "replicator", "password": variable("REPLICATION_PASSWORD"), "connect_timeout": 10}
            psycopg2.connect(host=leader["host"], port=leader["port"], connection_factory=PhysicalReplicationConnection, **login).close()
            print("replica: it cannot catch up with the primary, and is copied anew")
            ask_patroni("POST", "/reinitialize", {})
        return 10

    def end_sessions(self) -> float:
        try:
            ask_patroni("GET", "/health")
        except OSError:
            return 5
        with closing(connect()) as connection, connection.cursor() as sql:
            clients.end_former_sessions(sql)
        return 10

    def keep_archive(self) -> float:
        if not (status := role()):
            self.archive_due = 0
        elif time.monotonic() >= self.archive_due:
            archive.back_up_if_due(status["timeline"])
            ARCHIVE_NOTE.write_text(str(int(time.time())))
            self.archive_due = time.monotonic() + 600
        return 2

    @staticmethod
    def write_output(name: str, value: str) -> None:
        file, line = Path(variable("MEGAM_OUTPUTS")), f"{name}={value}\n" if value else ""
        if (file.read_text() if file.exists() else "") != line:
            file.with_suffix(".new").write_text(line)
            file.with_suffix(".new").rename(file)
