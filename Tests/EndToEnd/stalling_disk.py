"""A file system whose writes a test can hold up, as a failing disk does. It needs root."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def own_disk(folder: Path) -> Iterator[None]:
    """Mounts an empty file system on the folder. Its last user frees it."""
    image = folder.with_name(f"{folder.name}.ext4")
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["/usr/sbin/mkfs.ext4", "-q", image, "1G"], check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["mount", "-o", "loop", image, folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


@contextmanager
def stalled(folder: Path) -> Iterator[None]:
    """Each write to that file system waits until the block ends."""
    assert folder.is_mount(), "it would freeze the file system of this machine"
    subprocess.run(["/usr/sbin/fsfreeze", "--freeze", folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["/usr/sbin/fsfreeze", "--unfreeze", folder], check=True)
