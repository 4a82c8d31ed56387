"""A trial copy founds itself from the original's archive, and keeps only the data of the clients that it is made for.

docs/reference/volumes.md has the contract.
"""

import os
from collections.abc import Callable
from contextlib import closing, suppress

import clients
from psycopg2.errors import DependentObjectsStillExist
from psycopg2.extensions import connection as Connection
from psycopg2.sql import SQL, Identifier
from settings import InputError, is_trial, variable

ALL_CLIENTS = "*"
SYSTEM_DATABASES = ("postgres", "template0", "template1")
# They are the original's, and would lead a copy to an earlier moment or to another bucket.
IGNORED_INPUTS = ("RESTORE_FROM", "RESTORE_TO", "ARCHIVE_URL")

Connect = Callable[[str], Connection]


def drop_inputs() -> None:
    if is_trial():
        for name in IGNORED_INPUTS:
            os.environ.pop(name, None)


def kept_clients() -> set[str] | None:
    """None stands for all."""
    names = set(filter(None, variable("TRIAL_CLIENTS").split(",")))
    if not names:
        raise InputError("trial: TRIAL_CLIENTS names no client")
    return None if ALL_CLIENTS in names else names


def drop_others(connect: Connect, kept: set[str]) -> None:
    """Removes the databases and the users of all other clients. Nobody may reach the server meanwhile."""
    with closing(connect("postgres")) as connection, connection.cursor() as sql:
        sql.execute("SELECT datname, pg_get_userbyid(datdba) FROM pg_database")
        owners = dict(sql.fetchall())
        if missing := sorted(name for name in kept if owners.get(name) != name):
            raise InputError(f"trial: the archive has no database of {', '.join(missing)} yet; try again in some minutes")
        for name, owner in owners.items():
            if name not in SYSTEM_DATABASES and owner not in kept:
                drop_database(connect, sql, name)
        for name, is_client in clients.users(sql).items():
            if is_client and name not in kept:
                sql.execute(SQL("ALTER ROLE {} NOLOGIN PASSWORD NULL").format(Identifier(name)))
                # It may own a table in a database that stays, and then stays too, without a login.
                with suppress(DependentObjectsStillExist):
                    sql.execute(SQL("DROP ROLE {}").format(Identifier(name)))


def drop_database(connect: Connect, sql: clients.Cursor, name: str) -> None:
    """PostgreSQL refuses to drop a template, and a database with a prepared transaction or a subscription."""
    own = Identifier(name)
    sql.execute("SELECT gid FROM pg_prepared_xacts WHERE database = %s", [name])
    prepared = sql.fetchall()
    sql.execute("SELECT subname FROM pg_subscription JOIN pg_database ON subdbid = pg_database.oid WHERE datname = %s", [name])
    subscriptions = sql.fetchall()
    # A database whose removal was interrupted has this limit, and cannot be altered.
    sql.execute("SELECT datconnlimit <> -2 FROM pg_database WHERE datname = %s", [name])
    if sql.fetchone()[0]:
        sql.execute(SQL("ALTER DATABASE {} IS_TEMPLATE false ALLOW_CONNECTIONS true").format(own))
    if prepared or subscriptions:
        with closing(connect(name)) as connection, connection.cursor() as inside:
            for (transaction,) in prepared:
                inside.execute("ROLLBACK PREPARED %s", [transaction])
            for (subscription,) in subscriptions:
                for statement in "ALTER SUBSCRIPTION {} DISABLE", "ALTER SUBSCRIPTION {} SET (slot_name = NONE)", "DROP SUBSCRIPTION {}":
                    inside.execute(SQL(statement).format(Identifier(subscription)))
    sql.execute(SQL("DROP DATABASE {} WITH (FORCE)").format(own))
