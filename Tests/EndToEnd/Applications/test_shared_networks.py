"""A service runs in another one's network, or in none: docs/reference/containers.md#a-shared-network."""

import signal
from collections.abc import Iterator
from typing import Any

import pytest
from compose_world import IMAGE, World
from harness import Processes
from hosts import Host
from launch_harness import Programs
from waiting import wait_until

pytestmark = [
    pytest.mark.long("applications"), pytest.mark.needs_root("it makes hosts and runs engines"), pytest.mark.gulpd_only("it runs no other store"),
    pytest.mark.parametrize("hosts", [3], indirect=True),
]  # fmt: skip


@pytest.fixture
def world(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[World]:
    signal.alarm(600)
    world = World(hosts, programs, processes)
    try:
        yield world.start()
    finally:
        world.end()


def server(word: str, port: int, **keys: Any) -> dict[str, Any]:
    script = f"echo {word} >/tmp/index.html; exec httpd -f -h /tmp -p {port}"
    return {"image": IMAGE, "command": ["sh", "-c", script], "stop_signal": "SIGKILL", **keys}


def test_a_sharer_follows_its_owner_through_a_crash_an_update_and_a_move(world: World) -> None:
    services = {
        # It has Compose's default, and is never restarted for an end of its own.
        "app": server("app", 8001, network_mode="service:vpn"),
        "vpn": server("vpn-${RELEASE:-1}", 8000, restart="always", ports=["8080:8001"]),
        "alone": server("alone", 8000, network_mode="none"),
    }
    world.write({"services": services})
    world.megam("launch", "./shop", "--wait")

    def containers(instance: str) -> list[str]:
        everything = [found for engine in world.engines.values() for found in engine.containers()]
        return [found["Id"] for found in everything if found["Labels"].get("io.megam.instance") == f"shop.{instance}"]

    def await_pair(page: str, former: list[str]) -> None:
        def is_joined() -> bool:
            is_new = not set(containers("app.0")) & set(former)
            return is_new and world.shell("app", "wget -qO- 127.0.0.1:8000") == page and world.shell("vpn", "wget -qO- 127.0.0.1:8001") == "app"

        wait_until(is_joined, f"app to run in the network of {page}")
        wait_until(lambda: len(containers("vpn.0")) == 1, "the owner's former container to go")

    await_pair("vpn-1", [])
    node = next(host for host in world.nodes if host.name == world.places()["vpn.0"])
    assert world.outside.run("curl", "-sS", "--noproxy", "*", f"http://{node.address}:8080/").stdout == "app\n"
    assert world.shell("alone", "ls /sys/class/net") == "lo"
    assert world.run("run", "shop.app", "-n", "--", "wget", "-qO-", "127.0.0.1:8000").stdout == "vpn-1\n"
    world.shell("vpn", "echo nameserver 127.0.0.53 >/etc/resolv.conf")
    assert world.shell("app", "cat /etc/resolv.conf") == "nameserver 127.0.0.53"

    former = containers("app.0")
    world.engines[node.name].call("POST", f"/containers/{containers('vpn.0')[0]}/kill?signal=9")
    await_pair("vpn-1", former)

    former = containers("app.0")
    world.megam("update", "shop", "--input", "RELEASE=2", "--wait")
    await_pair("vpn-2", former)

    former = containers("app.0")
    assert "share its network" in world.megam("move", "shop.app.0", "--wait")
    await_pair("vpn-2", former)
    assert world.places()["vpn.0"] != node.name

    world.megam("destroy", "shop", "--wait")
    wait_until(lambda: not any(engine.containers() for engine in world.engines.values()), "all containers to go")
