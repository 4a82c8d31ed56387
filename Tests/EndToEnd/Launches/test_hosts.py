"""A cluster on several hosts: what one machine with its single loopback address would hide."""

import json
import re
from pathlib import Path

import pytest
from hosts import part
from launch_harness import component
from waiting import Complaint, holds_for, no_complaint, wait_until

pytestmark = [
    pytest.mark.needs_root("it makes hosts out of network namespaces"),
    pytest.mark.gulpd_only("etcd has no agents"),
]


class Cluster:
    """Starts gulpd on hosts, and asks by megam."""

    def __init__(self, hosts, programs):
        self.hosts, self.programs = hosts, programs

    def start_member(self, host, members, *flags):
        """A member of the store that is told its own URLs and no more, with an agent."""
        initial = ",".join(f"{each.name}=http://{each.address}:2380" for each in members)
        return host.start(
            host.name, self.programs.gulpd, "--name", host.name, "--data-dir", "data",
            "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", f"http://{host.address}:2379",
            "--listen-peer-urls", "http://0.0.0.0:2380", "--initial-advertise-peer-urls", f"http://{host.address}:2380",
            "--initial-cluster", initial, "--agent", *flags,
        )  # fmt: skip

    def start_agent(self, host, *flags):
        """An agent alone. Only its address differs from host to host."""
        return host.start(
            host.name, self.programs.gulpd, "--data-dir", "data", "--agent", "--agent-endpoints",
            f"http://{self.hosts[0].address}:2379", "--agent-listen-address", f"{host.address}:2390", *flags,
        )  # fmt: skip

    def megam(self, host, *arguments):
        done = host.run(self.programs.megam, "--endpoints", f"{self.hosts[0].address}:2379", *arguments)
        assert done.returncode == 0, f"megam {' '.join(map(str, arguments))} on {host.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def log(self, host):
        return (host.processes.directory / f"{host.name}.log").read_text()

    def nodes(self):
        """The address of each node that is up."""
        done = self.hosts[0].run(
            self.programs.megam, "--endpoints", f"{self.hosts[0].address}:2379", "nodes", "-o", "json"
        )
        nodes = json.loads(done.stdout)["nodes"] if done.returncode == 0 else []
        return {node["record"]["name"]: node["record"]["address"] for node in nodes if node["up"]}

    def wait_nodes(self, expected):
        wait_until(lambda: self.nodes() == expected or Complaint(f"they are {self.nodes()}"), f"the nodes {expected}")


@pytest.fixture
def cluster(hosts, programs):
    return Cluster(hosts, programs)


@pytest.mark.long("features")
def test_components_and_their_logs_are_found_from_every_host(cluster, hosts, programs):
    for host in hosts:
        cluster.start_member(host, hosts)
    cluster.wait_nodes({host.name: host.address for host in hosts})
    hosts[0].start("engine", programs.megamd, "--endpoints", f"{hosts[0].address}:2379")

    script = 'echo "url=http://$MEGAM_NODE_ADDRESS/" >"$MEGAM_OUTPUTS"; echo "I run on $(hostname)"; exec sleep 1000'
    web = component("web", "/bin/sh", "-c", script, count=3)
    web.pop("name")
    file = hosts[0].directory / "web.yaml"
    file.write_text(json.dumps({"name": "web", "components": {"web": web}}))
    cluster.megam(hosts[0], "launch", file, "--wait")
    for host in hosts:
        said = set(re.findall(r"I run on (\w+)", cluster.megam(host, "logs", "web")))
        assert said == {"vm1", "vm2", "vm3"}, f"on {host.name}"
        wait_until(
            lambda: all(f"url=http://{each.address}/" in cluster.megam(host, "show", "web") for each in hosts),
            f"megam show on {host.name} to name all hosts",
        )  # fmt: skip


def test_agents_without_a_name_take_those_of_their_hosts(cluster, hosts):
    cluster.start_member(hosts[0], hosts[:1])
    agents = [cluster.start_agent(host) for host in hosts[1:]]
    cluster.wait_nodes({host.name: host.address for host in hosts})
    for agent in agents:
        agent.terminate()
        assert agent.wait(60) == 0


