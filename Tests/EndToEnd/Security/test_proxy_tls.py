"""TLS on both sides of `grpc-proxy`, through `gateway`, and in a gulpd that serves as a proxy."""

import socket
import ssl
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from access_ways import WAIT, Door, Failure, Way
from certificates import Authority, Identity
from discovery_harness import Seeker
from harness import Cluster, Member, Processes, Server, current_etcd, free_ports
from proxy_harness import Proxy
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it reads gulpd's log")


@pytest.fixture(scope="module")
def authority(module_processes: Processes) -> Authority:
    return Authority(module_processes.directory / "authority")


@pytest.fixture(scope="module")
def stranger(module_processes: Processes) -> Identity:
    return Authority(module_processes.directory / "stranger").issue("stranger")


@pytest.fixture(scope="module")
def member(server: Server, module_processes: Processes, authority: Authority) -> Iterator[Member]:
    cluster = Cluster(server, module_processes, 1).secure(authority, peers=False).start()
    yield cluster.members[0]
    cluster.close()


def put(target: Member, identity: Identity | None, protocol: str = "json") -> dict:
    door = Door(target.name, target.client_port)
    try:
        return Way(door, protocol, identity).call("Put", key=b"k")
    finally:
        door.close()


def listening(identity: Identity) -> list[str]:
    return [f"--cert-file={identity.cert}", f"--key-file={identity.key}"]


def shake_hands(port: int, context: ssl.SSLContext) -> tuple[str, str, int]:
    """Returns the cipher suite, the version and the suite's bits."""
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), WAIT), server_hostname="127.0.0.1") as connection:
        return connection.cipher()


def test_both_sides_have_mutual_tls_and_a_revoked_client_stays_out(member: Member, authority: Authority, stranger: Identity) -> None:
    own, client, revoked = authority.issue("proxy"), authority.anonymous, authority.issue("revoked")
    (pages,) = free_ports(1)
    flags = [f"--trusted-ca-file={own.ca}", f"--client-crl-file={authority.revoke(revoked)}", f"--metrics-addr=https://127.0.0.1:{pages}"]
    proxy = Proxy.before([member], *own.client_flags(), *listening(own), *flags).wait_ready()
    for protocol in ("grpc", "json", "websocket"):
        assert put(proxy, client, protocol)
    for identity in (None, revoked, Identity(stranger.cert, stranger.key, own.ca)):
        with pytest.raises((OSError, Failure)):
            put(proxy, identity, "grpc")
    wait_until(lambda: "rejected connection" in proxy.log, "the refusals in the log")
    status, text = Way(Door("pages", pages), identity=client).page("GET", "/metrics")
    assert status == 200 and f'gulpd_proxy_member{{endpoint="{member.client_url}"}} 1' in text


def test_the_listener_keeps_to_its_versions_and_suites(member: Member, authority: Authority) -> None:
    own = authority.anonymous
    suite = "--listen-cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"
    old = Proxy.before([member], *own.client_flags(), *listening(own), "--tls-max-version=TLS1.2", suite)
    new = Proxy.before([member], *own.client_flags(), *listening(own), "--tls-min-version=TLS1.3")
    context = own.ssl_context()
    assert shake_hands(old.wait_ready().client_port, context)[:2] == ("ECDHE-ECDSA-CHACHA20-POLY1305", "TLSv1.2")
    assert shake_hands(new.wait_ready().client_port, context)[1] == "TLSv1.3"
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    with pytest.raises(OSError):
        shake_hands(new.client_port, context)


def test_auto_tls_keeps_its_certificate_in_the_data_directory(member: Member, authority: Authority, tmp_path: Path) -> None:
    own = authority.anonymous
    proxy = Proxy.before([member], *own.client_flags(), "--auto-tls", f"--data-dir={tmp_path}").wait_ready()
    assert put(proxy, Identity(own.cert, own.key, tmp_path / "fixtures/proxy/cert.pem"))


