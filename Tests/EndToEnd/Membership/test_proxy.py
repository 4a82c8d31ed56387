"""A proxy keeps a member's promises, also when members fail. Tests/Conformance compares its single answers with etcd's."""

import base64
import json
import random
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2 as pb
from etcd3.etcdrpc import rpc_pb2_grpc as stubs
from gateway import Gateway, b64
from harness import Cluster, Member, Processes, Server, clean_environment, current_etcd, free_ports, in_venv
from hosts import HostsImpossible, make_hosts
from proxy_harness import Proxy, metric
from waiting import wait_until
from web_socket import WebSocket

pytestmark = pytest.mark.gulpd_only("etcd's proxy promises less")

MakeCluster = Callable[..., Cluster]
WAIT = 90
# Keeps gRPC from reading far ahead of the test.
SMALL_WINDOW = [("grpc.http2.bdp_probe", 0), ("grpc.max_receive_message_length", -1)]
WATCHERS = "etcd_debugging_mvcc_watcher_total"
HITS = "etcd_grpc_proxy_cache_hits_total"


@pytest.fixture
def member(make_cluster: MakeCluster) -> Member:
    return make_cluster(1).start().members[0]


@pytest.fixture
def proxy(member: Member) -> Proxy:
    return Proxy.before([member]).wait_ready()


def put(target: Member, key: bytes, value: bytes = b"") -> int:
    return target.kv.Put(pb.PutRequest(key=key, value=value), timeout=WAIT).header.revision


def get(target: Member, key: bytes, end: bytes = b"", **options: object) -> pb.RangeResponse:
    return target.kv.Range(pb.RangeRequest(key=key, range_end=end, **options), timeout=WAIT)


def watch(target: Member, key: bytes, metadata: tuple = (), **options: object) -> Iterator[pb.WatchResponse]:
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=key, **options))
    stream = stubs.WatchStub(target.channel).Watch(iter([request]), timeout=WAIT, metadata=metadata)
    assert next(stream).created
    return stream


def revisions(stream: Iterator[pb.WatchResponse], last: int) -> list[int]:
    seen = []
    while last not in seen:
        answer = next(stream)
        assert not answer.canceled
        seen += [event.kv.mod_revision for event in answer.events]
    return seen


def renew(target: Member, *leases: int) -> list[tuple[int, int]]:
    requests = (pb.LeaseKeepAliveRequest(ID=lease) for lease in leases)
    return [(answer.ID, answer.TTL) for answer in stubs.LeaseStub(target.channel).LeaseKeepAlive(requests, timeout=WAIT)]


def post(target: Member, path: str, **body: object) -> dict:
    status, _, answer = Gateway(target).call(f"/v3/{path}", body)
    assert status == 200, answer
    return answer


def etcdctl(target: Member, *words: object, expect: int = 0) -> str:
    argv = [in_venv("etcdctl"), f"--endpoints={target.endpoint}", "--dial-timeout=60s", "--command-timeout=60s", *map(str, words)]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=WAIT, env=clean_environment())
    assert done.returncode == expect, done.stderr
    return done.stderr if expect else done.stdout


def test_watches_of_one_range_cost_the_member_one(member: Member, proxy: Proxy) -> None:
    first = put(member, b"k")
    starts = [0, first, first + 2] * 10
    streams = [watch(proxy, b"k", start_revision=start) for start in starts]
    wait_until(lambda: metric(member, WATCHERS) == 1, "the watches to be merged")
    last = [put(member, b"k") for _ in range(3)][-1]
    for start, stream in zip(starts, streams):
        assert revisions(stream, last) == list(range(start or first + 1, last + 1))
        stream.cancel()
    wait_until(lambda: metric(member, WATCHERS) == 0, "the member's watch to end")


@pytest.mark.parametrize("fault", ["killed", "frozen", "cut off"])
def test_calls_move_from_a_failed_member_to_one_that_was_not_named(make_cluster: MakeCluster, processes: Processes, fault: str) -> None:
    cluster = make_cluster(3, flags=["--election-timeout=500"])
    victim, other, _ = cluster.members
    (hidden,) = free_ports(1)
    victim.flags.append(f"--listen-peer-urls=http://127.0.0.1:{hidden}")
    link = processes.start([sys.executable, Path(__file__).parents[1] / "link.py", f"{victim.peer_port}:{hidden}"], "link")
    cluster.start()
    proxy = Proxy.before([victim]).wait_ready()
    post(proxy, "lease/grant", ID=7, TTL=600)
    stream = watch(proxy, b"k")
    written = [put(proxy, b"k", b"old")]
    assert get(proxy, b"k").kvs[0].value == b"old"

    (link if fault == "cut off" else victim.process).send_signal(signal.SIGKILL if fault == "killed" else signal.SIGSTOP)
    written += [put(other, b"k", b"new") for _ in range(20)]
    assert get(proxy, b"k").kvs[0].value == b"new"
    assert renew(proxy, 7) == [(7, 600)]
    written.append(put(proxy, b"k"))
    assert revisions(stream, written[-1]) == written
    assert proxy.upstream() != victim.endpoint


