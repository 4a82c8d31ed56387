"""1,000 assemblies of three components on 100 simulated agents (`make bench-fleet`).

The store, the engine and megam are the real programs. A simulated agent has its own connection, lease and watch, and
reports each assignment as starting and then as running, but starts no process. The last row has real agents: 1,000
idle processes with a health check each, which must cost the store no write.

    GULPD                the binary, of the optimised build, with the others beside it   (.build-optimised/release/gulpd)
    BENCH_ASSEMBLIES     how many assemblies, and how many idle processes            (1000)
    BENCH_AGENTS         how many simulated agents                                   (100)
"""

import contextlib
import json
import os
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Processes, Server
from launch_harness import Site, component, find_programs, running_site
from launches import cpu_seconds, events_sent, memory_kib

ASSEMBLIES = int(os.environ.get("BENCH_ASSEMBLIES", 1000))
AGENTS = int(os.environ.get("BENCH_AGENTS", 100))
IDLE_SECONDS = 30
LEASE_SECONDS = 30


def now() -> str:
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class SimulatedAgent:
    """Registers a node, and answers its assignments and preflights as an agent would."""

    def __init__(self, number: int, endpoint: str) -> None:
        self.name, self.ended = f"s{number}", threading.Event()
        self.channel = grpc.insecure_channel(endpoint, [("grpc.use_local_subchannel_pool", 1)])
        self.kv, self.leases = rpc_pb2_grpc.KVStub(self.channel), rpc_pb2_grpc.LeaseStub(self.channel)
        self.lease = self.leases.LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=LEASE_SECONDS), timeout=30).ID
        self.reported: dict[str, dict] = {}
        record = {
            "name": self.name, "address": "127.0.0.1", "agentAddress": "127.0.0.1:0", "labels": {}, "version": "simulated",
            "capacity": {"millicores": 64_000, "memoryBytes": 1 << 38}, "features": ["revisions"],
        }  # fmt: skip
        self.put(f"/megam/nodes/{self.name}", record, 0)
        self.registered = self.put(f"/megam/agents/{self.name}/alive", {"since": now(), "pid": 1}, self.lease)
        for work in (self.keep_alive, self.follow):
            threading.Thread(target=work, daemon=True).start()

    def put(self, key: str, value: dict, lease: int) -> int:
        request = rpc_pb2.PutRequest(key=key.encode(), value=json.dumps(value).encode(), lease=lease)
        return self.kv.Put(request, timeout=60).header.revision

    def keep_alive(self) -> None:
        while not self.ended.wait(3):
            next(self.leases.LeaseKeepAlive(iter([rpc_pb2.LeaseKeepAliveRequest(ID=self.lease)]), timeout=30))

    def follow(self) -> None:
        prefix = f"/megam/agents/{self.name}".encode()

        def requests() -> Iterator[rpc_pb2.WatchRequest]:
            create = rpc_pb2.WatchCreateRequest(key=prefix + b"/", range_end=prefix + b"0", start_revision=self.registered)
            yield rpc_pb2.WatchRequest(create_request=create)
            self.ended.wait()

        try:
            for answer in rpc_pb2_grpc.WatchStub(self.channel).Watch(requests()):
                for event in answer.events:
                    *_, folder, instance = event.kv.key.decode().split("/")
                    if folder == "assignments":
                        self.report(instance, event.kv.create_revision, event.kv.value)
                    elif folder == "preflights" and event.kv.value:
                        self.pass_preflight(event.kv.key, event.kv.mod_revision, json.loads(event.kv.value))
        except grpc.RpcError:
            if not self.ended.is_set():
                raise

    def pass_preflight(self, key: bytes, revision: int, order: dict) -> None:
        if "result" in order:
            return
        unchanged = rpc_pb2.Compare(key=key, target=rpc_pb2.Compare.MOD, result=rpc_pb2.Compare.EQUAL, mod_revision=revision)
        put = rpc_pb2.PutRequest(key=key, value=json.dumps(order | {"result": {"hasPassed": True, "failures": 0}}).encode(), ignore_lease=True)
        self.kv.Txn(rpc_pb2.TxnRequest(compare=[unchanged], success=[rpc_pb2.RequestOp(request_put=put)]), timeout=60)

    def report(self, instance: str, token: int, value: bytes) -> None:
        key = f"/megam/reports/{self.name}/{instance}"
        if not value:
            self.reported.pop(instance, None)
            self.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key.encode()), timeout=60)
            return
        assignment = json.loads(value)
        run = {name: assignment.get(name) for name in ("generation", "revision", "restart", "boundVersion")} | {"token": token}
        if not assignment["run"] or self.reported.get(instance) == run:
            return
        self.reported[instance] = run
        ports = {port["name"]: 20_000 + token % 10_000 for port in assignment["component"].get("ports", [])}
        for state in ("starting", "running"):
            self.put(key, run | {"state": state, "since": now(), "pid": 1, "restarts": 0, "outputs": {}, "ports": ports}, self.lease)


