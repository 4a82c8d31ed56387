"""Members that start by discovery, and the web servers and certificates that their tests need."""

import contextlib
import http.server
import json
import select
import socket
import ssl
import subprocess
import threading
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

from harness import Member, Processes, Server, built, clean_environment, free_ports
from waiting import wait_until

Request = http.server.BaseHTTPRequestHandler


class Seeker(Member):
    """A member without `--initial-cluster`."""

    @classmethod
    def make(cls, server: Server, processes: Processes, name: str, *flags: str) -> "Seeker":
        return cls(server, processes, name, *free_ports(2), processes.directory / name, "", ["--election-timeout=500", *flags])

    def argv(self) -> list:
        words = super().argv()
        place = words.index("--initial-cluster")
        return words[:place] + words[place + 2 :]

    @property
    def peer_url(self) -> str:
        return f"http://127.0.0.1:{self.peer_port}"

    def wait_log(self, text: str = "waiting for the other founders") -> "Seeker":
        wait_until(lambda: text in self.log or not self.is_running, f"{self.name} to log '{text}'")
        assert text in self.log
        return self

    def assert_refused(self, text: str) -> None:
        """The member ends with this error and has written nothing."""
        assert self.wait_end() == 1
        assert text in self.log.splitlines()[-1]
        assert not self.data.exists()


def ask(url: str, method: str = "GET", body: bytes | None = None) -> tuple[int, str]:
    """Returns the status and the body; the status is 0 if nobody listens."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, body, method=method), timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except urllib.error.URLError as error:
        return 0, str(error)


def put(url: str, value: str) -> tuple[int, str]:
    return ask(url, "PUT", urllib.parse.urlencode({"value": value}).encode())


def registered(url: str) -> list[str]:
    return [node["value"].split("=")[0] for node in json.loads(ask(url)[1])["node"].get("nodes", [])]


def run(*argv: object, expect: int = 0) -> str:
    """Returns the output of a command, or its errors if it is expected to fail."""
    done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, timeout=200, env=clean_environment())
    assert done.returncode == expect, done.stdout + done.stderr
    return (done.stderr if expect else done.stdout).strip()


def control(member: Member, *arguments: str) -> str:
    """Returns the output of gulpctl. Refusals that a busy machine causes are retried, and so is a put during an election."""
    argv = [built("gulpctl"), f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments]

    def attempt() -> subprocess.CompletedProcess | None:
        done = subprocess.run(argv, capture_output=True, text=True, timeout=200, env=clean_environment())
        passing = ["unhealthy cluster", "in sync with leader", *(["request timed out", "leader changed"] if arguments[0] == "put" else [])]
        return None if any(text in done.stderr for text in passing) else done

    done = wait_until(attempt, f"{arguments} to pass the leader's checks")
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.strip()


def listed_members(member: Member) -> list[list[str]]:
    """The rows of `member list` after a linearizable read: id, state, name, peer URLs, client URLs, whether it is a learner."""
    control(member, "get", "anything")
    return [line.split(", ") for line in control(member, "member", "list").splitlines()]


def assert_one_cluster(*members: Seeker) -> None:
    for member in members:
        member.wait_ready()
    lists = [json.loads(ask(f"http://{member.endpoint}/v3/cluster/member/list", "POST", b"{}")[1]) for member in members]
    assert len({found["header"]["cluster_id"] for found in lists}) == 1
    assert {entry["peerURLs"][0] for entry in lists[0]["members"]} == {member.peer_url for member in members}


def make_certificate(folder: Path, names: str) -> tuple[Path, Path]:
    """Returns a certificate that is its own authority, and its key."""
    certificate, key = folder / "certificate.pem", folder / "key.pem"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
        "-addext", f"subjectAltName={names}", "-out", certificate, "-keyout", key)  # fmt: skip
    return certificate, key


@contextlib.contextmanager
def web_server(answer: Callable[[Request, bytes], tuple[int, str] | None], identity: tuple[Path, Path] | None = None) -> Iterator[int]:
    """Serves on loopback, and yields the port. The text of a 307 is its location."""

    class Handler(Request):
        def do_GET(self) -> None:
            with contextlib.suppress(OSError):
                if reply := answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0)))):
                    self.send_response(reply[0])
                    if reply[0] == 307:
                        self.send_header("Location", reply[1])
                    self.end_headers()
                    self.wfile.write(reply[1].encode())

        do_PUT = do_POST = do_CONNECT = do_GET

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*identity)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def tunnel(request: Request, port: int) -> None:
    """Answers a CONNECT with a connection to a port of loopback."""
    with socket.create_connection(("127.0.0.1", port)) as far:
        request.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
        other = {request.connection: far, far: request.connection}
        while True:
            side = select.select(list(other), [], [])[0][0]
            if not (data := side.recv(65536)):
                return
            other[side].sendall(data)