def test_a_write_whose_answer_is_lost_is_not_sent_again(member: Member, processes: Processes) -> None:
    (port,) = free_ports(1)
    link = processes.start([sys.executable, Path(__file__).parents[1] / "link.py", f"{port}:{member.client_port}"], "link")
    detour = Member(member.server, processes, "detour", port, 0, processes.directory, "")
    proxy = Proxy.before([detour]).wait_ready()
    link.send_signal(signal.SIGSTOP)
    write = proxy.kv.Put.future(pb.PutRequest(key=b"k"), timeout=WAIT)
    wait_until(lambda: proxy.upstream() == member.endpoint, "the proxy to find the member's own address")
    link.kill()
    assert write.exception().details() == "etcdserver: request timed out, possibly due to connection lost"
    assert get(proxy, b"k").count == 0


def test_cached_reads_see_every_write_that_went_past_the_proxy(member: Member, proxy: Proxy) -> None:
    dice = random.Random(1)
    queries = [{}, {"limit": 2}, {"count_only": True}, {"sort_order": "DESCEND", "sort_target": "MOD"}, {"min_mod_revision": 20}]
    for _ in range(100):
        for _ in range(dice.randrange(3)):
            key = dice.choice([b"a1", b"a2", b"a3", b"a4", b"other"])
            if dice.random() < 0.4:
                member.kv.DeleteRange(pb.DeleteRangeRequest(key=key), timeout=WAIT)
            else:
                put(member, key, dice.randbytes(dice.choice([1, 2000])))
        for options in dice.sample(queries, 3):
            assert get(proxy, b"a", b"b", **options) == get(member, b"a", b"b", **options)
    assert metric(proxy, HITS) > 30


def test_an_unchanged_answer_is_not_fetched_again_while_other_keys_change(member: Member, proxy: Proxy) -> None:
    put(member, b"large", bytes(500_000))
    for _ in range(10):
        revision = put(member, b"other")
        answer = get(proxy, b"large")
        assert (answer.header.revision, len(answer.kvs[0].value)) == (revision, 500_000)
    assert metric(member, "etcd_network_client_grpc_sent_bytes_total") < 600_000


def test_readers_that_share_requests_each_see_their_own_write(member: Member, proxy: Proxy) -> None:
    def is_fresh(_: int) -> bool:
        return put(member, b"k", bytes(2000)) <= get(proxy, b"k").kvs[0].mod_revision

    with ThreadPoolExecutor(8) as pool:
        assert all(pool.map(is_fresh, range(400)))


def test_keep_alives_are_merged_and_never_answered_from_memory(member: Member, proxy: Proxy) -> None:
    for lease in (1, 2):
        post(proxy, "lease/grant", ID=lease, TTL=600 + lease)

    def while_the_member_is_frozen() -> Iterator[pb.LeaseKeepAliveRequest]:
        """On a busy machine the member would otherwise answer each renewal before the next is sent."""
        member.process.send_signal(signal.SIGSTOP)
        try:
            yield from (pb.LeaseKeepAliveRequest(ID=lease) for lease in [1, 2] * 200)
        finally:
            member.process.send_signal(signal.SIGCONT)

    answers = stubs.LeaseStub(proxy.channel).LeaseKeepAlive(while_the_member_is_frozen(), timeout=WAIT)
    assert [(answer.ID, answer.TTL) for answer in answers] == [(1, 601), (2, 602)] * 200
    assert metric(member, "etcd_debugging_lease_renewed_total") < 200
    post(member, "lease/revoke", ID=1)
    assert renew(proxy, 1, 2) == [(1, 0), (2, 602)]


