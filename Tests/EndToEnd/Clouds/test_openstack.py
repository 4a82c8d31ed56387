"""The OpenStack driver against real Keystone, Glance, Neutron and Nova, as a plain member of a project. Nothing boots."""

import base64
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cloud_drivers import DEADLINE, Driver, forget_real_clouds, installed, keep_a_pool
from harness import VERSION, Processes, Server
from launch_harness import Programs, Site, running_site
from openstack_lab import PASSWORD, OpenStackLab
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.long("clouds"), pytest.mark.gulpd_only("the drivers do not depend on the kind of store")]


@pytest.fixture(scope="module")
def lab(module_processes: Processes) -> OpenStackLab:
    installed("openstack")
    return OpenStackLab(module_processes)


def inventory(lab: OpenStackLab) -> dict[str, set[str]]:
    paths = [("nova", "servers"), ("neutron", "ports"), ("neutron", "floatingips"), ("neutron", "security-groups")]
    found = {path: lab.members(service, path) for service, path in paths} | {"server-groups": lab.server_groups()}
    return {path: {member["id"] for member in members} for path, members in found.items()}


def admitted(lab: OpenStackLab, machine: dict) -> set[tuple]:
    """Returns the port and the range of each rule that lets traffic in, and whether it is for the cluster's own machines."""
    [port] = [port for port in lab.members("neutron", "ports") if port["device_id"] == machine["id"]]
    rules = [rule for rule in lab.members("neutron", "security-group-rules") if rule["security_group_id"] in port["security_groups"]]
    return {
        (rule["port_range_min"], rule["remote_ip_prefix"], rule["remote_group_id"] in port["security_groups"])
        for rule in rules if rule["direction"] == "ingress"
    }


def three_machines(lab: OpenStackLab) -> dict:
    template = {"size": "small", "image": lab.debian, "labels": {}, "mayVote": True, "services": []}
    return {"template": template, "machines": 3, "zones": ["nova"]}


@pytest.fixture
def driver(lab: OpenStackLab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Driver]:
    """Its files are as Windows saves them. The test must leave the project as it was."""
    forget_real_clouds(monkeypatch, tmp_path)
    files = {
        "CONFIG": f"clouds:\n  lab:\n    auth:\n      auth_url: {lab.auth_url}\n      username: ada\n      project_name: shop\n",
        "SECURE": f"clouds:\n  lab:\n    auth:\n      password: {json.dumps(PASSWORD, ensure_ascii=False)}\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8-sig", newline="\r\n")
        monkeypatch.setenv(f"OS_CLIENT_{name}_FILE", str(tmp_path / name))
    before = inventory(lab)
    yield Driver("openstack", "c1", "small")
    assert inventory(lab) == before


def test_machines_come_and_go_beside_those_of_another_cluster(lab: OpenStackLab, driver: Driver) -> None:
    assert driver("check") == {"account": f"project shop ({lab.project})", "zones": ["nova"], "defaultSize": "medium"}
    assert driver("capacity") == {"millicores": 1000, "memoryBytes": 1 << 30}
    assert driver("image") == lab.debian
    neighbour = Driver("openstack", "c10", "small")
    foreign = neighbour.wait_state(neighbour.create("m-1", publicPorts=[22]), "running")
    driver.settings["allow-from"] = "198.51.100.0/24"
    made = [driver.create("m-10"), driver.create("m-1", publicPorts=[22, 443], zone="nova"), driver.create("m-2")]
    assert driver.create("m-1")["id"] == made[1]["id"]
    private, public, _ = running = [driver.wait_state(machine, "running") for machine in made]
    assert {machine["id"]: machine for machine in driver("list")} == {machine["id"]: machine for machine in running}
    assert private["address"].startswith("192.0.2.") and "publicAddress" not in private
    assert public["publicAddress"] == made[1]["publicAddress"] and public["publicAddress"].startswith("203.0.113.")
    assert "CONSOLE" in driver("console", id=public["id"])
    server = lab.call("GET", "nova", f"servers/{public['id']}")["server"]
    assert base64.b64decode(server["OS-EXT-SRV-ATTR:user_data"]).decode() == "#cloud-config\n# é+&\n"

    assert admitted(lab, private) == {(None, None, True)}
    assert admitted(lab, public) == {(None, None, True), (22, "198.51.100.0/24", False), (443, "198.51.100.0/24", False)}

    assert driver("machine", id=foreign["id"]) is None
    driver("delete", fails="refused", id=foreign["id"])
    driver("cleanUp", fails="busy")
    driver.destroy()
    driver("delete", id=public["id"])
    assert neighbour("list") == [foreign]
    neighbour.destroy()


def test_voters_share_an_address_the_doors_rules_and_a_server_group(lab: OpenStackLab, driver: Driver) -> None:
    def floating_ips() -> dict[str, str | None]:
        return {one["floating_ip_address"]: one["fixed_ip_address"] for one in lab.members("neutron", "floatingips")}

    def routes(*ports: int, source: str = "0.0.0.0/0") -> set[tuple]:
        return {(None, None, True), *((port, source, False) for port in ports)}

    driver.settings["allow-from"] = "198.51.100.0/24"
    ssh = {(22, "198.51.100.0/24", False)}
    outlook = driver("assess", needs=three_machines(lab))
    assert outlook["hasMovableAddress"] and not outlook["isPrivate"] and "disk of 10 GiB" in outlook["warnings"][0]
    assert "application credential" in driver("delegate")["warning"]
    assert driver("address") is None
    ip = driver("reserveAddress")["ip"]
    assert driver("reserveAddress") == {"ip": ip}

    # These fill the first page of the list.
    theirs = {"server_group": {"name": "theirs", "policies": ["affinity"]}}
    foreign = [lab.call("POST", "nova", "os-server-groups", theirs, lab.member)["server_group"]["id"] for _ in range(2)]
    voter: dict[str, Any] = {"doorPorts": [80, 443], "sharesAddress": True, "isVoter": True, "diskBytes": 30 << 30}
    first = driver.wait_state(driver.create("v-1", publicPorts=[22], **voter), "running")
    driver("moveAddress", id=first["id"])
    assert admitted(lab, first) == routes(80, 443) | ssh
    kept = {rule["id"] for rule in lab.members("neutron", "security-group-rules")}
    driver("setDoorPorts", ports=[80, 443, 5432])
    assert kept < {rule["id"] for rule in lab.members("neutron", "security-group-rules")}
    second = driver.wait_state(driver.create("v-2", **voter), "running")
    door = driver.wait_state(driver.create("d-1", doorPorts=[80, 443]), "running")
    assert floating_ips() == {ip: first["address"], door["publicAddress"]: door["address"]}
    [group] = [group for group in lab.server_groups() if group["id"] not in foreign]
    assert group["policies"] == ["soft-anti-affinity"] and set(group["members"]) == {first["id"], second["id"]}

    assert admitted(lab, second) == admitted(lab, door) == routes(80, 443, 5432)
    driver.settings |= {"routes-from": "192.0.2.7/24", "allow-from": "198.51.100.9"}
    driver("setDoorPorts", ports=[80, 443])
    assert admitted(lab, first) == routes(80, 443, source="192.0.2.0/24") | {(port, "198.51.100.9/32", False) for port in (22, 443)}

    # The driver has made the door's port, and Nova the voter's.
    for holder in (door, second):
        driver("moveAddress", id=holder["id"])
        assert driver("address") == {"ip": ip, "machineID": holder["id"]} and floating_ips() == {ip: holder["address"]}
        driver("delete", id=holder["id"])
        driver.wait_state(holder, "gone")
        assert driver("address") == {"ip": ip}
    driver.destroy()
    for group_id in foreign:
        lab.call("DELETE", "nova", f"os-server-groups/{group_id}")


