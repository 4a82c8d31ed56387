"""A fleet of simulated nodes on three voters of a secure cluster, through four failures (`make bench-nodes NODES=10000`).

The voters, the engine and the gateway are the real programs, and one page of the gateway is open. Ten processes of
`simulated-nodes` play the workers, with three instances each. A few real workers stand among them, too small to get an
instance. The run fails (exit 1) if a live node loses its lease, or if an instance does not run again.

    GULPD    the binary, of the optimised build, with the others beside it   (.build-optimised/release/gulpd)
"""

import argparse
import contextlib
import json
import os
import resource
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
os.environ["GULPD"] = os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd"))
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

import requests
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, built
from launch_harness import freeze
from launches import cpu_seconds, memory_kib
from platform_harness import Gateway
from secure_cluster import Machine, SecureCluster

# Each process has a tenth of the nodes, so that stopping one loses a tenth at once.
SIMULATORS = 10
REAL_NODES = 4
INSTANCES_PER_NODE = 3
COMPONENTS = ["db", "worker", "web"]
INSTANCES_PER_COMPONENT = 10
ZONES = 3
AFTERMATH_SECONDS = 10
DEADLINE_SECONDS = 1200
COLUMNS = [
    "step", "seconds", "CPU s, voters", "CPU s, engine", "CPU s, gateway", "CPU s, simulation", "MiB, largest voter", "MiB, engine",
    "MiB, gateway", "least lease left, s",
]  # fmt: skip


class Simulator:
    """A process of `simulated-nodes`, and its last `FleetStatus`."""

    def __init__(self, processes: Processes, prefix: str, count: int, flags: list[str]) -> None:
        self.prefix, self.count = prefix, count
        argv = [built("simulated-nodes"), f"--prefix={prefix}", f"--count={count}", *flags]
        self.process = processes.start(argv, prefix)
        self.log, self.offset = processes.directory / f"{prefix}.log", 0
        self.status = {"watching": 0, "running": 0, "renewedSince": 0}

    def read(self) -> float:
        """Reads the new statuses, and returns the least time that a lease had left in them."""
        assert self.process.poll() is None, f"the simulator {self.prefix} has ended with {self.process.returncode}"
        with self.log.open("rb") as log:
            log.seek(self.offset)
            lines = [line for line in log if line.endswith(b"\n")]
        self.offset += sum(map(len, lines))
        statuses = [json.loads(line) for line in lines if line.startswith(b"{")]
        self.status = [self.status, *statuses][-1]
        assert "failure" not in self.status, f"{self.status['failed']} nodes have failed, such as {self.status['failure']}"
        return min((status.get("leastLeaseLeft", float("inf")) for status in statuses), default=float("inf"))


