"""`megam registries` on a secure cluster, with podman and a registry that asks for a login: docs/reference/containers.md."""

import base64
import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from container_harness import LOGIN, ContainerEngine, Registry, require_containers
from harness import Processes, Server, clean_environment
from launch_harness import Programs, agent_flags, end_components_in
from live_folder import contents_in
from platform_harness import Gateway
from sealed_values import key_id, sealed_by, sealing_keys, unseal
from secure_cluster import SecureCluster
from waiting import Complaint, wait_until

pytestmark = [pytest.mark.gulpd_only("etcd has no authority"), pytest.mark.needs_root("it runs a container engine")]
USER, PASSWORD = LOGIN.split(":", 1)


class Site:
    """A voter with an agent, an engine and a gateway. Its nodes share one podman, so each test has images of its own."""

    def __init__(self, server: Server, programs: Programs, processes: Processes) -> None:
        self.programs, self.folder = programs, processes.directory
        self.registry = Registry(processes)
        self.engine = ContainerEngine(processes, [self.registry.private]).start()
        self.agent_flags = [*agent_flags(programs.guard, 60), "--agent-container-engine", self.engine.address]
        self.cluster = SecureCluster(server, processes, flags=self.agent_flags).start()
        self.voter = self.cluster.voters[0]
        self.environment = clean_environment(GULP_CREDENTIALS=str(self.voter.program("engine").authorities.parent))
        processes.start([programs.megamd], "megamd", env=self.environment)
        self.gateway = Gateway(processes, self.voter.client_url, str(self.folder / "gateway.db"), self.voter.program("gateway").flags).start()
        self.gateway.wait_parts(store="ok")
        self.admin = self.gateway.client()
        wait_until(lambda: self.stored("/megam/agents/v1/alive"), "the voter's agent")

    def megam(self, *arguments: str, text: str = "", expect: int | None = 0) -> str:
        argv = [self.programs.megam, *arguments]
        done = subprocess.run(argv, input=text, capture_output=True, text=True, timeout=240, env=self.environment, cwd=self.folder)
        said = done.stdout + done.stderr
        assert expect in (None, done.returncode) and PASSWORD not in said, said
        return said

    def log_in(self, namespace: str, organisation: str, password: str = PASSWORD) -> None:
        self.megam("registries", "add", f"{self.registry.private}/{namespace}", "--user", USER, "--organisation", organisation, text=password + "\n")

    def push(self, name: str) -> str:
        self.registry.push(name, Env=["PATH=/bin", f"IMAGE={name}"])
        return f"{self.registry.private}/{name}"

    def file(self, name: str, **fields: Any) -> str:
        web = {"command": ["/bin/sleep", "1000"], "ready-after": "10ms", "stop-signal": "KILL", "update": {"stable-for": "0s", "linger": "0s"}}
        (self.folder / f"{name}.yaml").write_text(json.dumps({"name": name, "components": {"web": web | fields}}))
        return f"{name}.yaml"

    def wait_said(self, words: str, *command: str) -> None:
        wait_until(lambda: words in (said := self.megam(*command, expect=None)) or Complaint(said), f"{command} to say {words}")

    def stored(self, prefix: str) -> dict[str, bytes]:
        records = json.loads(self.cluster.control("get", "--prefix", prefix, "-w", "json")).get("kvs", [])
        return {base64.b64decode(each["key"]).decode(): base64.b64decode(each.get("value", "")) for each in records}

    def holders(self, prefix: str) -> set[str]:
        """The keys that hold the password once they are unsealed."""
        keys = sealing_keys(self.voter.data)
        return {key for key, value in self.stored(prefix).items() if PASSWORD.encode() in unseal(key, value, keys)}


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    require_containers()
    made = Site(server, programs, module_processes)
    yield made
    for machine in made.cluster.machines:
        machine.kill()
    end_components_in(made.folder)
    made.engine.end()
    made.cluster.close()