def test_wrong_credentials_and_names_give_one_message_each(lab: OpenStackLab, driver: Driver, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "by --image" in driver("image", fails="unknown-image", image="Debian")
    driver.create("m", fails="unknown-image", image=lab.network)
    assert "medium" in driver("capacity", fails="unknown-size", size="tiny")
    driver.create("m", fails="unknown-zone", zone="moon")
    assert "One" in driver("check", fails="setting", settings={"region": "Two"})
    assert "inside" in driver("check", fails="setting", settings={"network": "in"})
    message = driver("check", fails="credentials", settings={"password": "mistyped"})
    assert "check the user, password" in message and "mistyped" not in message

    path = f"users/{lab.user}/application_credentials"
    made = lab.call("POST", "keystone", path, {"application_credential": {"name": "megam"}}, lab.member)["application_credential"]
    openrc = {"AUTH_TYPE": "v3applicationcredential", "AUTH_URL": f"{lab.auth_url}/v3/", "APPLICATION_CREDENTIAL_SECRET": made["secret"]}
    for name, value in openrc.items():
        monkeypatch.setenv(f"OS_{name}", value)
    driver("check", settings={"application-credential-name": "megam", "username": "ada"})
    driver("check", settings={"application-credential-id": made["id"]})
    lab.call("DELETE", "keystone", f"{path}/{made['id']}", token=lab.member)
    driver("check", fails="credentials", settings={"application-credential-id": made["id"]})


@pytest.mark.parametrize(
    ("service", "path", "key", "resource"), [("nova", "os-quota-sets", "quota_set", "cores"), ("neutron", "quotas", "quota", "floatingip")]
)
def test_a_used_up_quota_leaves_nothing(lab: OpenStackLab, driver: Driver, service: str, path: str, key: str, resource: str) -> None:
    before = inventory(lab)
    lab.call("PUT", service, f"{path}/{lab.project}", {key: {resource: 0}})
    try:
        assert "needed, 0 of 0 used" in driver("assess", fails="quota", needs=three_machines(lab))
        assert "raise it at the cloud" in driver.create("m", fails="quota", publicPorts=[22])
    finally:
        lab.call("PUT", service, f"{path}/{lab.project}", {key: {resource: 20}})
    assert inventory(lab)["ports"] == before["ports"]
    driver("cleanUp")


def test_a_server_that_fits_no_host_fails_for_capacity(driver: Driver) -> None:
    machine = driver.wait_state(driver.create("m", size="huge", publicPorts=[22]), "failed")
    assert machine["fault"]["kind"] == "capacity" and driver("console", id=machine["id"]) == ""
    driver.destroy()


def test_the_users_group_is_used_and_kept(lab: OpenStackLab, driver: Driver) -> None:
    group = lab.make("neutron", "security_group", lab.member, name="mine")
    driver.settings |= {"security-groups": "mine", "network": "inside", "floating-network": "none"}
    machine = driver.wait_state(driver.create("m", publicPorts=[22]), "running")
    assert lab.call("GET", "nova", f"servers/{machine['id']}")["server"]["security_groups"] == [{"name": "mine"}]
    assert "publicAddress" not in machine
    driver.destroy()
    lab.call("DELETE", "neutron", f"security-groups/{group}")


@pytest.mark.usefixtures("driver")
def test_an_engine_keeps_a_pool(lab: OpenStackLab, server: Server, programs: Programs, processes: Processes) -> None:
    keep_a_pool(server, programs, processes, "openstack", "small", lambda: len(lab.members("nova", "servers")))


def test_a_pool_heals_after_its_default_image_is_withdrawn(
    lab: OpenStackLab, driver: Driver, server: Server, programs: Programs, processes: Processes, tmp_path: Path
) -> None:
    def servers() -> list[dict]:
        return lab.call("GET", "nova", "servers/detail", token=lab.member)["servers"]

    def wait_running(image: str) -> None:
        def other() -> str:
            found = [(one["status"], one["image"]["id"]) for one in servers()]
            return "" if found == [("ACTIVE", image)] else str(found)

        wait_until(lambda: no_complaint(other()), f"one server of the image {image}", seconds=DEADLINE)

    def prepare(site: Site) -> None:
        site.engines[0].flags = ("--packages", str(tmp_path))

    (tmp_path / f"gulpd_{VERSION}_amd64.deb").write_text("never installed")
    old = lab.image("Debian 12")
    with running_site(server, programs, processes, prepare, agents=0, engines=1) as site:
        site.megam("clouds", "add", "lab", "--kind", "openstack")
        site.megam("pools", "set", "web", "--size", "small", "--minimum", 1, "--maximum", 1)
        wait_running(old)
        new = lab.image("Debian 12")
        lab.call("POST", "glance", f"images/{old}/actions/deactivate")
        driver.create("m", fails="unknown-image", image=old)
        lab.call("DELETE", "glance", f"images/{old}")
        lab.call("DELETE", "nova", f"servers/{servers()[0]['id']}")
        wait_running(new)
        site.megam("pools", "rm", "web", "--yes")
        wait_until(lambda: no_complaint(servers()), "the machine to go", seconds=DEADLINE)
        driver("cleanUp", owner=site.keys("/megam/cloud/owner")["/megam/cloud/owner"].value["id"])
    lab.call("DELETE", "glance", f"images/{new}")
