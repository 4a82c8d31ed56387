"""A secure cluster for the private network and the walls: a voter, two workers with containers, and a host that is no node."""

import contextlib
import json
import subprocess
import urllib.parse
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from container_harness import busybox_layer
from harness import Processes
from hosts import Host
from launch_harness import Programs
from names_fleet import Fleet
from waiting import wait_until

MARKER = "a-secret-marker"
# Every port answers with the marker, and has a large file.
PAGES = f'mkdir -p "$d"; echo {MARKER} >"$d/index.html"; head -c 3000000 /dev/zero >"$d/large"'
PUBLISHED, UNDECLARED, INSIDE = 8080, 7000, 8000
# Each wireguard-go needs a folder of its own for its socket.
OWN_SOCKET = 'mkdir -p "$0" /run/wireguard && mount --bind "$0" /run/wireguard && exec "$@"'


def inside(host: Host, *argv: object, check: bool = True) -> str:
    """Runs a command as root on a host."""
    done = subprocess.run(["nsenter", f"--target={host.holder.pid}", "--net", *map(str, argv)], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 or not check, done.stderr
    return done.stdout


def component(script: str, node: str, is_container: bool, **fields: Any) -> dict[str, Any]:
    kind = {"image": "localhost/busybox", "pull": "never", "network": "bridge"} if is_container else {}
    usual = {"ready-after": "100ms", "stop-signal": "SIGKILL", "requirements": {"labels": {node: "yes"}}}
    return usual | kind | {"command": ["/bin/sh", "-c", script]} | fields


class NetworkFleet(Fleet):
    """The assembly `shop` serves on vm3. `ours` of its organisation and `theirs` of another have callers on vm2 and vm3."""

    CALLERS = [f"{kind}-{node}" for node in ("vm2", "vm3") for kind in ("process", "container")]

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes) -> None:
        super().__init__(hosts[:3], programs, processes)
        self.outsider, self.near, self.server = hosts[3], hosts[1], hosts[2]

    def start_store(self) -> None:
        self.start_agent(self.first)

    def start_agent(self, host: Host) -> None:
        engine = ["--agent-container-engine", self.engines[host.name].address] if host.name in self.engines else []
        own = ["unshare", "--mount", "--propagation=slave", "sh", "-c", OWN_SOCKET, host.directory / "wireguard"]
        argv = ["nsenter", f"--target={host.holder.pid}", "--net", "--uts", *own, *self.flags(host), *engine]
        self.agents[host.name] = self.processes.start([*argv, "--agent-metadata-addresses", "none"], host.name)

    def client(self, program: Path | str) -> list:
        """The voter's credentials are root's."""
        return ["nsenter", f"--target={self.first.holder.pid}", "--net", *super().client(program)]

    def run_client(self, *argv: object) -> subprocess.CompletedProcess:
        return subprocess.run(list(map(str, argv)), cwd=self.first.directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240)

    def start_client(self, name: str, *argv: object) -> None:
        self.processes.start(list(argv), name)

    def fill(self) -> None:
        self.start_engines()
        for engine in self.engines.values():
            engine.call("POST", "/images/create?" + urllib.parse.urlencode({"fromSrc": "-", "repo": "localhost/busybox"}), busybox_layer())
        self.start(is_secure=True)
        serve = "; ".join(f'busybox httpd -p {port} -h "$d"' for port in ("$MEGAM_PORT_HTTP", PUBLISHED, UNDECLARED))
        app = component(f"d=$PWD/pages; {PAGES}; {serve}; exec sleep 9000", "vm3", False, ports={"http": "auto", "open": PUBLISHED})
        box = component(f'd=/tmp/pages; {PAGES}; exec httpd -f -p {INSIDE} -h "$d"', "vm3", True, ports={"http": {"inside": INSIDE}})
        self.launch("shop", {"app": app, "box": box})
        callers = {name: component("exec sleep 9000", name[-3:], name.startswith("container")) for name in self.CALLERS}
        self.launch("ours", callers)
        self.launch("theirs", callers, "--organisation", "other")
        ports = {one["instance"]: one["report"]["ports"]["http"] for one in json.loads(self.megam("show", "shop", "--json"))["instances"]}
        self.ports = {"app": ports["shop.app.0"], "box": ports["shop.box.0"], "published": PUBLISHED, "undeclared": UNDECLARED}
        self.places = {name: f"{self.server.address}:{port}" for name, port in self.ports.items()}

    def network(self) -> dict[str, Any]:
        return json.loads(self.megam_output("network", "--json"))

    def reached(self, caller: str, places: dict[str, str], verb: str = "exec") -> set[str]:
        """Returns the names of the places whose page a component gets. Those that it cannot reach have five seconds."""
        calls = [f"busybox timeout 5 busybox wget -Y off -qO- {place} 2>&1 | sed 's/^/{name} /' &" for name, place in places.items()]
        said = self.megam_output(verb, "-n", caller, "--", "sh", "-c", " ".join(calls) + " wait")
        return {name for name in places if f"\n{name} {MARKER}" in f"\n{said}"}

    def reached_by_each(self, assembly: str, places: dict[str, str]) -> dict[str, set[str]]:
        with ThreadPoolExecutor() as pool:
            return dict(zip(self.CALLERS, pool.map(lambda caller: self.reached(f"{assembly}.{caller}", places), self.CALLERS)))

    def reached_from(self, host: Host) -> set[str]:
        def gets(place: str) -> bool:
            return MARKER in inside(host, "curl", "--noproxy", "*", "-sm", "4", f"http://{place}/", check=False)

        with ThreadPoolExecutor() as pool:
            return {name for name, got in zip(self.places, pool.map(gets, self.places.values())) if got}

    @contextlib.contextmanager
    def capturing(self) -> Iterator[Path]:
        """Writes all that passes the serving node's link into a file."""
        path = self.processes.directory / "capture"
        path.unlink(missing_ok=True)
        dump = ["tcpdump", "-Z", "root", "-i", "eth0", "--immediate-mode", "-U", "-B", "65536", "-w", path]
        process = self.processes.start(["nsenter", f"--target={self.server.holder.pid}", "--net", *dump], "tcpdump")
        wait_until(lambda: path.exists() and path.stat().st_size > 100, "the capture to begin")
        yield path
        process.terminate()
        process.wait(30)
