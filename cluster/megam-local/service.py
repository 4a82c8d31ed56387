"""The way by which an engine inside a machine creates other machines.

Every machine sees one Unix socket of the host. A request there needs a token that root on the host has used before, and it runs with
the settings of the host. The service starts with the first machine and ends at the clean-up.
"""

import hashlib
import json
import os
import socket
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import calls
from cloud import Cloud
from host import CloudError, locked
from machine import SOCKET_FOLDER as INSIDE

LONGEST_REQUEST = 1 << 18
REQUEST_SECONDS = 10
CONNECTIONS = 64
# A service leaves this file in its folder. One that an earlier release has started lacks calls, and is replaced.
GENERATION = "generation-2"


def token_file(cloud: Cloud, request: dict) -> Path | None:
    token = request.get("credentials", {}).get("token")
    return cloud.tokens / hashlib.sha256(token.encode()).hexdigest() if token else None


def is_serving(cloud: Cloud) -> bool:
    return cloud.group("service").is_running() and (cloud.socket_folder / GENERATION).exists()


def admit(cloud: Cloud, request: dict) -> None:
    """Accepts the token of root's request from now on if its cluster has machines, and starts the service unless it runs."""
    file, group = token_file(cloud, request), cloud.group("service")
    if not file or not calls.owned(cloud, request["owner"]) or file.exists() and is_serving(cloud):
        return
    with locked(cloud.directory):
        if not calls.owned(cloud, request["owner"]):
            return
        cloud.tokens.mkdir(0o700, exist_ok=True)
        file.touch()
        if is_serving(cloud):
            return
        group.end()
        (cloud.socket_folder / GENERATION).touch()
        # The path of a socket has at most 107 bytes.
        os.chdir(cloud.socket_folder)
        Path("socket").unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX) as listener, open(cloud.socket_folder / "log", "a", opener=private) as log:
            listener.bind("socket")
            os.chmod("socket", 0o666)
            listener.listen(CONNECTIONS)
            serve: list[str | Path] = [sys.executable, "-BEs", Path(__file__).with_name("megam-local"), "serve", json.dumps(cloud.settings), str(listener.fileno())]
            command = [*group.prefix(), "setsid", "--fork", *serve]
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[listener.fileno()], cwd="/", check=True)


def private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


def serve(cloud: Cloud, descriptor: int) -> None:
    listener = socket.socket(fileno=descriptor)
    free = threading.Semaphore(CONNECTIONS)

    def attend(connection: socket.socket) -> None:
        try:
            with connection, suppress(ConnectionError, TimeoutError):
                connection.sendall(json.dumps(respond(cloud, receive(connection))).encode())
        finally:
            free.release()

    while free.acquire():
        threading.Thread(target=attend, args=[listener.accept()[0]]).start()


def receive(connection: socket.socket) -> bytes:
    deadline, data = time.monotonic() + REQUEST_SECONDS, bytearray()
    while len(data) <= LONGEST_REQUEST:
        connection.settimeout(max(deadline - time.monotonic(), 0.001))
        if not (part := connection.recv(65536)):
            break
        data += part
    connection.settimeout(REQUEST_SECONDS)
    return bytes(data)


def respond(cloud: Cloud, data: bytes) -> dict:
    try:
        request = json.loads(data)
        file = token_file(cloud, request)
    except (ValueError, AttributeError, RecursionError):
        file = None
    try:
        if not file or not file.exists():
            raise CloudError("credentials", detail="the host does not know this token", advice="use the cloud that this cluster was created with")
        return calls.answer(cloud.for_cluster(request.get("settings", {})), request)
    except CloudError as error:
        return error.answer


def forward(request: dict) -> dict:
    """Sends a request from inside a machine to the host."""
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(str(INSIDE / "socket"))
        except OSError as error:
            advice = "run `megam clusters list` as root on the host, which starts it again"
            raise CloudError("unreachable", detail=f"the host's service does not answer: {error.strerror}", advice=advice) from None
        try:
            connection.sendall(json.dumps(request).encode())
            connection.shutdown(socket.SHUT_WR)
            return json.load(connection.makefile("rb"))
        except (OSError, ValueError):
            raise CloudError("no-answer", detail="the host's service has failed", advice="read service/log in the cloud's directory") from None
