"""The gateway's routes for assemblies and nodes, as people of different organisations and roles use them."""

import base64
import io
import json
import re
import tarfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, free_ports
from launch_harness import Programs, running_site
from platform_harness import Client, Events, Platform
from requests import ReadTimeout, Response
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.basic

SECRETS = ["first-Zq7x", "second-Zq7x", "usual-Zq7x"]
VAULT = """
inputs: {password: , api-token: usual-Zq7x, port: }
components:
  web:
    command: [sh, -c, 'echo "uses ${password}"; echo "URL=db://${password}@h" > "$MEGAM_OUTPUTS"; exec sleep 1000']
    env: {TOKEN: "${api-token}"}
    ports: {http: "${port}"}
    volumes: [data]
    ready-after: 10ms
  job:
    command:
      - sh
      - -c
      - |
        Q=$MEGAM_QUEUES/jobs; curl -fsS -o /dev/null -d "for ${password}" $Q
        R=$(curl -fsS -X POST "$Q/claim?tries=1" | sed 's/.*"receipt":"\\([^"]*\\)".*/\\1/')
        curl -fsS -d no "$Q/fail?receipt=$R"; echo "wrong | ${password}"; exit 3
    restart: never
    # It never counts as running, however slowly it fails. Otherwise the second revision would be rolled back.
    ready-after: 1h
policies:
  mend: {components: web, heal: {}}
"""
PLAIN = "components:\n  web:\n    command: [sh, -c, 'echo Hello; echo other; exec sleep 1000']\n    ready-after: 10ms\n"
GROW = "policies:\n  mend: {components: web, scale: {metric: memory, target: 1, maximum: 3, window: 2s, grace: 0}}"
ROOTS = "overview|stream|engine|check|plan|assemblies|instances|nodes|volumes|queues|requests|events|top|logs"


@dataclass
class World:
    platform: Platform
    operator: Client
    viewer: Client
    outsider: Client
    vault: str
    port: int


def wait(client: Client, path: str, holds: Callable[[Any], Any]) -> Any:
    """Returns the first answer for which a condition holds."""
    seen = []

    def complaint() -> str:
        seen.append(client.ok("GET", path))
        return "" if holds(seen[-1]) else str(seen[-1])

    wait_until(lambda: no_complaint(complaint()), path)
    return seen[-1]


def done(client: Client, method: str, path: str, **options: Any) -> Any:
    """Makes a change, and waits until the engine has carried it out."""
    answer = client.ok(method, path, **options)
    request = client.ok("GET", f"/v2/requests/{answer['request']['id']}?wait=60")
    assert request["state"] == "done", request
    return answer


def launch(world: World, word: str, **file: Any) -> tuple[str, str]:
    name = world.platform.site.name(word)
    done(world.operator, "POST", "/v2/assemblies", json={"name": name} | file)
    return name, f"/v2/assemblies/{name}"


def archive(files: dict[str, str]) -> str:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for path, text in files.items():
            info = tarfile.TarInfo(path)
            info.size = len(text)
            tar.addfile(info, io.BytesIO(text.encode()))
    return base64.b64encode(packed.getvalue()).decode()


@pytest.fixture(scope="module")
def world(server: Server, programs: Programs, module_processes: Processes) -> Iterator[World]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=60) as site, Platform(site) as p:
        for name in ("acme", "other"):
            p.admin.ok("POST", "/v2/organisations", json={"name": name})
        people = []
        for role, organisation in (("operator", "acme"), ("viewer", "acme"), ("owner", "other")):
            p.admin.ok("POST", "/v2/people", json={"email": f"{role}@x.org", "organisation": organisation, "role": role})
            people.append(p.client(f"{role}@x.org"))
        # With a role elsewhere the viewer passes the server's own check, and reaches each handler's.
        p.admin.ok("PUT", "/v2/organisations/other/members/viewer@x.org", json={"role": "operator"})
        world = World(p, *people, site.name("vault"), *free_ports(1))
        path = f"/v2/assemblies/{world.vault}"
        for revision, method, to in ((1, "POST", "/v2/assemblies"), (2, "PUT", path)):
            inputs = {"password": SECRETS[revision - 1], "port": world.port}
            answer = world.operator.ok(method, to, json={"text": VAULT, "name": world.vault, "inputs": inputs})
            assert "Zq7x" not in str(answer)
            wanted = ("failed", revision)
            wait(world.operator, path, lambda a, w=wanted: w in [(i["state"], i.get("revision")) for i in a["instances"]])
        # The job's feedback may come first, and a replay of the policy needs that of web.
        wait(world.operator, "/v2/top", lambda top: f"{world.vault}.web.0" in str(top))
        yield world


