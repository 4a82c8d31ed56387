"""Follows a piece of megam's advice as it is printed. Tests/Layout/test_advice_rows.py says which test follows which."""

import re
from collections.abc import Callable
from typing import Any, TypeVar

Result = TypeVar("Result")

# The words around each action's command. They say nothing of the command itself, so a change of it is followed too.
FRAMES = {
    "adopt-node": "point it at its own store, or {}",
    "back-up": "try again with {}",
    "back-up-cluster": "try again with {}",
    "cancel-update": "{} cancels it",
    "correct-file": "correct the file, and {} or {}",
    "destroy": "{} removes the assembly",
    "drill-again": "make a new backup, and run {}",
    "end-drain": "end the drain ({})",
    "export-volume": "{} saves them, and then {} deletes them there",
    "forget-node": "{} gives a node up permanently",
    "inspect-policy": "{} changes the policy",
    "move": "{} starts it again elsewhere",
    "move-with-data": "{} takes them along",
    "move-without-data": "{} starts it empty elsewhere",
    "note-loss": "{} says that you have seen this, and ends the incident",
    "reclaim-store": "{} drops its history and frees the space",
    "release-host": "frees an unused one with {}",
    "repair-backups": "{} sends the lost files again",
    "restore-backup": "{} starts it elsewhere from its last backup",
    "resume": "{}",
    "start": "{} tries again",
    "update": "fix the application or its file, and run {} or {}",
}


def advising(action: str, findings: list[dict[str, Any]]) -> str | None:
    """Returns the printed advice of the first finding or incident that has a step of this action."""
    return next((each["next"] for each in findings if any(step["action"] == action for step in each["steps"])), None)


def follow(action: str, printed: str, megam: Callable[..., Result], choice: int = 0, **blanks: object) -> Result:
    """Runs the command of `action` in `printed`, with `blanks` for its words in capitals. `choice` picks one of several."""
    pattern = re.escape(FRAMES[action]).replace(r"\{\}", r"megam ([^;,()\n]+?)") + r"(?=$|[;,\n]| or )"
    found = re.search(pattern, printed)
    assert found, f"no advice to {action} in: {printed}"
    words = found[choice + 1].split()
    unfilled = [word for word in words if word.isalpha() and word.isupper() and word not in blanks]
    assert not unfilled, f"the test has nothing for {unfilled} in: {printed}"
    return megam(*(str(blanks.get(word, word)) for word in words))
