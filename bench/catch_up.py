"""The memory that a follower far behind costs itself and its leader (`make bench-catch-up`).

For each size, two of three members get that much random data. Both are restarted, so that the transfer cannot hide in memory
which the loading left behind. Then the third starts, while a client goes on writing. The figures are the kernel's peaks of resident
memory until the follower has caught up, less the memory before. They include what the client's writes take on any member, which the
bystander shows. The run fails at 256 MiB, with more than one snapshot, or if the members' hashes differ.

It needs about four times the largest size in $TMPDIR. $GULPD names the program (.build-optimised/release/gulpd).
"""

import argparse
import os
import re
import sys
import tempfile
import time
from pathlib import Path

os.environ.setdefault("GULPD", str(Path(__file__).resolve().parents[1] / ".build-optimised/release/gulpd"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Tests/EndToEnd"))

from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member, Processes, Server, built

MIB = 1 << 20
LIMIT_MIB = 256
LONGEST_SECONDS = 3600
FLAGS = ["--quota-backend-bytes", "-1", "--max-txn-ops", "4096", "--election-timeout", "5000"]


def memory_mib(member: Member, field: str) -> int:
    status = Path(f"/proc/{member.process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s+(\d+) kB", status)[1]) >> 10


def reset_peak(member: Member) -> int:
    """Returns the resident memory, from which the peak now starts."""
    Path(f"/proc/{member.process.pid}/clear_refs").write_text("5")
    return memory_mib(member, "VmRSS")


def load(leader: Member, size_mib: int, value_bytes: int) -> None:
    keys, step = size_mib * MIB // value_bytes, max(1, min(4096, MIB // value_bytes))
    for first in range(0, keys, step):
        puts = [rpc_pb2.PutRequest(key=b"k%012d" % key, value=os.urandom(value_bytes)) for key in range(first, first + step)]
        leader.kv.Txn(rpc_pb2.TxnRequest(success=[rpc_pb2.RequestOp(request_put=put) for put in puts]), timeout=120)


def restart(members: list[Member]) -> None:
    for member in members:
        member.stop()
    for member in [member.start() for member in members]:
        member.wait_ready(seconds=600)
    # The allocator gives free memory back after five seconds.
    time.sleep(10)


def write_until_caught_up(leader: Member, mib_per_second: float) -> tuple[float, int]:
    """Returns the seconds that it took, and the MiB written meanwhile."""
    start, written, value_bytes = time.monotonic(), 0, 512 << 10
    while "a follower has caught up" not in leader.log:
        seconds = time.monotonic() - start
        assert seconds < LONGEST_SECONDS, f"the follower has not caught up:\n{leader.log[-2000:]}"
        if written < seconds * mib_per_second * MIB:
            leader.kv.Put(rpc_pb2.PutRequest(key=b"busy", value=os.urandom(value_bytes)), timeout=120)
            written += value_bytes
        else:
            time.sleep(0.02)
    return time.monotonic() - start, written // MIB


def measure(cluster: Cluster, size_mib: int, options: argparse.Namespace) -> bool:
    """Prints a row of the table, and returns whether it keeps the promises."""
    leader = cluster.start().leader()
    other, follower = [member for member in cluster.members if member is not leader]
    before = {follower.name: memory_mib(follower, "VmRSS")}
    follower.stop()
    load(leader, size_mib, options.value_bytes)
    restart([other, leader])
    if cluster.leader() is other:
        leader, other = other, leader
    before |= {member.name: reset_peak(member) for member in (leader, other)}
    follower.start()
    seconds, written = write_until_caught_up(leader, options.writes)
    cluster.wait_same_revision(seconds=600)
    growth = {member.name: memory_mib(member, "VmHWM") - before[member.name] for member in (leader, follower, other)}
    snapshots = follower.log.count("installing a snapshot")
    cells = " | ".join(f"{before[name]} + {more}" for name, more in growth.items())
    print(f"| {size_mib} | {written} | {seconds:.0f} | {snapshots} | {cells} |", flush=True)
    assert len({member.hash_kv(timeout=600) for member in cluster.members}) == 1, "the members' states differ"
    return snapshots == 1 and max(growth[leader.name], growth[follower.name]) < LIMIT_MIB


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sizes", type=int, nargs="*", default=[2048, 4096], help="of the values in MiB, at least 128")
    parser.add_argument("--value-bytes", type=int, default=64 << 10)
    parser.add_argument("--writes", type=float, default=4, help="MiB a second that are written during the transfer")
    options = parser.parse_args()
    if min(options.sizes) < 128:
        parser.error("below 128 MiB the log may hold everything, and no state would be sent")
    print("| state, MiB | written meanwhile, MiB | seconds | snapshots | leader, MiB | follower, MiB | bystander, MiB |")
    print("| ---: " * 7 + "|")
    passed = True
    for size_mib in options.sizes:
        with tempfile.TemporaryDirectory(prefix="gulp-catch-up-") as directory:
            processes = Processes(directory)
            cluster = Cluster(Server(built("gulpd"), "gulpd"), processes, flags=FLAGS)
            try:
                passed &= measure(cluster, size_mib, options)
            finally:
                cluster.close()
                processes.end_all()
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
