"""The page at the doors of a secure cluster, its domain and DNS: docs/reference/gateway.md and docs/reference/routes.md.

The tests write the entrance, as the engine does in a cloud. The engine's resolver reads only a file of the test.
"""

import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from acme_service import Pebble
from browser import Browser
from certificates import Authority
from discovery_harness import run
from doors import Door, echo
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, built, clean_environment, free_ports
from launch_harness import Agent, Answer, Engine, Programs, Site
from live_folder import contents_in
from platform_harness import Client, Gateway
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.gulpd_only("it needs a secure cluster"), pytest.mark.long("features")]

IP, PAGE = "127.0.0.1", "megam.corp.test"


class SecureSite(Site):
    is_secure = True


class EngineWithoutDNS(Engine):
    def argv(self) -> list[str]:
        mounts = 'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"'
        user = ["--map-root-user"] if os.geteuid() else []
        return ["unshare", *user, "--mount", "sh", "-c", mounts, str(self.site.processes.directory), *super().argv()]


class HiddenGateway(Gateway):
    def answers(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((IP, self.port)) == 0


class Front:
    """A door on the voter m2, a door on a worker, and a gateway on m1."""

    def __init__(self, site: Site) -> None:
        self.site, self.directory = site, site.processes.directory
        site.agents.append(Agent(site, "worker"))
        site.agent("worker").is_worker = True
        site.engines.append(EngineWithoutDNS(site, "e1"))
        (self.directory / "nsswitch.conf").write_text("hosts: files\n")
        self.set_dns({})
        self.door, self.worker = Door.on(site.agent("m2")), Door.on(site.agent("worker"))
        # Both doors have one IP address, so only one can hold a TCP route.
        self.worker.agent.flags += ("--agent-door-tcp-ports", "none")
        self.url = f"https://{IP}:{self.door.https}"
        self.authority = site.store.members[0].data / "credentials/ca.crt"
        self.gateway = self.new_gateway()

    def new_gateway(self) -> Gateway:
        flags = ["--behind-doors", "--public-url", self.url]
        return HiddenGateway(self.site.processes, self.site.store.endpoints, str(self.directory / "gateway.db"), flags)

    def set_dns(self, names: dict[str, str]) -> None:
        (self.directory / "hosts").write_text("".join(f"{address} {name}\n" for name, address in names.items()))

    def set_entrance(self, **fields: Any) -> None:
        value = json.dumps({"addresses": [IP], "isLasting": True} | fields).encode()
        self.site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=b"/megam/hosts/entrance", value=value), timeout=60)

    def tls(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.authority)

    def client(self, token: str | None = None) -> Client:
        client = Client(self.url, token)
        client.verify = str(self.authority)
        return client

    def link_token(self, email: str | None = None) -> str:
        return self.gateway.login_link(email).partition("token=")[2]

    def log_in(self, email: str | None = None) -> Client:
        return self.client(self.client().ok("POST", "/v2/session", json={"token": self.link_token(email)})["token"])

    def call(self, sni: str, host: str, path: str = "/v2/health", body: Any = None, source: str = IP, **headers: str) -> int:
        """Returns the status of a request from the address `source`, whatever the certificate is."""
        with contextlib.closing(http.client.HTTPConnection(IP)) as connection:
            connection.sock = unverified().wrap_socket(socket.create_connection((IP, self.door.https), 30, (source, 0)), server_hostname=sni)
            fields = {"Host": host, "Content-Type": "application/json"} | {name.replace("_", "-"): text for name, text in headers.items()}
            connection.request("POST" if body else "GET", path, body and json.dumps(body), fields)
            return connection.getresponse().status

    def change(self, verb: str, name: str, routes: list[Any], *flags: str, expect: int | None = 0) -> Answer:
        return self.site.megam(verb, self.site.write({"name": self.site.name(name), "components": [echo("web", routes)]}), *flags, expect=expect)

    def wait_findings(self, name: str, *kinds: str) -> None:
        def differences() -> set[str]:
            findings = self.site.megam("why", self.site.name(name), "--json", expect=None).json["findings"]
            return {each["cause"]["kind"] for each in findings} ^ set(kinds)

        wait_until(lambda: no_complaint(differences()), f"the findings {kinds}")


def unverified() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


