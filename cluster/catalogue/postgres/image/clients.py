"""Gives each assembly that binds the database a user and a database of its own. Nothing here deletes either."""

import os
from pathlib import Path

from psycopg2.extensions import cursor as Cursor
from psycopg2.sql import SQL, Identifier
from settings import NEIGHBOURS

# It tells the clients' users from all others, so that an assembly named `postgres` does not become the superuser.
MARK = "a client of megam"
POSTGIS = Path("/usr/share/postgresql/17/extension/postgis.control")
TRUSTED = "trusted = true\n"


def is_guest(name: str) -> bool:
    """Only another organisation's client has the form ORGANISATION_ASSEMBLY."""
    return "_" in name


def users(sql: Cursor) -> dict[str, bool]:
    """Says for each user whether it is a client's."""
    sql.execute("SELECT rolname, shobj_description(oid, 'pg_authid') IS NOT DISTINCT FROM %s FROM pg_roles", [MARK])
    return dict(sql.fetchall())


def create(sql: Cursor, name: str) -> None:
    """Makes the user, which cannot log in yet, and its database, unless they exist."""
    is_client = users(sql).get(name)
    sql.execute("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %s", [name])
    owner = sql.fetchone()
    if is_client is False or owner not in (None, (name,)):
        raise RuntimeError(f"the user or the database {name} exists, and is no client's; rename it, or the assembly")
    own = Identifier(name)
    if is_client is None:
        sql.execute(SQL("CREATE ROLE {0}; COMMENT ON ROLE {0} IS %s").format(own), [MARK])
    if owner is None:
        sql.execute(SQL("CREATE DATABASE {0} OWNER {0} ALLOW_CONNECTIONS false").format(own))
    sql.execute(SQL("REVOKE CONNECT ON DATABASE {0} FROM PUBLIC; ALTER DATABASE {0} ALLOW_CONNECTIONS true").format(own))


def close_databases(sql: Cursor) -> None:
    """Leaves each database to its owner, and to the user of its name. Until then, the trigger of login_check.py refuses the others."""
    sql.execute(
        "SELECT datname, EXISTS (SELECT FROM pg_roles WHERE rolname = datname) FROM pg_database"
        " WHERE datallowconn AND datconnlimit <> -2 AND datname <> 'postgres' AND has_database_privilege('public', oid, 'CONNECT')")  # fmt: skip
    for name, has_user in sql.fetchall():
        grant = "; GRANT CONNECT ON DATABASE {0} TO {0}" if has_user else ""
        sql.execute(SQL("REVOKE CONNECT ON DATABASE {0} FROM PUBLIC" + grant).format(Identifier(name)))
        end_former_sessions(sql)


def trust_postgis(is_trusted: bool) -> None:
    """Lets the owner of a database create PostGIS. Its script runs as the superuser, and is too large to be safe from a guest's traps."""
    if os.access(POSTGIS, os.W_OK):
        POSTGIS.write_text(POSTGIS.read_text().replace(TRUSTED, "") + (TRUSTED if is_trusted else ""))


def set_up(sql: Cursor, name: str, password: str) -> None:
    create(sql, name)
    if not is_guest(name):
        if NEIGHBOURS not in users(sql):
            sql.execute(SQL("CREATE ROLE {}").format(Identifier(NEIGHBOURS)))
        sql.execute(SQL("ALTER ROLE {0} CREATEDB; GRANT {1} TO {0}").format(Identifier(name), Identifier(NEIGHBOURS)))
    sql.execute(SQL("ALTER ROLE {} LOGIN PASSWORD %s").format(Identifier(name)), [password])


def admit_locally(sql: Cursor, name: str) -> None:
    """Lets an import run as the client's user. Without a password, that user cannot come in over the network."""
    create(sql, name)
    sql.execute("SELECT rolcanlogin FROM pg_roles WHERE rolname = %s", [name])
    if not sql.fetchone()[0]:
        sql.execute(SQL("ALTER ROLE {} LOGIN PASSWORD NULL").format(Identifier(name)))


def shut_out(sql: Cursor, wanted: set[str]) -> None:
    """Ends the logins of the former clients."""
    sql.execute("SELECT rolname FROM pg_roles WHERE rolcanlogin AND shobj_description(oid, 'pg_authid') = %s", [MARK])
    for (name,) in sql.fetchall():
        if name not in wanted:
            sql.execute(SQL("ALTER ROLE {} NOLOGIN").format(Identifier(name)))
            print(f"clients: {name} no longer binds the database; its data stays")


def end_former_sessions(sql: Cursor) -> None:
    """A replica has sessions of its own, so every instance does this."""
    sql.execute(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity JOIN pg_roles ON usesysid = pg_roles.oid"
        " WHERE NOT (rolcanlogin AND has_database_privilege(usesysid, datid, 'CONNECT')) AND shobj_description(pg_roles.oid, 'pg_authid') = %s",
        [MARK],
    )
