"""The shop's web tier. `POST /` orders the item in its body, and `GET /` counts the booked orders."""

import http.server
import json
import os
import signal
import threading
import uuid

from services import UNAVAILABLE, query, queue

GREETING = f"{os.environ['GREETING']} from {os.environ['MEGAM_INSTANCE']} on {os.environ['MEGAM_NODE']}"


class Shop(http.server.BaseHTTPRequestHandler):
    timeout = 5

    def do_GET(self) -> None:
        if self.path == "/health":
            return self.answer(200, "healthy")
        try:
            count = query("SELECT count(*) FROM orders")[0][0]
        except UNAVAILABLE:
            return self.answer(503, "the database is unreachable; try again")
        return self.answer(200, f"{count} orders are booked")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or not 0 < int(length) <= 1000:
            return self.answer(400, "send the item as the body, in at most 1000 bytes")
        order = {"id": uuid.uuid4().hex, "item": self.rfile.read(int(length)).decode(errors="replace")}
        try:
            queue("orders", json.dumps(order))
        except UNAVAILABLE:
            return self.answer(503, "the queue is unreachable; try again")
        return self.answer(202, f"order {order['id']} is taken")

    def answer(self, status: int, text: str) -> None:
        body = f"{GREETING}: {text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        if not self.requestline.startswith("GET /health "):
            super().log_request(code, size)


host, port = os.environ["MEGAM_NODE_ADDRESS"], int(os.environ["PORT"])
with http.server.ThreadingHTTPServer((host, port), Shop) as server:
    # Closing the server then waits for the requests that have begun.
    server.daemon_threads = False
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    with open(os.environ["MEGAM_OUTPUTS"], "a") as outputs:
        print(f"url=http://{host}:{port}/", file=outputs)
    server.serve_forever()