@pytest.fixture(scope="module")
def started(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Front]:
    front = Front(SecureSite(server, programs, module_processes, engines=0, lease=30, agents_in_members=True))
    try:
        front.site.start()
        front.gateway.start()
        # Nothing is served before the entrance says to whom.
        front.door.wait_status(404, IP)
        assert front.door.get(IP, tls=unverified())[0] == 0
        yield front
    finally:
        front.site.end()
        front.door.end_haproxy()
        front.worker.end_haproxy()


@pytest.fixture
def front(started: Front) -> Front:
    started.set_entrance()
    started.site.megam("domain", "set", "corp.test")
    started.door.wait_status(200, IP, "/v2/health", started.tls())
    started.door.wait_status(200, PAGE, "/v2/health", unverified())
    return started


def test_people_log_in_at_both_hosts_without_a_cookie_and_the_audit_has_their_address(front: Front) -> None:
    answer = front.client().post("/v2/session", json={"token": front.link_token()})
    admin = front.client(answer.json()["token"])
    assert "set-cookie" not in answer.headers
    assert front.client().get("/v2/session", cookies={"megam_session": admin.token}).status_code == 401
    with admin.events("/v2/stream") as events:
        events.until(lambda event: event.name == "overview")
    assert front.door.get(IP) == (308, front.url + "/")

    login = (PAGE, PAGE, "/v2/session", {"token": front.link_token()}, "127.0.0.9")
    assert front.call(*login, Origin="https://shop.corp.test") == 403
    assert front.call(*login, Origin=f"https://{PAGE}", X_Forwarded_For="127.0.0.66") == 201
    audit = json.dumps(admin.items("/v2/audit"))
    assert "127.0.0.9" in audit and "127.0.0.66" not in audit

    # The gateway's own port takes no other caller, not even with a certificate of the cluster.
    certified, own = unverified(), front.site.store.members[0].admin
    certified.load_cert_chain(own.certificate, own.key)
    for context in (unverified(), certified):
        with contextlib.closing(http.client.HTTPSConnection(IP, front.gateway.port, context=context, timeout=30)) as direct, pytest.raises(OSError):
            direct.request("GET", "/v2/health")
            direct.getresponse()


def test_the_doors_pass_over_a_gateway_without_its_database(front: Front) -> None:
    (unused,) = free_ports(1)
    flags = ["--behind-doors", "--public-url", front.url]
    broken = HiddenGateway(front.site.processes, front.site.store.endpoints, f"postgres://megam@{IP}:{unused}/megam", flags).start()

    def statuses() -> set[int]:
        return {front.call(IP, IP, "/v2/health?strict=true", source=f"127.0.1.{number}") for number in range(1, 30)}

    try:
        wait_until(lambda: "server g1" in (front.door.directory / "current/haproxy.cfg").read_text(), "the second gateway")
        wait_until(lambda: no_complaint((front.door.directory / "changing").exists() or statuses() != {200}), "all clients at the healthy gateway")
        # If none is healthy, the gateways still answer for themselves.
        front.gateway.stop()
        wait_until(lambda: {front.call(IP, IP, source=f"127.0.1.{number}") for number in range(1, 5)} == {200}, "the gateway that is left")
    finally:
        broken.stop()
        for key in (f"/megam/hosts/gateways/{IP}:{broken.port}", f"/megam/hosts/keys/gateways/{IP}:{broken.port}"):
            front.site.store.members[0].kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key.encode()), timeout=60)
        if not front.gateway.is_running:
            front.gateway.start()


def test_allow_from_guards_the_page_and_no_route(front: Front) -> None:
    (port,) = free_ports(1)
    front.change("launch", "open", ["open.test", {"tcp": port}], "--wait")
    wait_until(lambda: front.door.status.get("tcpPorts") == [port], "the door to report its port")
    assert "tcpPorts" not in front.worker.status
    front.set_entrance(allowFrom=["127.0.0.8/30"])
    front.door.wait_status(403, IP, tls=front.tls())
    assert front.client().get("/").json()["detail"].startswith(f"{IP} may not reach the page")
    for sni in (IP, PAGE, "open.test"):
        for host in (IP, PAGE.upper() + ":1"):
            assert (front.call(sni, host, X_Forwarded_For="127.0.0.9"), front.call(sni, host, source="127.0.0.9")) == (403, 200)
    # A forge's webhook reaches the gateway, which then refuses it for lack of a signature.
    hook, body = "/v2/hooks/default/shop", {"ref": "main"}
    assert front.call(IP, IP, hook, body) == 401
    others = [(hook, None), (f"{hook}/more", body), (f"{hook}/../../../session", body), (f"/v2/session?{hook}", body)]
    assert [front.call(IP, IP, path, sent) for path, sent in others] == [403] * len(others)
    front.set_entrance(allowFrom=["unreadable"])
    wait_until(lambda: front.call(IP, IP, source="127.0.0.9") == 403, "the page to close")
    for door in (front.door, front.worker):
        door.wait_status(200, "open.test", tls=unverified())
    assert [front.worker.get(host, tls=unverified())[0] for host in (IP, PAGE)] == [0, 0]
    assert not front.site.keys(f"/megam/agents/worker/certificates/{PAGE}")


