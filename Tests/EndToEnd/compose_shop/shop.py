"""A shop whose every page needs Redis and PostgreSQL. Its worker moves orders from the first to the second."""

import http.server
import json
import os
import signal
import socket
import sys
import threading
import time
import urllib.parse
from pathlib import Path

import psycopg2

# It ends at once, so a request that still reaches a stopped run fails.
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
VERSION = f"{Path('/app/edition').read_text()} {os.environ['BANNER']}"
REDIS = urllib.parse.urlsplit(os.environ["REDIS_URL"])
database = psycopg2.connect(os.environ["DATABASE_URL"])
database.autocommit = True
queue = socket.create_connection((REDIS.hostname, REDIS.port)).makefile("rwb")
lock = threading.Lock()


def redis(command: str) -> str | None:
    """Returns a number or a word as text, and None for nil."""
    with lock:
        queue.write(f"{command}\r\n".encode())
        queue.flush()
        line = queue.readline().decode().strip()
        assert line[0] in ":$", line
        return None if line == "$-1" else queue.readline().decode().strip() if line[0] == "$" else line[1:]


def sql(statement: str, *values: str) -> list[tuple]:
    with database.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else []


class Pages(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", 65536

    def do_GET(self) -> None:
        orders = [name for (name,) in sql("SELECT name FROM orders ORDER BY name")]
        # Most requests are under way at any moment, and the load leaves CPU for the cluster.
        time.sleep(0.05)
        self.answer({"version": VERSION, "visits": int(redis("INCR visits")), "orders": orders})

    def do_POST(self) -> None:
        self.answer({"waiting": int(redis(f"LPUSH orders {self.path[1:]}"))})

    def answer(self, value: dict) -> None:
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


sql("SELECT pg_advisory_xact_lock(1); CREATE TABLE IF NOT EXISTS orders (name text)")
if sys.argv[1] == "web":
    http.server.ThreadingHTTPServer.request_queue_size = 256
    http.server.ThreadingHTTPServer(("", 8000), Pages).serve_forever()
while True:
    if order := redis("RPOP orders"):
        sql("INSERT INTO orders VALUES (%s)", order)
    time.sleep(0.2)
