"""Runs the snapshot commands of gulpctl and etcdctl, and reads what a restored member holds."""

import re
import subprocess
from collections.abc import Callable
from pathlib import Path

from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Cluster, Member, clean_environment

MakeCluster = Callable[..., Cluster]


def snapshot(program: str, *arguments: object, status: int = 0) -> subprocess.CompletedProcess:
    """Runs `program snapshot arguments…`, which must end with `status`."""
    argv = [program, "snapshot", *map(str, arguments)]
    done = subprocess.run(argv, env=clean_environment(), capture_output=True, text=True, timeout=120)
    assert done.returncode == status, done.stderr
    return done


def save(program: str, member: Member, name: str = "saved.db") -> Path:
    file = member.processes.directory / name
    assert snapshot(program, "save", file, "--endpoints", member.endpoint).stdout == f"Snapshot saved at {file}\n"
    return file


def founder_flags(member: Member) -> list[object]:
    return [
        "--name", member.name, "--data-dir", member.data, "--initial-cluster", member.cluster,
        "--initial-advertise-peer-urls", f"http://127.0.0.1:{member.peer_port}", *member.flags,
    ]  # fmt: skip


def restore(program: str, file: Path, cluster: Cluster, *flags: str) -> Member:
    """Restores all members, starts them and returns the first."""
    for member in cluster.members:
        snapshot(program, "restore", file, *founder_flags(member), *flags)
    return cluster.start().members[0]


def put(member: Member, key: bytes, value: bytes = b"", lease: int = 0) -> int:
    """Returns the revision."""
    return member.kv.Put(rpc_pb2.PutRequest(key=key, value=value, lease=lease), timeout=30).header.revision


def keys(member: Member, keys_only: bool = True) -> list:
    return list(member.kv.Range(rpc_pb2.RangeRequest(key=b"\0", range_end=b"\0", keys_only=keys_only), timeout=60).kvs)


def leases(member: Member) -> dict[int, tuple[int, list[bytes]]]:
    """The granted TTL and the keys of each lease."""
    stub = rpc_pb2_grpc.LeaseStub(member.channel)
    listed = stub.LeaseLeases(rpc_pb2.LeaseLeasesRequest(), timeout=30).leases
    answers = [stub.LeaseTimeToLive(rpc_pb2.LeaseTimeToLiveRequest(ID=lease.ID, keys=True), timeout=30) for lease in listed]
    return {answer.ID: (answer.grantedTTL, sorted(answer.keys)) for answer in answers}


def metric(member: Member, name: str) -> float:
    return float(re.search(rf"^{name} (\S+)$", member.http("/metrics", timeout=30)[1], re.MULTILINE)[1])
