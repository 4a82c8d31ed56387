"""A member that is alive but of no use gives up the lead, says so, and sends its clients away. chaos/refusing.c makes it sick."""

import contextlib
import http.client
import json
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Cluster, Member, clean_environment, in_venv
from lossy import compile_c
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("etcd has no sick members"), pytest.mark.open_cluster("the tests read /readyz and /metrics")]

SICK = "gulpd: this member is sick; use another"


@pytest.fixture(scope="module")
def library(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_c("refusing.c", tmp_path_factory.mktemp("refusing") / "refusing.so", "-shared", "-fPIC", "-ldl")


@pytest.fixture
def cluster(library: Path, make_cluster: Callable[[int], Cluster]) -> Cluster:
    cluster = make_cluster(3)
    for member in cluster.members:
        orders(member).mkdir()
        member.environment = {"LD_PRELOAD": str(library), "REFUSING": str(orders(member))}
    return cluster.start()


def orders(member: Member) -> Path:
    return member.processes.directory / f"{member.name}-refuses"


def put(member: Member, timeout: float = 60) -> None:
    member.kv.Put(rpc_pb2.PutRequest(key=b"load", value=b"x"), timeout=timeout)


def renew(member: Member, lease: int, timeout: float = 60) -> int:
    requests = iter([rpc_pb2.LeaseKeepAliveRequest(ID=lease)])
    return next(rpc_pb2_grpc.LeaseStub(member.channel).LeaseKeepAlive(requests, timeout=timeout)).TTL


def grant(member: Member, seconds: int) -> int:
    return rpc_pb2_grpc.LeaseStub(member.channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=seconds), timeout=60).ID


@contextlib.contextmanager
def repeating(action: Callable[[], object], pause: float) -> Iterator[None]:
    end = threading.Event()

    def run() -> None:
        while not end.wait(pause):
            with contextlib.suppress(grpc.RpcError):
                action()

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        end.set()
        thread.join()


def keep_loops_off_the_disk(member: Member) -> None:
    """After a slow sync a member is not calm, so its event loops stay free when the disk hangs."""
    (orders(member) / "haste").touch()
    put(member)


def named_as_sick(leader: Member) -> list[str]:
    return [line for line in leader.http("/metrics")[1].splitlines() if line.startswith("gulpd_peer_sick{")]


def etcdctl(endpoints: str, *arguments: str, script: str = "") -> subprocess.CompletedProcess[str]:
    command = [in_venv("etcdctl"), "--endpoints", endpoints, "--command-timeout", "60s", *arguments]
    return subprocess.run(command, input=script, capture_output=True, text=True, env=clean_environment(), timeout=120)


