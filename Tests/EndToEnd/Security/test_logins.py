"""Logins on a cluster of three: tokens, the rights on each way in, and the holes that etcd has had."""

import json
import signal
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member, Processes, Server, clean_environment, current_etcd_program
from live_folder import contents_in
from logins import (
    BAD_LOGIN,
    BAD_TOKEN,
    DENIED,
    NO_USER,
    QUICK_HASHES,
    Caller,
    WatchStream,
    b64,
    enable_logins,
    encoded,
    error_in,
    password_of,
    prefix,
)
from waiting import wait_until
from web_socket import WebSocket

pytestmark = pytest.mark.gulpd_only("etcd 3.5.1 has these holes")

WATCH_DENIED = f"rpc error: code = PermissionDenied desc = {DENIED}"
FOR_ROOT = {
    "kv/compaction": {"revision": 1},
    "cluster/member/add": {"peerURLs": ["http://127.0.0.1:1"]},
    "cluster/member/remove": {"ID": 1},
    "cluster/member/update": {"ID": 1, "peerURLs": ["http://127.0.0.1:1"]},
    "cluster/member/promote": {"ID": 1},
    "maintenance/alarm": {"action": "ACTIVATE", "alarm": "NOSPACE"},
    "maintenance/transfer-leadership": {"targetID": 1},
    **{f"maintenance/{call}": {} for call in ("defragment", "snapshot", "hash", "hashkv")},
    **{f"auth/{call}": {} for call in ("enable", "disable", "status", "user/list", "role/list")},
    **{f"auth/user/{call}": {"name": "root"} for call in ("add", "get", "delete", "changepw", "grant", "revoke")},
    **{f"auth/role/{call}": {"name": "root", "role": "root"} for call in ("add", "get", "delete", "grant", "revoke")},
}
FOR_OWNERS = {
    **{f"kv/{call}": {"key": "secret/a"} for call in ("range", "put", "deleterange")},
    "kv/txn": {"compare": [{"key": "secret/a"}]},
    "watch": {"create_request": {"key": "secret/a"}},
    "lease/leases": {},
    **{call: {"name": b64("secret")} for call in ("lock/lock", "election/campaign", "election/leader", "election/observe")},
    "lock/unlock": {"key": "secret/a"},
    **{f"election/{call}": {"leader": {"key": "secret/a", "rev": 1}} for call in ("proclaim", "resign")},
}
FOR_USERS = {
    "lease/grant": {"TTL": 60},
    "lease/timetolive": {"ID": 1},
    "lease/keepalive": {"ID": 1},
    "cluster/member/list": {},
    "maintenance/status": {},
    "maintenance/alarm": {},
}


@pytest.fixture(scope="module")
def cluster(server: Server, module_processes: Processes) -> Iterator[Cluster]:
    cluster = Cluster(server, module_processes, 3, flags=[*QUICK_HASHES, "--log-level", "debug"]).start()
    yield cluster
    cluster.close()


@pytest.fixture(scope="module")
def leader(cluster: Cluster) -> Member:
    """The leader at the start, when no login is needed to ask for it."""
    return cluster.leader()


@pytest.fixture(scope="module")
def root(cluster: Cluster, leader: Member) -> Caller:
    """Root at a follower, so that writes and keep-alives are forwarded."""
    root = enable_logins(next(member for member in cluster.members if member is not leader))
    root.lease_with("secret/a")
    return root


@pytest.fixture(scope="module")
def ada(root: Caller) -> Caller:
    return root.new_user("ada")


def test_a_user_reaches_its_own_keys_through_every_member(cluster: Cluster, root: Caller) -> None:
    user = root.new_user("everywhere")
    for member in cluster.members:
        user.at(member).do("kv/put", key="everywhere/a", value=member.name)
        assert user.at(member).do("kv/range", **prefix("everywhere"))["kvs"][0]["value"] == b64(member.name)
        for serializable in (False, True):
            assert user.at(member).error("kv/range", key="secret/a", serializable=serializable) == DENIED


def test_cve_2026_33413_no_call_is_open_to_anybody(root: Caller) -> None:
    for token, expected in ((None, NO_USER), ("aaaaaaaaaaaaaaaa.1", BAD_TOKEN), ("confined:", BAD_TOKEN)):
        for path, request in [*FOR_ROOT.items(), *FOR_OWNERS.items(), *FOR_USERS.items(), ("lease/revoke", {"ID": 1})]:
            assert Caller(root.member, token).error(path, **request) == expected, path


def test_a_login_alone_gives_only_the_harmless_calls(ada: Caller) -> None:
    for path, request in [*FOR_ROOT.items(), *FOR_OWNERS.items()]:
        assert ada.error(path, **request) == DENIED, path
    for path, request in FOR_USERS.items():
        ada.do(path, **request)
    assert ada.do("auth/user/get", name="ada")["roles"] == ["ada"]
    assert ada.do("auth/role/get", role="ada")["perm"] == [encoded({"permType": "READWRITE", **prefix("ada")})]