class Fleet:
    """The cluster with its nodes. Each public method is a row of the table."""

    def __init__(self, processes: Processes, keys: Path, nodes: int, lease: int) -> None:
        self.processes, self.keys, self.nodes, self.lease = processes, keys, nodes, lease
        self.assemblies = nodes * INSTANCES_PER_NODE // (len(COMPONENTS) * INSTANCES_PER_COMPONENT)
        self.instances = self.assemblies * len(COMPONENTS) * INSTANCES_PER_COMPONENT
        self.cluster = SecureCluster(Server(built("gulpd"), "gulpd"), processes, voters=3).start()
        self.cluster.service.kill()
        os.environ["GULP_CREDENTIALS"] = str(self.cluster.voters[0].program("engine").authorities.parent)
        self.engine = processes.start([built("megamd"), "--name=engine", f"--endpoints={self.cluster.endpoints}"], "engine")
        self.gateway = Gateway(processes, self.cluster.endpoints, str(processes.directory / "gateway.db")).start()
        self.gateway.wait_parts(store="ok")
        self.admin = self.gateway.client()
        threading.Thread(target=self._keep_page_open, daemon=True).start()
        self.simulators: list[Simulator] = []
        self.least_lease_left = float("inf")
        self.presences: dict[str, int] = {}

    def join(self) -> None:
        flags = ["--agent", "--agent-listen-address=127.0.0.1:0", "--agent-memory=64MiB", f"--agent-lease-ttl={self.lease}s"]
        urls = [self._worker_url(f"zone{number}") for number in range(ZONES)]
        for number in range(REAL_NODES):
            self.cluster.add_worker(f"real{number}", *flags, f"--agent-guard={built('gulp-guard')}", url=urls[0].read_text())
        with self._row(f"{self.nodes:,} nodes join"):
            for number in range(SIMULATORS):
                flags = [f"--endpoints={self.cluster.endpoints}", f"--url-file={urls[number % ZONES]}", f"--data-dir={self.keys}"]
                self.simulators.append(Simulator(self.processes, f"s{number}-", self.nodes // SIMULATORS, [*flags, f"--lease={self.lease}"]))
            self._wait(lambda: self._total("watching") == self.nodes, "all nodes to register")
            self._wait(lambda: len(self._read_presences()) == self.nodes + REAL_NODES, "the real nodes to register")
            self.presences = self._read_presences()

    def launch(self) -> None:
        with self._row(f"{self.instances:,} instances start"), ThreadPoolExecutor(2) as pool:
            list(pool.map(self._launch, range(self.assemblies)))
            self._wait_until_all_run()

    def rest(self, seconds: int) -> None:
        with self._row("all idle"):
            self._pass(seconds)

    def ask_for_status(self) -> None:
        def outlook() -> dict:
            return self.admin.ok("GET", "/v2/status").get("outlook", {})

        self._wait(outlook, "the first outlook", pause=2)
        with self._row("ten calls of `status`"):
            for _ in range(10):
                outlook()

    def kill_leader(self) -> None:
        leader = self._leader()
        with self._row("the leader dies", aftermath=True):
            leader.kill()
            self._wait_until_all_are_back()
        leader.start().wait_ready()

    def reconnect(self) -> None:
        with self._row("all nodes reconnect", aftermath=True):
            for simulator in self.simulators:
                simulator.process.send_signal(signal.SIGUSR1)
            self._wait_until_all_are_back()

    def stall(self) -> None:
        """Stops all voters for a quarter of the lease, as a paused host or a storm of other work would."""
        with self._row(f"all voters stall for {self.lease / 4:g} s", aftermath=True):
            for voter in self.cluster.voters:
                freeze(voter.process.pid)
            self._pass(self.lease / 4)
            for voter in self.cluster.voters:
                voter.process.send_signal(signal.SIGCONT)
            self._wait_until_all_are_back()

    def lose_a_tenth(self) -> None:
        lost = self.simulators.pop()
        self.presences = {node: revision for node, revision in self.presences.items() if not node.startswith(lost.prefix)}
        with self._row(f"{lost.count:,} nodes are lost", aftermath=True):
            # A stopped process closes no connection, like a machine without power.
            freeze(lost.process.pid)
            self._wait_until_all_run()

    @contextlib.contextmanager
    def _row(self, step: str, aftermath: bool = False) -> Iterator[None]:
        """Measures a step and checks the leases. With `aftermath` it goes on watching them for a while."""
        self._read_simulators()
        self.least_lease_left = float("inf")
        start, before = time.monotonic(), self._spent()
        yield
        seconds, groups = time.monotonic() - start, self._groups()
        after = self._spent()
        spent = [sum(after[process.pid] - before.get(process.pid, 0) for process in group) for group in groups]
        memory = [max(memory_kib(process.pid)[1] for process in group) >> 10 for group in groups[:3]]
        self._pass(AFTERMATH_SECONDS if aftermath else 0)
        cells = [step, *(f"{value:.1f}" for value in [seconds, *spent]), *(f"{value:,}" for value in memory), f"{self.least_lease_left:.1f}"]
        print(f"| {' | '.join(cells)} |", flush=True)
        self._check_leases()

    def _check_leases(self) -> None:
        now = self._read_presences()
        lost = [node for node, revision in self.presences.items() if now.get(node) != revision]
        assert not lost, f"{len(lost)} live nodes have lost their leases, such as {lost[0]}"
        assert self.least_lease_left > 0, "a renewal came so late that an agent would have given its lease up"
        for worker in self.cluster.workers:
            assert worker.is_running and "no longer registered" not in worker.log, f"{worker.name} has given its lease up"

    def _groups(self) -> list[list[subprocess.Popen]]:
        voters = [voter.process for voter in self.cluster.voters if voter.is_running]
        return [voters, [self.engine], [self.gateway.process], [simulator.process for simulator in self.simulators]]

    def _spent(self) -> dict[int, float]:
        return {process.pid: cpu_seconds(process.pid) for group in self._groups() for process in group}

    def _worker_url(self, zone: str) -> Path:
        """Returns a file with a URL that leads straight to the voters."""
        secret = self.cluster.join_url("worker", "--new", f"--labels=zone={zone}").partition("#")[2]
        path = self.keys / zone
        path.write_text(f"gulp://{','.join(voter.endpoint for voter in self.cluster.voters)}#{secret}")
        return path

    def _launch(self, number: int) -> None:
        part = {"command": "true", "count": INSTANCES_PER_COMPONENT, "requirements": {"cores": "0.5", "memory": "1GiB"}}
        components = {name: part for name in COMPONENTS} | {"web": part | {"ports": ["http"]}}
        file = {"name": f"a{number}", "components": components, "policies": {"zones": {"components": ["web"], "spread": "zone"}}}
        self.admin.ok("POST", "/v2/assemblies", json={"text": json.dumps(file)})

    def _keep_page_open(self) -> None:
        with contextlib.suppress(requests.RequestException), self.gateway.client() as page:
            for _ in page.get("/v2/stream", stream=True).iter_content(None):
                pass

    def _leader(self) -> Machine:
        statuses = [voter.status(timeout=30) for voter in self.cluster.voters]
        return next(voter for voter, status in zip(self.cluster.voters, statuses, strict=True) if status.leader == status.header.member_id)

    def _read_presences(self) -> dict[str, int]:
        """Returns the revision at which each live node has registered."""
        voter = next(voter for voter in self.cluster.voters if voter.is_running)
        request = rpc_pb2.RangeRequest(key=b"/megam/agents/", range_end=b"/megam/agents0", keys_only=True, limit=10_000)
        presences = {}
        while True:
            page = voter.kv.Range(request, timeout=60, wait_for_ready=True)
            presences |= {each.key.decode().split("/")[3]: each.create_revision for each in page.kvs if each.key.endswith(b"/alive")}
            if not page.more:
                return presences
            request.key = page.kvs[-1].key + b"\0"

    def _read_simulators(self) -> None:
        self.least_lease_left = min([self.least_lease_left, *(simulator.read() for simulator in self.simulators)])

    def _total(self, figure: str) -> int:
        return sum(simulator.status[figure] for simulator in self.simulators)

    def _wait(self, condition: Callable[[], bool], what: str, pause: float = 0.25) -> None:
        end = time.monotonic() + DEADLINE_SECONDS
        while True:
            self._read_simulators()
            if condition():
                return
            assert self.engine.poll() is None and self.gateway.is_running, "the engine or the gateway has ended"
            assert time.monotonic() < end, f"waited {DEADLINE_SECONDS} s in vain for {what}"
            time.sleep(pause)

    def _pass(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self._wait(lambda: time.monotonic() >= end, "the time to pass")

    def _wait_until_all_are_back(self) -> None:
        start = time.monotonic()

        def is_back(simulator: Simulator) -> bool:
            return simulator.status["renewedSince"] > start and simulator.status["watching"] == simulator.count

        self._wait(lambda: all(map(is_back, self.simulators)), "all nodes to renew their leases and resume their watches")

    def _wait_until_all_run(self) -> None:
        """Waits for the word of the live nodes, and then for that of the engine and the gateway."""

        def is_settled() -> bool:
            overview = self.admin.ok("GET", "/v2/overview")
            states = {row.get("state", {}).get("state") for row in overview["assemblies"]}
            counts = overview["counts"]
            return states == {"running"} and (counts["running"], counts["nodesUp"]) == (self.instances, len(self.presences))

        self._wait(lambda: self._total("running") == self.instances, "all instances to run on live nodes")
        self._wait(is_settled, "the gateway to show all assemblies as running", pause=2)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--nodes", type=int, default=1000, help="how many nodes, a multiple of 10 from 20 on (1000)")
    parser.add_argument("--lease", type=int, help="the seconds of --agent-lease-ttl (3 for each 100 nodes, at least 10)")
    parser.add_argument("--idle", type=int, default=20, help="the seconds of the idle row (20)")
    arguments = parser.parse_args()
    if arguments.nodes < 20 or arguments.nodes % SIMULATORS:
        parser.error("--nodes: write a multiple of 10, at least 20")
    if arguments.lease is None:
        # Both sides of every TLS handshake share this machine, so the nodes need longer than real ones.
        arguments.lease = min(max(arguments.nodes * 3 // 100, 10), 3600)
    if not 5 <= arguments.lease <= 3600:
        parser.error("--lease: write 5 to 3600")
    # One voter may have to take all nodes, and keeps 1,024 descriptors for itself.
    files, needed = resource.getrlimit(resource.RLIMIT_NOFILE)[1], arguments.nodes + 1100
    if files < needed:
        parser.error(f"{arguments.nodes} nodes need {needed} open files, but `ulimit -Hn` is {files}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))

    # Each node syncs its key and its certificate, which on a disk would slow the voters' logs down.
    with tempfile.TemporaryDirectory(prefix="gulp-bench-") as directory, tempfile.TemporaryDirectory(dir="/dev/shm") as keys:
        processes = Processes(directory)
        try:
            fleet = Fleet(processes, Path(keys), arguments.nodes, arguments.lease)
            print(f"| {' | '.join(COLUMNS)} |\n| --- |{' ---: |' * (len(COLUMNS) - 1)}", flush=True)
            fleet.join()
            fleet.launch()
            fleet.rest(arguments.idle)
            fleet.ask_for_status()
            fleet.kill_leader()
            fleet.reconnect()
            fleet.lose_a_tenth()
            fleet.stall()
            print(f"\nNo live node lost its lease of {arguments.lease} s, and all {fleet.instances:,} instances run.")
        except AssertionError:
            print(processes.tails(3), file=sys.stderr)
            raise
        finally:
            processes.end_all()


if __name__ == "__main__":
    main()
