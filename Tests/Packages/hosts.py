"""Hosts of a test: containers of systemd-nspawn that boot Debian's systemd. The machine itself needs no systemd.

A host's root is a file system in layers: at the bottom the one that cluster/install-deps.sh makes by debootstrap, on top what the host
writes. The hosts of a network reach each other at 10.78.0.1, 10.78.0.2, …, and nothing else. All of it ends with the test's process.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from live_folder import paths_in
from waiting import wait_until

# systemd keeps its units in one of these hierarchies of control groups, or in the first two at once.
HIERARCHIES = [path for path in map(Path, ("/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified", "/sys/fs/cgroup")) if (path / "cgroup.procs").exists()]
# The shell joins the host's control groups, mounts its root, and becomes systemd-nspawn. With `volatile`, dpkg's syncs cost nothing.
BOOT = """
    set -e
    lower=$1 folder=$2 name=$3 shared=$4
    shift 4
    for group; do echo 0 >"$group/cgroup.procs"; done
    mount -t tmpfs run /run
    mount -t overlay root -o "volatile,lowerdir=$lower,upperdir=$folder/layer,workdir=$folder/work" "$folder/root"
    echo "$name" >"$folder/root/etc/hostname"
    ln -sf /dev/null "$folder/root/etc/systemd/system/timers.target"
    exec systemd-nspawn --boot --register=no --keep-unit --resolv-conf=off --timezone=off --link-journal=no --console=pipe \
        --machine "$name" --directory "$folder/root" --bind-ro "$shared:/mnt" systemd.unit=multi-user.target
"""


def spawn(*command: str | Path, **options) -> subprocess.Popen:
    """A process that ends with this one."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL, **options)


def descendant(pid: int, program: str) -> int | None:
    """The nearest process of this program below a process."""
    try:
        if Path(f"/proc/{pid}/comm").read_text().strip() == program:
            return pid
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except (FileNotFoundError, ProcessLookupError):
        return None
    return next(filter(None, (descendant(int(child), program) for child in children)), None)


class Namespace:
    """A network namespace, held by a process of its own so that it outlasts a reboot."""

    def __init__(self) -> None:
        self.holder = spawn("unshare", "--net", "sleep", "infinity")
        wait_until(lambda: descendant(self.holder.pid, "sleep"), "a network namespace")
        self.enter = ["nsenter", f"--target={self.holder.pid}", "--net"]
        self.ip("link set lo up")

    def ip(self, command: str) -> None:
        subprocess.run([*self.enter, "ip", *command.split()], check=True)

    def end(self) -> None:
        self.holder.kill()
        self.holder.wait()


