"""The engine's pools against a cloud whose machines are entries of a file. A test lets one join by starting its agent."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from etcd3.etcdrpc import rpc_pb2
from fake_cloud import FakeCloud
from harness import VERSION, Processes, Server
from launch_harness import Agent, Programs, Site, component, running_site
from waiting import no_complaint, wait_until

pytestmark = [
    pytest.mark.gulpd_only("pools do not depend on the kind of store"),
    pytest.mark.open_cluster("the tests write the store's keys and start agents without join URLs"),
]

ROOT = "/megam/cloud/"


def put(site: Site, key: str, value: dict) -> None:
    site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=key.encode(), value=json.dumps(value).encode()), timeout=60)


class Pool:
    """A pool with a cloud of its own."""

    def __init__(self, site: Site, name: str) -> None:
        self.site, self.name, self.generation = site, name, 0
        self.cloud = FakeCloud(site.processes.directory / f"{name}.json")
        put(site, f"{ROOT}clouds/{name}", {"name": name, "kind": "command", "settings": self.cloud.settings})

    def set(self, minimum: int, image: str = "debian-12", **fields: Any) -> None:
        self.generation += 1
        put(self.site, f"{ROOT}pools/{self.name}", {
            "name": self.name, "cloud": self.name, "minimum": minimum, "maximum": minimum, "zones": ["a", "b"],
            "template": {"size": "large", "image": image, "labels": {}, "mayVote": False, "services": []},
            "capacity": {"millicores": 8000, "memoryBytes": 16 << 30}, "generation": self.generation,
            "idleSeconds": 600, "joinSeconds": 900, "lostSeconds": 300, **fields,
        })  # fmt: skip

    @property
    def machines(self) -> list[dict]:
        return [entry.value for entry in self.site.keys(f"{ROOT}machines/{self.name}-").values()]

    @property
    def status(self) -> dict:
        return next((entry.value for entry in self.site.keys(f"{ROOT}statuses/{self.name}").values()), {})

    def wait_states(self, *states: str) -> list[dict]:
        def other() -> str:
            found = self.machines
            return "" if sorted(machine["state"] for machine in found) == list(states) else f"{found} {self.status}"

        wait_until(lambda: no_complaint(other()), f"the machines to be {states}")
        return self.machines

    def wait_nothing_left(self) -> None:
        def left() -> list:
            # A destroy leaves an order for each node that the assembly has ever had, also for one that is gone.
            keys = [key for key in self.site.keys("/") if f"/{self.name}-" in key and "/deletions/" not in key]
            return keys + self.cloud.machines()

        wait_until(lambda: no_complaint(left()), "every trace of the machines to go")

    def logged(self, text: str) -> list[str]:
        """Waits for the engine to log the text about this pool, and returns those lines."""

        def lines() -> list[str]:
            return [line for line in self.site.engines[0].log.splitlines() if text in line and self.name in line]

        wait_until(lambda: lines(), f"the engine to log '{text}'")
        return lines()

    def join(self, machine: dict) -> Agent:
        agent = Agent(self.site, machine["name"]).start()
        self.site.agents.append(agent)
        return agent


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    packages: Path = module_processes.directory / "packages"
    packages.mkdir()
    (packages / f"gulpd_{VERSION}_amd64.deb").write_text("never installed")

    def prepare(site: Site) -> None:
        site.engines[0].flags = ("--packages", str(packages))

    with running_site(server, programs, module_processes, prepare, agents=0, engines=1) as site:
        yield site


@pytest.mark.parametrize(("kind", "advice"), [("quota", "raise it at the cloud"), ("unknown-image", "by --image")])
def test_a_refusal_gives_one_message_and_leaves_nothing(site: Site, kind: str, advice: str) -> None:
    pool = Pool(site, kind)
    with pool.cloud.edit() as state:
        state["quota"] = 0
    pool.set(3, image="debian-12" if kind == "quota" else "none")
    pool.logged(advice)
    assert pool.status["problem"]["kind"] == kind
    pool.wait_nothing_left()
    assert len(pool.logged(advice)) == 1
    pool.set(0)
    wait_until(lambda: no_complaint(pool.status.get("problem")), "the problem to go")


def test_no_machine_is_made_until_the_engine_has_the_packages_of_its_architecture(site: Site) -> None:
    pool = Pool(site, "mixed")
    package = site.processes.directory / "packages" / f"gulpd_{VERSION}_arm64.deb"
    pool.set(1, architecture="arm64")
    assert f"copy {package.name} there" in pool.logged("of the pool mixed needs packages for arm64")[0]
    with pool.cloud.edit() as state:
        assert "create" not in state["calls"]

    package.write_text("never installed")
    pool.set(1, architecture="arm64")
    pool.wait_states("booting")
    [machine] = pool.cloud.machines()
    assert package.name in machine["userData"]
    pool.set(0, joinSeconds=1)
    pool.wait_nothing_left()


def test_a_withdrawn_default_image_is_followed_by_the_newest(site: Site) -> None:
    pool = Pool(site, "aged")
    pool.set(1, image="withdrawn", hasDefaultImage=True)
    [record] = pool.wait_states("booting")
    assert record["template"]["image"] == "withdrawn" and [machine["image"] for machine in pool.cloud.machines()] == ["debian-12"]
    pool.set(0, joinSeconds=1)
    pool.wait_nothing_left()


def test_machines_that_never_join_show_their_console_and_stop_the_pool(site: Site) -> None:
    pool = Pool(site, "mute")
    finding = "megam-boot: cannot reach the cluster"
    with pool.cloud.edit() as state:
        state["console"] = f"noise\n{finding}\nlogin:"
    pool.set(3, joinSeconds=1)
    assert "megam pools set mute" in pool.logged("keep failing")[0]
    assert "can reach the cluster" in pool.logged("never joined the cluster;")[0]
    pool.wait_nothing_left()
    assert pool.status["brakedAt"] == 1
    assert pool.status["failures"][-1]["console"] == [finding]


def launch_on_a_new_machine(pool: Pool) -> tuple[str, dict]:
    """Returns the assembly's name and its machine."""
    pool.set(0, maximum=1, idleSeconds=1)
    name = pool.site.launch("app", component("web", "/bin/sleep", "1000"), wait=False, expect=None)
    wait_until(lambda: pool.cloud.machines(), "a machine")
    [machine] = pool.wait_states("booting")
    pool.join(machine)
    pool.wait_states("ready")
    pool.site.wait_state(name, "running")
    return name, machine


