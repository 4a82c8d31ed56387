"""The further listeners of a member, and the requests of web pages."""

import http.client
import json
import socket
import ssl
import subprocess

import grpc
import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import free_ports
from waiting import wait_until
from web_socket import WebSocket

pytestmark = pytest.mark.gulpd_only("3.5.1 lacks some of these flags, and refuses no page")

PUT = json.dumps({"key": "aw==", "value": "dg=="})
FRIEND, STRANGER = "https://friend.example", "https://stranger.example"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def ask(
    port: int, path: str, body: str | None = None, headers: dict | None = None, context: ssl.SSLContext | None = None
) -> http.client.HTTPResponse:
    """Sends a GET, or a POST if there is a body, and returns the answer after reading it."""
    if context:
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request("GET" if body is None else "POST", path, body, headers or {})
        answer = connection.getresponse()
        answer.read()
        return answer
    finally:
        connection.close()


def put(channel: grpc.Channel) -> grpc.StatusCode:
    """Writes a key and closes the channel."""
    with channel:
        try:
            rpc_pb2_grpc.KVStub(channel).Put(rpc_pb2.PutRequest(key=b"k"), timeout=20)
        except grpc.RpcError as error:
            return error.code()
    return grpc.StatusCode.OK


def web_socket_status(port: int, origin: str, context: ssl.SSLContext | None = None) -> int:
    with WebSocket(port, "/v3/watch", context=context, headers={"Origin": origin}) as connection:
        return connection.status


def test_each_listener_serves_only_its_part(make_cluster):
    pages, metrics = free_ports(2)
    flags = [f"--listen-client-http-urls=http://127.0.0.1:{pages}", f"--listen-metrics-urls=http://127.0.0.1:{metrics}"]
    member = make_cluster(1, flags=flags).start().members[0]
    ports = [member.client_port, pages, metrics]
    for path in ["/metrics", "/health", "/livez", "/readyz/data_corruption"]:
        assert [ask(port, path).status for port in ports] == [404, 200, 200], path
    assert [ask(port, "/v3/kv/put", PUT).status for port in ports] == [404, 200, 404]
    for path in ["/healthy", "/version", "/v3beta/kv/put"]:
        assert ask(metrics, path, PUT).status == 404, path
    with WebSocket(metrics, "/v3/watch") as connection:
        assert connection.status == 404
    codes = [put(grpc.insecure_channel(f"127.0.0.1:{port}")) for port in ports]
    assert codes == [grpc.StatusCode.OK, grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.UNIMPLEMENTED]
    assert member.revision() == 3


def test_a_proxy_has_the_same_listeners_and_keeps_them_when_it_is_promoted(make_cluster, server, processes):
    voter = make_cluster(1).start().members[0]
    client, peer, metrics = free_ports(3)
    url, peer_url = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
    argv = [
        server.binary, "--name=p1", f"--data-dir={processes.directory}/p1", f"--join={voter.endpoint}",
        f"--listen-client-urls={url}", f"--advertise-client-urls={url}", f"--listen-peer-urls={peer_url}",
        f"--initial-advertise-peer-urls={peer_url}", f"--listen-metrics-urls=http://127.0.0.1:{metrics}", "--cors=none",
    ]  # fmt: skip
    processes.start(argv, "p1")

    def is_ready() -> bool:
        try:
            return ask(metrics, "/readyz").status == 200
        except OSError:
            return False

    def check_listeners() -> None:
        wait_until(is_ready, "p1 to be ready")
        assert ask(metrics, "/v3/kv/put", PUT).status == 404
        assert put(grpc.insecure_channel(f"127.0.0.1:{metrics}")) == grpc.StatusCode.UNIMPLEMENTED
        assert ask(client, "/v3/kv/put", PUT, {"Origin": STRANGER}).status == 403

    def is_member() -> bool:
        with grpc.insecure_channel(f"127.0.0.1:{client}") as channel:
            status = rpc_pb2_grpc.MaintenanceStub(channel).Status(rpc_pb2.StatusRequest(), timeout=60)
        return status.header.member_id != voter.status().header.member_id

    check_listeners()
    gulpctl = server.binary.removesuffix("gulpd") + "gulpctl"
    promote = [gulpctl, f"--endpoints={voter.endpoint}", "member", "promote", "p1"]
    wait_until(lambda: subprocess.run(promote, capture_output=True).returncode == 0, "p1 to be promoted")
    wait_until(is_member, "p1 to answer as a member")
    check_listeners()


