"""megam-gateway as a process and as an HTTP server: flags, TLS, browsers, limits and streams."""

import contextlib
import re
import select
import socket
import subprocess
import time
from collections.abc import Iterator

import pytest
from discovery_harness import make_certificate
from harness import ROOT, Processes, Server, clean_environment, free_ports
from launch_harness import Programs, running_site
from platform_harness import Client, Gateway, Platform, program
from waiting import limited_to, wait_until

FRIEND = "https://page.example"


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with (
        running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site,
        Platform(site, flags=["--allow-origin", FRIEND + ":443/"]) as platform,
    ):
        yield platform


def send_head(gateway: Gateway, line: str, *headers: str) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", gateway.port), timeout=60)
    connection.sendall("\r\n".join([f"{line} HTTP/1.1", "Host: 127.0.0.1", *headers, "", ""]).encode())
    return connection


def wait_streams(gateway: Gateway, count: int) -> None:
    line = f"megam_gateway_open_streams {count}\n"
    wait_until(lambda: line in Client(gateway.url).get("/metrics").text, line)


@pytest.mark.parametrize(
    ("flags", "variables", "code", "message"),
    [
        ("", {}, 1, "the port is in use"),
        ("--listen 9000", {}, 2, '--listen "9000": write HOST:PORT'),
        ("", {"MEGAM_GATEWAY_PUBLIC_URL": "http://127.0.0.1/a"}, 2, "MEGAM_GATEWAY_PUBLIC_URL"),
        ("--allow-origin *", {}, 2, "--allow-origin"),
        ("--cert-file none.pem", {}, 2, "--key-file"),
        ("--cert-file none.pem --key-file none.pem", {}, 1, "cannot read the certificate in none.pem"),
        # The port is taken, so nothing ever listens beyond loopback.
        ("--listen 0.0.0.0:PORT", {}, 2, "passwords would cross the network"),
        ("--listen 0.0.0.0:PORT --insecure-http", {}, 1, "the port is in use"),
        ("--listen 0.0.0.0:PORT --public-url https://127.0.0.1", {}, 1, "the port is in use"),
    ],
)
def test_a_start_that_cannot_work_says_why(platform: Platform, flags: str, variables: dict, code: int, message: str) -> None:
    port = str(platform.gateway.port)
    argv = [program("megam-gateway"), *platform.gateway.flags, *flags.replace("PORT", port).split()]
    environment = clean_environment(MEGAM_GATEWAY_LISTEN=f"127.0.0.1:{port}", **variables)
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=60)
    assert (done.returncode, message in done.stderr) == (code, True), done.stderr


@pytest.mark.long("features")
def test_it_starts_and_stops_while_store_and_database_are_away(processes: Processes) -> None:
    store, database = free_ports(2)
    gateway = Gateway(processes, f"127.0.0.1:{store}", f"postgres://megam:hush@127.0.0.1:{database}/megam").start()
    gateway.wait_parts(store="away", database="away")
    answer = Client(gateway.url).get("/v2/health?strict")
    assert (answer.status_code, answer.json()["part"]) == (503, "store")
    assert gateway.stop() == 0
    assert "hush" not in gateway.log_text()


def test_https_carries_large_bodies_and_marks_the_cookie(platform: Platform, processes: Processes) -> None:
    certificate, key = make_certificate(processes.directory, "IP:127.0.0.1")
    flags = ["--cert-file", certificate, "--key-file", key]
    gateway = Gateway(processes, platform.site.store.endpoints, platform.database, flags)
    gateway.answers = lambda: "serving" in gateway.log_text()
    client = Client(gateway.start().url.replace("http:", "https:"))
    client.verify = str(certificate)
    with send_head(gateway, "GET /") as plain, contextlib.suppress(ConnectionError):
        assert not plain.recv(100).startswith(b"HTTP")
    login = client.post("/v2/session", json={"token": gateway.login_link().partition("token=")[2]})
    assert {"Secure", "HttpOnly", "SameSite=Strict"} <= set(login.headers["Set-Cookie"].split("; "))
    assert client.ok("GET", "/v2/openapi.json") == platform.admin.ok("GET", "/v2/openapi.json")
    assert client.post("/v2/check", json={"txt": "a" * 500_000}).json()["errors"][0]["field"] == "txt"
    with client.events("/v2/stream") as events:
        events.next()
        assert gateway.stop() == 0


