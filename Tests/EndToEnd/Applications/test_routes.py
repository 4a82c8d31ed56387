"""Routes through a real HAProxy: docs/reference/routes.md."""

import json
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from doors import Door, echo, no_request_fails, site_with_doors, update_roll_back_and_drain
from generated_values import placeholder, specification
from harness import Processes, Server, free_ports
from launch_harness import Programs
from policy_harness import top
from waiting import Complaint, holds_for, no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("doors need nothing of the store that other tests do not try")


def any_certificate() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


@pytest.fixture
def door(server: Server, programs: Programs, processes: Processes) -> Iterator[Door]:
    # In a secure cluster n2 is a worker.
    with site_with_doors(server, programs, processes, ["n2"], agents=2, engines=1, lease=30) as doors:
        yield doors[0]


def test_a_fixed_port_that_a_door_holds_gets_a_warning(door: Door, tmp_path: Path) -> None:
    site, file = door.agent.site, tmp_path / "site.yaml"
    for command, port, is_held in [("plan", door.http, True), ("launch", door.http, True), ("update", door.https, True), ("plan", 1, False)]:
        file.write_text(f"name: site\ncomponents:\n  web: {{command: sleep 600, count: 0, ports: {{http: {port}}}}}\n")
        assert (f"the ingress nodes hold port {port}, so web" in site.megam(command, file, expect=None).text) == is_held, command


