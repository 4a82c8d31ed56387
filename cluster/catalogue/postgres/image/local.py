"""Calls this instance's Patroni and PostgreSQL."""

import base64
import http.client
import json
from contextlib import closing
from typing import Any

import psycopg2
from psycopg2.extensions import connection as Connection
from settings import SOCKETS, variable

Status = dict[str, Any]


def ask_patroni(method: str, path: str, body: Any = None, timeout: float = 10) -> str:
    """Raises an OSError without an answer, and a RuntimeError for a refusal."""
    login = base64.b64encode(f"patroni:{variable('API_PASSWORD')}".encode()).decode()
    with closing(http.client.HTTPConnection("127.0.0.1", 8008, timeout=timeout)) as connection:
        try:
            connection.request(method, path, None if body is None else json.dumps(body), {"Authorization": f"Basic {login}"})
            answer = connection.getresponse()
            text = answer.read().decode()
        except http.client.HTTPException as error:
            raise OSError(f"Patroni's answer is cut off: {error}") from None
    if answer.status >= 300:
        raise RuntimeError(text)
    return text


def status() -> Status:
    """Patroni's status of this instance; empty while Patroni does not answer."""
    try:
        return json.loads(ask_patroni("GET", "/patroni"))
    except (OSError, RuntimeError):
        return {}


def primary_status() -> Status | None:
    """Patroni's status if this instance is the primary and takes writes."""
    try:
        said = json.loads(ask_patroni("GET", "/primary"))
    except (OSError, RuntimeError):
        return None
    return said if (said.get("role"), said.get("state")) == ("primary", "running") else None


def connect(database: str = "postgres", further_options: str = "") -> Connection:
    # A failed statement would put a password into the log. The owner's limits are meant for clients.
    options = "-c log_min_error_statement=panic -c log_statement=none -c statement_timeout=0 -c transaction_timeout=0"
    connection = psycopg2.connect(host=SOCKETS, user="postgres", dbname=database, options=f"{options} {further_options}")
    connection.autocommit = True
    return connection
