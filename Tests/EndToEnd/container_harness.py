"""A container engine and image registries of a test's own.

The engine is podman's service. GULP_DOCKERD=/path/to/dockerd takes Docker's daemon instead, with containerd in PATH. Either
runs in a mount namespace with its own /run and /var/lib, so it shares nothing with an engine of the machine.
"""

import gzip
import hashlib
import http.client
import io
import json
import os
import platform
import resource
import shutil
import socket
import subprocess
import tarfile
import urllib.parse
import urllib.request
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from harness import Processes, free_ports
from waiting import wait_until

DOCKERD = os.environ.get("GULP_DOCKERD")
LOGIN = "ada:open:sesame"
# The same login with bcrypt at its lowest cost.
HTPASSWD = "ada:$2b$04$UXBJWT4SjwgK00oD5OUfFe.LTU5TMrw4eSnaLrMUZ5KEXzux2n0Dm"

# The limit counts all threads of a user, and the other tests' programs run as nobody too.
PROCESSES = min(limit for limit in (16_384, resource.getrlimit(resource.RLIMIT_NPROC)[1]) if limit > 0)
PODMAN_SETTINGS = f"""
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
exit_command_delay = 10
[containers]
default_ulimits = ["nofile=1024:1024", "nproc={PROCESSES}:{PROCESSES}"]
"""


def require_containers() -> None:
    """Skips the test where containers cannot run; in CI that is a failure."""
    missing = [name for name in (DOCKERD or "podman", "runc", "docker-registry", "busybox") if not shutil.which(name)]
    if missing:
        reason = f"{', '.join(missing)} not found; run cluster/install-deps.sh system"
    elif subprocess.run(["unshare", "--mount", "--pid", "--net", "--fork", "true"], capture_output=True).returncode:
        reason = "this machine makes no namespaces"
    else:
        return
    pytest.skip(f"containers cannot run: {reason}")


