"""Discovery by URL and by token: gulpd as a client of several services, and as the service of etcd."""

import json
import shutil
import urllib.parse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
from discovery_harness import Request, Seeker, ask, assert_one_cluster, make_certificate, put, registered, run, tunnel, web_server
from harness import Processes, Server, free_ports, in_venv
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it tests gulpd against etcd")

Seek = Callable[..., Seeker]
EXIT = "--discovery-fallback=exit"


@pytest.fixture
def seek(server: Server, processes: Processes) -> Seek:
    return lambda name, *flags, kind=server: Seeker.make(kind, processes, name, *flags).start()


@pytest.fixture(scope="module")
def service(server: Server, module_processes: Processes) -> Seeker:
    return Seeker.make(server, module_processes, "service", "--discovery-serve").start().wait_ready()


def new_url(service: Seeker, size: int) -> str:
    status, url = service.http(f"/new?size={size}", timeout=30)
    assert status == 200
    return url


@pytest.fixture(params=["gulpd", "gulpd-v3", "etcd-discovery"])
def three_seats(request: pytest.FixtureRequest, service: Seeker, seek: Seek, reference: Server, processes: Processes) -> tuple[str, list]:
    """The URL of a token of size 3, and the flags to join by it."""
    url = new_url(service, 3)
    if request.param == "gulpd-v3":
        # The first endpoint is dead.
        return url, [f"--discovery-token={url[-32:]}", f"--discovery-endpoints=127.0.0.1:{free_ports(1)[0]},{service.endpoint}"]
    if request.param == "etcd-discovery":
        store, address = seek("store", "--enable-v2", kind=reference).wait_ready(), f"127.0.0.1:{free_ports(1)[0]}"
        processes.start(["discovery.etcd.io", f"--etcd=http://{store.endpoint}", f"--host=http://{address}", f"--addr={address}"], "debian")
        url = wait_until(lambda: (answer := ask(f"http://{address}/new?size=3"))[0] == 200 and answer[1], "a token")
    return url, [f"--discovery={url}"]


@pytest.mark.long("features")
def test_a_cluster_forms_through_restarts_and_wrong_members(three_seats: tuple[str, list], seek: Seek) -> None:
    url, flags = three_seats
    seek("stray", *(flag.replace(url[-32:], "0" * 32) for flag in flags)).assert_refused("unknown discovery token")
    a = seek("a", *flags).wait_log()
    assert a.stop() == 0 and not a.data.exists()
    a.start().wait_log()
    seek("twin", *flags, "--name=a").assert_refused("duplicate name")
    b = seek("b", *flags).wait_log()
    b.kill()
    c = seek("c", *flags).wait_ready()
    assert_one_cluster(a, b.start(), c)
    seek("late", *flags, EXIT).assert_refused("already used: cluster is full")
    assert sorted(registered(url)) == ["a", "b", "c"]


def test_the_first_cap_counts_and_the_token_serves_once(three_seats: tuple[str, list], seek: Seek) -> None:
    url, flags = three_seats
    a = seek("a", *flags, "--max-voters=2").wait_log()
    b = seek("b", *flags, EXIT).wait_log("disagree on --max-voters")
    assert_one_cluster(a, b)
    seek("late", *flags, EXIT).assert_refused("cluster is full")
    wait_until(lambda: b.peer_url in ask(f"{url}/_peers")[1], "the leader's announcement")
    assert sorted(registered(url)) == ["a", "b"]
    b.kill()
    shutil.rmtree(b.data)
    b.start().assert_refused("has been a member before")
    a.kill()
    shutil.rmtree(a.data)
    a.start().assert_refused("already used")


def test_a_late_gulpd_finds_the_members_when_the_founders_are_gone(service: Seeker, seek: Seek, gulpctl: str) -> None:
    url, heir = new_url(service, 1), seek("heir").wait_ready()
    put(f"{url}/1", f"gone=http://127.0.0.1:{free_ports(1)[0]}")
    put(f"{url}/_peers", heir.peer_url)
    late = seek("late", f"--discovery={url}").wait_ready()
    run(gulpctl, "--endpoints", late.endpoint, "put", "key", "by proxy")
    assert "by proxy" in run(gulpctl, "--endpoints", heir.endpoint, "get", "key")


def test_a_member_of_another_cluster_does_not_take_the_url_over(service: Seeker, seek: Seek) -> None:
    url, stray = new_url(service, 1), seek("stray").wait_ready()
    seek("founder", f"--discovery={url}").wait_ready()
    stray.stop()
    stray.flags.append(f"--discovery={url}")
    stray.start().wait_log("the token names another cluster")
    assert str(stray.peer_port) not in ask(f"{url}/_peers")[1]


