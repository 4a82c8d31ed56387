"""Keeps other users out of a new database from its first moment.

PostgreSQL lets PUBLIC connect to a new database, and nothing can change that within CREATE DATABASE. But a new database is a copy of
another one, with its triggers. So each database that can be copied has a login trigger, for which a grant to PUBLIC does not count.
"""

from contextlib import closing

from local import connect
from psycopg2.extensions import cursor as Cursor
from psycopg2.sql import SQL, Identifier

# pg_dump leaves out the members of plpgsql. A dump with an event trigger could be restored only by a superuser.
TRIGGER = """
CREATE OR REPLACE FUNCTION pg_catalog.megam_check_login() RETURNS event_trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF session_user <> current_database() AND NOT EXISTS (
        SELECT FROM pg_database WHERE datname = current_database() AND (
            pg_has_role(session_user, datdba, 'USAGE') OR EXISTS (
                SELECT FROM aclexplode(datacl)
                WHERE privilege_type = 'CONNECT' AND grantee <> 0 AND pg_has_role(session_user, grantee, 'USAGE')))
    ) THEN
        RAISE insufficient_privilege USING MESSAGE = format('permission denied for database "%s"', current_database()),
            HINT = 'Its owner can grant CONNECT to this user.';
    END IF;
END $$;
CREATE EVENT TRIGGER megam_check_login ON login EXECUTE FUNCTION pg_catalog.megam_check_login();
ALTER EVENT TRIGGER megam_check_login ENABLE ALWAYS;
ALTER EXTENSION plpgsql ADD EVENT TRIGGER megam_check_login;
"""
# The owner of a database chooses its settings, and none of them may work for the superuser. No lock of a client may hold up the keeper.
OWN_SETTINGS = "-c search_path=pg_catalog -c role=none -c default_transaction_read_only=off -c local_preload_libraries= -c lock_timeout=5s"


def lacking(sql: Cursor) -> dict[str, bool]:
    """Says for each database without a login trigger whether it takes connections. All may connect to `postgres`, and no client can copy it."""
    sql.execute("SELECT datname, datallowconn FROM pg_database WHERE NOT dathasloginevt AND datconnlimit <> -2 AND datname <> 'postgres'")
    return dict(sql.fetchall())


def install(sql: Cursor, name: str, takes_connections: bool) -> None:
    """A database that takes no connections, such as template0, is opened to its owner meanwhile."""
    own = Identifier(name)
    if not takes_connections:
        sql.execute(SQL("REVOKE CONNECT ON DATABASE {0} FROM PUBLIC; ALTER DATABASE {0} ALLOW_CONNECTIONS true").format(own))
    try:
        with closing(connect(name, OWN_SETTINGS)) as connection, connection.cursor() as inside:
            inside.execute(TRIGGER)
    finally:
        # template0 may still be open after a crash.
        if not takes_connections or name == "template0":
            sql.execute(SQL("ALTER DATABASE {} ALLOW_CONNECTIONS false").format(own))