def every_call(world: World, client: Client, name: str, changes: bool) -> Iterator[tuple[str, Response, str]]:
    """Aims each served operation that reads, or each that changes, at an assembly. Yields it, the answer and its text."""
    admin = world.platform.admin
    node = admin.items("/v2/volumes", assembly=world.vault)[0]["node"]
    request = admin.items("/v2/requests", assembly=world.vault)[0]
    file = {"text": VAULT, "name": name, "organisation": "acme", "inputs": {"port": world.port}}
    bodies = {
        "check": file, "plan": file, "assemblies": file, "{name}": file, "scale": {"counts": {"web": 2}},
        "policies": {"text": GROW}, "{policy}": {"text": GROW}, "delete": {"directories": [f"{name}.web.0:data"]},
        "retry": {"all": True}, "discard": {"all": True}, "stream": {"subject": name},
        "commands": {"command": ["true"]}, "input": {"id": "unknown"}, "routes": {"component": "web", "address": "a.test"},
        "{key}": {"base64": ""},
    }  # fmt: skip
    bodies["{transfer}"], transfer = {"offset": 0, "data": ""}, {"volume": f"{name}.web.0:data", "transfer": "0123abcd"}
    for template, methods in admin.ok("GET", "/v2/openapi.json")["paths"].items():
        for method, operation in methods.items() if re.match(f"/v2/({ROOTS})\\b", template) else ():
            last = template.rpartition("/")[2]
            # Only an operator may read an export.
            if changes == ((method == "get" and "{transfer}" not in template) or last in ("check", "policy-test", "stream")):
                continue
            identifier = request["id"] if "requests" in template else f"{name}.web.0"
            path = template.format(name=name, node=node, id=identifier, policy="mend", queue="jobs", workflow="backup", key=1, **transfer)
            known = {each["name"] for each in operation.get("parameters", []) if each["in"] == "query"}
            filters = [{key: name} for key in known & {"assembly", "name"}] + [{"probe": 1}] * ("probe" in known)
            usual = {"follow": "false"} if "follow" in known else {}
            usual |= {"launch": request["position"], "after": 1} if "launch" in known else {}
            for query in [usual, *filters]:
                body = bodies.get(last, {}) if "requestBody" in operation else None
                with client.request(method, path, params=query, json=body, stream=True) as answer:
                    text = streamed(answer) if last == "stream" and answer.ok else answer.text
                yield f"{method} {template} {query}", answer, text


def streamed(answer: Response) -> str:
    """Reads a stream up to the overview, a run's last lines or its end, and decodes the lines that come as base64."""
    text = ""
    for event in Events(answer):
        text += json.dumps(event.data)
        if event.name in ("overview", "heartbeat") or "its last lines" in text:
            break
    encoded = re.findall(r'"text": "([\w+/]+=*)"', text) if answer.request.method == "POST" else []
    return text + str([base64.b64decode(line) for line in encoded])


def orders(world: World) -> dict[str, int]:
    """Returns the keys that only people's changes write."""
    pattern = r"/(spec|wanted|adoption)$|/(drains|deletions)/"
    return {key: entry.mod_revision for key, entry in world.platform.site.keys().items() if re.search(pattern, key)}


