"""CAMP 1.1 as a client sees it, on a gateway with a real agent and engine."""

import base64
import hashlib
import json
import os
import random
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
from archives import mutated, tar, zipped
from harness import ROOT, Processes, Server
from launch_harness import Programs, running_site
from platform_harness import Client, Platform
from waiting import Complaint, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

ENTRY, PLANS, ASSEMBLIES = "/camp/platform_endpoints", "/camp/v1_1/plans", "/camp/v1_1/assemblies"
PATCH = {"Content-Type": "application/json-patch+json"}
SCRIPT = '#!/bin/sh\necho "$WORD"; exec sleep 999\n'
DATA = f"data: {base64.b64encode(SCRIPT.encode()).decode()}"
PLAN = f"""camp_version: CAMP 1.1
name: My Shop
tags: [a]
artifacts:
  - name: web
    artifact_type: org.megam:Program
    content: {{{DATA}}}
    requirements:
      - requirement_type: org.megam:RunOn
        fulfillment: id:host
        org.megam.ready-after: 10ms
        org.megam.env:
          WORD: 'é "007" \\ 🙂'
          EMPTY:
services:
  - id: host
    characteristics: [{{characteristic_type: "org.megam:Process"}}]
"""
MANIFEST = f"SHA256(bin/run.sh)= {hashlib.sha256(SCRIPT.encode()).hexdigest()}\r\n"
PACKAGE = {"camp.yaml": PLAN.replace(DATA, "href: 'pdp:/bin/run.sh'"), "bin/run.sh": SCRIPT, "camp.mf": MANIFEST}


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site, Platform(site) as platform:
        yield platform


@pytest.fixture
def admin(platform: Platform) -> Client:
    return platform.admin


def body(file: str | bytes, kind: str = "x-yaml") -> dict:
    return {"data": file.encode() if isinstance(file, str) else file, "headers": {"Content-Type": f"application/{kind}"}}


def create(client: Client, collection: str, request: dict, **query: str) -> dict:
    answer = client.post(collection, params=query, **request)
    assert answer.status_code == 201, answer.text
    assert answer.headers["Location"] == answer.json()["uri"]
    return answer.json()


def await_value(client: Client, uri: str, attribute: str, wanted: Any) -> None:
    wait_until(lambda: (seen := client.get(uri).json()).get(attribute) == wanted or Complaint(seen), f"{attribute} = {wanted}")


def components(client: Client, name: str) -> list[dict]:
    return client.ok("GET", f"/v2/assemblies/{name}")["specification"]["components"]


def test_every_link_leads_to_a_resource_that_fits_its_served_type(platform: Platform, admin: Client) -> None:
    create(admin, ASSEMBLIES, {"json": {"plan_uri": create(admin, PLANS, body(PLAN))["uri"], "name": "walked"}})
    seen, waiting = {}, [platform.url + ENTRY]
    while waiting:
        if (uri := waiting.pop()) not in seen:
            seen[uri] = admin.ok("GET", uri)
            waiting += re.findall(f'"({re.escape(platform.url)}/camp[^"]*)"', json.dumps(seen[uri]))
    types = {each["name"]: each for each in seen.values() if each["type"] == "type_definition"}
    assert len(types) == 24 and {each["type"] for each in seen.values()} == types.keys() - {"camp_resource"}

    def fits(value: Any, kind: str) -> bool:
        if kind.endswith("[]"):
            return isinstance(value, list) and value != [] and all(fits(item, kind[:-2]) for item in value)
        if kind == "Link":
            return seen[value["href"]]["name"] == value["target_name"]
        if pattern := {"URI": "http://", "String": "(?!http://).", "Timestamp": r"\d{4}-.*Z$"}.get(kind):
            return bool(re.match(pattern, value))
        return isinstance(value, int if kind == "Number" else dict)

    stranger = Client(platform.url)
    for uri, resource in seen.items():
        own = types[resource["type"]]
        definitions = [own, *(seen[link["href"]] for link in own["inherits_from"])]
        links = {link["target_name"]: link for each in definitions for link in each["attribute_definition_links"]}
        assert resource["uri"] == uri
        assert {name for name, link in links.items() if link["required"]} <= resource.keys() <= links.keys(), uri
        for name, value in resource.items():
            kind = seen[links[name]["href"]]["attribute_type"]
            assert (value == [] or fits(value, resource["sensor_type"])) if kind == "Any" else fits(value, kind), (uri, name)
        assert stranger.get(uri).status_code == (200 if ENTRY in uri else 401)
    assert admin.ok("GET", f"{ASSEMBLIES}/walked?select_attr=name,tags") == {"name": "walked", "tags": ["a"]}
    assert admin.get(f"{PLANS}?select_attr=colour").status_code == 400
    assert admin.get(f"{ASSEMBLIES}/walked/components/none").status_code == 404


