"""Finds a container's listeners, and tries names and ports from sockets that are made in its network."""

import contextlib
import ctypes
import os
import re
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
# A port with several listeners counts by the last of these that it has.
LISTENING_PLACES = ("loopback", "own", "any")
PROTOCOLS = {"tcp": socket.IPPROTO_TCP, "udp": socket.IPPROTO_UDP}
TCP_SYN = 2
OPEN = "open"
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
    """The ports on which a container's own processes listen, each at `loopback`, at its `own` address or at `any`."""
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
                place = "loopback" if is_loopback else "own" if int(address, 16) else "any"
                found[port] = max(place, found.get(port, place), key=LISTENING_PLACES.index)
    return found


def own_addresses(pid: int) -> set[str]:
    """The IPv4 addresses of a container's network, without loopback."""
    local = re.findall(r"(\S+)\n\s+/32 host LOCAL", Path(f"/proc/{pid}/net/fib_trie").read_text())
    return {address for address in local if not address.startswith("127.")}


def network_facts(pid: int) -> ContainerFacts:
    """The listeners, and the settings that decide who may listen and ping."""
    facts: ContainerFacts = {(Aspect.LISTENS, f"{number}/{protocol}"): at for (number, protocol), at in listeners(pid).items()}
    with network_of(pid):
        return facts | {(Aspect.SYSCTL, name): " ".join(Path("/proc/sys/net", name).read_text().split()) for name in SYSCTLS}


def resolve(pid: int, name: str) -> list[str]:
    """The IPv4 addresses of a name, as a container's C library finds them: in /etc/hosts, or else at the first name server."""
    if listed := [words[0] for words in _lines(pid, "/etc/hosts") if name.lower() in map(str.lower, words[1:]) and "." in words[0]]:
        return listed
    servers = [words[1] for words in _lines(pid, "/etc/resolv.conf") if words[:1] == ["nameserver"]]
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    question = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + labels + struct.pack(">B2H", 0, 1, 1)
    with network_of(pid), socket.socket(type=socket.SOCK_DGRAM) as asker, contextlib.suppress(OSError):
        asker.settimeout(NAME_SERVER_SECONDS)
        asker.connect((servers[0] if servers else "127.0.0.1", 53))
        asker.send(question)
        records = asker.recv(4096)[len(question) :]
        # An address follows its type A, its class IN, its time to live and its length.
        return [socket.inet_ntoa(address) for address in re.findall(rb"(?s)\x00\x01\x00\x01.{4}\x00\x04(.{4})", records)]
    return []


def _lines(pid: int, path: str) -> list[list[str]]:
    file = Path(f"/proc/{pid}/root{path}")
    text = file.read_text() if file.is_file() and not file.is_symlink() else ""
    return [line.partition("#")[0].split() for line in text.splitlines()]


def call(caller: int, address: str, port: Port, receivers: list[int]) -> str | None:
    """Tries a port from the network of `caller`. The answer is OPEN if a connection is accepted, or a datagram arrives in the network of
    one of the processes `receivers`. It is like `refused at 8000` if a connection arrives there and finds no listener, and else None.
    """
    number, protocol = port
    with contextlib.ExitStack() as stack:
        # A raw socket gets a copy of each packet that is delivered, also if no program listens or answers.
        taps = []
        for receiver in receivers:
            with network_of(receiver):
                taps.append(stack.enter_context(socket.socket(type=socket.SOCK_RAW, proto=PROTOCOLS[protocol])))
        with network_of(caller):
            sender = stack.enter_context(socket.socket(type=socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM))
        sender.settimeout(PACKET_SECONDS)
        sender.bind(("", 0))
        if protocol == "udp":
            token = uuid.uuid4().bytes
            with contextlib.suppress(OSError):
                sender.sendto(token, (address, number))
            return OPEN if any(packet.endswith(token) for packet in _packets(taps, PACKET_SECONDS)) else None
        # Address translation keeps the source port, so that tells this connection from all others.
        own_port = sender.getsockname()[1]
        if sender.connect_ex((address, number)) == 0:
            return OPEN
        for packet in _packets(taps, 0):
            source, target, flags = struct.unpack_from(">2H9xB", packet)
            if source == own_port and flags & TCP_SYN:
                return f"refused at {target}"
    return None


def _packets(taps: list[socket.socket], seconds: float) -> Iterator[bytes]:
    """The packets without their IP headers, until none has come for `seconds`. Other traffic must not keep the probe here, so it counts them."""
    for _ in range(1000):
        ready = select.select(taps, [], [], seconds)[0]
        if not ready:
            return
        for tap in ready:
            packet = tap.recv(65536)
            yield packet[(packet[0] & 0xF) * 4 :]
