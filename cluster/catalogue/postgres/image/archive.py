"""The archive in S3, which pgBackRest keeps: base backups, and the write-ahead log between them."""

import http.client
import json
import os
import re
import ssl
import subprocess
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Any
from urllib.parse import urlsplit

import lives
from history import HISTORY, SEGMENT, Backup, position, stored_files
from settings import ARCHIVE_CONFIGURATION, DATA, PRIVATE, PUSH_SCRIPT, SOCKETS, is_trial, replace_file, trial_source, variable

SECRETS = ("ARCHIVE_ACCESS_KEY", "ARCHIVE_SECRET_KEY", "ARCHIVE_PASSWORD", "MEGAM_ARCHIVE_KEY")
# The status of `pgbackrest info` for an archive that it cannot read.
UNREADABLE = 99
ANSWER_SECONDS = 60
# The major version is pinned, so an archive never gets a second folder for the log.
LOG = "archive/postgres/17-1"
BACKUPS = "backup/postgres"
COMPRESSED = re.compile(r"\.(zst|gz)$")
# PostgreSQL names a file by a relative path. Patroni names it in full when a former primary sends its last files, before it may
# rejoin. The next primary has those too, so that must not wait for a bucket that is down, file after file.
PUSH = f"""case $1 in /*) ;; *) exec pgbackrest archive-push --archive-timeout=20 "$1" ;; esac
[ ! -e {PRIVATE}/given-up ] && timeout 15 pgbackrest archive-push --no-archive-async "$1" && exit
touch {PRIVATE}/given-up
exit 1
"""


class ArchiveError(RuntimeError):
    """pgBackRest has failed. The text is one line, without the archive's secrets."""

    def __init__(self, output: str) -> None:
        for name in SECRETS:
            output = output.replace(variable(name), "(secret)") if variable(name) else output
        # A failed request is printed with all its headers. People need its first line, and the store's own words.
        lines = [line.strip() for line in output.splitlines() if line.strip()] or ["no reason"]
        first = next((line for line in lines if "ERROR: " in line), lines[0]).rpartition("ERROR: ")[2]
        super().__init__(" ".join([first, *dict.fromkeys(re.findall("<(?:Code|Message)>(.*?)</", output))]))


def is_in_cluster() -> bool:
    """Whether the archive is in the cluster's bucket, which the agent leads to."""
    return bool(variable("MEGAM_ARCHIVE_URL"))


def is_wanted() -> bool:
    """A trial copy only reads the original's archive, and has none of its own."""
    return not is_trial() and (is_in_cluster() or variable("ARCHIVE_URL") not in ("", "auto", "none"))


def address() -> str:
    return variable("MEGAM_ARCHIVE_URL") or variable("ARCHIVE_URL")


@cache
def password(assembly: str) -> str:
    """In the cluster's bucket each assembly has its own, which follows from the recovery key."""
    if not is_in_cluster():
        return variable("ARCHIVE_PASSWORD")
    url, context = urlsplit(address()), ssl.create_default_context(cafile=variable("MEGAM_STORE_CACERT"))
    try:
        with closing(http.client.HTTPSConnection(url.netloc, timeout=20, context=context)) as connection:
            connection.request("GET", f"{url.path}/{assembly}?password", headers={"Authorization": f"Bearer {variable('MEGAM_ARCHIVE_KEY')}"})
            answer = connection.getresponse()
            text = answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise ArchiveError(f"the agent does not answer: {error}") from None
    if answer.status != 200:
        raise ArchiveError(f"the cluster does not give the archive's password:\n{text}")
    return text


def run(*words: str, environment: dict[str, str] | None = None) -> str:
    def call(words: Sequence[str], timeout: float | None = None) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["pgbackrest", *words], capture_output=True, text=True, errors="replace", stdin=subprocess.DEVNULL, timeout=timeout, env=environment)  # fmt: skip

    try:
        done = call(words, timeout=None if words[0] in ("backup", "restore") else ANSWER_SECONDS)
    except subprocess.TimeoutExpired:
        # pgBackRest tries for ten times its io-timeout before it says why.
        done = call(["repo-ls", "--io-timeout=1"])
        if not done.returncode:
            raise ArchiveError(f"the bucket has not answered within {ANSWER_SECONDS} s") from None
    if done.returncode:
        raise ArchiveError(done.stderr or done.stdout)
    return done.stdout


