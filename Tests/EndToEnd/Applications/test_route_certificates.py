"""Host names and their certificates, with a real door and a real ACME service on loopback: docs/reference/certificates.md."""

import base64
import json
import socket
import ssl
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from acme_service import Pebble
from certificates import Authority
from doors import Door, echo, site_with_doors
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, clean_environment
from launch_harness import Answer, Programs, Site
from platform_harness import Platform
from waiting import Complaint, no_complaint, wait_until

pytestmark = [pytest.mark.gulpd_only("certificates need nothing of the store that other tests do not try"), pytest.mark.long("features")]


@pytest.fixture(scope="module")
def door(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Door]:
    with site_with_doors(server, programs, module_processes, ["n2"], agents=2, engines=1, lease=30) as doors:
        wait_until(lambda: doors[0].status, "the door")
        yield doors[0]


@pytest.fixture
def site(door: Door) -> Site:
    return door.agent.site


def trusting(pem: str) -> ssl.SSLContext:
    return ssl.create_default_context(cadata=pem)


def served(door: Door, host: str, root: str) -> str:
    """Returns the serial number of the certificate that the door shows, once it verifies."""
    door.wait_status(200, host, tls=trusting(root))
    with trusting(root).wrap_socket(socket.create_connection(("127.0.0.1", door.https), 30), server_hostname=host) as connection:
        return connection.getpeercert()["serialNumber"]


def wait_text(site: Site, words: str, *arguments: str) -> str:
    wait_until(lambda: words in (text := site.megam(*arguments, expect=None).text) or Complaint(text or "nothing"), f"{words} in {arguments}")
    return site.megam(*arguments, expect=None).text


def change(site: Site, verb: str, name: str, routes: list[Any], *flags: str, expect: int | None = 0, **fields: Any) -> Answer:
    file = site.write({"name": site.name(name), "components": [echo("web", routes, **fields)]})
    return site.megam(verb, file, *flags, expect=expect)


def test_the_authority_signs_routes_and_their_keys_reach_only_doors(site: Site, door: Door) -> None:
    address = f"https://first.test:{door.https}"
    assert change(site, "launch", "first", ["first.test"], "--wait").out.endswith(f"address   {address}\n")
    assert f"address   {address}\n" in site.megam("show", site.name("first")).out
    assert [address] in [row.get("addresses") for row in site.megam("list", "--json").json]
    root = wait_text(site, "BEGIN CERTIFICATE", "certificates", "authority")
    serial = served(door, "first.test", root)
    (row,) = site.megam("routes", "list", site.name("first"), "--json").json
    assert (row["url"], row["servers"], row["certificate"]["source"], row["problems"]) == (address, 1, "authority", [])

    assert "/megam/agents/n2/certificates/first.test" in site.keys("/megam/agents/") and not site.keys("/megam/agents/n1/certificates/")
    stored = site.ask(rpc_pb2.RangeRequest(key=b"/megam/", range_end=b"/megam0")).kvs
    assert any(b"PRIVATE KEY" in kv.value for kv in stored) != site.is_secure

    site.megam("certificates", "renew", "first.test")
    wait_until(lambda: served(door, "first.test", root) != serial, "another certificate")
    site.megam("certificates", "authority", "--rotate")
    new_root = wait_text(site, "BEGIN CERTIFICATE", "certificates", "authority")
    assert new_root != root and served(door, "first.test", new_root)


@pytest.mark.long("applications")
def test_an_own_wildcard_is_checked_put_in_order_and_served(site: Site, door: Door, tmp_path: Path) -> None:
    root = Authority(tmp_path / "root")
    issuer = Authority(tmp_path / "issuer", root)
    names = ("DNS:*.Own.test",)
    good = issuer.issue("own", names)
    for bits in (1024, 2048):
        rsa = ["-newkey", f"rsa:{bits}", "-noenc", "-keyout", f"{bits}.key", "-out", f"{bits}.crt", "-addext", "subjectAltName=DNS:rsa.test"]
        subprocess.run(["openssl", "req", "-x509", "-subj", "/CN=rsa", *rsa], cwd=tmp_path, check=True, capture_output=True)
    mistakes = {
        "expired at": issuer.issue("old", names, days=(-9, -1)), "valid only from": issuer.issue("early", names, days=(1, 9)),
        "not for servers": issuer.issue("client", names, usage="clientAuth"),
    }  # fmt: skip
    files = {words: [each.cert, each.key] for words, each in mistakes.items()}
    files |= {"belongs to none": [good.cert, tmp_path / "2048.key"], "too weak": [tmp_path / "1024.crt", tmp_path / "1024.key"]}
    for words, paths in files.items():
        refused = site.megam("certificates", "add", *paths, expect=None)
        assert refused.code != 0 and words in refused.err, refused.text

    change(site, "launch", "own", [{"host": "www.own.test", "tls": "own"}, "rsa.test"], "--wait")
    wait_text(site, "no valid certificate of its own for www.own.test", "why", site.name("own"))
    assert "issuer is missing" in site.megam("certificates", "add", good.cert, good.key).err
    added = site.megam("certificates", "add", root.cert, good.key, issuer.cert, good.cert)
    assert "added wildcard-own-test for *.own.test" in added.out and ("this cluster is open" in added.err) != site.is_secure
    site.megam("certificates", "add", tmp_path / "2048.key", tmp_path / "2048.crt")
    assert served(door, "www.own.test", root.cert.read_text()) and served(door, "rsa.test", (tmp_path / "2048.crt").read_text())
    assert "own:wildcard-own-test" in site.megam("certificates").out and "PRIVATE" not in site.megam("certificates", "--json").out
    site.megam("certificates", "rm", "wildcard-own-test")
    door.wait_status(0, "www.own.test", tls=trusting(root.cert.read_text()))
    assert not site.keys("/megam/hosts/keys/own/default/wildcard")


