"""The image of the catalogue's PostgreSQL up to its COPY, as the Dockerfile's own commands make it. It is built once, and kept for all tests."""

import fcntl
import hashlib
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from debian_mirror import DOCKERFILE, PREPARED, prepare_database

MOUNT = """cd "$1"; rm -rf work; mkdir -p work root upper
    mount -t overlay root -o "volatile,lowerdir=$2,upperdir=upper,workdir=work" root
    mount -t proc proc root/proc; mkdir -p root/dev/shm; mount -t tmpfs shm root/dev/shm
"""


@contextmanager
def new_draft() -> Iterator[Path]:
    """An empty folder. The caller holds the lock."""
    draft = PREPARED / "entry.part"
    shutil.rmtree(draft, ignore_errors=True)
    draft.mkdir()
    yield draft
    shutil.rmtree(draft)


@contextmanager
def locked() -> Iterator[None]:
    with open(PREPARED / "entry.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def built_layers() -> tuple[Path, Path]:
    """The layer of the Dockerfile's steps, and the Debian below it."""
    steps = " && ".join(re.findall(r"(?m)^RUN (.*)", DOCKERFILE.read_text().replace("\\\n", "").partition("\nCOPY")[0]))
    layer = PREPARED / f"entry-{hashlib.sha256(steps.encode()).hexdigest()[:12]}"
    prepare = """echo 'deb [trusted=yes] file:/mnt ./' >/etc/apt/sources.list; echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/quick
        printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d; """
    script = MOUNT + 'mount --bind "$3" root/mnt; PATH=/usr/sbin:/usr/bin exec chroot root sh -ec "$4"'
    with locked():
        base, mirror = prepare_database()
        if not layer.exists():
            with new_draft() as draft:
                command = ["unshare", "--mount", "--net", "sh", "-ec", script, "sh", str(draft), str(base), str(mirror), prepare + steps]
                subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
                (draft / "upper").rename(layer)
    return layer, base


def prebuilt_debian() -> Path:
    """A stand-in for debian:13-slim on which those steps have run already, so that a cluster's build finds nothing left to install.

    The shard `servers` builds on the plain one.
    """
    layer, base = built_layers()
    root = layer.with_name(f"{layer.name}-root")
    # useradd alone among the steps fails when it is repeated.
    script = MOUNT + "umount root/proc root/dev/shm; cp --archive root whole; echo '#!/bin/sh' >whole/usr/sbin/useradd"
    with locked():
        if not root.exists():
            with new_draft() as draft:
                subprocess.run(["unshare", "--mount", "sh", "-ec", script, "sh", draft, f"{layer}:{base}"], check=True)
                (draft / "whole").rename(root)
    return root
