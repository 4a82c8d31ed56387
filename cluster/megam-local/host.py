"""The host's programs, files and locks."""

import fcntl
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

PACKAGES = {"systemd-nspawn": "systemd-container", "ip": "iproute2", "nft": "nftables", "debootstrap": "debootstrap"}


class CloudError(Exception):
    """An error of the protocol."""

    def __init__(self, kind: str, subject: str | None = None, detail: str = "", advice: str | None = None) -> None:
        super().__init__("; ".join(filter(None, (detail, advice))))
        self.answer = {"error": {"kind": kind, "subject": subject, "detail": detail, "advice": advice}}


def need_root() -> None:
    if os.geteuid() != 0:
        raise CloudError("refused", detail="local machines are containers, which only root can start", advice="run the command with sudo")


def need_programs(*programs: str) -> None:
    if missing := [PACKAGES[program] for program in programs if not shutil.which(program)]:
        raise CloudError("refused", detail="this host lacks programs for local machines", advice=f"run: apt install {' '.join(missing)}")


def run(*command: str | Path, text: str = "", check: bool = True, **options: Any) -> str:
    """Runs a command with this input, and returns its output."""
    result = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", **options)
    if check and result.returncode != 0:
        raise CloudError("refused", detail=f"{command[0]} failed: {(result.stdout + result.stderr).strip()[-400:]}")
    return result.stdout


def write(path: Path, text: str, mode: int = 0o644) -> None:
    """Replaces a file in one step."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(path.name + ".part")
    draft.touch(mode)
    draft.write_text(text)
    draft.replace(path)


def remove(*paths: Path) -> None:
    run("rm", "--recursive", "--force", "--one-file-system", "--", *paths)


@contextmanager
def locked(directory: Path) -> Iterator[None]:
    """Makes a folder and locks it. The holder may delete it."""
    while True:
        directory.mkdir(0o700, parents=True, exist_ok=True)
        try:
            descriptor = os.open(directory, os.O_RDONLY)
        except FileNotFoundError:
            continue
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            if directory.exists() and os.path.samestat(os.fstat(descriptor), directory.stat()):
                yield
                return
        finally:
            os.close(descriptor)
