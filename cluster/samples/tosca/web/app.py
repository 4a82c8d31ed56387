"""Serves one page, and reports its requests a second to the agent."""

import contextlib
import os
import socket
import socketserver
import threading
import time
from http.server import BaseHTTPRequestHandler
from pathlib import Path

PAGE = Path(__file__).with_name("page.txt").read_bytes()


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    requests = 0


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.requests += 1
        self.send_response_only(200)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(PAGE)))
        self.end_headers()
        self.wfile.write(PAGE)


server = Server((os.environ["ADDRESS"], int(os.environ["PORT"])), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
feedback = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
while True:
    before = server.requests
    time.sleep(1)
    # The socket is away while gulpd restarts.
    with contextlib.suppress(OSError):
        feedback.sendto(f"requests {server.requests - before}\n".encode(), os.environ["MEGAM_METRICS"])