def test_health_and_metrics_stay_open(root: Caller) -> None:
    for page in ("/health", "/livez", "/readyz", "/metrics", "/version"):
        assert root.member.http(page, timeout=30)[0] == 200, page
    assert root.member.channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=30) == b"\x08\x01"


def test_a_streamed_range_is_judged(ada: Caller) -> None:
    stream = ada.member.channel.unary_stream("/etcdserverpb.KV/RangeStream", rpc_pb2.RangeRequest.SerializeToString)
    assert list(stream(rpc_pb2.RangeRequest(key=b"ada/", range_end=b"ada0"), metadata=ada.metadata, timeout=30))
    with pytest.raises(grpc.RpcError) as refusal:
        list(stream(rpc_pb2.RangeRequest(key=b"ada/", range_end=b"\0"), metadata=ada.metadata, timeout=30))
    assert (refusal.value.code(), refusal.value.details()) == (grpc.StatusCode.PERMISSION_DENIED, DENIED)


def test_cve_2023_32082_a_lease_reveals_no_key(cluster: Cluster, root: Caller, ada: Caller) -> None:
    foreign, own = root.lease_with("secret/leased"), ada.lease_with("ada/leased")
    for caller in map(ada.at, cluster.members):
        assert "keys" not in caller.do("lease/timetolive", ID=foreign)
        assert caller.do("lease/timetolive", ID=own, keys=True)["keys"] == [b64("ada/leased")]
        assert caller.do("lease/keepalive", ID=own)["result"]["TTL"] == "600"
        for call in ("timetolive", "keepalive", "revoke"):
            assert caller.error(f"lease/{call}", ID=foreign, keys=True) == DENIED


def test_cve_2026_33343_nested_transactions_are_judged(ada: Caller) -> None:
    for operation in ("request_range", "request_put", "request_delete_range"):
        for key, expected in (("ada/nested", None), ("secret/a", DENIED)):
            nested = {"request_txn": {"failure": [{"request_txn": {"success": [{operation: {"key": key}}]}}]}}
            assert ada.error("kv/txn", success=[nested]) == expected


def test_cve_2026_44283_a_put_in_a_transaction_is_judged_as_any_put(root: Caller) -> None:
    writer = root.new_user("writer", "WRITE")
    for fields, expected in (({}, None), ({"prev_kv": True}, DENIED), ({"lease": root.lease_with("secret/b")}, DENIED)):
        put = {"key": "writer/a", **fields}
        assert writer.error("kv/put", **put) == expected
        assert writer.error("kv/txn", success=[{"request_put": put}]) == expected


def test_ghsa_xg4h_a_watch_to_the_end_of_the_keys_is_judged_as_a_range(ada: Caller) -> None:
    with WatchStream(ada.member.channel, ada.metadata) as stream:
        # The answers keep the order of the requests, although a refusal takes longer.
        stream.request("ada/a", "\0")
        stream.request("ada/a")
        refused, created = stream.next(), stream.next()
        assert (refused.watch_id, refused.created, refused.canceled, refused.cancel_reason) == (-1, True, True, WATCH_DENIED)
        assert (created.watch_id, created.created, created.canceled) == (0, True, False)


def test_a_running_watch_ends_when_its_right_is_revoked(leader: Member, root: Caller) -> None:
    user = root.new_user("watcher")
    root.do("auth/role/grant", name="watcher", perm={"key": "kept"})
    with WatchStream(leader.channel, user.metadata) as stream:
        lost, kept = stream.create("watcher/a").watch_id, stream.create("kept").watch_id
        root.do("kv/put", key="watcher/a", value="before")
        root.revoke("watcher")
        root.do("kv/put", key="watcher/a", value="after")
        root.do("kv/put", key="kept")
        assert stream.next().events[0].kv.value == b"before"
        ended = stream.next()
        assert (ended.watch_id, ended.canceled, ended.cancel_reason) == (lost, True, WATCH_DENIED)
        assert stream.next().watch_id == kept


def test_a_waiting_lock_ends_and_leaves_the_queue_when_it_may_no_longer_write(root: Caller) -> None:
    user = root.new_user("locker")
    root.do("lock/lock", name=b64("locker/l"))

    def queued() -> int:
        return int(root.do("kv/range", **prefix("locker"))["count"])

    with user.open("lock/lock", name=b64("locker/l")) as waiting:
        wait_until(lambda: queued() == 2, "the user to wait for the lock")
        root.do("auth/role/grant", name="locker", perm={"permType": "READ", **prefix("locker")})
        refusal = json.load(waiting.getresponse())
    assert (refusal["code"], refusal["error"]) == (2, DENIED)
    wait_until(lambda: queued() == 1, "the user's key to go")


def test_an_observer_ends_when_its_right_is_revoked(root: Caller) -> None:
    user = root.new_user("observer", "READ")
    leader = root.do("election/campaign", name=b64("observer/e"), value="before")["leader"]
    with user.open("election/observe", name=b64("observer/e")) as observing:
        lines = observing.getresponse()
        assert json.loads(lines.readline())["result"]["kv"]["value"] == b64("before")
        root.revoke("observer")
        root.do("kv/put", key=f"observer/e/{int(leader['lease']):x}", value="after")
        assert [error_in(json.loads(line)) for line in lines] == [DENIED]