def test_a_viewer_reads_everything_but_secrets(world: World) -> None:
    masked = set()
    for what, answer, text in every_call(world, world.viewer, world.vault, changes=False):
        assert answer.ok and "Zq7x" not in text, f"{what}: {text}"
        assert "(secret)" in text or "/stream" not in what, f"{what}: {text}"
        if "(secret)" in text:
            masked.add(answer.url.partition("?")[0].rpartition("/")[2])
    assert masked >= {world.vault, *"overview stream why history events timeline logs download queues".split()}
    assert world.viewer.ok("GET", f"/v2/assemblies/{world.vault}/logs?text=Zq7x")["items"] == []
    wrong = {"text": VAULT.replace("10ms", '"${password}"'), "name": world.vault}
    answer = world.operator.post("/v2/plan", json=wrong)
    assert answer.json()["errors"][0]["line"] == 9 and "(secret)" in answer.text and "Zq7x" not in answer.text


def test_a_viewer_changes_nothing(world: World) -> None:
    before = orders(world)
    statuses = {what: answer.status_code for what, answer, _ in every_call(world, world.viewer, world.vault, True)}
    assert len(statuses) >= 20 and statuses == dict.fromkeys(statuses, 403)
    assert orders(world) == before


@pytest.mark.parametrize("changes", [False, True])
def test_an_outsider_cannot_tell_an_assembly_from_a_typing_error(world: World, changes: bool) -> None:
    before, near = orders(world), world.vault.replace("vault", "vaulx")
    calls = [every_call(world, world.outsider, name, changes) for name in (world.vault, near)]
    for (what, answer, text), (_, other, other_text) in zip(*calls, strict=True):
        assert world.vault not in other_text and "operator@" not in text + other_text, what
        if "/v2/plan" in what:
            assert answer.json()["detail"] == f"the name {world.vault} is taken; launch under another name"
        elif answer.ok:
            assert other.ok and not changes and ("/check" in what or world.vault not in text), f"{what}: {text}"
        else:
            assert answer.status_code in (403, 404) and text.replace(world.vault, near) == other_text, what
    assert orders(world) == before
    assert f"did you mean {world.vault}" in world.viewer.get(f"/v2/assemblies/{near}").text


def test_a_taken_port_does_not_name_the_instance_of_others(world: World) -> None:
    file = {"text": PLAIN + f"    ports: {{http: {world.port}}}", "name": world.platform.site.name("rival")}
    world.outsider.ok("POST", "/v2/assemblies", json=file)
    path = f"/v2/assemblies/{file['name']}"
    why = world.outsider.ok("GET", f"{path}/why")
    assert why["findings"][0]["nodes"]["n1"] == f"has another instance on port {world.port}"
    done(world.outsider, "DELETE", path)


def test_a_failure_leads_the_overview_and_stands_in_the_timeline(world: World) -> None:
    problem = world.viewer.ok("GET", "/v2/overview")["problems"][0]
    assert (problem["severity"], problem["instance"]) == ("bad", f"{world.vault}.job.0") and "logs" in problem["next"]
    timeline = world.viewer.items(f"/v2/assemblies/{world.vault}/timeline", limit=3)
    assert [m["id"] for m in timeline] == sorted({m["id"] for m in timeline}, reverse=True)
    assert next(m for m in timeline if m["kind"] == "end")["lastLines"][-1] == "wrong | (secret)"
    revisions = [(m["revision"], m["by"], m["verified"]) for m in timeline if m["kind"] == "revision"]
    assert revisions == [(2, "operator@x.org", True), (1, "operator@x.org", True)]


def test_given_up_messages_are_retried_and_queues_deleted(world: World) -> None:
    path = f"/v2/queues/{world.vault}/jobs"
    assert world.operator.post(f"{path}/discard").json()["errors"][0]["field"] == "position"
    assert world.operator.ok("POST", f"{path}/retry", json={"position": 1}) == {"retried": 1}
    assert world.operator.ok("POST", f"{path}/discard", json={"all": True}) == {"discarded": 1}
    world.operator.ok("DELETE", path)
    assert world.operator.items("/v2/queues") == []


