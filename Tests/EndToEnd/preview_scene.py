"""A secure cluster that can make previews: the scene of drills, whose voter also builds, runs containers, and has a door and a gateway.

The forges and the stand-in for the internet are on the host that is no node. No host has a way out of the test's namespaces.
"""

import contextlib
import json
import shlex
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from builder_image import builder_archive
from container_harness import Registry
from git_scene import GitUser
from harness import Processes
from hosts import Host, ip
from launch_harness import Programs
from namespace_sockets import forwarding
from network_fleet import inside
from platform_harness import Gateway
from trial_scene import DRILL_SECONDS, INFIX, DrillScene, running_drill_scene
from waiting import Complaint, wait_until

DOMAIN = "example.test"
# A preview with the internet reaches no private address, so the stand-in has one that is kept for documentation.
INTERNET = "203.0.113.10"
REGISTRY = f"{INTERNET}:5000"
PORT = 8000


class VotersGateway(Gateway):
    """It runs on the voter's host. Its URL holds for the test too while that port is forwarded."""

    def __init__(self, scene: DrillScene) -> None:
        super().__init__(scene.processes, scene.url, str(scene.processes.directory / "gateway.db"))
        self.scene = scene

    def argv(self) -> list[Any]:
        return self.scene.as_root("env", f"GULP_CREDENTIALS={self.scene.environment['GULP_CREDENTIALS']}", *super().argv())


