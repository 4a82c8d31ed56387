"""The gateway's own walls: limited keys, the platform's names, the audit of commands, shares and the quota of routes."""

import contextlib
import json
import re
import socket
import sqlite3
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
from harness import Processes, Server
from launch_harness import Programs, freeze, running_site, thaw
from live_folder import paths_in
from platform_harness import Client, Gateway, Platform
from test_remote_commands import Laptop
from waiting import wait_until

WEB = {"command": "sleep 600", "ready-after": "10ms", "stop-signal": "SIGKILL", "update": {"stable-for": "0s"}}


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site, Platform(site) as made:
        yield made


def operator(platform: Platform, organisation: str) -> Client:
    platform.admin.ok("POST", "/v2/organisations", json={"name": organisation})
    platform.admin.ok("POST", "/v2/people", json={"email": f"a@{organisation}.example", "organisation": organisation, "role": "operator"})
    return platform.client(f"a@{organisation}.example")


def upload(name: str, **fields: Any) -> dict[str, str]:
    return {"text": json.dumps({"name": name, "components": {"web": {**WEB, **fields}}})}


def launch(platform: Platform, client: Client, word: str, **fields: Any) -> str:
    name = client.ok("POST", "/v2/assemblies", json=upload(platform.site.name(word), **fields))["name"]
    platform.site.wait_state(name, "running")
    return name


def test_a_limited_key_deploys_its_assembly_and_does_nothing_else(platform: Platform) -> None:
    own, other = platform.site.name("own"), launch(platform, platform.admin, "other")
    admin = Laptop(platform.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)
    assert "none of read, logs" in admin("keys add ci --verb deploy", 2).text
    token = admin(f"keys add ci --assembly {own} --verb launch,update --until 2035-06-30").out.strip()
    assert re.search(rf"ci .*launch,update on {own} \(default\)", admin("keys").out)
    job = Laptop(platform.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=token)
    (platform.directory / "files").mkdir()
    for verb in "launch", "update":
        (platform.directory / "files/page").write_text(verb)
        (platform.directory / "own.yaml").write_text(upload(own, files="files")["text"])
        job(f"{verb} own.yaml --wait")
    assert [row["name"] for row in json.loads(job("list -o json").out)] == [own]
    assert "lacks the verb destroy" in job(f"destroy {own}", None).text
    assert "is limited to" in job(f"launch own.yaml --name {own}-2", None).text
    (platform.directory / "own.yaml").write_text(upload(own, binds=[f"web.{other}"])["text"])
    assert "is limited to" in job("update own.yaml", 1).text
    assert {entry["keyName"] for entry in platform.admin.items("/v2/audit", subject=own)} == {"ci"}
    assert "(key ci)" in admin(f"audit --subject {own}").out

    # With all verbs, the key still reaches no other assembly, and no route that is about none.
    key = Client(platform.url, platform.admin.ok("POST", "/v2/keys", json={"name": "all", "assemblies": [own]})["secret"])
    request = platform.admin.items("/v2/requests", assembly=other)[0]["id"]
    bodies = {"/v2/logs/stream": {"subject": other}, "/v2/plan": upload(other), "/v2/assemblies": upload(f"{other}-2")}
    bodies |= dict.fromkeys(["/v2/deployments", "/v2/deployments/plan"], upload(other))
    admitted = set()
    for path, operations in key.get("/v2/openapi.json").json()["paths"].items():
        filled = path.replace("{name}", other).replace("{id}", request if "requests" in path else f"{other}.web.0")
        for method in map(str.upper, operations):
            body = bodies.get(path) if method == "POST" else None
            with key.request(method, re.sub(r"\{\w+\}", "x", filled), json=body, stream=True) as answer:
                if answer.status_code not in (403, 404):
                    admitted.add(f"{method} {path}")
    open_to_all = {"GET /v2/authority", "GET /v2/health", "GET /v2/openapi.json", "POST /v2/session"}
    open_to_all |= {"GET /v2/sign-on", "POST /v2/sign-on/finish", "POST /v2/hooks/{organisation}/{assembly}"}
    lists = {"GET /v2/assemblies", "GET /v2/deployments", "GET /v2/activities"}
    assert admitted == open_to_all | lists | {"GET /v2/session", "GET /v2/engine", "POST /v2/bundles", "PUT /v2/uploads/{id}"}