class Host:
    """A machine with the packages' needs, and whatever `layers` hold, but without a toolchain. It sees the folder `shared` at /mnt."""

    def __init__(self, number: int, folder: Path, layers: list[Path], shared: Path) -> None:
        self.number = number
        self.name = f"vm{number}"
        self.address = f"10.78.0.{number}"
        self.folder, self.layers, self.shared = folder, layers, shared
        self.layer = folder / "layer"
        for path in (self.layer / "etc", folder / "root"):
            path.mkdir(parents=True)
        (self.layer / "etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")
        # The host reaches no mirror.
        (self.layer / "etc/apt").mkdir()
        (self.layer / "etc/apt/sources.list").touch()
        self.network = Namespace()
        self.groups = [hierarchy / f"gulp-test-{self.network.holder.pid}" for hierarchy in HIERARCHIES]
        self.outer: subprocess.Popen | None = None
        self.pid = 0

    def power_on(self) -> None:
        """Begins the boot."""
        # A volatile overlay is mounted only once with the same work directory.
        shutil.rmtree(self.folder / "work", ignore_errors=True)
        for path in (self.folder / "work", *self.groups):
            path.mkdir(exist_ok=True)
        unshare = ["unshare", "--mount", "--pid", "--mount-proc", "--fork", "--kill-child=KILL"]
        arguments = [":".join(map(str, self.layers)), self.folder, self.name, self.shared, *self.groups]
        with open(self.folder / "console", "a") as log:
            self.outer = spawn(*self.network.enter, *unshare, "sh", "-c", BOOT, "boot", *arguments, stdout=log, stderr=log)

    def wait_for_boot(self) -> None:
        """Returns when systemd has started all enabled units."""

        def init() -> int | None:
            assert self.outer.poll() is None, (self.folder / "console").read_text()
            return descendant(self.outer.pid, "systemd")

        self.pid = wait_until(init, f"{self.name} to start")
        wait_until(lambda: self.is_active("multi-user.target"), f"the boot of {self.name} to end")

    def power_off(self) -> None:
        if self.outer:
            self.outer.kill()
            self.outer.wait()
        for group in self.groups:
            wait_until(lambda: remove_group(group), f"the processes of {group} to end")

    def reboot(self, meanwhile: Callable[[], None] = lambda: None) -> None:
        self.run("systemctl", "--no-block", "start", "poweroff.target", check=False)
        self.outer.wait(120)
        self.power_off()
        meanwhile()
        self.power_on()
        self.wait_for_boot()

    def move_to(self, address: str) -> None:
        """Changes the address, as DHCP does."""
        self.network.ip("address flush dev eth0")
        self.network.ip(f"address add {address}/24 dev eth0")
        self.address = address

    def run(self, *command: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs a command on the host, as root."""
        enter = ["nsenter", f"--target={self.pid}", "--mount", "--net", "--pid", "--uts", "--ipc", "--root", "--wd"]
        variables = ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]
        result = subprocess.run([*enter, "env", "-i", *variables, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)
        assert not check or result.returncode == 0, f"{' '.join(command)}: {result.stdout}{result.stderr}"
        return result

    def succeeds(self, *command: str) -> bool:
        return self.run(*command, check=False).returncode == 0

    def path(self, path: str) -> Path:
        """A file of the running host, as this process reaches it."""
        return Path(f"/proc/{self.pid}/root", path.lstrip("/"))

    def read(self, path: str) -> str:
        return self.path(path).read_text()

    def write(self, path: str, text: str) -> None:
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_text(text)

    def mounted(self, path: Path) -> str:
        """The host's path of a file in the shared folder."""
        return str("/mnt" / path.relative_to(self.shared))

    def install(self, *packages: Path) -> subprocess.CompletedProcess[str]:
        """Installs package files."""
        return self.run("dpkg", "--install", *map(self.mounted, packages))

    def unit(self, unit: str, name: str) -> str:
        """A property of a unit."""
        return self.run("systemctl", "show", "--value", f"--property={name}", unit).stdout.strip()

    def is_active(self, unit: str) -> bool:
        return self.succeeds("systemctl", "is-active", unit)

    def processes(self, program: str) -> list[int]:
        """The pids, as the host sees them, of a program's processes."""
        return sorted(int(pid) for pid in self.run("pidof", program, check=False).stdout.split())

    def wait_for_store(self) -> None:
        wait_until(lambda: self.succeeds("gulpctl", "--command-timeout=1s", "endpoint", "health"), f"the store to serve on {self.name}")

    def json(self, *command: str) -> dict | list:
        return json.loads(self.run(*command).stdout)

    def end(self) -> None:
        self.power_off()
        self.network.end()


def remove_group(group: Path) -> bool:
    """Removes a control group with all below it. Returns false while processes are left."""
    try:
        for folder in reversed(paths_in(group, "**")):
            os.rmdir(folder)
    except OSError:
        return False
    return True


class Network:
    """Hosts on a bridge of their own."""

    def __init__(self, folder: Path, shared: Path) -> None:
        self.folder, self.shared = folder, shared
        self.hosts: list[Host] = []
        self.switch = Namespace()
        self.switch.ip("link add bridge type bridge")
        self.switch.ip("link set bridge up")

    def boot(self, count: int, layers: list[Path]) -> list[Host]:
        """Adds hosts, and returns them when they have booted."""
        first = len(self.hosts)
        for number in range(first + 1, first + count + 1):
            host = Host(number, self.folder / f"vm{number}", layers, self.shared)
            self.hosts.append(host)
            self.switch.ip(f"link add port{number} type veth peer name eth0 netns {host.network.holder.pid}")
            self.switch.ip(f"link set port{number} master bridge up")
            host.network.ip("link set eth0 up")
            host.move_to(host.address)
            host.power_on()
        for host in self.hosts[first:]:
            host.wait_for_boot()
        return self.hosts[first:]

    def end(self) -> None:
        for host in self.hosts:
            # pytest shows this if a test has failed.
            if host.pid:
                print(host.run("journalctl", "--no-pager", "--lines=60", "--unit=gulpd*", "--unit=megam*", check=False).stdout)
            host.end()
        self.switch.end()
