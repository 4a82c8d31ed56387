"""People, credentials, the catalogue and the audit: one suite on both databases, each with two gateways."""

import base64
import contextlib
import hashlib
import hmac
import json
import os
import re
import secrets
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import requests
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, clean_environment
from launch_harness import Programs, Site, freeze, running_site, thaw
from live_folder import contents_in, stats_in
from login_scene import sql
from platform_harness import Client, Gateway, Platform, program
from waiting import no_complaint, wait_until

PASSWORD = "café horse battery"
FILE = "name: tiny\ninputs: {seconds: 600}\ncomponents:\n  web:\n    command: sleep ${seconds}\n"


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=0, engines=1, lease=30) as site:
        yield site


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def platform(request: pytest.FixtureRequest, site: Site) -> Iterator[Platform]:
    with Platform(site, postgres=request.param == "postgres") as platform:
        yield platform


@pytest.fixture(scope="module")
def second(platform: Platform) -> Gateway:
    return platform.add_gateway("--trusted-proxy", "127.0.0.0/8")


def run(*argv: Any, expect: int = 0, **options: Any) -> str:
    done = subprocess.run(argv, capture_output=True, text=True, timeout=120, **{"env": clean_environment()} | options)
    assert done.returncode == expect, done.stdout + done.stderr
    return done.stderr if expect else done.stdout


def log_in(url: str, **login: str) -> requests.Response:
    return Client(url).post("/v2/session", json=login)


def invite(platform: Platform, **fields: Any) -> tuple[str, Client]:
    email = f"{secrets.token_hex(4)}@example.org"
    link = platform.admin.ok("POST", "/v2/people", json={"email": email} | fields)["token"]
    return email, Client(platform.url, log_in(platform.url, token=link).json()["token"])


def organisation(platform: Platform) -> str:
    return platform.admin.ok("POST", "/v2/organisations", json={"name": secrets.token_hex(4)})["name"]


def is_in(url: str, token: str) -> bool:
    return {200: True, 401: False}[Client(url, token).get("/v2/session").status_code]


def together(work: Callable[[Any], Any], values: list[Any]) -> list[Any]:
    with ThreadPoolExecutor(len(values)) as pool:
        return list(pool.map(work, values))


def refusal(answer: requests.Response) -> tuple[int, str | None]:
    """Returns the status, and the field or the part that is blamed."""
    problem = answer.json()
    return answer.status_code, problem["errors"][0]["field"] if problem.get("errors") else problem.get("part")


@pytest.mark.long("features")
def test_a_first_run_on_gateways_that_start_together(platform: Platform, site: Site, tmp_path: Path) -> None:
    database = str(tmp_path / "new/gateway.db")
    if platform.postgres:
        sql(platform, "CREATE DATABASE fresh")
        database = platform.database.removesuffix("postgres") + "fresh"
    # A process ends with the thread that started it, so the threads must outlive the gateways.
    starters = ThreadPoolExecutor(2)
    a, b = starters.map(Gateway.start, [Gateway(site.processes, site.store.endpoints, database) for _ in range(2)])
    wait_until(lambda: "token=" in a.log_text(), "the link")
    link = re.search(re.escape(a.url) + r"/#/login\?token=(\w+)", a.log_text())[1]
    wait_until(lambda: "token=" in b.log_text(), "the other gateway's link")
    assert not is_in(a.url, link)
    answers = together(lambda gateway: log_in(gateway.url, token=link), [a, b] * 3)
    assert sorted(answer.status_code for answer in answers) == [201] + [401] * 5
    assert log_in(b.url, token=re.search(r"token=(\w+)", b.log_text())[1]).status_code == 401

    ada = Client(a.url, next(answer for answer in answers if answer.ok).json()["token"])
    ada.ok("PATCH", "/v2/people/admin@localhost", json={"email": " Ada@Example.org"})
    ada.ok("PUT", "/v2/session/password", json={"password": PASSWORD})
    assert log_in(b.url, email="ADA@example.org", password=PASSWORD).json()["person"]["admin"]

    path = "/v2/people/ada@example.org"
    answers = [ada.delete(path), ada.patch(path, json={"admin": False}), ada.patch(path, json={"disabled": True})]
    assert [answer.status_code for answer in answers] == [409] * 3
    ada.ok("POST", "/v2/people", json={"email": "bob@example.org", "admin": True})
    resigning = [(ada, path), (b.client("bob@example.org"), "/v2/people/bob@example.org")]
    assert sorted(together(lambda pair: pair[0].delete(pair[1]).status_code, resigning)) == [204, 409]
    if not platform.postgres:
        assert {status.st_mode & 0o777 for status in stats_in(tmp_path / "new", "*").values()} == {0o600}
    assert (a.stop(), b.stop()) == (0, 0)
    starters.shutdown()


def test_a_first_password_ends_unused_links_but_no_session(platform: Platform) -> None:
    (email, laptop), path = invite(platform), "/v2/session/password"
    browser = platform.client(email)
    link = platform.admin.ok("POST", f"/v2/people/{email}/link")["token"]
    browser.ok("PUT", path, json={"password": PASSWORD})
    assert is_in(platform.url, laptop.token) and log_in(platform.url, token=link).status_code == 401
    assert refusal(laptop.put(path, json={"password": "another one"})) == (400, "currentPassword")


def test_a_password_is_changed_by_the_old_one_or_by_a_link(platform: Platform) -> None:
    (email, client), path = invite(platform), "/v2/session/password"
    client.ok("PUT", path, json={"password": PASSWORD})
    browser = Client(platform.url)
    browser.ok("POST", "/v2/session", json={"email": email, "password": PASSWORD.replace("é", "e\u0301")})
    for old in ({}, {"currentPassword": "wrong"}):
        assert refusal(client.put(path, json={"password": "another one"} | old)) == (400, "currentPassword")
    browser.ok("PUT", path, json={"password": "another one", "currentPassword": PASSWORD})
    assert not is_in(platform.url, client.token) and browser.get("/v2/session").ok
    assert log_in(platform.url, email=email, password=PASSWORD).status_code == 401

    links = [platform.admin.ok("POST", f"/v2/people/{email}/link")["token"] for _ in range(2)]
    assert log_in(platform.url, token=links[0]).status_code == 401
    browser.ok("POST", "/v2/session", json={"token": links[1]})
    browser.ok("PUT", path, json={"password": PASSWORD})
    for disabled, status in ((True, 401), (False, 201)):
        platform.admin.ok("PATCH", f"/v2/people/{email}", json={"disabled": disabled})
        assert log_in(platform.url, email=email, password=PASSWORD).status_code == status
    assert browser.get("/v2/session").status_code == 401


def test_wrong_passwords_are_throttled_and_do_not_tell_who_exists(platform: Platform, second: Gateway) -> None:
    email, client = invite(platform)
    client.ok("PUT", "/v2/session/password", json={"password": PASSWORD})
    tries = [(url, who) for who in (email, "nobody@example.org") for url in [platform.url, second.url] * 4]
    answers = together(lambda pair: log_in(pair[0], email=pair[1], password="wrong"), tries)
    for half in (answers[:8], answers[8:]):
        assert sorted(answer.status_code for answer in half) == [401] * 5 + [429] * 3
    assert len({answer.text for answer in answers if answer.status_code == 401}) == 1
    assert int(log_in(platform.url, email=email, password=PASSWORD).headers["Retry-After"]) > 0
    sql(platform, "UPDATE attempts SET expires_at = expires_at - 300000")
    assert log_in(platform.url, email=email, password=PASSWORD).ok


def test_logins_are_limited_by_email_and_by_the_address_that_a_trusted_proxy_names(platform: Platform, second: Gateway) -> None:
    def status(url: str, who: str, forwarded: str) -> int:
        login = {"email": f"{who}@example.org", "password": "wrong"}
        return Client(url).post("/v2/session", json=login, headers={"X-Forwarded-For": forwarded}).status_code

    account = hashlib.sha256(b"target@example.org").hexdigest()
    rows = [f"('{account}', '{n}', {1 << 50}), ('{n}', '192.0.2.1', {1 << 50})" for n in range(49)]
    sql(platform, "INSERT INTO attempts VALUES " + ", ".join(rows))
    assert [status(second.url, "target", f"192.0.2.{n}") for n in (2, 3)] == [401, 429]
    assert [status(second.url, f"p{n}", f"192.0.2.{n}, 192.0.2.1") for n in (4, 5)] == [401, 429]
    assert status(platform.url, "p6", "192.0.2.1") == 401
    assert [entry["address"] for entry in platform.admin.items("/v2/audit", by="(unknown)")[:2]] == ["127.0.0.1", "192.0.2.1"]


@pytest.mark.long("features")
def test_logins_from_ipv6_are_limited_by_network_and_more_loosely_by_site(second: Gateway) -> None:
    def status(address: str) -> int:
        login = {"email": "six@example.org", "password": "wrong"}
        return Client(second.url).post("/v2/session", json=login, headers={"X-Forwarded-For": address}).status_code

    assert [status(f"2001:db8:1:0::{host}") for host in range(1, 7)] == [401] * 5 + [429]
    assert [status(f"2001:db8:1:{network}::1") for network in range(1, 17)] == [401] * 15 + [429]
    assert status("2001:db8:2::1") == 401


@pytest.mark.long("features")
def test_the_audit_is_kept_unless_a_retention_is_set(platform: Platform) -> None:
    def is_kept(name: str) -> bool:
        return bool(platform.admin.items("/v2/audit", subject=name))

    old, recent = organisation(platform), organisation(platform)
    sql(platform, f"UPDATE audit SET time = time - {91 * 86_400_000} WHERE subject = '{old}'")
    platform.add_gateway().kill()
    assert is_kept(old)
    shortening = platform.add_gateway("--audit-retention", "90d")
    wait_until(lambda: no_complaint(is_kept(old)), "the old entry to be deleted")
    shortening.kill()
    assert is_kept(recent)
    assert "at least a day" in run(program("megam-gateway"), "--audit-retention", "6m", expect=2)


@pytest.mark.parametrize("end", ["logout", "revoke", "disable", "remove"])
def test_the_end_of_a_credential_reaches_every_gateway(platform: Platform, second: Gateway, end: str) -> None:
    email, client = invite(platform)
    key = client.ok("POST", "/v2/keys", json={"name": "deploy"})
    token = client.token if end == "logout" else key["secret"]
    assert is_in(platform.url, token) and is_in(second.url, token)
    actor, method, path, body = {
        "logout": (client, "DELETE", "/v2/session", None),
        "revoke": (client, "DELETE", f"/v2/keys/{key['id']}", None),
        "disable": (platform.admin, "PATCH", f"/v2/people/{email}", {"disabled": True}),
        "remove": (platform.admin, "DELETE", f"/v2/people/{email}", None),
    }[end]
    actor.ok(method, path, json=body)
    assert not is_in(platform.url, token)
    wait_until(lambda: no_complaint(is_in(second.url, token)), "the other gateway to refuse it")


def test_credentials_expire_and_no_secret_is_kept(platform: Platform, second: Gateway) -> None:
    email, client = invite(platform)
    client.ok("PUT", "/v2/session/password", json={"password": PASSWORD})
    key = client.ok("POST", "/v2/keys", json={"name": "deploy", "expiresInDays": 14})["secret"]
    link = platform.admin.ok("POST", f"/v2/people/{email}/link")["token"]
    assert not {"lastUsedAt", "secret"} & client.items("/v2/keys")[0].keys()
    assert Client(platform.url, key).post("/v2/keys", json={"name": "for ever"}).status_code == 403
    assert "lastUsedAt" in client.items("/v2/keys")[0]
    # People put secrets into the wrong field.
    assert client.delete(f"/v2/keys/{key}").status_code == 404
    assert log_in(platform.url, email="my-p@ssword", password=email).status_code == 401

    if platform.postgres:
        kept = run(platform.postgres.programs / "pg_dump", platform.database)
    else:
        kept = b"".join(contents_in(platform.directory, "gateway.db*").values()).decode(errors="replace")
    assert email in kept and "$argon2id$v=19$m=19456,t=2,p=1$" in kept
    for secret in (PASSWORD, key, link, client.token, "my-p@ssword"):
        assert secret not in kept + platform.gateway.log_text()

    person = f"(SELECT id FROM people WHERE email = '{email}')"
    sql(platform, f"UPDATE credentials SET expires_at = expires_at - {14 * 86_400_000} WHERE person = {person}")
    assert not (is_in(second.url, key) or is_in(second.url, client.token) or log_in(second.url, token=link).ok)