def limited_key(platform: Platform, person: Client, *assemblies: str) -> Client:
    return Client(platform.url, person.ok("POST", "/v2/keys", json={"name": "ci", "assemblies": assemblies})["secret"])


def test_an_admins_key_stays_in_its_assemblys_organisation(platform: Platform) -> None:
    name, stranger = platform.site.name("shop"), operator(platform, "strangers")
    key = limited_key(platform, platform.admin, name)
    refusal = key.post("/v2/assemblies", json=upload(name) | {"organisation": "strangers"})
    assert refusal.status_code == 403 and f"is limited to {name} (default)" in refusal.text
    stranger.ok("POST", "/v2/assemblies", json=upload(name, count=0))
    answers = [
        key.get(f"/v2/assemblies/{name}"), key.post(f"/v2/assemblies/{name}/commands", json={"command": ["true"]}),
        key.put(f"/v2/secrets/{name}/token", json={"value": "of-the-key", "organisation": "strangers"}),
    ]  # fmt: skip
    assert [answer.status_code for answer in answers] == [403] * 3 and key.items("/v2/assemblies") == []


@pytest.mark.long("gateway")
@pytest.mark.parametrize("role", ["admin", "operator"])
def test_a_key_reaches_nothing_of_its_name_in_another_organisation(platform: Platform, tmp_path: Path, role: str) -> None:
    home, away, name = f"home-{role}", f"away-{role}", platform.site.name(f"shop-{role}")
    person, stranger = operator(platform, home), operator(platform, away)
    if role == "admin":
        person = platform.admin
    else:
        platform.admin.ok("PUT", f"/v2/organisations/{away}/members/a@{home}.example", json={"role": "operator"})

    def laptop(token: str | None) -> Laptop:
        return Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=token or "")

    megam, fields = laptop(person.token), {"secrets": {"TOKEN": {"secret": "token"}}}
    megam.write({"shop.yaml": upload(name)["text"]})
    if role == "operator":
        assert f"choose one of {away}, {home}" in megam(f"keys add ci --assembly {name}", None).err
    made = [megam(f"keys add ci {flags}") for flags in (f"--assembly {name} --organisation {home}", f"--assembly {home}/{name}")]
    assert all(f"the key is for {name} ({home})" in each.err for each in made)
    assert [row["organisations"] for row in person.items("/v2/keys") if row.get("assemblies") == [name]] == [{name: home}] * 2
    jobs, key = [laptop(each.out.strip()) for each in made], Client(platform.url, made[0].out.strip())

    # The name is free. Without a flag, the key launches in its own organisation.
    for job in jobs:
        for line in "launch shop.yaml", "plan shop.yaml", f"secrets set {name} token":
            assert f"is limited to {name} ({home})" in job(f"{line} --organisation {away}", 1, typed="of-the-key").err, line
    jobs[0]("launch shop.yaml --wait")
    assert [row["organisation"] for row in key.items("/v2/assemblies")] == [home]
    jobs[1](f"destroy {name} --wait")

    # A secret keeps the name for the other organisation.
    secret, one = f"/v2/secrets/{name}/token", f"/v2/assemblies/{name}"
    stranger.ok("PUT", secret, json={"value": "of-the-stranger"})

    def admitted(*calls: tuple[str, str, Any]) -> list[str]:
        answers = {f"{method} {path} {body}": key.request(method, path, json=body, stream=True) for method, path, body in calls}
        for answer in answers.values():
            answer.close()
        return [f"{call}: {answer.status_code}" for call, answer in answers.items() if answer.status_code not in (403, 404, 409)]

    writes = [
        ("DELETE", secret, None), ("PUT", secret, {"value": "of-the-key"}), ("PUT", secret, {"value": "of-the-key", "organisation": away}),
        ("POST", "/v2/assemblies", upload(name, **fields)), ("POST", "/v2/assemblies", upload(name, **fields) | {"organisation": away}),
    ]  # fmt: skip
    assert admitted(*writes) == []

    # The other organisation has launched the name.
    launched = stranger.ok("POST", "/v2/assemblies", json=upload(name, **fields))
    platform.site.wait_state(name, "running")
    request = stranger.items("/v2/requests", assembly=launched["name"])[0]["id"]
    reads = "backups events feedback file history policies progress schedules timeline ways why workflows logs logs/stream logs/download routes/log"
    number = platform.site.keys(f"/megam/assemblies/{name}/")[f"/megam/assemblies/{name}/spec"].create_revision
    reads += f" rollback-preview destroy-preview progress/stream?launch={number}&after={number}"
    assert admitted(
        *writes, ("GET", one, None), *(("GET", f"{one}/{part}", None) for part in reads.split()), ("GET", f"/v2/requests/{request}", None),
        ("POST", "/v2/plan", upload(name)), ("POST", "/v2/logs/stream", {"subject": name}), ("PUT", one, upload(name)), ("DELETE", one, None),
        ("POST", f"{one}/commands", {"command": ["true"]}), ("POST", f"/v2/instances/{name}.web.0/backup", {}),
        *(("POST", f"{one}/{action}", {}) for action in ("stop", "start", "restart", "rollback", "cancel")),
    ) == []  # fmt: skip
    command = f"exec -n {name}.web.0 -- printenv TOKEN"
    for job in jobs:
        assert job("list -o json").json == [] and "of-the-stranger" not in job(command, None).text

    # A new key follows the name's owner, and works there.
    rightful = megam(f"keys add ci --assembly {name}")
    assert f"the key is for {name} ({away})" in rightful.err
    assert laptop(rightful.out.strip())(command).out.strip() == "of-the-stranger"