class PreviewScene(GitUser, DrillScene):  # type: ignore[misc]
    """`megam` goes through the gateway, and `ask_megam` to the store. Once the scene runs, `nodes` has the voter too."""

    base_image = "localhost/busybox"
    #: Its page says `outside`.
    internet_url = f"http://{INTERNET}/page"
    deploy_seconds = DRILL_SECONDS

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes) -> None:
        super().__init__(hosts, programs, processes)
        self.cleanup, self.forge_host = contextlib.ExitStack(), self.outsider
        self.builder = builder_archive()

    def labels(self, host: Host) -> str:
        return super().labels(host) + (",door=true" if host is self.first else "")

    def flags(self, host: Host) -> list:
        return super().flags(host) + ([f"--agent-builder-image={self.builder}"] if host is self.first else [])

    def start_engines(self) -> None:
        super().start_engines()
        self.start_container_engine(self.first, registries=(REGISTRY,))

    def megam_output(self, *arguments: str, check: bool = True) -> str:
        return DrillScene.megam(self, *arguments, check=check)

    def fill(self) -> None:
        self._start_internet([self.first, *self.nodes])
        super().fill()
        self.nodes.insert(0, self.first)
        for permission in ("container-engine", "preview-builds"):
            self.ask_megam("organisations", "grant", "default", permission)
        self.ask_megam("domain", "set", DOMAIN)
        self.gateway = VotersGateway(self)
        self.cleanup.enter_context(forwarding(self.gateway.port, self.first))
        self.gateway.start().wait_parts(store="ok")
        self.admin = self.gateway.client()

    def _start_internet(self, nodes: list[Host]) -> None:
        ip(self.outsider.holder, f"address add {INTERNET} dev lo")
        for host in nodes:
            ip(host.holder, f"route add {INTERNET} via {self.outsider.address}")
        server = [sys.executable, Path(__file__).with_name("stand_in_server.py"), INTERNET, "outside", INTERNET]
        self.processes.start(["nsenter", f"--target={self.outsider.holder.pid}", "--net", *server], "internet")
        call = ["curl", "--noproxy", "*", "-sm", "10", self.internet_url]
        wait_until(lambda: inside(self.first, *call, check=False) == "outside", "the stand-in for the internet")

    def serve_private_image(self, name: str) -> str:
        """Starts a registry in the internet that asks for `LOGIN`, and returns the name of its one image."""
        registry, settings = Registry(self.processes), self.processes.directory / "registry.json"
        registry.push(name)
        settings.write_text(json.dumps(registry.private_settings | {"http": {"addr": REGISTRY}}))
        self.processes.start(["nsenter", f"--target={self.outsider.holder.pid}", "--net", "docker-registry", "serve", settings], "registry")
        call = ["curl", "--noproxy", "*", "-sm", "10", f"http://{REGISTRY}/v2/"]
        wait_until(lambda: "UNAUTHORIZED" in inside(self.first, *call, check=False), "the registry")
        return f"{REGISTRY}/{name}"

    def end(self) -> None:
        with self.cleanup:
            super().end()

    def compose(self, word: str, build: bool = False, **web: Any) -> dict[str, str]:
        """The files of a project whose service `web` serves the word by a route without a host.

        `web` has further fields of the service. Its `x-megam` adds to the usual ones, and its named volumes are declared.
        """
        serve = f"exec httpd -f -p {PORT} -h /www"
        if build:
            service: dict[str, Any] = {"build": "."}
            files = {"Dockerfile": f"FROM {self.base_image}\nCOPY index.html /www/\n", "index.html": word}
        else:
            service, files = {"image": self.base_image, "pull_policy": "never"}, {}
            serve = f"mkdir -p /www; printf %s {shlex.quote(word).replace('$', '$$')} >/www/index.html; {serve}"
        ours = {"routes": ["auto"], "ready-after": "100ms", "update": {"stable-for": "0s", "linger": "0s"}} | web.pop("x-megam", {})
        service |= {"command": ["/bin/sh", "-c", serve], "ports": [str(PORT)], "stop_signal": "SIGKILL", "x-megam": ours} | web
        named = [mount.split(":")[0] for mount in service.get("volumes", []) if isinstance(mount, str) and mount[0] not in "./"]
        volumes: dict[str, Any] = {"volumes": {name: {} for name in named}} if named else {}
        return files | {"compose.yaml": json.dumps({"services": {"web": service}, **volumes})}

    def write_folder(self, files: Mapping[str, str]) -> Path:
        """Returns a new folder with these files."""
        folder = Path(tempfile.mkdtemp(prefix="project-", dir=self.processes.directory)) / "shop"
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        return folder

    def visit(self, url: str, login: tuple[str, str] | None = None) -> tuple[int, str]:
        """Calls the door from outside, and returns the status and the body; 0 and the error without an answer."""
        host = str(urllib.parse.urlsplit(url).hostname)
        curl = ["curl", "--noproxy", "*", "-sSkm", "30", "--resolve", f"{host}:443:{self.first.address}", "-w", "%{http_code}"]
        argv = ["nsenter", f"--target={self.outsider.holder.pid}", "--net", *curl, *(["--user", ":".join(login)] if login else []), url]

        def answer() -> tuple[int, str] | Complaint:
            done = subprocess.run(argv, capture_output=True, text=True, timeout=60)
            if not done.returncode:
                return int(done.stdout[-3:]), done.stdout[:-3]
            # The door takes no connection for a new host until that has its certificate.
            is_routed = f'"{host}"' in self.control("get", "--prefix", "--unseal", "/megam/routes/")
            return Complaint(done.stderr) if is_routed else (0, done.stderr)

        return wait_until(answer, f"the door to take a connection for {host}")

    def previews(self, name: str) -> list[dict[str, Any]]:
        return list(self.admin.ok("GET", f"/v2/assemblies/{name}/previews")["previews"])

    def wait_preview(self, name: str, key: str, state: str = "running") -> dict[str, Any]:
        def reached() -> dict[str, Any] | Complaint:
            found = [each for each in self.previews(name) if each["key"] == key]
            return found[0] if found and found[0]["state"] == state else Complaint(found)

        return wait_until(reached, f"the preview {key} of {name} to be {state}", seconds=self.deploy_seconds)

    def shell(self, instance: str, script: str) -> str:
        """Runs a script in a component such as `shop.web`, with its variables. The script may fail, but must have run."""
        return self.ask_megam("exec", "-n", instance, "--", "sh", "-c", f"({script}\n) 2>&1; true").out.strip()

    def remains(self) -> list[str]:
        """Also the copies' deployments, claims and routes."""
        keys = [key for prefix in ("deployment", "hosts/claims/", "routes/") for key in self.keys(f"/megam/{prefix}")]
        return super().remains() + [key for key in keys if INFIX in key]


@contextlib.contextmanager
def running_preview_scene(programs: Programs, processes: Processes) -> Iterator[PreviewScene]:
    with running_drill_scene(programs, processes, PreviewScene) as scene:
        assert isinstance(scene, PreviewScene)
        yield scene
