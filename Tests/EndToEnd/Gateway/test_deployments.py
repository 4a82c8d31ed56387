"""Stored deployments of processes: docs/reference/deployments.md. Applications/test_deployment_builds.py has those that build."""

import contextlib
import json
from collections.abc import Iterator
from typing import Any

import pytest
from cloud_scene import delete, put
from deployment_client import Followed, deploy
from harness import Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from platform_harness import Client, Platform
from waiting import holds_for, no_complaint, wait_until

long = pytest.mark.long("gateway")
SECRET = "Zq7x-planted-value"


def file(word: str = "a", **fields: Any) -> str:
    web = {"command": "sleep 1000", "env": {"WORD": word}, "ready-after": "10ms", "update": {"stable-for": "0s"}}
    return json.dumps({"name": "shop", "components": {"web": web | {key.replace("_", "-"): value for key, value in fields.items()}}})


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site, Platform(site) as made:
        yield made


@pytest.fixture
def platform(shared: Platform) -> Iterator[Platform]:
    with tidy(shared.site):
        yield shared


@contextlib.contextmanager
def paused(site: Site) -> Iterator[None]:
    """Stops the engine, so that deployments stay queued."""
    site.engines[0].stop()
    yield
    site.engines[0].start()
    site.wait_up()


def member(platform: Platform, organisation: str, role: str) -> Client:
    platform.admin.post("/v2/organisations", json={"name": organisation})
    email = f"{role}@{organisation}.example"
    platform.admin.ok("POST", "/v2/people", json={"email": email, "organisation": organisation, "role": role})
    return platform.client(email)


def word_of(client: Client, name: str) -> str:
    return client.ok("GET", f"/v2/assemblies/{name}")["specification"]["components"][0]["environment"]["WORD"]


