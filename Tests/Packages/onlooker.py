"""A host of the test's own in the provider's network: it sees the packets between machines, and tries their ports."""

import selectors
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from hosts import spawn
from local_cloud import LocalMachine
from waiting import wait_until


def open_ports(machine: LocalMachine) -> set[int]:
    """Tries all TCP ports at the machine's own address, where no firewall of the cloud is in the way."""
    found: set[int] = set()
    for first in range(1, 65_536, 500):
        with ExitStack() as stack, selectors.DefaultSelector() as selector:
            for port in range(first, min(first + 500, 65_536)):
                probe = stack.enter_context(socket.socket())
                probe.setblocking(False)
                probe.connect_ex((machine.address, port))
                selector.register(probe, selectors.EVENT_WRITE, port)
            deadline = time.monotonic() + 3
            while selector.get_map() and time.monotonic() < deadline:
                for key, _ in selector.select(0.2):
                    selector.unregister(key.fileobj)
                    if key.fileobj.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                        found.add(key.data)
    return found


@contextmanager
def capturing(machines: list[LocalMachine], path: Path) -> Iterator[Path]:
    """Writes all packets between the machines into a file."""
    sources, destinations = (" or ".join(f"{side} {machine.address}" for machine in machines) for side in ("src", "dst"))
    bridge = subprocess.check_output(["ip", "route", "get", machines[0].address], text=True).split()[2]
    process = spawn("tcpdump", "-Z", "root", "-i", bridge, "--immediate-mode", "-U", "-B", "65536", "-w", path, f"({sources}) and ({destinations})")
    try:
        wait_until(lambda: path.exists() and path.stat().st_size > 100, "the capture to begin")
        yield path
    finally:
        process.terminate()
        process.wait()