def test_a_signature_covers_its_request_and_makes_one_change(platform: Platform, second: Gateway) -> None:
    email, client = invite(platform)
    signing, plain = (client.ok("POST", "/v2/keys", json={"name": "k", "signs": signs}) for signs in (True, False))

    def signed(path: str, body: bytes = b"", key: dict = signing, minutes: int = 0) -> dict[str, Any]:
        date = (datetime.now(UTC) + timedelta(minutes=minutes)).isoformat()
        digest = base64.urlsafe_b64encode(hashlib.md5(body).digest()).decode()
        code = hmac.new(key["secret"].encode(), f"{date}\n{path}\n{digest}".encode(), "sha256").hexdigest()
        headers = {"X-Megam-DATE": date, "X-Megam-HMAC": f"{email}:{code}", "Content-Type": "application/json"}
        return {"url": path, "data": body, "headers": headers}

    here, there, me = Client(platform.url), Client(second.url), f"/v2/people/{email}"
    read, change = signed(me), signed(me, b'{"name": "Ada"}')
    for step, (gateway, method, request, status) in enumerate([
        (here, "GET", read, 200), (there, "GET", read, 200), (there, "PATCH", read, 401),
        (here, "PATCH", change | {"data": b'{"name": "Eve"}'}, 401),
        (here, "PATCH", change, 200), (there, "PATCH", change, 401),
        (here, "PATCH", change | {"headers": {name: text.upper() for name, text in change["headers"].items()}}, 401),
        (here, "GET", signed("/v2/keys?limit=1"), 200), (here, "GET", signed("/v2/keys") | {"params": {"limit": 1}}, 401),
        (here, "GET", signed(me, minutes=4), 200), (here, "GET", signed(me, minutes=7), 401),
        (here, "GET", signed(me, minutes=-6), 401), (here, "GET", signed(me, key=plain), 401),
        (here, "DELETE", signed(f"/v2/keys/{signing['id']}"), 204), (there, "GET", signed(me), 401),
    ]):  # fmt: skip
        assert gateway.request(method, **request).status_code == status, step
    assert client.ok("GET", me)["name"] == "Ada"


def test_each_role_may_do_its_part_and_no_more(platform: Platform) -> None:
    name, (email, other) = organisation(platform), invite(platform)
    key, members = other.ok("POST", "/v2/keys", json={"name": "k"})["id"], f"/v2/organisations/{name}/members"
    # All of them own another organisation, which must give them nothing here.
    people = {rank: invite(platform, role="owner") for rank in ("stranger", "viewer", "operator", "owner")}
    for role in list(people)[1:]:
        platform.admin.ok("PUT", f"{members}/{people[role][0]}", json={"role": role})
    assert [entry["name"] for entry in people["stranger"][1].items("/v2/organisations")] == ["default"]
    for change in ({"admin": True}, {"email": "boss@example.org"}):
        assert other.patch(f"/v2/people/{email}", json=change).status_code == 403
    for least, method, path, body in [
        ("viewer", "GET", members, None),
        ("operator", "POST", "/v2/catalogue", {"text": FILE, "organisation": name}),
        ("operator", "GET", f"/v2/catalogue/{name}/tiny", None),
        ("operator", "DELETE", f"/v2/catalogue/{name}/tiny", None),
        ("owner", "PUT", f"{members}/{email}", {"role": "viewer"}),
        ("owner", "DELETE", f"{members}/{email}", None),
        ("admin", "GET", "/v2/people", None),
        ("admin", "GET", f"/v2/keys?email={email}", None),
        ("admin", "DELETE", f"/v2/keys/{key}", None),
        ("admin", "POST", f"/v2/people/{email}/link", None),
        ("admin", "PATCH", f"/v2/people/{email}", {"name": "Eve"}),
        ("admin", "DELETE", f"/v2/people/{email}", None),
        ("admin", "DELETE", f"/v2/organisations/{name}", None),
    ]:
        for rank, (_, client) in (people | {"admin": ("", platform.admin)}).items():
            if rank == least:
                client.ok(method, path, json=body)
                break
            assert client.request(method, path, json=body).status_code in (403, 404), (rank, method, path)


def test_bad_input_names_its_field_and_writes_nothing(platform: Platform) -> None:
    admin, lists = platform.admin, ["/v2/people", "/v2/organisations", "/v2/keys", "/v2/catalogue"]
    before = [admin.items(path) for path in lists]
    for method, path, body, expected in [
        ("POST", "people", {"email": "ada"}, (400, "email")),
        ("POST", "people", {"email": "ADMIN@localhost"}, (409, "email")),
        ("POST", "people", {"email": "a@b", "name": "two\nlines"}, (400, "name")),
        ("POST", "people", {"email": "a@b", "organisation": "none'; --?"}, (404, None)),
        ("POST", "organisations", {"name": "Two Words"}, (400, "name")),
        ("POST", "organisations", {"name": "default"}, (409, "name")),
        ("DELETE", "organisations/default", None, (409, None)),
        ("POST", "keys", {"name": "k", "expiresInDays": 2**52}, (400, "expiresInDays")),
        ("PUT", "session/password", {"password": "short"}, (400, "password")),
        ("POST", "session", {"email": "a@b"}, (400, "password")),
        ("POST", "catalogue", {"base64": "%"}, (422, "base64")),
        ("POST", "assemblies", {"text": FILE, "organisation": "misspelt"}, (400, "organisation")),
        ("GET", "audit?since=2026-02-30", None, (400, "since")),
    ]:
        assert refusal(admin.request(method, f"/v2/{path}", json=body)) == expected, (path, body)
    for line in ("count: many", "files: bundle:" + "0" * 64):
        assert admin.post("/v2/catalogue", json={"text": f"{FILE}    {line}\n"}).json()["errors"][0]["line"] == 6
    assert [admin.items(path) for path in lists] == before


