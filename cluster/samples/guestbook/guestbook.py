"""A guestbook. `web` takes an entry by POST and lists the published ones, `worker` publishes them, and `migrate` makes the table."""

import signal
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2

TITLE = "Guestbook"
LONGEST_ENTRY = 1000
# The web service and the worker share this folder.
DATA = Path("/data")


def sql(statement: str, *values: str) -> list[tuple]:
    """Connects each time, so it follows a database that has moved."""
    with closing(psycopg2.connect(connect_timeout=10)) as database, database, database.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else []


class Pages(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/about":
            self.answer(" ".join(path.read_text().strip() for path in sorted(DATA.glob("*.txt"))))
        else:
            self.answer_query(TITLE, "SELECT text FROM entries WHERE is_published ORDER BY id")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > LONGEST_ENTRY:
            self.answer(f"An entry has at most {LONGEST_ENTRY} bytes.", 400)
        else:
            self.answer_query("Thank you.", "INSERT INTO entries (text) VALUES (%s)", self.rfile.read(int(length)).decode(errors="replace"))

    def answer_query(self, heading: str, statement: str, *values: str) -> None:
        try:
            self.answer("\n".join([heading, *(text for (text,) in sql(statement, *values))]))
        except psycopg2.Error as error:
            self.log_error("%s", error)
            self.answer("The database is down, or not migrated yet.", 503)

    def answer(self, text: str, status: int = 200) -> None:
        body = f"{text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def publish_entries() -> None:
    while True:
        try:
            sql("UPDATE entries SET is_published = true WHERE NOT is_published")
            (DATA / "count.new").write_text(f"Entries: {sql('SELECT count(*) FROM entries')[0][0]}")
            (DATA / "count.new").replace(DATA / "count.txt")
        except psycopg2.Error as error:
            print(error, file=sys.stderr)
        time.sleep(2)


# A container's first process ignores a signal that it does not handle.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
match sys.argv[1:]:
    case ["web"]:
        with ThreadingHTTPServer(("", 8000), Pages) as server:
            # The requests that are under way at a stop are finished.
            server.daemon_threads = False
            server.serve_forever()
    case ["worker"]:
        publish_entries()
    case ["migrate"]:
        sql("CREATE TABLE IF NOT EXISTS entries (id serial PRIMARY KEY, text text, is_published boolean DEFAULT false)")
    case _:
        sys.exit(__doc__)
