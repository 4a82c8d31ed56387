"""The gateway keeps to the OpenAPI document that it serves, as judged by schemathesis.

Random requests seldom succeed, so a tour first brings every operation to a success. The judge gets a stricter
copy of the document, in which a field that the schema lacks is a failure too.
"""

import base64
import copy
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from authenticator import FACTOR, App, enrol
from certificates import Authority
from cloud_scene import TIME, delete, fake_cloud, put, put_machine, without_engines
from fake_provider import FakeProvider, Key
from gateway_rights import REFUSED, Probes
from git_forge import Forge
from harness import Processes, Server, clean_environment
from launch_harness import Programs, Site, running_site
from login_scene import Terminal, add_person
from page_scene import zipped
from platform_harness import Events, Platform
from waiting import Complaint, no_complaint, wait_until

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
STREAM = "text/event-stream"
SHOP = r"""
name: shop
inputs: {word: opened}
components:
  web:
    command: [sh, -c, 'echo ${word}; echo URL=here > "$MEGAM_OUTPUTS"; exec sleep 600']
    ports: [http]
    routes: [shop.example.com]
    health: {command: ["true"]}
    volumes: [data]
  worker:
    command:
      - sh
      - -c
      - |
        Q=$MEGAM_QUEUES/jobs; curl -s -d one $Q; curl -s -d two $Q
        for i in 1 2; do curl -s -d no "$Q/fail?receipt=$(curl -s -X POST "$Q/claim?tries=1" | sed 's/.*"receipt":"\([^"]*\)".*/\1/')"; done
        exec sleep 600
    ready-after: 10ms
"""
#: A process is not copied, so no node fetches an image for this preview.
PREVIEW = base64.b64encode(b"components: {web: {command: sleep 600}}").decode()
FLOW = """
tosca_definitions_version: tosca_simple_yaml_1_3
topology_template:
  node_templates:
    vm: {type: Compute, interfaces: {Standard: {configure: hold.sh}}}
  workflows:
    backup:
      inputs: {keep: {type: integer, default: 3}}
      steps: {hold: {target: vm, activities: [call_operation: {operation: Standard.configure, inputs: {KEEP: {get_input: keep}}}]}}
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=30) as site, Platform(site, analytics=True) as platform:
        try:
            yield platform
        finally:
            # Generated names lack the tag by which the site would end their processes.
            for name in {key.split("/")[3] for key in site.keys("/megam/assemblies/")}:
                site.megam("destroy", name, "--wait", expect=None)


def with_real_names(platform: Platform, text: str) -> str:
    return re.sub(r"\bshop\b", platform.site.name("shop"), text).replace('"m1"', '"n1"')


def strict_document(platform: Platform) -> dict:
    def closed(value: dict) -> dict:
        return value | {"additionalProperties": False} if value.get("type") == "object" and "properties" in value else value

    return json.loads(with_real_names(platform, platform.admin.get("/v2/openapi.json").text), object_hook=closed)


def operations(document: dict) -> dict[str, dict]:
    return {f"{method.upper()} {path}": each for path, methods in document["paths"].items() for method, each in methods.items()}


def stream_of(operation: dict) -> dict | None:
    return operation["responses"].get("200", {}).get("content", {}).get(STREAM)


class Tour:
    """Calls operations with the document's examples, and has each answer judged."""

    def __init__(self, platform: Platform) -> None:
        # It is slow to import, and every worker of pytest imports this file.
        import schemathesis

        self.client, self.document = platform.client(), strict_document(platform)
        self.judge = schemathesis.openapi.from_dict(copy.deepcopy(self.document))
        self.operations = operations(self.document)
        self.left = set(self.operations)
        self.answers: list[dict] = []
        self.probes = Probes(platform)

    def call(self, line: str, body: dict | None = None, **values: Any) -> Any:
        """`values` replace the examples of the path, or go into the query."""
        operation, (method, path) = self.operations[line], line.split()
        names = {each["name"]: values.pop(each["name"], each.get("example")) for each in operation["parameters"] if each["in"] == "path"}
        if body is None and "requestBody" in operation:
            name = operation["requestBody"]["content"]["application/json"]["schema"]["$ref"].rpartition("/")[2]
            body = self.document["components"]["schemas"][name].get("examples", [{}])[0]
        self.left.discard(line)
        self.probes.attempt(line, path.format(**names), values, body)
        with self.client.request(method, path.format(**names), params=values, json=body, stream=True) as answer:
            assert answer.ok and str(answer.status_code) in operation["responses"], f"{line}: {answer.status_code} {answer.text}"
            if stream := stream_of(operation):
                return self.check_event(stream["x-event-data"], Events(answer).next().data)
            self.judge[path][method].validate_response(answer)
            self.answers.append({"line": line, "status": answer.status_code, "text": answer.text, "body": body})
            return answer.json() if "json" in answer.headers.get("Content-Type", "") else None

    def check_event(self, schema: dict, data: Any) -> None:
        import jsonschema_rs

        jsonschema_rs.validate(schema | {"components": self.document["components"]}, data)

    def change(self, line: str, body: dict | None = None, **values: Any) -> Any:
        """Calls an operation and waits for the end of its request."""
        answer = self.call(line, body, **values)
        if request := answer.get("request"):
            assert self.call("GET /v2/requests/{id}", id=request["id"], wait=60)["state"] == "done", line
        return answer


