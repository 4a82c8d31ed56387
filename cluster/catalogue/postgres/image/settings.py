"""Turns the instance's variables into the configuration of Patroni."""

import hashlib
import os
import shlex
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

VOLUME = Path("/var/lib/postgresql/volume")
DATA = VOLUME / "data"
# It exists from the start of a restore until its end.
RESTORING = VOLUME / "restoring"
PRIVATE = Path("/run/database")
SOCKETS = "/var/run/postgresql"
# Patroni takes these only from the store, because all instances must agree on them.
SHARED_SETTINGS = {
    "max_connections": "100", "max_locks_per_transaction": "64", "max_worker_processes": "8", "max_prepared_transactions": "0",
    "max_wal_senders": "10", "max_replication_slots": "10", "wal_level": "replica", "track_commit_timestamp": "off",
}  # fmt: skip


class InputError(Exception):
    """An input cannot work. The text names it and the fix."""


def variable(name: str) -> str:
    return os.environ.get(name, "")


def current_variables() -> dict[str, str]:
    """The variables that the engine keeps up to date while the instance runs."""
    lines = Path(variable("MEGAM_BINDINGS")).read_text().split("\n")
    return dict(line.split("=", 1) for line in lines if line)


def member_name() -> str:
    """Names the data, and not the instance. An instance that is rebuilt elsewhere must not pass for the replica that it was."""
    file = VOLUME / "member"
    if not file.exists():
        with open(VOLUME / "member.new", "w") as new:
            new.write(f"postgres-{variable('MEGAM_INDEX')}-{variable('MEGAM_FENCING_TOKEN')}")
            new.flush()
            os.fsync(new.fileno())
        (VOLUME / "member.new").rename(file)
    return file.read_text()


def require_same_passwords() -> None:
    """With another password, a replica would look healthy and get nothing. Failing here has the update rolled back."""
    file, digest = VOLUME / "passwords", hashlib.sha256(f"{variable('SUPERUSER_PASSWORD')} {variable('REPLICATION_PASSWORD')}".encode()).hexdigest()
    if not (DATA.exists() and file.exists() and file.read_text()):
        file.write_text(digest)
    elif file.read_text() != digest:
        raise InputError("superuser-password and replication-password cannot change after the first start; give the former values")


def own_settings() -> dict[str, str]:
    try:
        return dict(word.split("=", 1) for word in shlex.split(variable("SETTINGS")))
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
        # With `on` from the start, adding an archive needs no second restart.
        "archive_mode": "on",
        "archive_command": "pgbackrest archive-push %p" if has_archive else "true",
        "archive_timeout": "60s" if has_archive else "0",
    }
    bootstrap: dict[str, Any] = {
        "initdb": ["data-checksums", {"encoding": "UTF8"}, {"locale-provider": "builtin"}, {"locale": "C.UTF-8"}],
        "dcs": {
            # These are the shortest times that Patroni allows for the lock.
            "ttl": 20, "loop_wait": 2, "retry_timeout": 9,
            "failsafe_mode": True, "synchronous_mode": True,
            "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": shared_settings()},
        },
    }  # fmt: skip
    if variable("RESTORE_FROM"):
        restore = {"command": "database restore", "no_params": True, "keep_existing_recovery_conf": True}
        bootstrap |= {"method": "archive", "archive": restore}
    return {
        "namespace": variable("MEGAM_PREFIX"),
        "scope": "patroni",
        "name": member_name(),
        "etcd3": store(),
        "watchdog": {"mode": "off"},
        "log": {"deduplicate_heartbeat_logs": True, "format": "%(levelname)s: %(message)s"},
        "restapi": {
            "listen": "0.0.0.0:8008",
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
            "authentication": {
                "superuser": {"username": "postgres", "password": variable("SUPERUSER_PASSWORD")},
                "replication": {"username": "replicator", "password": variable("REPLICATION_PASSWORD")},
            },
            "pg_hba": [
                "local all all trust",
                "local replication all trust",
                "host replication replicator all scram-sha-256",
                "host all postgres all scram-sha-256",
                "host sameuser all all scram-sha-256",
            ],
            "parameters": parameters | {name: value for name, value in own_settings().items() if name not in SHARED_SETTINGS},
        },
    }
