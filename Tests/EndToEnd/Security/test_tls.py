"""A member's TLS listeners: whom they refuse, what they log, and how their files change under them."""

import base64
import shutil
import socket
import ssl
import struct
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest
from certificates import Authority, Identity
from harness import Cluster, Member, Processes, Server, free_ports
from tls_harness import (
    VERSION_REQUEST,
    ask_version,
    context_of,
    curl,
    der,
    dial,
    etcdctl,
    is_served,
    log_lines,
    read_to_end,
    rejection,
    rejection_of,
    shown_certificate,
)
from waiting import wait_until
from web_socket import WebSocket

pytestmark = pytest.mark.gulpd_only("reads gulpd's reasons, and reloads authorities")
MakeCluster = Callable[..., Cluster]
SUITE = "ECDHE-ECDSA-AES256-GCM-SHA384"


@dataclass
class Strict:
    """A member with every check on, a certificate that passes, and one for each reason that does not."""

    member: Member
    authority: Authority
    good: Identity
    bad: dict[str, Identity | None]
    stalled: list[socket.socket]

    def port(self, listener: str) -> int:
        return self.member.client_port if listener == "client" else self.member.peer_port


@pytest.fixture(scope="module")
def strict(server: Server, module_processes: Processes) -> Iterator[Strict]:
    authority = Authority(module_processes.directory / "authority")
    bad = {
        "expired": authority.issue("m1", days=(-3, -2)),
        "not-yet-valid": authority.issue("m1", days=(2, 3)),
        "revoked": authority.issue("m1"),
        "wrong-name": authority.issue("stranger", names=("IP:127.0.0.1",)),
        "wrong-usage": authority.issue("m1", usage="serverAuth"),
        "unknown-authority": Authority(module_processes.directory / "foreign").issue("m1"),
        "missing-certificate": None,
    }
    pem = authority.revoke(bad["revoked"])
    subprocess.run(["openssl", "crl", "-in", pem, "-outform", "DER", "-out", pem.with_suffix(".der")], check=True)
    flags = [
        f"--client-crl-file={pem}", f"--peer-crl-file={pem.with_suffix('.der')}",
        "--client-cert-allowed-hostname=other.example,localhost", "--peer-cert-allowed-cn=m0,m1",
        "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    ]  # fmt: skip
    cluster = Cluster(server, module_processes, 1, flags=flags).secure(authority).start()
    member = cluster.members[0]
    # These wait for their deadline while the other tests run.
    with dial(member.client_port) as silent, dial(member.peer_port) as slow:
        slow.sendall(b"\x16\x03\x01\x02\x00\x01")
        yield Strict(member, authority, authority.issue("m1"), bad, [silent, slow])
    cluster.close()


@pytest.mark.parametrize("listener", ["client", "peer"])
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_a_bad_certificate_is_refused_with_its_reason(strict: Strict, listener: str, version: ssl.TLSVersion) -> None:
    for reason, identity in strict.bad.items():
        context = context_of(identity, version)
        line = rejection(strict.member, strict.port(listener), lambda made, context=context: ask_version(made, context))
        assert (line["reason"], line["listener"]) == (reason, listener)


@pytest.mark.parametrize("listener", ["client", "peer"])
def test_old_versions_other_ciphers_and_plain_text_are_refused(strict: Strict, listener: str) -> None:
    other_cipher = context_of(strict.good, ssl.TLSVersion.TLSv1_2)
    other_cipher.set_ciphers(f"ALL:!{SUITE}")
    old = context_of(strict.good, ssl.TLSVersion.TLSv1_1)
    for reason, context in {"unsupported-version": old, "no-shared-cipher": other_cipher, "plain-text": None}.items():
        line = rejection(strict.member, strict.port(listener), lambda made, context=context: ask_version(made, context))
        assert line["reason"] == reason


def test_only_a_peer_must_come_from_the_address_in_its_certificate(strict: Strict) -> None:
    elsewhere = context_of(strict.authority.issue("m1", names=("IP:127.0.0.2",)))
    line = rejection(strict.member, strict.member.peer_port, lambda made: ask_version(made, elsewhere))
    assert line["reason"] == "wrong-address"
    assert "127.0.0.2" in line["error"]

    by_name = context_of(strict.authority.issue("m0", names=("DNS:localhost",)))
    assert is_served(strict.member.client_port, by_name)
    # The request is no peer's greeting, and only a connection that has passed TLS is told so.
    ask_version(dial(strict.member.peer_port), by_name)
    passed = wait_until(lambda: log_lines(strict.member, "sent what it must not"), "the greeting to be read")
    assert [line["identity"] for line in passed] == ["m0"]


def test_etcdctl_curl_and_websockets_are_served(strict: Strict) -> None:
    member, good = strict.member, strict.good
    with ExitStack() as stack:
        watch = WebSocket(member.client_port, "/v3/watch", context=good.ssl_context())
        stack.callback(watch.socket.close)
        watch.send({"create_request": {"key": "aw=="}})
        assert watch.receive()["result"]["created"]
        value = "v" * 100_000
        assert etcdctl(member.client_url, *good.client_flags(), "put", "k", value) == "OK\n"
        assert base64.b64decode(watch.receive()["result"]["events"][0]["kv"]["value"]).decode() == value
    for flag, version in (("--http1.1", "1.1"), ("--http2", "2")):
        url = f"{member.client_url}/v3/kv/range"
        answer = curl(good, flag, "-d", '{"key": "aw=="}', "-w", " %{http_version}", url)
        assert base64.b64encode(value.encode()).decode() in answer
        assert answer.endswith(f" {version}")


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_a_connection_ends_with_close_notify_and_cannot_be_resumed(strict: Strict, version: ssl.TLSVersion) -> None:
    context, session = context_of(strict.good, version), None
    for _ in range(2):
        connection = dial(strict.member.client_port)
        with context.wrap_socket(connection, suppress_ragged_eofs=False, session=session) as stream:
            stream.sendall(VERSION_REQUEST)
            assert b"etcdserver" in read_to_end(stream)
            assert not stream.session_reused
            session = stream.session


def test_a_client_that_closes_its_half_at_once_gets_its_answer(strict: Strict) -> None:
    with context_of(strict.good).wrap_socket(dial(strict.member.client_port)) as stream:
        stream.sendall(VERSION_REQUEST)
        socket.socket.shutdown(stream, socket.SHUT_WR)
        assert b"etcdserver" in read_to_end(stream)


def test_a_refusal_is_read_by_a_client_that_goes_on_sending(strict: Strict) -> None:
    body = bytes(30 << 20)
    with context_of(strict.good).wrap_socket(dial(strict.member.client_port)) as stream:
        stream.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n" % len(body) + body)
        assert read_to_end(stream).startswith(b"HTTP/1.1 413")


def replace(target: Path, *sources: Path) -> None:
    target.write_bytes(b"".join(source.read_bytes() for source in sources))


def serving(cluster: Cluster, identity: Identity) -> Member:
    member = cluster.members[0]
    member.client_scheme = "https"
    member.flags += identity.server_flags()
    cluster.start()
    return member


def test_certificates_and_authorities_change_without_a_restart(make_cluster: MakeCluster, processes: Processes) -> None:
    folder = processes.directory
    old, new = Authority(folder / "old"), Authority(folder / "new")
    first, second = old.issue("m1"), new.issue("m1")
    live = Identity(*(Path(shutil.copy(file, folder)) for file in (first.cert, first.key, first.ca)))
    member = serving(make_cluster(1), live)
    port, old_client, new_client = member.client_port, context_of(old.anonymous), context_of(new.anonymous)
    assert not is_served(port, new_client)

    live.cert.write_bytes(second.cert.read_bytes()[:300])
    assert shown_certificate(port, old_client) == der(first.cert)
    replace(live.cert, second.cert)
    # The key is still the old one. That holds back neither the old pair nor a change of authorities.
    replace(live.ca, old.cert, new.cert)
    for client in (old_client, new_client):
        assert is_served(port, client)
        assert shown_certificate(port, client) == der(first.cert)
    replace(live.key, second.key)
    assert shown_certificate(port, old_client) == der(second.cert)

    live.ca.write_bytes(old.cert.read_bytes() + new.cert.read_bytes()[:300])
    assert is_served(port, new_client)
    replace(live.ca, new.cert)
    assert is_served(port, new_client)
    assert rejection(member, port, lambda made: ask_version(made, old_client))["reason"] == "unknown-authority"
    complaints = [line["file"] for line in log_lines(member, "keeping the last good one")]
    assert complaints == [str(live.cert), str(live.cert), str(live.ca)]


def test_a_revocation_holds_at_once_on_every_client_listener(make_cluster: MakeCluster, processes: Processes) -> None:
    authority = Authority(processes.directory / "authority")
    revocations = authority.revoke()
    kept, revoked = context_of(authority.issue("kept")), authority.issue("revoked")
    ports = free_ports(4)
    flags = [
        f"--client-crl-file={revocations}", f"--listen-client-http-urls=https://127.0.0.1:{ports[2]}",
        f"--listen-metrics-urls=https://127.0.0.1:{ports[3]}",
    ]  # fmt: skip
    member = serving(make_cluster(1, flags=flags, ports=ports[:2]), authority.issue("m1"))
    assert etcdctl(member.client_url, *revoked.client_flags(), "put", "k", "v") == "OK\n"
    assert is_served(ports[2], context_of(revoked))

    authority.revoke(revoked)
    for port in (member.client_port, *ports[2:]):
        assert rejection(member, port, lambda made: ask_version(made, context_of(revoked)))["reason"] == "revoked"
    whole = revocations.read_bytes()
    revocations.write_bytes(whole[:-60])
    assert rejection(member, ports[2], lambda made: ask_version(made, kept))["reason"] == "unreadable-crl"
    revocations.write_bytes(whole)
    assert is_served(ports[2], kept)


def test_an_intermediate_may_be_the_authority(make_cluster: MakeCluster, processes: Processes) -> None:
    root = Authority(processes.directory / "root")
    ours, sibling = (Authority(processes.directory / name, parent=root) for name in ("ours", "sibling"))
    below = Authority(processes.directory / "below", parent=ours)
    member = serving(make_cluster(1, flags=["--tls-min-version=TLS1.3"]), ours.issue("m1"))
    for authority, is_trusted in ((ours, True), (below, True), (sibling, False), (root, False)):
        chain = authority.issue("client")
        replace(chain.cert, chain.cert, authority.cert)
        assert is_served(member.client_port, context_of(chain)) == is_trusted
    assert not is_served(member.client_port, context_of(ours.anonymous, ssl.TLSVersion.TLSv1_2))


def test_one_address_serves_both_schemes_and_a_socket_serves_tls(make_cluster: MakeCluster, processes: Processes) -> None:
    identity = Authority(processes.directory / "authority").issue("m1")
    cluster = make_cluster(1)
    address, path = cluster.endpoints, processes.directory / "localhost:1"
    cluster.members[0].flags += [f"--listen-client-urls=http://{address},https://{address},unixs://{path}"]
    member = serving(cluster, identity)
    assert etcdctl(f"http://{address}", "put", "k", "v") == "OK\n"
    for endpoint in (f"https://{address}", "unixs://localhost:1"):
        assert etcdctl(endpoint, *identity.client_flags(), "get", "k", cwd=processes.directory) == "k\nv\n"
    assert not is_served(member.client_port, context_of(None))


@pytest.mark.parametrize(
    ("flags", "complaint"),
    [
        (["--cert-file={a.cert}", "--key-file={b.key}"], "cannot use the key in"),
        (["--cert-file={a.cert}", "--key-file={a.key}", "--trusted-ca-file={a.key}"], "cannot read the authorities in"),
        (["--cert-file={a.cert}", "--key-file={a.key}", "--client-crl-file={a.ca}"], "is no whole revocation list"),
        (["--auto-tls", "--peer-auto-tls", "--peer-client-cert-auth"], "no peer can verify"),
    ],
)
def test_unusable_settings_stop_the_start_before_anything_is_written(
    make_cluster: MakeCluster, strict: Strict, flags: list[str], complaint: str
) -> None:
    member = make_cluster(1, flags=[flag.format(a=strict.good, b=strict.bad["revoked"]) for flag in flags]).members[0]
    member.client_scheme = "https"
    assert member.start().wait_end() != 0
    assert complaint in member.log
    assert not member.data.exists()


def test_a_flood_of_rejections_is_logged_at_a_bounded_rate(strict: Strict) -> None:
    member = strict.member

    def counted() -> bool:
        ask_version(dial(member.client_port), None)
        return any("skipped" in line for line in log_lines(member, "plain-text"))

    for _ in range(300):
        ask_version(dial(member.client_port), None)
    wait_until(counted, "a line that counts the skipped ones")
    assert len(log_lines(member, "plain-text")) < 100


@pytest.mark.parametrize("resets", [False, True])
def test_a_client_that_leaves_during_its_handshake_causes_no_warning(strict: Strict, resets: bool) -> None:
    """megam dials all members, and ends when one has answered."""
    hello = ssl.MemoryBIO()
    with suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    with dial(strict.member.client_port) as connection:
        source = f"127.0.0.1:{connection.getsockname()[1]}"
        connection.sendall(hello.read())
        assert connection.recv(1)
        if resets:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        else:
            connection.shutdown(socket.SHUT_WR)
            read_to_end(connection)
    line = rejection_of(strict.member, source)
    assert (line["reason"], line["level"]) == ("closed", "info")


def test_a_stalled_handshake_is_ended(strict: Strict) -> None:
    for connection in strict.stalled:
        assert read_to_end(connection) == b""
        assert rejection_of(strict.member, f"127.0.0.1:{connection.getsockname()[1]}")["reason"] == "timed-out"
