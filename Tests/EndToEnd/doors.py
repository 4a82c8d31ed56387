"""Doors on a site, with Debian's HAProxy on loopback, and a component to put behind them."""

import base64
import contextlib
import http.client
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Processes, Server, free_ports
from launch_harness import Agent, MachineAgent, Programs, Site, component, running_site
from live_folder import contents_in
from waiting import Complaint, no_complaint, wait_until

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
        self.rfile.read(int(self.headers["Content-Length"] or 0))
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
        # A member's gulpd is its agent too.
        gulpd = agent.member if isinstance(agent, MachineAgent) else agent
        gulpd.flags = (
            *gulpd.flags, "--agent-labels", "door=true", "--agent-door-tcp-ports", "1024-65535",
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
        return self.agent.log.count("the ingress node has reloaded HAProxy")

    def get(self, host: str, path: str = "/", tls: ssl.SSLContext | None = None, source: str = "127.0.0.1", **headers: str) -> tuple[int, str]:
        """Returns the status with the body, or with the target of a redirect; 0 and the error if nothing answers."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=30, source_address=(source, 0))
        try:
            if tls:
                connection.sock = tls.wrap_socket(socket.create_connection(("127.0.0.1", self.https), 30, (source, 0)), server_hostname=host)
            connection.request("GET", path, headers={"Host": host} | {name.replace("_", "-"): value for name, value in headers.items()})
            answer = connection.getresponse()
            return answer.status, answer.getheader("Location") or answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)
        finally:
            connection.close()

    def log_in(self, host: str, password: str) -> tuple[int, str]:
        """Like `get`, as the user that a route has by default."""
        return self.get(host, Authorization="Basic " + base64.b64encode(f"admin:{password}".encode()).decode())

    def wrk(self, host: str, *headers: str) -> list[str]:
        return wrk(f"http://127.0.0.1:{self.http}/", f"Host: {host}", *headers)

    def wait_status(self, status: int, host: str, path: str = "/", tls: ssl.SSLContext | None = None) -> None:
        wait_until(lambda: (answer := self.get(host, path, tls))[0] == status or Complaint(answer), f"{status} from {host}{path}")

    def haproxy_pids(self) -> list[int]:
        """HAProxy's processes are known by their working directory."""
        found = []
        for path, name in contents_in(Path("/proc"), "[0-9]*/comm").items():
            with contextlib.suppress(OSError):
                if name == b"haproxy\n" and path.with_name("cwd").readlink() == self.directory.resolve():
                    found.append(int(path.parent.name))
        return found

    def start_haproxy(self) -> None:
        """Starts HAProxy from the door's files, as the package's unit does."""
        argv = ["/usr/sbin/haproxy", "-W", "-D", "-S", "unix@master.sock,mode,600", "-C", self.directory, "-f", "current/haproxy.cfg"]
        subprocess.run(argv, check=True, capture_output=True, timeout=60)

    def end_haproxy(self) -> None:
        """Kills HAProxy, which outlives its agent by design."""

        def kill() -> list[int]:
            found = self.haproxy_pids()
            for pid in found:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return found

        wait_until(lambda: no_complaint(kill()), "HAProxy to end")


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


def wrk(url: str, *headers: str, seconds: int = 3_600, connections: int = 4) -> list[str]:
    """Returns wrk's command line. Over TLS it asks for the certificate of the URL's host, which must therefore resolve."""
    return ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout", "30s", *(f"-H{header}" for header in headers), url]


def answered(report: str) -> int:
    """Returns the number of requests in wrk's report, and fails if one of them has failed."""
    count = re.search(r"(\d+) requests in", report)
    assert count and int(count[1]) > 0 and "Socket errors" not in report and "Non-2xx" not in report, report
    return int(count[1])


@contextlib.contextmanager
def no_request_fails(*commands: list[str]) -> Iterator[None]:
    """Runs these commands of `wrk` during the block. One may begin with a program that execs it, such as `nsenter`."""
    loads = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for command in commands]
    try:
        yield
        have_lasted = all(load.poll() is None for load in loads)
    finally:
        for load in loads:
            load.send_signal(signal.SIGINT)
        reports = [load.communicate(timeout=60)[0] for load in loads]
    assert have_lasted, reports
    print("requests without a failure:", [answered(report) for report in reports])


def update_roll_back_and_drain(
    megam: Callable[..., Any], name: str, update: Callable[[str], Any], served: Callable[[], str], node: Callable[[], str]
) -> None:
    """Takes an assembly from version 1 to 11, rolls it back, and drains a node.

    `megam(*arguments)` fails unless it exits with 0. `update(version)` waits for its end. `served()` asks a door for the
    version, and `node()` chooses the node to drain.
    """
    for version in range(2, 12):
        update(str(version))
        assert served() == str(version)
    megam("rollback", name, "--wait")
    assert served() == "10"
    megam("drain", node(), "--wait")
    assert served() == "10"
