"""In a secure cluster an organisation needs permissions, and a worker's word about itself does not count."""

import contextlib
import json
import os
import signal
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from harness import Processes, Server, built
from launch_harness import Programs, agent_flags
from platform_harness import Client, Gateway
from secure_cluster import SecureCluster
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no secure clusters")

PLAN = """
camp_version: CAMP 1.1
name: planned
artifacts:
  - name: talk
    artifact_type: org.megam:Program
    content: {data: "#!/bin/sh\\nexec sleep 600\\n"}
    requirements:
      - {requirement_type: "org.megam:RunOn", org.megam.user: root}
"""


@dataclass
class World:
    cluster: SecureCluster
    megam: Laptop
    gateway: Gateway
    admin: Client

    def records(self, prefix: str) -> list[Any]:
        lines = self.cluster.control("get", "--prefix", prefix, "--print-value-only").split("\n")
        return [json.loads(line) for line in lines if line]

    def operator(self, organisation: str) -> Client:
        self.admin.ok("POST", "/v2/organisations", json={"name": organisation})
        self.admin.ok("POST", "/v2/people", json={"email": f"a@{organisation}.org", "organisation": organisation, "role": "operator"})
        return self.gateway.client(f"a@{organisation}.org")


def file(**fields: Any) -> str:
    return json.dumps({"components": {"web": {"command": "sleep 600", "ready-after": "10ms", **fields}}})


@pytest.fixture(scope="module")
def world(server: Server, programs: Programs, module_processes: Processes) -> Iterator[World]:
    cluster = SecureCluster(server, module_processes).start()
    voter = cluster.voters[0]
    url = cluster.join_url("worker", "--new", "--labels", "disk=slow,zone=yard")
    cluster.add_worker("w1", *agent_flags(programs.guard, 60), url=url)
    module_processes.start([built("megamd"), "--endpoints", voter.client_url, *voter.program("engine").flags], "engine")
    gateway = Gateway(module_processes, voter.client_url, str(module_processes.directory / "gateway.db"), voter.program("gateway").flags)
    gateway.start().wait_parts(store="ok")
    credentials = {"MEGAM_STORE_" + name.removeprefix("ETCDCTL_"): path for name, path in voter.admin.environment.items()}
    megam = Laptop(module_processes.directory, MEGAM_ENDPOINTS=voter.client_url, **credentials)
    megam.wait_output("nodes", "w1")
    yield World(cluster, megam, gateway, gateway.client())
    for row in json.loads(megam("list -o json").out):
        megam(f"destroy {row['name']} --wait", None)
    cluster.close()


@pytest.mark.parametrize(
    "fields, field, permission",
    [
        ({"user": "root"}, "user", "root"),
        ({"user": "daemon"}, "user", "user:daemon"),
        ({"secrets": {"P": {"file": "/nowhere"}}}, "secrets.P.file", "node-files"),
        ({"secrets": {"P": {"key": "/app/refused-too/p"}}}, "secrets.P.key", "outside-keys"),
        ({"image": "localhost/none", "user": "0"}, "user", "container-engine"),
    ],
)
def test_a_launch_without_its_permission_writes_nothing(world: World, fields: dict, field: str, permission: str) -> None:
    world.megam.write({"file.yaml": file(**fields)})
    said = world.megam("launch file.yaml --name refused", 1).err
    assert f"components.web.{field} needs" in said and f"megam organisations grant default {permission}" in said
    cause = world.admin.post("/v2/assemblies", json={"text": file(**fields), "name": "refused"}).json()["cause"]
    assert (cause["code"], cause["name"], cause["permission"]) == ("permission-missing", f"components.web.{field}", permission)
    assert world.records("/megam/assemblies/refused/") == []


def test_a_camp_plan_needs_permissions_too(world: World) -> None:
    answer = world.admin.post("/camp/v1_1/assemblies", data=PLAN, headers={"Content-Type": "application/x-yaml"})
    assert answer.json()["cause"]["code"] == "permission-missing", answer.text


