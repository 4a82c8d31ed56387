"""The database and the queue, both found through the environment."""

import contextlib
import json
import os
import urllib.parse
import urllib.request

import psycopg2

# The database or the queue is away. Both come back by themselves, so the caller tries again.
UNAVAILABLE = (psycopg2.OperationalError, psycopg2.InterfaceError, OSError)


def query(statement: str, *values: str) -> list[tuple]:
    """Runs one statement. libpq reads the password from PGPASSWORD."""
    env = os.environ
    connection = psycopg2.connect(
        host=env["DB_HOST"], port=env["DB_PORT"], user=env["DB_USER"], dbname=env["DB_NAME"], connect_timeout=5
    )
    with contextlib.closing(connection), connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else []


def queue(path: str, body: str = "", **parameters: str) -> dict | None:
    """Posts to one of the assembly's queues; returns the answer, if it has a body."""
    url = f"{os.environ['MEGAM_QUEUES']}/{path}?{urllib.parse.urlencode(parameters)}"
    with urllib.request.urlopen(url, body.encode(), timeout=60) as answer:
        return json.loads(answer.read() or "null")
