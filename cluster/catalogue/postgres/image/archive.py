"""The archive in S3, which pgBackRest keeps: base backups, and the write-ahead log between them."""

import json
import os
import re
import subprocess
import time
from datetime import datetime
from pathlib import Path
from urllib.parse import urlsplit

from settings import DATA, PRIVATE, RESTORING, SOCKETS, InputError, variable

CONFIGURATION = Path("/etc/pgbackrest/pgbackrest.conf")
DAY_SECONDS = 86_400


def is_wanted() -> bool:
    return bool(variable("ARCHIVE_URL"))


def path_of(assembly: str) -> str:
    """The folder of an assembly's archive in the bucket."""
    return "/" + "/".join([*urlsplit(variable("ARCHIVE_URL")).path.strip("/").split("/")[1:], assembly])


def restore_target() -> list[str]:
    """The options of pgBackRest for the input restore-to."""
    if not variable("RESTORE_TO"):
        return []
    try:
        moment = datetime.fromisoformat(variable("RESTORE_TO"))
    except ValueError:
        moment = None
    if not moment or not moment.tzinfo:
        raise InputError("restore-to: write a time with its zone, such as 2027-01-31T09:30:00Z or 2027-01-31 10:30:00+01")
    return ["--type=time", f"--target={moment:%Y-%m-%d %H:%M:%S.%f%z}", "--target-action=promote"]


def check_inputs() -> None:
    if variable("RESTORE_TO") and not variable("RESTORE_FROM"):
        raise InputError("restore-to: also give restore-from, and launch under a new name")
    if variable("RESTORE_FROM") and not (is_wanted() and re.fullmatch("[a-z0-9-]+", variable("RESTORE_FROM"))):
        raise InputError("restore-from: name an assembly, and give the inputs of its archive too")
    restore_target()
    if not is_wanted():
        return
    url = urlsplit(variable("ARCHIVE_URL"))
    if url.scheme != "https" or not url.hostname or url.username or not url.path.strip("/"):
        raise InputError("archive-url: write https://HOST/BUCKET with an optional /PREFIX; pgBackRest needs HTTPS")
    for name in ("access-key", "secret-key", "password", "region", "days"):
        if not re.fullmatch(r"\S(.*\S)?", variable(f"ARCHIVE_{name.upper().replace('-', '_')}")):
            raise InputError(f"archive-{name}: an archive needs it, as one line without spaces at its ends")
    if not re.fullmatch("[1-9][0-9]{0,3}", variable("ARCHIVE_DAYS")):
        raise InputError("archive-days: write a number from 1 to 9999")


def configure() -> None:
    url = urlsplit(variable("ARCHIVE_URL"))
    options = {
        "repo1-type": "s3", "repo1-s3-uri-style": "path", "repo1-s3-endpoint": url.hostname, "repo1-storage-port": url.port or 443,
        "repo1-s3-bucket": url.path.strip("/").split("/")[0], "repo1-path": path_of(variable("MEGAM_ASSEMBLY")),
        "repo1-s3-region": variable("ARCHIVE_REGION"),
        "repo1-s3-key": variable("ARCHIVE_ACCESS_KEY"), "repo1-s3-key-secret": variable("ARCHIVE_SECRET_KEY"),
        "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": variable("ARCHIVE_PASSWORD"),
        "repo1-retention-full-type": "time", "repo1-retention-full": variable("ARCHIVE_DAYS"),
        "repo1-bundle": "y", "compress-type": "zst", "start-fast": "y", "log-level-file": "off",
    }  # fmt: skip
    if variable("ARCHIVE_AUTHORITY"):
        (PRIVATE / "authority.pem").write_text(variable("ARCHIVE_AUTHORITY") + "\n")
        options["repo1-storage-ca-file"] = str(PRIVATE / "authority.pem")
    lines = ["[global]", *(f"{name}={value}" for name, value in options.items()), "[postgres]", f"pg1-path={DATA}", f"pg1-socket-path={SOCKETS}"]
    CONFIGURATION.write_text("\n".join(lines) + "\n")


def run(*words: str) -> str:
    done = subprocess.run(["pgbackrest", *words], capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"pgbackrest {words[0]}: {' '.join((done.stderr or done.stdout).split())}")
    return done.stdout


def backups() -> list[dict]:
    """The base backups, the oldest first."""
    return [backup for stanza in json.loads(run("info", "--output=json")) for backup in stanza["backup"]]


def back_up_if_due(timeline: int) -> None:
    """Makes a full backup each week, and one of the changes since then each day.

    A failover brings one too, because the former primary may have left a gap in the archived log.
    """
    run("stanza-create")
    kept = backups()
    ages = [(backup["type"], time.time() - backup["timestamp"]["start"]) for backup in kept]
    if not any(kind == "full" and age < 7 * DAY_SECONDS for kind, age in ages):
        kind = "full"
    elif not any(age < DAY_SECONDS for _, age in ages) or int(kept[-1]["archive"]["start"][:8], 16) != timeline:
        kind = "diff"
    else:
        return
    run("backup", f"--type={kind}")
    print(f"archive: a backup of the type {kind} is done")


def restore() -> None:
    """Fills the empty data directory. PostgreSQL then replays the log from the same place."""
    RESTORING.touch()
    os.sync()
    DATA.mkdir(mode=0o700, exist_ok=True)
    run("restore", f"--repo1-path={path_of(variable('RESTORE_FROM'))}", *restore_target())
