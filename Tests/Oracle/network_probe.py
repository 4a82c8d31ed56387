"""Finds a container's listeners, and tries names and ports from sockets that are made in its network."""

import contextlib
import ctypes
import os
import select
import socket
import struct
import uuid
from collections.abc import Iterator
from pathlib import Path

from facts import Aspect, ContainerFacts
from live_folder import paths_in
from process_probe import cgroup_folder

Port = tuple[int, str]

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
# The kernel chooses ports from here on by chance.
FIRST_RANDOM_PORT = 32768
LISTENING_STATES = {"tcp": "0A", "udp": "07"}
SYSCTLS = ("ipv4/ip_unprivileged_port_start", "ipv4/ping_group_range", "core/somaxconn")
# The kernel carries and answers these packets, however busy the programs are.
PACKET_SECONDS = 4
NAME_SERVER_SECONDS = 15


@contextlib.contextmanager
def network_of(pid: int) -> Iterator[None]:
    """Moves this thread into the network of a process."""

    def enter(descriptor: int) -> None:
        if LIBC.setns(descriptor, CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), f"cannot change to or from the network of {pid}")

    with open("/proc/thread-self/ns/net") as own, open(f"/proc/{pid}/ns/net") as other:
        enter(other.fileno())
        try:
            yield
        finally:
            enter(own.fileno())


def listeners(pid: int) -> dict[Port, str]:
    """The ports on which a container's own processes listen, each at `loopback` or `any` address."""
    sockets = set()
    for member in (cgroup_folder(pid, "pids") / "cgroup.procs").read_text().split():
        for descriptor in paths_in(Path(f"/proc/{member}/fd"), "*"):
            with contextlib.suppress(OSError):
                sockets.add(os.readlink(descriptor))
    found: dict[Port, str] = {}
    for table in ("tcp", "tcp6", "udp", "udp6"):
        for row in map(str.split, Path(f"/proc/{pid}/net/{table}").read_text().splitlines()[1:]):
            address, number = row[1].split(":")
            port = (int(number, 16), table[:3])
            if row[3] == LISTENING_STATES[port[1]] and f"socket:[{row[9]}]" in sockets and port[0] < FIRST_RANDOM_PORT:
                is_loopback = address.endswith("7F") or address == "0" * 24 + "01000000"
                found[port] = found.get(port, "loopback") if is_loopback else "any"
    return found


def network_facts(pid: int) -> ContainerFacts:
    """The listeners, and the settings that decide who may listen and ping."""
    facts: ContainerFacts = {(Aspect.LISTENS, f"{number}/{protocol}"): at for (number, protocol), at in listeners(pid).items()}
    with network_of(pid):
        return facts | {(Aspect.SYSCTL, name): " ".join(Path("/proc/sys/net", name).read_text().split()) for name in SYSCTLS}


def resolve(pid: int, name: str) -> str | None:
    """The IPv4 address of a name, as a container's C library finds it: in /etc/hosts, or else at the first name server."""
    for words in _lines(pid, "/etc/hosts"):
        if name.lower() in map(str.lower, words[1:]) and "." in words[0]:
            return words[0]
    servers = [words[1] for words in _lines(pid, "/etc/resolv.conf") if words[:1] == ["nameserver"]]
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    question = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + labels + struct.pack(">B2H", 0, 1, 1)
    with network_of(pid), socket.socket(type=socket.SOCK_DGRAM) as asker, contextlib.suppress(OSError):
        asker.settimeout(NAME_SERVER_SECONDS)
        asker.connect((servers[0] if servers else "127.0.0.1", 53))
        asker.send(question)
        answer = asker.recv(4096)
        # An answer to this question ends with an address.
        if answer[6:8] != b"\0\0":
            return socket.inet_ntoa(answer[-4:])
    return None


def _lines(pid: int, path: str) -> list[list[str]]:
    file = Path(f"/proc/{pid}/root{path}")
    text = file.read_text() if file.is_file() and not file.is_symlink() else ""
    return [line.partition("#")[0].split() for line in text.splitlines()]


def reaches(caller: int, address: str, port: Port, receivers: list[int]) -> bool:
    """Whether a connection is accepted, or a datagram arrives in the network of one of the processes `receivers`."""
    number, protocol = port
    if protocol == "tcp":
        with network_of(caller), socket.socket() as connection:
            connection.settimeout(PACKET_SECONDS)
            return connection.connect_ex((address, number)) == 0
    # A server need not answer a stranger's datagram, but a raw socket gets a copy of each that is delivered.
    token = uuid.uuid4().bytes
    with contextlib.ExitStack() as stack:
        taps = []
        for receiver in receivers:
            with network_of(receiver):
                taps.append(stack.enter_context(socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_UDP)))
        with network_of(caller), socket.socket(type=socket.SOCK_DGRAM) as sender, contextlib.suppress(OSError):
            sender.sendto(token, (address, number))
        # Other traffic must not keep the probe here.
        for _ in range(1000):
            ready = select.select(taps, [], [], PACKET_SECONDS)[0]
            if not ready or any(tap.recv(65536).endswith(token) for tap in ready):
                return bool(ready)
    return False
