"""A comment in the sources names its subject. It does not open as a riddle, such as "What a leader knows."."""

import re
from pathlib import Path

import pytest

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
SUFFIXES = (".swift", ".c", ".cpp", ".h", ".js", ".proto")
# A comment begins at the start of a line or after a space, which leaves the slashes of a URL alone.
COMMENT = re.compile(r"(?:(?:^|\s)(?:///?|/\*\*?)|^\s*\*)(?:\s+(.*)|$)")
RIDDLE = re.compile(r"(?:What|Whatever|Who|Whoever|Whom|Whose|Those|That which|(?:One|Ones|The ones?) (?:that|which|who|whose))\b")


def riddles(source: str) -> list[int]:
    """Returns the numbers of the lines at which a comment, or a paragraph of one, opens as a riddle."""
    found = []
    continues = False
    for number, line in enumerate(source.splitlines(), start=1):
        comment = COMMENT.search(line)
        text = (comment[1] or "") if comment else ""
        follows_code = bool(comment and line[: comment.start()].strip())
        if RIDDLE.match(text) and (follows_code or not continues):
            found.append(number)
        continues = bool(text) and not follows_code
    return found


def test_no_comment_opens_as_a_riddle() -> None:
    files = [path for path in SOURCES.rglob("*") if path.suffix in SUFFIXES and not path.name.endswith(".pb.swift")]
    found = [f"{path.relative_to(SOURCES)}:{line}" for path in files for line in riddles(path.read_text())]
    assert files and not found, "name the subject, as in 'The events that wait for the next turn.'"


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ("/// What a leader knows.\nstruct Progress {}", [1]),
        ("// A reason.\nlet a = 1  // Whoever asks waits.", [2]),
        ("/// A log.\n///\n/// Those that fail are dropped.", [3]),
        ("/** One that is late. */\n/**\n * Who asked.\n */", [1, 3]),
        ("/// The keys, and\n/// What follows is no opening.", []),
        ("/// One entry of the log.\n\n// Whole words count.", []),
        ('let url = "http://What"\nlet area = a * What.size', []),
    ],
)
def test_only_openings_are_found(source: str, lines: list[int]) -> None:
    assert riddles(source) == lines
