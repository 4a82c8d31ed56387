"""Two nodes with container engines and a developer's machine, for compose files that run on busybox."""

import json
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from container_harness import ContainerEngine, busybox_layer, require_containers
from doors import wrk
from harness import Processes
from hosts import Host
from launch_harness import Programs, agent_flags
from waiting import wait_until

IMAGE = "localhost/box:1"


def as_root(host: Host) -> list[str]:
    return ["nsenter", f"--target={host.holder.pid}", "--net", "--uts"]


class World:
    """The first node has the store and is a door. The project is the folder `shop` on the last host."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes) -> None:
        *self.nodes, self.outside = hosts
        self.programs, self.processes = programs, processes
        self.url = f"http://{self.nodes[0].address}:2379"
        self.folder: Path = self.outside.directory / "shop"
        self.engines: dict[str, ContainerEngine] = {}
        self.agents: dict[str, subprocess.Popen] = {}

    def start(self) -> "World":
        require_containers()
        for host in self.nodes:
            own = SimpleNamespace(directory=host.directory, start=self.processes.start)
            engine = self.engines[host.name] = ContainerEngine(own, host_pid=host.holder.pid).start()
            engine.call("POST", f"/images/create?fromSrc=-&repo={IMAGE}&changes=ENV%20PATH%3D/bin", busybox_layer())
            self.agents[host.name] = self.processes.start([*as_root(host), *self._gulpd(host)], host.name)
        self.nodes[0].start("megamd", self.programs.megamd, "--endpoints", self.url, "--stable-for", "1s")
        wait_until(lambda: self.megam("nodes", check=False).count(" up ") == len(self.nodes), "the nodes")
        return self

    def end(self) -> None:
        for agent in self.agents.values():
            agent.kill()
        for engine in self.engines.values():
            engine.end()

    def _gulpd(self, host: Host) -> list[Any]:
        peer = f"http://{host.address}:2380"
        member = [
            "--initial-cluster", f"{host.name}={peer}", "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--agent-labels", "door=true",
        ]  # fmt: skip
        return [
            self.programs.gulpd, "--name", host.name, "--data-dir", host.directory / "data", *agent_flags(self.programs.guard, 60),
            "--agent-listen-address", f"{host.address}:2390", "--agent-container-engine", self.engines[host.name].address,
            *(member if host is self.nodes[0] else ["--agent-endpoints", self.url]),
        ]  # fmt: skip

    def write(self, compose: dict[str, Any], **files: str) -> None:
        for name, text in {"compose.yaml": json.dumps(compose), **files}.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def run(self, *arguments: Any) -> subprocess.CompletedProcess:
        return self.outside.run(self.programs.megam, "--endpoints", self.url, *arguments, deadline=300)

    def megam(self, *arguments: Any, check: bool = True) -> str:
        done = self.run(*arguments)
        assert done.returncode == 0 or not check, done.stdout + done.stderr + self.megam("why", "shop", check=False)
        return done.stdout + done.stderr

    def shell(self, service: str, script: str) -> str:
        return self.run("exec", f"shop.{service}", "-n", "--", "sh", "-c", f"exec 2>&1; {script}").stdout.strip()

    def places(self) -> dict[str, str]:
        """Returns the node of each instance whose container runs."""
        return {
            found["Labels"]["io.megam.instance"].removeprefix("shop."): name
            for name, engine in self.engines.items()
            for found in engine.containers()
            if found["State"] == "running" and "io.megam.command" not in found["Labels"]
        }

    def visit(self, path: str = "/") -> list[str]:
        """The command that gets a page of shop.test."""
        return [*as_root(self.outside), "curl", "-sS", "--noproxy", "*", "-H", "Host: shop.test", f"http://{self.nodes[0].address}{path}"]

    def load(self) -> list[str]:
        return [*as_root(self.outside), *wrk(f"http://{self.nodes[0].address}/", "Host: shop.test", connections=1)]