@pytest.mark.long("features")
def test_a_plan_outlives_its_gateway_and_is_launched_operated_and_deleted(platform: Platform, admin: Client) -> None:
    package, other = tar(PACKAGE | {"large": random.Random(1).randbytes(2 << 20)}), platform.add_gateway()
    plan = create(other.client(), PLANS, body(package, "x-tar"))["uri"].removeprefix(other.url)
    other.kill()
    assert admin.get(f"{plan}/package").content == package
    created = create(admin, ASSEMBLIES, {"json": {"plan_uri": plan}})
    assert (created["name"], created["representation_skew"], created["plan_uri"]) == ("my-shop", "CREATING", platform.url + plan)
    shop, web = created["uri"], created["components"][0]["href"]
    await_value(admin, shop, "representation_skew", "NONE")
    await_value(admin, web, "status", "RUNNING")
    assert components(admin, "my-shop")[0]["environment"] == {"WORD": 'é "007" \\ 🙂', "EMPTY": ""}
    assert admin.post(ASSEMBLIES, json={"plan_uri": plan}).status_code == admin.delete(plan).status_code == 409
    for wrong in ({}, {"count": -1}, {"cuont": 2}):
        assert admin.post(f"{web}/operations/scale", json=wrong).status_code == 400
    for operation, parameters, *outcome in [
        (f"{web}/operations/scale", {"count": 2}, f"{web}/sensors/running", "value", 2),
        (f"{shop}/operations/rollback", {"revision": 1}, f"{web}/sensors/count", "value", 1),
        (f"{shop}/operations/stop", None, web, "status", "STOPPED"),
        (f"{shop}/operations/start", None, f"{shop}/sensors/state", "value", "running"),
    ]:
        assert admin.post(operation, json=parameters).status_code == 202
        await_value(admin, *outcome)
    assert admin.delete(shop).status_code == 204
    await_value(admin, shop, "status", 404)
    assert (admin.delete(plan).status_code, admin.get(plan).status_code) == (204, 404)
    assert not platform.site.keys(f"/camp/contents/{Path(plan).name}") and not platform.site.keys("/megam/assemblies/my-shop/")


def test_every_way_of_upload_registers_and_launches(admin: Client) -> None:
    known = create(admin, PLANS, body(tar(PACKAGE), "x-tar"))["uri"]
    ways = [
        body(PLAN.encode("utf-16")), body(PLAN.replace(DATA, f"data: {json.dumps(SCRIPT)}")), body(tar(PACKAGE, "gz"), "x-tgz"),
        body(zipped({f"top/{name}": content for name, content in PACKAGE.items()}), "x-zip"),
        {"files": {"plan_file": PLAN}}, {"files": {"pdp_file": zipped(PACKAGE)}},
        {"json": {"pdp_uri": f"{known}/package"}}, {"json": {"plan_uri": f"plans/{Path(known).name}"}},
    ]  # fmt: skip
    launched = []
    for number, way in enumerate(ways):
        assert create(admin, PLANS, way)["services"][0]["id"] == "host"
        launched.append(create(admin, ASSEMBLIES, way, name=f"way{number}"))
    for assembly in launched:
        await_value(admin, assembly["components"][0]["href"], "status", "RUNNING")