def tour_clusters(tour: Tour, site: Site) -> None:
    """An open platform takes no order, so the test writes the record."""
    cloud, one = tour.call("GET /v2/clouds")["items"][0]["cloud"], "/v2/clusters/{cluster}"
    order = {"name": "staging", "cloud": cloud["name"]}
    if site.is_secure:
        tour.call("POST /v2/clusters", order)
    else:
        tour.probes.attempt("POST /v2/clusters", "/v2/clusters", {}, order)
        assert "open platform" in tour.client.post("/v2/clusters", json=order).json()["detail"]
        tour.left.remove("POST /v2/clusters")
    put(site, "/megam/cloud/clusters/staging", {
        "order": order, "cloud": cloud, "owner": {"id": "child"}, "created": TIME, "step": "ready", "fullZones": 0, "readyMachines": 3,
        "isDestroyOrdered": False, "keys": {"client": {"secret": "dummy", "line": "dummy"}},
        "founder": {"id": "1", "name": "staging-1", "state": "running", "address": "127.0.0.1"},
    })  # fmt: skip
    for line in ("GET /v2/clusters", f"GET {one}", f"GET {one}/machines", f"POST {one}/entry"):
        tour.call(line)
    tour.call(f"DELETE {one}", forget="true")


def tour_clouds(tour: Tour, site: Site) -> None:
    cloud, pool, machine = "/v2/clouds/{cloud}", "/v2/pools/{pool}", "/v2/machines/{machine}"
    with without_engines(site):
        tour.call(f"PUT {cloud}", {"kind": "command", "settings": fake_cloud(site).settings})
        for line in (f"POST {cloud}/check", f"POST {pool}/plan", f"POST {pool}/set"):
            tour.call(line)
        put_machine(site, "workers-k3x9q2", state="unclaimed", reservation="shop.server.0")
        for path in ("/v2/clouds", "/v2/pools", pool, "/v2/machines", machine):
            tour.call(f"GET {path}")
        for line in (f"POST {machine}/adopt", f"POST {machine}/delete", f"DELETE {pool}"):
            tour.call(line)
        delete(site, "/megam/cloud/machines/")
        tour_clusters(tour, site)
        tour.call(f"DELETE {cloud}")
        # No engine runs here, so nothing calls this address.
        tour.call("PUT /v2/acme", {"directory": tour.client.url.replace("http:", "https:") + "/directory", "agree": True})
        tour.call("GET /v2/acme")
        tour.call("DELETE /v2/acme")


