"""A revision keeps its file, an update needs only new inputs, and declared secrets stay out of answers and logs."""

import base64
import json
import os
import time
from collections.abc import Iterator

import pytest
from archives import zipped
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from live_folder import paths_in
from platform_harness import Client, Platform
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

DATABASE = """\
# The orders. Ask Ann before you touch this.
inputs:
  db-password: {secret: true, default: postgres}
components:
  db:
    command: [sh, -c, 'cd $MEGAM_VOLUME_DATA; echo "$PASSWORD $PGDATA $(cat $MEGAM_FILES/page)" >> starts; exec sleep 600']
    env: {PGDATA: /var/lib/postgresql/data, PASSWORD: "${db-password}"}
    files: public
    volumes: [data]
    ready-after: 10ms
    update: {stable-for: 0s, linger: 0s}
  web: {command: sleep 600, count: 1, ready-after: 200ms, update: {healthy-within: 5s}}
"""
# No node has this zone, so nothing runs.
IDLE = "inputs: {word: a}\ncomponents:\n  web: {command: sleep 600, requirements: {zone: moon}, env: {WORD: '${word}'}}\n"
TEMPLATE = """\
# A template with an import.
tosca_definitions_version: tosca_simple_yaml_1_3
imports: [types.yaml]
topology_template:
  inputs:
    login: {type: tosca.datatypes.Credential}
  node_templates:
    vm: {type: Compute}
    app:
      type: App
      requirements: [host: vm]
      artifacts: {jar: {type: tosca.artifacts.File, file: app.jar}}
      interfaces: {Standard: {create: {implementation: create.sh, inputs: {T: {get_input: [login, token]}}}}}
  outputs:
    token: {value: {get_input: [login, token]}}
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site, Platform(site) as made:
        made.admin.ok("POST", "/v2/people", json={"email": "viewer@x.org", "organisation": "default", "role": "viewer"})
        yield made


@pytest.fixture
def site(platform: Platform) -> Site:
    return platform.site


@pytest.fixture(scope="module")
def viewer(platform: Platform) -> Client:
    return platform.client("viewer@x.org")


@pytest.fixture
def direct(site: Site, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_ENDPOINTS=site.store.endpoints)


@pytest.fixture
def remote(platform: Platform, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


def specification(site: Site, name: str) -> dict:
    return site.keys(f"/megam/assemblies/{name}/spec")[f"/megam/assemblies/{name}/spec"].value


def sources(site: Site, name: str) -> list[int]:
    return sorted(int(key.rpartition("/")[2]) for key in site.keys(f"/megam/assemblies/{name}/sources/"))


def test_a_new_password_keeps_the_volume_and_the_count(platform: Platform, direct: Laptop, remote: Laptop, viewer: Client) -> None:
    site, name = platform.site, platform.site.name("orders")
    path = f"/v2/assemblies/{name}"
    direct.write({"far/orders.yaml": DATABASE, "far/public/page": "hi", ".env": "export DB_PASSWORD='Third 3' # new\n"})
    direct(f"launch far/orders.yaml --name {name} --wait")
    direct(f"scale {name} web=2 --wait")
    (direct.home / "far").rename(direct.home / name)

    assert "env.PASSWORD" in direct(f"plan {name} --input db-password=Second2").out
    direct(f"update {name} --input db-password=Second2 --wait")
    assert "Third" not in remote(f"plan {name} --inputs .env").text + remote(f"update {name} --inputs .env --wait").text
    file = platform.admin.ok("GET", f"{path}/file")
    assert file["original"] and file["text"] == DATABASE == direct(f"show {name} --file").out == remote(f"show {name} --file").out
    platform.admin.ok("PUT", path, json={"text": file["text"], "inputs": {"db-password": "Fourth4"}})
    direct(f"update {name} --wait")

    (starts,) = paths_in(site.agent(next(iter(site.assignments(name)))[0]).data, "**/starts")
    passwords = ["postgres", "Second2", "Third 3", "Fourth4"]
    assert starts.read_text().splitlines() == [f"{password} /var/lib/postgresql/data hi" for password in passwords]
    assert [component["count"] for component in specification(site, name)["components"]] == [1, 2]
    assert sources(site, name) == [1]
    assert "that megam scale set" in direct(f"plan {name}/orders.yaml --name {name}").err

    direct.write({f"{name}/orders.yaml": DATABASE.replace("sleep 600, count: 1", "'false', restart: never, count: 2")})
    direct(f"update {name}/orders.yaml --name {name} --wait", expect=3)
    assert specification(site, name)["revision"]["cause"] == "failure" and direct(f"show {name} --file").out == DATABASE

    shown = viewer.ok("GET", f"{path}/file")
    assert not shown["original"] and not any(word in str(shown) for word in ("Ask Ann", "Fourth4", "default: postgres"))
    assert viewer.post("/v2/check", json={"text": DATABASE, "name": name, "edited": True}).status_code == 403
    direct(f"destroy {name} --volumes --wait")
    wait_until(lambda: not site.keys(f"/megam/assemblies/{name}/"), "the keys to go")


@pytest.mark.long("features")
def test_a_comment_makes_no_revision_and_old_files_are_pruned(platform: Platform, direct: Laptop) -> None:
    site, name = platform.site, platform.site.name("idle")
    path = f"/v2/assemblies/{name}"
    platform.admin.ok("POST", "/v2/assemblies", json={"text": IDLE, "name": name})
    assert not platform.admin.ok("PUT", path, json={"text": IDLE + "# later"})["changed"]
    for number in range(2, 25):
        platform.admin.ok("PUT", path, json={"text": IDLE.replace("600", f"6{number}")})
        if number == 2:
            platform.admin.ok("PUT", path, json={"text": IDLE + "# later"})
    assert sources(site, name)[-20:] == list(range(6, 26)) and len(sources(site, name)) <= 21
    assert platform.admin.put(path, json={}).status_code == 422
    direct(f"rollback {name} --to 7")
    assert "sleep 66," in direct(f"show {name} --file").out
    direct(f"rollback {name} --to 4")
    assert "give it once with megam deploy" in direct(f"update {name} --input word=b", expect=1).err
    direct(f"destroy {name}")
    assert "there is no assembly" in direct("update nothing --input word=b", expect=2).err


@pytest.mark.long("launches")
def test_a_file_that_does_not_fit_beside_its_revision_follows_it(site: Site, direct: Laptop) -> None:
    name, large = site.name("large"), IDLE.replace("WORD:", f"A: {'a' * 100_000}, B: {'b' * 100_000}, WORD:")
    direct.write({"a.yaml": large.replace("WORD:", "".join(f"C{n}: {'c' * 100_000}, " for n in range(4)) + "WORD:")})
    assert direct(f"launch a.yaml --name {name}").err == "" and sources(site, name) == [1]
    direct(f"update {name} --input word=b")
    direct.write({"a.yaml": large + '#"\n' * 270_000})
    assert "is not kept (it has" in direct(f"update a.yaml --name {name}").err
    direct(f"show {name} --file", expect=1)
    direct(f"destroy {name}")


def test_a_revision_of_an_earlier_release_is_written_without_guesses(platform: Platform, direct: Laptop) -> None:
    site, name = platform.site, platform.site.name("old")
    path, text = f"/v2/assemblies/{name}", IDLE.replace("word: a", "password: postgres").replace("word}'", "password}', D: /postgresql")
    platform.admin.ok("POST", "/v2/assemblies", json={"text": text, "name": name})
    site.store.members[0].kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=f"/megam/assemblies/{name}/sources/1".encode()))
    file = platform.admin.ok("GET", f"{path}/file")
    assert not file["original"] and "postgres" not in file["text"]
    assert not platform.admin.ok("PUT", path, json={"text": file["text"]})["changed"]
    assert platform.admin.put(path, json={"text": file["text"], "inputs": {"password": "Fresh-9"}}).status_code == 400
    platform.admin.ok("PUT", path, json={"text": file["text"], "inputs": {"web-env-WORD": "Fresh-9"}})
    assert specification(site, name)["components"][0]["environment"] == {"WORD": "Fresh-9", "D": "/postgresql"}
    assert "does not use them" in direct(f"update {name} --input password=other").err


@pytest.mark.long("launches")
def test_a_csar_is_updated_by_input_and_hides_its_credential(platform: Platform, direct: Laptop, remote: Laptop, viewer: Client) -> None:
    name = platform.site.name("csar")
    path = f"/v2/assemblies/{name}"
    files = {
        "TOSCA-Metadata/TOSCA.meta": "Entry-Definitions: app.yaml", "app.yaml": TEMPLATE, "app.jar": os.urandom(2 << 20),
        "types.yaml": "tosca_definitions_version: tosca_simple_yaml_1_3\nnode_types: {App: {derived_from: SoftwareComponent}}",
        "create.sh": 'echo "logs in with $T and $(wc -c < $MEGAM_FILES/app.jar) bytes"',
    }  # fmt: skip
    entry = {"name": name, "base64": base64.b64encode(zipped(files)).decode(), "fileName": "app.csar"}
    platform.admin.ok("POST", "/v2/catalogue", json=entry)
    remote(f"catalogue launch {name} --inputs -", typed="login: {token: Hidden1}")
    direct.wait_output(f"logs {name}", "logs in with Hidden1")
    direct(f"update {name} --inputs -", typed=json.dumps({"login": {"user": "ann", "token": "Hidden2"}}))
    direct.wait_output(f"logs {name}", f"logs in with Hidden2 and {2 << 20} bytes")

    assert platform.admin.ok("GET", f"{path}/file")["text"] == TEMPLATE
    edit = {"text": TEMPLATE.replace("token: {value", "pass: {value"), "name": name, "edited": True}
    assert platform.admin.ok("POST", "/v2/check", json=edit)["valid"]
    assert {change["field"] for change in platform.admin.ok("POST", "/v2/plan", json=edit)["changes"]} >= {"outputs.pass"}
    seen = "".join(viewer.get(path + rest).text for rest in ("", "/logs", "/history", "/file"))
    assert "logs in with (secret)" in seen and "Hidden" not in seen


def test_a_camp_plan_is_kept_with_its_translation(platform: Platform, direct: Laptop) -> None:
    name = platform.site.name("camp")
    script = base64.b64encode(b"#!/bin/sh\nexec sleep 600").decode()
    plan = f"""camp_version: CAMP 1.1  # by Ann