def destroy_and_see_the_machine_go(pool: Pool, name: str) -> None:
    # A real agent ends with its machine, so this one must end before the cloud deletes the entry.
    with pool.cloud.edit() as state:
        state["faults"] = [{"call": "delete", "kind": "busy"}]
    pool.site.megam("destroy", name, "--wait")
    pool.wait_states("deleting")
    pool.site.agents[-1].stop()
    with pool.cloud.edit() as state:
        state["faults"] = []
    pool.wait_nothing_left()
    pool.set(0)


@pytest.mark.long("features")
def test_a_launch_brings_a_machine_in_a_zone_with_capacity_which_goes_when_idle(site: Site) -> None:
    pool = Pool(site, "work")
    with pool.cloud.edit() as state:
        state["faults"].append({"call": "create", "zone": "a", "kind": "capacity"})
    name, machine = launch_on_a_new_machine(pool)
    assert (machine["zone"], machine["purpose"]) == ("b", {"kind": "demand", "subject": f"{name}.web.0"})
    destroy_and_see_the_machine_go(pool, name)


@pytest.mark.long("clouds")
def test_the_only_node_is_replaced_when_it_dies_though_the_engine_brakes(site: Site) -> None:
    pool = Pool(site, "dying")
    name, first = launch_on_a_new_machine(pool)
    site.agents[-1].kill()
    wait_until(lambda: "brake" in site.keys("/megam/engine/status")["/megam/engine/status"].value, "the brake")
    with pool.cloud.edit() as state:
        state["machines"][0]["state"] = "stopped"
    [second] = [machine for machine in pool.wait_states("booting", "draining") if machine["state"] == "booting"]
    assert second["purpose"] == {"kind": "replacement", "subject": first["name"]}
    pool.join(second)
    assert pool.wait_states("ready")[0]["name"] == second["name"]
    site.wait_state(name, "running")
    destroy_and_see_the_machine_go(pool, name)