def tour_incidents(tour: Tour, site: Site) -> None:
    """A release that is rolled back opens an incident at once."""
    call, name = tour.call, site.launch("broken", site.shell("web", "exec sleep 1000", ready_after="10ms"))
    site.megam("update", site.write({"name": name, "components": [site.shell("web", "exit 1")]}), "--wait", expect=3)
    wait_until(lambda: "rolled-back" in tour.client.get("/v2/incidents").text, "an incident")
    number = next(each["id"] for each in call("GET /v2/incidents")["items"] if each["kind"] == "rolled-back")
    call("GET /v2/incidents/{incident}", incident=number)
    call("POST /v2/incidents/{incident}/silence", incident=number)
    # The engine calls this URL.
    call("POST /v2/channels", {"kind": "webhook", "url": "http://127.0.0.1:1/", "organisation": "default"})
    for line in ("GET /v2/channels", "GET /v2/status", "GET /v2/metrics"):
        call(line)
    call("GET /v2/what-if", lose="n1")
    for line in ("POST /v2/channels/{channel}/test", "DELETE /v2/channels/{channel}"):
        call(line, channel="webhook", organisation="default")
    site.megam("destroy", name, "--wait")


def tour_upkeep(tour: Tour) -> None:
    """Some operations succeed only in a created cluster, and Tests/Packages calls them there. Here an admin learns what is missing."""
    for line in ("POST /v2/reboot", "GET /v2/rollout", "DELETE /v2/rollout", "GET /v2/offsite", "DELETE /v2/offsite", "GET /v2/network"):
        tour.call(line)
    tour.call("GET /v2/builder")
    tour.call("GET /v2/checks")
    assert tour.call("GET /v2/audit")["items"][0]["action"].startswith("Lets all nodes test")
    tour.call("PATCH /v2/network", {"walls": "off"})
    packages = {"files": [{"name": "gulpd_9_amd64.deb", "sha256": "0" * 64, "bundle": {"digest": "0" * 64, "bytes": 1}}]}
    bucket = {"to": "elsewhere", "accessKey": "dummy", "secretKey": "dummy"}
    for line, body, reason in (
        ("POST /v2/upgrade", packages, "from a package"), ("POST /v2/errands/{errand}", None, "from a package"),
        ("PUT /v2/offsite", bucket, "s3:https"), ("POST /v2/offsite/backup", None, "no bucket"),
        ("POST /v2/offsite/automatic", None, "no bucket"), ("DELETE /v2/offsite/automatic", None, "no bucket"),
        ("POST /v2/offsite/drill", None, "no bucket"), ("PUT /v2/offsite/drills", {"everySeconds": 604800}, "no bucket"),
        ("POST /v2/builder/renew", {"attempt": "first"}, "no node can make"),
        ("POST /v2/join-lines", {"name": "n9"}, "package"),
        ("GET /v2/recovery", None, "no record"), ("POST /v2/recovery/key", None, "open cluster"), ("GET /v2/authority", None, "open cluster"),
    ):  # fmt: skip
        method, path = line.format(errand="reclaim").split()
        tour.probes.attempt(line, path, {}, body)
        answer = tour.client.request(method, path, json=body)
        assert answer.ok or reason in answer.json()["detail"], f"{line}: {answer.text}"
        tour.left.remove(line)


def tour_certificates(tour: Tour, site: Site) -> None:
    def wait_for_authority() -> None:
        wait_until(lambda: tour.client.get("/v2/route-authority").ok, "the authority of routes")

    wait_for_authority()
    tour.call("PUT /v2/domain")
    tour.call("GET /v2/domain")
    tour.call("POST /v2/hosts/{host}/renew")
    tour.call("POST /v2/route-authority/rotate")
    wait_for_authority()
    own = Authority(site.processes.directory / "own-authority").issue("own", (f"DNS:{site.name('shop')}.example.com",))
    tour.call("POST /v2/certificates", {"pem": own.cert.read_text() + own.key.read_text()})
    tour.call("GET /v2/certificates")
    tour.call("DELETE /v2/certificates/{certificate}", organisation="default")


