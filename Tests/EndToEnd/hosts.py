"""Hosts of a test's own: each has a network, an address and a name, and all hang on one switch.

A host is a pair of Linux namespaces that a sleeping process holds. When the last process on it has ended, the host and its network are
gone. Only root can make hosts; what runs on them is an ordinary user's.
"""

import contextlib
import os
import signal
import subprocess
import uuid

from identity import USER, give_to_user
from launch_harness import process_environment
from waiting import wait_until

AS_USER = ["setpriv", "--reuid", USER, "--regid", "nogroup", "--clear-groups", "--inh-caps=-all", "--pdeathsig", "KILL"]
# The first process of a booted host. It stays, to collect the orphans.
INIT = """set -e
mount --bind boot_id /proc/sys/kernel/random/boot_id
mount -t tmpfs shm /dev/shm
[ ! -e hosts ] || mount --bind hosts /etc/hosts
"$@" || exit
"""


class Host:
    """`number` makes its address 10.77.0.N and its name vmN. `switch` holds the network of the bridge."""

    def __init__(self, processes, number, switch):
        self.processes, self.number, self.switch = processes, number, switch
        self.address, self.name = f"10.77.0.{number}", f"vm{number}"
        self.holder = hold(processes, self.name)
        self.directory = processes.directory / self.name
        self.directory.mkdir()
        give_to_user(self.directory)

    def inside(self, argv):
        """The command that runs `argv` here as an ordinary user."""
        return ["nsenter", f"--target={self.holder.pid}", "--net", "--uts", *AS_USER, *map(str, argv)]

    def start(self, log_name, *argv, env=None):
        """Starts a program in the host's folder, with its output in a log of the test."""
        return self.processes.start(self.inside(argv), log_name, env=env, cwd=self.directory)

    def boot(self, log_name: str, *argv: object) -> subprocess.Popen:
        """Starts a program as on a machine that has just booted: with a new boot ID, and blind to all other processes.

        A file `hosts` in the host's folder becomes its /etc/hosts. All that the program starts ends with it.
        """
        (self.directory / "boot_id").write_text(f"{uuid.uuid4()}\n")
        enclosure = ["nsenter", f"--target={self.holder.pid}", "--net", "--uts", "unshare", "--pid", "--mount-proc", "--kill-child"]
        return self.processes.start([*enclosure, "sh", "-c", INIT, "init", *AS_USER, *argv], log_name, cwd=self.directory)

    def switch_off(self, booted: subprocess.Popen) -> None:
        """Kills what `boot` has started."""
        booted.kill()
        booted.wait(60)
        wait_until(lambda: self.pids() == [self.holder.pid], f"all processes on {self.name} to end")

    def pids(self) -> list[int]:
        network = network_of(self.holder.pid)
        return sorted(int(pid) for pid in os.listdir("/proc") if pid.isdigit() and network_of(pid) == network)

    def instances(self) -> dict[str, list[int]]:
        """The processes of each instance that runs here."""
        found: dict[str, list[int]] = {}
        for pid in self.pids():
            if instance := process_environment(pid).get("MEGAM_INSTANCE"):
                found.setdefault(instance, []).append(pid)
        return found

    def run(self, *argv, deadline=90):
        """Runs a command to its end."""
        return subprocess.run(
            self.inside(argv), cwd=self.directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=deadline
        )

    def move(self, address):
        """Gives the host another address. Its connections are lost, and nobody says so."""
        ip(self.holder, f"address add {address}/24 dev eth0")
        ip(self.holder, f"address del {self.address}/24 dev eth0")
        ip(self.holder, f"address replace {address}/24 dev eth0")
        self.address = address

    def end(self):
        """Kills all that runs here: guards and components outlive their gulpd."""
        network = os.stat(f"/proc/{self.holder.pid}/ns/net").st_ino

        def kill():
            found = [pid for pid in os.listdir("/proc") if pid.isdigit() and network_of(pid) == network]
            for pid in found:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            return not found

        wait_until(kill, f"all processes on {self.name} to end")


def network_of(pid):
    """The number of a process's network; None for a process that has ended."""
    try:
        return os.stat(f"/proc/{pid}/ns/net").st_ino
    except OSError:
        return None


def hold(processes, name):
    """Starts the process that holds a host's namespaces."""
    script = 'hostname "$0" && echo made && exec sleep infinity'
    holder = processes.start(["unshare", "--net", "--uts", "sh", "-c", script, name], f"{name}-holder")
    log = processes.directory / f"{name}-holder.log"
    wait_until(lambda: "made" in log.read_text() or holder.poll() is not None, f"the host {name}")
    if holder.poll() is not None:
        raise HostsImpossible(log.read_text().strip())
    return holder


def part(*hosts):
    """Cuts hosts off from each other for good: what one sends to another reaches nobody, and nobody says so."""
    for host in hosts:
        for other in hosts:
            if other is not host:
                ip(host.holder, f"neighbour replace {other.address} lladdr 02:00:00:00:00:99 dev eth0 nud permanent")


class HostsImpossible(Exception):
    """This machine makes no namespaces, or no links between them."""


def make_hosts(processes, count):
    """`count` hosts that reach each other."""
    switch = hold(processes, "switch")
    ip(switch, "link add switch type bridge")
    ip(switch, "link set switch up")
    hosts = [Host(processes, number + 1, switch) for number in range(count)]
    for host in hosts:
        ip(switch, f"link add port{host.number} type veth peer name eth0 netns {host.holder.pid}")
        ip(switch, f"link set port{host.number} master switch up")
        for command in ("link set lo up", f"address add {host.address}/24 dev eth0", "link set eth0 up"):
            ip(host.holder, command)
    return hosts


def ip(holder, command):
    done = subprocess.run(
        ["nsenter", f"--target={holder.pid}", "--net", "ip", *command.split()], capture_output=True, text=True
    )
    if done.returncode != 0:
        raise HostsImpossible(f"ip {command}: {done.stderr.strip()}")
