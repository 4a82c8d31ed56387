"""The lists are sound, and the manual shows them. With GULP_REWRITE_DOCS=1 the manual gets the present lists."""

import os
import re

import pytest
from comparer import Difference, Listed, judge
from compose_projects import OWN_PROJECTS, projects_in
from debian_13 import ROOT
from differences import ACCEPTED, FAULTS
from facts import Aspect, Key

MANUAL = ROOT / "docs/reference/docker-differences.md"


def row(entry: Listed) -> str:
    """An entry as a line of the manual."""
    version = f" (podman {entry.podman[0]})" if len(entry.podman) == 1 else ""
    return f"| {entry.subject}{version} | {entry.docker} | {entry.megam} |\n"


@pytest.mark.parametrize(("heading", "entries"), [("By design", ACCEPTED), ("Known limits", FAULTS)], ids=["accepted", "faults"])
def test_the_manual_shows_the_list(heading: str, entries: list[Listed]) -> None:
    table = re.compile(rf"(## {heading}\n[^|]*\| subject \| Docker \| megam \|\n\| --- \| --- \| --- \|\n)((?:\|.*\n)*)")
    rows = "".join(map(row, entries))
    if not entries:
        assert f"## {heading}" not in MANUAL.read_text(), "remove the section of an empty list"
        return
    if os.environ.get("GULP_REWRITE_DOCS"):
        MANUAL.write_text(table.sub(lambda found: found[1] + rows, MANUAL.read_text()))
    assert [shown for _, shown in table.findall(MANUAL.read_text())] == [rows], "run this test with GULP_REWRITE_DOCS=1"


def test_each_entry_names_a_project_that_can_prove_it_stale() -> None:
    names, entries = {project.name for project in projects_in(OWN_PROJECTS)}, ACCEPTED + FAULTS
    assert [entry.subject for entry in entries if not (entry.shown_by and set(entry.shown_by) <= names and all(entry.shown_by.values()))] == []
    assert len({entry.subject for entry in entries}) == len(entries)


def test_no_general_entry_excuses_a_failure() -> None:
    """Such an entry would hide the failures of all projects."""
    failures = ["launch project deploy: done -> refused", "launch web.0 state: running -> exited with 1", "update web.0 content /app: a -> b"]
    failures += ["launch project exit: success -> failure", "launch project published 80/tcp: open -> none", "launch web.0 address of name web: own -> other"]
    patterns = [pattern for entry in ACCEPTED + FAULTS if entry.is_general for each in entry.shown_by.values() for pattern in each]
    assert [pattern for pattern in patterns for line in failures if re.search(pattern, line)] == []


@pytest.mark.parametrize(("file", "unset"), [("memory.soft_limit_in_bytes", "9223372036854771712"), ("memory.low", "0")])
def test_a_reservation_is_listed_for_kernels_with_soft_limits(file: str, unset: str) -> None:
    """Some kernels ignore a soft limit, and on those no project shows the difference."""
    difference = Difference("launch", Key("app.0", Aspect.LIMIT, file), "16777216", unset)
    assert judge([difference], "limits-of-deploy", "4.3", ACCEPTED, FAULTS).unlisted == []
