"""A cluster on hosts of the test's own whose gulpd is root. The packet filter that it changes is that host's."""

import json
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from container_harness import ContainerEngine, require_containers
from harness import READY, Processes, built
from hosts import Host
from launch_harness import Programs, agent_flags
from waiting import wait_until

ASK = """
import socket, sys
peer = socket.create_connection((sys.argv[1], int(sys.argv[2])), 20)
peer.send(b"?\\n")
print(peer.recv(99).decode())
"""


class Fleet:
    """The store, megamd and an agent that is not root are on the first host. Each other host has an agent that is root."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes) -> None:
        self.first, *self.nodes = hosts
        self.programs, self.processes = programs, processes
        self.url = f"http://{self.first.address}:2379"
        self.engines: dict[str, ContainerEngine] = {}
        self.agents: dict[str, subprocess.Popen] = {}
        # In a secure cluster, the URL by which each host joins.
        self.join_urls: dict[str, str] = {}

    def start_engines(self) -> None:
        """Gives each node a container engine without images. Call it before `start`."""
        require_containers()
        for host in self.nodes:
            self.start_container_engine(host)

    def start_container_engine(self, host: Host, registries: tuple[str, ...] = ()) -> None:
        own = SimpleNamespace(directory=host.directory, start=self.processes.start)
        self.engines[host.name] = ContainerEngine(own, registries=registries, host_pid=host.holder.pid).start()

    def start(self, is_secure: bool = False) -> None:
        """In a secure cluster the first host is the only voter, and the others are workers."""
        if is_secure:
            self._found_secure_cluster()
        else:
            self.start_store()
        self.start_client("megamd", *self.client(self.programs.megamd))
        for host in self.nodes:
            self.start_agent(host)
        wait_until(lambda: self.megam_output("nodes", check=False).count(" up ") == len(self.nodes) + 1, "the nodes")

    def end(self) -> None:
        for agent in self.agents.values():
            agent.kill()
        for engine in self.engines.values():
            engine.end()

    def _found_secure_cluster(self) -> None:
        client, peer = (f"http://{self.first.address}:{port}" for port in (4379, 4380))
        urls = [f"--listen-client-urls={client}", f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}"]
        self.first.start("discovery", self.programs.gulpd, *urls, f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}")
        wait_until(lambda: READY in (self.processes.directory / "discovery.log").read_text(), "the discovery service")
        new = [built("gulpctl"), f"--endpoints={client}", "--command-timeout=60s", "discovery", "new", "--secure", "--size=1"]
        self.join_urls[self.first.name] = self.first.run(*new).stdout.strip()
        self.url = self.url.replace("http:", "https:")
        self.start_store()
        join_url = [*self.client(built("gulpctl")), "--command-timeout=60s", "join-url", "worker"]
        wait_until(lambda: "#" in self.run_client(*join_url).stdout, "the authority")
        for host in self.nodes:
            self.join_urls[host.name] = self.run_client(*join_url, "--new", "--labels", self.labels(host)).stdout.split()[0]

    def labels(self, host: Host) -> str:
        """The label `far` lets a component be on any node but the second."""
        return f"{host.name}=yes" + (",far=yes" if host.number > 2 else "")

    def flags(self, host: Host) -> list:
        argv = [self.programs.gulpd, "--name", host.name, "--data-dir", host.directory / "data", *agent_flags(self.programs.guard, 30)]
        argv += ["--agent-listen-address", f"{host.address}:2390", "--agent-labels", self.labels(host)]
        client, peer = (f"http://{host.address}:{port}" for port in (2379, 2380))
        urls = ["--listen-client-urls", client, "--advertise-client-urls", client]
        if not self.join_urls:
            return argv + (urls if host is self.first else ["--agent-endpoints", self.url])
        return [*argv, *urls, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--discovery", self.join_urls[host.name]]

    def start_store(self) -> None:
        self.store = self.first.start("store", *self.flags(self.first))

    def start_agent(self, host: Host) -> None:
        engine = ["--agent-container-engine", self.engines[host.name].address] if self.engines else []
        argv = ["nsenter", f"--target={host.holder.pid}", "--net", "--uts", *self.flags(host), *engine]
        self.agents[host.name] = self.processes.start(argv, host.name)

    def client(self, program: Path | str) -> list:
        """The start of a command on the first host that calls the store."""
        credentials = ["env", f"GULP_CREDENTIALS={self.first.directory}/data/credentials"] if self.join_urls else []
        return [*credentials, program, "--endpoints", self.url]

    def run_client(self, *argv: object) -> subprocess.CompletedProcess:
        return self.first.run(*argv, deadline=200)

    def start_client(self, name: str, *argv: object) -> None:
        self.first.start(name, *argv)

    def megam(self, *arguments: str, check: bool = True) -> str:
        done = self.run_client(*self.client(self.programs.megam), *arguments)
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return done.stdout + done.stderr

    def megam_output(self, *arguments: str, check: bool = True) -> str:
        """The fleet's own steps call this, so that a scene may give `megam` another form."""
        return self.megam(*arguments, check=check)

    def write(self, name: str, components: dict[str, Any], **fields: Any) -> str:
        (self.first.directory / f"{name}.yaml").write_text(json.dumps({"name": name, "names": True, "components": components, **fields}))
        return f"{name}.yaml"

    def launch(self, name: str, components: dict[str, Any], *flags: str, **fields: Any) -> None:
        self.megam_output("launch", self.write(name, components, **fields), "--wait", *flags)

    def enter(self, instance: str) -> list[str]:
        """The start of a command that sees the files and the network of a process."""
        (pid,) = (pids[0] for host in self.nodes for name, pids in host.instances().items() if name == instance)
        return ["nsenter", f"--target={pid}", "--mount", "--net"]

    def ask(self, instance: str, name: str, port: int = 5432) -> str:
        argv = [*self.enter(instance), sys.executable, "-c", ASK, name, str(port)]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=90)
        return (done.stdout + done.stderr).strip()

    def hosts_file(self, instance: str) -> list[str]:
        return subprocess.check_output([*self.enter(instance), "cat", "/etc/hosts"], text=True).split()

    def container(self, instance: str) -> tuple[ContainerEngine, str] | None:
        for engine in self.engines.values():
            for found in engine.containers():
                if found["Labels"].get("io.megam.instance") == instance and found["State"] == "running":
                    return engine, found["Id"]
        return None

    def container_pid(self, instance: str) -> int:
        """Waits until the container runs."""
        engine, container = wait_until(lambda: self.container(instance), f"the container of {instance}")
        return int(json.loads(engine.call("GET", f"/containers/{container}/json"))["State"]["Pid"])

    def shell(self, instance: str, script: str) -> str:
        """Runs a script in a container."""
        pid = self.container_pid(instance)
        argv = ["nsenter", f"--target={pid}", "--mount", "--net", "--root", "--wd", "/bin/sh", "-c", f"PATH=/bin; {script}"]
        return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=90).stdout.strip()