def test_no_route_has_a_host_of_the_page_and_one_without_a_host_gets_a_name(front: Front) -> None:
    site, name = front.site, front.site.name("shop")
    for route in (IP, f"{PAGE}/app"):
        assert "an address of the cluster's web UI" in front.change("launch", "shop", [route], expect=None).err
        assert [each["kind"] for each in front.change("plan", "shop", [route], "--json", expect=None).json["refusals"]] == ["host-of-page"]
    routes = ["auto", "megam.other.test"]
    assert f"address   https://{name}.corp.test:{front.door.https}\n" in front.change("launch", "shop", routes, "--wait").out
    assert not front.change("plan", "shop", routes, "--json").json["changed"]
    assert site.megam("routes", "list", name).out.endswith(f"  *.corp.test. A {IP}\n  megam.other.test. A {IP}\n")
    assert "the page needs the name" in site.megam("domain", "set", "other.test", expect=None).err
    assert "is no domain" in site.megam("domain", "set", "*.corp.test", expect=None).err

    assert "next update" in site.megam("domain", "set", "none", "--wildcard-service", "wild.test").err
    front.change("update", "shop", routes, "--wait")
    front.door.wait_status(200, f"{name}.127-0-0-1.wild.test", tls=unverified())
    site.megam("rollback", name, "--wait")
    front.door.wait_status(200, f"{name}.corp.test", tls=unverified())


