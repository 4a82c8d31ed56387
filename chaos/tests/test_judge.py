"""judge-history on one small history: as it happened, with one lie at a time, and with numbers that cannot be."""

import json
import random
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from harness import built

Judge = Callable[[str], tuple[int, str]]
FIRST = {"key": 0, "value": 1, "created": 11, "modified": 11, "version": 1}
SECOND = {"key": 0, "value": 2, "created": 11, "modified": 13, "version": 2}
OTHER = {"key": 1, "value": 3, "created": 14, "modified": 14, "version": 1}
DELETED = {"key": 0, "value": None, "created": 0, "modified": 15, "version": 0}


def call(kind: str, at: int, revision: int | None, found: list[dict], value: int = 0) -> dict:
    answer = revision and {"at": at + 1, "revision": revision, "wrote": kind == "put", "found": found}
    return {"client": 0, "kind": kind, "key": 0, "end": 1, "value": value, "expected": 0, "calledAt": at, "answer": answer}


def history(*more: dict, events: tuple[dict, ...] = (FIRST, SECOND)) -> str:
    """A put, an agent's write, a put whose answer was lost, and a read of it."""
    operations = [call("put", 10, 11, [], value=1), call("put", 20, None, [], value=2), call("get", 30, 13, [SECOND]), *more]
    watches = [{"name": "on m1", "through": 13, "events": events}]
    return json.dumps({"keys": 2, "firstRevision": 10, "revisions": [[FIRST], [], [SECOND]], "operations": operations, "watches": watches})


def listed(form: str, revision: int, found: list[dict], events: list[dict], at: int = 12) -> str:
    """The history, with a put of a second key and a deletion of the first, and with one list and its watch."""
    put = call("put", 40, 14, [], value=3) | {"key": 1, "end": 2}
    delete = call("delete", 50, 15, [SECOND])
    delete["answer"]["wrote"] = True
    whole = json.loads(history(put, delete))
    whole["revisions"] += [[OTHER], [DELETED]]
    one = {"client": 1, "server": "m1", "form": form, "calledAt": at, "at": 60, "revision": revision, "found": found, "events": events}
    return json.dumps(whole | {"lists": [one]})


def half_a_revision() -> str:
    """One swap puts both keys, and the watch after an empty list shows only the first."""
    swap = call("swap", 10, 11, [], value=1) | {"end": 2}
    swap["answer"]["wrote"] = True
    one = {"client": 1, "server": "m1", "form": "whole", "calledAt": 1, "at": 2, "revision": 10, "found": [], "events": [FIRST]}
    changes = [FIRST, FIRST | {"key": 1}]
    return json.dumps({"keys": 2, "firstRevision": 10, "revisions": [changes], "operations": [swap], "watches": [], "lists": [one]})


@pytest.fixture
def judge(tmp_path: Path) -> Judge:
    def run(text: str) -> tuple[int, str]:
        (tmp_path / "history.json").write_text(text)
        done = subprocess.run([built("judge-history"), tmp_path / "history.json"], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    return run


CASES = {
    "the truth": (history(), 0, "linearizable: 3 calls"),
    "an old serializable read": (history(call("serializableGet", 40, 12, [FIRST]), call("serializableGet", 50, 4, [])), 0, "5 calls"),
    "a stale read": (history(call("get", 40, 12, [FIRST])), 1, "must have come first"),
    "a stale read with a new revision": (history(call("get", 40, 13, [FIRST])), 1, "not linearizable"),
    "a read from before the round": (history(call("get", 40, 9, [])), 1, "outside 10 to 13"),
    "a wrong serializable read": (history(call("serializableGet", 40, 12, [SECOND])), 1, "not linearizable"),
    "a swap that should have succeeded": (history(call("swap", 40, 13, [SECOND]) | {"expected": 13}), 1, "not linearizable"),
    "a lost write": (history(call("put", 15, 12, [FIRST], value=3)), 1, "an acknowledged write is lost"),
    "a dropped event": (history(events=(SECOND,)), 1, "the watch on m1"),
    "a repeated event": (history(events=(FIRST, FIRST, SECOND)), 1, "the watch on m1"),
    "events out of order": (history(events=(SECOND, FIRST)), 1, "the watch on m1"),
    "a list and its watch": (listed("whole", 11, [FIRST], [SECOND, OTHER, DELETED]), 0, "1 lists"),
    "a list at another key's revision": (listed("paged", 12, [FIRST], [SECOND]), 0, "1 lists"),
    "a list after a deletion": (listed("streamed", 15, [OTHER], []), 0, "1 lists"),
    "the keys of the first part and the header of the last": (
        listed("streamed", 13, [FIRST], [OTHER]), 1, "the streamed list on m1 is wrong: its header names revision 13, but it has the keys of revision 12",
    ),
    "pages of two revisions": (listed("paged", 11, [FIRST, OTHER], []), 1, "names revision 11, but its keys are of no single revision"),
    "a list that lacks a key": (listed("paged", 14, [OTHER], []), 1, "names revision 14"),
    "a list that repeats a key": (listed("paged", 14, [SECOND, SECOND, OTHER], []), 1, "names revision 14"),
    "a stale list": (listed("whole", 11, [FIRST], [], at=35), 1, "must have come first"),
    "a list from the future": (listed("whole", 16, [OTHER], []), 1, "outside 10 to 15"),
    "a missed first event after a list": (listed("whole", 11, [FIRST], [OTHER]), 1, "its watch misses the change of key 0 at revision 13"),
    "a missed event that a later one hides": (listed("whole", 11, [FIRST], [OTHER, DELETED]), 1, "misses the change of key 0 at revision 13"),
    "an event that the list has already": (listed("whole", 11, [FIRST], [FIRST, SECOND]), 1, "repeats the change of key 0 at revision 11"),
    "a repeated event after a list": (listed("whole", 11, [FIRST], [SECOND, SECOND]), 1, "repeats the change of key 0 at revision 13"),
    "half a revision after a list": (half_a_revision(), 1, "misses the change of key 1 at revision 11"),
    "an invented event after a list": (listed("whole", 11, [FIRST], [SECOND | {"value": 9}]), 1, "which did not happen"),
    "a key out of range": (history(call("get", 40, 13, []) | {"end": 3}), 2, "operations[3]"),
    "half a file": (history()[:100], 2, "cannot read"),
}


@pytest.mark.parametrize("name", CASES)
def test_the_verdict(judge: Judge, name: str) -> None:
    text, expected, words = CASES[name]
    status, said = judge(text)
    assert status == expected and words in said, said


def test_no_number_crashes_the_judge(judge: Judge) -> None:
    rng = random.Random(1)
    text = history(call("serializableGet", 40, 12, [FIRST]), call("swap", 50, 13, [SECOND]))
    text = json.dumps(json.loads(text) | {"lists": json.loads(listed("paged", 11, [FIRST], [SECOND]))["lists"]})
    for number in re.finditer(r"(?<= )\d+", text):
        for odd in rng.sample([-(2**63), -1, 0, 12, 2**62, 2**63 - 1], 2):
            mutated = f"{text[: number.start()]}{odd}{text[number.end() :]}"
            assert judge(mutated)[0] in (0, 1, 2), mutated
