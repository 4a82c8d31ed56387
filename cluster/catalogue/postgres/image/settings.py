"""Turns the instance's variables into the configuration of Patroni."""

import os
import re
import shlex
import subprocess
import sys
import time
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

VOLUME = Path("/var/lib/postgresql/volume")
DATA = VOLUME / "data"
# It exists from the start of a restore until its end.
RESTORING = VOLUME / "restoring"
PRIVATE = Path("/run/database")
SOCKETS = "/var/run/postgresql"
ARCHIVE_CONFIGURATION = Path("/etc/pgbackrest/pgbackrest.conf")
# pgBackRest makes no backup unless the command has its name.
PUSH_SCRIPT = PRIVATE / "pgbackrest-push.sh"
ARCHIVE_COMMAND = f"sh {PUSH_SCRIPT} %p"
# The official image's, so that an application sorts here as it does there.
LOCALE = "en_US.utf8"
# Its members may come to any database that grants it: the clients of the database's own organisation.
NEIGHBOURS = "megam.neighbours"
# Patroni takes these only from the store, because all instances must agree on them.
SHARED_SETTINGS = {
    "max_connections": "100", "max_locks_per_transaction": "64", "max_worker_processes": "8", "max_prepared_transactions": "0",
    "max_wal_senders": "10", "max_replication_slots": "10", "wal_level": "replica", "track_commit_timestamp": "off",
    "wal_keep_size": "128MB",
}  # fmt: skip


class InputError(Exception):
    """An input cannot work. The text names it and the fix."""


def variable(name: str) -> str:
    return os.environ.get(name, "")


def is_trial() -> bool:
    return bool(variable("MEGAM_TRIAL"))


def trial_source() -> str:
    """The assembly from whose archive a trial copy is founded; empty if it begins without data, and outside a trial."""
    return variable("TRIAL_FROM") if is_trial() else ""


def current_variables() -> dict[str, str]:
    """The variables that the engine keeps up to date while the instance runs."""
    lines = Path(variable("MEGAM_BINDINGS")).read_text().split("\n")
    return dict(line.split("=", 1) for line in lines if line)


def shown(seconds: float) -> str:
    """A time since 1970 in the form that restore-to takes."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def replace_file(file: Path, text: str) -> None:
    """Neither a reader nor a crash finds half of it."""
    draft = file.with_name(f"{file.name}.{os.getpid()}")
    with open(draft, "w") as new:
        new.write(text)
        new.flush()
        os.fsync(new.fileno())
    draft.rename(file)


def has_data() -> bool:
    """A copy and a restore write this file last."""
    return (DATA / "global/pg_control").exists()


def system_identifier() -> int:
    return int.from_bytes((DATA / "global/pg_control").read_bytes()[:8], sys.byteorder)


@cache
def segment_bytes() -> int:
    """The size of the log's files, which is fixed when a database is founded."""
    fields = subprocess.check_output(["pg_controldata", DATA], text=True, env=os.environ | {"LC_ALL": "C"})
    return int(re.findall(r"Bytes per WAL segment: +(\d+)", fields)[0])


def has_locale() -> bool:
    """An image that somebody has changed may lack it."""
    return LOCALE in subprocess.check_output(["locale", "-a"], text=True).split()


def member_name() -> str:
    """Names the data, and not the instance. An instance that is rebuilt elsewhere must not pass for the replica that it was."""
    file = VOLUME / "member"
    if not file.exists():
        replace_file(file, f"postgres-{variable('MEGAM_INDEX')}-{variable('MEGAM_FENCING_TOKEN')}")
    return file.read_text()


def own_settings() -> dict[str, str]:
    try:
        return {name.lower(): value for name, value in (word.split("=", 1) for word in shlex.split(variable("SETTINGS")))}
    except ValueError:
        raise InputError("settings: write NAME=VALUE with spaces between them, and quotes around a value with spaces") from None


def shared_settings() -> dict[str, str]:
    return {name: own_settings().get(name, usual) for name, usual in SHARED_SETTINGS.items()}


def published_address(port: str) -> str:
    """The instances call each other at their nodes, which needs neither names nor the store."""
    host = variable("MEGAM_NODE_ADDRESS")
    return f"{f'[{host}]' if ':' in host else host}:{variable(f'MEGAM_NODE_PORT_{port}')}"


def store() -> dict[str, Any]:
    urls = [urlsplit(url) for url in variable("MEGAM_ENDPOINTS").split(",") if url]
    if not urls:
        raise InputError("the container cannot reach the store; the first lines of this log say why")
    files = {"cacert": "ETCDCTL_CACERT", "cert": "ETCDCTL_CERT", "key": "ETCDCTL_KEY"}
    place = {"hosts": [url.netloc for url in urls], "protocol": urls[0].scheme}
    return place | {key: variable(name) for key, name in files.items() if variable(name)}


def patroni(has_archive: bool) -> dict[str, Any]:
    parameters = {
        "unix_socket_directories": SOCKETS,
        # A replica that stays away must not fill the primary's disk. Its keeper has it copied anew instead.
        "max_slot_wal_keep_size": "4GB",
        # Commits wait for a synchronous replica whose disk has stalled until this time ends its connection. Patroni then chooses the other one.
        "wal_sender_timeout": "15s",
        # With `on` from the start, adding an archive needs no second restart.
        "archive_mode": "on",
        "archive_command": ARCHIVE_COMMAND if has_archive else "true",
        # The keeper switches the log each minute. This holds while it cannot.
        "archive_timeout": "4min" if has_archive else "0",
        "ssl": "on",
        "ssl_cert_file": str(PRIVATE / "server.crt"),
        "ssl_key_file": str(PRIVATE / "server.key"),
    }
    bootstrap: dict[str, Any] = {
        "method": "found",
        "found": {"command": "database found", "no_params": True},
        "dcs": {
            # These are the shortest times that Patroni allows for the lock.
            "ttl": 20, "loop_wait": 2, "retry_timeout": 9,
            "failsafe_mode": True, "synchronous_mode": True,
            "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": shared_settings()},
        },
    }  # fmt: skip
    return {
        "namespace": variable("MEGAM_PREFIX"),
        "scope": "patroni",
        "name": member_name(),
        "etcd3": store(),
        "watchdog": {"mode": "off"},
        "log": {"deduplicate_heartbeat_logs": True, "format": "%(levelname)s: %(message)s"},
        "restapi": {
            "listen": "0.0.0.0:8008",
            # With a full queue, a stalled Patroni would look like a lost machine.
            "request_queue_size": 1024,
            "connect_address": published_address("API"),
            "authentication": {"username": "patroni", "password": variable("API_PASSWORD")},
        },
        "bootstrap": bootstrap,
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": published_address("SQL"),
            "data_dir": str(DATA),
            "pgpass": str(PRIVATE / "pgpass"),
            "use_unix_socket": True,
            "use_unix_socket_repl": True,
            # A former primary whose rewind fails holds nothing that was acknowledged and is not on the new one.
            "remove_data_directory_on_rewind_failure": True,
            "basebackup": {"checkpoint": "fast"},
            "bin_name": {"pg_basebackup": "/opt/database/patient_basebackup.py"},
            "authentication": {
                "superuser": {"username": "postgres", "password": variable("SUPERUSER_PASSWORD")},
                "replication": {"username": "replicator", "password": variable("REPLICATION_PASSWORD")},
            },
            "pg_hba": [
                "local all all trust",
                "local replication all trust",
                "host replication replicator all scram-sha-256",
                "host all postgres all scram-sha-256",
                "host sameuser,postgres all all scram-sha-256",
                f"host all +{NEIGHBOURS} all scram-sha-256",
            ],
            "parameters": parameters | {name: value for name, value in own_settings().items() if name not in SHARED_SETTINGS},
        },
    }