def test_an_agent_whose_name_is_taken_says_where_the_other_is_and_what_to_do(cluster, hosts):
    cluster.start_member(hosts[0], hosts[:1])
    cluster.start_agent(hosts[1], "--name", "twin")
    cluster.wait_nodes({"vm1": hosts[0].address, "twin": hosts[1].address})
    cluster.start_agent(hosts[2], "--name", "twin")

    def complaint():
        lines = [line for line in cluster.log(hosts[2]).splitlines() if "registered as this node" in line]
        return "" if lines and f"{hosts[1].address}:2390" in lines[0] and "--name" in lines[0] else f"it says {lines}"

    wait_until(lambda: no_complaint(complaint()), "the second agent to say why it waits")


def test_an_agent_that_others_cannot_reach_says_so(cluster, hosts, programs):
    cluster.start_member(hosts[0], hosts[:1])
    endpoints = f"http://{hosts[0].address}:2379"
    hosts[1].start(hosts[1].name, programs.gulpd, "--data-dir", "data", "--agent", "--agent-endpoints", endpoints)
    wait_until(lambda: "--agent-listen-address" in cluster.log(hosts[1]), "a warning")
    assert "--agent-listen-address" not in cluster.log(hosts[0])


@pytest.mark.long("launches")
def test_a_node_stays_while_its_agent_reaches_the_store_by_another_member(cluster, hosts, gulpctl):
    for host in hosts:
        cluster.start_member(host, hosts)
    everybody = {host.name: host.address for host in hosts}
    cluster.wait_nodes(everybody)
    endpoints = ",".join(f"{host.address}:2379" for host in hosts)
    status = json.loads(hosts[0].run(gulpctl, "--endpoints", endpoints, "endpoint", "status", "-w", "json").stdout)
    [leading] = [
        index for index, each in enumerate(status) if each["Status"]["leader"] == each["Status"]["header"]["member_id"]
    ]
    leader, other, third = (hosts[(leading + step) % 3] for step in range(3))
    part(leader, other)
    cluster.hosts = [third, leader, other]
    # Twice as long as a lease lives.
    holds_for(lambda: "" if cluster.nodes() == everybody else f"they are {cluster.nodes()}", 20, "all nodes stay up")


@pytest.mark.long("features")
def test_who_loses_a_lock_hears_of_it_before_another_has_it(cluster, hosts, gulpctl):
    cluster.start_member(hosts[0], hosts[:1])
    cluster.wait_nodes({"vm1": hosts[0].address})
    lock = [gulpctl, "--endpoints", f"{hosts[0].address}:2379", "lock", "--ttl", "6", "L"]
    first = hosts[1].start("first", *lock)
    first_log = hosts[1].processes.directory / "first.log"
    wait_until(lambda: first_log.read_text().startswith("L/"), "the first to have the lock")
    second = hosts[0].start("second", *lock)
    part(*hosts[:2])
    log = hosts[0].processes.directory / "second.log"

    def second_has_it():
        if log.read_text().startswith("L/"):
            return ""
        return "not yet"

    wait_until(lambda: no_complaint(second_has_it()), "the second to have the lock")
    assert first.poll() is not None, "the first still believes that it has the lock"
    assert "session expired" in first_log.read_text()
    second.terminate()


@pytest.mark.long("launches")
def test_a_component_outlives_a_change_of_its_hosts_address(cluster, hosts, programs):
    """The connections are dead, and new ones work: they must be tried before the lease ends."""
    cluster.start_member(hosts[0], hosts[:1])
    cluster.start_agent(hosts[1], "--agent-zone", "far")
    cluster.wait_nodes({host.name: host.address for host in hosts[:2]})
    hosts[0].start("engine", programs.megamd, "--endpoints", f"{hosts[0].address}:2379")
    file = hosts[0].directory / "one.yaml"
    one = {"command": ["sleep", "1000"], "on-disconnect": "stop", "requirements": {"zone": "far"}}
    file.write_text(json.dumps({"name": "one", "components": {"one": one}}))
    cluster.megam(hosts[0], "launch", file, "--wait")
    [instance] = json.loads(cluster.megam(hosts[0], "show", "one", "-o", "json"))["instances"]
    process = Path("/proc", str(instance["report"]["pid"]))
    assert process.exists()
    hosts[1].move("10.77.0.102")
    holds_for(lambda: "" if process.exists() else "it has ended", 25, "the component runs on")