def test_a_host_belongs_to_one_organisation_and_an_address_to_one_assembly(site: Site) -> None:
    def launch(number: int) -> Answer:
        return change(site, "launch", f"race{number}", [f"race.test/{number}"], "--organisation", f"org{number}", expect=None)

    with ThreadPoolExecutor(4) as pool:
        answers = list(pool.map(launch, range(4)))
    (winner,) = [number for number, answer in enumerate(answers) if answer.code == 0]
    assert sum("race.test belongs to another organisation" in answer.err for answer in answers) == 3
    name, owner, route = f"race{winner}", ("--organisation", f"org{winner}"), f"race.test/{winner}"
    assert f"is a route of {site.name(name)} already" in change(site, "launch", "twin", [route], *owner, expect=None).err
    assert [cause["kind"] for cause in change(site, "plan", "twin", [route], "--json", expect=None).json["refusals"]] == ["host-taken"]

    # The update never becomes healthy, so its rollback may need the old route.
    site.wait_state(site.name(name), "running")
    change(site, "update", name, ["race.test/new"], health={"command": ["false"]})
    assert "already" in change(site, "launch", "twin", [route], *owner, expect=None).err
    site.megam("update", "--cancel", site.name(name), "--wait")
    change(site, "launch", "twin", ["race.test/new"], *owner)
    assert "already" in change(site, "update", "twin", [route], expect=None).err

    assert "still has a route" in site.megam("routes", "release", "race.test", expect=None).err
    for each in (name, "twin"):
        site.megam("destroy", site.name(each), "--wait")
    wait_text(site, "reserved until", "routes")
    assert "another organisation" in change(site, "launch", "heir", ["race.test"], expect=None).err
    site.megam("routes", "release", "race.test")
    change(site, "launch", "heir", ["race.test"])


def test_pebble_issues_after_an_admins_word_and_a_failure_says_why(site: Site, door: Door, processes: Processes) -> None:
    key = processes.directory / "external.key"
    key.write_text(base64.urlsafe_b64encode(b"\xfb" * 32).decode().rstrip("="))
    accounts = {"externalAccountBindingRequired": True, "externalAccountMACKeys": {"us": key.read_text()}}
    pebble = Pebble(processes, ("127.0.0.1", door.http), **accounts)
    pebble.resolves("lost.test", False)
    change(site, "launch", "acme", ["acme.test", {"host": "lost.test", "tls": "acme"}], "--wait")
    wait_text(site, "no ACME service is set up", "why", site.name("acme"))
    choose = ["certificates", "acme", "set", pebble.url, "--trust", pebble.own.ca, "--contact", "admin@acme.test"]
    assert "--agree" in site.megam(*choose, expect=None).err and "GET /dir" not in (processes.directory / "pebble.log").read_text()
    try:
        site.megam(*choose, "--agree")
        wait_text(site, "needs an external account", "certificates", "acme")
        site.megam(*choose, "--agree", "--external-id", "us", "--external-key-file", key)
        serial = served(door, "acme.test", pebble.root)

        wait_text(site, "could not verify the host name", "why", site.name("acme"))
        (cause,) = [each["cause"] for each in site.megam("why", site.name("acme"), "--json", expect=None).json["findings"]]
        assert (cause["kind"], cause["name"], cause["causes"][0]["kind"]) == ("certificate-failed", "lost.test", "challenge-failed")
        pebble.resolves("lost.test", True)
        site.engines[0].stop()
        site.engines[0].start()
        for host in ("lost.test", "acme.test"):
            site.megam("certificates", "renew", host)
        assert served(door, "lost.test", pebble.root)
        wait_until(lambda: served(door, "acme.test", pebble.root) != serial, "the renewal")
    finally:
        site.megam("certificates", "acme", "rm")
    wait_until(lambda: no_complaint(door.status.get("thumbprint")), "the door to forget the account")
    assert served(door, "acme.test", pebble.root) and "PRIVATE KEY" not in site.engines[0].log + door.agent.log
    assert "means nothing" not in door.agent.log