def tour_commands(tour: Tour, site: Site) -> None:
    commands = "/v2/assemblies/{name}/commands"
    tour.call(f"POST {commands}")
    body = {"instance": "web", "command": ["cat"], "input": True}
    with tour.client.post(commands.format(name=site.name("shop")), json=body, stream=True) as answer:
        events = Events(answer)
        tour.call(f"POST {commands}/input", {"id": events.next().data["id"], "data": "aGk="})


def tour_deployments(tour: Tour, site: Site) -> None:
    name, one = site.name("deployed"), "/v2/deployments/{name}/{number}"
    body = {"text": "name: slow\ncomponents: {web: {command: sleep 600, ready-after: 10m}}", "name": name}
    tour.call("POST /v2/settings/{name}", name=name)
    tour.call("POST /v2/deployments/plan", body)
    tour.call("POST /v2/deployments", body)
    tour.call("GET /v2/activities")
    wait_until(lambda: "revision" in tour.call(f"GET {one}", name=name)["deployment"], "the deployment's launch")
    tour.call(f"POST {one}/cancel", name=name)
    wait_until(lambda: tour.call(f"GET {one}", name=name)["isComplete"], "the deployment's end")
    site.megam("destroy", name, "--wait")


def tour_previews(tour: Tour, site: Site, name: str) -> None:
    previews = "/v2/assemblies/{name}/previews"
    tour.call(f"PATCH {previews}", {"limit": 2, "variables": {"set": [{"name": "A", "value": "b"}]}}, name=name)
    tour.call("POST /v2/assemblies/{name}/preview-password", name=name)
    for method, body, reason in ("PUT", {"base64": PREVIEW}, "open cluster"), ("DELETE", None, "no preview"):
        line, path = f"{method} {previews}/{{key}}", previews.format(name=name) + "/12"
        if site.is_secure:
            tour.call(line, body, name=name)
        else:
            tour.probes.attempt(line, path, {}, body)
            assert reason in tour.client.request(method, path, json=body).json()["detail"]
            tour.left.remove(line)
        tour.call(f"GET {previews}", name=name)


def tour_git(tour: Tour, site: Site) -> None:
    name, one, folder = site.name("pushed"), "/v2/git/{name}", site.processes.directory / "forge"
    folder.mkdir()
    with Forge(folder, "plain") as forge:
        repository = forge.repository("acme/pushed", private=False)
        repository.commit({"megam.yaml": "components: {web: {command: sleep 600, ready-after: 10ms}}"})
        tour.call(f"PUT {one}", {"url": repository.url}, name=name)
        wait_until(lambda: tour.call(f"GET {one}", name=name)["isDeployed"], "the commit's deployment")
        wait_until(lambda: tour.call("GET /v2/deployments/{name}/{number}", name=name)["isComplete"], "the deployment's end")
        tour.call("GET /v2/git")
        tour.call(f"POST {one}/look", name=name)
        hook, line = tour.call(f"POST {one}/hook", name=name), "POST /v2/hooks/{organisation}/{assembly}"
        # Its body is no JSON, and its answer has none.
        tour.probes.attempt(line, hook["url"], {}, None)
        assert tour.client.post(hook["url"], headers={"X-Gitlab-Token": hook["secret"]}).status_code == 204
        tour.left.remove(line)
        tour_previews(tour, site, name)
        tour.call(f"DELETE {one}", name=name)
        wait_until(lambda: no_complaint(tour.client.items("/v2/git")), "the source to go")
    site.megam("destroy", name, "--wait")


