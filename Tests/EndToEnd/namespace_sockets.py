"""Sockets of the test's own process in the network of one of its hosts. They need root."""

import contextlib
import ctypes
import os
import socket
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from hosts import Host

CLONE_NEWNET = 0x40000000


def socket_in(host: Host) -> socket.socket:
    """A new TCP socket. It stays in the network in which it was made, so only a short-lived thread enters that."""

    def make() -> socket.socket:
        with open(f"/proc/{host.holder.pid}/ns/net") as network:
            assert ctypes.CDLL(None, use_errno=True).setns(network.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        return socket.socket()

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(make).result()


@contextlib.contextmanager
def forwarding(port: int, host: Host) -> Iterator[None]:
    """Leads a port of the test's loopback to the same port of the host's, so that one URL holds in both."""

    def copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65_536):
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)

    def serve(near: socket.socket) -> None:
        with near, contextlib.suppress(OSError), socket_in(host) as far:
            far.connect(("127.0.0.1", port))
            threading.Thread(target=copy, args=[near, far], daemon=True).start()
            copy(far, near)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()

    with socket.create_server(("127.0.0.1", port)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            # Closing alone would not end the thread's `accept`.
            listener.shutdown(socket.SHUT_RDWR)