def busybox_layer() -> bytes:
    """A root file system as a tar archive."""
    busybox = Path(shutil.which("busybox"))
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:

        def add(name: str, kind: bytes = tarfile.REGTYPE, content: bytes = b"", mode: int = 0o755, link: str = "") -> None:
            entry = tarfile.TarInfo(name)
            entry.type, entry.size, entry.mode, entry.linkname = kind, len(content), mode, link
            archive.addfile(entry, io.BytesIO(content))

        for name, mode in ("bin", 0o755), ("etc", 0o755), ("tmp", 0o1777):
            add(name, tarfile.DIRTYPE, mode=mode)
        add("bin/busybox", content=busybox.read_bytes())
        for name in sorted(set(subprocess.check_output([busybox, "--list"], text=True).split()) - {"busybox"}):
            add(f"bin/{name}", tarfile.SYMTYPE, link="busybox")
        add("etc/passwd", content=b"root:x:0:0::/:/bin/sh\napp:x:4711:4712::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
    return packed.getvalue()


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def is_listening(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


class Registry:
    """The same images at two addresses on loopback: `public`, and `private`, which asks for LOGIN."""

    def __init__(self, processes: Processes) -> None:
        folder = processes.directory / "registry"
        folder.mkdir()
        (folder / "logins").write_text(HTPASSWD + "\n")
        self.public, self.private = (f"127.0.0.1:{port}" for port in free_ports(2))
        login = {"auth": {"htpasswd": {"realm": "test", "path": str(folder / "logins")}}}
        common = {
            "version": "0.1",
            "log": {"level": "error", "accesslog": {"disabled": True}},
            "storage": {"filesystem": {"rootdirectory": str(folder)}},
        }
        self.private_settings = common | login
        for address, extra in (self.public, {}), (self.private, login):
            (folder / address).write_text(json.dumps({**common, "http": {"addr": address}, **extra}))
            processes.start(["docker-registry", "serve", folder / address], "registry")
        self.layer = busybox_layer()
        # The digest of each name's last push.
        self.digests: dict[str, str] = {}
        wait_until(lambda: is_listening(self.public) and is_listening(self.private), "the registries to listen")

    def push(self, name: str, **settings: Any) -> str:
        """Stores busybox with these settings (Cmd, Env, User …) as NAME:latest, and returns the image's name."""
        return self.push_layer(name, "latest", self.layer, **settings)

    def push_layer(self, name: str, tag: str, layer: bytes, **settings: Any) -> str:
        """Likewise, with another tag and other files."""
        base, kind = f"http://{self.public}/v2/{name}", "application/vnd.docker"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def send(method: str, url: str, content: bytes, media: str = "application/octet-stream") -> str:
            with opener.open(urllib.request.Request(url, content, {"Content-Type": media}, method=method), timeout=60) as answer:
                return answer.headers["Location"]

        def upload(content: bytes, media: str) -> dict[str, Any]:
            send("PUT", send("POST", f"{base}/blobs/uploads/", b"") + f"&digest={digest(content)}", content)
            return {"mediaType": f"{kind}.{media}", "size": len(content), "digest": digest(content)}

        image = {
            "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
            "os": "linux",
            "created": "2020-01-01T00:00:00Z",
            "config": {"Env": ["PATH=/bin"], "Cmd": ["the-image's-command"], **settings},
            "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
            "history": [{"created": "2020-01-01T00:00:00Z"}],
        }
        manifest = {
            "schemaVersion": 2,
            "mediaType": f"{kind}.distribution.manifest.v2+json",
            "config": upload(json.dumps(image).encode(), "container.image.v1+json"),
            "layers": [upload(gzip.compress(layer, 0, mtime=0), "image.rootfs.diff.tar.gzip")],
        }
        send("PUT", f"{base}/manifests/{tag}", json.dumps(manifest).encode(), manifest["mediaType"])
        self.digests[name] = digest(json.dumps(manifest).encode())
        return f"{self.public}/{name}"


class ContainerEngine:
    """An engine on a unix socket. With `host_pid` it runs in that process's network, may make a bridge there, and serves TCP too."""

    TCP = "tcp://127.0.0.1:2375"

    def __init__(self, processes: Processes, registries: Sequence[str] = (), host_pid: int | None = None, hub: str = "") -> None:
        """`hub` is the registry that stands in for the usual one, which no test may reach. An agent asks it for the builder's base."""
        self.processes, self.host_pid = processes, host_pid
        self.folder = processes.directory / "engine"
        self.folder.mkdir(mode=0o700)
        self.socket = self.folder / "socket"
        self.address = f"unix://{self.socket}"
        self.services: list[subprocess.Popen] = []
        (self.folder / "containers.conf").write_text(PODMAN_SETTINGS)
        entries = [f'location="{at}"\ninsecure=true' for at in registries]
        entries.append(f'prefix="docker.io"\nlocation="{hub}"\ninsecure=true' if hub else 'location="docker.io"\nblocked=true')
        (self.folder / "registries.conf").write_text("".join(f"[[registry]]\n{entry}\n" for entry in entries))
        (self.folder / "daemon.json").write_text(json.dumps({"registry-mirrors": [f"http://{hub}"] if hub else []}))
        # The overlay takes the files that engines write to /etc.
        script = """for folder in /run /var/lib /dev/shm; do mount -n -t tmpfs -o mode=755 none $folder; done
            mkdir /run/etc /run/etc.work; mount -n -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work none /etc
            touch mounted; exec sleep infinity"""
        self.holder = processes.start(["unshare", "--mount", "sh", "-ec", script], "engine", cwd=self.folder)
        wait_until((self.folder / "mounted").exists, "the engine's mounts")

    def commands(self, addresses: list[str]) -> list[list[Any]]:
        """The services that together listen at these addresses."""
        if DOCKERD:
            network = [] if self.host_pid else ["--bridge=none", "--iptables=false", "--ip-forward=false"]
            common = [DOCKERD, "--config-file", self.folder / "daemon.json", "--storage-driver=vfs", "--live-restore", "--tls=false"]
            return [[*common, *network, *(f"--host={address}" for address in addresses)]]
        return [["podman", "--storage-driver=vfs", "system", "service", "--time=0", address] for address in addresses]

    def start(self) -> "ContainerEngine":
        enter = ["nsenter", f"--target={self.holder.pid}", "--mount", "--wd"]
        addresses = [self.address]
        if self.host_pid:
            enter.append(f"--net=/proc/{self.host_pid}/ns/net")
            addresses.append(self.TCP)
        environment = {
            "PATH": os.environ["PATH"] + ":/usr/sbin",
            "HOME": str(self.folder),
            "CONTAINERS_CONF": str(self.folder / "containers.conf"),
            "CONTAINERS_REGISTRIES_CONF": str(self.folder / "registries.conf"),
        }
        if DOCKERD:
            # Docker cannot block a registry, so all but the tests' own lie behind a proxy at which nothing listens.
            environment |= {"HTTPS_PROXY": "http://127.0.0.1:1", "NO_PROXY": "127.0.0.0/8,10.0.0.0/8"}
        for command in self.commands(addresses):
            self.services.append(self.processes.start([*enter, *command], "engine", env=environment))
            wait_until(self.answers, "the container engine to answer")
        return self

    def stop(self) -> None:
        """Ends the service. Its containers run on."""
        for service in self.services:
            # A killed dockerd would leave its containerd behind.
            service.terminate() if DOCKERD else service.kill()
            service.wait(60)
        self.services = []
        self.socket.unlink(missing_ok=True)

    def end(self) -> None:
        if not self.services:
            self.start()
        for container in self.containers():
            self.remove(container["Id"])
        self.stop()

    def answers(self) -> bool:
        try:
            return self.call("GET", "/_ping") == b"OK"
        except OSError:
            return False

    def call(self, method: str, path: str, body: bytes | dict[str, Any] = b"", check: bool = True) -> bytes:
        connection = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.settimeout(90)
            connection.sock.connect(str(self.socket))
            connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, {"Content-Type": "application/json"})
            answer = connection.getresponse()
            content = answer.read()
        assert answer.status < 300 or not check, f"{method} {path}: {answer.status} {content}"
        return content

    def build(self, name: str, variable: str) -> str:
        """Makes a local image of busybox with this NAME=VALUE in its environment, and returns its id."""
        query = urllib.parse.urlencode({"fromSrc": "-", "repo": name, "changes": f"ENV {variable}"})
        self.call("POST", f"/images/create?{query}", busybox_layer())
        return json.loads(self.call("GET", f"/images/{name}/json"))["Id"]

    def containers(self) -> list[dict[str, Any]]:
        # podman refuses to list while it removes a container.
        for _ in range(20):
            if isinstance(found := json.loads(self.call("GET", "/containers/json?all=1", check=False)), list):
                return found
        raise AssertionError(f"the engine lists no containers: {found}")

    def address_of(self, container: str) -> str:
        """The address of a container on its bridge."""
        (network,) = json.loads(self.call("GET", f"/containers/{container}/json"))["NetworkSettings"]["Networks"].values()
        return network["IPAddress"]

    def remove(self, container: str) -> None:
        self.call("POST", f"/containers/{container}/kill", check=False)
        self.call("DELETE", f"/containers/{container}?force=1", check=False)