def test_ssh_keys_are_read_as_ssh_keygen_reads_them(platform: Platform, tmp_path: Path) -> None:
    name = organisation(platform)
    email, client = invite(platform, organisation=name)
    lines, download = [], f"/v2/organisations/{name}/authorized_keys"
    for kind, bits in (("ed25519", "256"), ("ecdsa", "521"), ("rsa", "2048")):
        run("ssh-keygen", "-t", kind, "-b", bits, "-N", "", "-C", "Ada's laptop", "-f", tmp_path / kind)
        text = (tmp_path / f"{kind}.pub").read_text()
        key = client.ok("POST", "/v2/ssh-keys", json={"publicKey": f"  {text[:64]}\r\n{text[64:]}"})
        assert run("ssh-keygen", "-lf", tmp_path / kind).startswith("{bits} {fingerprint} {name} (".format(**key))
        framed = run("ssh-keygen", "-ef", tmp_path / kind)
        assert refusal(client.post("/v2/ssh-keys", json={"publicKey": framed})) == (409, "publicKey")
        for bad in ((tmp_path / kind).read_text(), text[:60], text * 2, f"no-pty {text}"):
            assert refusal(client.post("/v2/ssh-keys", json={"publicKey": bad})) == (400, "publicKey")
        lines.append(text.replace("Ada's laptop", email))
    run("ssh-keygen", "-t", "rsa", "-b", "1024", "-N", "", "-f", tmp_path / "weak")
    assert "not 1024" in client.post("/v2/ssh-keys", json={"publicKey": (tmp_path / "weak.pub").read_text()}).text
    client.ok("DELETE", f"/v2/ssh-keys/{key['id']}")
    assert client.get(download).text == "".join(sorted(lines[:2]))
    for role, disabled in (("viewer", False), ("owner", True)):
        platform.admin.ok("PUT", f"/v2/organisations/{name}/members/{email}", json={"role": role})
        platform.admin.ok("PATCH", f"/v2/people/{email}", json={"disabled": disabled})
        assert platform.admin.get(download).text == ""


def test_the_store_has_the_ssh_keys_once_there_is_a_cloud(site: Site, platform: Platform, tmp_path: Path) -> None:
    name = organisation(platform)
    email, client = invite(platform, organisation=name)
    run("ssh-keygen", "-t", "ed25519", "-N", "", "-C", email, "-f", tmp_path / "key")
    line = (tmp_path / "key.pub").read_text().strip()
    key = client.ok("POST", "/v2/ssh-keys", json={"publicKey": line})

    def wait_for_copies(*expected: dict) -> None:
        copies = f"/megam/cloud/ssh-keys/{name}"
        wait_until(lambda: tuple(entry.value for entry in site.keys(copies).values()) == expected, f"the copies {expected}")

    wait_for_copies()
    store, cloud = site.store.members[0].kv, b"/megam/cloud/clouds/a"
    store.Put(rpc_pb2.PutRequest(key=cloud, value=b'{"name": "a", "kind": "local", "settings": {}}'), timeout=60)
    wait_for_copies({"lines": [line]})
    of_admins = "/megam/cloud/ssh-keys/@admins"
    assert line not in str([entry.value for entry in site.keys(of_admins).values()])
    own = platform.admin.ok("POST", "/v2/ssh-keys", json={"publicKey": line})
    wait_until(lambda: own["publicKey"] in str([entry.value for entry in site.keys(of_admins).values()]), "the admins' copy")
    platform.admin.ok("DELETE", f"/v2/ssh-keys/{own['id']}")
    client.ok("DELETE", f"/v2/ssh-keys/{key['id']}")
    wait_for_copies()
    store.DeleteRange(rpc_pb2.DeleteRangeRequest(key=cloud), timeout=60)