name: {name}
org.megam.inputs: {{word: a}}
artifacts:
  - name: web
    artifact_type: org.megam:Program
    content: {{data: {script}}}
    requirements: [{{requirement_type: "org.megam:RunOn", org.megam.env: {{WORD: "${{word}}"}}}}]
"""
    platform.admin.ok("POST", "/camp/v1_1/assemblies", data=plan, headers={"Content-Type": "application/x-yaml"})
    direct(f"update {name} --input word=b")
    assert specification(platform.site, name)["components"][0]["environment"] == {"WORD": "b"}
    assert platform.admin.ok("GET", f"/v2/assemblies/{name}/file")["plan"] == plan


def test_the_logs_of_engine_and_agent_have_no_secret(site: Site, direct: Laptop, remote: Laptop) -> None:
    name = site.name("leaky")
    text = """
inputs: {motto: {secret: true}, max-tokens: 4096, token: {secret: false, default: bus-fare}}
components:
  talks: {command: [sh, -c, 'echo "${motto} ${max-tokens} ${token}"; exit 3'], restart: never}
  lost: {command: "/missing/${motto}", restart: never}
"""
    direct.write({"a.yaml": text, "in.yaml": "motto: Onward7"})
    direct("check a.yaml --name a --inputs in.yaml")
    direct(f"launch a.yaml --name {name} --inputs in.yaml")
    direct.wait_output(f"logs {name}.talks", "Onward7 4096 bus-fare")
    assert "(secret) 4096 bus-fare" in remote(f"logs {name}.talks").out
    (engine,), (agent,) = site.engines, site.agents
    wait_until(lambda: "(secret) 4096" in engine.log and "/missing/(secret)" in engine.log, "the engine's log")
    wait_until(lambda: "/missing/(secret)" in agent.log, "the reason in the log")
    assert "Onward7" not in engine.log + agent.log


def test_an_assembly_is_taken_to_its_entrys_present_form(platform: Platform, direct: Laptop, remote: Laptop) -> None:
    name, other = platform.site.name("kept"), platform.site.name("other")

    def publish(command: str, component: str = "db") -> None:
        variables = "{WORD: '${word}', DATE: '${image-date}'}"
        part = f"{{command: {command}, count: 0, env: {variables}}}"
        text = f"{{inputs: {{word: a, image-date: ''}}, components: {{{component}: {part}}}}}"
        platform.admin.ok("POST", "/v2/catalogue", json={"name": name, "text": text, "replace": True})

    publish("sleep 1", "web")
    remote(f"catalogue launch {name} --name {other}")
    publish("sleep 2")
    remote(f"catalogue launch {name} --input word=mine")
    publish("sleep 3")
    days = {time.strftime("%Y-%m-%d", time.gmtime(time.time() + lead)) for lead in (0, 3600)}
    remote(f"catalogue update {name} --wait")
    [component] = specification(platform.site, name)["components"]
    assert "3" in str(component["arguments"]) and component["environment"]["WORD"] == "mine" and component["environment"]["DATE"] in days
    assert "has web, which the entry" in remote(f"catalogue update {name} --name {other}", expect=1).err