@contextlib.contextmanager
def row(site: Site, work: str) -> Iterator[None]:
    """Prints what the store and the engine spend within."""
    engine = site.engines[0].process.pid

    def spent() -> list[float]:
        members = site.store.members
        store = sum(cpu_seconds(member.process.pid) for member in members)
        return [time.monotonic(), site.revision(), sum(map(events_sent, members)), store, cpu_seconds(engine)]

    before = spent()
    yield
    seconds, writes, events, store, own = (end - start for start, end in zip(before, spent(), strict=True))
    print(f"| {work} | {seconds:.1f} | {writes:,} | {events:,} | {store:.1f} | {own:.1f} | {memory_kib(engine)[1] >> 10} |", flush=True)


def idle(site: Site, work: str) -> None:
    revision = site.revision()
    with row(site, work):
        time.sleep(IDLE_SECONDS)
    assert site.revision() == revision, "idle components wrote to the store"


def roll_out(site: Site, command: str, revision: int) -> list[float]:
    """Launches or updates all assemblies, four megam at a time. Returns the seconds that each request took."""
    parts = [
        component("db", "true", ports=["sql"], requirements={"cores": "0.5"}),
        component("worker", "true", binds=["db"]),
        component("web", "true", str(revision), binds=["db"], ports=["http"]),
    ]
    files = [site.write({"name": f"a{number}", "components": parts}) for number in range(ASSEMBLIES)]
    with row(site, f"{command} {ASSEMBLIES:,} assemblies"), ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda file: site.megam(command, file), files))
        deadline = time.monotonic() + 300
        while any(entry.value["state"] != "done" for entry in site.keys("/megam/requests/").values()):
            assert time.monotonic() < deadline, "some requests are not done"
            time.sleep(0.25)
    records = [site.record(f"a{number}") for number in range(ASSEMBLIES)]
    assert all((record["state"], record.get("settledRevision", 1)) == ("running", revision) for record in records)
    requests = [entry.value for entry in site.keys("/megam/requests/").values() if entry.value["action"] == command]
    return [(datetime.fromisoformat(each["endedAt"]) - datetime.fromisoformat(each["time"])).total_seconds() for each in requests]


@contextlib.contextmanager
def fresh_site(agents: int) -> Iterator[Site]:
    server = Server(os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")), "gulpd")
    with tempfile.TemporaryDirectory(prefix="gulp-bench-") as directory:
        processes = Processes(Path(directory))
        with running_site(server, find_programs(server), processes, agents=agents, engines=1, lease=LEASE_SECONDS) as site:
            yield site


def main() -> None:
    print("| work | seconds | transactions | watch events | CPU s, store | CPU s, engine | MiB, engine |")
    print("| --- |" + " ---: |" * 6)
    with fresh_site(agents=0) as site:
        agents = [SimulatedAgent(number, site.store.members[number % 3].endpoint) for number in range(AGENTS)]
        times = {"launch": roll_out(site, "launch", 1)}
        assert sum(len(agent.reported) for agent in agents) == 3 * ASSEMBLIES
        idle(site, "all idle")
        times["update"] = roll_out(site, "update", 2)
        for agent in agents:
            agent.ended.set()
    with fresh_site(agents=4) as site:
        # `sleep` has no port, so the checks connect to the store's.
        port = site.store.members[0].endpoint.rpartition(":")[2]
        site.launch("idle", component("sleeper", "sleep", "100000", count=ASSEMBLIES, health={"tcp": port}))
        idle(site, f"{ASSEMBLIES:,} real processes idle, with health checks")
    for command, seconds in times.items():
        print(f"\none {command}: {statistics.median(seconds):.2f} s in the median, {max(seconds):.2f} s at most")


if __name__ == "__main__":
    main()
