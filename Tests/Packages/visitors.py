"""Clients that reach a cluster from outside, at its public address."""

import http.client
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from waiting import Complaint, wait_until


class Visitor:
    """It calls from `source`, and trusts only the certificate `authority`. Every name leads it to `address`."""

    def __init__(self, address: str, authority: str, source: str = "203.0.113.7") -> None:
        self.address, self.source = address, source
        self.trust = ssl.create_default_context(cadata=authority)
        subprocess.run(["ip", "address", "replace", source, "dev", "lo"], check=True)

    def connect(self, port: int, seconds: float) -> socket.socket:
        return socket.create_connection((self.address, port), seconds, (self.source, 0))

    def probe(self, port: int) -> str:
        """`open`, `refused` by the machine, or `dropped` by the firewall."""
        try:
            with self.connect(port, 2):
                return "open"
        except ConnectionRefusedError:
            return "refused"
        except TimeoutError:
            return "dropped"

    def ask(self, host: str, path: str = "/", body: str | None = None, seconds: float = 60, headers: dict[str, str] | None = None) -> str:
        """Sends a request by HTTPS, and returns the status and the body, or else the error."""
        try:
            with closing(http.client.HTTPConnection(host)) as connection:
                connection.sock = self.trust.wrap_socket(self.connect(443, seconds), server_hostname=host)
                connection.request("GET" if body is None else "POST", path, body, headers or {})
                answer = connection.getresponse()
                return f"{answer.status} {answer.read().decode()}"
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    def expect(self, host: str, beginning: str, seconds: float) -> None:
        def is_served() -> bool | Complaint:
            answer = self.ask(host)
            return answer.startswith(beginning) or Complaint(answer)

        wait_until(is_served, f"{host} to answer {beginning!r}", seconds=seconds)

    @contextmanager
    def load(self, host: str, clients: int = 3) -> Iterator[list[str]]:
        """Asks again and again during the block, and gathers the answers."""
        answers: list[str] = []
        ended = threading.Event()

        def keep_asking() -> None:
            # The pause leaves CPU for the cluster.
            while not ended.wait(0.15):
                answers.append(self.ask(host))

        with ThreadPoolExecutor(clients) as threads:
            running = [threads.submit(keep_asking) for _ in range(clients)]
            try:
                yield answers
            finally:
                ended.set()
        for client in running:
            client.result()