def test_the_editable_file_keeps_secrets_and_bundles(world: World) -> None:
    client = world.operator
    text = "inputs: {token: usual-Zq7x, word: a}\n" + PLAIN + "    files: app\n    env: {A: 'x ${token} ${word}'}"
    name, path = launch(world, "edited", base64=archive({"a.yaml": text, "app/page": "hi"}))
    for each in (f"/v2/assemblies/{world.vault}", path):
        file = client.ok("GET", f"{each}/file")
        assert not client.ok("PUT", each, json={"text": file["text"]})["changed"]
    plan = client.ok("POST", "/v2/plan", json={"text": file["text"], "name": name, "inputs": {"word": "b"}})
    assert [change["field"] for change in plan["changes"]] == ["inputs.word", "components.web.env.A"]

    def update(count: int) -> Response:
        body = {"text": file["text"] + f"\n    count: {count}"}
        return Client(client.url, client.token).put(path, json=body, headers={"If-Match": file["etag"]})

    with ThreadPoolExecutor() as pool:
        answers = sorted(pool.map(update, (2, 3, 4)), key=lambda answer: answer.status_code)
    assert [answer.status_code for answer in answers] == [200, 412, 412]
    assert [change["field"] for change in answers[0].json()["changes"]] == ["components.web.count"]
    assert client.delete(path, headers={"If-Match": file["etag"]}).status_code == 412
    done(client, "DELETE", path, headers={"If-Match": client.get(path).headers["ETag"]})
    assert not world.platform.site.keys(f"/megam/assemblies/{name}/")


def test_a_template_shows_outputs_and_says_why_it_has_no_file(world: World) -> None:
    template = """
tosca_definitions_version: tosca_simple_yaml_1_3
topology_template:
  inputs: {db_password: {type: string}}
  node_templates: {host: {type: tosca.nodes.Compute}}
  outputs: {url: {value: {concat: [{get_input: db_password}, "@", {get_attribute: [host, private_address]}]}}}
"""
    _, path = launch(world, "tosca", text=template, inputs={"db_password": 'a"b\\Zq7x'})
    detail = wait(world.viewer, path, lambda detail: detail["outputs"])
    assert detail["outputs"] == {"url": "(secret)@127.0.0.1"} and "Zq7x" not in str(detail)
    file = world.viewer.ok("GET", f"{path}/file")
    assert not file["editable"] and "TOSCA" in file["reason"] and "text" not in file
    done(world.operator, "DELETE", path)