def test_all_listeners_make_the_same_tls_checks(make_cluster, processes):
    """With --listen-client-http-urls, etcd's gRPC port once skipped the revocation list (GHSA-3wh4-j44w-pg92)."""
    authority = Authority(processes.directory / "ca")
    revoked = authority.issue(None)
    pages, metrics = free_ports(2)
    flags = [
        f"--listen-client-http-urls=https://127.0.0.1:{pages}",
        f"--listen-metrics-urls=https://127.0.0.1:{metrics}",
        f"--client-crl-file={authority.revoke(revoked)}",
    ]
    member = make_cluster(1, flags=flags).secure(authority, peers=False).start().members[0]
    good = authority.anonymous.ssl_context()
    for port in [pages, metrics]:
        assert ask(port, "/health", context=good).status == 200
        for context in [revoked.ssl_context(), ssl.create_default_context(cafile=authority.cert)]:
            with pytest.raises(OSError):
                ask(port, "/health", context=context)
    assert put(grpc.secure_channel(member.endpoint, revoked.grpc_credentials())) == grpc.StatusCode.UNAVAILABLE

    # A browser shows its certificate on behalf of any page, so `*` does not let a page use it.
    assert ask(pages, "/v3/kv/put", PUT, {"Origin": STRANGER}, good).status == 403
    assert web_socket_status(pages, STRANGER, good) == 403
    assert web_socket_status(pages, f"https://127.0.0.1:{pages}", good) == 101
    assert member.revision() == 1


def test_by_default_a_forged_form_is_refused_and_curl_and_scripts_are_served(make_cluster):
    """CVE-2018-1098."""
    member = make_cluster(1).start().members[0]
    port = member.client_port
    for headers in [FORM, {"Content-Type": "text/plain"}, {"Sec-Fetch-Mode": "no-cors"}]:
        assert ask(port, "/v3/kv/put", PUT, {"Origin": STRANGER, **headers}).status == 403
    assert member.revision() == 1 and "--cors" not in member.log
    for headers in [FORM, {"Origin": STRANGER, "Content-Type": "application/json"}]:
        answer = ask(port, "/v3/kv/put", PUT, headers)
        assert (answer.status, answer.getheader("Access-Control-Allow-Origin")) == (200, "*")
    assert web_socket_status(port, STRANGER) == 101
    wait_until(lambda: STRANGER in member.log, "the warning of the page")
    assert member.log.count("--cors none") == 1


def test_only_listed_origins_and_hosts_are_served(make_cluster):
    """CVE-2018-1099: after DNS rebinding, a page calls the member under the attacker's name."""
    (metrics,) = free_ports(1)
    flags = [f"--cors={FRIEND}", "--host-whitelist=127.0.0.1", f"--listen-metrics-urls=http://127.0.0.1:{metrics}"]
    member = make_cluster(1, flags=flags).start().members[0]
    port, rebound = member.client_port, {"Host": "stranger.example:2379"}
    assert ask(port, "/v3/kv/put", PUT, rebound).status == 421
    assert ask(port, "/metrics", headers=rebound).status == 421
    assert ask(metrics, "/health", headers=rebound).status == 200
    refused = ask(port, "/v3/kv/put", PUT, {"Origin": STRANGER, "Content-Type": "application/json"})
    assert (refused.status, refused.getheader("Access-Control-Allow-Origin")) == (403, None)
    assert member.revision() == 1
    assert [web_socket_status(port, origin) for origin in [STRANGER, "null", FRIEND]] == [403, 403, 101]
    assert ask(port, "/v3/kv/put", PUT, {"Origin": FRIEND}).getheader("Access-Control-Allow-Origin") == FRIEND
    assert ask(port, "/v3/kv/put", PUT, FORM).status == 200

    def over_http2(*options: str) -> str:
        curl = ["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", "-o", "/dev/null", "-w", "%{http_code}"]
        return subprocess.run([*curl, *options, f"{member.client_url}/version"], capture_output=True, text=True).stdout

    assert (over_http2(), over_http2("-H", "Host: stranger.example")) == ("200", "421")


def test_json_can_be_switched_off_and_ports_can_be_shared(make_cluster):
    member = make_cluster(1, flags=["--enable-grpc-gateway=false", "--socket-reuse-port"]).members[0]
    with socket.socket() as first, socket.socket() as second:
        for other, port in [(first, member.client_port), (second, member.peer_port)]:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            other.bind(("127.0.0.1", port))
        member.start().wait_ready()
    assert ask(member.client_port, "/v3/kv/put", PUT).status == 404
    assert ask(member.client_port, "/health").status == 200
