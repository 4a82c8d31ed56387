"""The gateway's --database: connection strings, and several PostgreSQL hosts of which some are dead."""

import contextlib
import socket
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import Cluster, Processes, Server, clean_environment
from platform_harness import Client, Gateway, Postgres, program
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("the database does not depend on the kind of store")


@pytest.fixture
def postgres() -> Iterator[Postgres]:
    with Postgres() as postgres:
        yield postgres


def login_link(database: str, directory: Path) -> subprocess.CompletedProcess:
    argv = [program("megam-gateway"), "login-link", "--database", database]
    return subprocess.run(argv, capture_output=True, text=True, timeout=90, env=clean_environment(), cwd=directory)


@pytest.mark.long("gateway")
def test_a_gateway_finds_its_database_behind_two_dead_hosts(server: Server, processes: Processes, postgres: Postgres) -> None:
    with contextlib.ExitStack() as listeners:
        # They take connections and never answer, so libpq waits its whole connect_timeout for each.
        dead = [listeners.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(2)]
        ports = [*dead, postgres.port]
        database = f"host=127.0.0.1,127.0.0.1,127.0.0.1 port={','.join(map(str, ports))} dbname=postgres user=megam password=hunter2"
        gateway = Gateway(processes, Cluster(server, processes, 1).start().endpoints, database)
        with ThreadPoolExecutor(16) as pool:
            # login-link passes the dead hosts by itself.
            link = pool.submit(gateway.login_link)
            gateway.start().wait_parts(database="ok")
            token = Client(gateway.url).ok("POST", "/v2/session", json={"token": link.result().partition("token=")[2]})["token"]
            admin = Client(gateway.url, token)
            # Each connection of the pool must go straight to the host that works.
            assert set(pool.map(lambda _: admin.get("/v2/people").status_code, range(64))) == {200}
    postgres.stop()

    def unnamed_hosts() -> bool:
        return not any(all(f"port {port} failed" in line for port in ports) for line in gateway.log_text().splitlines())

    wait_until(lambda: no_complaint(unnamed_hosts()), "a line of the log that names every host")
    postgres.start()
    gateway.wait_parts(database="ok")
    assert "hunter2" not in gateway.log_text()
    assert not list(processes.directory.glob("host=*"))


@pytest.mark.parametrize(
    "database", ["host=db dbnme=megam password=hunter2", "Host=db;Database=megam;Password=hunter2", "host=db;dbname=megam", "hots=db dbname=x"]
)
def test_a_wrong_connection_string_is_refused_and_names_no_file(database: str, tmp_path: Path) -> None:
    done = login_link(database, tmp_path)
    assert done.returncode != 0 and "connection string is not valid" in done.stderr and "hunter2" not in done.stderr
    assert not list(tmp_path.iterdir())


def test_a_file_whose_name_has_an_equals_sign_stays_usable(tmp_path: Path) -> None:
    for name in ("env=test.db", "./host=db dbname=megam"):
        assert login_link(name, tmp_path).returncode == 0 and (tmp_path / name).exists()
    assert "write ./ before it" in login_link("host=db dbname=megam", tmp_path).stderr
