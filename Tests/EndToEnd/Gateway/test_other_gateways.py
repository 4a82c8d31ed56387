"""`megam` turns to another gateway of its cluster: docs/operate/servers.md. Packages/test_servers.py has the real servers."""

import contextlib
import json
import ssl
import subprocess
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from certificates import Authority, Identity
from harness import clean_environment, free_ports
from launch_harness import Programs

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("megam is gulp's")]

FIRST, SECOND, THIRD = "127.0.0.1", "127.0.0.2", "127.0.0.3"


class Server:
    """Stands for a gateway behind the ingress. It answers each GET with an empty list, and drops the connection of any change."""

    def __init__(self, host: str, port: int, identity: Identity) -> None:
        self.calls: list[str] = []
        calls = self.calls

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                calls.append("GET")
                body = json.dumps({"items": []}).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Megam-Gateways", f"{FIRST} {SECOND} {THIRD}")
                self.end_headers()
                self.wfile.write(body)

            def do_POST(self) -> None:
                calls.append("POST")

            def log_message(self, *_: object) -> None:
                pass

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.cert, identity.key)
        self.server = ThreadingHTTPServer((host, port), Handler)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


class Cluster:
    """Three addresses, of which a stranger has the second."""

    def __init__(self, programs: Programs, folder: Path, cleanup: contextlib.ExitStack) -> None:
        (port,) = free_ports(1)
        names = tuple(f"IP:{host}" for host in (FIRST, SECOND, THIRD))
        own, foreign = (Authority(folder / name).issue("page", names) for name in ("own", "foreign"))
        self.first, self.stranger, self.third = (
            cleanup.enter_context(contextlib.closing(Server(host, port, identity))) for host, identity in [(FIRST, own), (SECOND, foreign), (THIRD, own)]
        )  # fmt: skip
        self.program = programs.megam
        self.environment = clean_environment(
            XDG_CONFIG_HOME=str(folder), MEGAM_GATEWAY=f"https://{FIRST}:{port}", MEGAM_KEY="a-key", MEGAM_CACERT=str(own.ca),
        )  # fmt: skip

    def megam(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *words], env=self.environment, capture_output=True, text=True, timeout=120)


@pytest.fixture
def cluster(programs: Programs, tmp_path: Path) -> Iterator[Cluster]:
    with contextlib.ExitStack() as cleanup:
        cluster = Cluster(programs, tmp_path, cleanup)
        assert cluster.megam("list").returncode == 0
        yield cluster


def test_a_key_outlives_its_server_and_reaches_no_stranger(cluster: Cluster) -> None:
    cluster.first.close()
    done = cluster.megam("list")
    assert (done.returncode, done.stderr) == (0, "")
    assert cluster.third.calls and not cluster.stranger.calls


def test_a_change_that_may_have_arrived_goes_to_no_other_gateway(cluster: Cluster) -> None:
    done = cluster.megam("stop", "shop")
    assert done.returncode != 0 and "it may have been done" in done.stderr
    assert cluster.first.calls.count("POST") == 1 and "POST" not in cluster.third.calls