def test_a_web_socket_passes_its_token_as_a_protocol(ada: Caller) -> None:
    bearer = {"Sec-WebSocket-Protocol": f"Bearer, {ada.token}"}
    for headers, key, expected in ((bearer, "ada/a", None), (bearer, "secret/a", DENIED), ({}, "ada/a", NO_USER)):
        with WebSocket(ada.member.client_port, "/v3/watch", headers=headers) as socket:
            socket.send(encoded({"create_request": {"key": key}}))
            assert error_in(socket.receive()) == expected


def test_a_member_that_lags_honours_a_new_token_and_a_new_right(leader: Member, root: Caller) -> None:
    lagging = root.member
    lagging.process.send_signal(signal.SIGSTOP)
    try:
        user = root.at(leader).new_user("early").at(lagging)
        with user.open("kv/put", key="early/a") as waiting:
            lagging.process.send_signal(signal.SIGCONT)
            assert error_in(json.load(waiting.getresponse())) is None
    finally:
        lagging.process.send_signal(signal.SIGCONT)


def test_a_token_with_a_future_index_is_refused_instead_of_awaited(ada: Caller) -> None:
    for index in (10**15, 2**64 - 1, 2**64):
        assert Caller(ada.member, f"{ada.token[:16]}.{index}").error("kv/range", key="ada/a") == BAD_TOKEN


def test_a_new_password_and_a_deletion_void_tokens_on_every_member(cluster: Cluster, root: Caller) -> None:
    first = root.new_user("fickle")
    root.do("auth/user/changepw", name="fickle", password="another password")
    assert first.error("auth/authenticate", name="fickle", password=password_of("fickle")) == BAD_LOGIN
    second = first.log_in("fickle", "another password")
    second.do("kv/range", key="fickle/a")
    assert {first.at(member).error("kv/range", key="fickle/a") for member in cluster.members} == {BAD_TOKEN}
    root.do("auth/user/delete", name="fickle")
    root.do("auth/user/add", name="fickle", password="another password")
    assert {second.at(member).error("kv/range", key="fickle/a") for member in cluster.members} == {BAD_TOKEN}


def test_passwords_count_up_to_72_bytes_and_past_a_nul(root: Caller) -> None:
    assert root.error("auth/user/add", name="long", password="x" * 73) == "bcrypt: password length exceeds 72 bytes"
    for name, password in (("long", "x" * 72), ("nul", "before\0after")):
        root.do("auth/user/add", name=name, password=password)
        root.log_in(name, password)
        for wrong in (password[:6], password[:-1] + "!"):
            assert root.error("auth/authenticate", name=name, password=wrong) == BAD_LOGIN
    assert root.error("auth/authenticate", name="nobody", password="x") == BAD_LOGIN


def test_a_grant_without_a_permission_is_an_error(root: Caller, ada: Caller) -> None:
    assert root.error("auth/role/grant", name="ada") == "etcdserver: permission not given"


def test_cve_2020_15115_a_short_password_gets_a_warning(root: Caller) -> None:
    root.do("auth/user/add", name="careless", password="1234567")

    def warnings() -> list[str]:
        return [line for line in root.member.log.splitlines() if "fewer than 8 bytes" in line]

    assert ["careless" in line for line in wait_until(warnings, "the warning")] == [True]


def test_cve_2021_28235_no_password_or_token_reaches_a_log_or_a_file(cluster: Cluster, root: Caller) -> None:
    user = root.new_user("discreet")
    user.do("kv/put", key="discreet/a", value="a value in the files")
    assert user.error("auth/authenticate", name=password_of("discreet"), password="mistyped secret") == BAD_LOGIN
    for member in cluster.members:
        user.at(member).do("kv/range", key="discreet/a")
        written = b"".join([member.log_path.read_bytes(), *contents_in(member.data, "member/log/records/*.log").values()])
        assert b"a value in the files" in written
        for secret in (password_of("discreet"), "mistyped secret", user.token[:16]):
            assert secret.encode() not in written


def test_many_logins_at_once_all_succeed(ada: Caller) -> None:
    with ThreadPoolExecutor(50) as pool:
        tokens = set(pool.map(lambda _: ada.log_in("ada").token, range(100)))
    assert len(tokens) == 100


def test_etcdctl_logs_in(cluster: Cluster, ada: Caller) -> None:
    def etcdctl(*arguments: str) -> subprocess.CompletedProcess:
        argv = [current_etcd_program("etcdctl"), "--endpoints", cluster.endpoints, "--command-timeout", "30s", *arguments]
        return subprocess.run(argv, env=clean_environment(), capture_output=True, text=True, timeout=60)

    as_ada = f"--user=ada:{password_of('ada')}"
    assert etcdctl(as_ada, "put", "ada/tool", "hello").stdout == "OK\n"
    assert etcdctl(as_ada, "lock", "ada/lock", "echo", "locked").stdout == "locked\n"
    assert DENIED in etcdctl(as_ada, "get", "secret/a").stderr
    assert "ada" in etcdctl(f"--user=root:{password_of('root')}", "user", "list").stdout.split()
