"""Answers with its release. For /send it first sends to the service `sink` for a second, and answers with the bytes a second."""

import signal
import socket
import socketserver
import sys
import time
from http.server import BaseHTTPRequestHandler

RELEASE = "release 0"


def send_to_sink() -> float:
    """Counts only the bytes that the sink confirms."""
    block = bytes(1 << 20)
    with socket.create_connection(("sink", 9000)) as sink:
        began = time.monotonic()
        while time.monotonic() - began < 1:
            sink.sendall(block)
        sink.shutdown(socket.SHUT_WR)
        return int(sink.recv(100)) / (time.monotonic() - began)


class Page(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        text = str(send_to_sink()) if self.path == "/send" else RELEASE
        self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n{text}".encode())


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    socketserver.TCPServer(("", 8000), Page).serve_forever()
