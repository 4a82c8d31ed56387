"""Clients that try a TLS port, and the member's log of what it rejected."""

import json
import socket
import ssl
import subprocess
import warnings
from collections.abc import Callable
from pathlib import Path

from certificates import Identity
from harness import Member, clean_environment, current_etcd_program
from waiting import wait_until

VERSION_REQUEST = b"GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"


def context_of(identity: Identity | None, newest: ssl.TLSVersion | None = None) -> ssl.SSLContext:
    """A client that shows `identity` and accepts any server."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if identity:
        context.load_cert_chain(identity.cert, identity.key)
    if newest:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            context.minimum_version = context.maximum_version = newest
        context.set_ciphers("ALL:@SECLEVEL=0")
    return context


def dial(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout=30)


def read_to_end(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(1 << 16), b""))


def ask_version(connection: socket.socket, context: ssl.SSLContext | None, **options: object) -> bytes:
    """The answer to a request; nothing if the connection was refused."""
    try:
        with context.wrap_socket(connection, **options) if context else connection as stream:
            stream.sendall(VERSION_REQUEST)
            return read_to_end(stream)
    except (ssl.SSLError, ConnectionError):
        return b""


def is_served(port: int, context: ssl.SSLContext | None) -> bool:
    return ask_version(dial(port), context).startswith(b"HTTP/1.1 200")


def shown_certificate(port: int, context: ssl.SSLContext) -> bytes:
    with context.wrap_socket(dial(port)) as stream:
        return stream.getpeercert(binary_form=True)


def der(certificate: Path) -> bytes:
    return ssl.PEM_cert_to_DER_cert(certificate.read_text())


def log_lines(member: Member, message: str) -> list[dict]:
    whole = member.log.rpartition("\n")[0]
    return [json.loads(line) for line in whole.splitlines() if line.startswith("{") and message in line]


def rejection(member: Member, port: int, attempt: Callable[[socket.socket], bytes]) -> dict:
    """Makes an attempt that must get no answer, and returns the line that the member logs for that very connection."""
    with dial(port) as connection:
        source = f"127.0.0.1:{connection.getsockname()[1]}"
        assert attempt(connection) == b""
    return rejection_of(member, source)


def rejection_of(member: Member, source: str) -> dict:
    def logged() -> list[dict]:
        return [line for line in log_lines(member, "rejected connection") if line["remote-addr"] == source]

    return wait_until(logged, f"{member.name} to log the rejection of {source}")[-1]


def etcdctl(endpoints: str, *arguments: object, cwd: Path | None = None) -> str:
    """The output of a call of etcdctl 3.5.16 that must succeed."""
    argv = [current_etcd_program("etcdctl"), f"--endpoints={endpoints}", "--command-timeout=30s", "--dial-timeout=30s"]
    done = subprocess.run([*argv, *arguments], env=clean_environment(), cwd=cwd, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def curl(identity: Identity, *arguments: object) -> str:
    argv = ["curl", "-sS", "--max-time", "30", "--cacert", identity.ca, "--cert", identity.cert, "--key", identity.key]
    done = subprocess.run([*argv, *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout
