"""The OpenStack driver against real Keystone, Glance, Neutron and Nova, as a plain member of a project. Nothing boots."""

import base64
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from cloud_drivers import Driver, forget_real_clouds, installed, keep_a_pool
from harness import Processes, Server
from launch_harness import Programs
from openstack_lab import PASSWORD, OpenStackLab

pytestmark = [pytest.mark.long, pytest.mark.gulpd_only("the drivers do not depend on the kind of store")]


@pytest.fixture(scope="module")
def lab(module_processes: Processes) -> OpenStackLab:
    installed("openstack")
    return OpenStackLab(module_processes)


def inventory(lab: OpenStackLab) -> dict[str, set[str]]:
    paths = [("nova", "servers"), ("neutron", "ports"), ("neutron", "floatingips"), ("neutron", "security-groups")]
    return {path: {member["id"] for member in lab.members(service, path)} for service, path in paths}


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

    def admitted(machine: dict) -> set[tuple]:
        [port] = [port for port in lab.members("neutron", "ports") if port["device_id"] == machine["id"]]
        rules = [rule for rule in lab.members("neutron", "security-group-rules") if rule["security_group_id"] in port["security_groups"]]
        return {
            (rule["port_range_min"], rule["remote_ip_prefix"], rule["remote_group_id"] in port["security_groups"])
            for rule in rules if rule["direction"] == "ingress"
        }

    assert admitted(private) == {(None, None, True)}
    assert admitted(public) == {(None, None, True), (22, "198.51.100.0/24", False), (443, "198.51.100.0/24", False)}

    assert driver("machine", id=foreign["id"]) is None
    driver("delete", fails="refused", id=foreign["id"])
    driver("cleanUp", fails="busy")
    driver.destroy()
    driver("delete", id=public["id"])
    assert neighbour("list") == [foreign]
    neighbour.destroy()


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