def test_a_member_is_verified_unless_that_is_switched_off(member: Member, authority: Authority, stranger: Identity) -> None:
    flags = Identity(authority.anonymous.cert, authority.anonymous.key, stranger.ca).client_flags()
    wary, careless = Proxy.before([member], *flags), Proxy.before([member], *flags, "--insecure-skip-tls-verify")
    assert put(careless.wait_ready(), None) and "--insecure-skip-tls-verify" in careless.log
    wait_until(lambda: "cannot use an endpoint" in wary.log, "the member to be refused")
    assert wary.upstream() is None


def test_the_proxy_dials_etcd_with_tls(make_cluster: Callable[..., Cluster], server: Server, authority: Authority) -> None:
    cluster = make_cluster(1, server=current_etcd(), flags=["--heartbeat-interval=20", "--election-timeout=200"]).secure(authority)
    assert put(Proxy.before(cluster.start().members, *authority.anonymous.client_flags(), server=server).wait_ready(), None)


def test_a_gulpd_that_joins_uses_the_members_flags(member: Member, server: Server, processes: Processes, authority: Authority) -> None:
    joined = Seeker.make(server, processes, "joined", f"--join={member.peer_url}", *authority.issue("joined").server_flags())
    joined.client_scheme = "https"
    assert put(joined.start().wait_ready(), authority.anonymous, "grpc")
    with pytest.raises(Failure):
        put(joined, None, "grpc")


def test_the_gateway_verifies_named_endpoints_too(member: Member, authority: Authority, stranger: Identity) -> None:
    """In CVE-2020-15136, etcd's gateway verified only the endpoints of SRV records."""
    trusting, wary = (Proxy.before([member], f"--trusted-ca-file={ca}", command="gateway") for ca in (authority.cert, stranger.ca))
    assert put(trusting.wait_ready(), authority.anonymous)
    with pytest.raises(OSError):
        put(wary.wait_ready(), authority.anonymous)
    wait_until(lambda: "cannot reach an endpoint" in wary.log, "the refusal in the log")


def test_the_gateway_never_connects_to_itself(member: Member, authority: Authority) -> None:
    """In CVE-2020-15114, etcd's gateway passed each connection to itself until it had no descriptors left."""
    (port,) = free_ports(1)
    # The flags cannot see that this is another spelling of the gateway's own address.
    words = ["gateway", "start", f"--listen-addr=127.0.0.1:{port}", f"--endpoints=127.1:{port},{member.endpoint}"]
    gateway = Proxy(member.server, member.processes, f"gateway-{port}", port, 0, member.data, "", words).start().wait_ready()
    for _ in range(2):
        assert put(gateway, authority.anonymous)
    wait_until(lambda: "own --listen-addr" in gateway.log, "the reason in the log")


def test_settings_that_would_leave_a_port_open_are_refused(member: Member, authority: Authority) -> None:
    own = authority.anonymous
    for flags, text in [
        ([f"--trusted-ca-file={own.ca}"], "--cert-file"),
        ([f"--client-crl-file={own.ca}"], "--cert-file"),
        ([*listening(own), f"--client-crl-file={own.ca}"], "--trusted-ca-file"),
        (["--metrics-addr=https://127.0.0.1:1"], "--cert-file"),
        ([f"--cert-file={own.cert}"], "--key-file"),
        ([f"--cert={own.cert}"], "--key"),
        (["--cacert=/missing"], "/missing"),
        (["--user=ann"], "--password-file"),
        (["--auto-tls", "--self-signed-cert-validity=0"], "--self-signed-cert-validity"),
        ([*listening(own), "--listen-cipher-suites=NONE"], 'unexpected TLS cipher suite "NONE"'),
    ]:
        proxy = Proxy.before([member], *flags)
        assert (proxy.wait_end(), text in proxy.log) == (1, True), proxy.log