def tour_workflows(tour: Tour, site: Site) -> None:
    name, released = site.name("flow"), site.processes.directory / "released"
    package = zipped({"flow.yaml": FLOW, "hold.sh": f'until [ -z "$KEEP" ] || [ -e {released} ]; do sleep 0.1; done'})
    tour.change("POST /v2/assemblies", {"base64": base64.b64encode(package).decode(), "name": name})
    workflows = "/v2/assemblies/{name}/workflows"
    tour.call(f"POST {workflows}/{{workflow}}/run", name=name)
    tour.call(f"POST {workflows}/{{workflow}}/cancel", name=name)
    assert tour.call(f"GET {workflows}", name=name)["run"]["state"] == "cancelled"
    released.touch()
    tour.change("DELETE /v2/assemblies/{name}", name=name)


def tour_volumes(tour: Tour, site: Site) -> None:
    name, volumes = site.name("saved"), "/v2/volumes/{volume}"
    instance, volume = f"{name}.db.0", f"{name}.db.0:data"
    backup = "{schedule: '0 0 29 2 *', to: 'node:n1', password: {secret: word}}"
    command = "[sh, -c, 'echo row >$MEGAM_VOLUME_DATA/rows; exec sleep 600']"
    text = f"components: {{db: {{command: {command}, health: {{command: [sh, -c, 'test -s $MEGAM_VOLUME_DATA/rows']}}, volumes: [data], backup: {backup}}}}}"
    tour.client.ok("PUT", f"/v2/secrets/{name}/word", json={"value": "of-the-repository"})
    tour.change("POST /v2/assemblies", {"text": text, "name": name})
    tour.call("POST /v2/instances/{id}/repair-backups", id=instance)
    tour.call("POST /v2/instances/{id}/backup", id=instance)
    wait_until(lambda: tour.call("GET /v2/assemblies/{name}/backups", name=name)["items"][0]["backups"], "a backup")
    assert tour.call("GET /v2/assemblies/{name}/trials", name=name)["items"] == []
    # Only containers are copied, and Applications/test_drills.py drills those.
    for line, body, reason in ("POST /v2/assemblies/{name}/drills", {}, "is a process"), ("DELETE /v2/assemblies/{name}/trials/{id}", None, "no trial"):
        method, path = line.format(name=name, id="0123abcd").split()
        tour.probes.attempt(line, path, {}, body)
        assert reason in tour.client.request(method, path, json=body).json()["detail"]
        tour.left.remove(line)
    export = tour.call(f"POST {volumes}/exports", volume=volume)
    tour.call(f"GET {volumes}/exports/{{transfer}}", volume=volume, transfer=export["id"], node=export["node"])
    # Without its password the restore cannot end before it is called off.
    tour.client.ok("DELETE", f"/v2/secrets/{name}/word")
    tour.call("POST /v2/instances/{id}/restore", id=instance)
    wait_until(lambda: any(key.endswith(f"/preflights/{instance}") for key in site.keys("/megam/agents/")), "the restore to begin")
    tour.change("POST /v2/instances/{id}/keep-data", id=instance)
    tour.call(f"PUT {volumes}/imports/{{transfer}}", {"offset": 0, "data": base64.b64encode(bytes(10240)).decode()}, volume=volume)
    tour.change(f"POST {volumes}/imports/{{transfer}}", volume=volume)
    tour.change("POST /v2/instances/{id}/undo-restore", id=instance)
    tour.change("DELETE /v2/assemblies/{name}", name=name, volumes="true")
    wait_until(lambda: no_complaint(tour.call("GET /v2/volumes", assembly=name)["items"]), "its volumes to be deleted")