def test_the_catalogue_gives_back_what_it_took(platform: Platform, tmp_path: Path) -> None:
    name = organisation(platform)
    _, client = invite(platform, organisation=name)
    assert client.ok("POST", "/v2/catalogue", json={"text": FILE})["inputs"][0]["default"] == "600"
    assert refusal(client.post("/v2/catalogue", json={"text": FILE})) == (409, "name")
    client.ok("POST", "/v2/catalogue", json={"text": FILE + "# ü?", "replace": True})
    assert client.ok("GET", f"/v2/catalogue/{name}/tiny")["file"] == {"text": FILE + "# ü?"}

    archive, bad = tmp_path / "site.tar", tmp_path / "bad.yaml"
    bad.write_text("name: [")
    (tmp_path / "data").write_bytes(os.urandom(1 << 20))
    run("tar", "-cf", archive, "-C", ROOT / "cluster/samples/tosca", ".", "-C", tmp_path, "data")
    add = [program("megam-gateway"), "catalogue-add", "--database", platform.database, "--organisation", name, archive]
    assert "bad.yaml" in run(*add, bad, expect=1)
    run(*add, "--name", "big")
    assert base64.b64decode(client.ok("GET", f"/v2/catalogue/{name}/big")["file"]["base64"]) == archive.read_bytes()
    assert [entry["format"] for entry in client.items("/v2/catalogue", limit=1)] == ["tosca", "assembly"]
    assert [entry["name"] for entry in client.items("/v2/catalogue", shipped="true") if entry.get("isShipped")] == ["postgres", "redis"]
    assert invite(platform)[1].items("/v2/catalogue", organisation=name) == []

    assert "entries in the catalogue" in platform.admin.delete(f"/v2/organisations/{name}").text
    client.ok("POST", "/v2/assemblies", json={"text": FILE, "name": name})
    assert "still has assemblies" in platform.admin.delete(f"/v2/organisations/{name}").text


def test_the_audit_tells_who_did_what(platform: Platform) -> None:
    name, admin = organisation(platform), platform.admin
    email, client = invite(platform, organisation=name)
    client.ok("POST", "/v2/assemblies", json={"text": FILE, "name": name})
    client.delete("/v2/people/admin@localhost")
    refused, launch, login = admin.items("/v2/audit", by=email, limit=2)
    assert (refused["subject"], refused["outcome"], refused["status"]) == ("admin@localhost", "refused", 403)
    assert (launch["subject"], launch["outcome"], launch["address"]) == (name, "done", "127.0.0.1")
    for wanted, expected in [
        ({"outcome": "refused"}, [refused]), ({"organisation": name}, [launch]), ({"subject": name}, [launch]),
        ({"action": "LOGS in"}, [login]), ({"until": login["time"]}, []), ({"since": "2100-01-01T00:00:00Z"}, []),
    ]:  # fmt: skip
        assert admin.items("/v2/audit", by=email, **wanted) == expected
    others = [entry for entry in client.items("/v2/audit") if entry["by"] != email]
    assert [(entry["organisation"], entry.get("address")) for entry in others] == [(name, None)] * 2

    sql(platform, "ALTER TABLE audit RENAME TO elsewhere")
    answer = client.post("/v2/keys", json={"name": "unrecorded"})
    sql(platform, "ALTER TABLE elsewhere RENAME TO audit")
    assert not answer.ok and client.items("/v2/keys") == []


def test_an_acknowledged_write_survives_kills(platform: Platform, second: Gateway) -> None:
    key = Client(second.url, platform.admin.token).ok("POST", "/v2/keys", json={"name": "last"})
    for service in [service.kill() for service in (platform.postgres, second, platform.gateway) if service]:
        service.start()
    (entry,) = Client(platform.url, key["secret"]).items("/v2/audit", subject=key["id"])
    assert entry["outcome"] == "done"


def test_the_name_of_a_removed_organisation_stays_with_its_history(platform: Platform) -> None:
    admin, name = platform.admin, organisation(platform)
    admin.ok("DELETE", f"/v2/organisations/{name}")
    refused = admin.post("/v2/organisations", json={"name": name})
    assert (refused.status_code, refused.json()["cause"]) == (409, {"code": "name-retired", "subject": "organisation", "name": name})
    assert admin.post("/v2/people", json={"email": "new@example.org", "organisation": name}).status_code == 404
    admin.ok("POST", "/v2/organisations", json={"name": name, "restore": True})
    assert [entry["method"] for entry in invite(platform, organisation=name)[1].items("/v2/audit", subject=name, outcome="done")] == [
        "POST", "DELETE", "POST",
    ]  # fmt: skip