def test_an_artifact_may_be_an_image_or_a_whole_assembly(admin: Client) -> None:
    template = "tosca_definitions_version: tosca_simple_yaml_1_3\ntopology_template: {node_templates: {vm: {type: Compute}}}"
    files = {"own.yaml": "name: own\ncomponents: {job: {files: t.csar, command: 'false', restart: never}}", "t.csar": zipped({"t.yaml": template})}
    # No node is in this zone, so the image is never pulled.
    nowhere = [{"requirement_type": "org.megam:RunOn", "org.megam.requirements": {"zone": "nowhere"}}]
    for kind, href, requirements, name, part, status in [
        ("Assembly", "own.yaml", [], "own", "job", "ERROR"),
        ("Assembly", "t.csar", [], "t", "vm", "RUNNING"),
        ("Image", "docker://localhost/none:1", nowhere, "box", "box", "ERROR"),
    ]:
        artifact = {"name": "box", "artifact_type": f"org.megam:{kind}", "content": {"href": href}, "requirements": requirements}
        plan = json.dumps({"camp_version": "CAMP 1.1", "artifacts": [artifact]})
        create(admin, ASSEMBLIES, body(tar(files | {"camp.yaml": plan}), "x-tar"))
        await_value(admin, f"{ASSEMBLIES}/{name}/components/{part}", "status", status)
    assert '"localhost/none:1"' in json.dumps(components(admin, "box"))


def test_a_wrong_plan_is_refused_at_its_line_and_stores_nothing(platform: Platform, admin: Client, tmp_path: Path) -> None:
    (tmp_path / "run.sh").write_text(SCRIPT)
    edits = [
        ("CAMP 1.1", "CAMP 1.2", 1, "camp_version"), ("tags", "tag", 3, "did you mean tags"),
        ("org.megam:Program", "com.java:WAR", 6, "org.megam:Image"), ("id:host", "id:db", 10, "names no service"),
        (DATA, f"href: {tmp_path}/run.sh", 7, "not in the package"), (DATA, f"href: '{platform.url}/'", 7, "nothing is fetched"),
        (DATA, "data: no script!", 7, "org.megam.command"), ("10ms", "soon", 11, "org.megam.ready-after"),
        ("ready-after", "files", 11, "already"), ("EMPTY:", "EMPTY: ${x}", 14, "org.megam.env.EMPTY"),
        (":Process", ":Container", 10, "needs org.megam:Process"), (":Process", ":Oracle", 16, "no service"),
    ]  # fmt: skip
    cases = [(body(PLAN.replace(old, new)), line, words) for old, new, line, words in edits] + [
        (body(tar(PACKAGE | {"bin/run.sh": SCRIPT + "#"}), "x-tar"), 1, "has the digest"),
        (body(tar(PACKAGE | {"camp.mf": MANIFEST + "SHA256(gone)= 00"}), "x-tar"), 2, "gone is not in"),
        (body(tar({"plan.yaml": PLAN}), "x-tar"), None, "no camp.yaml"),
        ({"json": {}}, None, "exactly one"),
        ({"json": {"plan_uri": f"{PLANS}/none"}}, None, "no plan none"),
        ({"json": {"pdp_uri": f"{platform.url}/v2/health"}}, None, "nothing is fetched"),
    ]
    for collection in (PLANS, ASSEMBLIES):
        before = admin.ok("GET", collection)
        for request, line, words in cases:
            answer = admin.post(collection, **request)
            assert answer.status_code == 400 and words in answer.json()["detail"], (words, answer.text)
            assert answer.json()["errors"][0].get("line") == line, answer.text
        assert admin.post(collection, **body(PLAN, "xml")).status_code == 415
        assert admin.ok("GET", collection) == before


def test_a_patch_changes_all_of_its_labels_or_none(admin: Client) -> None:
    plan = create(admin, PLANS, body(PLAN))
    rename = {"op": "replace", "path": "/name", "value": "new"}
    for status, step in [
        (400, {"op": "paint", "path": "/name"}), (403, {"op": "remove", "path": "/artifacts/0"}),
        (422, {"op": "test", "path": "/artifacts/0/name", "value": "db"}), (422, {"op": "remove", "path": "/name"}),
        (422, {"op": "remove", "path": "/tags/1"}), (422, {"op": "copy", "from": "/tags", "path": "/tags/0"}),
    ]:  # fmt: skip
        assert admin.patch(plan["uri"], json=[rename, step], headers=PATCH).status_code == status, step
    assert admin.patch(plan["uri"], json=[rename]).status_code == 415
    assert admin.ok("GET", plan["uri"]) == plan
    steps = [rename, {"op": "add", "path": "/tags/-", "value": "b"}, {"op": "move", "from": "/tags/0", "path": "/description"}]
    admin.ok("PATCH", plan["uri"], json=steps, headers=PATCH)
    assert admin.ok("GET", plan["uri"]) == plan | {"name": "new", "tags": ["b"], "description": "a"}


