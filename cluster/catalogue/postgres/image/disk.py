"""Ends a primary whose disk has stalled, so that the synchronous replica takes over.

Patroni needs no disk to renew its lock, and no replica takes over from a primary that still answers. Ending the primary loses no row, as in a crash.
"""

import os
import threading
from contextlib import suppress

import psutil
from settings import VOLUME, replace_file

# A busy disk syncs one small file sooner.
STALL_SECONDS = 15


def is_stalled() -> bool:
    """Syncs a file on the volume. A disk that refuses it, as a full one does, has not stalled."""

    def write() -> None:
        with suppress(OSError):
            replace_file(VOLUME / "disk-probe", "")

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