def test_a_door_serves_hosts_paths_and_ports_beside_a_route_that_it_cannot_serve(door: Door) -> None:
    site = door.agent.site
    tcp, taken = free_ports(2)
    staff = {"host": "staff.test", "tls": "off", "password": "${admin-password}"}
    web = echo("web", [{"host": "plain.test", "tls": "off"}, "shop.test", staff, {"tcp": tcp}, {"tcp": taken}])
    api = echo("api", [{"host": "plain.test", "path": "/api", "tls": "off"}], version="api")
    with socket.create_server(("127.0.0.1", taken)):
        name = site.launch("shop", web, api, inputs={"admin-password": {"generate": True}})
        door.wait_status(200, "plain.test")
        door.wait_status(200, "plain.test", "/api")
        wait_until(lambda: f"cannot listen at port {taken}" in (text := site.megam("why", name, expect=None).text) or Complaint(text), "why")
    versions = [json.loads(door.get("Plain.test:80", path)[1])["version"] for path in ("/", "/api", "/api/x?y", "/apis")]
    assert versions == ["1", "api", "api", "1"] and door.get("other.test")[0] == 404

    # Anybody can compute the placeholder of a generated input.
    door.wait_status(401, "staff.test")
    words = specification(site, name)["inputs"]["admin-password"], placeholder("admin-password")
    assert [door.log_in("staff.test", word)[0] for word in words] == [200, 401]

    door.wait_status(308, "shop.test")
    assert door.get("shop.test", "/a?b=c") == (308, f"https://shop.test:{door.https}/a?b=c")
    claims = {"X_Forwarded_For": "10.9.9.9", "X_Forwarded_Host": "other.test", "Forwarded": "for=10.9.9.9"}
    seen = json.loads(door.get("shop.test", tls=any_certificate(), **claims)[1])
    assert {name: seen[name] for name in seen if "forwarded" in name} == {"x-forwarded-for": ["127.0.0.1"], "x-forwarded-proto": ["https"]}
    curl = ["curl", "-sk", "--noproxy", "*", "-w", "%{http_version}", "--resolve", f"shop.test:{door.https}:127.0.0.1"]
    assert subprocess.check_output([*curl, f"https://shop.test:{door.https}/"], text=True, timeout=60).endswith("}2")

    for port in (door.http, tcp):
        with socket.create_connection(("127.0.0.1", port), 30) as connection, connection.makefile("rb") as answer:
            connection.sendall(b"GET / HTTP/1.1\r\nHost: plain.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
            connection.sendall(b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n")
            assert b" 101 " in answer.readline() and b"\r\n" in iter(answer.readline, b"")
            connection.sendall(b"ping")
            assert answer.read(4) == b"ping"

    def lacks_traffic() -> str:
        door.get("plain.test")
        found = [run["metrics"] for line in top(site, f"{name}.web", "--since", "1m") for run in line["instances"].values()]
        return "" if any(metrics.get("route-requests") for metrics in found) else str(found[-1:])

    wait_until(lambda: no_complaint(lacks_traffic()), "the route's feedback")
    site.megam("stop", name, "--wait")
    door.wait_status(503, "plain.test")


@pytest.mark.long("applications")
def test_ten_updates_a_rollback_and_a_drain_fail_no_request(server: Server, programs: Programs, processes: Processes) -> None:
    routes = [{"host": "shop.test", "tls": "off"}]
    with site_with_doors(server, programs, processes, ["n1", "n2"], engines=1, lease=30) as doors:
        site = doors[0].agent.site
        name = site.launch("shop", echo("web", routes, count=2))
        for door in doors:
            door.wait_status(200, "shop.test")

        def update(version: str) -> None:
            site.megam("update", site.write({"name": name, "components": [echo("web", routes, version, count=2)]}), "--wait")

        with no_request_fails(doors[0].wrk("shop.test"), doors[1].wrk("shop.test", "Connection: close")):
            update_roll_back_and_drain(
                site.megam, name, update, served=lambda: json.loads(doors[0].get("shop.test")[1])["version"],
                node=lambda: min(node for node, _ in site.assignments(name)),
            )  # fmt: skip
            site.megam("scale", name, "web=1", "--wait")
        assert [door.reloads for door in doors] == [0, 0]
        assert "has not dropped it" not in site.megam("events", name).text


@pytest.mark.long("applications")
def test_an_old_run_serves_until_a_late_door_has_dropped_it(door: Door) -> None:
    site = door.agent.site
    web = echo("web", [{"host": "shop.test", "tls": "off"}], count=2, update={"linger": "0s"})
    name = site.launch("shop", web)
    wait_until(lambda: (door.directory / "current/haproxy.cfg").read_text().count("\n  server ") == 2, "both servers")
    door.agent.freeze()
    try:
        site.megam("scale", name, "web=1")
        wait_until(lambda: "until the ingress node on n2" in (text := site.megam("why", name, expect=None).text) or Complaint(text), "why")
        assert len(site.assignments(name)) == 2
    finally:
        door.agent.thaw()
    wait_until(lambda: len(site.assignments(name)) == 1, "the old run to end")
    assert door.get("shop.test")[0] == 200


@pytest.mark.long("applications")
def test_a_restart_from_files_that_could_not_be_replaced_loses_no_route(door: Door) -> None:
    site = door.agent.site
    wait_until(lambda: door.status.get("revision"), "the door")
    # gulpd cannot make the link to its next files while a folder has that name.
    obstacle = door.directory / "current.new"
    obstacle.mkdir()
    site.launch("shop", echo("web", [{"host": "shop.test", "tls": "off"}]))
    door.wait_status(200, "shop.test")
    wait_until(lambda: "door-failed" in json.dumps(door.status), "the failure to be reported")
    door.agent.freeze()
    try:
        door.end_haproxy()
        door.start_haproxy()
        assert door.get("shop.test")[0] == 404
        obstacle.rmdir()
    finally:
        door.agent.thaw()
    door.wait_status(200, "shop.test")


@pytest.mark.long("applications")
def test_a_door_serves_and_restarts_while_the_store_and_its_agent_are_down(door: Door) -> None:
    site, tls = door.agent.site, any_certificate()
    site.launch("shop", echo("web", ["shop.test"]))
    door.wait_status(200, "shop.test", tls=tls)
    wait_until(lambda: not (door.directory / "changing").exists(), "the files to be saved")
    for member in site.store.members:
        member.kill()
    door.agent.kill()
    holds_for(lambda: door.get("shop.test", tls=tls)[0] != 200, 2, "the route is served")

    door.end_haproxy()
    assert door.get("shop.test")[0] == 0
    door.start_haproxy()
    assert door.get("shop.test", tls=tls)[0] == 200

    door.end_haproxy()
    door.agent.start()
    door.wait_status(200, "shop.test", tls=tls)
    site.store.start()
    site.wait_up()
    site.launch("more", echo("web", [{"host": "more.test", "tls": "off"}]))
    door.wait_status(200, "more.test")
    assert door.reloads == 0

    if site.is_secure:
        # A worker has the label from its URL, and cannot give it up.
        return
    door.agent.stop()
    door.agent.flags = tuple(flag.replace("door=true", "door=false") for flag in door.agent.flags)
    door.agent.start()
    door.wait_status(0, "more.test")
    wait_until(lambda: no_complaint(door.directory.exists()), "the keys to be deleted")


@pytest.mark.long("applications")
def test_a_policy_scales_by_the_requests_of_a_route(door: Door) -> None:
    site = door.agent.site
    rule = {"metric": "route-requests", "target": 1, "minimum": 1, "maximum": 2, "window": "3s", "grace": "0s", "down-cooldown": "1s"}
    web = echo("web", [{"host": "shop.test", "tls": "off"}])
    name = site.launch("shop", web, policies={"traffic": {"components": ["web"], "scale": rule}})
    wait_until(lambda: [door.get("shop.test") for _ in range(10)] and len(site.assignments(name)) == 2, "a second instance")
    wait_until(lambda: len(site.assignments(name)) == 1, "one instance without requests")