@pytest.mark.long("applications")
def test_a_short_lived_certificate_is_renewed_unasked(site: Site, door: Door, processes: Processes) -> None:
    pebble = Pebble(processes, ("127.0.0.1", door.http), certificateValidityPeriod=30)
    change(site, "launch", "short", ["short.test"], "--wait")
    try:
        site.megam("certificates", "acme", "set", pebble.url, "--trust", pebble.own.ca, "--agree")
        serial = served(door, "short.test", pebble.root)
        wait_until(lambda: served(door, "short.test", pebble.root) != serial, "the renewal")
    finally:
        site.megam("certificates", "acme", "rm")
    # Without the service, the authority stands in for the expired certificate.
    assert served(door, "short.test", wait_text(site, "BEGIN CERTIFICATE", "certificates", "authority"))


@pytest.mark.long("applications")
def test_a_gateway_shows_and_changes_only_ones_own_hosts(site: Site, door: Door, tmp_path: Path) -> None:
    own = Authority(tmp_path / "root").issue("shop", ("DNS:gate.test",))
    with Platform(site) as platform:
        for organisation in ("ours", "theirs"):
            platform.admin.ok("POST", "/v2/organisations", json={"name": organisation})
            platform.admin.ok("POST", "/v2/people", json={"email": f"a@{organisation}.test", "organisation": organisation, "role": "operator"})
        ours, theirs = platform.client("a@ours.test"), platform.client("a@theirs.test")

        def megam(token: str, *arguments: Any) -> subprocess.CompletedProcess[str]:
            environment = clean_environment(MEGAM_GATEWAY=platform.url, MEGAM_KEY=token)
            return subprocess.run([site.programs.megam, *arguments], env=environment, capture_output=True, text=True, timeout=90)

        file = site.write({"name": site.name("gate"), "components": [echo("web", ["gate.test"])]})
        assert f"https://gate.test:{door.https}" in megam(ours.token, "launch", file, "--wait").stdout
        assert ours.ok("GET", f"/v2/assemblies/{site.name('gate')}")["addresses"] == ours.items("/v2/assemblies")[0]["addresses"]
        refused = theirs.post("/v2/assemblies", json={"text": file.read_text(), "name": site.name("thief")})
        assert refused.json()["cause"] == {"code": "name-taken", "subject": "host", "name": "gate.test"} and "ours" not in refused.text

        # Another organisation's certificate for the name is never served.
        assert megam(theirs.token, "certificates", "add", own.cert, own.key).returncode == 0
        assert [row.get("host") for row in theirs.items("/v2/certificates")] == [None] and theirs.items("/v2/routes") == []
        assert theirs.post("/v2/hosts/gate.test/renew").status_code == 404
        assert "authority" in megam(ours.token, "routes").stdout
        assert "certificate gate-test" in platform.admin.delete("/v2/organisations/theirs").text
        assert megam(ours.token, "certificates", "add", own.cert, own.key).returncode == 0
        assert served(door, "gate.test", own.ca.read_text())
        assert megam(ours.token, "certificates", "rm", "gate-test").returncode == 0
        audit = json.dumps(platform.admin.items("/v2/audit"))
        assert "gate-test" in audit and "PRIVATE" not in audit


@pytest.mark.long("applications")
def test_a_thousand_hosts_get_their_certificates_and_the_door_loses_them_with_the_assembly(site: Site, door: Door) -> None:
    def wait_copies(count: int) -> None:
        prefix = b"/megam/agents/n2/certificates/many"
        copies = rpc_pb2.RangeRequest(key=prefix + b"-", range_end=prefix + b".", count_only=True)
        wait_until(lambda: (found := site.ask(copies).count) == count or Complaint(f"{found} are there"), f"{count} copies", seconds=300)

    change(site, "launch", "many", [f"many-{number}.test" for number in range(1_000)], "--wait")
    wait_copies(1_000)
    assert served(door, "many-999.test", site.megam("certificates", "authority").out)
    rows = site.megam("routes", "list", site.name("many"), "--json").json
    assert len(rows) == 1_000 and all(row["certificate"] and not row["problems"] for row in rows)
    site.megam("destroy", site.name("many"), "--wait")
    wait_copies(0)
