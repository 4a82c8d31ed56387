"""The host's programs, locks and control groups."""

import fcntl
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

# systemd keeps its units in one of these hierarchies of control groups, or in the first two at once.
HIERARCHIES = [path for path in map(Path, ("/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified", "/sys/fs/cgroup")) if (path / "cgroup.procs").exists()]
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


def run(*command: str | Path, text: str = "", check: bool = True, **options) -> str:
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


class ControlGroup:
    """Holds processes that outlive their caller, its session and its unit."""

    def __init__(self, name: str) -> None:
        self.folders = [hierarchy / name for hierarchy in HIERARCHIES]

    def prefix(self) -> list[str]:
        """Makes the group, and returns the words that run a command in it."""
        for folder in self.folders:
            folder.mkdir(parents=True, exist_ok=True)
        script = 'set -e; while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs"; shift; done; shift; exec "$@"'
        return ["sh", "-c", script, "sh", *map(str, self.folders), "--"]

    def processes(self) -> Iterator[int]:
        for top in self.folders:
            for folder, _, _ in os.walk(top):
                with suppress(OSError):
                    # A process of another pid namespace is listed as 0.
                    yield from filter(None, map(int, Path(folder, "cgroup.procs").read_text().split()))

    def is_running(self) -> bool:
        return any(self.processes())

    def end(self) -> None:
        """Kills the processes, and removes the group with all below it."""
        deadline = time.monotonic() + 60
        while any(folder.exists() for folder in self.folders):
            for pid in self.processes():
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            try:
                for top in self.folders:
                    for folder, _, _ in os.walk(top, topdown=False):
                        os.rmdir(folder)
            except OSError:
                if time.monotonic() > deadline:
                    raise CloudError("busy", str(self.folders[0]), "its processes do not end") from None
                time.sleep(0.05)