def tour_sign_on(tour: Tour, platform: Platform) -> None:
    """Another admin makes this part, because it ends the caller's other sessions."""
    usual, call = tour.client, tour.call
    email, tour.client = add_person(usual, admin=True)
    call("PATCH /v2/sign-on/policy")
    app = App(call(f"POST {FACTOR}")["secret"])
    codes = call(f"POST {FACTOR}/confirm", {"code": app.code()})["codes"]
    codes = call(f"POST {FACTOR}/recovery-codes", {"code": codes[0]})["codes"]
    call(f"POST {FACTOR}/remove", {"code": codes[0]})
    enrol(tour.client)
    call("DELETE /v2/people/{email}/second-factor", email=email)
    with Terminal(platform.directory).start("login", platform.url, "--browser") as waiting:
        try:
            call("POST /v2/session/approvals", {"code": next(line for line in waiting.stderr if line.startswith("    ")).strip()})
            assert waiting.wait(120) == 0
        finally:
            waiting.kill()
    call("DELETE /v2/sessions/{id}", id=next(each["id"] for each in call("GET /v2/sessions")["items"] if not each["isCurrent"]))
    call("DELETE /v2/sessions")
    with FakeProvider(Key(platform.directory, "ES256")) as provider:
        call("PUT /v2/sign-on/provider", provider.settings(groups=[{"group": "a", "admin": True}]))
        for line in ("POST /v2/session/identity", "POST /v2/sign-on/finish"):
            start = call("POST /v2/sign-on/start")
            call(line, {"secret": start["secret"]} | provider.authorize(start["url"], {"sub": "1"}))
    call("GET /v2/sign-on")
    call("GET /v2/sign-on/settings")
    call("DELETE /v2/people/{email}/identity", email=email)
    call("DELETE /v2/sign-on/provider")
    tour.client = usual


@pytest.fixture(scope="module")
def tour(platform: Platform) -> Tour:
    tour, text = Tour(platform), with_real_names(platform, SHOP)
    call, change, shop = tour.call, tour.change, "/v2/assemblies/{name}"
    member = "/v2/organisations/{organisation}/members/{email}"
    made = {name: call(f"POST /v2/{name}") for name in ("organisations", "people", "keys", "ssh-keys", "catalogue", "check")}
    call("POST /v2/session", {"token": call("POST /v2/people/{email}/link")["token"]})
    tour.client.cookies.clear()
    call("POST /v2/convert", {"text": "name: shop\nservices: {web: {image: web, tty: true}}"})
    call("PUT /v2/uploads/{id}")
    call("PUT /v2/secrets/{name}/{secret}")
    call("POST /v2/registries")
    call("POST /v2/bundles", {"bundle": {"digest": "0" * 64, "bytes": 1}, "nodes": [], "upload": 0, "offset": 0})

    tour_clouds(tour, platform.site)
    tour_sign_on(tour, platform)
    tour_upkeep(tour)
    tour_incidents(tour, platform.site)
    tour_volumes(tour, platform.site)
    tour_deployments(tour, platform.site)
    tour_git(tour, platform.site)
    launch = change("POST /v2/assemblies", {"text": text})["launch"]
    wait_until(lambda: sum(len(each["givenUp"].get("default", [])) for each in call("GET /v2/queues")["items"]) >= 2, "two given up")
    wait_until(lambda: call("GET /v2/search/logs")["items"], "the analytics to have lines")
    call("GET /v2/search/logs/around", id=call("GET /v2/search/logs")["items"][0]["id"])
    tour_certificates(tour, platform.site)
    tour_commands(tour, platform.site)
    call(f"GET {shop}/progress/stream", launch=launch, after=launch)
    change(f"PUT {shop}/policies/{{policy}}")
    replay = f"/v2/assemblies/{platform.site.name('shop')}/policy-test"
    wait_until(lambda: (answer := tour.client.post(replay)).ok or Complaint(answer.text), "feedback to replay")
    for line in sorted(tour.left):
        if re.match("GET|PATCH|PUT .*members|POST .*(plan|policy-test|stream)", line):
            call(line)
    for action in ("grant", "revoke", "set-quota"):
        call(f"POST /v2/organisations/{{organisation}}/{action}", organisation=made["organisations"]["name"])
    call("POST /v2/queues/{name}/{queue}/retry", {"position": 1})
    call("POST /v2/queues/{name}/{queue}/discard")
    call("DELETE /v2/queues/{name}/{queue}")
    call("DELETE /v2/secrets/{name}/{secret}")
    call("DELETE /v2/registries/{registry}", namespace="team", organisation="default")
    change(f"DELETE {shop}/policies/{{policy}}")
    change(f"POST {shop}/rollback")
    change(f"POST {shop}/policies", {"remove": ["mend"]})
    change(f"POST {shop}/routes", {"component": "web", "address": "shop.example.com/added"})
    change(f"DELETE {shop}/routes", address="shop.example.com/added")
    call(f"POST {shop}/restart")
    call(f"PUT {shop}", {"text": text.replace("10ms", "5m")})
    for action in ("cancel", "scale", "stop", "start"):
        change(f"POST {shop}/{action}")
    change("POST /v2/instances/{id}/move", {"withoutData": True})
    call("POST /v2/nodes/{node}/drain")
    call("DELETE /v2/nodes/{node}/drain")
    change(f"DELETE {shop}")
    tour_workflows(tour, platform.site)
    wait_until(lambda: any("reservedUntil" in each for each in call("GET /v2/routes")["items"]), "the host name without a route")
    call("POST /v2/hosts/{host}/release")
    volume = next(each for each in call("GET /v2/volumes")["items"] if each["kind"] == "volume")
    call("POST /v2/volumes/delete", {"directories": [volume["directory"]], "node": volume["node"]})
    wait_until(lambda: call("POST /v2/nodes/{node}/retire", {"abandonVolumes": True})["stage"] == "retired", "the retirement")
    call("POST /v2/nodes/{node}/adopt")
    platform.site.wait_up()

    for name in ("keys", "ssh-keys"):
        call(f"DELETE /v2/{name}/{{id}}", id=made[name]["id"])
    call("DELETE /v2/organisations/{organisation}", organisation=made["organisations"]["name"])
    for path in (member, "/v2/people/{email}", "/v2/catalogue/{organisation}/{name}"):
        call(f"DELETE {path}")
    call("PUT /v2/session/password")
    call("DELETE /v2/session")
    return tour


