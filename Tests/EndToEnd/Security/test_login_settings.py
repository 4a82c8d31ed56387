"""Logins that need a member of their own: JWTs, certificates, lifetimes, hashes, restarts and snapshots."""

import base64
import json
import os
import re
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import etcd3
import grpc
import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import ROOT, Cluster, Member, Processes, current_etcd, current_etcd_program
from hostile import DATA, END_HEADERS, END_STREAM, HEADERS, PING, PREFACE, RESET, frame, head, message, text
from launch_harness import freeze, thaw
from logins import (
    BAD_LOGIN,
    BAD_TOKEN,
    DENIED,
    NO_USER,
    OLD_TOKEN,
    QUICK_HASHES,
    Caller,
    WatchStream,
    b64,
    enable_logins,
    password_of,
)
from snapshots import snapshot
from test_catch_up import FLAGS, assert_caught_up_by_one_snapshot, leave_behind
from transcript import check_page
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("these tests compare with etcd 3.5.16, or ask for more than it does")

MakeCluster = Callable[..., Cluster]
CURVES = {"ES256": "P-256", "ES384": "P-384", "ES512": "P-521"}
QUICK_ELECTION = ["--heartbeat-interval", "20", "--election-timeout", "200"]


def start_one(make_cluster: MakeCluster, name: str, *flags: str, **options: object) -> Member:
    return make_cluster(1, directory=name, flags=[*QUICK_HASHES, *QUICK_ELECTION, *flags], **options).start().members[0]


def openssl(*arguments: object, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *map(str, arguments)], input=given, capture_output=True, check=True).stdout


def make_keys(folder: Path, method: str) -> tuple[Path, Path]:
    """The files of a private and a public key for a method of signing."""
    private, public = folder / f"{method}.key", folder / f"{method}.pub"
    if method.startswith("HS"):
        private.write_bytes(openssl("rand", 48))
        return private, private
    if method in CURVES:
        kind = ["EC", "-pkeyopt", f"ec_paramgen_curve:{CURVES[method]}"]
    else:
        kind = ["ED25519" if method == "EdDSA" else "RSA"]
    openssl("genpkey", "-algorithm", *kind, "-out", private)
    openssl("pkey", "-in", private, "-pubout", "-out", public)
    return private, public