@pytest.mark.long("gateway")
def test_a_key_of_release_0_4_gets_the_organisation_that_it_was_made_for(platform: Platform, tmp_path: Path) -> None:
    first, second = operator(platform, "first"), operator(platform, "second")
    kept, lost, later, free = map(platform.site.name, ("kept", "lost", "later", "free"))

    def old_key(person: Client, *names: str) -> tuple[str, Client]:
        """Release 0.4 stored the bare names."""
        made = person.ok("POST", "/v2/keys", json={"name": "old", "assemblies": names})
        with contextlib.closing(sqlite3.connect(platform.database, timeout=60)) as database, database:
            row = "credential = (SELECT digest FROM credentials WHERE key_id = ?)"
            database.execute(f"UPDATE key_limits SET limits = ? WHERE {row}", (json.dumps({"assemblies": sorted(names)}), made["id"]))
        return made["id"], Client(platform.url, made["secret"])

    def audited(person: Client, key_id: str) -> dict[str, str]:
        return {each["organisation"]: each["detail"] for each in person.items("/v2/audit", subject=key_id) if each["by"] == "(upgrade)"}

    for name in kept, lost:
        first.ok("POST", "/v2/assemblies", json=upload(name, count=0))
    key_id, key = old_key(platform.admin, kept, lost, later, free)
    platform.site.megam("destroy", lost, "--wait")
    for name in lost, later:
        second.ok("POST", "/v2/assemblies", json=upload(name, count=0))

    # A gateway that starts needs no call of the key or of its person.
    upgraded = platform.add_gateway()
    start = "old, of admin@localhost, is limited to"
    entries = {"first": f"{start} {kept} (first), {lost} (first)", "default": f"{start} {free} (default), {later} (default)"}
    wait_until(lambda: audited(platform.admin, key_id) == entries, "an entry of the audit for each organisation")
    upgraded.kill()
    assert [key.get(f"/v2/assemblies/{name}").status_code for name in (kept, lost, later)] == [200, 403, 403]
    assert key.post("/v2/assemblies", json=upload(free, count=0) | {"organisation": "second"}).status_code == 403
    assert [row["name"] for row in key.items("/v2/assemblies")] == [kept]
    admin = Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)
    warning = f"the key old named no organisation, and is now limited to {free} (default), {kept} (first), {later} (default), {lost} (first)"
    for command in "keys list", "status":
        assert warning in admin(command).err, command
    assert audited(platform.admin, key_id) == entries

    # A gateway of 0.4 may make a key after that. Its first use migrates it, here to its person's only organisation.
    key_id, key = old_key(second, free)
    assert key.ok("POST", "/v2/assemblies", json=upload(free, count=0))["name"] == free
    assert audited(platform.admin, key_id) == {"second": f"old, of a@second.example, is limited to {free} (second)"}
    (listed,) = second.items("/v2/keys")
    assert listed["organisations"] == {free: "second"} and f"{free} (second)" in listed["warning"]
    assert second.get(f"/v2/assemblies/{free}").ok


