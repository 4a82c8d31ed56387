"""A compose file goes from its folder to an HTTPS address on three hosts, and loses no request while it changes.

Each host has a member of the store, an agent that is root, and a container engine. The first two are doors. A fourth host stands for
the internet, with the ACME service, the developer and the visitors.
"""

import json
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from acme_service import Pebble
from compose_world import as_root
from container_harness import ContainerEngine, require_containers
from debian_images import postgres_image, python_image, redis_image
from doors import no_request_fails, wrk
from harness import Processes
from hosts import Host
from launch_harness import Programs, agent_flags
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.long("applications"), pytest.mark.needs_root("it makes hosts and runs engines"), pytest.mark.gulpd_only("it runs no other store")]


class World:
    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes) -> None:
        *self.nodes, self.outside = hosts
        self.doors, self.programs, self.processes = self.nodes[:2], programs, processes
        self.endpoints = ",".join(f"http://{host.address}:2379" for host in self.nodes)
        self.folder = self.outside.directory / "shop"
        self.engines: dict[str, ContainerEngine] = {}
        self.members: list[subprocess.Popen] = []

    def start(self) -> None:
        images = [python_image(), redis_image(), postgres_image()]
        for host in self.nodes:
            own = SimpleNamespace(directory=host.directory, start=self.processes.start)
            self.engines[host.name] = ContainerEngine(own, host_pid=host.holder.pid).start()
            for image in images:
                self.engines[host.name].call("POST", "/images/load", image)
        self.members = [self.processes.start([*as_root(host), *self.gulpd(host)], host.name) for host in self.nodes]
        self.nodes[2].start("megamd", self.programs.megamd, "--endpoints", self.endpoints, "--stable-for", "1s")
        wait_until(lambda: self.megam("nodes", check=False).count(" up ") == 3, "the nodes")

    def gulpd(self, host: Host) -> list[Any]:
        client, peer = f"http://{host.address}:2379", f"http://{host.address}:2380"
        return [
            self.programs.gulpd, "--name", host.name, "--data-dir", host.directory / "data", "--election-timeout", "5000",
            "--initial-cluster", ",".join(f"{each.name}=http://{each.address}:2380" for each in self.nodes),
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            *agent_flags(self.programs.guard, 60), "--agent-listen-address", f"{host.address}:2390",
            "--agent-container-engine", self.engines[host.name].address, *(["--agent-labels", "door=true"] if host in self.doors else []),
        ]  # fmt: skip

    def megam(self, *arguments: Any, check: bool = True) -> str:
        done = self.outside.run(self.programs.megam, "--endpoints", self.endpoints, *arguments, deadline=600)
        assert done.returncode == 0 or not check, done.stdout + done.stderr + self.megam("why", "shop", check=False)
        return done.stdout

    def visit(self, door: Host, *arguments: str, url: str = "https://shop.test/") -> dict[str, Any]:
        """Returns the page, or curl's error. curl trusts only pebble's root."""
        names = ["--resolve", f"shop.test:80:{door.address}", "--resolve", f"shop.test:443:{door.address}"]
        done = self.outside.run("curl", "-sSfL", "--noproxy", "*", "--cacert", "pebble-root.crt", *names, *arguments, url)
        return json.loads(done.stdout) if done.returncode == 0 else {"error": done.stderr}

    def load(self, door: Host, *headers: str) -> list[str]:
        """wrk takes the server's name for TLS from its URL, so it gets a file of hosts."""
        names = self.processes.directory / f"hosts-{door.name}"
        names.write_text(f"{door.address} shop.test\n")
        enclosure = ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', str(names)]
        return [*as_root(self.outside), *enclosure, *wrk("https://shop.test/", *headers)]

    def containers(self, *components: str) -> dict[str, str]:
        """Returns the host of each running container of these components, by its id."""
        return {
            found["Id"]: name
            for name, engine in self.engines.items()
            for found in engine.containers()
            if found["State"] == "running" and found["Labels"].get("io.megam.instance", "..").split(".")[1] in components
        }

    def certificate(self) -> dict[str, Any]:
        return json.loads(self.megam("certificates", "--json"))[0]["certificate"]


@pytest.fixture
def world(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[World]:
    require_containers()
    world = World(hosts, programs, processes)
    yield world
    for member in world.members:
        member.kill()
    for engine in world.engines.values():
        engine.end()


@pytest.mark.parametrize("hosts", [4], indirect=True)
def test_a_compose_file_answers_by_https_through_ten_updates_a_rollback_and_a_drain(world: World, processes: Processes) -> None:
    signal.alarm(1_800)
    world.start()
    pebble = Pebble(processes, (world.doors[0].address, 80), world.outside.address, as_root(world.outside))
    (world.outside.directory / "pebble-root.crt").write_text(pebble.root)
    (world.outside.directory / "pebble-own.crt").write_text(pebble.own.ca.read_text())
    world.megam("certificates", "acme", "set", pebble.url, "--trust", "pebble-own.crt", "--agree")

    shutil.copytree(Path(__file__).parents[1] / "compose_shop", world.folder)
    for name, text in {".env": "DB_PASSWORD=open-sesame\n", ".dockerignore": ".env\n", "edition": "0"}.items():
        (world.folder / name).write_text(text)
    assert "address   https://shop.test\n" in world.megam("launch", "./shop", "--wait")

    def expect(version: str, orders: list[str]) -> None:
        def complaint() -> Any:
            pages = [world.visit(door) for door in world.doors * 2]
            return [page for page in pages if (page.get("version"), page.get("orders")) != (version, orders)]

        wait_until(lambda: no_complaint(complaint()), f"version {version} with the orders {orders}")

    expect("0 first", [])
    assert world.visit(world.doors[1], url="http://shop.test/")["version"] == "0 first"
    assert len(set(world.containers("web", "worker", "redis", "db").values())) == 3
    stateful, first_certificate = world.containers("redis", "db"), world.certificate()

    with no_request_fails(world.load(world.doors[0]), world.load(world.doors[1], "Connection: close")):
        # Every third update builds another image, and the others change a variable.
        versions, orders = [], []
        for number in range(1, 11):
            if number % 3 == 1:
                (world.folder / "edition").write_text(str(number))
            world.megam("update", "./shop", "--input", f"BANNER=b{number}", "--wait")
            versions.append(f"{(world.folder / 'edition').read_text()} b{number}")
            orders.append(f"order-{number:02}")
            assert "waiting" in world.visit(world.doors[number % 2], "-X", "POST", url=f"https://shop.test/{orders[-1]}")
            expect(versions[-1], orders)
            print(f"update {number} serves", flush=True)
        world.megam("certificates", "renew", "shop.test")
        world.megam("rollback", "shop", "--wait")
        expect(versions[-2], orders)
        drained = min(world.containers("web").values())
        world.megam("drain", drained, "--wait")
        wait_until(lambda: drained not in world.containers("web", "worker").values(), "the drained node's containers to end")
        expect(versions[-2], orders)
        wait_until(lambda: world.certificate()["id"] != first_certificate["id"], "the renewed certificate")
    assert world.containers("redis", "db") == stateful and world.certificate()["source"] == "acme"
    # An instance with a volume has stayed on the drained node, which `why` would report.
    world.megam("drain", drained, "--cancel")
    assert json.loads(world.megam("why", "shop", "--json"))["findings"] == []