def test_a_client_that_does_not_read_holds_up_nobody_and_misses_nothing(member: Member, proxy: Proxy) -> None:
    with grpc.insecure_channel(proxy.endpoint, SMALL_WINDOW) as channel:
        request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k"))
        slow = stubs.WatchStub(channel).Watch(iter([request]), timeout=WAIT)
        assert next(slow).created
        quick, written = watch(proxy, b"k"), []
        for _ in range(60):
            written.append(put(member, b"k", bytes(500_000)))
            assert revisions(quick, written[-1]) == written[-1:]
        assert metric(proxy, "gulpd_proxy_events_sent_total") < 60 + 20
        assert revisions(slow, written[-1]) == written
        wait_until(lambda: metric(member, WATCHERS) == 1, "the watches to be merged again")


def test_long_streams_pass_whole_at_the_pace_of_their_reader(member: Member, proxy: Proxy) -> None:
    for number in range(32):
        put(member, b"k%d" % number, random.randbytes(500_000))
    request = pb.RangeRequest(key=b"k", range_end=b"l").SerializeToString()
    with grpc.insecure_channel(proxy.endpoint, SMALL_WINDOW) as channel:
        through = channel.unary_stream("/etcdserverpb.KV/RangeStream")(request, timeout=WAIT)
        first = next(through)
        direct = list(member.channel.unary_stream("/etcdserverpb.KV/RangeStream")(request, timeout=WAIT))
        assert metric(proxy, 'grpc_server_msg_sent_total{grpc_method="RangeStream"') < 2 / 3 * len(direct)
        assert [first, *through] == direct
    copy = member.processes.directory / "copy"
    etcdctl(proxy, "snapshot", "save", copy)
    assert copy.stat().st_size > 16_000_000


def test_without_a_quorum_only_calls_that_need_one_fail(make_cluster: MakeCluster) -> None:
    kept, lost = make_cluster(2, flags=["--election-timeout=500"]).start().members
    proxy = Proxy.before([kept], "--endpoints-auto-sync-interval=0").wait_ready()
    patient, strict = watch(proxy, b"k"), watch(proxy, b"k", metadata=(("hasleader", "true"),))
    get(proxy, b"k")
    lost.kill()
    with pytest.raises(grpc.RpcError):
        proxy.kv.Range(pb.RangeRequest(key=b"k"), timeout=1)
    with pytest.raises(grpc.RpcError, match="etcdserver: no leader"):
        next(strict)
    assert [proxy.http(path, WAIT)[0] for path in ("/health", "/readyz", "/livez", "/health?serializable=true")] == [503, 503, 200, 200]
    lost.start().wait_ready()
    revision = put(proxy, b"k")
    assert revisions(patient, revision) == [revision]


def test_another_cluster_at_the_same_address_is_refused(make_cluster: MakeCluster, member: Member, proxy: Proxy) -> None:
    member.kill()
    foreign = make_cluster(1, ports=[member.client_port, member.peer_port], directory="foreign", token="foreign").start()
    wait_until(lambda: "it belongs to cluster" in proxy.log, "the refusal")
    assert proxy.upstream() is None and proxy.http("/health")[0] == 503
    foreign.kill_all()
    member.start().wait_ready()
    assert put(proxy, b"k") == 2


def test_the_proxy_follows_when_every_member_is_replaced(make_cluster: MakeCluster, processes: Processes) -> None:
    # Self-repair reads the member list too, and its reads would be taken for the proxy's below.
    member = make_cluster(1, flags=["--autopilot=false"]).start().members[0]
    proxy = Proxy.before([member], "--advertise-client-url=").wait_ready()
    stream, old_id = watch(proxy, b"k"), member.status().header.member_id
    client, peer = free_ports(2)
    url = f"http://127.0.0.1:{peer}"
    new_id = post(proxy, "cluster/member/add", peerURLs=[url], isLearner=True)["member"]["ID"]
    heir = Member(member.server, processes, "heir", client, peer, processes.directory / "heir", f"{member.cluster},heir={url}")
    heir.flags += ["--initial-cluster-state=existing", "--autopilot=false"]
    early = Proxy.before([heir.start().wait_ready()])
    wait_until(lambda: "it is a learner" in early.log, "the learner to be refused")
    lists = 'grpc_server_handled_total{grpc_code="OK",grpc_method="MemberList"'
    before = metric(member, lists)
    wait_until(lambda: metric(member, lists) > before, "the proxy to read the members again")
    for change, subject in (("promote", new_id), ("remove", old_id)):
        wait_until(lambda: Gateway(member).call(f"/v3/cluster/member/{change}", {"ID": str(subject)})[0] == 200, change)
    member.wait_end()
    revision = put(early.wait_ready(), b"k")
    assert revisions(stream, revision) == [revision]
    assert [entry["name"] for entry in post(proxy, "cluster/member/list")["members"]] == ["heir"]


