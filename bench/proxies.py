"""Measures the load that proxies with agents put on three voters, and how it grows (`make bench-proxies`).

The first nodes are real: `gulpd --discovery URL --agent` with default settings, too late to vote. Further nodes are
connections that behave alike (stand_ins.py). The fleet grows from row to row and is measured at rest. At the end the
leader is killed under the real nodes. The run is void (exit 1) if a node ends or an agent loses its lease.

    GULPD            the program, of the optimised build      (.build-optimised/release/gulpd)
    BENCH_PROXIES    the sizes of the fleet               (10,100,300,1000)
    BENCH_REAL       how many nodes are real processes    (100)
    BENCH_SECONDS    seconds that each row is measured    (20)
    BENCH_SKEW       seconds by which the clocks of the further nodes differ (0.005)
"""

import os
import random
import sys
import tempfile
import time
from pathlib import Path

os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
os.environ.setdefault("GULPD", str(Path(__file__).resolve().parents[1] / ".build-optimised/release/gulpd"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Tests/EndToEnd"))

from discovery_harness import Seeker
from etcd3.etcdrpc import rpc_pb2
from harness import Member, Processes, Server, built
from launches import LEASE_SECONDS, cpu_seconds, memory_kib
from proxy_harness import metric
from stand_ins import StandIns
from waiting import measure_waits, wait_until

SIZES = [int(size) for size in os.environ.get("BENCH_PROXIES", "10,100,300,1000").split(",")]
REAL = int(os.environ.get("BENCH_REAL", 100))
SECONDS = float(os.environ.get("BENCH_SECONDS", 20))
STARTED_AT_ONCE = 5
SPARE_MEMORY_KIB = 2 << 20
COLUMNS = [
    "proxies", "connections", "watches", "calls/s", "messages/s", "memory, MiB", "CPU, % of a core", "log entries",
    "written, KiB", "one proxy: MiB", "one proxy: % of a core",
]  # fmt: skip


def figure(path: str, name: str) -> int:
    """Returns a number from a file of /proc."""
    return next(int(line.split()[1]) for line in Path(path).read_text().splitlines() if line.startswith(name))


def connections(voter: Member) -> int:
    """Counts the established connections to the voter's client port."""
    sockets = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return sum(fields[1].endswith(f":{voter.client_port:04X}") and fields[3] == "01" for fields in sockets)


class Latecomer(Seeker):
    """Runs at a lower priority. Real voters do not compete with the proxies for their CPUs."""

    def argv(self) -> list:
        return ["nice", "-n", "5", *super().argv()]


class Fleet:
    def __init__(self, processes: Processes) -> None:
        self.processes = processes
        self.server = Server(built("gulpd"), "gulpd")
        service = self.start("service", "--discovery-serve").wait_ready()
        self.discovery = f"--discovery={service.http('/new?size=3')[1]}"
        self.voters = [self.start(f"voter{number}", self.discovery) for number in range(3)]
        for voter in self.voters:
            voter.wait_ready()
        self.proxies: list[Member] = []
        self.stand_ins = StandIns([])

    def start(self, name: str, *flags: str, kind: type[Seeker] = Seeker) -> Member:
        return kind.make(self.server, self.processes, name, "--election-timeout=1000", *flags).start()

    @property
    def size(self) -> int:
        return len(self.proxies) + len(self.stand_ins.channels)

    def first_value(self, prefix: bytes) -> bytes:
        return self.voters[0].kv.Range(rpc_pb2.RangeRequest(key=prefix, range_end=prefix + b"\xff", limit=1), timeout=30).kvs[0].value

    def presences(self) -> set[tuple[bytes, int]]:
        """Returns each living agent's key, with the revision that created it."""
        request = rpc_pb2.RangeRequest(key=b"/megam/agents/", range_end=b"/megam/agents0", keys_only=True)
        records = self.voters[-1].kv.Range(request, timeout=30).kvs
        return {(record.key, record.create_revision) for record in records if record.key.endswith(b"/alive")}

    def grow(self, size: int) -> None:
        while len(self.proxies) < min(size, REAL):
            assert figure("/proc/meminfo", "MemAvailable") > SPARE_MEMORY_KIB, f"no memory for more than {len(self.proxies)} proxies"
            numbers = range(len(self.proxies), min(size, REAL))[:STARTED_AT_ONCE]
            started = [self.start(f"proxy{number}", self.discovery, "--agent", kind=Latecomer) for number in numbers]
            self.proxies += [proxy.wait_ready() for proxy in started]
        wait_until(lambda: len(self.presences()) == self.size, "all agents to register")
        self.stand_ins.records = [self.first_value(prefix) for prefix in (b"/megam/nodes/", b"/megam/agents/", b"/gulp/standbys/")]
        while self.size < size:
            self.stand_ins.add([voter.endpoint for voter in random.choices(self.voters, k=min(50, size - self.size))])
        self.voters.sort(key=lambda voter: -metric(voter, "etcd_server_is_leader"))

    def assert_intact(self, before: set[tuple[bytes, int]]) -> None:
        assert all(proxy.is_running for proxy in self.proxies), "a proxy has ended"
        assert not any(task.done() for task in self.stand_ins.tasks), "a stand-in has failed"
        lost = before - self.presences()
        assert not lost, f"{len(lost)} agents have lost their leases"

    def spent(self) -> dict[str, list[float]]:
        leader = self.voters[0]
        return {
            "seconds": [time.monotonic()],
            "calls": [metric(voter, "grpc_server_started_total") for voter in self.voters],
            "messages": [metric(voter, "grpc_server_msg_received_total") for voter in self.voters],
            "cpu": [cpu_seconds(voter.process.pid) for voter in self.voters],
            "entries": [metric(leader, "etcd_server_proposals_committed_total")],
            "written": [figure(f"/proc/{leader.process.pid}/io", "write_bytes")],
            "proxies": [sum(cpu_seconds(proxy.process.pid) for proxy in self.proxies)],
        }

    def measure(self) -> list[str]:
        """Returns a row of `COLUMNS`. A cell with three figures has the leader's first."""
        presences, before = self.presences(), self.spent()
        time.sleep(SECONDS)
        used = {name: [new - old for old, new in zip(before[name], values)] for name, values in self.spent().items()}
        self.assert_intact(presences)
        for voter in self.voters:
            voter.close()
        seconds, count, sample = used["seconds"][0], len(self.proxies), self.proxies[:50]
        cells = [
            (0, [self.size]),
            (0, [connections(voter) for voter in self.voters]),
            (0, [metric(voter, "etcd_debugging_mvcc_watcher_total") for voter in self.voters]),
            (1, [calls / seconds for calls in used["calls"]]),
            (0, [messages / seconds for messages in used["messages"]]),
            (0, [memory_kib(voter.process.pid)[1] / 1024 for voter in self.voters]),
            (1, [100 * spent / seconds for spent in used["cpu"]]),
            (0, used["entries"]),
            (0, [used["written"][0] / 1024]),
            (1, [sum(memory_kib(proxy.process.pid)[0] for proxy in sample) / len(sample) / 1024]),
            (2, [100 * used["proxies"][0] / seconds / count]),
        ]
        return [" / ".join(f"{value:,.{digits}f}" for value in values) for digits, values in cells]

    def kill_leader(self) -> float:
        """Returns the seconds until the other voters hold all watches."""

        def watches() -> float:
            time.sleep(0.1)
            return sum(metric(voter, "etcd_debugging_mvcc_watcher_total") for voter in self.voters)

        self.stand_ins.close()
        wait_until(lambda: watches() and len(self.presences()) == len(self.proxies), "the leases of the stand-ins to end")
        presences, before = self.presences(), watches()
        start = time.monotonic()
        self.voters.pop(0).kill()
        wait_until(lambda: watches() >= before, "all watches to be resumed")
        seconds = time.monotonic() - start
        time.sleep(1.5 * LEASE_SECONDS)
        self.assert_intact(presences)
        return seconds


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="gulp-bench-") as directory:
        processes, fleet = Processes(directory), None
        try:
            fleet = Fleet(processes)
            print(f"| {' | '.join(COLUMNS)} |\n|{' ---: |' * len(COLUMNS)}")
            for size in SIZES:
                fleet.grow(size)
                print(f"| {' | '.join(fleet.measure())} |", flush=True)
            entries = metric(fleet.voters[0], "etcd_server_proposals_committed_total")
            print(f"\nLog entries since the start: {entries / fleet.size:.1f} for each proxy.", flush=True)
            print(f"After kill -9 of the leader all watches were resumed in {fleet.kill_leader():.1f} s, and no agent lost its lease.")
        except AssertionError:
            del processes.logs[5:-1]
            print(processes.tails(15), file=sys.stderr)
            raise
        finally:
            if fleet:
                fleet.stand_ins.close()
            processes.end_all()


if __name__ == "__main__":
    measure_waits()
    main()