def test_the_upgrade_reserves_the_names_that_were_removed_before_it(platform: Platform) -> None:
    admin, (removed, kept) = platform.admin, (organisation(platform), organisation(platform))
    admin.ok("DELETE", f"/v2/organisations/{removed}")
    assert admin.delete("/v2/organisations/never-there").status_code == 404
    sql(platform, "DROP TABLE removed_organisations; DROP TABLE upload_pieces; DROP TABLE uploads; DELETE FROM migrations WHERE version = 2")
    # Each new connection migrates.
    platform.login_link()
    causes = [admin.post("/v2/organisations", json={"name": name}).json().get("cause", {}).get("code") for name in (removed, kept, "never-there")]
    assert causes == ["name-retired", "name-taken", None]


def test_a_body_in_pieces_serves_one_call_of_its_sender(platform: Platform, second: Gateway) -> None:
    body, step = json.dumps({"text": FILE + "#" * 150_000}).encode(), 64 << 10
    clients, (_, other) = [platform.admin, Client(second.url, platform.admin.token)], invite(platform)

    def put(offset: int) -> requests.Response:
        piece = {"offset": offset, "data": base64.b64encode(body[offset : offset + step]).decode()}
        return clients[offset // step % 2].put("/v2/uploads/mine", json=piece)

    assert put(step).json()["cause"] == {"code": "not-found", "subject": "upload", "name": "mine"}
    assert [put(offset).status_code for offset in (0, 2 * step, 1, step, step, 0, 2 * step)] == [204, 400, 400, 204, 204, 204, 204]
    assert other.post("/v2/check?upload=mine").status_code == 404
    assert refusal(platform.admin.post("/v2/check?upload=mine", json={"text": FILE})) == (400, "upload")
    assert platform.admin.ok("POST", "/v2/check?upload=mine")["name"] == "tiny"
    assert platform.admin.post("/v2/check?upload=mine").status_code == 404
    put(0)
    assert refusal(platform.admin.post("/v2/check?upload=mine")) == (400, "body")
    put(0)
    sql(platform, f"UPDATE uploads SET bytes = bytes + {256 << 20}; UPDATE uploads SET id = 'full'")
    assert put(0).status_code == 429
    sql(platform, "UPDATE uploads SET expires_at = 1")
    assert put(0).status_code == 204

    # A person without a role gets nothing of the budget's second half, and no more than a share of the first.
    piece = {"offset": 0, "data": "e30="}
    sql(platform, f"UPDATE uploads SET bytes = {128 << 20}, id = 'half' WHERE id = 'mine'")
    assert (other.put("/v2/uploads/a", json=piece).status_code, put(0).status_code) == (429, 204)
    sql(platform, "UPDATE uploads SET expires_at = 1")
    other.ok("PUT", "/v2/uploads/a", json=piece)
    sql(platform, f"UPDATE uploads SET bytes = {80 << 20} WHERE id = 'a'")
    assert other.put("/v2/uploads/b", json=piece).status_code == 429
    sql(platform, "UPDATE uploads SET expires_at = 1")


def test_a_parameter_in_the_wrong_place_is_refused(platform: Platform) -> None:
    for method, path, options, name in [
        ("GET", "/v2/audit", {"json": {"subject": "x"}}, "subject"),
        ("GET", "/v2/audit", {"data": {"subject": "x"}}, "subject"),
        ("DELETE", "/v2/assemblies/x", {"data": {"volumes": "true"}}, "volumes"),
        ("POST", "/v2/check", {"json": {"upload": "x"}}, "upload"),
        ("POST", "/v2/assemblies/x/rollback?to=1", {}, "to"),
    ]:
        (mistake,) = platform.admin.request(method, path, **options).json()["errors"]
        assert (mistake["field"], mistake["cause"]["code"]) == (name, "misplaced"), (method, path)
    assert platform.admin.get("/v2/audit", json={}).ok


def test_a_newer_schema_is_refused(platform: Platform, site: Site) -> None:
    admin = platform.admin
    sql(platform, "INSERT INTO migrations VALUES (99)")
    try:
        assert "version 99" in run(*Gateway(site.processes, site.store.endpoints, platform.database).argv(), expect=1)
        assert refusal(admin.post("/v2/keys", json={"name": "k"})) == (503, "database")
    finally:
        sql(platform, "DELETE FROM migrations WHERE version = 99")


@pytest.mark.parametrize("platform", ["postgres"], indirect=True)
@pytest.mark.long("gateway")
def test_sessions_read_the_cluster_while_postgres_is_frozen_or_dead(platform: Platform, site: Site) -> None:
    postgres = platform.postgres
    _, client = invite(platform, role="operator")
    # Somebody else's logout must not empty the cache.
    invite(platform)[1].ok("DELETE", "/v2/session")

    def only_reads_work() -> None:
        asked = [("GET", "/v2/keys"), ("POST", "/v2/assemblies/any/stop")] * 6
        answers = together(lambda request: Client(platform.url, client.token).request(*request), asked)
        assert {refusal(answer) for answer in answers} == {(503, "database")}
        platform.gateway.wait_parts(database="away")
        client.ok("GET", "/v2/assemblies")

    with contextlib.ExitStack() as frozen:
        freeze(postgres.pid)
        frozen.callback(thaw, postgres.pid)
        for child in map(int, run("pgrep", "-P", str(postgres.pid)).split()):
            frozen.callback(thaw, child)
            freeze(child)
        only_reads_work()
    platform.gateway.wait_parts(database="ok")

    postgres.kill()
    only_reads_work()
    late = Gateway(site.processes, site.store.endpoints, platform.database.replace("@", ":hunter2@")).start()
    assert refusal(Client(late.url, client.token).get("/v2/session")) == (503, "database")
    postgres.start()
    client.ok("POST", "/v2/keys", json={"name": "back"})
    assert is_in(late.url, client.token) and late.stop() == 0
    assert "the database is unreachable" in late.log_text() and "hunter2" not in late.log_text()
    for mistaken in (late.database.replace("2@", "2%@"), late.database + "?unknown=1"):
        assert "hunter2" not in run(program("megam-gateway"), "login-link", "--database", mistaken, expect=2)


def test_a_file_that_is_no_database_is_left_alone(tmp_path: Path) -> None:
    (notes := tmp_path / "notes").write_text(FILE * 20)
    for path, reason in ((notes, "not a database"), (tmp_path, "is a directory"), (notes / "below", "cannot be written")):
        assert reason in run(program("megam-gateway"), "login-link", "--database", path, expect=1)
    assert notes.read_text() == FILE * 20


@pytest.mark.long("gateway")
def test_the_examples_of_the_manual_and_the_other_commands(site: Site, tmp_path: Path) -> None:
    (tmp_path / "cluster").symlink_to(ROOT / "cluster")
    run("ssh-keygen", "-t", "ed25519", "-N", "", "-f", tmp_path / "id_ed25519")
    with Platform(site) as platform:
        environment = clean_environment() | {
            "PATH": f"{program('megam').parent}:{os.environ['PATH']}", "HOME": str(tmp_path), "no_proxy": "*",
            "XDG_CONFIG_HOME": str(tmp_path), "URL": platform.url, "EMAIL": "admin@localhost",
        }  # fmt: skip

        def shell(script: str, expect: int = 0) -> str:
            return run("bash", "-ec", script, cwd=tmp_path, env=environment, expect=expect)

        shell(f"megam login '{platform.login_link()}'; echo {PASSWORD} | megam people password")
        assert log_in(platform.url, email="admin@localhost", password=PASSWORD).ok
        said = shell("".join(re.findall(r"```sh\n(.*?)```", (ROOT / "docs/operate/accounts.md").read_text(), re.DOTALL)))
        for expected in ("ada@example.org +disabled", '"name":"signed"', "deploy +yes", "launched hi", "done +owner"):
            assert re.search(expected, said), said
        shell("cmp shop.tar.gz copy.tar.gz; ssh-keygen -lf authorized_keys")
        assert "private key" in shell("megam ssh-keys add id_ed25519", expect=2)
        assert "pack it first" in shell("megam catalogue add cluster/samples/shop", expect=2)
        for kind in ("keys", "ssh-keys"):
            for key in json.loads(shell(f"megam {kind} -o json")):
                shell(f"megam {kind} rm {key['id']}")
            assert platform.admin.items(f"/v2/{kind}") == []
        shell("""megam organisations members acme | grep owner; megam organisations rm-member acme ada@example.org
            megam people rm ada@example.org; megam catalogue rm acme/shop; megam organisations rm acme""")
        left = shell("megam organisations; megam catalogue")
        assert "signed" in left and "default/hello" in left and "acme" not in left
