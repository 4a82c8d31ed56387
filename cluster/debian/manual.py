"""Prints a program's manual page, made from its help.

    python3 manual.py PROGRAM SECTION VERSION SUMMARY [COMMAND …]

The page shows the help as it is, only with long lines broken, and after it that of each command; `+` stands for the
space in a command's name.
"""

import os
import re
import subprocess
import sys
import textwrap

WIDTH = 78


def help_of(program: str, words: list[str]) -> list[str]:
    # megam's short help leaves out the store's flags, which the page lists once.
    flag = "--help-hidden" if os.path.basename(program) == "megam" and not words else "--help"
    result = subprocess.run([program, *words, flag], capture_output=True, text=True)
    text = result.stdout or result.stderr
    if not text.strip():
        sys.exit(f"manual: {program} {' '.join(words)} {flag} prints nothing")
    return text.rstrip("\n").split("\n")


def broken(line: str) -> list[str]:
    """A long line as several, under each other: where a column of descriptions begins, or else where the line does."""
    if len(line) <= WIDTH:
        return [line]
    column = re.match(r" *\S+(?: \S+)* {2,}(?=\S)", line)
    indent = column.end() if column and column.end() < 50 else len(line) - len(line.lstrip())
    parts = textwrap.wrap(line[indent:], WIDTH - indent, break_on_hyphens=False, break_long_words=False)
    return [line[:indent] + parts[0], *(" " * indent + part for part in parts[1:])]


def escaped(line: str) -> str:
    for character, escape in {"\\": "\\e", "-": "\\-", "'": "\\(aq", "`": "\\(ga", "^": "\\(ha", "~": "\\(ti"}.items():
        line = line.replace(character, escape)
    return "\\&" + line if line.startswith(".") else line


def verbatim(lines: list[str]) -> list[str]:
    return [".nf", *(escaped(part) for line in lines for part in broken(line.rstrip())), ".fi"]


def main(program: str, section: str, version: str, summary: str, *commands: str) -> None:
    name = os.path.basename(program)
    page = [
        f'.TH {name.upper()} {section} "" "{name} {version}" "gulp"',
        ".SH NAME",
        f"{escaped(name)} \\- {escaped(summary)}",
    ]
    page += [".SH DESCRIPTION", *verbatim(help_of(program, []))]
    for command in commands:
        words = command.split("+")
        page += [f'.SH "{escaped(" ".join([name, *words])).upper()}"', *verbatim(help_of(program, words))]
    print("\n".join(page))


if __name__ == "__main__":
    main(*sys.argv[1:])
