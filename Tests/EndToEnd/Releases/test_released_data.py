"""A cluster's data as the first release (commit ed94b3e) left it, stopped and killed, is served by what is built now."""

import hashlib
import subprocess
import urllib.request

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Cluster, Processes, free_ports
from launch_harness import Programs, agent_flags
from shared_data import shared_data
from waiting import wait_until

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("it is gulpd's own data")]


@pytest.fixture(params=["data", "killed"])
def state(request):
    """How the cluster ended: by SIGTERM, or by SIGKILL while a client wrote."""
    return request.param


@pytest.fixture
def cluster(server, processes, state):
    archive = shared_data("released", "ed94b3e", f"{state}.tar.xz")
    subprocess.run(["tar", "-xf", archive, "-C", processes.directory], check=True, timeout=60)
    # The members know each other by these ports.
    peers = [int(port) for port in (processes.directory / "run/peer-ports").read_text().split()]
    cluster = Cluster(
        server, processes, len(peers), ports=free_ports(len(peers)) + peers, directory="run", token="gulp-run"
    )
    yield cluster
    cluster.close()


def all_keys(member):
    request = rpc_pb2.RangeRequest(key=b"\0", range_end=b"\0")
    return {kv.key.decode(errors="replace"): kv for kv in member.kv.Range(request, timeout=60).kvs}


def described(kv):
    """A key as expected.txt has it."""
    value = hashlib.sha256(kv.value).hexdigest()[:16]
    return [kv.key.decode(), str(kv.create_revision), str(kv.mod_revision), str(kv.version), "leased" if kv.lease else "-", value]


def test_released_data_is_served(cluster, programs, state):
    lines = [line.split() for line in shared_data("released", "ed94b3e", "expected.txt").read_text().splitlines()]
    cluster.start()
    held = all_keys(cluster.members[0])
    assembly = [line[1] for line in lines if line[0] == "assembly"]
    expected = [line for line in lines if line[0] != "assembly"]
    assert len(expected) > 100 and assembly
    assert [described(held[line[0]]) for line in expected if line[0] in held] == expected
    if state == "killed":
        acknowledged = [line.split() for line in shared_data("released", "ed94b3e", "killed-acked.txt").read_text().splitlines()]
        assert acknowledged
        assert [[key, held[key].value.decode()] for key, _ in acknowledged if key in held] == acknowledged
    else:
        ours = {key for key in held if not key.startswith("/megam/")}
        assert ours == {line[0] for line in expected}, "there are more keys than were left"
    listed = subprocess.run(
        [programs.megam, "--endpoints", cluster.endpoints, "list"], capture_output=True, text=True, timeout=30
    )
    assert all(name in listed.stdout for name in assembly), listed

    # They go on as one cluster, and after another start, too.
    put = cluster.members[1].kv.Put(rpc_pb2.PutRequest(key=b"written now", value=b"1"), timeout=60)
    cluster.wait_same_revision(at_least=put.header.revision)
    cluster.assert_same_hash()
    cluster.stop()
    cluster.start()
    assert all_keys(cluster.members[2])["written now"].value == b"1"
    cluster.assert_same_hash()


def test_the_released_assembly_runs_and_is_updated(cluster: Cluster, programs: Programs, processes: Processes) -> None:
    def megam(*arguments: object) -> str:
        argv = [programs.megam, "--endpoints", cluster.endpoints, *map(str, arguments)]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done
        return done.stdout

    def greeting() -> str:
        # The assembly was launched with this port as an input, which the update must keep.
        with urllib.request.urlopen("http://127.0.0.1:23080/", timeout=60) as answer:
            return answer.read().decode().split()[0]

    def is_upgraded() -> bool:
        keys = all_keys(cluster.members[0])
        records = ["/megam/engine/status", *(f"/megam/nodes/{member.name}" for member in cluster.members)]
        return all(b"features" in keys[record].value for record in records)

    for member in cluster.members:
        member.flags += agent_flags(programs.guard, 30)
    cluster.start()
    processes.start([programs.megamd, "--endpoints", cluster.endpoints], "engine")
    try:
        wait_until(is_upgraded, "the new agents and the new engine")
        megam("start", "hello", "--wait")
        assert greeting() == "Hello"
        megam("update", ROOT / "cluster/samples/hello.yaml", "--input", "greeting=Hi", "--wait")
        assert greeting() == "Hi"
        megam("rollback", "hello", "--to", "1", "--wait")
        assert greeting() == "Hello"
    finally:
        megam("destroy", "hello", "--wait")