def test_every_operation_succeeds_with_an_answer_that_fits_its_schema(tour: Tour) -> None:
    # This needs a lost node. Its answer has the type of the end of a drain.
    assert tour.left == {"DELETE /v2/nodes/{node}"}


def test_each_identity_calls_its_operations_and_no_others(tour: Tour) -> None:
    assert set(REFUSED) == set(tour.operations), "every operation needs a row"
    tour.probes.attempt("DELETE /v2/nodes/{node}", "/v2/nodes/n1", {}, None)
    assert tour.probes.tried == set(REFUSED)
    assert not tour.probes.faults, "\n".join(tour.probes.faults)


def test_no_inline_schema_would_get_the_name_of_a_component(platform: Platform) -> None:
    schemas = platform.admin.ok("GET", "/v2/openapi.json")["components"]["schemas"]
    for name, schema in schemas.items():
        for key, field in schema.get("properties", {}).items():
            if field.get("type") == "object" or "enum" in field:
                assert name + key[0].upper() + key[1:] not in schemas, f"{name}.{key}"


@pytest.mark.long("gateway")
def test_a_generated_client_has_every_operation_and_reads_every_answer(platform: Platform, tour: Tour, tmp_path: Path) -> None:
    generator = shutil.which("openapi-python-client", path=f"{Path(sys.executable).parent}:{os.environ['PATH']}")
    assert generator, "no openapi-python-client; run: bash cluster/install-deps.sh test"
    (tmp_path / "openapi.json").write_text(platform.admin.get("/v2/openapi.json").text)
    (tmp_path / "answers.json").write_text(json.dumps(tour.answers))
    (tmp_path / "config.json").write_text('{"post_hooks": []}')
    options = ["--path", "openapi.json", "--config", "config.json", "--meta", "none", "--output-path", "megam_client", "--fail-on-warning"]
    check = [Path(generator).with_name("python"), Path(__file__).parents[1] / "generated_client.py", platform.url, platform.client().token]
    for argv in ([generator, "generate", *options], check):
        done = subprocess.run(argv, cwd=tmp_path, env=clean_environment(PYTHONPATH=".", no_proxy="*"), capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr


def aim(document: dict, cloud_settings: dict[str, str]) -> None:
    """Makes random requests reach things that exist, and end soon."""
    # A random kind or setting could name a real cloud, a socket or a program of this host.
    definition = document["components"]["schemas"]["CloudDefinition"]
    definition["properties"] |= {"kind": {"const": "command"}, "settings": {"const": cloud_settings}}
    definition["required"] = ["kind", "settings"]
    del definition["examples"]
    # The engine would fetch a random URL. Without packages, an order fails before it makes a machine.
    order = document["components"]["schemas"]["ClusterOrder"]
    order["properties"]["packages"] = {"const": "/nonexistent"}
    document["components"]["schemas"]["PoolChange"]["properties"]["minimum"] = {"const": 0}
    preview = document["components"]["schemas"]["PreviewRequest"]
    preview["properties"]["base64"] = {"const": PREVIEW}
    del preview["examples"]
    for line, operation in operations(document).items():
        method, path = line.split()
        # The run takes ids from the answers, and so finds its own session.
        ends_sessions = line in ("DELETE /v2/session", "DELETE /v2/sessions", "DELETE /v2/sessions/{id}")
        # These would contact a random ACME service, web server, bucket, receiver, provider or repository.
        calls_out = line in ("PUT /v2/acme", "POST /v2/upgrade", "PUT /v2/offsite", "POST /v2/channels", "PUT /v2/sign-on/provider")
        calls_out |= line == "PUT /v2/git/{name}"
        if stream_of(operation) or ends_sessions or calls_out:
            del document["paths"][path][method.lower()]
        left_out = ("wait", "upload", "after") if path.startswith("/v2/deployments") else ("wait", "upload")
        # It also finds its own email, and may disable or remove itself once there is another admin.
        if line in ("PATCH /v2/people/{email}", "DELETE /v2/people/{email}"):
            document["paths"].setdefault("/v2/people/ada@example.org", {})[method.lower()] = document["paths"][path].pop(method.lower())
            left_out += ("email",)
        operation["parameters"] = [each for each in operation["parameters"] if each["name"] not in left_out]
        for parameter in operation["parameters"]:
            if method == "DELETE":
                parameter.pop("example", None)
            elif "example" in parameter:
                parameter["schema"] = {"anyOf": [{"const": parameter["example"]}, parameter["schema"]]}


@pytest.mark.long("gateway")
@pytest.mark.parametrize(
    "options",
    [
        pytest.param("--phases fuzzing --mode positive --max-examples 3 --seed 1", id="short"),
        pytest.param("--phases examples,coverage", id="bounds"),
        pytest.param("--phases fuzzing --max-examples 15", id="fresh"),
    ],
)
def test_generated_requests_cause_no_server_error(platform: Platform, options: str) -> None:
    client, document = platform.client(), strict_document(platform)
    assert client.post("/v2/assemblies", json={"text": with_real_names(platform, SHOP)}).status_code in (201, 409)
    client.post("/v2/people", json={"email": "ada@example.org"})
    aim(document, fake_cloud(platform.site).settings)
    (platform.directory / "openapi.json").write_text(json.dumps(document))
    argv = [
        sys.executable, "-m", "schemathesis.cli", "run", "openapi.json", "--url", platform.url, "--checks", CHECKS,
        "--header", f"Authorization: Bearer {client.token}", "--suppress-health-check", "all", "--warnings", "off", "--no-shrink",
        "--generation-with-security-parameters", "false", "--max-redirects", 0, "--request-timeout", 60, *options.split(),
    ]  # fmt: skip
    done = subprocess.run(map(str, argv), cwd=platform.directory, env=clean_environment(no_proxy="*"), capture_output=True, text=True)
    print(done.stdout, done.stderr)
    assert done.returncode == 0 and f"Tested: {len(operations(document))}" in done.stdout
    assert client.get("/v2/people").ok, "the run lost its rights on the way"
    assert '"level":"error"' not in platform.gateway.log_text()