def test_roles_organisations_and_the_audit_are_those_of_v2(platform: Platform, admin: Client) -> None:
    admin.ok("POST", "/v2/organisations", json={"name": "acme"})
    for name, organisation in [("ann", "acme"), ("bob", "default")]:
        admin.ok("POST", "/v2/people", json={"email": f"{name}@example.org", "organisation": organisation})
    ann, bob = platform.client("ann@example.org"), platform.client("bob@example.org")
    assert "plan_links" not in ann.ok("GET", PLANS)
    plan = create(ann, PLANS, body(PLAN.replace("10ms", "${token}") + "org.megam.inputs: {token: }"))["uri"]
    assert admin.delete("/v2/organisations/acme").status_code == 409
    refused = ann.post(ASSEMBLIES, json={"plan_uri": plan, "inputs": {"token": "hunter2-hunter2"}})
    assert refused.status_code == 400 and "hunter2" not in refused.text
    shop = create(ann, ASSEMBLIES, {"json": {"plan_uri": plan, "name": "anns", "inputs": {"token": "15ms"}}})["uri"]

    def statuses() -> list[int]:
        reads = [bob.get(uri) for uri in (plan, shop, f"{shop}/sensors/state", f"{plan}/package")]
        changes = [bob.delete(plan), bob.patch(plan, data="[]", headers=PATCH), bob.delete(shop), bob.post(f"{shop}/operations/stop")]
        return [answer.status_code for answer in [*reads, *changes, bob.post(ASSEMBLIES, json={"plan_uri": plan})]]

    assert statuses() == [404] * 8 + [400]
    assert "anns" not in bob.get(ASSEMBLIES).text
    admin.ok("PUT", "/v2/organisations/acme/members/bob@example.org", json={"role": "viewer"})
    assert statuses() == [200] * 3 + [403] * 6
    assert bob.post(PLANS, json={"plan_uri": plan}).status_code == 403
    audit = {(each["by"][:3], each["method"], each["outcome"]) for each in admin.items("/v2/audit", subject="anns", organisation="acme")}
    assert audit == {("ann", "POST", "done"), ("bob", "POST", "refused"), ("bob", "DELETE", "refused")}


def test_damaged_plans_forms_manifests_and_patches_get_an_answer(admin: Client) -> None:
    chance, plan = random.Random(1), create(admin, PLANS, body(PLAN))["uri"]
    form = requests.Request("POST", plan, files={"plan_uri": "none", "inputs": "{}"}).prepare()
    patch = b'[{"op":"move","from":"/tags/0","path":"/tags/0"}]'
    for _ in range(30):
        for answer in [
            admin.post(PLANS, **body(mutated(PLAN.encode(), chance))),
            admin.post(PLANS, data=mutated(form.body, chance), headers={"Content-Type": form.headers["Content-Type"]}),
            admin.post(PLANS, **body(tar(PACKAGE | {"camp.mf": mutated(MANIFEST.encode(), chance)}), "x-tar")),
            admin.patch(plan, data=mutated(patch, chance), headers=PATCH),
        ]:
            assert answer.status_code < 500, answer.request.body


def test_the_example_of_the_manual(platform: Platform, admin: Client, tmp_path: Path) -> None:
    blocks = dict(re.findall(r"```(\w+)\n(.*?)```", (ROOT / "docs/standards/camp.md").read_text(), re.DOTALL))
    (tmp_path / "camp.yaml").write_text(blocks["yaml"])
    subprocess.run(["sh", "-ec", blocks["sh"]], cwd=tmp_path, env={"PATH": os.environ["PATH"], "URL": platform.url, "KEY": admin.token}, check=True)
    await_value(admin, f"{ASSEMBLIES}/greeter/components/talk/sensors/running", "value", 3)
    wait_until(lambda: "good day" in admin.get("/v2/assemblies/greeter/logs").text, "the greeting in the log")