@pytest.mark.long("applications")
def test_megam_uploads_files_and_runs_commands_through_the_door(front: Front, tmp_path: Path) -> None:
    def megam(*arguments: Any, given: str = "") -> str:
        environment = clean_environment(HOME=str(tmp_path), XDG_CONFIG_HOME=str(tmp_path), GULP_CREDENTIALS="none")
        done = subprocess.run([front.site.programs.megam, *arguments], input=given, env=environment, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr
        return done.stdout

    name = front.site.name("files")
    (tmp_path / "files").mkdir()
    (tmp_path / "files/large").write_bytes(os.urandom(3 << 20))
    web = {"command": ["sleep", "1d"], "files": "files"}
    (tmp_path / "app.yaml").write_text(json.dumps({"name": name, "components": {"web": web}}))
    megam("login", f"{front.url}/#/login?token={front.link_token()}", "--cacert", front.authority)
    megam("launch", tmp_path / "app.yaml", "--wait")
    assert megam("exec", f"{name}.web.0", "--", "cat", given="through the door") == "through the door"
    assert f"page      {front.url}\n" in megam("domain", "set", "corp.test")


@pytest.mark.long("applications")
def test_why_follows_dns_and_certificates_come_when_it_is_right(front: Front, processes: Processes) -> None:
    site, host = front.site, front.site.name("late") + ".corp.test"
    pebble = Pebble(processes, (IP, front.door.http))
    for name in (PAGE, host):
        pebble.resolves(name, False)
    front.change("launch", "late", ["auto"], "--wait")
    front.wait_findings("late", "host-points-nowhere")
    front.set_entrance(allowFrom=["127.0.0.9"])
    front.set_dns({host: "127.0.0.77"})
    try:
        site.megam("certificates", "acme", "set", pebble.url, "--trust", pebble.own.ca, "--agree")
        front.wait_findings("late", "host-points-elsewhere", "certificate-failed")
        assert f"{PAGE} is not in DNS" in site.megam("domain").out
        for name in (PAGE, host):
            pebble.resolves(name, True)
        front.set_dns({host: IP, PAGE: IP})
        public = ssl.create_default_context(cadata=pebble.root)
        front.door.wait_status(200, host, tls=public)
        front.door.wait_status(403, PAGE, tls=public)
        front.wait_findings("late")
    finally:
        site.megam("certificates", "acme", "rm")


@pytest.mark.long("applications")
def test_only_admins_give_the_page_a_certificate_and_read_the_clouds_words(front: Front, tmp_path: Path) -> None:
    (port,) = free_ports(1)
    admin, name = front.log_in(), front.site.name("sql")
    admin.ok("POST", "/v2/people", json={"email": "ann@corp.test", "organisation": "default", "role": "operator"})
    ann = front.log_in("ann@corp.test")
    front.change("launch", "sql", ["auto", {"tcp": port}], "--wait")
    front.set_entrance(closedPorts=[port], cloudFailure="account 4711 may not")
    for probe in ("true", "false"):
        why = ann.get(f"/v2/assemblies/{name}/why", params={"probe": probe}).text
        assert "firewall-port-closed" in why and "entrance-failed" in why and "account 4711" not in why
    assert ["account 4711" in each.get("/v2/domain").text for each in (admin, ann)] == [True, False]

    own = Authority(tmp_path / "own").issue("own", ("DNS:*.corp.test",))
    upload = {"pem": own.cert.read_text() + own.key.read_text(), "organisation": "@admins"}
    trusting = ssl.create_default_context(cafile=own.ca)
    assert ann.post("/v2/certificates", json=upload).status_code == ann.put("/v2/domain", json={}).status_code == 403
    assert "ingress nodes on worker" in str(ann.ok("POST", "/v2/certificates", json=upload | {"organisation": "default"})["warnings"])
    front.door.wait_status(200, f"{name}.corp.test", tls=trusting)
    assert front.door.get(PAGE, tls=trusting)[0] == 0 and not front.site.keys(f"/megam/agents/worker/certificates/{name}.")
    assert "this ingress node is a worker" in ann.get(f"/v2/assemblies/{name}/why").text
    assert "ingress nodes on worker" in front.site.megam("domain", "set", "corp.test").err
    admin.ok("POST", "/v2/certificates", json=upload)
    front.door.wait_status(200, PAGE, tls=trusting)
    link = f"https://{PAGE}:{front.door.https}/#/login"
    wait_until(lambda: admin.ok("POST", "/v2/people/ann@corp.test/link")["link"].startswith(link), "links to have the name")
    for holder in ("@admins", "default"):
        admin.ok("DELETE", "/v2/certificates/wildcard-corp-test", params={"organisation": holder})


@pytest.mark.long("applications")
def test_a_browser_stays_logged_in_and_changes_the_domain(front: Front, processes: Processes) -> None:
    with Browser(processes) as page:
        page.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        page.log_in(f"{front.url}/#/login?token={front.link_token()}")
        page.driver.refresh()
        page.see("admin@localhost", ".bar")
        assert page.driver.get_cookies() == []
        page.go("#/routes")
        page.press("Change the domain…")
        page.fill("Domain", "new.test")
        page.confirm("Save")
        page.see(f"*.new.test. A {IP}")
        page.see("megam.new.test is not in DNS")


@pytest.mark.long("applications")
def test_the_page_outlasts_a_new_address_a_gateway_and_the_authority(front: Front) -> None:
    reloads = front.door.reloads
    front.gateway.stop()
    front.gateway.start()
    front.set_entrance(addresses=[IP, "127.0.0.2", "::1"])
    front.door.wait_status(200, "127.0.0.2", tls=front.tls())
    assert front.call(IP, "[::1]:443") == 200 and front.door.reloads == reloads

    second = front.new_gateway().start()
    front.gateway.kill()
    front.gateway = second
    front.door.wait_status(200, IP, tls=front.tls())

    def link_keys() -> set[str]:
        return {content.decode() for content in contents_in(front.door.directory / "current", "gateway*.pem").values()}

    former, former_keys = front.tls(), link_keys()
    run(built("gulpctl"), f"--endpoints={front.site.store.endpoints}", "--command-timeout=60s", "authority", "rotate")
    front.door.wait_status(0, IP, tls=former)
    wait_until(lambda: link_keys() != former_keys, "new keys between door and gateway")
    front.door.wait_status(200, IP, tls=front.tls())