def test_an_assembly_through_its_life(world: World) -> None:
    client, admin = world.operator, world.platform.admin
    name, path = launch(world, "life", text=PLAIN)
    with client.events(f"{path}/logs/stream?text=hello") as log:
        assert [line["text"] for line in log.next().data] == ["Hello"]
        done(client, "POST", f"{path}/scale", json={"counts": {"web": 2}})
        log.until(lambda event: event.name == "lines" and event.data[0]["instance"] == f"{name}.web.1")
        graphs = wait(client, f"{path}/feedback?metric=healthy&since=1m", lambda f: "2]]" in str(f["series"]))
        assert graphs["latest"][f"{name}.web.1"] == {"healthy": 1}
        trial = {"text": GROW}
        wait_until(lambda: client.ok("POST", f"{path}/policy-test", json=trial)["decisions"], "a decision")
        assert client.ok("GET", path)["rollbackTo"] == done(client, "POST", f"{path}/rollback")["restores"] == 1

        move = done(client, "POST", f"/v2/instances/{name}.web.0/move")
        (instance,) = wait(client, path, lambda detail: len(detail["instances"]) == 1)["instances"]
        assert instance["node"] == move["to"] and move["from"] in instance["placement"]
        assert admin.ok("POST", f"/v2/nodes/{move['to']}/drain")["moving"] == [f"{name}.web.0"]
        assert client.ok("GET", f"/v2/nodes/{move['to']}")["node"]["drain"]["verified"]
        assert "drain" not in [request["action"] for request in client.items("/v2/requests")]
        admin.ok("DELETE", f"/v2/nodes/{move['to']}/drain")

        client.ok("PUT", path, json={"text": PLAIN.replace("10ms", "1m")})
        wait(client, path, lambda detail: detail.get("canCancel"))
        done(client, "POST", f"{path}/cancel")
        assert client.put(f"{path}/policies/another", json=trial).status_code == 400
        client.ok("PUT", f"{path}/policies/mend", json=trial)
        (policy,) = client.items(f"{path}/policies")
        assert not client.ok("POST", f"{path}/policies", json={"text": policy["text"]})["changed"]
        wait(client, f"{path}/timeline", lambda page: "decision" in [m["kind"] for m in page["items"]])
        client.ok("DELETE", f"{path}/policies/mend")

        world.platform.site.megam("stop", name, "--wait")
        done(client, "POST", f"{path}/start")
        asked = [m for m in client.items(f"{path}/timeline") if m["kind"] == "request"]
        assert [m["verified"] for m in asked[:2]] == [True, False] and asked[0]["by"] == "operator@x.org"
        assert client.get(f"{path}/logs/download?instance=web.0").text.count(" stdout Hello\n") >= 2
        done(client, "DELETE", path)
        log.until(lambda event: event.name == "end")


def test_volumes_and_requests_stay_with_their_organisation_after_a_destroy(world: World) -> None:
    client, outsider = world.operator, world.outsider
    start = client.ok("GET", "/v2/events?from=now")["next"]
    name, path = launch(world, "keeper", text=PLAIN + "    volumes: [data]")
    volume, again = f"{name}.web.0:data", {"text": PLAIN, "name": name}
    assert volume in client.ok("GET", f"{path}/destroy-preview")["keeps"][0]
    assert volume in str(client.ok("GET", f"{path}/destroy-preview?volumes")["deletes"])
    world.platform.site.megam("destroy", name, "--wait")
    assert outsider.items("/v2/volumes") == [] and outsider.post("/v2/assemblies", json=again).status_code == 409
    assert "of the organisation acme" in world.platform.admin.post("/v2/assemblies", json=again).text
    client.ok("POST", "/v2/volumes/delete", json={"directories": [volume]})
    wait(client, f"/v2/volumes?assembly={name}", lambda page: not page["items"])

    done(outsider, "POST", "/v2/assemblies", json=again)
    for person, actions, other in ((client, ["launch", "destroy"], "owner@"), (outsider, ["launch"], "operator@")):
        assert [request["action"] for request in person.items("/v2/requests", assembly=name)] == actions
        events = person.get(f"/v2/events?from={start}").text
        assert "it was launched" in events and other not in events
    done(outsider, "DELETE", path)


def test_queues_keep_their_name_even_after_the_requests_are_dropped(world: World) -> None:
    client, admin, site = world.operator, world.platform.admin, world.platform.site
    name, path = launch(world, "queued", text=PLAIN.replace("echo other", "curl -d x $MEGAM_QUEUES/jobs"))
    again = {"text": PLAIN, "name": name}
    wait(client, f"/v2/queues?assembly={name}", lambda page: page["items"])
    done(client, "DELETE", path)
    wait_until(lambda: no_complaint(site.keys(f"/megam/assemblies/{name}/")), "the destroy")
    assert [world.outsider.post(to, json=again).status_code for to in ("/v2/plan", "/v2/assemblies")] == [409, 409]
    assert f"queues of {name}" in admin.delete("/v2/organisations/acme").text
    client.ok("POST", "/v2/assemblies", json=again)
    done(client, "DELETE", path)
    wait_until(lambda: no_complaint(site.keys(f"/megam/assemblies/{name}/")), "the destroy")
    for request in client.items("/v2/requests", assembly=name):
        site.store.members[0].kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=f"/megam/requests/{request['id']}".encode()), timeout=30)
    assert "ask an admin" in world.outsider.post("/v2/assemblies", json=again).text
    admin.ok("POST", "/v2/plan", json=again)
    admin.ok("DELETE", f"/v2/queues/{name}/jobs")
    world.outsider.ok("POST", "/v2/plan", json=again)


