"""A compose file gets what Docker would give it, whichever engine runs: docs/reference/containers.md#dockers-defaults."""

import io
import json
import platform
import signal
import subprocess
import tarfile
from collections.abc import Iterator
from typing import Any

import pytest
from compose_world import IMAGE, World
from container_harness import busybox_layer, digest
from harness import Processes
from hosts import Host
from launch_harness import Programs
from waiting import wait_until

pytestmark = [
    pytest.mark.needs_root("it makes hosts and runs an engine"), pytest.mark.gulpd_only("it runs no other store"),
    pytest.mark.parametrize("hosts", [2], indirect=True),
]  # fmt: skip

CHECKED = "localhost/checked:1"


@pytest.fixture
def world(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[World]:
    signal.alarm(600)
    world = World(hosts, programs, processes)
    try:
        yield world.start()
    finally:
        world.end()


def service(**keys: Any) -> dict[str, Any]:
    return {"image": IMAGE, "command": ["sleep", "3600"], "stop_signal": "SIGKILL", **keys}


def oci_archive(name: str, **settings: Any) -> bytes:
    """busybox with OCI's media types, as BuildKit publishes an image."""
    files = {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}'}

    def blob(kind: str, content: bytes) -> dict[str, Any]:
        files["blobs/" + digest(content).replace(":", "/")] = content
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(content), "size": len(content)}

    layer = blob("layer.v1.tar", busybox_layer())
    image = {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "os": "linux", "created": "2020-01-01T00:00:00Z",
        "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}, "config": {"Env": ["PATH=/bin"], **settings},
    }  # fmt: skip
    manifest = {"schemaVersion": 2, "config": blob("config.v1+json", json.dumps(image).encode()), "layers": [layer]}
    named = blob("manifest.v1+json", json.dumps(manifest).encode()) | {"annotations": {"org.opencontainers.image.ref.name": name}}
    files["index.json"] = json.dumps({"schemaVersion": 2, "manifests": [named]}).encode()
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for path, content in files.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()


@pytest.mark.long("features")
def test_a_lone_service_has_low_ports_its_name_modes_hooks_and_a_route(world: World) -> None:
    web = service(
        user="app", command=["httpd", "-f", "-p", "80", "-h", "/tmp"], expose=["80"], configs=[{"source": "key", "target": "/key", "mode": "0400"}],
        post_start=[{"command": ["sh", "-c", "echo $$WORD $$(id -u) >index.html"], "user": "root", "working_dir": "/tmp", "environment": {"WORD": "seeded"}}],
        pre_stop=[{"command": ["echo", "the last words"]}],
    )  # fmt: skip
    world.write({"services": {"web": web}, "configs": {"key": {"content": "own"}}})
    world.megam("launch", "./shop", "--wait")
    facts = "wget -qO- http://web/; stat -c '%a %u' /key; cat /key"
    assert world.shell("web", facts).split() == ["seeded", "0", "400", "4711", "own"]
    (engine,) = world.engines.values()
    assert not any(port.get("PublicPort") for found in engine.containers() for port in found["Ports"] or [])

    world.megam("routes", "add", "shop.web", "shop.test", "--tls", "off", "--wait")
    wait_until(lambda: subprocess.run(world.visit(), capture_output=True, text=True).stdout == "seeded 0\n", "the route")
    world.megam("stop", "shop", "--wait")
    assert "the last words" in world.megam("logs", "shop")


@pytest.mark.long("applications")
def test_terminals_ranges_borrowed_volumes_and_an_oci_images_check(world: World) -> None:
    (engine,) = world.engines.values()
    engine.call("POST", "/images/load", oci_archive(CHECKED, Healthcheck={"Test": ["CMD", "ls", "/tmp/well"], "Interval": 10**9, "Retries": 300}))
    services = {
        "web": service(image=CHECKED, ports=["2222:22", "3000"], volumes=["/shared"]),
        "worker": service(image=CHECKED, command=["cat"], stdin_open=True),
        "shell": service(command=["sh", "-c", "test -t 1 && echo on a terminal; exec sh"], tty=True, ports=["8000-8001:80"], scale=2),
        "late": service(depends_on={"web": {"condition": "service_healthy"}}, volumes_from=["web:ro"]),
    }
    world.write({"services": services})
    world.megam("launch", "./shop")
    wait_until(lambda: "/tmp/well" in world.megam("why", "shop", check=False), "the image's check to fail")
    assert "late.0" not in world.places()
    assert world.shell("web", "echo $PORT; echo lent >/shared/file; touch /tmp/well") == "3000"
    world.megam("start", "shop", "--wait")
    assert set(world.places()) == {"web.0", "worker.0", "shell.0", "shell.1", "late.0"}
    assert world.shell("late", "cat /shared/file; ping -c 1 127.0.0.1 >/dev/null && echo answers").split() == ["lent", "answers"]
    assert {8000, 8001} <= {port.get("PublicPort") for found in engine.containers() for port in found["Ports"] or []}
    assert "on a terminal" in world.megam("logs", "shop.shell")
    world.megam("destroy", "shop", "--wait")

    world.write({"services": {"web": service(post_start=[{"command": ["sh", "-c", "exit 7"]}])}})
    failed = world.run("launch", "./shop", "--wait")
    assert failed.returncode == 3 and "post-start command 1 ended with exit code 7" in failed.stdout + failed.stderr
