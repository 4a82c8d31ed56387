"""The scripts of DatabaseCopy.swift on real servers that are written to meanwhile: a second server must start on the copy."""

import contextlib
import re
import shutil
import subprocess
import textwrap
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import ROOT, Processes, free_ports
from identity import give_to_user, ordinary_user
from live_folder import paths_in
from waiting import LIMIT_SECONDS, wait_until

pytestmark = pytest.mark.long("buckets")

SOURCE = (ROOT / "Sources/DataModel/LaunchModel/Specification/DatabaseCopy.swift").read_text()
SCRIPTS = {name: textwrap.dedent(text) for name, text in re.findall(r'let of(\w+) = #"""\n(.*?)\n *"""#', SOURCE, re.DOTALL)}
PREFIXES = {"POSTGRES": Path("/usr/lib/postgresql/15"), "MYSQL": ROOT / ".build-mysql", "MARIADB": ROOT / ".build-mariadb/usr"}
PASSWORD = r""" it's "a" \n #1 $HOME %s \ """
TABLES = "CREATE TABLE payer (money INT); CREATE TABLE payee (money INT); INSERT INTO payer VALUES (0);"
TRANSFER = "BEGIN; UPDATE payer SET money = money - 1; INSERT INTO payee VALUES (1); COMMIT;"
AS_ROOT = pytest.mark.needs_root("the script runs as root, and the server does not")


class Database:
    """A database gets a volume, one for the copy and an environment, as in a container. The server has only a socket."""

    def __init__(self, processes: Processes, kind: str, subfolder: str = "") -> None:
        self.processes, self.kind, self.prefix, self.home = processes, kind, PREFIXES[kind], processes.directory
        assert self.prefix.exists(), f"{self.prefix} is missing; make test-long installs it"
        self.volume, self.copy, self.data = self.home / "volume", self.home / "copy", self.home / "volume" / subfolder
        self.environment = {
            "PATH": f"{self.prefix}/bin:{self.prefix}/sbin:/usr/bin:/bin", "HOME": str(self.home), "MYSQL_HOME": str(self.home),
            "LD_LIBRARY_PATH": ":".join(map(str, paths_in(self.prefix, "lib/*-linux-gnu"))), "PGHOST": str(self.home), "PGDATA": str(self.data),
        }  # fmt: skip
        give_to_user(self.home)
        self.copy.mkdir()
        (self.home / "password").write_text(PASSWORD + "\n")
        (self.home / "user").write_text("shop\n")
        (self.home / "my.cnf").write_text(
            f"[client]\nsocket={self.home}/socket\n[mysqld]\nsocket={self.home}/socket\ndatadir={self.data}\nskip-networking\n"
            "loose-mysqlx=off\nloose-innodb-log-file-size=16M\n"
        )
        self.defaults = f"--defaults-file={self.home}/my.cnf"
        create = {
            "POSTGRES": ["initdb", "--no-sync", "--username=shop", "--auth=scram-sha-256", f"--pwfile={self.home}/password"],
            "MYSQL": ["mysqld", self.defaults, "--initialize-insecure"],
            "MARIADB": ["mariadb-install-db", self.defaults, f"--basedir={self.prefix}", "--auth-root-authentication-method=normal"],
        }[kind]
        with ordinary_user():
            done = self.run(create)
        assert done.returncode == 0, done.stdout
        if kind != "POSTGRES":
            quoted = PASSWORD.replace("\\", "\\\\").replace("'", "''")
            (self.home / "init").write_text(f"CREATE DATABASE shop;\nALTER USER root@localhost IDENTIFIED BY '{quoted}';\n")
            with self.serving(f"--init-file={self.home}/init"):
                pass

    def run(self, argv: list[str], text: str = "", **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            argv, input=text, env=self.environment | variables, cwd="/", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=LIMIT_SECONDS,
        )  # fmt: skip

    def sql(self, text: str, check: bool = True) -> str:
        psql = ["psql", "-qAtw", "-v", "ON_ERROR_STOP=1", "postgres", "shop"]
        client = psql if self.kind == "POSTGRES" else ["mysql", self.defaults, "-Ns", "-uroot", "shop"]
        done = self.run(client, text, PGPASSWORD=PASSWORD, MYSQL_PWD=PASSWORD)
        assert done.returncode == 0 or not check, done.stdout
        return done.stdout.strip()

    @contextlib.contextmanager
    def serving(self, *flags: str) -> Iterator[None]:
        argv = ["postgres", "-h", "", "-k", self.home] if self.kind == "POSTGRES" else ["mysqld", self.defaults, *flags]
        with ordinary_user():
            server = self.processes.start(argv, "server", env=self.environment)
        try:
            wait_until(lambda: server.poll() is not None or self.sql("SELECT 1;", check=False) == "1", "the server to answer")
            assert server.poll() is None
            yield
        finally:
            server.terminate()
            server.wait(LIMIT_SECONDS)

    def back_up(self, from_files: bool = False) -> subprocess.CompletedProcess[str]:
        script, name = ("Postgres", "POSTGRES_PASSWORD") if self.kind == "POSTGRES" else ("MySQL", f"{self.kind}_ROOT_PASSWORD")
        files = {f"{name}_FILE": f"{self.home}/password", "POSTGRES_USER_FILE": f"{self.home}/user"}
        variables = files if from_files else {name: PASSWORD, "POSTGRES_USER": "shop"}
        # A file of variables that is shared with the application names the server's address.
        variables |= {"MYSQL_HOST": "127.0.0.1", "MYSQL_TCP_PORT": str(free_ports(1)[0])}
        return self.run(["sh", "-ec", SCRIPTS[script], "backup", str(self.volume), str(self.copy)], **variables)

    @contextlib.contextmanager
    def written_to(self) -> Iterator[None]:
        def write() -> None:
            while not is_over.is_set():
                self.sql(TRANSFER * 200)

        is_over = threading.Event()
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                is_over.set()
            writer.result()

    def transfers(self) -> int:
        return int(self.sql("SELECT COUNT(*) FROM payee;"))


