"""A cluster whose hosts a test can break, with a door, containers, the private network and a visitor outside."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import uuid
from collections.abc import Collection, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import row_shop
from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import Processes
from hosts import Host, ip
from identity import give_to_user
from launch_harness import Programs
from network_fleet import NetworkFleet, inside
from waiting import no_complaint, wait_until

# The page looks this name up, and never calls the address.
LOOKUP = ("rates.test", "192.0.2.99")
OWN_FILES = 'mount --bind "$0" /etc/resolv.conf && mount --bind "$1" /proc/sys/kernel/random/boot_id && shift && exec "$@"'
# A host's network outlasts its reboot, so this clears all that a boot would.
CLEAR_NETWORK = """
    nft flush ruleset
    for link in $(ip -brief link | cut -d ' ' -f 1 | cut -d @ -f 1 | grep -vx -e lo -e eth0); do ip link delete "$link"; done
    for priority in 2390 2391 2392; do while ip rule delete priority $priority; do :; done; done
    ip route flush table 2390
    sysctl net.ipv4.ip_forward=0"""


class BreakableFleet(NetworkFleet):
    """vm1 is the voter and the door. `shop.web` is on vm2, and `shop.db` on vm3. The fourth host is the visitor and the resolver."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes, patience: float, has_probes: bool) -> None:
        super().__init__(hosts, programs, processes)
        self.patience, self.has_probes = patience, has_probes
        self.hosts = {host.name: host for host in hosts}
        self.resolver_file = processes.directory / "resolv.conf"

    def labels(self, host: Host) -> str:
        return f"{host.name}=yes" + (",door=true" if host is self.first else "")

    def flags(self, host: Host) -> list[Any]:
        """Each start of an agent is a boot. Its lease is the default, because the time to an incident depends on that."""
        boot_id = self.processes.directory / f"boot-{uuid.uuid4()}"
        boot_id.write_text(f"{uuid.uuid4()}\n")
        argv = super().flags(host)
        lease = argv.index("--agent-lease-ttl")
        del argv[lease : lease + 2]
        return ["sh", "-c", OWN_FILES, self.resolver_file, boot_id, *argv, *([] if self.has_probes else ["--agent-without-probes"])]

    def start_client(self, name: str, *argv: object) -> None:
        self.megamd = self.processes.start([*argv, f"--incident-after={round(self.patience * 1000)}ms"], name)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        require_containers()
        with contextlib.ExitStack() as ends:
            for host in self.nodes:
                # A worker's disk is small, so that it is filled at once.
                subprocess.run(["mount", "-n", "-t", "tmpfs", "-o", "size=256m,mode=755", "disk", host.directory], check=True)
                ends.callback(subprocess.run, ["umount", "-n", "--lazy", host.directory], check=True)
                give_to_user(host.directory)
            ends.callback(self.end)
            self.fill()
            yield

    def fill(self) -> None:
        self.resolver_file.write_text(f"nameserver {self.outsider.address}\n")
        server = [sys.executable, Path(__file__).with_name("name_server.py"), self.outsider.address, json.dumps(dict([LOOKUP]))]
        self.processes.start(["nsenter", f"--target={self.outsider.holder.pid}", "--net", *server], "dns")
        for host in self.nodes:
            self._start_engine(host)
        self.start(is_secure=True)
        self.megam("network", "private", "on", "--wait-timeout=3m")
        self.megam("network", "walls", "on", "--force")
        components = row_shop.components(LOOKUP)
        for name, host in ("web", self.near), ("db", self.server):
            components[name]["requirements"] = {"labels": {host.name: "yes"}}
        self.launch("shop", components)
        wait_until(self.serves, "the first page")

    def _start_engine(self, host: Host) -> None:
        own: Any = SimpleNamespace(directory=host.directory, start=self.processes.start)
        engine = self.engines[host.name] = ContainerEngine(own, host_pid=host.holder.pid).start()
        engine.call("POST", f"/images/create?fromSrc=-&repo={row_shop.IMAGE}", busybox_layer())

    def serves(self) -> bool:
        return inside(self.outsider, *row_shop.visit(self.first.address), check=False) == row_shop.PAGE

    def incidents(self) -> list[dict[str, Any]] | None:
        """The open incidents of `megam status`; None if it fails."""
        done = self.run_client(*self.client(self.programs.megam), "--timeout=10s", "status", "--json")
        return json.loads(done.stdout)["incidents"] if done.returncode == 0 else None

    def pids(self, host: Host, programs: Collection[str] | None = None) -> list[int]:
        """The processes in a host's network, or only those of some programs."""
        found = []
        for pid in set(host.pids()) - {host.holder.pid}:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if programs is None or Path(f"/proc/{pid}/comm").read_text().strip() in programs:
                    found.append(pid)
        return found

    def _kill(self, host: Host, programs: Collection[str] | None = None) -> None:
        def kill() -> list[int]:
            found = self.pids(host, programs)
            for pid in found:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return found

        wait_until(lambda: no_complaint(kill()), f"the processes on {host.name} to end")

    def power_off(self, host: Host) -> None:
        """Only gulpd's data outlasts it. The link goes first, so that no peer hears of the end."""
        ip(host.switch, f"link set port{host.number} down")
        self._kill(host, {"gulpd", "gulp-guard"})
        engine = self.engines.pop(host.name)
        engine.end()
        engine.holder.kill()
        self._kill(host)
        inside(host, "sh", "-c", CLEAR_NETWORK)
        for folder in engine.folder, host.directory / "wireguard":
            shutil.rmtree(folder)

    def power_on(self, host: Host) -> None:
        self._start_engine(host)
        ip(host.switch, f"link set port{host.number} up")
        self.start_agent(host)
