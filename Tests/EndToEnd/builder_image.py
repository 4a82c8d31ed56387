"""The builder's image as a file, for nodes without internet."""

import fcntl
import subprocess
from pathlib import Path

from harness import ROOT

FOLDER = ROOT / ".build-builder"


def builder_archive() -> Path:
    """Only the first call needs Debian's mirror, and takes two minutes."""
    FOLDER.mkdir(exist_ok=True)
    with (FOLDER / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (FOLDER / "builder.tar").exists():
            subprocess.run([ROOT / "cluster/builder-image", FOLDER / "builder.tar"], check=True)
    return FOLDER / "builder.tar"
