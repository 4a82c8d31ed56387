"""Doors on a site, with Debian's HAProxy on loopback, and a component to put behind them."""

import contextlib
import http.client
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Processes, Server, free_ports
from launch_harness import Agent, Programs, Site, component, running_site, wait_for

# It answers with the request's headers and its own variables. After a request to upgrade, it sends back what it gets.
ECHO = r"""
import base64, hashlib, http.server, json, os
class Echo(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", 65536
    def do_GET(self):
        if self.headers["Upgrade"]:
            digest = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()).digest()
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
            self.wfile.write(b"Sec-WebSocket-Accept: " + base64.b64encode(digest) + b"\r\n\r\n")
            self.wfile.flush()
            while data := self.connection.recv(1000):
                self.connection.sendall(data)
            return
        headers = {name.lower(): self.headers.get_all(name) for name in self.headers}
        body = json.dumps({"path": self.path, "version": os.environ.get("VERSION"), **headers}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def log_message(self, *_): pass
http.server.ThreadingHTTPServer.request_queue_size = 256
http.server.ThreadingHTTPServer((os.environ["MEGAM_NODE_ADDRESS"], int(os.environ["PORT"])), Echo).serve_forever()
"""


def echo(name: str, routes: list[Any], version: str = "1", **fields: Any) -> dict[str, Any]:
    """A component that ends at once at SIGTERM, so that any request that still reaches it fails."""
    fields = {"health": {"tcp": "http", "interval": "200ms", "timeout": "10s"}, "update": {"stable-for": "0s", "linger": "1s"}} | fields
    return component(name, os.path.realpath(sys.executable), "-SEc", ECHO, ports=["http"], routes=routes, env={"VERSION": version}, **fields)


@dataclass
class Door:
    """An agent with the door's label."""

    agent: Agent
    http: int
    https: int

    @classmethod
    def on(cls, agent: Agent) -> "Door":
        """Call it before the agent starts."""
        door = cls(agent, *free_ports(2))
        agent.flags = (
            *agent.flags, "--agent-labels", "door=true", "--agent-door-tcp-ports", "1024-65535",
            "--agent-door-http", f"127.0.0.1:{door.http}", "--agent-door-https", f"127.0.0.1:{door.https}",
        )  # fmt: skip
        return door

    @property
    def directory(self) -> Path:
        return self.agent.data / "agent/door"

    @property
    def status(self) -> dict[str, Any]:
        entry = self.agent.site.keys("/megam/doors/").get(f"/megam/doors/{self.agent}")
        return entry.value if entry else {}

    @property
    def reloads(self) -> int:
        return self.agent.log.count("the door has reloaded HAProxy")

    def get(self, host: str, path: str = "/", tls: ssl.SSLContext | None = None, **headers: str) -> tuple[int, str]:
        """Returns the status with the body, or with the target of a redirect; 0 and the error if nothing answers."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=30)
        try:
            if tls:
                connection.sock = tls.wrap_socket(socket.create_connection(("127.0.0.1", self.https), 30), server_hostname=host)
            connection.request("GET", path, headers={"Host": host} | {name.replace("_", "-"): value for name, value in headers.items()})
            answer = connection.getresponse()
            return answer.status, answer.getheader("Location") or answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)
        finally:
            connection.close()

    def wait_status(self, status: int, host: str, path: str = "/", tls: ssl.SSLContext | None = None) -> None:
        wait_for(lambda: "" if (answer := self.get(host, path, tls))[0] == status else answer, 90, f"{status} from {host}{path}")

    def end_haproxy(self) -> None:
        """Kills HAProxy, which outlives its agent by design. Its processes are known by their working directory."""

        def kill() -> str:
            found = []
            for process in Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    if (process / "cwd").readlink() == self.directory.resolve() and (process / "comm").read_text() == "haproxy\n":
                        os.kill(int(process.name), signal.SIGKILL)
                        found.append(process.name)
            return " ".join(found)

        wait_for(kill, 30, "HAProxy to end")


@contextlib.contextmanager
def site_with_doors(server: Server, programs: Programs, processes: Processes, nodes: list[str], **options: Any) -> Iterator[list[Door]]:
    """A running site whose agents of these names are doors. `door.agent.site` is the site."""
    doors: list[Door] = []

    def prepare(site: Site) -> None:
        doors.extend(Door.on(site.agent(node)) for node in nodes)

    try:
        with running_site(server, programs, processes, prepare, **options):
            yield doors
    finally:
        for door in doors:
            door.end_haproxy()


def start_wrk(port: int, host: str, seconds: int, connections: int = 8) -> subprocess.Popen[str]:
    argv = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout", "30s", "-H", f"Host: {host}", f"http://127.0.0.1:{port}/"]
    return subprocess.Popen(argv, stdout=subprocess.PIPE, text=True)


def rate_without_failure(wrk: subprocess.Popen[str]) -> float:
    """Waits for wrk, and returns its requests a second. It fails if one request has."""
    report = wrk.communicate()[0]
    assert wrk.returncode == 0 and "Socket errors" not in report and "Non-2xx" not in report, report
    return float(re.search(r"Requests/sec: +([\d.]+)", report)[1])