@pytest.mark.parametrize("fault", [pytest.param("hang", marks=pytest.mark.basic), "crawl", "apply"])
def test_a_sick_leader_is_replaced_and_costs_no_lease(cluster: Cluster, fault: str) -> None:
    sick = cluster.leader()
    sick_id = sick.status().header.member_id
    healthy = [member for member in cluster.members if member is not sick]
    kept = grant(healthy[0], 5)
    with repeating(lambda: put(healthy[0], 1), 0.02), repeating(lambda: renew(healthy[0], kept, 1), 0.5):
        keep_loops_off_the_disk(sick)
        (orders(sick) / fault).touch()
        wait_until(lambda: healthy[0].status().leader not in (0, sick_id), "another leader")

        # It says so itself, and its successor names it.
        wait_until(lambda: SICK in etcdctl(sick.endpoint, "endpoint", "status").stdout, "the member to find itself sick")
        status, text = sick.http("/readyz")
        assert status == 503 and SICK in text
        assert "\ngulpd_member_sick 1\n" in sick.http("/metrics")[1]
        assert "this member is sick" in sick.log
        with contextlib.closing(http.client.HTTPConnection(sick.endpoint, timeout=60)) as connection:
            connection.request("POST", "/v3/kv/range", '{"key": "YQ=="}')
            refusal = connection.getresponse()
            assert (refusal.status, refusal.will_close) == (503, True)
        named = wait_until(lambda: named_as_sick(cluster.leader()), "the leader to name it")
        assert named == [f'gulpd_peer_sick{{id="{sick_id:x}",name="{sick.name}",reason="lagging"}} 1']

        # A longer lease that nobody renews shows that the time has passed.
        left = grant(healthy[0], 6)
        healthy[0].kv.Put(rpc_pb2.PutRequest(key=b"left", lease=left), timeout=60)
        wait_until(lambda: healthy[0].kv.Range(rpc_pb2.RangeRequest(key=b"left"), timeout=60).count == 0, "the other lease to end")
        assert renew(healthy[0], kept) == 5

        # etcd's own client knows all three endpoints, and no write of it fails.
        for number in range(9):
            done = etcdctl(cluster.endpoints, "put", "key", str(number))
            assert done.returncode == 0, done.stderr

        for order in orders(sick).iterdir():
            order.unlink()
        wait_until(lambda: sick.http("/readyz")[0] == 200, "the member to be ready again")
    assert json.loads(etcdctl(sick.endpoint, "get", "key", "-w", "json").stdout)["kvs"][0]["version"] == 9
    wait_until(lambda: not named_as_sick(cluster.leader()), "the leader to find it healthy")


def test_a_leader_whose_apply_stage_is_stuck_is_replaced_without_any_write(cluster: Cluster) -> None:
    sick = cluster.leader()
    other = next(member for member in cluster.members if member is not sick)
    sick_id, lease = sick.status().header.member_id, grant(other, 60)
    (orders(sick) / "apply").touch()
    wait_until(lambda: other.status().leader not in (0, sick_id), "another leader")
    assert renew(other, lease) == 60


@pytest.mark.parametrize("is_calm", [False, True])
def test_the_watches_of_a_follower_whose_disk_hangs_end(cluster: Cluster, is_calm: bool) -> None:
    """A calm member's event loop waits for the disk itself. Two connections reach both loops."""
    leader = cluster.leader()
    sick = next(member for member in cluster.members if member is not leader)
    is_over = threading.Event()

    def requests() -> Iterator[rpc_pb2.WatchRequest]:
        yield rpc_pb2.WatchRequest(create_request=rpc_pb2.WatchCreateRequest(key=b"quiet"))
        is_over.wait()

    with contextlib.ExitStack() as stack:
        stack.callback(is_over.set)
        channels = [stack.enter_context(grpc.insecure_channel(sick.endpoint, [("grpc.use_local_subchannel_pool", 1)])) for _ in range(2)]
        watches = []
        for channel in channels:
            watches.append(rpc_pb2_grpc.WatchStub(channel).Watch(requests(), timeout=60))
            assert next(watches[-1]).created
        if not is_calm:
            keep_loops_off_the_disk(sick)
        stack.enter_context(repeating(lambda: put(leader), 0))
        wait_until(lambda: leader.revision() > 100, "one write to follow another")
        (orders(sick) / "hang").touch()
        for watch in watches:
            with pytest.raises(grpc.RpcError) as ended:
                next(watch)
            assert ended.value.code() == grpc.StatusCode.UNAVAILABLE
    assert "this member is sick" in sick.log


@pytest.mark.long("store")
def test_the_lead_does_not_go_round_if_all_disks_crawl(cluster: Cluster) -> None:
    for member in cluster.members:
        keep_loops_off_the_disk(member)
    leader = cluster.leader()
    term = leader.status().raftTerm
    for member in cluster.members:
        (orders(member) / "crawl").touch()
    with repeating(lambda: put(leader), 0.3):
        for member in cluster.members * 2:
            put(member)
    assert leader.status().raftTerm <= term + 1
    assert not any("is sick" in member.log for member in cluster.members)
