"""Stand-ins for what the guestbook sample downloads: the images python:3-slim and postgres:15, and a package of pip."""

import tarfile
from pathlib import Path

import debian_images
from container_harness import Registry

# As in the official image, root takes the volume over, and the server's own socket needs no password.
POSTGRES_ENTRY = """#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
    mkdir -p /var/run/postgresql
    chown -R 4711 "$PGDATA" /var/run/postgresql
    chmod 700 "$PGDATA"
    exec /usr/bin/setpriv --reuid 4711 --regid 4712 --clear-groups "$0"
fi
""" + debian_images.POSTGRES_START.replace("--auth ", "--auth-local trust --auth-host ").replace("=/tmp", "=/var/run/postgresql")


def write_packages(site: Path) -> None:
    """Puts the package that the image's pip fetches into a web server's folder."""
    with tarfile.open(site / "psycopg2-binary.tar", "w", dereference=True) as archive:
        for path in debian_images.with_libraries(debian_images.psycopg2_files()):
            archive.add(path)


def push(registry: Registry, site_address: str) -> None:
    """Stores both images. `site_address` is that web server's."""
    # A build's step needs its network for this, as for the real pip.
    pip = f'#!/bin/sh -e\nwget -O - "http://{site_address}/$2.tar" | tar -x -C /\n'
    registry.push_layer("library/python", "3-slim", debian_images.layer(debian_images.python_files(), {"bin/pip": pip}), Env=[debian_images.PATH])
    files = [*debian_images.postgres_files(), *(f"{debian_images.POSTGRES}/bin/{name}" for name in ("pg_basebackup", "pg_dump", "psql")), "/usr/bin/setpriv"]
    layer = debian_images.layer(files, {"bin/entry": POSTGRES_ENTRY}, debian_images.POSTGRES_DATA)
    variables = [debian_images.PATH, f"PGDATA={debian_images.POSTGRES_DATA}", "TZ=UTC"]
    registry.push_layer("library/postgres", "15", layer, Cmd=["/bin/entry"], Env=variables, ExposedPorts={"5432/tcp": {}}, StopSignal="SIGINT")
