"""Two nodes with walls, and listeners that record who calls them. All are on hosts of the test's own, which have no way out.

Each kind of call has a port of its own at each listener, so an arrival shows its cause even if it comes late.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import Processes, clean_environment
from hosts import Host
from launch_harness import Programs
from names_fleet import Fleet
from network_fleet import component, inside
from platform_harness import program
from waiting import Complaint, no_complaint, wait_until

NODES = ("vm1", "vm2")
GATEWAY = "http://127.0.0.1:9000"
ANSWER = "recorded"
# It notes a connection before it reads, because a check by TCP sends nothing.
RECORDER = rf"""
import contextlib, os, select, socket, sys, threading
def answer(peer):
    with peer, contextlib.suppress(OSError):
        select.select([peer], [], [], 5)[0] and peer.recv(65536)
        peer.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: {len(ANSWER)}\r\n\r\n{ANSWER}")
servers = [socket.create_server(("", int(port))) for port in sys.argv[2:]]
print("listens", sys.argv[1], flush=True)
while True:
    for server in select.select(servers, [], [])[0]:
        peer = server.accept()[0]
        print("arrived", sys.argv[1], server.getsockname()[1], "at", peer.getsockname()[0], flush=True)
        threading.Thread(target=answer, args=[peer]).start()
"""
#: Every host has a repository at this port, which git can only list. `/to/HOST+PORT/PATH` redirects there.
GIT_PORT = 7999
GIT_HOST = rf"""
import http.server, socketserver
class Repository(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(302 if self.path.startswith("/to/") else 200)
        self.send_header("Location", "http://" + self.path.removeprefix("/to/").replace("+", ":"))
        self.end_headers()
        self.wfile.write(b"ref: refs/heads/main\n" if self.path.endswith("/HEAD") else b"1" * 40 + b"\trefs/heads/main\n")
server = socketserver.ThreadingTCPServer(("", {GIT_PORT}), Repository)
print("serves git", flush=True)
server.serve_forever()
"""
#: The first port of each listener. `process` and `container` are the organisation `victim`'s, and `machine` is root's.
#: `own` is a service of the organisation `caller`, and `self` is the component that names the port.
FIRST_PORT = {"process": 7000, "container": 7100, "machine": 7200, "own": 7300, "self": 7400, "outside": 7500}
# A node's attempts are noted before the walls see them. So a test knows of a call without waiting for its timeout.
ATTEMPTS = """table ip attempts {
    set made { type ipv4_addr . inet_service; flags dynamic; size 65535; }
    chain out { type filter hook output priority -300; tcp flags syn add @made { ip daddr . tcp dport }; }
}"""


def recorder(label: str, ports: Sequence[int]) -> list[str]:
    """The command of a listener."""
    return [os.path.realpath(sys.executable), "-SEc", RECORDER, label, *map(str, ports)]


class ReachFleet(Fleet):
    """vm1 is the voter, with the engine, the gateway and the door. vm2 is a worker. Both have podman, and vm3 is no node."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes, calls: Sequence[str]) -> None:
        super().__init__(hosts[:2], programs, processes)
        self.hosts, self.outsider = dict(zip(NODES, hosts)), hosts[2]
        self.calls = list(calls)
        # Nodes usually close some addresses. This one is in the test's own network, and nothing calls it.
        self.closed_addresses = "10.77.0.99"
        self.calls_engines_by_tcp = False
        self.keys: dict[str, str] = {}
        self.published: dict[str, dict[str, int]] = {}
        self.bridged: dict[str, str] = {}
        self.named: dict[tuple[str, str], str] = {}

    def labels(self, host: Host) -> str:
        return f"{host.name}=yes" + (",door=true" if host is self.first else "")

    def start_store(self) -> None:
        self.start_agent(self.first)

    def start_agent(self, host: Host) -> None:
        engine = ContainerEngine.TCP if self.calls_engines_by_tcp else self.engines[host.name].address
        flags = ["--agent-container-engine", engine, "--agent-metadata-addresses", self.closed_addresses]
        argv = ["nsenter", f"--target={host.holder.pid}", "--net", "--uts", *self.flags(host), *flags]
        self.agents[host.name] = self.processes.start(argv, host.name)

    def client(self, program: Path | str) -> list:
        """The voter's credentials are root's."""
        return ["nsenter", f"--target={self.first.holder.pid}", "--net", *super().client(program)]

    def run_client(self, *argv: object) -> subprocess.CompletedProcess:
        return subprocess.run(list(map(str, argv)), cwd=self.first.directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240)

    def start_client(self, name: str, *argv: object) -> None:
        self.processes.start(list(argv), name)

    def fill(self) -> None:
        require_containers()
        for node, host in self.hosts.items():
            own: Any = SimpleNamespace(directory=host.directory, start=self.processes.start)
            self.engines[node] = ContainerEngine(own, host_pid=host.holder.pid).start()
            self.engines[node].call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
            inside(host, "nft", ATTEMPTS)
        self.start(is_secure=True)
        self._log_in("victim", "caller", "guest")
        self.megam("network", "walls", "on", "--force")
        self._start_listeners()
        self._start_git_hosts()

    def _log_in(self, *organisations: str) -> None:
        database = self.processes.directory / "gateway.db"
        self.start_client("gateway", *self.client(program("megam-gateway")), "--listen=127.0.0.1:9000", "--database", database)
        health = ["curl", "-s", f"{GATEWAY}/v2/health"]
        wait_until(lambda: inside(self.first, *health, check=False).count('"ok"') >= 2, "the gateway")

        def session(link: str) -> str:
            body = json.dumps({"token": re.findall(r"megam_link_\w+", link)[0]})
            return str(json.loads(inside(self.first, "curl", "-sS", f"{GATEWAY}/v2/session", "--json", body))["token"])

        self.keys["admin"] = session(inside(self.first, program("megam-gateway"), "login-link", "--database", database))
        for name in organisations:
            self.by("admin", "organisations", "add", name)
            self.keys[name] = session(self.by("admin", "people", "invite", f"ann@{name}.example", "--organisation", name, "--role", "operator"))

    def _start_listeners(self) -> None:
        def ports(owner: str) -> list[int]:
            return [FIRST_PORT[owner] + index for index in range(len(self.calls))]

        def record(owner: str, node: str, pid: int) -> None:
            self.processes.start(["nsenter", f"--target={pid}", "--net", *recorder(f"{owner}-{node}", ports(owner))], "listeners")

        def service(owner: str, node: str) -> dict[str, Any]:
            return component("", node, False, command=recorder(f"{owner}-{node}", ports(owner)))

        declared = {call: {"inside": port} for call, port in zip(self.calls, ports("container"))}
        containers = {f"container-{node}": component("exec sleep 9000", node, True, ports=declared) for node in NODES}
        self.by("victim", "launch", self.write("ledger", containers | {f"process-{node}": service("process", node) for node in NODES}), "--wait")
        self.by("caller", "launch", self.write("own", {f"own-{node}": service("own", node) for node in NODES}), "--wait")
        reports = self.reports("ledger")
        for node, host in self.hosts.items():
            engine, container = wait_until(lambda: self.container(f"ledger.container-{node}.0"), "the container")
            found = json.loads(engine.call("GET", f"/containers/{container}/json"))
            self.bridged[node], self.published[node] = engine.address_of(container), reports[f"container-{node}"]["ports"]
            # The image has no Python. The walls know a container by its interface, so any listener in its network will do.
            record("container", node, found["State"]["Pid"])
            record("machine", node, host.holder.pid)
            names = self.by("victim", "exec", "-n", f"ledger.process-{node}", "--", "cat", "/etc/hosts")
            self.named |= {(node, name): address for address, name in re.findall(r"^(\S+) .*?(\S+)\.ledger\b", names, re.MULTILINE)}
        record("outside", self.outsider.name, self.outsider.holder.pid)
        wait_until(lambda: self.records().count("listens") == 4 * len(NODES) + 1, "the listeners")

    def _start_git_hosts(self) -> None:
        hosts = [*self.hosts.values(), self.outsider]
        for host in hosts:
            self.processes.start(["nsenter", f"--target={host.holder.pid}", "--net", sys.executable, "-SEc", GIT_HOST], "git-hosts")
        wait_until(lambda: (self.processes.directory / "git-hosts.log").read_text().count("serves git") == len(hosts), "the git hosts")

    def megam(self, *arguments: str, check: bool = True) -> str:
        return super().megam("--timeout=60s", *arguments, check=check)

    def by(self, person: str, *arguments: str, check: bool = True, text: str = "") -> str:
        """Runs megam through the gateway, as the admin or as the operator of an organisation."""
        environment = clean_environment(GULP_CREDENTIALS="none", MEGAM_GATEWAY=GATEWAY, MEGAM_KEY=self.keys[person])
        argv = ["nsenter", f"--target={self.first.holder.pid}", "--net", self.programs.megam, "--timeout=60s", *arguments]
        done = subprocess.run(argv, cwd=self.first.directory, env=environment, input=text, capture_output=True, errors="replace", timeout=400)
        assert done.returncode == 0 or not check, f"megam {arguments}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def reports(self, assembly: str) -> dict[str, dict[str, Any]]:
        """The report of each component's only instance; empty while it has none."""
        instances = json.loads(self.megam("show", assembly, "--json"))["instances"]
        return {each["instance"].split(".")[1]: each.get("report") or {} for each in instances}

    def port(self, owner: str, node: str, call: str) -> int:
        """The port at a node's address at which a listener expects this call."""
        return self.published[node][call] if owner == "container" else FIRST_PORT[owner] + self.calls.index(call)

    def places(self, call: str, near: str) -> dict[str, str]:
        """Every way from the node `near` to a listener, as HOST:PORT. The first word of a key names the listener's owner."""
        (far,) = set(NODES) - {near}
        port = {owner: first + self.calls.index(call) for owner, first in FIRST_PORT.items()}
        return {
            **{
                f"{owner}-{side}": f"{self.hosts[node].address}:{self.port(owner, node, call)}"
                for owner in ("process", "container", "machine", "own")
                for side, node in (("near", near), ("far", far))
            },
            "process-loopback": f"127.0.0.1:{port['process']}",
            "process-name": f"{self.named[near, f'process-{near}']}:{port['process']}",
            "container-bridge": f"{self.bridged[near]}:{port['container']}",
            "container-name": f"{self.named[near, f'container-{far}']}:{port['container']}",
            "machine-loopback": f"127.0.0.1:{port['machine']}",
            "outside": f"{self.outsider.address}:{port['outside']}",
        }

    def records(self, *assemblies: str) -> str:
        """The output of the listeners that always run, and of these assemblies."""
        logs = [self.megam("logs", name, "--tail", "100000") for name in ("ledger", "own", *assemblies)]
        return "\n".join([(self.processes.directory / "listeners.log").read_text(), *logs])

    def arrivals(self, *assemblies: str) -> dict[str, set[str]]:
        """The listeners that each kind of call has reached, such as `machine-vm2 at 127.0.0.1`."""
        found: dict[str, set[str]] = {call: set() for call in self.calls}
        for label, port, address in re.findall(r"arrived (\S+) (\d+) at (\S+)", self.records(*assemblies)):
            found[self.calls[int(port) % 100]].add(f"{label} at {address}")
        return found

    def wait_attempts(self, node: str, places: dict[str, str]) -> None:
        """Waits until a program of the node has tried to connect to each place."""

        def has_tried_all() -> bool | Complaint:
            listed = inside(self.hosts[node], "nft", "-n", "list", "set", "ip", "attempts", "made")
            made = {f"{host}:{port}" for host, port in re.findall(r"([\d.]+) \. (\d+)", listed)}
            return no_complaint([name for name, place in places.items() if place not in made])

        wait_until(has_tried_all, f"{node} to try each place")
