"""Docker or podman on a host of the test, and the record of the containers that it has run."""

import contextlib
import http.client
import json
import socket
import subprocess
import threading
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from container_harness import PROCESSES, ContainerEngine
from harness import Processes
from hosts import Host
from waiting import wait_until

# Each host has the registry on its own loopback.
REGISTRY = "127.0.0.1:5000"
# Debian keeps all programs and libraries in /usr, so two mounts give the engine another release. All other paths stay the agent's.
OTHER_RELEASE = """mkdir /run/release /run/release.work
    mount -n -t overlay -o "lowerdir=$0,upperdir=/run/release,workdir=/run/release.work" none /etc
    echo 127.0.0.1 localhost >/etc/hosts
    mount -n -t overlay -o "lowerdir=$1" none /usr"""
# Large images do not fit into memory. No name server listens at the host's address, so an unknown name fails at once.
OWN_FILES = """for name in containers docker; do mkdir "$0/$name" /var/lib/$name; mount -n --bind "$0/$name" /var/lib/$name; done
    rm -f /etc/resolv.conf; echo "nameserver $1" >/etc/resolv.conf"""
# The limits that the harness gives to podman.
ULIMITS = ["--default-ulimit=nofile=1024:1024", f"--default-ulimit=nproc={PROCESSES}:{PROCESSES}"]


@dataclass
class Run:
    """One start of a container. Times are seconds since 1970."""

    engine: "Engine"
    container: str
    labels: dict[str, str]
    created: float
    started: float
    healthy: float | None = None
    ended: float | None = None
    exit_code: int | None = None

    @cached_property
    def _description(self) -> dict[str, Any]:
        description = self.engine.inspect(self.container)
        if not description.get("State", {}).get("Pid"):
            raise ProcessLookupError(f"the container {self.container} has ended")
        return description

    @property
    def pid(self) -> int:
        """The container's first process, as this machine numbers it."""
        return int(self._description["State"]["Pid"])

    @property
    def variables(self) -> list[str]:
        """The variables that the engine has given to that process."""
        return list(self._description["Config"]["Env"])


class Engine(ContainerEngine):
    """An engine with overlay storage. With `layers` its programs are those of that Debian, and otherwise this machine's."""

    def __init__(self, processes: Processes, host: Host, layers: Sequence[Path] = (), is_docker: bool = False) -> None:
        own: Any = SimpleNamespace(directory=host.directory, start=processes.start)
        super().__init__(own, [REGISTRY], host.holder.pid)
        self.is_docker = is_docker
        self._runs: list[Run] = []
        self._created: dict[str, float] = {}
        self._ends: dict[str, tuple[float, int]] = {}
        self._volumes_seen: set[str] = set()
        if layers:
            lower = [":".join(str(layer / top) for layer in layers) for top in ("etc", "usr")]
            subprocess.run(self.inside("sh", "-ec", OTHER_RELEASE, *lower), check=True)
        subprocess.run(self.inside("sh", "-ec", OWN_FILES, self.folder, host.address), check=True)

    def inside(self, *argv: object) -> list[str]:
        """The command that runs `argv` with the engine's programs and network."""
        return ["nsenter", f"--target={self.holder.pid}", "--mount", f"--net=/proc/{self.host_pid}/ns/net", *map(str, argv)]

    def commands(self, addresses: list[str]) -> list[list[Any]]:
        """Serves only the socket."""
        if self.is_docker:
            return [["dockerd", "--storage-driver=overlay2", *ULIMITS, f"--host={self.address}"]]
        return [["podman", "--storage-driver=overlay", "system", "service", "--time=0", self.address]]

    def stop(self) -> None:
        """Lets dockerd end its containerd."""
        for service in self.services if self.is_docker else []:
            service.terminate()
            service.wait(120)
        super().stop()

    def load(self, archive: Path) -> None:
        """Loads the images of an archive that `docker save` or `podman save` has written."""
        client = ["docker", f"--host={self.address}"] if self.is_docker else ["podman", "--storage-driver=overlay"]
        done = subprocess.run(self.inside("env", f"CONTAINERS_CONF={self.folder}/containers.conf", *client, "load", "-i", archive),
                              capture_output=True, text=True)  # fmt: skip
        assert done.returncode == 0, f"{archive}: {done.stderr}"

    def inspect(self, container: str) -> dict[str, Any]:
        """The engine's description of a container. It lacks `State` once the container is gone."""
        return dict(json.loads(self.call("GET", f"/containers/{container}/json", check=False)))

    def record_runs(self) -> None:
        """Follows the events from now on, because an agent removes a container as soon as it has ended."""
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(self.socket))
        connection.request("GET", "/events")
        threading.Thread(target=self._follow, args=[connection], daemon=True).start()

    def runs(self) -> list[Run]:
        """All starts so far, the oldest first."""
        return list(self._runs)

    def catch_up(self) -> None:
        """Waits until the record has all earlier events, which podman sends late. A new volume's event marks the place."""
        mark = f"mark-{uuid.uuid4().hex}"
        self.call("POST", "/volumes/create", {"Name": mark})
        wait_until(lambda: mark in self._volumes_seen, "the engine's events to arrive")
        self.call("DELETE", f"/volumes/{mark}")

    def _follow(self, connection: http.client.HTTPConnection) -> None:
        # The stream breaks off when the engine ends.
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            for line in connection.getresponse():
                if (event := json.loads(line))["Type"] == "container":
                    self._record(event["Action"], event["Actor"]["ID"], event["Actor"]["Attributes"], event["timeNano"] / 1e9)
                elif event["Type"] == "volume":
                    # Docker gives a volume's name as its id.
                    self._volumes_seen.add(event["Actor"]["ID"] or event["Actor"]["Attributes"]["name"])

    def _record(self, action: str, container: str, attributes: dict[str, str], time: float) -> None:
        last = next((run for run in reversed(self._runs) if run.container == container), None)
        if action == "create":
            self._created[container] = time
        elif action == "start":
            self._runs.append(Run(self, container, attributes, self._created.get(container, time), time))
            # podman may report the end of a short run before its start.
            last = self._runs[-1]
        elif action == "health_status: healthy" and last:
            last.healthy = last.healthy or time
        elif action in ("die", "died"):
            self._ends[container] = (time, int(attributes.get("exitCode") or attributes["containerExitCode"]))
        if last and not last.ended and container in self._ends:
            last.ended, last.exit_code = self._ends.pop(container)
