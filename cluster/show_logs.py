"""Prints the new lines of run.sh's logs for a person: the time, who, and a sentence.

    python3 show_logs.py PHASE DIRECTORY NAME…

It reads DIRECTORY/NAME.log from where the last call stopped, which it notes in DIRECTORY/shown.json. Warnings and errors show in every
phase, except for those that the phase itself explains. So a healthy run shows none:

    starting    the members come up one after the other, and miss each other meanwhile
    launching   the samples start, and run.sh says when each serves
    running     only trouble and its end show, so that the login link stays in sight
    stopping    the members go one after the other

If GULP_LOG_FILTER is set, it alone chooses the lines, by their JSON.
"""

import json
import os
import re
import subprocess
import sys
from datetime import datetime
from pathlib import Path

Entry = dict[str, str]

# Sentences for the messages that are too terse without their fields, or too long with them.
SENTENCES = {
    "leading": "leads the engines",
    "leader elected": "{leader} leads the store",
    "no leader": "the store has no leader",
    "connected to peer": "reaches {peer} again",
    "cannot reach peer": "cannot reach {peer}: {reason}",
}
MISSED_MEMBER = re.compile("cannot reach peer|cannot .*; trying again|no leader|leader elected|connected to peer")
# run.sh names these gaps of the isolation itself, because they follow from loopback and from a run without root.
EXPECTED_GAPS = {"metadata", "users,metadata"}
NEWS = re.compile(r"leader|^leading|^connected to peer|removed|refus|corrupt|\blost\b|\bbrake\b|(again|is back|answers)$")
# The kinds of the engine's causes (docs/reference/causes.md) that begin and end a stretch worth showing.
TROUBLED_KINDS = {"ended", "failed", "rescued", "rescued-beside", "update-failed", "cannot-move", "destroyed-on-return", "brake-applied"}
SETTLED_KINDS = {"all-running", "revision-runs", "stopped", "destroyed", "brake-released"}
LABELS = {"warn": "warning: ", "error": "error: ", "fatal": "fatal: "}


def parse(line: str) -> Entry:
    """A line that is not JSON is a program's last word or a crash, and counts as an error."""
    try:
        entry = {key: str(value) for key, value in json.loads(line).items()}
        datetime.fromisoformat(entry["ts"])
        return {"level": "info", "msg": ""} | entry
    except (ValueError, KeyError, AttributeError):
        return {"level": "error", "msg": line, "ts": datetime.now().astimezone().isoformat()}


def is_shown(entry: Entry, phase: str, troubled: dict[str, bool]) -> bool:
    """`troubled` remembers the assemblies whose story shows until they run again."""
    level, message = entry["level"], entry["msg"]
    if level in ("info", "warn") and phase in ("starting", "stopping") and MISSED_MEMBER.match(message):
        return False
    if entry.get("gaps") in EXPECTED_GAPS:
        return False
    if level != "info" or phase == "stopping":
        return level in LABELS
    if "subject" in entry:
        is_error = entry.get("state") in ("preerror", "posterror")
        is_troubled = troubled.pop(entry["subject"], False) or is_error or entry.get("kind") in TROUBLED_KINDS
        if is_troubled and entry.get("kind") not in SETTLED_KINDS:
            troubled[entry["subject"]] = True
        return is_troubled
    return phase == "running" and bool(NEWS.search(message))


def sentence(entry: Entry, name: str, members: dict[str, str]) -> str:
    fields = {key: members.get(value, value) for key, value in entry.items() if key not in ("level", "ts", "caller", "msg")}
    if "subject" in fields:
        fields = {key: value for key, value in fields.items() if key not in ("kind", "state")}
    try:
        text = SENTENCES[entry["msg"]].format_map(fields)
    except KeyError:
        text = f"{fields.pop('subject')}: " if "subject" in fields else ""
        text += re.sub(r" \(asked by \S+, unverified\)", "", entry["msg"])
        text += "".join(f": {fields.pop(key)}" for key in ("reason", "error") if key in fields)
        if rest := ", ".join(f"{key} {value}" for key, value in fields.items() if value != name):
            text += f" ({rest})"
    # A component's last words may hold a terminal's escapes.
    return LABELS.get(entry["level"], "") + "".join(letter if letter.isprintable() else " " for letter in text)


def main(phase: str, directory: str, *names: str) -> None:
    note = Path(directory, "shown.json")
    offsets, members, troubled = json.loads(note.read_text() if note.exists() else "[{}, {}, {}]")
    pattern = os.environ.get("GULP_LOG_FILTER")
    entries = []
    for name in names:
        with open(Path(directory, f"{name}.log"), "rb") as log:
            log.seek(offsets.get(name, 0))
            new = log.read()
        new = new[: new.rfind(b"\n") + 1]
        offsets[name] = offsets.get(name, 0) + len(new)
        if pattern and new:
            new = subprocess.run(["grep", "-aiE", "-e", pattern], input=new, stdout=subprocess.PIPE).stdout
        entries += [(name, parse(line.decode(errors="replace"))) for line in new.splitlines() if line]
    members |= {entry["member"]: name for name, entry in entries if entry["msg"].startswith("ready to serve") and "member" in entry}
    timed = [(datetime.fromisoformat(entry["ts"]).astimezone(), name, entry) for name, entry in entries]
    for time, name, entry in sorted(timed, key=lambda each: each[0]):
        if pattern or is_shown(entry, phase, troubled):
            print(f"{time:%H:%M:%S} [{name}] {sentence(entry, name, members)}")
    note.write_text(json.dumps([offsets, members, troubled]))


if __name__ == "__main__":
    main(*sys.argv[1:])
