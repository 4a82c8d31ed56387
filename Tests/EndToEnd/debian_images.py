"""Images of Python, Redis and PostgreSQL, made of this machine's Debian packages, as archives that an engine loads.

All engines that load one archive get the same image id, as they would from a registry.
"""

import io
import json
import platform
import re
import subprocess
import tarfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from container_harness import busybox_layer, digest
from live_folder import paths_in

POSTGRES = "/usr/lib/postgresql/15"
PATH = f"PATH=/bin:/usr/bin:{POSTGRES}/bin"
POSTGRES_DATA = "/var/lib/postgresql/data"
POSTGRES_START = """set -e
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --no-sync --username "$POSTGRES_USER" --pwfile /tmp/password --auth scram-sha-256
    echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
    echo "CREATE DATABASE $POSTGRES_USER" | postgres --single postgres
fi
exec postgres -c 'listen_addresses=*' -c unix_socket_directories=/tmp -c jit=off
"""


def _add(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    entry = tarfile.TarInfo(name)
    entry.size, entry.mode = len(content), 0o755
    archive.addfile(entry, io.BytesIO(content))


def _files(folder: str, without: Sequence[str] = ()) -> list[Path]:
    return [path for path in paths_in(Path(folder)) if path.is_file() and not set(without) & set(path.parts)]


def with_libraries(files: Sequence[Path | str]) -> list[str]:
    programs = [path for path in map(Path, files) if path.suffix == ".so" or path.parent.name == "bin"]
    libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", *programs], capture_output=True, text=True).stdout)
    return sorted({*map(str, files), *libraries})


def layer(files: Sequence[Path | str], scripts: dict[str, str], data: str | None = None) -> bytes:
    """Packs busybox, the files, the libraries that they need, and the scripts. The folder `data` belongs to the user `app`."""
    packed = io.BytesIO(busybox_layer())
    with tarfile.open(fileobj=packed, mode="a") as archive:
        for path in with_libraries(files):
            _add(archive, path[1:], Path(path).read_bytes())
        for path, text in scripts.items():
            _add(archive, path, text.encode())
        if data:
            entry = tarfile.TarInfo(data[1:])
            entry.type, entry.mode, entry.uid, entry.gid = tarfile.DIRTYPE, 0o700, 4711, 4712
            archive.addfile(entry)
    return packed.getvalue()


def _image(name: str, files: Sequence[Path | str], data: str | None = None, **settings: Any) -> bytes:
    content = layer(files, {}, data)
    settings["Env"] = [PATH, *settings.get("Env", [])]
    description = {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "os": "linux", "config": settings,
        "created": "2020-01-01T00:00:00Z", "history": [{"created": "2020-01-01T00:00:00Z"}],
        "rootfs": {"type": "layers", "diff_ids": [digest(content)]},
    }  # fmt: skip
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        _add(archive, "layer.tar", content)
        _add(archive, "config.json", json.dumps(description).encode())
        _add(archive, "manifest.json", json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode())
    return packed.getvalue()


def python_files() -> list[Path | str]:
    library = Path("/usr/lib") / Path("/usr/bin/python3").resolve().name
    unused = ["__pycache__", "test", "lib2to3", "distutils", "pydoc_data", "asyncio", *(path.name for path in library.glob("config-*"))]
    return ["/usr/bin/python3", *_files(str(library), unused)]


def psycopg2_files() -> list[Path]:
    return _files("/usr/lib/python3/dist-packages/psycopg2", ["__pycache__"])


def postgres_files() -> list[Path | str]:
    parts = ["bin/postgres", "bin/initdb", "bin/pg_isready", "lib/plpgsql.so", "lib/dict_snowball.so"]
    return [*(f"{POSTGRES}/{part}" for part in parts), *_files("/usr/share/postgresql/15", ["man"]), "/usr/share/zoneinfo/UTC"]


def python_image() -> bytes:
    """localhost/python:3, with psycopg2."""
    return _image("localhost/python:3", [*python_files(), *psycopg2_files()])


def redis_image() -> bytes:
    """localhost/redis:7. Debian's redis-server is a link to this program of redis-tools, a package that starts no service."""
    start = "ln -sf /usr/bin/redis-check-rdb /tmp/redis-server; exec /tmp/redis-server --protected-mode no --appendonly yes --dir /data"
    settings = {"User": "app", "Cmd": ["sh", "-c", start], "ExposedPorts": {"6379/tcp": {}}}
    return _image("localhost/redis:7", ["/usr/bin/redis-check-rdb"], "/data", **settings)


def postgres_image() -> bytes:
    """localhost/postgres:15. It takes POSTGRES_USER and POSTGRES_PASSWORD, and names the database like the user."""
    settings = {"User": "app", "Cmd": ["sh", "-c", POSTGRES_START], "ExposedPorts": {"5432/tcp": {}}, "StopSignal": "SIGINT"}
    return _image("localhost/postgres:15", postgres_files(), POSTGRES_DATA, Env=[f"PGDATA={POSTGRES_DATA}", "TZ=UTC"], **settings)
