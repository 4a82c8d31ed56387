"""A cloud of the kind `local` for one test, in a network namespace that reaches nothing else.

The test's thread enters that namespace, so its sockets and the programs that it starts reach the machines without further ado.
"""

import ctypes
import hashlib
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from debian_mirror import PROGRAM
from hosts import HIERARCHIES, Host
from live_folder import contents_in, paths_in
from waiting import wait_until

CLONE_NEWNET = 0x40000000


@contextmanager
def own_network() -> Iterator[None]:
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as before:
        assert libc.unshare(CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


class LocalMachine(Host):
    """A running machine, with the methods by which a test looks into a host: `run`, `read`, `is_active` and so on."""

    def __init__(self, record: dict) -> None:
        self.id, self.owner, self.name, self.address, self.pid = (record.get(key) for key in ("id", "owner", "name", "address", "pid"))
        self.layers = list(map(Path, record.get("layers", [])))

    def kill(self) -> None:
        """Cuts its power."""
        os.kill(self.pid, signal.SIGKILL)


class LocalCloud:
    def __init__(self, directory: Path, image_directory: Path) -> None:
        self.directory = directory
        self.settings = {"directory": str(directory), "image-directory": str(image_directory)}

    @property
    def arguments(self) -> list[str]:
        """For `megam clouds add NAME`."""
        return ["--kind", "local", *(word for pair in self.settings.items() for word in ("--set", "=".join(pair)))]

    def request(self, call: str, owner: str = "ours", token: str = "", **fields: object) -> str:
        return json.dumps({"version": 1, "call": call, "owner": owner, "settings": self.settings, "credentials": {"token": token}} | fields)

    def call(self, call: str, **fields: object) -> dict:
        return json.loads(subprocess.check_output([PROGRAM], input=self.request(call, **fields), text=True))

    def machines(self) -> dict[str, LocalMachine]:
        """The machines of all clusters, by name."""
        machines = {}
        for record in contents_in(self.directory, "machines/*.json").values():
            machine = LocalMachine(json.loads(record))
            machines[machine.name] = machine
        return machines

    def public_address(self, machine: LocalMachine) -> str | None:
        return self.call("get", owner=machine.owner, id=machine.id)["machine"].get("publicAddress")

    def switch(self, command: str, machine: LocalMachine) -> None:
        """Runs `stop` or `start`."""
        subprocess.run([PROGRAM, command, machine.name, self.directory], check=True)

    def console(self, machine: LocalMachine) -> str:
        return self.call("console", owner=machine.owner, id=machine.id)["console"]

    def wait_for_console(self, machine: LocalMachine, text: str) -> None:
        file = self.directory / "machines" / machine.id / "console"
        wait_until(lambda: text in file.read_text(errors="replace"), f"the console of {machine.name} to have {text}")

    def leftovers(self) -> list[str]:
        """The files, links, control groups, mounts and firewall rules of this cloud. Its processes would keep their groups."""
        name = "mgm" + hashlib.sha256(bytes(self.directory.resolve())).hexdigest()[:6]
        paths = [self.directory, *(hierarchy / name for hierarchy in HIERARCHIES)]
        paths += paths_in(Path("/sys/fs/cgroup"), f"**/{name}-*")
        tables = [line for line in subprocess.check_output(["nft", "list", "tables"], text=True).splitlines() if name in line]
        links = [link["ifname"] for link in json.loads(subprocess.check_output(["ip", "-json", "link"]))]
        mounts = [line for line in Path("/proc/mounts").read_text().splitlines() if str(self.directory) in line]
        return [str(path) for path in paths if path.exists()] + [link for link in links if link.startswith(name)] + mounts + tables

    def end(self) -> None:
        # An engine may create a machine while the others are deleted.
        while machines := self.machines():
            for machine in machines.values():
                # pytest shows this if a test has failed.
                print(f"--- {machine.name}\n{self.console(machine)[-3000:]}")
                assert self.call("delete", owner=machine.owner, id=machine.id) == {}
        state = self.directory / "public/state.json"
        for owner in ["ours", *(json.loads(state.read_text())["addresses"] if state.exists() else [])]:
            assert self.call("clean-up", owner=owner) == {}