def test_only_its_own_and_allowed_sites_change_things(platform: Platform) -> None:
    browser = Client(platform.url)
    browser.headers["Cookie"] = f"other=1; megam_session={platform.admin.token}"
    for number, (origin, site, status) in enumerate([
        (platform.url, "same-origin", 201), (platform.url, None, 201), (FRIEND, "cross-site", 201),
        ("http://127.0.0.1:1", "same-site", 403), ("http://127.0.0.1:1", None, 403), ("null", None, 403),
    ]):  # fmt: skip
        answer = browser.post("/v2/organisations", json={"name": f"o{number}"}, headers={"Origin": origin, "Sec-Fetch-Site": site})
        assert answer.status_code == status, origin
        assert answer.headers.get("Access-Control-Allow-Origin") == (FRIEND if origin == FRIEND else None)
        assert "frame-ancestors 'none'" in answer.headers["Content-Security-Policy"]
    preflight = Client(platform.url).options("/v2/keys", headers={"Origin": FRIEND, "Access-Control-Request-Method": "POST"})
    assert "Authorization" in preflight.headers["Access-Control-Allow-Headers"]


def test_a_body_is_asked_for_only_after_the_login_and_within_the_limit(platform: Platform) -> None:
    for token, length, status in [("wrong", 1000, 401), (platform.admin.token, 1 << 30, 413), (platform.admin.token, 1000, 100)]:
        headers = [f"Authorization: Bearer {token}", f"Content-Length: {length}", "Expect: 100-continue"]
        with send_head(platform.gateway, "POST /v2/check", *headers) as connection:
            assert int(connection.recv(100).split()[1]) == status
    assert platform.admin.post("/v2/keys", data=(b" " * 100_000 for _ in range(20))).status_code == 413


def test_uploads_share_a_budget_that_returns_when_they_break_off(platform: Platform) -> None:
    headers = [f"Authorization: Bearer {platform.admin.token}", f"Content-Length: {66 << 20}"]
    with contextlib.ExitStack() as stack:
        uploads = [stack.enter_context(send_head(platform.gateway, "POST /v2/check", *headers)) for _ in range(4)]
        for upload in uploads:
            upload.sendall(bytes(65 << 20))
        assert select.select(uploads, [], [], 60)[0][0].recv(100).split()[1] == b"429"
    wait_until(lambda: platform.admin.post("/v2/check", json={"text": "#" * 70_000}).ok, "the budget to return")


def test_a_stranger_cannot_fill_the_budget_of_uploads(platform: Platform) -> None:
    platform.admin.ok("POST", "/v2/keys", json={"name": "signing", "signs": True})
    date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    headers = [f"X-Megam-HMAC: admin@localhost:{'0' * 64}", f"X-Megam-DATE: {date}", f"Content-Length: {66 << 20}"]
    with contextlib.ExitStack() as stack:
        uploads = [stack.enter_context(send_head(platform.gateway, "POST /v2/check", *headers)) for _ in range(4)]
        for upload in uploads:
            upload.sendall(bytes(63 << 20))
        # Together they are below the budget of people, so this refusal is by the strangers' own.
        assert select.select(uploads, [], [], 60)[0][0].recv(100).split()[1] == b"429"
        assert platform.admin.post("/v2/check", json={"text": "#" * (5 << 20)}).ok


def test_a_body_that_breaks_off_changes_nothing(platform: Platform) -> None:
    admin = platform.admin
    headers = [f"Authorization: Bearer {admin.token}", "Content-Type: application/json", "Content-Length: 99", "Expect: 100-continue"]
    with send_head(platform.gateway, "POST /v2/people", *headers) as connection:
        connection.recv(100)
        connection.sendall(b'{"email": "half@example.org"}')

    def statuses() -> list[int]:
        return [each["status"] for each in admin.items("/v2/audit") if each["path"] == "/v2/people" and "status" in each]

    wait_until(lambda: statuses(), "the call to be audited")
    assert statuses() == [400]


