"""An update replaces a container in place, on both versions of podman: the engine's work in the gap, and the visitors meanwhile."""

import contextlib
import io
import re
import select
import socket
import tarfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

import pytest
from base_images import BOX
from container_harness import busybox_layer
from engines import Engine
from megam_side import MegamSide
from network_fleet import component
from network_probe import network_of
from oracle import PODMAN_VERSIONS, Oracle, start_cluster
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.long("oracle")

PORT = 8080
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nTUlJQg==\n-----END CERTIFICATE-----\n"
DEBIANS_BUNDLE, SUSES_BUNDLE = "etc/ssl/certs/ca-certificates.crt", "var/lib/ca-certificates/ca-bundle.pem"


@pytest.fixture(scope="module", params=PODMAN_VERSIONS, ids=lambda version: f"podman{version}")
def cluster(request: pytest.FixtureRequest, directory: Path, oracle: Oracle) -> Iterator[MegamSide]:
    """Its engines log each call."""
    usual = Engine.commands
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Engine, "commands", lambda *arguments: [[*command, "--log-level=info"] for command in usual(*arguments)])
        with start_cluster(directory / f"calls-{request.param}", request.param, oracle.images) as started:
            yield started


def release(cluster: MegamSide, verb: str, name: str, number: int, **fields: Any) -> None:
    """Launches or updates a web server on the first node."""
    script = f"echo {number} >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"
    web = component(script, "vm1", True, image=BOX, update={"stable-for": "0s"}) | fields
    cluster.fleet.megam(verb, cluster.fleet.write(name, {"web": web}), "--wait")


def calls(cluster: MegamSide) -> list[str]:
    """The last part of the path of each call that the engines have answered, the oldest first."""
    log = (cluster.fleet.processes.directory / "engine.log").read_text()
    return re.findall(r'"[A-Z]+ /\S*/(\w+)(?:\?\S*)? HTTP/1.1" \d', log)


def test_no_visitor_is_left_waiting(cluster: MegamSide) -> None:
    """podman 5 listens on the port for a few milliseconds before it forwards it, and never reads those connections."""
    ports = {"http": {"port": PORT, "inside": 8000}}
    release(cluster, "launch", "shop", 0, ports=ports)
    waiting: list[socket.socket] = []

    def visit() -> None:
        visitor = stack.enter_context(socket.socket())
        visitor.settimeout(0.01)
        try:
            visitor.connect((cluster.nodes[0].address, PORT))
            visitor.sendall(b"GET / HTTP/1.0\r\n\r\n")
        except OSError:
            visitor.close()
        else:
            waiting.append(visitor)

    def unanswered() -> int:
        for visitor in select.select(waiting, [], [], 0)[0]:
            waiting.remove(visitor)
            visitor.close()
        return len(waiting)

    with contextlib.ExitStack() as stack, ThreadPoolExecutor(1) as pool:
        update = pool.submit(release, cluster, "update", "shop", 1, ports=ports)
        with network_of(cluster.outsider.holder.pid):
            while not wait([update], timeout=0.002).done:
                visit()
                unanswered()
        update.result()
        wait_until(lambda: no_complaint(unanswered()), "each visitor to be answered or reset")


@pytest.mark.parametrize(
    ("name", "bundle", "link", "archives"),
    [("none", None, None, 0), ("last", SUSES_BUNDLE, None, 0), ("linked", "etc/own.pem", DEBIANS_BUNDLE, 1)],
)
def test_only_a_linked_bundle_of_roots_needs_an_archive(
    cluster: MegamSide, name: str, bundle: str | None, link: str | None, archives: int
) -> None:
    """An archive takes podman longer than a container's creation, and the service is down meanwhile."""
    layer = io.BytesIO(busybox_layer())
    with tarfile.open(fileobj=layer, mode="a") as files:
        if bundle:
            entry = tarfile.TarInfo(bundle)
            entry.size = len(CERTIFICATE)
            files.addfile(entry, io.BytesIO(CERTIFICATE.encode()))
        if link:
            entry = tarfile.TarInfo(link)
            entry.type, entry.linkname = tarfile.SYMTYPE, f"/{bundle}"
            files.addfile(entry)
    cluster.engines[0].call("POST", f"/images/create?fromSrc=-&repo=localhost/{name}", layer.getvalue())
    fields = {"image": f"localhost/{name}", "user": "4711:4712", "volumes": {"data": "/data"}, "env": {"PATH": "/bin"}}
    release(cluster, "launch", name, 0, **fields)
    before = len(calls(cluster))
    release(cluster, "update", name, 1, **fields)
    during = calls(cluster)[before:]
    assert [during.count(call) for call in ("create", "start", "archive")] == [1, 1, archives], during
    roots = cluster.fleet.megam("exec", "-n", f"{name}.web", "--", "sh", "-c", "touch /data/mine && cat $SSL_CERT_FILE")
    assert (CERTIFICATE in roots) == bool(bundle)
