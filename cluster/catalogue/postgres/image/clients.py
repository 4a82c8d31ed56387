"""Gives each assembly that binds the database a user and a database of its own. Nothing here deletes either."""

from psycopg2.extensions import cursor as Cursor
from psycopg2.sql import SQL, Identifier

# It tells the clients' users from all others, so that an assembly named `postgres` does not become the superuser.
MARK = "a client of megam"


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
        sql.execute(SQL("CREATE DATABASE {0} OWNER {0}").format(own))


def set_up(sql: Cursor, name: str, password: str) -> None:
    create(sql, name)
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
        " WHERE NOT rolcanlogin AND shobj_description(pg_roles.oid, 'pg_authid') = %s",
        [MARK],
    )