def test_a_proxy_is_an_endpoint_only_for_proxies_that_a_person_points_at_it(proxy: Proxy) -> None:
    assert put(Proxy.before([proxy]).wait_ready(), b"k") == 2
    with pytest.raises(grpc.RpcError, match="not a member"):
        proxy.maintenance.Status(pb.StatusRequest(), timeout=WAIT, metadata=[("gulp-proxy", "members-only")])


def test_the_platforms_mark_and_alarms_pass(member: Member, proxy: Proxy) -> None:
    post(proxy, "maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=member.status().header.member_id)
    assert proxy.http("/health") == member.http("/health") and proxy.http("/health?exclude=NOSPACE")[0] == 200
    grant = stubs.LeaseStub(proxy.channel).LeaseGrant
    with pytest.raises(grpc.RpcError, match="space exceeded"):
        grant(pb.LeaseGrantRequest(TTL=60), timeout=WAIT)
    assert grant(pb.LeaseGrantRequest(TTL=60), timeout=WAIT, metadata=[("gulp-platform", "1")]).TTL == 60


def test_json_locks_and_elections_keep_to_the_namespace(member: Member) -> None:
    for key in (b"a", b"n0"):
        put(member, key)
    (pages,) = free_ports(1)
    proxy = Proxy.before([member], "--namespace=n/", f"--metrics-addr=127.0.0.1:{pages}").wait_ready()
    with WebSocket(proxy.client_port, "/v3/watch") as page:
        page.send({"create_request": {"key": b64("\0"), "range_end": b64("\0")}})
        assert page.receive()["result"]["created"]
        lock = post(proxy, "lock/lock", name=b64("lock"))["key"]
        assert page.receive()["result"]["events"][0]["kv"]["key"] == lock
    assert get(member, b"n/" + base64.b64decode(lock)).count == 1
    with WebSocket(proxy.client_port, "/v3/lock/lock") as rival:
        rival.send({"name": b64("lock")})
        wait_until(lambda: get(proxy, b"\0", b"\0").count == 2, "the second caller to queue")
    wait_until(lambda: get(proxy, b"\0", b"\0").count == 1, "the second caller to leave the queue")
    post(proxy, "lock/unlock", key=lock)
    leader = post(proxy, "election/campaign", name=b64("chair"), value=b64("1"))["leader"]
    with Gateway(proxy).stream("/v3/election/observe", {"name": b64("chair")}) as observed:
        assert observed.lines(1)[0]["result"]["kv"]["key"] == leader["key"]
        post(proxy, "election/proclaim", leader=leader, value=b64("2"))
        assert observed.lines(1)[0]["result"]["kv"]["value"] == b64("2")
    post(proxy, "election/resign", leader=leader)
    assert etcdctl(proxy, "del", "", "--prefix") == "0\n"
    assert get(member, b"\0", b"\0").count == 2
    proxy.client_port = pages
    assert proxy.http("/version") == member.http("/version") and proxy.http("/v3/kv/range")[0] == 404


def test_proxies_of_gulpd_and_etcd_list_each_other(member: Member, reference: Server) -> None:
    flags = ["--resolver-prefix=proxies", "--resolver-ttl=600"]
    ours = Proxy.before([member], *flags).wait_ready()
    alias = f"127.0.0.1:{free_ports(1)[0]}"
    theirs = Proxy.before([member], *flags, f"--advertise-client-url={alias}", server=reference)

    def listed(proxy: Proxy) -> set[str]:
        answer = stubs.ClusterStub(proxy.channel).MemberList(pb.MemberListRequest(), timeout=WAIT, wait_for_ready=True)
        return {entry.clientURLs[0] for entry in answer.members if entry.name == socket.gethostname()}

    wait_until(lambda: listed(ours) == listed(theirs) == {ours.endpoint, alias}, "both to list both")
    assert ours.stop() == 0
    assert [record.key.decode() for record in get(member, b"p", b"q").kvs] == [f"proxies/{alias}"]


def test_logins_of_etcd_pass_and_share_nothing(make_cluster: MakeCluster, server: Server, reference: Server) -> None:
    member = make_cluster(1, server=reference, flags=["--bcrypt-cost=4"]).start().members[0]
    proxy = Proxy.before([member], server=server).wait_ready()
    put(proxy, b"k", b"secret")
    assert etcdctl(proxy, "get", "k") == "k\nsecret\n"
    etcdctl(proxy, "user", "add", "root:word")
    etcdctl(proxy, "auth", "enable")
    assert "user name is empty" in etcdctl(proxy, "get", "k", expect=1)
    assert etcdctl(proxy, "--user=root:word", "get", "k") == "k\nsecret\n"
    token = post(proxy, "auth/authenticate", name="root", password="word")["token"]
    permitted = watch(proxy, b"k", metadata=(("token", token),), start_revision=1)
    assert revisions(permitted, 2) == [2]
    with Gateway(proxy).stream("/v3/watch", {"create_request": {"key": b64("k")}}) as refused:
        assert refused.lines(1)[0]["result"]["canceled"]


def test_the_gateway_takes_turns_and_passes_over_a_dead_endpoint(three: Cluster) -> None:
    gateway = Proxy.before(three.members, command="gateway").wait_ready()

    def reached() -> set[str]:
        return {post(gateway, "maintenance/status")["header"]["member_id"] for _ in range(3)}

    assert len(reached()) == 3
    leader = three.leader()
    next(member for member in three.members if member is not leader).kill()
    assert len(reached()) == 2
    value = random.randbytes(1_400_000)
    put(gateway, b"k", value)
    assert get(gateway, b"k").kvs[0].value == value
    with socket.create_connection(("127.0.0.1", gateway.client_port), WAIT) as plain:
        plain.sendall(b"GET /version HTTP/1.0\r\n\r\n")
        assert json.loads(plain.makefile().read().splitlines()[-1])["etcdserver"]
    assert gateway.stop() == 0


@pytest.mark.needs_root("it runs a name server in a network namespace")
@pytest.mark.parametrize("command", ["gateway", "grpc-proxy"])
def test_srv_records_name_the_endpoints(server: Server, processes: Processes, request: pytest.FixtureRequest, command: str) -> None:
    try:
        (host,) = make_hosts(processes, 1)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    request.addfinalizer(host.end)
    resolver = processes.directory / "resolv.conf"
    resolver.write_text(f"nameserver {host.address}\n")
    zone = {"m.gulp.test": host.address, "_etcd-client-blue._tcp.gulp.test": [["m.gulp.test", 4001]]}
    name_server = [sys.executable, Path(__file__).parents[1] / "name_server.py", host.address, json.dumps(zone)]
    processes.start(["nsenter", f"--target={host.holder.pid}", "--net", *name_server], "dns")
    url = f"http://{host.address}:4001"
    host.start("member", server.binary, f"--listen-client-urls={url}", f"--advertise-client-urls={url}")

    def start(name: str) -> subprocess.Popen:
        argv = host.inside([server.binary, command, "start", "--discovery-srv=gulp.test", f"--discovery-srv-name={name}"])
        return processes.start(["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver, *argv], name)

    log = processes.directory / "red.log"
    wait_until(lambda: start("red").wait(WAIT) == 1 and "has no SRV records" in log.read_text(), "the name server's no")
    start("blue")
    write = [in_venv("etcdctl"), "--endpoints=127.0.0.1:23790", "put", "k", "v"]
    wait_until(lambda: host.run(*write).stdout == "OK\n", "a write through the proxy")


@pytest.mark.parametrize("command", ["gateway", "grpc-proxy"])
def test_every_flag_of_etcd_is_known(server: Server, command: str) -> None:
    reference = current_etcd()
    ours, theirs = (subprocess.check_output([kind.binary, command, "start", "--help"], text=True).split() for kind in (server, reference))
    assert {word for word in theirs if word.startswith("--")} - {word.rstrip(":") for word in ours} == {"--help"}


def test_wrong_flags_are_refused_by_name(member: Member) -> None:
    for flag, code, text in [
        ("--experimental-leasing-prefix=l", 1, "--experimental-leasing-prefix is refused"),
        ("--name=x", 2, "not defined: -name"),
        ("--endpoints=no-port", 1, "--endpoints"),
        ("--resolver-ttl=5", 1, "--resolver-prefix"),
        ("--max-send-bytes=-1", 2, "max-send-bytes"),
        (f"--listen-addr={member.endpoint}", 1, "own --listen-addr"),
        (f"--metrics-addr={member.endpoint}", 1, "in use"),
    ]:
        proxy = Proxy.before([member], flag)
        assert (proxy.wait_end(), text in proxy.log) == (code, True), proxy.log