def test_a_deployment_launches_updates_or_changes_nothing(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("plain")
    first = deploy(admin, text=file(), name=name, token="once")
    assert deploy(admin, text=file(), name=name, token="once").record["number"] == 1
    assert first.end("succeeded")["revision"] == 1 and first.steps == ["read done", "rollout done"]
    assert site.record(name)["state"] == "running" and first.texts[0] == f"launching {name}"

    second = deploy(admin, text=file("b"), name=name).end("succeeded")
    assert (second["revision"], [change["field"] for change in second["changes"]]) == (2, ["components.web.env.WORD"])
    third = deploy(admin, text=file("b"), name=name).end("succeeded")
    assert (third["revision"], third["changed"]) == (2, False)
    assert [each["number"] for each in admin.items("/v2/deployments", assembly=name, limit=2)] == [3, 2, 1]
    assert admin.post(f"{first.path}/cancel").status_code == 409
    assert not site.keys("/megam/deployment-orders/")


def test_a_refused_deployment_stores_nothing(platform: Platform) -> None:
    name = platform.site.name("refused")
    offsite = file(volumes=["data"], backup={"schedule": "0 3 * * *"})
    for body, status, text in [
        ({"text": file(count="many")}, 422, "count"),
        ({"text": offsite}, 409, "bucket"),
        ({"settings": {"set": [{"name": "A", "value": "b"}]}, "text": file(), "organisation": "nowhere"}, 400, "organisation"),
        ({"text": file() + "\n# " + "x" * 700_000}, 413, "megam launch"),
        ({}, 422, "text"),
    ]:
        for path in "/v2/deployments/plan", "/v2/deployments":
            answer = platform.admin.post(path, json=body | {"name": name})
            assert answer.status_code == status and text in answer.text, (path, answer.text)
    assert not platform.site.keys(f"/megam/deployments/default/{name}/")
    plan = platform.admin.ok("POST", "/v2/plan", json={"text": offsite, "name": name})
    assert "bucket" in str(plan["refusals"])


@long
def test_queued_deployments_run_in_order_without_a_gateway(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("queue")
    with paused(site):
        queued = [deploy(admin, text=file(word), name=name) for word in "abcd"]
        assert admin.ok("GET", queued[3].path)["waitsFor"] == 1
        assert queued[1].cancel()["steps"] == []
        platform.gateway.kill()
    try:
        records = f"/megam/deployments/default/{name}/"
        wait_until(lambda: no_complaint([key for key, entry in site.keys(records).items() if "endedAt" not in entry.value]), "all to end")
    finally:
        platform.gateway.start().wait_parts(store="ok")
    ended = [queued[index].end("succeeded") for index in (0, 2, 3)]
    assert [each["revision"] for each in ended] == [1, 2, 3] and word_of(admin, name) == "d"
    assert all(earlier["endedAt"] <= later["steps"][0]["startedAt"] for earlier, later in zip(ended, ended[1:], strict=False))


@long
def test_a_setting_queues_behind_an_open_deployment_and_a_text_does_not(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("behind")
    deploy(admin, text=file(), name=name).end("succeeded")
    unset = {"unset": [{"name": "X"}]}
    with paused(site):
        admin.ok("POST", f"/v2/settings/{name}", json={"changes": {"set": [{"name": "X", "value": "1"}]}})
        plan = admin.ok("POST", "/v2/deployments/plan", json={"name": name, "settings": unset})
        assert plan["waitsFor"] == 2 and "X is not set" in plan["notes"][0]["text"]
        admin.ok("POST", f"/v2/settings/{name}", json={"changes": unset})
        edit = deploy(admin, text=file("b"), name=name, token="once")
        assert deploy(admin, text=file("b"), name=name, token="once").record["number"] == 4
        refused = admin.post("/v2/deployments", json={"text": file("c"), "name": name})
        assert refused.status_code == 409 and "deployment 4" in refused.text
    assert edit.end("succeeded")["revision"] == 4


@long
def test_a_deployment_warns_of_lost_settings(platform: Platform) -> None:
    admin, name = platform.admin, platform.site.name("warned")
    deploy(admin, text=file(), name=name).end("succeeded")
    settings = {"set": [{"name": each, "value": "1"} for each in "XY"]}
    failed = deploy(admin, text=file(command="exit 3", ready_after="5s"), name=name, settings=settings)
    for said in failed.end("failed")["warnings"], failed.texts:
        assert "the settings X, Y were not kept" in str(said)


@long
def test_a_ninth_deployment_says_why_it_waits(platform: Platform) -> None:
    slow = [deploy(platform.admin, text=file(ready_after="10m"), name=platform.site.name(f"turn{number}")) for number in range(9)]
    wait_until(lambda: not slow[8].read() and "at a time" in str(slow[8].record.get("reason")), "the reason of the wait")
    slow[0].cancel()
    slow[8].wait_step("rollout")
    assert "at a time" not in str(slow[8].record.get("reason"))
    for each in slow[1:]:
        each.cancel()


@long
def test_a_cancellation_takes_an_update_back_and_leaves_a_launch(platform: Platform) -> None:
    admin, site = platform.admin, platform.site
    name, slow = site.name("back"), site.name("slow")
    deploy(admin, text=file(), name=name).end("succeeded")
    update = deploy(admin, text=file("b", ready_after="10m"), name=name)
    update.wait_step("rollout")
    assert "goes back" in update.cancel()["reason"]["text"] and update.steps[-1] == "rollout interrupted"
    assert word_of(admin, name) == "a"

    launch = deploy(admin, text=file(ready_after="10m"), name=slow)
    launch.wait_step("rollout")
    assert "stays" in launch.cancel()["reason"]["text"] and word_of(admin, slow) == "a"


@long
def test_each_end_says_what_was_observed(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("ends")
    with paused(site):
        blocked = deploy(admin, text=file(requirements={"labels": {"no": "node"}}), name=name)
        fix = deploy(admin, text=file(), name=name)
    assert "blocked" in blocked.end("superseded")["reason"]["text"]
    fix.end("succeeded")
    failed = deploy(admin, text=file(command="exit 3", ready_after="5s"), name=name).end("failed")
    assert failed["reason"]["kind"] == "rollout" and "cause" in failed["reason"]

    site.megam("stop", name, "--wait")
    assert deploy(admin, text=file("c"), name=name).end("stored")["changed"]
    with paused(site):
        late = deploy(admin, text=file("d"), name=name)
        site.megam("destroy", name)
    assert late.end("cancelled")["reason"]["kind"] == "destroyed"
    wait_until(lambda: no_complaint(site.keys(f"/megam/assemblies/{name}/")), "the destroy")
    assert len(admin.items("/v2/deployments", assembly=name)) == 5


@long
def test_only_its_organisation_sees_a_deployment(platform: Platform) -> None:
    site, name = platform.site, platform.site.name("walled")
    red, viewer, blue = member(platform, "red", "operator"), member(platform, "red", "viewer"), member(platform, "blue", "operator")
    with paused(site):
        first, rival = deploy(red, text=file(), name=name), deploy(blue, text=file(), name=name)
        rival.cancel()
    first.end("succeeded")
    assert Followed(viewer, first.record).end("succeeded")["by"] == "operator@red.example"
    assert viewer.post(f"{first.path}/cancel").status_code == 403
    assert blue.get(first.path, params={"organisation": "red"}).status_code == 404
    assert blue.post(f"{first.path}/cancel", params={"organisation": "red"}).status_code == 404
    assert [each["organisation"] for each in blue.items("/v2/deployments")] == ["blue"]
    for path, body in ("/v2/deployments", {"text": file(), "name": name}), (f"/v2/settings/{name}", {"changes": {"set": []}}):
        assert blue.post(path, json=body).json()["cause"]["code"] == "name-taken"

    platform.admin.ok("DELETE", "/v2/organisations/blue")
    assert not site.keys("/megam/deployments/blue/") and site.keys("/megam/deployments/red/")


@long
def test_a_limited_key_keeps_its_limits(platform: Platform) -> None:
    admin, name = platform.admin, platform.site.name("keyed")

    def key(*verbs: str) -> Client:
        body = {"name": verbs[0], "assemblies": [name], "organisation": "default", "verbs": verbs}
        return Client(platform.url, admin.ok("POST", "/v2/keys", json=body)["secret"])

    launcher, updater, reader = key("launch"), key("update"), key("read")
    body = {"text": file(), "name": name}
    assert [each.post("/v2/deployments", json=body).status_code for each in (updater, reader)] == [403, 403]
    assert launcher.post("/v2/deployments", json=body | {"name": platform.site.name("other")}).status_code == 403
    with paused(platform.site):
        first, second = deploy(launcher, **body), deploy(launcher, text=file("b"), name=name)
    first.end("succeeded")
    # The second has become an update while it waited.
    assert second.end("failed")["reason"]["refusal"]["code"] == "forbidden" and word_of(admin, name) == "a"
    deploy(updater, text=file("c"), name=name).end("succeeded")
    unread = Followed(reader, first.record)
    unread.end("succeeded")
    assert first.lines and not unread.lines
    assert {each["assembly"] for each in reader.items("/v2/deployments")} == {name}

    with paused(platform.site):
        own = deploy(updater, text=file("d"), name=name)
        other = deploy(admin, name=name, settings={"set": [{"name": "WORD", "value": "e"}]})
        assert launcher.post(f"{other.path}/cancel").status_code == 403
        for each in admin.items("/v2/keys"):
            if each["name"] == "update":
                admin.ok("DELETE", f"/v2/keys/{each['id']}")
        Followed(admin, own.record).end("cancelled")
    other.end("succeeded")


@long
def test_a_limited_key_learns_little_of_waiting_settings(platform: Platform) -> None:
    admin, site = platform.admin, platform.site
    own, late, *others = (site.name(f"waits{n}") for n in range(21))
    change = {"changes": {"set": [{"name": "WORD", "value": "planted"}]}}

    def key(verb: str) -> Client:
        body = {"name": f"waits-{verb}", "assemblies": [own, late], "organisation": "default", "verbs": [verb]}
        return Client(platform.url, admin.ok("POST", "/v2/keys", json=body)["secret"])

    reader, updater = key("read"), key("update")
    try:
        for name in own, *others:
            admin.ok("POST", f"/v2/settings/{name}", json=change)
        assert ["planted" in str(each.ok("GET", f"/v2/settings/{own}")) for each in (reader, updater)] == [False, True]
        full, bare = (each.post(f"/v2/settings/{late}", json=change) for each in (admin, updater))
        assert others[0] in full.text and others[0] not in bare.text and bare.json()["cause"]["code"] == "limit-reached"
    finally:
        for name in own, *others:
            admin.post(f"/v2/settings/{name}", json={"changes": {"unset": [{"name": "WORD"}]}})


@long
def test_a_launch_takes_no_queue_that_was_left_while_it_waited(platform: Platform) -> None:
    site, name = platform.site, platform.site.name("heir")
    with paused(site):
        waiting = deploy(platform.admin, text=file(), name=name)
        put(site, f"/app/{name}/queues/jobs/left", {})
    try:
        assert waiting.end("failed")["reason"]["refusal"]["code"] == "name-taken"
    finally:
        delete(site, f"/app/{name}/")


@long
def test_no_record_log_or_answer_has_a_secret(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("vault")

    def text(**fields: str) -> str:
        return json.dumps(json.loads(file("${password}", **fields)) | {"inputs": {"password": {"secret": True}}})

    deploy(admin, text=text(), name=name, inputs={"password": f"{SECRET}-1"}).end("succeeded")
    body = {"text": text(command="sh -c 'echo $WORD; exit 3'", ready_after="5s"), "name": name, "inputs": {"password": f"{SECRET}-2"}}
    plan = admin.ok("POST", "/v2/deployments/plan", json=body)
    failed = deploy(admin, **body)
    failed.end("failed")
    change = {"changes": {"set": [{"name": "PLAIN", "value": f"{SECRET}-3", "isSecret": True}]}}
    setting = admin.ok("POST", f"/v2/settings/{name}", json=change)
    Followed(admin, setting["deployment"]).end("succeeded")
    stored = [entry.value for entry in site.keys("/megam/deployment").values()]
    assert any("(secret)" in line for line in failed.texts)
    assert SECRET not in str([plan, setting, stored, admin.items("/v2/audit"), site.engines[0].log])


@long
def test_the_queue_and_the_history_are_bounded_and_an_idle_engine_writes_nothing(platform: Platform) -> None:
    admin, site, name = platform.admin, platform.site, platform.site.name("many")
    with paused(site):
        queued = [deploy(admin, text=file(), name=name) for _ in range(10)]
        cause = admin.post("/v2/deployments", json={"text": file(), "name": name}).json()["cause"]
        assert (cause["code"], cause["limit"]) == ("limit-reached", 10)
    queued[-1].end("succeeded")
    for _ in range(12):
        deploy(admin, text=file(), name=name).end("succeeded")
    wait_until(lambda: [each["number"] for each in admin.items("/v2/deployments", assembly=name)] == list(range(22, 2, -1)), "the oldest to go")
    assert not site.keys(f"/megam/deployment-logs/default/{name}/0000000001/")
    before = site.keys("/megam/deployment")
    holds_for(lambda: site.keys("/megam/deployment") != before and "a key has changed", 3, "the records to rest")