def test_odd_requests_get_an_answer(platform: Platform) -> None:
    for line, status in [("OPTIONS *", 404), ("TRACE /v2/health", 405), ("GET /a b", 400), ("GET /v2/health?%", 400)]:
        with send_head(platform.gateway, line) as connection:
            assert int(connection.recv(100).split()[1]) == status, line
    # Java's client offers this upgrade with every request.
    offer = {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c", "HTTP2-Settings": ""}
    for name in ("java1", "java2"):
        assert platform.admin.ok("POST", "/v2/organisations", json={"name": name}, headers=offer, timeout=60)["name"] == name


def test_an_unreadable_request_is_refused_with_a_problem(platform: Platform) -> None:
    long = "a" * 49_000
    for answer in (platform.admin.get(f"/v2/people/{long}"), platform.admin.get("/v2/people", headers={"X-Long": long})):
        assert (answer.status_code, answer.headers["Content-Type"]) == (400, "application/problem+json")
        assert answer.json()["cause"]["code"] == "too-large"
    with send_head(platform.gateway, "GET /a b") as connection:
        assert b"not valid HTTP" in connection.makefile("rb").read()


def test_answers_without_a_body_leave_the_connection_usable(platform: Platform) -> None:
    tag = platform.admin.get("/v2/openapi.json").headers["ETag"]
    lines = ["HEAD /v2/stream", "HEAD /v2/health", "GET /v2/openapi.json", "OPTIONS /v2/health"]
    rest = f" HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {platform.admin.token}\r\nIf-None-Match: {tag}\r\n\r\n"
    with send_head(platform.gateway, rest.join(lines), "Connection: close") as connection:
        answers = connection.makefile("rb").read().decode().split("\r\n\r\n")
    assert [answer[9:12] for answer in answers] == ["200", "200", "304", "204", ""]
    counted = 'megam_gateway_requests_total{method="GET",route="/v2/openapi.json",status="304"} 1\n'
    assert counted in platform.admin.get("/metrics").text


def test_a_stream_ends_when_its_client_leaves_or_logs_out(platform: Platform) -> None:
    client = platform.client()
    with client.events("/v2/stream") as events:
        with client.events("/v2/stream"):
            wait_streams(platform.gateway, 2)
        with limited_to(14, because="a failed heartbeat would end the stream too, but later"):
            wait_streams(platform.gateway, 1)
        client.ok("DELETE", "/v2/session")
        assert events.until(lambda event: event.name == "problem").data["status"] == 401
        assert list(events) == []


def test_a_stream_goes_on_after_the_last_event_id(platform: Platform) -> None:
    admin, site = platform.admin, platform.site
    path = "/v2/assemblies/" + site.launch("resumed", site.shell("web", "exec sleep 1000", ready_after="10ms"))
    stream = f"{path}/progress/stream?after=1&launch={admin.ok('GET', path)['launch']}"
    with admin.events(stream) as events:
        first = events.next()
    admin.ok("POST", f"{path}/stop")
    with admin.events(stream, last_id=first.id) as events:
        assert min(each["position"] for each in events.until(lambda event: event.data["events"]).data["events"]) > int(first.id)


@pytest.mark.long("gateway")
def test_idle_and_stalled_connections_are_closed_but_a_quiet_stream_is_not(platform: Platform) -> None:
    gateway, site = platform.add_gateway("--idle-timeout", "1s"), platform.site
    with Client(gateway.url, platform.admin.token).events("/v2/stream") as quiet:
        with send_head(gateway, "POST /v2/session", "Content-Length: 10") as idle:
            assert idle.recv(100) == b""
        name = site.launch("loud", site.shell("web", "for i in $(seq 800); do printf '%010000d\\n' $i; done; exec sleep 1000"))
        line = f"GET /v2/assemblies/{name}/logs/stream?tail=0"
        with send_head(gateway, line, f"Authorization: Bearer {platform.admin.token}") as stalled:
            assert b" 200 " in stalled.recv(100)
            wait_streams(gateway, 1)
        quiet.until(lambda event: name in str(event.data))
    assert gateway.stop() == 0
    assert '"level":"error"' not in gateway.log_text()


def test_the_manuals_example_runs(platform: Platform) -> None:
    (script,) = re.findall(r"```sh\n(api\(\).*?)```", (ROOT / "docs/reference/gateway.md").read_text(), re.S)
    name = platform.site.name("hello")
    key = platform.admin.ok("POST", "/v2/keys", json={"name": "manual"})["secret"]
    environment = clean_environment(URL=platform.url, KEY=key, no_proxy="*")
    subprocess.run(["sh", "-ec", script.replace("hello", name)], env=environment, check=True, timeout=60)
    assert [each["action"] for each in platform.admin.items("/v2/requests", assembly=name)] == ["launch", "scale", "destroy"]