@pytest.mark.parametrize("place", ["cluster", "discovery-serve"])
def test_etcd_members_meet_at_gulpd(place: str, service: Seeker, make_cluster: Callable, seek: Seek, reference: Server, gulpctl: str) -> None:
    url = new_url(service, 3)
    if place == "cluster":
        cluster = make_cluster(3).start()
        assert cluster.members[0].http("/new")[0] == 404
        url = run(gulpctl, "--endpoints", cluster.endpoints, "discovery", "new", "--size", 3)
    a = seek("a", f"--discovery={url}", kind=reference).wait_log("waiting for more")
    # Neither a note nor a second "a" may disturb the member that waits.
    assert put(f"{url}/_peers", a.peer_url)[0] == 200
    seek("twin", f"--discovery={url}", "--name=a", kind=reference).wait_log("duplicate name or peer URL")
    assert_one_cluster(a, *(seek(name, f"--discovery={url}", kind=reference) for name in "bc"))
    seek("late", f"--discovery={url}", EXIT, kind=reference).wait_log("cluster is full")
    assert f": a={a.peer_url}" in run(gulpctl, "discovery", "show", url).splitlines()[1]


def test_tokens_and_founders_outlast_a_restart_of_the_service(seek: Seek) -> None:
    service = seek("service", "--discovery-serve").wait_ready()
    flag = f"--discovery={new_url(service, 2)}"
    a = seek("a", flag).wait_log()
    service.kill()
    b = seek("b", flag).wait_log("trying again")
    service.start()
    assert_one_cluster(a, b)
    # A member with data needs no service.
    assert service.stop() == 0
    b.kill()
    assert_one_cluster(a, b.start())


def test_the_service_tells_past_events_and_refuses_wrong_requests(service: Seeker, gulpctl: str) -> None:
    url, value = new_url(service, 3), "a=http://127.0.0.1:1"
    with ThreadPoolExecutor(8) as pool:
        answers = sorted(pool.map(lambda number: put(f"{url}/{number}", f"a=http://127.0.0.1:{number}"), range(1, 9)))
    assert [status for status, _ in answers] == [201] + [400] * 7
    node = json.loads(answers[0][1])["node"]
    own = f"http://{service.endpoint}{node['key']}"
    new_url(service, 1)
    revision = service.revision()
    run(gulpctl, "--endpoints", service.endpoint, "compaction", revision)
    assert json.loads(ask(f"{own}?wait=true&waitIndex={node['createdIndex']}")[1])["node"] == node

    assert json.loads(put(f"{own}?prevExist=false", node["value"])[1])["errorCode"] == 105
    assert json.loads(put(f"{url[:-32]}{'0' * 32}/1", value)[1])["errorCode"] == 100
    for path, text, status in [("f", "b", 400), ("f", "b" * 3000 + value, 400), ("_peers", "b", 400), ("_config/size", "1", 405)]:
        assert put(f"{url}/{path}", text)[0] == status
    for size in ("0", "-1", "three", "1001"):
        assert service.http(f"/new?size={size}")[0] == 400
    assert "--size" in run(gulpctl, "--endpoints", service.endpoint, "discovery", "new", "--size=0", expect=128)
    assert service.revision() == revision
    assert ask(own, "DELETE")[0] == 200 and registered(url) == []


def test_a_member_that_cannot_start_takes_no_seat(service: Seeker, seek: Seek) -> None:
    url = new_url(service, 3)
    a = seek("a", f"--discovery={url}").wait_log()
    for flag, error in {
        f"--discovery={url}/": "letter for letter",
        f"--listen-client-urls=http://{service.endpoint}": "in use",
        f"--initial-advertise-peer-urls={a.peer_url}": "duplicate peer URL",
        "--initial-advertise-peer-urls=http://0.0.0.0:1": "nobody can reach",
        "--name=b,c": "--name",
        "--discovery=token": "not a URL",
        "--discovery-proxy=socks5://127.0.0.1:1": "--discovery-proxy",
        "--initial-cluster=b=http://127.0.0.1:1": "multiple discovery or bootstrap flags",
        "--initial-cluster-state=existing": "needs --initial-cluster",
        "--discovery-token=t": "needs --discovery-endpoints",
        "--discovery-request-timeout=0s": "more than 0s",
        "--max-voters=0": "at least 1",
    }.items():
        seek("b", f"--discovery={url}", flag).assert_refused(error)
    assert registered(url) == ["a"]


def listing(*values: str) -> tuple[int, str]:
    return 200, json.dumps({"node": {"dir": True, "nodes": [{"key": "/t/1", "value": value, "createdIndex": 1} for value in values]}})


