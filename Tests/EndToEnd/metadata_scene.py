"""A secure cluster whose voter builds, on three hosts of the test's own: the nodes', a stand-in for a metadata service, and the internet."""

import contextlib
import json
import shutil
import subprocess
import sys
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import Processes
from hosts import HostsImpossible, make_hosts
from launch_harness import Programs
from secure_scene import Scene
from waiting import wait_until

CLOSED, OPEN, STUB = "10.77.0.2", "10.77.0.3", "127.0.0.53"
REGISTRY = "127.0.0.1:5000"
BASE = "FROM localhost/busybox\n"
# The files of systemd-resolved: programs of the node ask its stub on loopback, which a bridge does not reach.
RESOLVED = f"""rm -f /etc/resolv.conf; echo nameserver {STUB} >/etc/resolv.conf
    mkdir -p /run/systemd/resolve; echo nameserver {OPEN} >/run/systemd/resolve/resolv.conf"""
# The ways in which a Dockerfile can name the closed address.
WAYS = {
    "run": f"{BASE}RUN wget -qO- http://{CLOSED}/page",
    "add": f"{BASE}ADD http://{CLOSED}/page /",
    "argument": f"{BASE}ARG URL=http://{CLOSED}/page\nADD $URL /",
    "name": f"{BASE}ADD http://target.test/page /",
    "redirect": f"{BASE}ADD http://{OPEN}/moved /",
    "git": f"{BASE}ADD http://{CLOSED}/project.git /project",
    "onbuild": f"FROM localhost/busybox AS base\nONBUILD ADD http://{CLOSED}/page /\nFROM base",
    "from": f"FROM {CLOSED}/base",
    "from-redirect": f"FROM {OPEN}/moved",
    "copy-from": f"{BASE}COPY --from={CLOSED}/base /page /",
}


def wait_for_page(scene: Scene, address: str, text: str) -> None:
    wait_until(lambda: scene.run("curl", "-s", f"http://{address}/page", check=False) == text, text)


@contextlib.contextmanager
def running_scene(programs: Programs, processes: Processes, *flags: str) -> Iterator[Scene]:
    """Its voter has the engine, and these further flags."""
    require_containers()
    try:
        host, metadata, internet = hosts = make_hosts(processes, 3)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    engine = ContainerEngine(processes, [CLOSED, OPEN, REGISTRY], host_pid=host.holder.pid)
    scene = Scene(programs, processes, host, metadata, engine)
    scene.engines, scene.more_flags = {"voter": engine.address}, list(flags)
    try:
        for where, address, text in (metadata, CLOSED, "stand-in"), (internet, OPEN, "public"), (host, STUB, "stub"):
            server = [sys.executable, Path(__file__).with_name("stand_in_server.py"), address, text, CLOSED]
            processes.start(["nsenter", f"--target={where.holder.pid}", "--net", *server], text)
            wait_for_page(scene, address, text)
        subprocess.run(["nsenter", f"--target={engine.holder.pid}", "--mount", "sh", "-ec", RESOLVED], check=True)
        engine.start().call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
        scene.start()
        yield scene
    finally:
        for machine in scene.machines.values():
            machine.kill()
        engine.end()
        for each in hosts:
            each.end()
        shutil.rmtree(scene.open_folder)


def watch_stand_in(scene: Scene) -> Callable[[], str]:
    """Returns a function that gives what the stand-in has logged since now."""
    log = scene.processes.directory / "stand-in.log"
    start = len(log.read_text())
    return lambda: log.read_text()[start:]


def write(scene: Scene, name: str, **fields: object) -> Path:
    """Writes an assembly of one component into a folder of its own."""
    path = scene.processes.directory / name / "assembly.yaml"
    path.parent.mkdir(exist_ok=True)
    path.write_text(json.dumps({"name": name, "components": {"main": {"requirements": {"zone": "voter"}, **fields}}}))
    return path


def build(scene: Scene, dockerfile: str, last: str = "COPY missing /") -> str:
    """Returns the log of a build. Its last step fails, so nothing is launched. BuildKit would notice a missing file before any step."""
    path = write(scene, "trial", build=".")
    path.with_name("Dockerfile").write_text(f"{dockerfile}\n{last}\n# {uuid.uuid4()}\n")
    return scene.megam("launch", path, check=False)