@dataclass(frozen=True)
class Folder:
    """The archive of one life."""

    assembly: str
    life: str

    @staticmethod
    def own() -> "Folder":
        return Folder(variable("MEGAM_ASSEMBLY"), lives.Life.read(DATA).name)

    @property
    def path(self) -> str:
        prefix = urlsplit(address()).path.strip("/").split("/")[1:]
        return "/" + "/".join(filter(None, [*prefix, self.assembly, self.life]))

    @property
    def environment(self) -> dict[str, str]:
        """The variables with which pgBackRest opens it."""
        return os.environ | {"PGBACKREST_REPO1_CIPHER_PASS": password(self.assembly)}

    def run(self, command: str, *words: str) -> str:
        return run(command, f"--repo1-path={self.path}", *words, environment=self.environment)

    def listing(self, *inner: str) -> dict[str, dict[str, Any]]:
        """The files and folders in one folder, by name."""
        return {name: entry for name, entry in json.loads(self.run("repo-ls", "--output=json", *inner)).items() if name != "."}

    def try_writing(self) -> None:
        self.run("repo-put", "probe")
        self.run("repo-rm", "probe")

    def contents(self) -> tuple[list[int], list[Backup]]:
        """The system identifier of the database that has begun this archive, if one has, and the base backups, the oldest first."""
        # With a wrong password, its message quotes raw bytes.
        [stanza] = json.loads(self.run("info", "--output=json"), strict=False)
        if stanza["status"]["code"] == UNREADABLE:
            raise ArchiveError(" ".join(each["status"]["message"] for each in stanza["repo"]))
        return [each["system-id"] for each in stanza["db"]], [
            Backup(
                each["label"], each["type"] == "full", each["timestamp"]["start"], each["timestamp"]["stop"],
                int(each["archive"]["start"][:8], 16), position(each["lsn"]["start"]), position(each["lsn"]["stop"]))
            for each in stanza["backup"]
        ]  # fmt: skip

    def backups(self) -> list[Backup]:
        return self.contents()[1]

    def damaged(self, backups: Sequence[Backup]) -> list[Backup]:
        """Those of the base backups of which a file is gone, as after a rule of the bucket has expired it."""
        listed = self.listing("--recurse", BACKUPS) if backups else {}
        present = {COMPRESSED.sub("", name) for name in listed}
        found = [each for each in backups if f"{each.label}/backup.manifest" not in present or not files_of(self, each.label) <= present]
        # The retention may have deleted one meanwhile.
        kept = self.backups() if found else []
        return [each for each in found if each in kept]

    def log(self, since: int) -> dict[str, dict[str, Any]]:
        """The history files and the segments, by their names in pg_wal. It leaves out the folders before the position `since`."""
        files = {}
        for name, entry in self.listing(LOG).items():
            if HISTORY.fullmatch(name):
                files[name] = entry
            elif re.fullmatch("[0-9A-F]{16}", name) and int(name[8:], 16) >= since >> 32:
                # A checksum follows a segment's name. Partial segments and the labels of backups have a dot there.
                files |= {file[:24]: entry for file, entry in self.listing(f"{LOG}/{name}").items() if SEGMENT.fullmatch(file.partition("-")[0])}
        return files

    def read(self, name: str) -> str:
        """The text of a history file."""
        return self.run("repo-get", f"{LOG}/{name}")


@lru_cache(maxsize=64)
def files_of(folder: Folder, label: str) -> frozenset[str]:
    """A finished backup never changes, so its manifest is read once."""
    return stored_files(label, folder.run("repo-get", f"{BACKUPS}/{label}/backup.manifest"))


def lives_of(assembly: str) -> list[str]:
    """The lives under a name that have begun a base backup, the oldest first. Listing them needs no password."""
    names = ["", *sorted(filter(lives.NAME.fullmatch, Folder(assembly, "").listing()))]
    return [life for life in names if any(name[:1].isdigit() for name in Folder(assembly, life).listing(BACKUPS))]


def configure(own: Folder | None) -> None:
    """Without `own`, as before a replica has its data, pgBackRest is led to a folder that never has an archive."""
    replace_file(PUSH_SCRIPT, PUSH)
    url, agents_key = urlsplit(address()), variable("MEGAM_ARCHIVE_KEY")
    options = {
        "repo1-type": "s3", "repo1-s3-uri-style": "path", "repo1-s3-endpoint": url.hostname, "repo1-storage-port": url.port or 443,
        "repo1-s3-bucket": url.path.strip("/").split("/")[0], "repo1-path": (own or Folder(variable("MEGAM_ASSEMBLY"), "none")).path,
        "repo1-s3-region": variable("ARCHIVE_REGION"),
        "repo1-s3-key": agents_key or variable("ARCHIVE_ACCESS_KEY"), "repo1-s3-key-secret": agents_key or variable("ARCHIVE_SECRET_KEY"),
        "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": password(trial_source() or variable("MEGAM_ASSEMBLY")),
        "repo1-retention-full-type": "time", "repo1-retention-full": variable("ARCHIVE_DAYS"),
        "repo1-bundle": "y", "compress-type": "zst", "start-fast": "y", "log-level-file": "off",
        # Segments are small, so a busy database needs several on their way at once.
        "archive-async": "y", "spool-path": PRIVATE / "spool",
    }  # fmt: skip
    if is_in_cluster():
        options |= {"repo1-storage-ca-file": variable("MEGAM_STORE_CACERT"), "repo1-storage-upload-chunk-size": "5MiB"}
    elif variable("ARCHIVE_AUTHORITY"):
        replace_file(PRIVATE / "authority.pem", variable("ARCHIVE_AUTHORITY") + "\n")
        options["repo1-storage-ca-file"] = PRIVATE / "authority.pem"
    lines = ["[global]", *(f"{name}={value}" for name, value in options.items())]
    lines += ["[global:archive-push]", "process-max=4", "[global:archive-get]", "process-max=4"]
    lines += ["[postgres]", f"pg1-path={DATA}", f"pg1-socket-path={SOCKETS}"]
    replace_file(ARCHIVE_CONFIGURATION, "\n".join(lines) + "\n")