def test_a_revoked_permission_stops_nothing_and_allows_no_new_run(world: World) -> None:
    megam, acme = world.megam, world.operator("acme")
    (megam.home / "password").write_text("horse")
    needy = file(secrets={"P": {"file": str(megam.home / "password")}})
    plan = acme.ok("POST", "/v2/plan", json={"text": needy, "name": "shop"})
    assert [cause["name"] for cause in plan["refusals"]] == ["node-files"] and plan["instances"][0]["action"] == "blocked"
    assert "also its key" in megam("organisations grant acme node-files").err
    acme.ok("POST", "/v2/assemblies", json={"text": needy, "name": "shop"})

    def runs() -> list[int]:
        return [each["report"]["pid"] for each in acme.ok("GET", "/v2/assemblies/shop")["instances"] if each["state"] == "running"]

    before = wait_until(runs, "the instance to run")
    assert "shop needs node-files" in megam("organisations revoke acme node-files").err
    megam.wait_output("why shop", "megam organisations grant acme node-files")
    assert runs() == before

    def is_refused_by_the_agent() -> bool:
        # The agent may start it once more before it has seen the change.
        for pid in runs():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return "node-files" in acme.ok("GET", "/v2/assemblies/shop")["instances"][0]["report"].get("reason", "")

    wait_until(is_refused_by_the_agent, "the agent to refuse the next run")
    assert "node-files" in megam("scale shop web=2", 1).err
    request = acme.ok("PUT", "/v2/assemblies/shop", json={"text": file(update={"stable-for": "0s"})})["request"]
    assert acme.ok("GET", f"/v2/requests/{request['id']}?wait=50")["state"] == "done"
    assert acme.post("/v2/assemblies/shop/rollback").json()["cause"]["code"] == "permission-missing"


def test_the_keys_of_a_destroyed_assembly_keep_its_name(world: World) -> None:
    first, second = world.operator("first"), world.operator("second")
    launch = {"text": file(), "name": "left"}
    first.ok("POST", "/v2/assemblies", json=launch)
    world.cluster.control("put", "/app/left/diary", "private")
    world.megam("destroy left --wait")
    wait_until(lambda: first.get("/v2/assemblies/left").status_code == 404, "the assembly to be gone")
    assert second.post("/v2/assemblies", json=launch).json()["cause"]["code"] == "name-taken"
    first.ok("POST", "/v2/assemblies", json=launch)


def test_a_workers_own_labels_and_reports_do_not_count(world: World) -> None:
    megam, control = world.megam, world.cluster.control
    (record,) = world.records("/megam/nodes/w1")
    control("put", "/megam/nodes/w1", json.dumps(record | {"labels": {"disk": "fast"}, "zone": "vault"}))
    report = {"token": 1 << 40, "generation": 1, "state": "running", "since": "2026-01-01T00:00:00.000Z", "restarts": 0, "outputs": {}}
    control("put", "/megam/reports/w1/picky.web.0", json.dumps(report))
    megam.write({"picky.yaml": file(requirements={"labels": {"disk": "fast"}}), "modest.yaml": file(requirements={"zone": "yard"})})
    megam("launch picky.yaml --name picky")
    megam.wait_output("show picky", "lacks label disk=fast")
    megam("launch modest.yaml --name modest --wait")
    for nodes, shown in [
        (json.loads(megam("nodes -o json").out)["nodes"], json.loads(megam("show picky -o json").out)),
        (world.admin.items("/v2/nodes"), world.admin.ok("GET", "/v2/assemblies/picky")),
    ]:
        assert [(node["record"]["zone"], node["record"]["labels"]["disk"]) for node in nodes] == [("yard", "slow")]
        assert [instance["state"] for instance in shown["instances"]] == ["unplaced"]


def test_a_worker_reads_an_outside_secret_once_a_role_names_it(world: World) -> None:
    megam, control = world.megam, world.cluster.control
    world.operator("vaulted")
    megam("organisations grant vaulted outside-keys")
    control("put", "/vault/database", "horse")
    needy = {"secrets": {"P": {"key": "/vault/database"}}, "update": {"stable-for": "0s"}}
    world.admin.ok("POST", "/v2/assemblies", json={"text": file(**needy), "name": "outside", "organisation": "vaulted"})
    megam.wait_output("why outside", "gulpctl role grant-permission secrets:outside read /vault/database")
    control("role", "add", "secrets:outside")
    control("role", "grant-permission", "secrets:outside", "read", "/vault/database")

    def states() -> list[str]:
        return [each["state"] for each in world.admin.ok("GET", "/v2/assemblies/outside")["instances"]]

    wait_until(lambda: states() == ["running"], "the instance to run")
    # The update's preflight reads the secret too, and the worker writes its result.
    request = world.admin.ok("PUT", "/v2/assemblies/outside", json={"text": file(env={"A": "b"}, **needy)})["request"]
    assert world.admin.ok("GET", f"/v2/requests/{request['id']}?wait=60")["state"] == "done"
