"""The catalogue's PostgreSQL on a created cluster, and the faults of its machines."""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from container_harness import LOGIN
from database_client import Client
from database_image import prebuilt_debian
from debian_mirror import prepare_database
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud, LocalMachine
from waiting import wait_until

WAIT = ("--wait", "--wait-timeout", f"{PATIENCE}s")
DROP = """table inet cut {{
    chain in {{ type filter hook prerouting priority -400; iifname "{0}" {1} drop; }}
    chain out {{ type filter hook postrouting priority 400; oifname "{0}" {2} drop; }}
}}"""


@contextmanager
def cut_off(machine: LocalMachine, but_the_test: bool = True) -> Iterator[None]:
    """Drops the machine's packets. Its own client can go on reporting, which shows what a cut-off primary acknowledges."""
    enter = ["nsenter", f"--target={machine.pid}", "--net"]
    [route] = json.loads(subprocess.check_output([*enter, "ip", "-json", "route", "get", ADDRESS]))
    spared = [f"ip {side} != {ADDRESS}" if but_the_test else "" for side in ("saddr", "daddr")]
    subprocess.run([*enter, "nft", "-f", "-"], input=DROP.format(route["dev"], *spared), text=True, check=True)
    yield
    subprocess.run([*enter, "nft", "delete table inet cut"], check=True)


@contextmanager
def frozen(machine: LocalMachine) -> Iterator[None]:
    """As in a paused VM, no process runs and no packet is answered."""
    groups = dict(line.split(":", 2)[1:] for line in Path(f"/proc/{machine.pid}/cgroup").read_text().splitlines())
    root = Path("/sys/fs/cgroup/unified") if Path("/sys/fs/cgroup/unified").exists() else Path("/sys/fs/cgroup")
    own = root / groups[""].lstrip("/")
    switch = next(folder for folder in own.parents if folder.name.startswith("boot-")) / "cgroup.freeze"
    with cut_off(machine, but_the_test=False):
        switch.write_text("1")
        try:
            yield
        finally:
            switch.write_text("0")


class Database:
    def __init__(self, laptop: Laptop, internet: Internet) -> None:
        self.laptop, self.internet, self.client = laptop, internet, Client(laptop, internet)

    def create_cluster(self, *flags: str) -> None:
        self.laptop.megam(*self.laptop.create, *flags)
        self.add_registry()

    def add_registry(self, *flags: str) -> None:
        user, _, password = LOGIN.partition(":")
        self.laptop.megam("registries", "add", "docker.io", "--user", user, *flags, stdin=password)

    def launch(self, name: str, *flags: str) -> None:
        began = time.monotonic()
        self.laptop.megam("catalogue", "launch", "postgres", "--name", name, *flags, *WAIT, seconds=3 * PATIENCE)
        print(f"{name} runs after {time.monotonic() - began:.0f} s", flush=True)

    def instances(self, name: str = "db") -> list[dict]:
        done = self.laptop.megam("show", name, "-o", "json", code=None)
        return [] if done.returncode else [each for each in json.loads(done.stdout)["instances"] if ".postgres." in each["instance"]]

    def primary(self, name: str = "db") -> dict:
        def only() -> dict | None:
            found = [each for each in self.instances(name) if each.get("isPrimary")]
            return found[0] if len(found) == 1 else None

        return wait_until(only, f"{name} to have a single primary", seconds=PATIENCE)

    def events(self) -> list[dict]:
        return self.laptop.json("events", "db")

    def run(self, name: str, *words: str, code: int | None = 0) -> str:
        return self.laptop.megam("exec", self.primary(name)["instance"], "--", *words, code=code).stdout.strip()

    def sql(self, statement: str, name: str = "db", database: str = "shop", code: int | None = 0) -> str:
        return self.run(name, "psql", "-XAt", database, "-c", statement, code=code)

    def await_replicas(self) -> None:
        def states() -> list[str]:
            return self.sql("SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming' ORDER BY 1", database="postgres", code=None).split()

        wait_until(lambda: states() == ["async", "sync"] and [each["state"] for each in self.instances()] == ["running"] * 3, "all replicas", seconds=PATIENCE)

    def start(self) -> None:
        """Launches three instances and the client on three machines of 1 GiB."""
        self.create_cluster("--size", "small")
        self.launch("db", "--input", "rebuild-after=2m")
        self.client.launch()
        self.await_replicas()

    @contextmanager
    def watched(self, subject: str) -> Iterator[None]:
        """Reports the longest pause of the writes, and judges them when all instances are back."""
        began = time.monotonic()
        yield
        self.client.await_writes(time.monotonic())
        self.await_replicas()
        print(f"{subject} takes {time.monotonic() - began:.0f} s, and pauses writes for at most {self.client.longest_pause(began):.1f} s", flush=True)
        self.judge()

    def judge(self) -> None:
        acks = list(self.client.acks)
        self.client.judge(set(self.sql("SELECT id FROM rows").split()), acks)

    @contextmanager
    def killed(self, machine: LocalMachine) -> Iterator[None]:
        machine.kill()
        yield
        self.laptop.cloud.switch("start", machine)

    @property
    def faults(self) -> dict[str, Callable]:
        return {"kill": self.killed, "freeze": frozen, "cut": cut_off}

    def strike(self, fault: str) -> float:
        """Takes the primary's machine away until writes succeed on another, and returns the seconds until then."""
        machines = self.laptop.cloud.machines()
        victim, timeline = self.primary()["node"], max(ack.timeline for ack in self.client.acks)
        writers = {ack.node for ack in self.client.acks if ack.answered > time.monotonic() - 5} - {victim}
        began = time.monotonic()
        with self.faults[fault](machines[victim]):
            seconds = max(self.client.await_writes(began, timeline + 1, node) for node in writers)
        self.await_replicas()
        self.judge()
        print(f"{fault} {victim}: writes resume after {seconds:.0f} s; {len(self.client.acks)} rows so far", flush=True)
        return seconds

    def print_state(self) -> None:
        for name in ("db", "shop"):
            for words in (["show"], ["why"], ["events"], ["logs", "--tail", "60"]):
                done = self.laptop.megam(words[0], name, *words[1:], code=None)
                print(done.stdout + done.stderr)


@pytest.fixture(scope="session")
def slim_debian() -> tuple[Path, Path]:
    return prepare_database()


@pytest.fixture
def db(slim_debian: tuple[Path, Path], local_cloud: LocalCloud, laptop: Laptop, tmp_path: Path) -> Iterator[Database]:
    with Internet(tmp_path / "internet").running({"database": slim_debian[1]}) as internet:
        internet.serve_debian(prebuilt_debian(), "database")
        laptop.set_cloud({"files": str(internet.machine_files)})
        database = Database(laptop, internet)
        yield database
        database.print_state()
