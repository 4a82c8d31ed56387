"""Compose files mean on a cluster what they mean to Compose: their folders, shared volumes, options, names and images."""

import re
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from compose_world import IMAGE, World, as_root
from doors import no_request_fails
from harness import Processes
from hosts import Host
from launch_harness import Programs
from waiting import Complaint, wait_until

pytestmark = [
    pytest.mark.long("launches"), pytest.mark.needs_root("it makes hosts and runs engines"), pytest.mark.gulpd_only("it runs no other store"),
    pytest.mark.parametrize("hosts", [3], indirect=True),
]  # fmt: skip


@pytest.fixture
def world(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[World]:
    signal.alarm(900)
    world = World(hosts, programs, processes)
    try:
        yield world.start()
    finally:
        world.end()


def service(**keys: Any) -> dict[str, Any]:
    return {"image": IMAGE, "command": ["sleep", "3600"], "stop_signal": "SIGKILL", **keys}


def test_services_share_a_folder_through_updates_a_move_a_restore_and_a_new_name(world: World) -> None:
    first, second = (host.name for host in world.nodes)
    backup = {"schedule": "30 2 * * *", "to": f"node:{first}", "password": {"secret": "word"}}
    web = service(
        command=["httpd", "-f", "-h", "/www", "-p", "${LISTEN:-8000}"], ports=["8080:8000"], volumes=["./data:/www"],
        environment={"RELEASE": "${RELEASE:-1}"}, deploy={"update_config": {"order": "start-first"}},
    )  # fmt: skip
    web["x-megam"] = {"routes": [{"host": "shop.test", "tls": "off"}], "update": {"healthy-within": "${WITHIN:-3m}"}, "backup": backup}
    worker = service(user="app", volumes=["./data/uploads:/uploads", "./data:/all:ro", "notes:/notes", "notes:/again:ro"])
    compose = {"services": {"web": web, "worker": worker}, "volumes": {"notes": None}}
    slow = "#!/bin/sh\ntouch /www/begun; sleep 8; printf 'Content-Type: text/plain\\n\\nfinished'\n"
    world.write(compose, **{"data/index.html": "from the folder", "data/cgi-bin/slow": slow})
    (world.folder / "data/cgi-bin/slow").chmod(0o755)
    (world.outside.directory / "word").write_text("long-enough")
    world.megam("secrets", "set", "shop", "word", "--file", "word")
    assert "becomes the volume dir-data" in world.megam("plan", "./shop")
    world.megam("launch", "./shop", "--wait")
    assert world.places() == {"web.0": second, "worker.0": second}

    def page(path: str = "/") -> str:
        return subprocess.run(world.visit(path), capture_output=True, text=True).stdout

    wait_until(lambda: page() == "from the folder", "the route")
    assert world.shell("worker", "printf saved >/uploads/a; printf own >/notes/n; cat /again/n") == "own"
    assert page("/uploads/a") == "saved" and "Read-only" in world.shell("worker", "touch /all/b")

    (world.folder / "data/index.html").write_text("edited")
    with no_request_fails(world.load()):
        failed = world.run("update", "./shop", "--input", "LISTEN=8001", "--input", "WITHIN=20s", "--wait")
        assert failed.returncode != 0 and "does not listen" in failed.stderr and "has changed, but fills only a new volume" in failed.stderr
        wait_until(lambda: "web.1" not in world.places(), "the failed stand-in to go")
        update = subprocess.Popen([*as_root(world.outside), world.programs.megam, "--endpoints", world.url, "update", "shop", "--input", "RELEASE=2", "--wait"])
        # Some of these are under way when their run is withdrawn, and outlast its lingering.
        requests = []
        while update.poll() is None:
            requests.append(subprocess.Popen(world.visit("/cgi-bin/slow"), stdout=subprocess.PIPE, text=True))
            with pytest.raises(subprocess.TimeoutExpired):
                requests[-1].wait(2)
        assert update.returncode == 0 and {request.communicate()[0] for request in requests} == {"finished"}
    assert world.shell("web", "echo $RELEASE") == "2" and page() == "from the folder" and set(world.places()) == {"web.0", "worker.0"}

    assert "run megam backups run shop.web.0" in world.run("backups", "run", "shop.worker.0").stderr
    world.megam("backups", "run", "shop.web.0", "--wait")
    world.shell("worker", "printf later >/uploads/a")
    assert "go with it: shop.web.0" in world.megam("move", "shop.worker.0", "--with-data", "--wait")
    wait_until(lambda: world.places() == {"web.0": first, "worker.0": first} and page("/uploads/a") == "later", "both on the other node")
    world.megam("backups", "restore", "shop.worker.0", "--wait")
    wait_until(lambda: page("/uploads/a") == "saved", "the restored file")
    assert world.shell("worker", "cat /uploads/a /notes/n") == "savedown"

    compose["services"] = {"site": web, "helper": worker}
    world.write(compose)
    renamed = world.run("update", "./shop", "--wait")
    assert renamed.returncode == 0 and "stays, unused" not in renamed.stderr
    wait_until(lambda: re.search(r"(?m)^ +backup +\d", world.megam("backups", "list", "shop")), "the backups under the new name")
    assert world.shell("helper", "cat /uploads/a /notes/n") == "savedown" and set(world.places()) == {"site.0", "helper.0"}
    assert world.run("volumes", "rm", "shop.worker.0:notes", "--yes").returncode != 0
    world.megam("destroy", "shop", "--wait")
    world.write({"services": {"reader": service(volumes=["notes:/notes"])}, "volumes": {"notes": None}})
    world.megam("launch", "./shop", "--wait")
    assert world.shell("reader", "cat /notes/n") == "own"


def test_options_names_and_the_images_own_declarations_reach_the_container(world: World) -> None:
    recipe = f"FROM {IMAGE}\nRUN mkdir /state && echo first >/state/seed\nENV PORT=7000\nVOLUME /state\nHEALTHCHECK --interval=1s CMD test -e /tmp/well\n"
    kept = world.nodes[0].directory / "kept"
    strict = service(
        hostname="postbox", read_only=True, tmpfs=["/run/own:size=1m"], ulimits={"nofile": {"soft": 500, "hard": 600}, "nproc": 900}, cap_drop=["ALL"],
        cap_add=["CHOWN"], security_opt=["no-new-privileges:true"], extra_hosts=["files:10.9.8.7"], group_add=[4242],
        sysctls={"net.ipv4.tcp_keepalive_time": 123}, ports=["7000-7099:7000-7099/udp"], networks=["back"],
        volumes=["/etc/localtime:/etc/localtime:ro", f"{kept}:/kept"], depends_on={"app": {"condition": "service_healthy"}},
    )  # fmt: skip
    app = {"build": ".", "command": ["sleep", "3600"], "stop_signal": "SIGKILL", "ports": ["8000"], "networks": ["back"], "restart": "always"}
    compose = {"services": {"app": app, "strict": strict}, "networks": {"back": {"internal": True}}}
    world.write(compose, Dockerfile=recipe, **{"compose.override.yaml": "services: {strict: {environment: [MODE=merged]}}"})
    assert "needs the permission privileged" in world.megam("check", "./shop")
    world.megam("launch", "./shop")
    wait_until(lambda: "the command ended with exit code 1" in world.megam("events", "shop"), "the image's check to fail")
    assert set(world.places()) == {"app.0"}
    assert world.shell("app", "touch /tmp/well; echo second >>/state/seed; echo $PORT $(hostname)") == "7000 app-0"
    world.megam("start", "shop", "--wait")
    assert world.shell("strict", "echo $MODE") == "merged"

    facts = "hostname; awk '/open files/ {print $4}' /proc/1/limits; id -G; cat /proc/sys/net/ipv4/tcp_keepalive_time; awk '/CapBnd|NoNewPrivs/ {print $2}' /proc/1/status"
    assert world.shell("strict", facts).split() == ["postbox", "500", "0", "4242", "123", "0000000000000001", "1"]
    assert "Read-only" in world.shell("strict", "touch /own") and world.shell("strict", "touch /run/own/a /kept/a; grep files /etc/hosts").startswith("10.9.8.7")
    assert (kept / "a").exists() and not world.shell("strict", "hostname -i").startswith("242.")
    assert "242." in world.shell("strict", "nslookup -type=a app 127.0.0.11")

    home = world.places()["app.0"]
    world.megam("restart", "shop.app")
    wait_until(lambda: world.shell("app", "test -e /tmp/well || cat /state/seed") == "first\nsecond", "a new run with the old data")
    assert world.places()["app.0"] == home


def test_a_service_that_binds_another_learns_each_replica(world: World) -> None:
    peer = service(command=["sh", "-c", "mkdir /tmp/www; hostname >/tmp/www/index.html; exec httpd -f -h /tmp/www -p 7000"], ports=["7000"], scale=3)
    binds = {"x-megam": {"binds": ["peer"]}}
    world.write({"services": {"peer": peer, "restarted": service(restart="always", **binds), "kept": service(**binds)}})
    world.megam("launch", "./shop", "--wait")

    def reaches(finder: str, addresses: str, count: int) -> bool | Complaint:
        answers = world.shell(finder, f"for address in $(echo {addresses} | tr , ' '); do timeout 10 wget -qO- $address; done")
        return answers.split() == [f"peer-{index}" for index in range(count)] or Complaint(answers)

    def await_replicas(count: int) -> None:
        wait_until(lambda: reaches("restarted", "$PEER_ADDRESSES", count), f"the variable to lead to {count} replicas")
        # A service without `restart` keeps its first variables, so it reads the file.
        from_file = "$(sed -n s/^PEER_ADDRESSES=//p $MEGAM_BINDINGS)"
        wait_until(lambda: reaches("kept", from_file, count), f"the file to lead to {count} replicas")

    await_replicas(3)
    assert {node for instance, node in world.places().items() if instance.startswith("peer.")} == {host.name for host in world.nodes}
    world.megam("scale", "shop", "peer=2", "--wait")
    await_replicas(2)