def test_a_binary_message_hides_its_secret(world: World) -> None:
    text = VAULT.replace("for ${password}", "$(printf '\\377')${password}")
    name, inputs = world.platform.site.name("bytes"), {"password": SECRETS[0], "port": free_ports(1)[0]}
    world.operator.ok("POST", "/v2/assemblies", json={"text": text, "name": name, "inputs": inputs})
    page = wait(world.viewer, f"/v2/queues?assembly={name}", lambda page: "bodyBase64" in str(page))
    ((message,),) = page["items"][0]["givenUp"].values()
    assert base64.b64decode(message["bodyBase64"]).endswith(b"(secret)")
    done(world.operator, "DELETE", f"/v2/assemblies/{name}?volumes")


def test_policies_recordings_and_secret_inputs_have_bounds(world: World) -> None:
    path, deep = f"/v2/assemblies/{world.vault}", {"text": "policies: " + "[" * 30 + "]" * 30}
    for method, to, body, limit in [
        ("POST", f"{path}/policy-test", deep, "24 levels"),
        ("POST", f"{path}/policies", deep, "24 levels"),
        ("PUT", f"{path}/policies/mend", deep, "24 levels"),
        ("POST", f"{path}/policy-test", {"recording": "\n" * 500_001}, "500,000 lines"),
        ("POST", "/v2/check", {"text": PLAIN, "inputs": {"token": "line\n" * 2_000}}, "2,000 lines"),
    ]:
        assert limit in world.operator.request(method, to, json=body).text, to


def test_a_long_replay_ends_when_its_client_leaves(world: World) -> None:
    run = {"token": 1, "startedAt": "2026-01-01T00:00:00Z", "metrics": {"healthy": 1}}
    month = {"node": "n1", "time": "2026-02-01T00:00:00Z", "spanMilliseconds": 31 * 86_400_000}
    month["instances"] = {f"{world.vault}.web.{index}": run for index in range(500)}
    path = f"/v2/assemblies/{world.vault}/policy-test"
    with pytest.raises(ReadTimeout):
        world.viewer.post(path, json={"recording": json.dumps(month)}, timeout=(60, 0.5))
    wait_until(lambda: 'policy-test",status="499"' in world.viewer.get("/metrics").text, "the replay to end")
    world.viewer.ok("POST", path, json={"recording": json.dumps(month | {"spanMilliseconds": 1_000})})


def test_an_admin_forgets_and_adopts_nodes(world: World) -> None:
    site, admin = world.platform.site, world.platform.admin
    node = site.keys()["/megam/nodes/n1"].value | {"name": "gone"}
    refusal = {"reason": "it has other data", "address": "127.0.0.1", "since": "2026-01-01T00:00:00Z"}
    for key, value in ((b"/megam/nodes/gone", node), (b"/megam/agents/stray/refusal", refusal)):
        site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=key, value=json.dumps(value).encode()), timeout=30)
    assert [admin.delete(f"/v2/nodes/{name}").status_code for name in ("n1", "gone", "gone")] == [409, 200, 404]
    assert [list(person.ok("GET", "/v2/nodes")["refusals"]) for person in (admin, world.operator)] == [["stray"], []]
    admin.ok("POST", "/v2/nodes/stray/adopt")
    assert site.keys()["/megam/agents/stray/adoption"].value["by"] == "admin@localhost"
