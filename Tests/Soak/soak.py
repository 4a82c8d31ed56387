"""Half an hour of mixed load with kills, after which everything must be as small as before.

    make soak                    SOAK_MINUTES=30

Clients write, read, watch and hold leases; assemblies come and go, and their outputs never rest; members, agents and engines are killed and
started again. One of each kind is spared: the witnesses. Twice all load is taken away and all data deleted, after a first part and at the end.
The witnesses' use of memory, open files, threads and disk must not have grown between the two.
"""

import contextlib
import os
import random
import sys
import tempfile
import threading
import time
from pathlib import Path

os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
sys.path.insert(0, str(Path(__file__).parents[1] / "EndToEnd"))

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Processes, Server, built
from identity import give_to_user, is_root, ordinary_user
from launch_harness import find_programs, running_site
from live_folder import stats_in

MINUTES = float(os.environ.get("SOAK_MINUTES", "30"))
# (times, and so much more) that a witness may hold at the end.
BOUNDS = {"memory MiB": (1.25, 30), "open files": (1, 10), "threads": (1, 4), "disk MiB": (1.25, 30)}
KILL_PAUSES = (10, 25)


class Load:
    """Threads that work on the site until they are told to rest."""

    def __init__(self, site, rng):
        self.site, self.rng = site, rng
        self.over = threading.Event()
        self.done = {"requests": 0, "refused": 0, "launches": 0, "kills": 0}
        jobs = [self.ask] * 4 + [self.watch, self.launch, self.kill]
        self.threads = [threading.Thread(target=self.repeat, args=(job, random.Random(rng.random()))) for job in jobs]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for thread in self.threads:
            thread.join()
        for program in self.site.agents + self.site.engines + self.site.store.members:
            if not program.is_running:
                program.start()
        self.site.wait_up()

    def repeat(self, job, rng):
        while not self.over.is_set():
            # A member that was just killed refuses; what matters is what is left at the end.
            with contextlib.suppress(grpc.RpcError):
                job(rng)
                continue
            self.done["refused"] += 1
            self.over.wait(0.1)

    def ask(self, rng):
        member = rng.choice(self.site.store.members)
        key = f"soak/{rng.randrange(5_000)}".encode()
        for _ in range(200):
            value = bytes(rng.randrange(2_000))
            member.kv.Put(rpc_pb2.PutRequest(key=key, value=value), timeout=3)
            member.kv.Range(rpc_pb2.RangeRequest(key=b"soak/", range_end=b"soak0", limit=20), timeout=3)
            self.done["requests"] += 2
        member.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key), timeout=3)
        lease = rpc_pb2_grpc.LeaseStub(member.channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=5), timeout=3)
        member.kv.Put(rpc_pb2.PutRequest(key=key, value=b"leased", lease=lease.ID), timeout=3)

    def watch(self, rng):
        member = rng.choice(self.site.store.members)
        request = rpc_pb2.WatchRequest(create_request=rpc_pb2.WatchCreateRequest(key=b"soak/", range_end=b"soak0"))
        call = rpc_pb2_grpc.WatchStub(member.channel).Watch(iter([request]), timeout=5)
        for count, _ in enumerate(call):
            if count > 100 or self.over.is_set():
                call.cancel()
                return

    def launch(self, rng):
        restless = 'while :; do echo "tick=$(date +%s%N)" >"$MEGAM_OUTPUTS"; echo a line; sleep 0.2; done'
        name = f"soak{self.done['launches']}"
        whole = self.site.launch(name, self.site.shell("web", restless, count=4), wait=False, expect=None)
        self.done["launches"] += 1
        self.over.wait(rng.uniform(5, 20))
        for command in rng.choice([["destroy"], ["stop", "start", "destroy"]]):
            self.site.megam(command, whole, expect=None)

    def kill(self, rng):
        if self.over.wait(rng.uniform(*KILL_PAUSES)):
            return
        victim = rng.choice(self.site.store.members[1:] + self.site.agents[1:] + self.site.engines[1:])
        victim.kill()
        self.done["kills"] += 1
        self.over.wait(rng.uniform(0, 8))
        victim.start()


def empty(site):
    """Takes away all that the load has left, also in the files."""
    site.destroy_all()
    site.ask(rpc_pb2.RangeRequest(key=b"soak/"))
    first = site.store.members[0]
    revision = first.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=b"soak/", range_end=b"soak0"), timeout=30).header.revision
    first.kv.Compact(rpc_pb2.CompactionRequest(revision=revision, physical=True), timeout=60)
    for member in site.store.members:
        member.maintenance.Defragment(rpc_pb2.DefragmentRequest(), timeout=60)
    # Connections, logs of the past and memory are given back after a while.
    time.sleep(30)


def holdings(site):
    """Returns each witness's use of resources."""
    found = {}
    witnesses = [site.store.members[0], site.agents[0], site.engines[0]]
    for witness in witnesses:
        folder = Path("/proc", str(witness.process.pid))
        status = dict(line.split(":", 1) for line in (folder / "status").read_text().splitlines())
        held = {
            "memory MiB": int(status["VmRSS"].split()[0]) / 1024,
            "open files": len(list((folder / "fd").iterdir())),
            "threads": int(status["Threads"]),
        }
        if data := getattr(witness, "data", None):
            held["disk MiB"] = sum(status.st_blocks for status in stats_in(Path(data)).values()) / 2048
        found |= {(witness.name, what): amount for what, amount in held.items()}
    return found


def soak(directory):
    seed = int(os.environ.get("GULP_SEED", random.SystemRandom().randrange(1 << 32)))
    print(f"{MINUTES} minutes, GULP_SEED={seed}", flush=True)
    rng = random.Random(seed)
    server = Server(built("gulpd"), "gulpd")

    def prepare(site):
        for member in site.store.members:
            member.flags += ["--auto-compaction-retention", "1m"]

    with running_site(server, find_programs(server), Processes(directory), prepare) as site:
        before = None
        for share in (0.25, 0.75):
            with Load(site, rng) as load:
                time.sleep(MINUTES * 60 * share)
            print(", ".join(f"{count} {what}" for what, count in load.done.items()), flush=True)
            empty(site)
            after = holdings(site)
            before = before or after
    grown = 0
    for (witness, what), amount in after.items():
        times, more = BOUNDS[what]
        is_grown = amount > before[witness, what] * times + more
        grown += is_grown
        print(f"{witness:3} {what:10} {before[witness, what]:8.1f} -> {amount:8.1f}{'  GREW' if is_grown else ''}")
    print(f"{len(after) - grown} passed, {grown} failed")
    return 1 if grown else 0


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="gulp-soak-", ignore_cleanup_errors=True) as directory:
        if is_root():
            give_to_user(directory)
        with ordinary_user():
            sys.exit(soak(directory))
