"""All machines of a run on one switch, and the means to ask them and to wait for them."""

import asyncio
import contextlib
import ctypes
import json
import os
import shutil
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import product
from pathlib import Path
from typing import TypeVar

import grpc
from disks import compile_libraries
from harness import Processes, clean_environment
from hosts import Host, HostsImpossible, ip, make_hosts, part
from leadership import Leadership
from machines import PROGRAMS, SITE, Agent, Machine, Member, Server
from timeline import Finding, Timeline

AGENTS, ENGINES = 3, 2
# Members flush and cut their logs often, so that faults meet that work. Only the rounds compact.
MEMBER_FLAGS = ["--snapshot-count", "100", "--auto-compaction-retention", "0"]
NAMES = SITE.parent / "hosts"
Result = TypeVar("Result")


class NotYet(Exception):
    """The reason why `Testbed.until` must try again."""


def require(condition: object, complaint: str) -> None:
    if not condition:
        raise NotYet(complaint)


def enter(host: Host) -> None:
    """Moves this thread, and the threads and programs that it starts later, into a host's network."""
    with open(f"/proc/{host.holder.pid}/ns/net") as network:
        if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), 0):
            raise HostsImpossible(f"setns: {os.strerror(ctypes.get_errno())}")


class Testbed:
    """The clients have a host of their own that is never cut off, so they reach both sides of a partition."""

    is_secure = False

    def __init__(self, members: int, proxies: int, is_etcd: bool, patience: float, flags: list[str]) -> None:
        self.is_etcd, self.patience = is_etcd, patience
        self.leadership = Leadership()
        self._cuts: Counter[frozenset[Host]] = Counter()
        self._foundings = 0
        *others, self.own_host = make_hosts(Processes(SITE), members + proxies + AGENTS + ENGINES + 3)
        enter(self.own_host)
        self.snapshot = self.own_host.directory / "snapshot.db"
        hosts = iter(others)
        libraries = [] if is_etcd else compile_libraries(PROGRAMS)
        flags = [*MEMBER_FLAGS, *flags]
        self.members = [Member(f"m{n + 1}", next(hosts), libraries, flags) for n in range(members)]
        # It runs only during the fault `dead-voter`, so self-repair cannot replace the victims of other faults.
        self.spare = Member("spare", next(hosts), [], flags)
        # The other programs know the members by name, so that they find them again when all have moved.
        self.endpoints = ",".join(f"{self.scheme}://{member.host.name}:2379" for member in self.members)
        self._write_names()
        subprocess.run(["mount", "--bind", NAMES, "/etc/hosts"], check=True)
        self.proxies = [self._proxy(f"proxy{n + 1}", next(hosts)) for n in range(proxies)]
        self.agents = [self._agent(f"agent{n + 1}", next(hosts)) for n in range(AGENTS)]
        self.engines = [self._engine(f"engine{n + 1}", next(hosts)) for n in range(ENGINES)]
        # The fault `clone` boots its copies here.
        self.clone = Machine("clone", next(hosts), [])
        # The members that run an agent for the time of a fault.
        self.guests: list[Member] = []
        self.servers: list[Server] = [*self.members, *self.proxies]
        self.bystanders: list[Machine] = [*self.proxies, *self.agents, *self.engines]
        self.machines: list[Machine] = [*self.members, self.spare, *self.bystanders]
        self.timeline = Timeline()

    def _proxy(self, name: str, host: Host) -> Server:
        flags = ["--endpoints", self.endpoints, "--listen-addr", f"{host.address}:2379"]
        return Server(name, host, [PROGRAMS / "etcd-proxy", "grpc-proxy", "start", *flags])

    def _agent(self, name: str, host: Host) -> Machine:
        return Agent(name, host, [PROGRAMS / "gulpd", "--name", name, "--data-dir", "data", "--agent-endpoints", self.endpoints])

    def _engine(self, name: str, host: Host) -> Machine:
        return Machine(name, host, [PROGRAMS / "megamd", "--name", name, "--endpoints", self.endpoints, "--lease-ttl", "5s"])

    # The cluster.

    @property
    def scheme(self) -> str:
        return "https" if self.is_secure else "http"

    async def found(self) -> None:
        """Prepares the first start of the members."""
        self.prepare_founding()

    def opened(self, key: bytes, value: bytes) -> bytes:
        """Returns a value of the platform as its programs read it."""
        return value

    @property
    def initial_cluster(self) -> list[str]:
        return ["--initial-cluster", ",".join(f"{member.name}={member.peer_url}" for member in self.members)]

    @property
    def leader(self) -> Member:
        """The member that was elected last; it may be dead."""
        return next((member for member in self.members if member.name == self.leadership.leader), self.members[0])

    def others(self, *members: Machine) -> list[Member]:
        return [member for member in self.members if member not in members]

    def prepare_founding(self) -> None:
        """Gives the stopped members empty disks and the flags of a new cluster."""
        self.read_logs()
        self.leadership.forget_terms()
        self._foundings += 1
        for member in self.members:
            member.disk.wipe()
            member.id = None
            member.cluster_flags = [*self.initial_cluster, "--initial-cluster-token", f"chaos-{self._foundings}"]

    def move(self, machine: Machine) -> None:
        """Gives a dead machine its other address. No link may be cut meanwhile."""
        first, second = (f"10.77.0.{machine.host.number + offset}" for offset in (0, 100))
        machine.move(second if machine.host.address == first else first)
        self._write_names()

    def _write_names(self) -> None:
        NAMES.write_text("127.0.0.1 localhost\n" + "".join(f"{member.host.address} {member.host.name}\n" for member in self.members))

    @contextlib.contextmanager
    def cut(self, these: Sequence[Machine], those: Sequence[Machine]) -> Iterator[None]:
        """Silently drops all packets between two groups. A link that two faults have cut is back when both have ended."""
        links = [frozenset((this.host, that.host)) for this, that in product(these, those)]
        self._cuts.update(links)
        for link in links:
            part(*link)
        try:
            yield
        finally:
            self._cuts.subtract(links)
            for this, that in (link for link in links if not self._cuts[link]):
                ip(this.holder, f"neighbour del {that.address} dev eth0")
                ip(that.holder, f"neighbour del {this.address} dev eth0")

    # Asking and waiting.

    def command(self, program: str, *arguments: str | Path) -> str:
        """Runs a program on the clients' host and returns its output. Raises NotYet if it fails."""
        argv = self.own_host.inside([PROGRAMS / program, *arguments])
        try:
            done = subprocess.run(argv, cwd=SITE, env=self.environment(program), capture_output=True, text=True, timeout=self.patience / 3)
        except subprocess.TimeoutExpired:
            raise NotYet(f"{program} did not end") from None
        require(done.returncode == 0, f"{program} {' '.join(map(str, arguments))}: {done.stderr.strip()[-500:]}")
        return done.stdout

    def environment(self, program: str) -> dict[str, str]:
        return clean_environment()

    def etcdctl(self, through: Server, *arguments: str | Path) -> str:
        return self.command("etcdctl", "--endpoints", through.url, *arguments)

    def member_list(self, through: Server) -> dict[str, dict]:
        """The members as etcdctl shows them, by their peer URLs."""
        listed = json.loads(self.etcdctl(through, "member", "list", "-w", "json"))["members"]
        self.leadership.names |= {entry["ID"]: entry["name"] for entry in listed if "name" in entry}
        return {entry["peerURLs"][0]: entry for entry in listed}

    async def until(self, what: str, attempt: Callable[[], Result]) -> Result:
        """Repeats a blocking attempt until it succeeds. It is a finding if that takes longer than the run's patience."""
        end, pause = time.monotonic() + self.patience, 0.1
        while True:
            try:
                return await asyncio.to_thread(attempt)
            except NotYet as error:
                reason = str(error)
            except grpc.RpcError as error:
                reason = f"{error.code().name}: {error.details()}"
            if time.monotonic() > end:
                raise Finding(f"waited {self.patience:.0f} s in vain for {what}: {reason}")
            await asyncio.sleep(pause)
            pause = min(1.0, pause * 1.5)

    def read_logs(self) -> None:
        for member in [*self.members, self.spare]:
            for line in member.new_lines():
                self.leadership.read(member.name, line, self.timeline.now())
            if not member.is_running:
                self.leadership.end_belief(member.name, self.timeline.now())

    async def observe(self) -> None:
        """Runs until a program ends without a reason, or a term has two leaders."""
        while True:
            self.read_logs()
            for machine in self.machines:
                if complaint := machine.unexpected_end():
                    raise Finding(complaint)
            await asyncio.sleep(0.1)

    def close(self) -> Timeline:
        """Ends the programs, keeps the members' files if something was found, and completes the timeline."""
        for machine in self.machines:
            machine.kill()
        self.timeline.length = self.timeline.now()
        self.timeline.leaders = self.leadership.spans()
        for span in self.timeline.faults + self.timeline.leaders:
            span.end = min(span.end, self.timeline.length)
        for log in SITE.glob("*-holder.log"):
            log.unlink()
        if self.timeline.findings:
            for member in self.members:
                shutil.copytree(member.disk.root, SITE / f"{member.name}-disk")
        return self.timeline
