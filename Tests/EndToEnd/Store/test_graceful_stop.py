"""Clients of etcd's Go library keep their watches, leases and locks while members and proxies are restarted with SIGTERM."""

import signal
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from command_line import Client, Running
from etcd3.etcdrpc import rpc_pb2 as pb
from harness import Cluster, Member, clean_environment, current_etcd_program
from proxy_harness import Proxy, metric
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd serves nothing before it has a leader, and its proxy promises less")

MakeCluster = Callable[..., Cluster]
Start = Callable[..., Running]
ROOT = ("--user=root:word", "--dial-timeout=60s", "--command-timeout=60s")
LONG = pytest.mark.long("store")


def etcdctl(member: Member) -> Client:
    return Client(current_etcd_program("etcdctl"), member)


def ask(member: Member, *words: str) -> bytes:
    output, problems, status = etcdctl(member).run(*ROOT, *words)
    assert status == 0, problems
    return output


def assert_prints(client: Running, text: bytes) -> None:
    def has_printed() -> bool:
        assert client.process.poll() is None, client.end()
        client.output += client.process.stdout.read() or b""
        return text in client.output

    wait_until(has_printed, f"{client.arguments} to print {text!r}")


def await_connections(clients: list[Running]) -> None:
    """A Go client's pauses grow until it has a connection. One that misses several restarts in a row loses its lease."""

    def are_connected() -> bool:
        for client in clients:
            assert client.process.poll() is None, client.end()
        sockets = subprocess.check_output(["ss", "-Htnp", "state", "established"], text=True)
        return all(f"pid={client.process.pid}," in sockets for client in clients)

    wait_until(are_connected, "the clients to connect again")


@pytest.mark.parametrize(("victim", "rounds"), [
    pytest.param("leader", 2, marks=pytest.mark.basic),
    *(pytest.param(victim, 15, marks=LONG) for victim in ("lone member", "leader", "proxy", "proxy's member")),
])
def test_a_restart_ends_no_watch_lease_or_lock(make_cluster: MakeCluster, start: Start, victim: str, rounds: int) -> None:
    cluster = make_cluster(1 if victim == "lone member" else 3, flags=["--bcrypt-cost=4"]).start()
    first = cluster.members[0]
    proxy = Proxy.before(cluster.members).wait_ready() if "proxy" in victim else None
    ask(first, "user", "add", "root:word")
    ask(first, "auth", "enable")
    # Each client knows one address, so it has to come back to the very program that was restarted.
    clients = [etcdctl(proxy or cluster.members[number % len(cluster.members)]) for number in range(12)]
    watches = [start(client, *ROOT, "watch", "key", "--rev=1") for client in clients]
    # The output of `ask` has the ids masked.
    grant = [current_etcd_program("etcdctl"), "--endpoints", first.endpoint, *ROOT, "lease", "grant", "30"]
    leases = [subprocess.check_output(grant, text=True, env=clean_environment()).split()[1] for _ in range(3)]
    keepers = [start(client, *ROOT, "lease", "keep-alive", lease) for client, lease in zip(clients, leases)]
    locks = []
    for client in clients[:3]:
        locks.append(start(client, *ROOT, "lock", "--ttl=30", "lock"))
        wait_until(lambda: len(ask(first, "get", "--prefix", "--keys-only", "lock/").split()) == len(locks), "the client to queue for the lock")

    for number in range(rounds + 1):
        if number:
            if victim == "proxy's member":
                stopped = wait_until(lambda: next((each for each in cluster.members if each.endpoint in (proxy.upstream() or "")), None), "a link")
            else:
                stopped = proxy or wait_until(lambda: next((each for each in cluster.members if metric(each, "etcd_server_is_leader")), None), "a leader")
            assert stopped.stop() == 0
            stopped.start().wait_ready()
        ask(first, "put", "key", f"value-{number}")
        for watch in watches:
            assert_prints(watch, f"value-{number}\n".encode())
        await_connections(keepers + locks)

    for watch in watches:
        assert watch.output.decode().split()[2::3] == [f"value-{number}" for number in range(rounds + 1)]
    for keeper in keepers:
        keeper.process.stdout.read()
    for keeper in keepers:
        assert_prints(keeper, b"keepalived")
    for place, holder in enumerate(locks):
        assert_prints(holder, b"lock/")
        assert not any(waiter.process.stdout.read() for waiter in locks[place + 1 :])
        assert holder.end(signal.SIGINT)[2] == 0


def test_a_watch_that_returns_before_its_member_has_a_leader_is_kept(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3).start()
    cluster.stop()
    early = cluster.members[0]
    # It then waits long enough for the others, however slowly they start.
    early.flags += ["--election-timeout=30000"]
    early.start()
    wait_until(early.revision, "the member to listen")
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"key"))
    stream = early.watch.Watch(iter([request]), timeout=180, metadata=[("hasleader", "true")])
    assert next(stream).created
    cluster.start()
    early.kv.Put(pb.PutRequest(key=b"key", value=b"later"), timeout=60)
    assert next(stream).events[0].kv.value == b"later"


@LONG
def test_writes_under_way_get_their_answers(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3).start()
    leader = cluster.leader()
    other = next(member for member in cluster.members if member is not leader)

    def write_until_refused(key: bytes) -> int:
        answered = 0
        try:
            while True:
                leader.kv.Put(pb.PutRequest(key=key), timeout=60)
                answered += 1
        except grpc.RpcError:
            return answered

    keys = [b"key-%d" % number for number in range(8)]
    with ThreadPoolExecutor(len(keys)) as threads:
        writers = threads.map(write_until_refused, keys)
        wait_until(lambda: (other.revision() or 0) > 200, "the writers to be busy")
        assert leader.stop() == 0
    assert [other.kv.Range(pb.RangeRequest(key=key), timeout=60).kvs[0].version for key in keys] == list(writers)
