"""Quotas of organisations in an open cluster, and what a viewer cannot learn of their secrets."""

import json
import secrets
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from browser import Browser
from harness import Processes, Server
from launch_harness import Programs, Site, freeze, running_site, thaw
from platform_harness import Platform
from test_remote_commands import Laptop
from test_secrets import member
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

FILE = "components:\n  web: {command: sleep 600, count: 2, requirements: {cores: 0.1, memory: 8MiB}, ready-after: 10ms}\n"
PASSWORD = "horse-battery"
VAULT = """
inputs: {password: }
components:
  web:
    command: [sh, -c, 'echo "URL=db://${password}@h" > "$MEGAM_OUTPUTS"; exec sleep 600']
    ports: [http]
    ready-after: 10ms
"""
TEMPLATE = """
tosca_definitions_version: tosca_simple_yaml_1_3
topology_template:
  inputs:
    password: {type: string}
  node_templates:
    host: {type: tosca.nodes.Compute}
    app:
      type: tosca.nodes.SoftwareComponent
      requirements: [host: host]
      interfaces:
        Standard:
          create: {implementation: create.sh, inputs: {P: {get_input: password}}}
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site, Platform(site) as platform:
        yield platform


@pytest.fixture
def site(platform: Platform) -> Site:
    return platform.site


@pytest.fixture(params=["direct", "through a gateway"])
def megam(request: pytest.FixtureRequest, platform: Platform, tmp_path: Path) -> Laptop:
    (tmp_path / "file.yaml").write_text(FILE)
    (tmp_path / "bare.yaml").write_text("components:\n  web: {command: sleep 600}\n")
    if request.param == "direct":
        return Laptop(tmp_path, MEGAM_ENDPOINTS=platform.site.store.endpoints)
    return Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


@pytest.mark.long("features")
def test_a_quota_refuses_what_does_not_fit_and_stops_nothing(platform: Platform, site: Site, megam: Laptop) -> None:
    acme, _ = member(platform)
    name, other = site.name(f"a{acme}"), site.name(f"b{acme}")
    megam(f"organisations set-quota {acme} --cores 0.3 --memory 1GiB")
    assert "cores: " in megam(f"organisations set-quota {acme} --cores many", 2).err
    assert "components.web.requirements.cores is missing" in megam(f"launch bare.yaml --name {name} --organisation {acme}", 1).err
    megam(f"launch file.yaml --name {name} --organisation {acme} --wait")

    refusal = f"needs 200 millicores more, but the organisation {acme} uses 200 millicores and has a quota of 300 millicores"
    plan = json.loads(megam(f"plan file.yaml --name {other} --organisation {acme} -o json").out)
    assert [cause["kind"] for cause in plan["refusals"]] == ["cpu-quota"] and refusal in plan["instances"][0]["reason"]
    assert refusal in megam(f"launch file.yaml --name {other} --organisation {acme}", 1).err
    assert f"megam organisations set-quota {acme} --cores" in megam(f"scale {name} web=4", 1).err
    assert not site.keys(f"/megam/assemblies/{other}/")

    assert "nothing is stopped" in megam(f"organisations set-quota {acme} --cores none --instances 1").err
    shown = json.loads(megam(f"organisations show {acme} -o json").out)
    assert shown["quota"] == {"memoryBytes": 1 << 30, "instances": 1}
    assert shown["usage"] == shown["assemblies"][0]["usage"] == {"millicores": 200, "memoryBytes": 16 << 20, "instances": 2, "machines": 0}
    assert megam(f"organisations show {acme}").out.split("\n")[-2].split() == ["(quota)", "none", "1GiB", "1"]
    megam(f"scale {name} web=1 --wait")


def test_a_quota_holds_against_launches_at_once_and_only_admins_change_it(platform: Platform, site: Site) -> None:
    (acme, owner), (_, outsider) = member(platform, role="owner"), member(platform)
    path = f"/v2/organisations/{acme}"
    for action, body in (("set-quota", {"instances": "3"}), ("grant", {"permissions": ["root"]}), ("revoke", {"permissions": ["root"]})):
        assert owner.post(f"{path}/{action}", json=body).json()["cause"]["code"] == "admin-only"
        assert platform.admin.post(f"/v2/organisations/nobody/{action}", json=body).status_code == 404
        platform.admin.ok("POST", f"{path}/{action}", json=body)
    assert outsider.get(path).status_code == 403
    changes = [entry["detail"] for entry in owner.items("/v2/audit", organisation=acme, outcome="done") if "detail" in entry]
    assert changes[:3] == ["root", "root", "instances=3"]

    # With the engine frozen, no launch sees the usage of another.
    freeze(site.engines[0].process.pid)
    names = [site.name(f"race{number}") for number in range(4)]
    with ThreadPoolExecutor(4) as pool:
        assert all(pool.map(lambda name: platform.admin.post("/v2/assemblies", json={"text": FILE, "name": name, "organisation": acme}).ok, names))
    thaw(site.engines[0].process.pid)

    def states() -> list[str]:
        return sorted((site.record(name) or {}).get("state", "") for name in names)

    wait_until(lambda: states() == ["preerror"] * 3 + ["running"], "one launch to run")
    waiting = next(name for name in names if site.record(name)["state"] == "preerror")
    finding = owner.ok("GET", f"/v2/assemblies/{waiting}/why")["findings"][0]
    assert {"kind": "instance-quota", "used": 2, "needed": 2, "capacity": 3}.items() <= finding["cause"].items()
    assert [step["action"] for step in finding["steps"]] == ["free-quota", "raise-quota"]
    refused = owner.post("/v2/assemblies", json={"text": FILE, "name": site.name("late")}).json()["cause"]
    assert refused == {"code": "quota-exceeded", "subject": "quota", "name": "instances", "organisation": acme, "limit": 3, "used": 2, "needed": 2}
    platform.admin.ok("POST", f"{path}/set-quota", json={"instances": "4"})
    wait_until(lambda: states() == ["preerror"] * 2 + ["running"] * 2, "a second launch to run")


def test_a_viewer_cannot_confirm_a_guessed_secret(platform: Platform, site: Site, tmp_path: Path) -> None:
    acme, operator = member(platform)
    (_, viewer), (_, outsider) = member(platform, acme, "viewer"), member(platform)
    name, unborn, template = site.name("vault"), site.name("unborn"), site.name("template")
    operator.ok("POST", "/v2/assemblies", json={"text": VAULT, "name": name, "inputs": {"password": PASSWORD}})
    operator.ok("PUT", f"/v2/secrets/{unborn}/password", json={"value": PASSWORD})
    site.wait_state(name, "running")

    def answers(guess: str) -> list[str]:
        replay = f"/v2/assemblies/{name}/policy-test"
        asked = [
            viewer.get("/v2/queues", params={"assembly": name, "queue": guess}),
            viewer.post(replay, json={"policy": guess}),
            viewer.post(replay, json={"text": f"policies:\n  p: {{components: {guess}, heal: {{}}}}"}),
            outsider.post("/v2/plan", json={"name": unborn, "text": f"components:\n  web: {{command: x, requirements: {{zone: {guess}}}}}"}),
        ]
        assert all(guess in answer.text for answer in asked), [answer.text for answer in asked]
        return [answer.text.replace(guess, "GUESS") for answer in asked]

    assert answers(PASSWORD) == answers("wrong-battery")

    # A digest would let the viewer test guesses at home.
    published = site.record(name)["notes"]["published"]["web"]
    for path in ("/v2/overview", "/v2/assemblies", f"/v2/assemblies/{name}", f"/v2/assemblies/{name}/progress"):
        assert published not in viewer.get(path).text, path
    megam = Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=operator.token)
    megam.write({"app/app.yaml": TEMPLATE, "app/create.sh": "true\n"})
    megam(f"launch app/app.yaml --name {template} --input password={PASSWORD}")
    megam(f"update app/app.yaml --name {template} --input password={secrets.token_hex(8)}")
    digest = site.megam("show", template, "-o", "json").json["specification"]["components"][0]["files"]["digest"]
    for path in ("", "/history", "/timeline", "/why"):
        assert digest[:12] not in json.dumps(viewer.ok("GET", f"/v2/assemblies/{template}{path}")), path
    assert viewer.ok("GET", f"/v2/assemblies/{template}")["specification"]["components"][0]["scriptInputs"] == ["(secret)"]


@pytest.mark.long("gateway")
def test_the_page_shows_the_usage_and_changes_the_rules(platform: Platform, site: Site, processes: Processes) -> None:
    acme, operator = member(platform)
    operator.ok("POST", "/v2/assemblies", json={"text": FILE, "name": site.name("paged")})
    with Browser(processes) as page:
        page.log_in(platform.login_link())
        page.go(f"#/organisations/{acme}")
        page.see(site.name("paged"))
        page.press("Set quota…")
        page.fill("Memory", "2GiB")
        assert not page.barriers()
        page.confirm("Save")
        for permission in ("metadata", "user:www-data"):
            page.press("Grant…")
            page.fill("Permission", permission)
            page.confirm("Grant")
        page.see("run processes as this user")
        assert not page.barriers()
        page.confirm("Revoke… metadata", "Revoke")
        page.see_no("metadata addresses")
        assert not page.errors()
    status = operator.ok("GET", f"/v2/organisations/{acme}")
    assert (status["permissions"], status["quota"]) == (["user:www-data"], {"memoryBytes": 2 << 30})


@pytest.mark.long("features")
def test_a_compute_node_asks_for_its_own_machine_within_the_quota(platform: Platform, megam: Laptop, tmp_path: Path) -> None:
    acme, _ = member(platform)
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    (tmp_path / "create.sh").write_text("true\n")
    launch = f"launch template.yaml --name {acme} --organisation {acme} --input password=one --own-machines"
    megam(f"organisations set-quota {acme} --machines 0")
    assert "needs 1 machine more" in megam(launch, 1).err
    megam(f"organisations set-quota {acme} --machines 1")
    assert "not its own machine" in megam(f"{launch} --wait", 3).err
    megam(f"update {acme} --input password=two")
    assert "not its own machine" in megam(f"plan {acme} --input password=three").out
    megam(f"destroy {acme} --wait")
