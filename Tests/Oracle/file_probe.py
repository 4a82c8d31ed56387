"""Reads a container's mounts and files through /proc/PID/root. No link is followed, because it would lead to the files of this machine."""

import contextlib
import os
import re
import stat
from collections.abc import Iterator
from pathlib import Path

from compose_projects import digest_of
from facts import Aspect, ContainerFacts

KERNEL_FOLDERS = re.compile(r"/(proc|sys|dev)(/.*)?")
# These hold most files of an image. Each gives one fact, from the names, modes, owners and sizes below it.
SUMMED_FOLDERS = re.compile(r"(/usr(/local)?)?/(lib|lib64|include)|/usr/share/(doc|man|locale|zoneinfo)|.*/(node_modules|site-packages|\.git)")
# Of the many programs, only the size is compared.
PROGRAMS = re.compile(r"(/usr)?/s?bin/.*")
# These hold addresses and ids. The probe of the network compares their effect.
NETWORK_FILES = {"/etc/hosts", "/etc/hostname", "/etc/resolv.conf"}
LARGEST_READ_BYTES = 1 << 20


def file_facts(pid: int) -> ContainerFacts:
    """The mounts, and each file's kind, mode, owner, content and time."""
    root = f"/proc/{pid}/root"
    facts = _mount_facts(pid)
    for path, status in _entries(root, "", into_summed=False):
        with contextlib.suppress(FileNotFoundError):
            facts[Aspect.FILE, path] = _describe(root, path, status)
            if stat.S_ISDIR(status.st_mode) and SUMMED_FOLDERS.fullmatch(path):
                facts[Aspect.CONTENT, path] = _sum(root, path)
            elif stat.S_ISREG(status.st_mode) and path not in NETWORK_FILES:
                is_read = status.st_size <= LARGEST_READ_BYTES and not PROGRAMS.fullmatch(path)
                facts[Aspect.CONTENT, path] = digest_of(Path(root + path).read_bytes()) if is_read else f"{status.st_size} bytes"
                facts[Aspect.MODIFIED, path] = str(int(status.st_mtime))
    return facts


def _entries(root: str, folder: str, into_summed: bool) -> Iterator[tuple[str, os.stat_result]]:
    try:
        names = sorted(os.listdir(f"{root}{folder}/"))
    except (FileNotFoundError, NotADirectoryError):
        return
    for name in names:
        path = f"{folder}/{name}"
        if KERNEL_FOLDERS.fullmatch(path):
            continue
        with contextlib.suppress(FileNotFoundError):
            status = os.lstat(root + path)
            yield path, status
            if stat.S_ISDIR(status.st_mode) and (into_summed or not SUMMED_FOLDERS.fullmatch(path)):
                yield from _entries(root, path, into_summed)


def _describe(root: str, path: str, status: os.stat_result) -> str:
    if stat.S_ISLNK(status.st_mode):
        return f"link to {os.readlink(root + path)}"
    return f"{stat.filemode(status.st_mode)} {status.st_uid}:{status.st_gid}"


def _sum(root: str, folder: str) -> str:
    entries = _entries(root, folder, into_summed=True)
    rows = [(path, _describe(root, path, status), stat.S_ISREG(status.st_mode) and status.st_size) for path, status in entries]
    return f"{len(rows)} entries, {digest_of(ascii(rows).encode())}"


def _mount_facts(pid: int) -> ContainerFacts:
    facts: ContainerFacts = {}
    for line in Path(f"/proc/{pid}/mountinfo").read_text().splitlines():
        mount, _, system = line.partition(" - ")
        source, path, options = mount.split()[3:6]
        if KERNEL_FOLDERS.fullmatch(path) and path != "/dev/shm":
            continue
        words = ["read-only" if "ro" in options.split(",") else "writable"]
        if system.startswith("tmpfs ") and source == "/":
            words += ["tmpfs", *re.findall(r"size=\w+", system), *re.findall("noexec", options)]
        facts[Aspect.MOUNT, path] = " ".join(words)
    return facts
