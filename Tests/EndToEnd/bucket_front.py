"""A TLS proxy on loopback before an S3 store. It counts requests and connections, and lets a test disturb them."""

import contextlib
import http.client
import http.server
import ssl
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

DROP = 0


@dataclass
class Request:
    method: str
    path: str
    #: Their names are in lower case.
    headers: dict[str, str]
    #: The client's port.
    connection: int


#: It may change a request. It returns None to pass it on, or else a status to answer with, or DROP to close the connection.
Disturbance = Callable[[Request], int | None]


class Front(http.server.ThreadingHTTPServer):
    """Serves at `url`, and lists what it gets in `requests`."""

    request_queue_size = 128

    def __init__(self, store: str, certificate: Path, key: Path) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.store, self.url = store, f"https://127.0.0.1:{self.server_port}"
        self.requests: list[Request] = []
        self.disturbance: Disturbance | None = None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    @contextlib.contextmanager
    def disturbed(self, disturbance: Disturbance) -> Iterator[None]:
        self.disturbance = disturbance
        try:
            yield
        finally:
            self.disturbance = None

    def cost(self, action: Callable[[], object]) -> tuple[int, int]:
        """Returns the numbers of requests and of connections that an action uses."""
        start = len(self.requests)
        action()
        made = self.requests[start:]
        return len(made), len({request.connection for request in made})


class _Handler(http.server.BaseHTTPRequestHandler):
    server: Front
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # Clients are killed in the middle of their requests.
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        request = Request(self.command, self.path, {name.lower(): value for name, value in self.headers.items()}, self.client_address[1])
        self.server.requests.append(request)
        status = disturb(request) if (disturb := self.server.disturbance) else None
        if status == DROP:
            self.close_connection = True
        elif status is not None:
            self.answer(status, {}, b"")
        else:
            with contextlib.closing(http.client.HTTPConnection(self.server.store)) as store:
                store.request(request.method, request.path, body or None, request.headers)
                reply = store.getresponse()
                self.answer(reply.status, {name.lower(): value for name, value in reply.getheaders()}, reply.read())

    do_HEAD = do_PUT = do_POST = do_DELETE = do_GET

    def answer(self, status: int, headers: dict[str, str], body: bytes) -> None:
        self.send_response_only(status)
        for name, value in ({"content-length": str(len(body))} | headers).items():
            if name != "transfer-encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