def signed(method: str, key: Path, **claims: object) -> str:
    """A JWT that the `openssl` program has signed, by HS256 or EdDSA."""

    def url_text(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    content = ".".join(url_text(json.dumps(part).encode()) for part in ({"alg": method}, claims))
    file = key.with_name("message")
    file.write_text(content)
    if method == "EdDSA":
        return f"{content}.{url_text(openssl('pkeyutl', '-sign', '-rawin', '-inkey', key, '-in', file))}"
    return f"{content}.{url_text(openssl('dgst', '-sha256', '-binary', '-mac', 'HMAC', '-macopt', f'hexkey:{key.read_bytes().hex()}', file))}"


@pytest.mark.parametrize(
    "method",
    ["RS256", "PS384", "ES512", "HS256"]
    + [pytest.param(name, marks=pytest.mark.long("security")) for name in "RS384 RS512 PS256 PS512 ES256 ES384 HS384 HS512".split()],
)
def test_etcd_and_gulpd_accept_each_others_jwts(make_cluster: MakeCluster, processes: Processes, method: str) -> None:
    private, public = make_keys(processes.directory, method)
    flag = f"--auth-token=jwt,sign-method={method},priv-key={private},pub-key={public}"
    theirs = enable_logins(start_one(make_cluster, "theirs", flag, server=current_etcd()))
    ours = enable_logins(start_one(make_cluster, "ours", flag))
    ours.at(theirs.member).do("kv/put", key="a")
    theirs.at(ours.member).do("kv/put", key="a")
    head, signature = theirs.token.rsplit(".", 1)
    forged = f"{head}.{'B' if signature[0] == 'A' else 'A'}{signature[1:]}"
    for member in (ours.member, theirs.member):
        assert Caller(member, forged).error("kv/put", key="a") == BAD_TOKEN


def test_a_change_outdates_a_jwt_also_for_calls_of_root(make_cluster: MakeCluster, processes: Processes) -> None:
    private, _ = make_keys(processes.directory, "EdDSA")
    root = enable_logins(start_one(make_cluster, "m", f"--auth-token=jwt,sign-method=EdDSA,priv-key={private}"))
    with WatchStream(root.member.channel, root.metadata) as stream:
        assert not stream.create("a").canceled
        root.do("auth/role/add", name="any")
        for path in ("kv/range", "kv/put", "auth/user/list", "maintenance/snapshot", "cluster/member/remove"):
            assert root.error(path, key="a") == OLD_TOKEN, path
        root.log_in("root").do("kv/put", key="a")
        assert stream.next().events, "a change to others does not end a running watch"


@pytest.mark.parametrize("method", ["HS256", "EdDSA"])
def test_a_jwt_of_another_issuer_needs_its_claims(make_cluster: MakeCluster, processes: Processes, method: str) -> None:
    private, public = make_keys(processes.directory, method)
    key = f"priv-key={private}" if method == "HS256" else f"pub-key={public}"
    anybody = Caller(start_one(make_cluster, "m", f"--auth-token=jwt,sign-method={method},{key}"))
    anybody.do("auth/user/add", name="root", password=password_of("root"))
    anybody.do("auth/user/grant", user="root", role="root")
    anybody.do("auth/enable")

    def error(**claims: object) -> str | None:
        return Caller(anybody.member, "Bearer " + signed(method, private, **claims)).error("kv/put", key="a")

    assert error(username="root", revision=3, exp=time.time() + 600) is None
    assert error(username="root", revision=3, exp=1) == error(username="root") == error(revision=3) == BAD_TOKEN
    if method == "EdDSA":
        assert "verify-only key" in anybody.error("auth/authenticate", name="root", password=password_of("root"))


def test_unusable_keys_stop_the_start(make_cluster: MakeCluster, processes: Processes) -> None:
    private, _ = make_keys(processes.directory, "ES256")
    other = processes.directory / "other.pub"
    other.write_bytes(openssl("pkey", "-pubout", given=openssl("ecparam", "-genkey", "-noout", "-name", "P-256")))
    for options, complaint in {
        f"sign-method=ES384,priv-key={private}": "ES384 needs an EC key on the curve P-384",
        f"sign-method=ES256,priv-key={private},pub-key={other}": "pub-key does not belong to priv-key",
        "sign-method=ES256,priv-key=missing": "cannot read the file of priv-key",
    }.items():
        member = make_cluster(1, flags=[f"--auth-token=jwt,{options}"]).members[0].start()
        assert member.wait_end() != 0 and complaint in member.log and not member.data.exists()


def test_an_unused_simple_token_lapses(make_cluster: MakeCluster) -> None:
    root = enable_logins(start_one(make_cluster, "m", "--auth-token-ttl", "1"))
    # Asking would renew the token, so this test has to sleep.
    time.sleep(1.1)
    assert root.error("kv/range", key="a") == BAD_TOKEN


@pytest.mark.parametrize("logs_in", [True, False], ids=["client-cert-auth", "only an authority"])
def test_cve_2018_16886_only_a_grpc_callers_own_certificate_logs_in(
    make_cluster: MakeCluster, processes: Processes, logs_in: bool
) -> None:
    authority = Authority(processes.directory / "ca")
    member = make_cluster(1, flags=[*QUICK_HASHES, *QUICK_ELECTION]).members[0]
    member.client_scheme = "https"
    member.flags += authority.issue("root").server_flags()[: None if logs_in else -1]
    root = enable_logins(member.start().wait_ready(), authority.anonymous.ssl_context())
    root.add_user("ada")
    ada = authority.issue("ada")
    assert Caller(member, context=root.context).error("kv/range", key="a") == NO_USER
    with Caller(member, context=ada.ssl_context()).open("kv/range", key="ada/a") as connection:
        answer = connection.getresponse()
        assert answer.status == 400 and ("CommonName of client" if logs_in else NO_USER) in answer.read().decode()

    with grpc.secure_channel(member.endpoint, ada.grpc_credentials()) as channel:

        def error(key: bytes, *metadata: tuple[str, str]) -> str | None:
            try:
                rpc_pb2_grpc.KVStub(channel).Put(rpc_pb2.PutRequest(key=key), metadata=metadata, timeout=30)
            except grpc.RpcError as refusal:
                return refusal.details()
            return None

        assert (error(b"ada/a"), error(b"a")) == ((None, DENIED) if logs_in else (NO_USER, NO_USER))
        assert error(b"a", *root.metadata) is None
        assert error(b"ada/a", ("token", "wrong")) == BAD_TOKEN
        assert error(b"ada/a", ("grpcgateway-accept", "*/*")) == NO_USER


def test_a_certificate_counts_at_a_member_that_has_not_heard_of_the_logins(make_cluster: MakeCluster, processes: Processes) -> None:
    authority = Authority(processes.directory / "ca")
    cluster = make_cluster(3, flags=QUICK_HASHES).secure(authority, peers=False).start()
    leader = cluster.leader()
    lagging = next(member for member in cluster.members if member is not leader)
    root = enable_logins(leader, authority.anonymous.ssl_context())
    with grpc.secure_channel(lagging.endpoint, authority.issue("root").grpc_credentials()) as channel:
        kv = rpc_pb2_grpc.KVStub(channel)
        for _ in range(5):
            root.do("auth/disable")
            kv.Put(rpc_pb2.PutRequest(key=b"before"), timeout=30)
            freeze(lagging.process.pid)
            try:
                Caller(leader, context=root.context).do("auth/enable")
                put = kv.Put.future(rpc_pb2.PutRequest(key=b"after"), timeout=30)
                root = root.log_in("root")
            finally:
                thaw(lagging.process.pid)
            assert put.result().header.revision


def test_a_cancelled_call_does_not_fall_back_to_the_certificate(make_cluster: MakeCluster, processes: Processes) -> None:
    """A call's metadata go with its end, which may come before its message is handled. A proxy passes such ends on."""
    authority = Authority(processes.directory / "ca")
    member = make_cluster(1, flags=[*QUICK_HASHES, *QUICK_ELECTION]).secure(authority, peers=False).start().members[0]
    root = enable_logins(member, authority.anonymous.ssl_context())
    context = authority.issue("root").ssl_context()
    context.set_alpn_protocols(["h2"])
    with context.wrap_socket(socket.create_connection(("127.0.0.1", member.client_port), 30), server_hostname="127.0.0.1") as proxy:
        proxy.sendall(
            PREFACE
            + frame(HEADERS, END_HEADERS, 1, head("KV/Put", b"\0" + text("grpcgateway-accept") + text("*/*")))
            + frame(DATA, END_STREAM, 1, message(rpc_pb2.PutRequest(key=b"cancelled").SerializeToString()))
            + frame(RESET, 0, 1, (8).to_bytes(4))
            + frame(PING, 0, 0, b"all read")
        )
        received = b""
        while b"all read" not in received:
            part = proxy.recv(4096)
            assert part, "the member closed the connection"
            received += part
    root.do("kv/put", key="later")
    assert "kvs" not in root.do("kv/range", key="cancelled")


def test_the_python_client_logs_in(make_cluster: MakeCluster, processes: Processes) -> None:
    """Its gRPC sends a token only over TLS."""
    authority = Authority(processes.directory / "ca")
    member = make_cluster(1, flags=[*QUICK_HASHES, *QUICK_ELECTION]).secure(authority, peers=False).start().members[0]
    own = authority.anonymous
    enable_logins(member, own.ssl_context()).add_user("ada")
    login = {"user": "ada", "password": password_of("ada")}
    with etcd3.client("127.0.0.1", member.client_port, own.ca, own.key, own.cert, timeout=30, **login) as client:
        client.put("ada/a", "hello", lease=client.lease(60))
        assert client.get("ada/a")[0] == b"hello"
        with pytest.raises(grpc.RpcError, match=DENIED):
            client.get("a")


def test_switching_logins_on_ends_anonymous_watches_and_off_voids_tokens(make_cluster: MakeCluster) -> None:
    member = start_one(make_cluster, "m")
    with WatchStream(member.channel, []) as stream:
        stream.create("a")
        root = enable_logins(member)
        root.do("kv/put", key="a")
        assert stream.next().cancel_reason == f"rpc error: code = InvalidArgument desc = {NO_USER}"
    # A member that is alone answers such a read on the event loop.
    assert Caller(member).error("kv/range", key="a") == NO_USER
    root.do("auth/disable")
    Caller(member, "ignored").do("kv/range", key="a")
    root.do("auth/enable")
    assert root.error("kv/range", key="a") == BAD_TOKEN


def test_rights_survive_a_crash_and_a_stop(make_cluster: MakeCluster) -> None:
    member = start_one(make_cluster, "m")
    ada = enable_logins(member).new_user("ada")
    for end in (member.kill, member.stop):
        end()
        member.start().wait_ready()
        assert ada.error("kv/put", key="ada/a") == BAD_TOKEN
        ada = ada.log_in("ada")
        assert (ada.error("kv/put", key="ada/a"), ada.error("kv/put", key="a")) == (None, DENIED)
        assert Caller(member).error("kv/range", key="ada/a", serializable=True) == NO_USER


@pytest.mark.long("security")
def test_rights_arrive_with_a_snapshot(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, flags=[*FLAGS, *QUICK_HASHES])
    leader, away = leave_behind(cluster)
    root = enable_logins(leader)
    root.add_user("ada")
    away.start().wait_ready()
    ada = Caller(away).log_in("ada")
    assert (ada.error("kv/range", key="ada/a"), ada.error("kv/range", key="small")) == (None, DENIED)
    assert Caller(away).error("kv/range", key="small", serializable=True) == NO_USER
    root.do("auth/disable")
    assert_caught_up_by_one_snapshot(cluster, away)


def test_etcd_and_gulpd_accept_each_others_hashes(make_cluster: MakeCluster, processes: Processes) -> None:
    password = "pässwört ✓" + "x" * 58
    theirs = Caller(start_one(make_cluster, "theirs", server=current_etcd()))
    ours = Caller(start_one(make_cluster, "ours"))
    hashes = []
    for caller in (theirs, ours):
        caller.do("auth/user/add", name="ada", password=password)
        file = processes.directory / f"{caller.member.client_port}.db"
        snapshot(current_etcd_program("etcdctl"), "save", file, "--endpoints", caller.member.endpoint)
        hashes.append(re.search(rb"\$2a\$04\$[./\w]{53}", file.read_bytes())[0].decode())
    for caller, foreign in zip((ours, theirs), hashes):
        caller.do("auth/user/changepw", name="ada", hashedPassword=b64(foreign))
        enable_logins(caller.member).log_in("ada", password)
        assert caller.error("auth/authenticate", name="ada", password=password[:-1]) == BAD_LOGIN


@pytest.mark.long("security")
def test_waiting_logins_delay_no_call_and_are_dropped_with_their_clients(make_cluster: MakeCluster) -> None:
    """The logins would take several minutes, so the last one returns only if the others are not hashed."""
    root = enable_logins(start_one(make_cluster, "m"))
    root.do("auth/user/add", name="slow", password=password_of("slow"))
    root.do("auth/user/changepw", name="slow", hashedPassword=b64("$2a$12$" + "." * 53))
    authenticate = rpc_pb2_grpc.AuthStub(root.member.channel).Authenticate
    with ExitStack() as clients:
        for _ in range(1000):
            clients.callback(authenticate.future(rpc_pb2.AuthenticateRequest(name="slow")).cancel)
        started = 'grpc_server_msg_received_total{grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"} 1001'
        wait_until(lambda: started in root.member.http("/metrics", timeout=30)[1], "all logins to arrive")
        root.do("kv/put", key="a")
    root.log_in("root")


def test_the_page_on_logins_prints_what_it_shows(make_cluster: MakeCluster, gulpctl: str, processes: Processes) -> None:
    environment = {
        "PATH": f"{Path(gulpctl).parent}:{os.environ['PATH']}",
        "GULPCTL_ENDPOINTS": start_one(make_cluster, "m").endpoint,
        "GULPCTL_COMMAND_TIMEOUT": "30s",
    }
    check_page(ROOT / "docs/store/logins.md", processes.directory, environment)


def test_a_snapshot_and_a_streamed_range_stop_when_their_right_is_revoked(make_cluster: MakeCluster) -> None:
    root = enable_logins(start_one(make_cluster, "m"))
    for number in range(12):
        root.member.kv.Put(rpc_pb2.PutRequest(key=b"large%d" % number, value=bytes(1 << 20)), metadata=root.metadata, timeout=30)
    root.add_user("ada")
    root.do("auth/user/grant", user="ada", role="root")
    metadata = root.log_in("ada").metadata
    everything = rpc_pb2.RangeRequest(key=b"\0", range_end=b"\0").SerializeToString()
    # Without this option the client's window would grow, and take all parts at once.
    with grpc.insecure_channel(root.member.endpoint, [("grpc.http2.bdp_probe", 0)]) as channel:
        streams = [
            channel.unary_stream(f"/etcdserverpb.{method}")(request, metadata=metadata, timeout=60)
            for method, request in (("Maintenance/Snapshot", b""), ("KV/RangeStream", everything))
        ]
        assert all(next(stream) for stream in streams)
        root.do("auth/user/revoke", name="ada", role="root")
        for stream in streams:
            with pytest.raises(grpc.RpcError, match=DENIED):
                list(stream)


def test_a_peer_port_that_gets_round_the_logins_is_warned_of(make_cluster: MakeCluster) -> None:
    member = start_one(make_cluster, "open")
    assert "--peer-trusted-ca-file" not in member.log
    enable_logins(member)
    wait_until(lambda: "--peer-trusted-ca-file" in member.log, "the warning")
    member.stop()
    assert "--peer-trusted-ca-file" in member.start().wait_ready().log
