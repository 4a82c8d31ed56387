"""Containers on a bridge, on a host of the test's own. gulpd is an ordinary user there, and reaches the engine by TCP.

It may not signal a container's processes, so these tests also cover the ways through the engine.
"""

import json
import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import Processes
from hosts import Host
from launch_harness import Programs, agent_flags, live_runs, process_state
from waiting import holds_for, no_complaint, wait_until

pytestmark = [pytest.mark.needs_root("it runs a container engine"), pytest.mark.parametrize("hosts", [2], indirect=True)]


class Node:
    """A gulpd with member and agent, and megamd, with one container."""

    def __init__(self, host: Host, programs: Programs, engine: ContainerEngine) -> None:
        self.host, self.programs, self.engine = host, programs, engine
        self.tag = os.urandom(3).hex()
        self.name = f"web-{self.tag}"

    def launch(self, script: str, listen: str = "0.0.0.0", **fields: Any) -> None:
        self.gulpd = self.host.start(
            "gulpd", self.programs.gulpd, "--name", "n1", "--listen-client-urls", f"http://{listen}:2379",
            "--advertise-client-urls", "http://127.0.0.1:2379", *agent_flags(self.programs.guard, 5),
            "--agent-listen-address", f"{listen}:2390", "--agent-advertise-address", listen.replace("0.0.0.0", self.host.address),
            "--agent-container-engine", self.engine.TCP,
        )  # fmt: skip
        self.host.start("megamd", self.programs.megamd, "--endpoints", "127.0.0.1:2379")
        wait_until(lambda: "n1" in self.megam("nodes", check=False), "the node")
        web = {"image": "localhost/busybox", "pull": "never", "network": "bridge", "command": ["/bin/sh", "-c", script], **fields}
        (self.host.directory / "web.yaml").write_text(json.dumps({"name": self.name, "components": {"web": web}}))
        self.megam("launch", "web.yaml", "--wait")

    def megam(self, *arguments: str, check: bool = True) -> str:
        done = self.host.run(self.programs.megam, "--endpoints", "127.0.0.1:2379", *arguments)
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return done.stdout + done.stderr

    def pid(self) -> int:
        (container,) = self.engine.containers()
        return json.loads(self.engine.call("GET", f"/containers/{container['Id']}/json"))["State"]["Pid"]


@pytest.fixture
def node(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[Node]:
    require_containers()
    engine = ContainerEngine(processes, host_pid=hosts[0].holder.pid).start()
    engine.call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
    node = Node(hosts[0], programs, engine)
    yield node
    node.gulpd.kill()
    engine.end()


def test_a_published_port_is_reached_from_outside_and_store_and_queues_from_inside(node: Node, hosts: list[Host]) -> None:
    script = """{ echo port $PORT; wget -qO- $MEGAM_ENDPOINTS/version; wget -qO- --post-data job $MEGAM_QUEUES/jobs; } >index.html
        trap 'echo bye; exit' TERM; httpd -f -p $PORT & wait"""
    node.launch(script, ports={"http": {"port": 8080, "inside": 80}}, health={"http": "/", "interval": "200ms"})
    page = hosts[1].run("curl", "--noproxy", "*", "-sm", "30", f"http://{node.host.address}:8080/").stdout
    assert page.startswith("port 80\n") and "etcdserver" in page and "position" in page
    assert [port["IP"] for port in node.engine.containers()[0]["Ports"]] == [node.host.address]
    node.megam("stop", node.name, "--wait")
    assert "bye" in node.megam("logs", node.name) and not node.engine.containers()


@pytest.mark.long("applications")
def test_a_check_needs_a_listener_inside_the_container(node: Node) -> None:
    # The engine's proxy would accept the probe from the start.
    script = "sleep 3; echo listening; exec httpd -f -p $PORT"
    node.launch(script, ports={"http": {"port": 8080, "inside": 80}}, health={"tcp": "http"})
    assert ":0050 " in "".join(Path(f"/proc/{node.pid()}/net/{table}").read_text() for table in ("tcp", "tcp6"))


@pytest.mark.long("applications")
def test_a_store_on_loopback_is_explained(node: Node) -> None:
    node.launch('echo "store=[$MEGAM_ENDPOINTS]"; sleep 1000', listen="127.0.0.1")
    wait_until(lambda: "store=[]" in node.megam("logs", node.name), "the empty variable")
    log = node.megam("logs", node.name)
    assert "reaches the store only on loopback" in log and "MEGAM_QUEUES" not in log


@pytest.mark.long("applications")
def test_the_deadline_kills_through_the_engine(node: Node) -> None:
    node.launch("sleep 1000", **{"on-disconnect": "stop"})
    node.gulpd.kill()
    wait_until(lambda: no_complaint(node.engine.containers()), "the container to go")


@pytest.mark.long("applications")
def test_no_end_is_reported_while_the_container_cannot_be_killed(node: Node) -> None:
    node.launch("sleep 1000")
    pid, guard = node.pid(), live_runs(node.tag)[f"{node.name}.web.0"][0].guard
    node.engine.stop()
    os.kill(guard, signal.SIGKILL)
    node.megam("stop", node.name)
    log = Path(node.host.processes.directory, "gulpd.log")
    holds_for(lambda: "a run is over" in log.read_text() and "it is over", 2, "the run counts as alive")
    node.engine.start()
    node.megam("stop", node.name, "--wait")
    assert process_state(pid) in (None, "Z") and "a run is over" in log.read_text()


def test_a_container_is_measured_with_its_network_and_reports_as_any_user(node: Node) -> None:
    # logger is busybox's only sender of datagrams. It writes to /dev/log, and the agent drops its first line.
    script = """ln -s $MEGAM_METRICS /dev/log; httpd -p $PORT; echo other:x:1234:1234::/: >>/etc/passwd
        exec start-stop-daemon -S -c 1234:1234 -n none -a /bin/sh -- -c 'while :; do logger "\njobs 5\n"; sleep 1; done'"""
    node.launch(script, ports={"http": 8080}, health={"tcp": "http", "interval": "200ms"})

    def is_measured() -> bool:
        runs = json.loads(node.megam("top", node.name, "-o", "json") or "{}").get("instances", {})
        return any(all(run["metrics"].get(name) for name in ("jobs", "memory", "network-in")) for run in runs.values())

    wait_until(is_measured, "the container's figures")