@pytest.mark.long("features")
def test_a_login_is_sealed_and_reaches_a_later_worker(site: Site) -> None:
    site.log_in("shop", "default")
    site.cluster.add_worker("w1", *site.agent_flags, url=site.cluster.join_url("worker", "--new", "--labels", "late=yes"))
    wait_until(lambda: site.stored("/megam/agents/w1/alive"), "the worker's agent")
    assert not site.holders("/megam/agents/w1/")
    # The update's pull is a preflight's.
    for command, name in ("launch", "shop/first"), ("update", "shop/second"):
        site.megam(command, site.file("shop", image=site.push(name), requirements={"labels": {"late": "yes"}}), "--wait")
        assert site.registry.digests[name] in site.megam("show", "shop", "--json")
    assignment = "/megam/agents/w1/assignments/shop.web.0"
    assert {key for key in site.holders("/") if "shop" in key} == {assignment}
    (container,) = (each["Id"] for each in site.engine.containers() if "shop.web" in each["Names"][0] and each["State"] == "running")
    assert PASSWORD.encode() not in site.engine.call("GET", f"/containers/{container}/json")
    assert not [file for file, content in contents_in(site.folder).items() if PASSWORD.encode() in content]

    site.cluster.control("sealing-key", "rotate")
    assert {sealed_by(value) for value in site.stored("/megam/registries/").values()} == {key_id(sealing_keys(site.voter.data)[-1])}
    site.megam("registries", "rm", f"{site.registry.private}/shop")
    wait_until(lambda: not site.holders(assignment), "the worker to lose the login")
    site.log_in("shop", "default")
    wait_until(lambda: site.holders(assignment), "the worker to get it again")
    assert json.loads(site.engine.call("GET", f"/containers/{container}/json"))["State"]["Running"]
    site.megam("drain", "w1", expect=None)


@pytest.mark.long("security")
def test_another_organisation_waits_for_its_own_login_although_the_node_has_the_image(site: Site) -> None:
    image = site.push("walls/app") + "@" + site.registry.digests["walls/app"]
    site.log_in("walls", "red")
    site.megam("launch", site.file("red", image=image), "--organisation", "red", "--wait")
    site.megam("launch", site.file("blue", image=image), "--organisation", "blue")
    site.wait_said(f"megam registries add {site.registry.private} --user NAME", "why", "blue")
    site.log_in("walls", "blue", "mistyped")
    site.wait_said(f"replace the login of {USER}", "why", "blue")
    site.log_in("walls", "blue")
    site.wait_said("its instance is running", "events", "blue")


@pytest.mark.long("security")
def test_a_build_gets_its_base_image_by_its_own_organisations_login(site: Site) -> None:
    (site.folder / "context").mkdir()
    (site.folder / "context/Dockerfile").write_text(f"ARG BASE={site.push('bases/one')}\nFROM $BASE\nENV BUILT=yes\n")
    for organisation in "maker", "other":
        site.megam("organisations", "grant", organisation, "container-engine")
        launch = ["launch", site.file(organisation, build="context"), "--organisation", organisation, "--wait"]
        assert "megam registries add" in site.megam(*launch, expect=None)
        site.log_in("bases", organisation)
        site.megam(*launch)


def test_a_login_is_never_shown_and_goes_with_its_organisation(site: Site) -> None:
    site.admin.ok("POST", "/v2/organisations", json={"name": "brief"})
    for spelling in "https://index.docker.io/v1/", "docker.io":
        site.admin.ok("POST", "/v2/registries", json={"registry": spelling, "user": USER, "password": PASSWORD, "organisation": "brief"})
    assert site.megam("registries").count("docker.io") == 1
    for path in "/v2/registries", "/v2/audit":
        shown = site.admin.get(path).text
        assert "docker.io" in shown and PASSWORD not in shown
    for mistake in [PASSWORD], ["--password", PASSWORD]:
        assert "is no argument" in site.megam("registries", "add", "docker.io", "--user", USER, *mistake, expect=2)
    assert site.admin.delete("/v2/organisations/brief").ok
    assert not site.stored("/megam/registries/brief")