@pytest.mark.parametrize(
    "fields",
    [
        {"assemblies": []}, {"assemblies": [""]}, {"assemblies": ["a/shop", "b/shop"]}, {"organisation": "default"}, {"verbs": []},
        {"signs": True, "verbs": ["read"]}, {"expiresAt": "2020-01-01T00:00:00Z"},
    ],
)  # fmt: skip
def test_wrong_limits_name_their_field(platform: Platform, fields: dict[str, Any]) -> None:
    answer = platform.admin.post("/v2/keys", json={"name": "ci", **fields})
    assert answer.status_code == 400 and answer.json()["errors"][0]["field"] == next(iter(fields))


def test_the_platforms_names_are_the_admins(platform: Platform) -> None:
    person, secret = operator(platform, "names"), "/v2/secrets/gulp-store/password"
    assert person.put(secret, json={"value": "chosen"}).status_code == 403
    platform.admin.ok("PUT", secret, json={"value": "the-admins", "organisation": "names"})
    assert [person.delete(secret).status_code, person.post("/v2/assemblies", json=upload("gulp-store")).status_code] == [403, 403]
    platform.admin.ok("DELETE", secret)

    public = platform.add_gateway("--public-url", "https://Megam.example.org:9000")
    wait_until(lambda: "megam.example.org" in platform.admin.get("/v2/routes").text, "the gateway to reserve its name")
    answer = person.post("/v2/assemblies", json=upload("thief", ports=["http"], routes=["megam.example.org"]))
    assert answer.status_code == 409 and answer.json()["cause"]["subject"] == "host"
    assert person.post("/v2/hosts/megam.example.org/release").status_code == 404
    for name, status in ("megam_session", 401), ("__Host-megam_session", 200):
        assert requests.get(f"{public.url}/v2/session", cookies={name: person.token}, timeout=60).status_code == status


def test_the_audit_has_a_whole_command_before_it_runs(platform: Platform) -> None:
    name, script = launch(platform, platform.admin, "audited"), f"true {'x' * 60_000}; echo end"
    doomed, agent = platform.add_gateway(), platform.site.agent("n1")
    header, body = f"Authorization: Bearer {platform.admin.token}", json.dumps({"command": ["sh", "-c", script]})
    freeze(agent.process.pid)
    try:
        with subprocess.Popen(["curl", "-s", "-H", header, "--json", body, f"{doomed.url}/v2/assemblies/{name}/commands"]):
            wait_until(lambda: platform.admin.items("/v2/audit", subject=name)[0].get("detail"), "the entry")
            doomed.kill()
    finally:
        thaw(agent.process.pid)
    entry = platform.admin.items("/v2/audit", subject=name)[0]
    assert (entry["detail"], entry["organisation"]) == (f"exec: sh -c {script}", "default")


