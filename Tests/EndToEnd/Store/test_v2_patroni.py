"""Patroni, in its `etcd` mode, runs a real PostgreSQL pair on the v2 API."""

import json
import os
import signal
import subprocess
from collections.abc import Callable
from contextlib import suppress

import pytest
from harness import ROOT, Cluster, Processes, clean_environment, free_ports
from logins import QUICK_HASHES, enable_logins, password_of
from v2_client import V2
from waiting import wait_until

pytestmark = [pytest.mark.long("store"), pytest.mark.gulpd_only("etcd's v2 API has users of its own")]

POSTGRES = "/usr/lib/postgresql/15/bin"


class Database:
    """One Patroni with its PostgreSQL."""

    def __init__(self, name: str, cluster: Cluster, processes: Processes) -> None:
        self.name, self.data = name, processes.directory / name
        self.port, api = free_ports(2)
        address, rest = f"127.0.0.1:{self.port}", f"127.0.0.1:{api}"
        settings = {
            "scope": "shop", "name": name, "restapi": {"listen": rest, "connect_address": rest}, "watchdog": {"mode": "off"},
            "etcd": {"hosts": cluster.endpoints, "username": "patroni", "password": password_of("patroni")},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 9}, "initdb": ["no-sync", {"locale": "C"}]},
            "postgresql": {
                "listen": address, "connect_address": address, "data_dir": str(self.data), "bin_dir": POSTGRES,
                "pgpass": f"{self.data}.pgpass", "parameters": {"unix_socket_directories": "", "fsync": "off"},
                "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
            },
        }  # fmt: skip
        file = processes.directory / f"{name}.yml"
        file.write_text(json.dumps(settings))
        patroni = ROOT / ".venv/patroni/bin/patroni"
        assert patroni.exists(), "no Patroni in .venv/patroni; run: bash cluster/install-deps.sh long"
        self.patroni = processes.start([patroni, file], name)

    def sql(self, statement: str) -> str | None:
        """Returns the output, or None if the statement fails."""
        argv = [f"{POSTGRES}/psql", "-XAt", "-h127.0.0.1", f"-p{self.port}", "-Upostgres", "-c", statement]
        done = subprocess.run(argv, env=clean_environment(), capture_output=True, text=True, timeout=60)
        return done.stdout.strip() if done.returncode == 0 else None

    def kill(self) -> None:
        """Ends both at once, so that Patroni cannot give up its lock."""
        self.patroni.kill()
        self.patroni.wait(10)
        with suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int((self.data / "postmaster.pid").read_text().split()[0]), signal.SIGQUIT)


def test_patroni_fails_over_when_its_leaders_key_expires(make_cluster: Callable[..., Cluster], processes: Processes) -> None:
    cluster = make_cluster(3, flags=["--enable-v2", *QUICK_HASHES]).start()
    root = enable_logins(cluster.members[0])
    root.add_user("patroni")
    root.do("auth/role/grant", name="patroni", perm={"permType": "READWRITE", "key": "/_v2/service/", "range_end": "/_v2/service0"})
    databases = [Database("first", cluster, processes)]
    try:
        wait_until(lambda: databases[0].sql("create table if not exists orders as select 'tea' as item"), "a primary")
        databases.append(Database("second", cluster, processes))
        first, second = databases
        wait_until(lambda: second.sql("select item from orders") == "tea", "the replica to have the row")
        assert second.sql("select pg_is_in_recovery()") == "t"
        # The primary's machine is lost, and the store's leader with it.
        name = V2(cluster.members[0], root.token).send("GET", "/v2/members/leader").json["name"]
        leader = next(member for member in cluster.members if member.name == name)
        v2 = V2(next(member for member in cluster.members if member is not leader)).basic("patroni", password_of("patroni"))
        with v2.events("/service/shop/leader", stream=True) as events:
            first.kill()
            leader.kill()
            changes = (event for event in events if event["action"] != "compareAndSwap")
            expiry, takeover = next(changes), next(changes)
        assert (expiry["action"], expiry["prevNode"]["value"]) == ("expire", "first")
        assert (takeover["action"], takeover["node"]["value"]) == ("create", "second")
        wait_until(lambda: second.sql("insert into orders values ('cake')"), "the replica to be promoted")
        assert second.sql("select string_agg(item, ' ') from orders") == "tea cake"
    finally:
        for database in databases:
            database.kill()