@pytest.mark.parametrize("name", ["Postgres", "MySQL"])
def test_shellcheck_accepts_the_script(name: str) -> None:
    subprocess.run(["shellcheck", "-s", "sh", "-"], input=f"set -e\n{SCRIPTS[name]}", text=True, check=True)


@pytest.mark.parametrize(
    ("kind", "subfolder"),
    [pytest.param(kind, "", id=kind) for kind in PREFIXES]
    + [pytest.param(kind, "18/docker" if kind == "POSTGRES" else "", id=f"{kind}-root", marks=AS_ROOT) for kind in PREFIXES],
)
def test_a_server_starts_on_the_copy_and_has_whole_transactions(processes: Processes, kind: str, subfolder: str) -> None:
    database = Database(processes, kind, subfolder)
    # Only MariaDB's entry point writes these, and its health check logs in by the first.
    notes = [database.volume / name for name in (".my-healthcheck.cnf", "mariadb_upgrade_info") if kind == "MARIADB"]
    with database.serving():
        database.sql(TABLES + "CREATE SCHEMA unused;")
        for note in notes:
            note.write_text("kept")
        with database.written_to():
            committed = 0
            # The second run finds the copy of the first.
            for from_files in False, True:
                wait_until(lambda: database.transfers() > committed, "more transfers")
                committed = database.transfers()
                done = database.back_up(from_files)
                assert done.returncode == 0, done.stdout
    shutil.rmtree(database.volume)
    database.copy.rename(database.volume)
    # An entry point takes over only the server's own folder, and would initialise one that lacks this entry.
    for path in database.data, *paths_in(database.data):
        give_to_user(path)
    assert (database.data / ("PG_VERSION" if kind == "POSTGRES" else "mysql")).exists()
    assert not (database.volume / ".login").exists()
    with database.serving():
        assert database.transfers() >= committed
        assert database.sql("SELECT money + (SELECT SUM(money) FROM payee) FROM payer;") == "0"
        assert all(note.exists() for note in notes)
        database.sql(TRANSFER + "CREATE TABLE unused.late (id INT);")


def test_postgres_outside_the_volume_is_refused(processes: Processes) -> None:
    volume, copy = processes.directory / "volume", processes.directory / "copy"
    argv = ["sh", "-ec", SCRIPTS["Postgres"], "backup", volume, copy]
    done = subprocess.run(argv, env={"PGDATA": f"{volume}2", "PGHOST": str(volume)}, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (1, f"PGDATA is {volume}2, and not in the volume at {volume}\n")


def test_a_myisam_table_of_mysql_is_refused(processes: Processes) -> None:
    database = Database(processes, "MYSQL")
    with database.serving():
        database.sql("CREATE TABLE old (id INT) ENGINE = MyISAM;")
        done = database.back_up()
    assert done.returncode == 1 and "shop.old is no InnoDB table" in done.stdout
    assert not list(database.copy.iterdir())