def test_a_download_ends_with_its_callers_rights(platform: Platform) -> None:
    person = operator(platform, "leaving")
    name = launch(platform, person, "leaving", volumes=["data"])
    [volume] = paths_in(platform.site.agent("n1").data, f"**/volumes/*/{name}.web.0.data/data")
    (volume / "large").write_bytes(b"x" * (64 << 20))
    export = person.ok("POST", f"/v2/volumes/{name}.web.0:data/exports", json={})
    with person.get(f"/v2/volumes/{name}.web.0:data/exports/{export['id']}", params={"node": export["node"]}, stream=True) as answer:
        pieces = answer.iter_content(1 << 16)
        next(pieces)
        # The gateway checks a download as often as a stream, so the end of one that began later shows that it has.
        with person.get("/v2/stream", stream=True) as later:
            platform.admin.ok("DELETE", "/v2/people/a@leaving.example")
            assert b"credential-ended" in later.content
        with pytest.raises(requests.exceptions.ChunkedEncodingError):
            list(pieces)


def test_one_organisation_leaves_logs_to_the_others(platform: Platform) -> None:
    greedy, modest = operator(platform, "greedy"), operator(platform, "modest")
    names = [launch(platform, client, word, command=["sh", "-c", "echo first; exec sleep 600"]) for client, word in ((greedy, "a"), (modest, "b"))]
    with contextlib.ExitStack() as streams:
        held = [streams.enter_context(greedy.events(f"/v2/assemblies/{names[0]}/logs/stream")) for _ in range(64)]
        for stream in held:
            stream.until(lambda event: event.name == "lines")
        assert greedy.ok("GET", f"/v2/assemblies/{names[0]}/logs")["gaps"]
        assert "first" in [line["text"] for line in modest.ok("GET", f"/v2/assemblies/{names[1]}/logs")["items"]]


def test_one_address_leaves_connections_to_the_others(platform: Platform) -> None:
    class Narrow(Gateway):
        def argv(self) -> list[Any]:
            return ["prlimit", "--nofile=256", *super().argv()]

    with contextlib.ExitStack() as cleanup:
        gateway = Narrow(platform.site.processes, platform.site.store.endpoints, platform.database).start()
        cleanup.callback(gateway.kill)
        for _ in range(300):
            last = cleanup.enter_context(socket.create_connection(("127.0.0.1", gateway.port), 60, ("127.0.0.2", 0)))
        assert last.recv(1) == b"" and requests.get(f"{gateway.url}/v2/health", timeout=60).ok


def test_routes_count_against_the_quota(platform: Platform) -> None:
    person, name = operator(platform, "routed"), platform.site.name("routed")
    platform.admin.ok("POST", "/v2/organisations/routed/set-quota", json={"routes": "2"})
    person.ok("POST", "/v2/assemblies", json=upload(name, ports=["http"], routes=["a.example", "a.example/b"]))
    refusal = person.post("/v2/assemblies", json=upload(f"{name}-2", ports=["http"], routes=[{"tcp": 5432}])).json()["cause"]
    assert [refusal[field] for field in ("code", "name", "limit", "used", "needed")] == ["quota-exceeded", "routes", 2, 2, 1]
    person.ok("PUT", f"/v2/assemblies/{name}", json=upload(name, ports=["http"], routes=["a.example", "c.example"]))
    assert person.put(f"/v2/assemblies/{name}", json=upload(name, ports=["http"], routes=["a.example", "a.example/b", "c.example"])).status_code == 409
    usage = person.ok("GET", "/v2/organisations/routed")
    assert usage["routes"] >= 2
    wait_until(lambda: [each["routes"] >= 2 for each in person.ok("GET", "/v2/organisations/routed")["assemblies"]] == [True], "its share")
