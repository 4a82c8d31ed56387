"""The images that projects find: our busybox, the archives that a caller names, and those of a registry on each host's loopback."""

import json
import os
import subprocess
import urllib.parse
from pathlib import Path

from compose_projects import digest_of
from container_harness import busybox_layer, is_listening
from engines import REGISTRY, Engine
from harness import Processes
from hosts import Host
from live_folder import paths_in, stats_in
from network_probe import network_of
from waiting import wait_until

BOX, PULLED_BOX = "localhost/box:1", f"{REGISTRY}/pulled:1"
# Each engine loads this one from an archive, as it does a caller's images. Its registry does not exist.
LOADED_BOX = "registry.invalid/loaded:1"
# A service without a command stays up, and ends at once when it is stopped.
BOX_SETTINGS = ["ENV PATH=/bin", 'CMD ["sleep", "9000"]', "STOPSIGNAL SIGKILL"]


class BaseImages:
    """GULP_ORACLE_IMAGES names an archive or a folder of them, and GULP_ORACLE_REGISTRY the storage of a docker-registry."""

    def __init__(self, processes: Processes) -> None:
        self.processes = processes
        self.boxes = {BOX: processes.directory / "box.tar", LOADED_BOX: processes.directory / "loaded.tar"}
        archives, storage = (os.environ.get(f"GULP_ORACLE_{name}") for name in ("IMAGES", "REGISTRY"))
        self.archives = [Path(archives).resolve()] if archives else []
        if archives and self.archives[0].is_dir():
            self.archives = paths_in(self.archives[0], "*.tar*")
        self.given_storage = Path(storage).resolve() if storage else None

    @property
    def digest(self) -> str:
        """Changes with any image. Large files count by their size and time."""
        files = {path: path.stat() for path in self.archives} | (stats_in(self.given_storage, "**/link") if self.given_storage else {})
        marks = [(str(path), status.st_size, status.st_mtime) for path, status in files.items()]
        return digest_of(busybox_layer() + repr(marks).encode())

    def serve(self, host: Host) -> None:
        """Starts the registry of a host. All hosts share its storage."""
        storage = {"filesystem": {"rootdirectory": str(self.given_storage or self.processes.directory / "registry")}}
        settings = host.directory / "registry.json"
        settings.write_text(json.dumps({"version": "0.1", "log": {"level": "error"}, "storage": storage, "http": {"addr": REGISTRY}}))
        self.processes.start(["nsenter", f"--target={host.holder.pid}", "--net", "docker-registry", "serve", settings], "registry")
        with network_of(host.holder.pid):
            wait_until(lambda: is_listening(REGISTRY), f"the registry of {host.name}")

    def make_box(self, docker: Engine) -> None:
        """Docker makes each image once, so that it has one id on all engines."""
        for name, more in (BOX, []), (LOADED_BOX, ["ENV FROM=archive"]), (PULLED_BOX, ["ENV FROM=registry"]):
            query = urllib.parse.urlencode({"fromSrc": "-", "repo": name, "changes": BOX_SETTINGS + more}, doseq=True)
            docker.call("POST", f"/images/create?{query}", busybox_layer())
        for name, archive in self.boxes.items():
            archive.write_bytes(docker.call("GET", f"/images/{name}/get"))
        if not self.given_storage:
            subprocess.run(docker.inside("docker", f"--host={docker.address}", "push", PULLED_BOX), check=True, capture_output=True)
        docker.call("DELETE", f"/images/{PULLED_BOX}")

    def load_into(self, engine: Engine) -> None:
        """Gives an engine all archives."""
        for archive in [*self.boxes.values(), *self.archives]:
            engine.load(archive)
