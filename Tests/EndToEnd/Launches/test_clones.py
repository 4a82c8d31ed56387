"""Machines with one node's name and files: clones, and a machine that reboots with another address."""

import json
import subprocess

import pytest
from hosts import Host, ip
from launch_harness import Programs, process_environment
from waiting import holds_for, no_complaint, wait_until

pytestmark = [
    pytest.mark.needs_root("it makes hosts out of network namespaces"),
    pytest.mark.gulpd_only("etcd has no agents"),
]

DATABASE = "ledger.db.0"
ASSEMBLY = """
name: ledger
components:
  db: {command: sleep 1000, volumes: [data], ports: {sql: auto}, requirements: {labels: {role: db}}}
  web: {command: sleep 1000, binds: [db], requirements: {labels: {role: web}}}
"""


class Scene:
    """A store, an engine and the node `web` on one host, the node `db` on the second, and a copy of that on the third."""

    def __init__(self, hosts: list[Host], programs: Programs) -> None:
        self.programs = programs
        self.store, self.original, self.clone = hosts
        self.endpoint = f"http://{self.store.address}:2379"
        self.booted: dict[Host, subprocess.Popen] = {}
        self.store.start(
            "store", programs.gulpd, "--name", "web", "--data-dir", "data", "--listen-client-urls", self.endpoint,
            "--advertise-client-urls", self.endpoint, "--agent", "--agent-labels", "role=web",
        )  # fmt: skip
        self.store.start("engine", programs.megamd, "--endpoints", self.endpoint)
        self.boot(self.original)
        wait_until(lambda: self.store.run(programs.megam, "--endpoints", self.endpoint, "nodes").stdout.count(" up ") == 2, "two nodes")
        (self.store.directory / "ledger.yaml").write_text(ASSEMBLY)
        self.megam("launch", "ledger.yaml", "--wait")
        subprocess.run(["cp", "-a", self.original.directory / "data", self.clone.directory], check=True)

    def boot(self, host: Host) -> None:
        self.booted[host] = host.boot(
            host.name, self.programs.gulpd, "--name", "db", "--data-dir", "data", "--agent", "--agent-endpoints", self.endpoint,
            "--agent-listen-address", f"{host.address}:2390", "--agent-lease-ttl", "5s", "--agent-labels", "role=db",
        )  # fmt: skip

    def switch_off(self, host: Host) -> None:
        host.switch_off(self.booted.pop(host))

    def megam(self, *arguments: str) -> subprocess.CompletedProcess:
        done = self.store.run(self.programs.megam, "--endpoints", self.endpoint, *arguments)
        assert done.returncode == 0, done
        return done

    def runs_elsewhere_than(self, *hosts: Host) -> str:
        """Complains unless the database runs on exactly these hosts."""
        found = [host for host in (self.original, self.clone) if DATABASE in host.instances()]
        return "" if found == list(hosts) else f"it runs on {[host.name for host in found]}"

    def wait_warning(self, duplicate: Host, words: str) -> None:
        def complaint() -> str:
            warning = self.megam("nodes").stderr
            return "" if f"db at {duplicate.address}:2390" in warning and words in warning else f"it says '{warning}'"

        wait_until(lambda: no_complaint(complaint()), f"megam nodes to say '{words}' of {duplicate.name}")


@pytest.fixture
def scene(hosts: list[Host], programs: Programs) -> Scene:
    return Scene(hosts, programs)


@pytest.mark.long("features")
def test_a_clone_is_shown_and_takes_the_node_only_by_a_persons_word(scene: Scene) -> None:
    before = scene.original.instances()
    scene.boot(scene.clone)
    scene.wait_warning(scene.clone, f"a duplicate of the agent at {scene.original.address}:2390, which is registered")
    assert scene.original.instances() == before

    scene.switch_off(scene.original)
    scene.wait_warning(scene.clone, "which was registered")
    assert not scene.runs_elsewhere_than()
    scene.megam("nodes", "adopt", "db")
    wait_until(lambda: no_complaint(scene.runs_elsewhere_than(scene.clone)), "the clone to run the database")
    wait_until(lambda: no_complaint(scene.megam("nodes").stderr), "the warning to end")


@pytest.mark.long("store")
def test_a_clone_starts_nothing_after_a_reboot_without_the_store(scene: Scene) -> None:
    scene.boot(scene.clone)
    log = scene.clone.processes.directory / f"{scene.clone.name}.log"
    wait_until(lambda: "another agent is registered" in log.read_text(), "the clone to notice the original")
    scene.switch_off(scene.clone)
    ip(scene.clone.holder, "link set eth0 down")
    scene.boot(scene.clone)
    # Another agent would start from its files after 30 s.
    holds_for(lambda: scene.runs_elsewhere_than(scene.original), 40, "the database runs once")


@pytest.mark.long("store")
def test_an_original_whose_node_was_taken_while_it_was_away_stops_its_instances(scene: Scene) -> None:
    ip(scene.original.holder, "link set eth0 down")
    scene.boot(scene.clone)
    wait_until(lambda: no_complaint(scene.runs_elsewhere_than(scene.original, scene.clone)), "the clone to take the node")
    ip(scene.original.holder, "link set eth0 up")
    scene.wait_warning(scene.original, "it takes the node over when that agent has stopped")
    wait_until(lambda: no_complaint(scene.runs_elsewhere_than(scene.clone)), "the database to run once")

    scene.switch_off(scene.clone)
    wait_until(lambda: no_complaint(scene.runs_elsewhere_than(scene.original)), "the original to get its node back")


def test_a_machine_that_reboots_with_another_address_gets_its_node_back(scene: Scene) -> None:
    scene.switch_off(scene.original)
    scene.original.move("10.77.0.99")
    scene.boot(scene.original)

    def unbound() -> str:
        hosts = [process_environment(pid).get("DB_HOST") for pid in scene.store.instances().get("ledger.web.0", [])]
        return "" if set(hosts) == {"10.77.0.99"} else f"it has {hosts}"

    wait_until(lambda: no_complaint(unbound()), "the bound component to get the new address")
    assert not scene.runs_elsewhere_than(scene.original)
    listed = json.loads(scene.megam("nodes", "-o", "json").stdout)
    assert listed["nodes"][0]["record"]["agentAddress"] == "10.77.0.99:2390" and not listed["refusals"]
