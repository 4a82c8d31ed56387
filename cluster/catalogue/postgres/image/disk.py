"""Ends a primary whose disk has stalled, so that the synchronous replica takes over.

Patroni needs no disk to renew its lock, and no replica takes over from a primary that still answers. As in a crash, no synchronous commit is lost.
"""

import os
import threading
from contextlib import suppress

import psutil
from settings import VOLUME

# A busy disk syncs one block sooner.
STALL_SECONDS = 15


def is_stalled() -> bool:
    """Syncs a block of the volume. A disk that refuses it, as a full one does, has not stalled."""

    def write() -> None:
        # Overwriting a block needs no commit of the file system's journal, which would wait for other programs' writes.
        with suppress(OSError), open(os.open(VOLUME / "disk-probe", os.O_WRONLY | os.O_CREAT, 0o600), "wb", buffering=0) as file:
            file.write(b"\0")
            os.fdatasync(file)

    probe = threading.Thread(target=write, daemon=True)
    probe.start()
    probe.join(STALL_SECONDS)
    return probe.is_alive()


def end_instance() -> None:
    """Kills Patroni and PostgreSQL, because an orderly stop would wait for the disk. The node starts the instance again when its disk is back."""
    # The log may be on the same disk.
    notice = threading.Thread(target=print, args=(f"ERROR: the disk has not synced for {STALL_SECONDS} s; this primary ends, so that a replica takes over",))
    notice.start()
    notice.join(1)
    # The keeper's parent is the container's command, which adopts PostgreSQL. As the first process it ignores the signal, and ends with Patroni.
    parent = psutil.Process(os.getppid())
    for process in [*parent.children(recursive=True), parent]:
        if process.pid != os.getpid():
            with suppress(psutil.NoSuchProcess, psutil.AccessDenied):
                process.kill()
