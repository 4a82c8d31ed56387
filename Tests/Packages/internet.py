"""The internet as a test's machines see it: a Debian mirror, a stand-in for Docker Hub, and an ACME service with its DNS.

All of it listens on the loopback interface of the test's own network namespace.
"""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import debian_images
import guestbook_images
from acme_service import Pebble
from certificates import Authority
from container_harness import Registry
from harness import Processes

ADDRESS = "192.0.2.10"
HUB = "registry-1.docker.io"
NOT_SLIM = ("usr/share/doc", "usr/share/man", "usr/share/info", "usr/share/locale")


class Internet:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        # For the cloud's setting `files`.
        self.machine_files = folder / "machine-files"
        self.machine_files.mkdir(parents=True)
        self.processes = Processes(folder)

    @contextmanager
    def running(self, mirrors: dict[str, Path]) -> Iterator["Internet"]:
        """`mirrors` has a folder of packages for each bare image."""
        try:
            self.start(mirrors)
            yield self
        finally:
            self.processes.end_all()
            print(self.processes.tails(10))
            shutil.rmtree(self.folder)

    def start(self, mirrors: dict[str, Path]) -> None:
        subprocess.run(["ip", "address", "add", ADDRESS, "dev", "lo"], check=True)
        self.serve_packages(mirrors)
        self.serve_images()
        # No name leads to a door yet.
        self.acme = Pebble(self.processes, ("127.0.0.1", 80), ADDRESS, dns=f"{ADDRESS}:53")
        self.give_machines("etc/resolv.conf", f"nameserver {ADDRESS}\n")

    def give_machines(self, path: str, text: str) -> None:
        (self.machine_files / path).parent.mkdir(parents=True, exist_ok=True)
        (self.machine_files / path).write_text(text)

    def serve_packages(self, mirrors: dict[str, Path]) -> None:
        site = self.folder / "site"
        site.mkdir()
        for image, mirror in mirrors.items():
            (site / image).symlink_to(mirror)
        guestbook_images.write_packages(site)
        self.processes.start([sys.executable, "-m", "http.server", "--bind", ADDRESS, "--directory", site, "80"], "mirror")

    def lead_to_mirror(self, image: str) -> None:
        """Applies to the machines that are made from now on."""
        self.give_machines("etc/apt/sources.list", f"deb [trusted=yes] http://{ADDRESS}/{image} ./\n")

    def serve_debian(self, root: Path, mirror: str) -> None:
        """Serves a folder as the image debian:13-slim, which installs from one of the mirrors."""
        sources = self.folder / "slim/etc/apt/sources.list"
        sources.parent.mkdir(parents=True)
        sources.write_text(f"deb [trusted=yes] http://{ADDRESS}/{mirror} ./\n")
        (sources.parents[1] / "dpkg/dpkg.cfg.d").mkdir(parents=True)
        (sources.parents[1] / "dpkg/dpkg.cfg.d/slim").write_text("force-unsafe-io\n" + "".join(f"path-exclude /{path}/*\n" for path in NOT_SLIM))
        left_out = [f"--exclude=./{path}/*" for path in (*NOT_SLIM, "dev", "var/cache/apt", "var/lib/apt/lists")]
        pack = ["tar", "--create", *left_out, "--exclude=./etc/apt/sources.list", "-C", root, ".", "-C", self.folder / "slim"]
        pack += ["etc/apt/sources.list", "etc/dpkg/dpkg.cfg.d/slim"]
        self.registry.push_layer("library/debian", "13-slim", subprocess.check_output(pack), Env=["PATH=/usr/sbin:/usr/bin:/sbin:/bin"])

    def serve_redis(self) -> None:
        """Debian's redis-server is a link to a program of redis-tools, a package that starts no service."""
        server = '#!/bin/sh\nln -sf /usr/bin/redis-check-rdb /tmp/redis-server\nexec /tmp/redis-server "$@"\n'
        layer = debian_images.layer(["/usr/bin/redis-check-rdb", "/usr/bin/redis-cli"], {"bin/redis-server": server})
        self.registry.push_layer("library/redis", "7", layer, Env=[debian_images.PATH], ExposedPorts={"6379/tcp": {}})

    def serve_images(self) -> None:
        """The machines get the images only with the registry's LOGIN."""
        registry = self.registry = Registry(self.processes)
        guestbook_images.push(registry, ADDRESS)

        identity = Authority(self.folder / "hub").issue("hub", (f"DNS:{HUB}",))
        listener = {"addr": f"{ADDRESS}:443", "tls": {"certificate": str(identity.cert), "key": str(identity.key)}}
        (self.folder / "hub.json").write_text(json.dumps(registry.private_settings | {"http": listener}))
        self.processes.start(["docker-registry", "serve", "hub.json"], "registry")
        self.give_machines("etc/hosts", f"127.0.0.1 localhost\n{ADDRESS} {HUB}\n")
        self.give_machines("etc/containers/certs.d/docker.io/ca.crt", identity.ca.read_text())