LIES = {
    "not a number": ("-3", listing()),
    "does not list it": ("3", listing()),
    "not ID and NAME=URL": ("3", listing("rubbish")),
    "does not follow from this token": ("3", listing("x=http://127.0.0.1:1")),
    "<html>": ("3", (200, "<html>\nWelcome")),
    "[[[[": ("3", (200, "[" * 100_000)),
    "longer than 4 MiB": ("3", (200, " " * (5 << 20))),
    "five redirects": ("3", (307, "/t")),
}


@pytest.mark.parametrize("error", LIES)
def test_a_lying_service_is_refused(error: str, seek: Seek) -> None:
    size, members = LIES[error]
    answers = {"/t/_config/size": (200, json.dumps({"node": {"value": size}})), "/t": members}
    with web_server(lambda request, body: (201, "{}") if body else answers.get(request.path.split("?")[0], (404, ""))) as port:
        seek("a", f"--discovery=http://127.0.0.1:{port}/t").assert_refused(error)


def test_https_and_a_proxy(service: Seeker, seek: Seek, processes: Processes) -> None:
    identity = make_certificate(processes.directory, "DNS:localhost,DNS:discovery.test")
    trust = f"--discovery-cacert={identity[0]}"

    def forward(request: Request, body: bytes) -> tuple[int, str]:
        target = urllib.parse.urlsplit(request.path)._replace(scheme="http", netloc=service.endpoint).geturl()
        return (307, target) if "/moved/" in target else ask(target, request.command, body or None)

    def proxy(request: Request, body: bytes) -> tuple[int, str] | None:
        if request.headers["Proxy-Authorization"] != "Basic bWU6c2VjcmV0" or ".test" not in request.path:
            return 407, ""
        return tunnel(request, secure) if request.command == "CONNECT" else forward(request, body)

    def at(base: str) -> str:
        return f"--discovery={base}/{new_url(service, 1)[-32:]}"

    with web_server(forward, identity) as secure, web_server(proxy) as port:
        direct, through = f"https://localhost:{secure}", f"--discovery-proxy=me:secret@127.0.0.1:{port}"
        seek("x", at(direct)).assert_refused("not trusted: self-signed")
        seek("x", at(direct), "--discovery-cacert=missing.pem").assert_refused("missing.pem")
        seek("x", at(f"{direct}/moved"), trust).assert_refused("from https to http")
        seek("x", at(f"https://127.0.0.1:{secure}"), trust).assert_refused("IP address mismatch")
        seek("x", at("https://other.test"), trust, through).assert_refused("hostname mismatch")
        seek("x", at("https://discovery.test"), trust, through.replace("secret", "wrong")).assert_refused("407")
        for member in [
            seek("a", at(direct), trust),
            seek("b", at(direct), "--discovery-insecure-skip-tls-verify"),
            seek("c", at("https://discovery.test"), trust, through),
            seek("d", at("http://me:secret@discovery.test"), through),
        ]:
            assert "secret" not in member.wait_ready().log


def test_v3_at_an_etcd_with_tls_and_logins(seek: Seek, reference: Server, processes: Processes, gulpctl: str) -> None:
    certificate, key = make_certificate(processes.directory, "DNS:localhost,IP:127.0.0.1")
    etcd, [port] = Seeker.make(reference, processes, "etcd"), free_ports(1)
    etcd.flags += [
        f"--listen-client-urls=http://{etcd.endpoint},https://127.0.0.1:{port}", "--bcrypt-cost=4", "--client-cert-auth",
        f"--cert-file={certificate}", f"--key-file={key}", f"--trusted-ca-file={certificate}",
    ]  # fmt: skip
    etcd.start().wait_ready()
    assert "--token-only" in run(gulpctl, "--endpoints", etcd.endpoint, "discovery", "new", expect=4)
    token = run(gulpctl, "--endpoints", etcd.endpoint, "discovery", "new", "--size=2", "--token-only")
    for command in (
        "user add root:root", "user grant-role root root", "user add vm:secret", "role add vm", "user grant-role vm vm",
        f"role grant-permission vm --prefix readwrite /_etcd/registry/{token}/", "auth enable",
    ):  # fmt: skip
        run(in_venv("etcdctl"), "--endpoints", etcd.endpoint, *command.split())

    flags = [f"--discovery-token={token}", f"--discovery-endpoints=localhost:{port}"]
    seek("x", *flags, "--discovery-insecure-transport=false").assert_refused("not trusted")
    flags += [f"--discovery-cacert={certificate}"]
    seek("x", *flags).assert_refused("TLS failed")
    flags += [f"--discovery-cert={certificate}", f"--discovery-key={key}"]
    seek("x", *flags).assert_refused("permission denied")
    seek("x", *flags, "--discovery-user=vm:wrong").assert_refused("authentication failed")
    a = seek("a", *flags, "--discovery-user=vm", "--discovery-password=secret").wait_log()
    etcd.kill()
    etcd.start()
    assert_one_cluster(a, seek("b", *flags, "--discovery-user=vm:secret"))
