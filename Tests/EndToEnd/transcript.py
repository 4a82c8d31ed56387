"""Runs the console examples of a page of the manual in one shell, and compares their output with the page's.

With GULP_REWRITE_DOCS=1 the page gets the real output instead.
"""

import os
import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from harness import clean_environment

CONSOLE = re.compile(r"(?<=```console\n).*?(?=```)", re.DOTALL)
STEP = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
SEPARATOR = "\x1e"
# Runs a script of bash, and returns all that it has printed.
Shell = Callable[[str], str]


@dataclass
class Step:
    """A command, and its standard output and standard error."""

    command: str
    output: str


def steps(text: str) -> list[Step]:
    return [Step(*step) for block in CONSOLE.findall(text) for step in STEP.findall(block)]


def run(commands: list[str], shell: Shell) -> list[Step]:
    """Runs the commands as if a person typed them one after the other: functions and `$?` carry over."""
    separate = f'separate() {{ local status=$?; printf "{SEPARATOR}"; return $status; }}\n'
    printed = shell(separate + "".join(f"{command}\nseparate\n" for command in commands) + "true\n")
    outputs = printed.split(SEPARATOR)[:-1]
    assert len(outputs) == len(commands), f"the shell ended early:\n{printed}"
    return [Step(*step) for step in zip(commands, outputs)]


def rewritten(text: str, real: list[Step]) -> str:
    outputs = (re.sub(r"(?m) +$", "", step.output) for step in real)
    return CONSOLE.sub(lambda block: STEP.sub(lambda step: f"$ {step[1]}\n{next(outputs)}", block[0]), text)


def check_page_in(shell: Shell, page: Path, abridge: Callable[[str], str] = str, normalise: Callable[[str], str] = str) -> None:
    """Fails at the first command whose output differs from the page's.

    `abridge` drops the lines that the page leaves out, and `normalise` hides what varies from run to run.
    """
    text = page.read_text()
    shown = steps(text)
    assert shown, f"{page} has no console example"
    real = run([step.command for step in shown], shell)
    if os.environ.get("GULP_REWRITE_DOCS"):
        page.write_text(rewritten(text, [Step(step.command, abridge(step.output)) for step in real]))
        return
    for expected, actual in zip(shown, real):
        assert normalise(abridge(actual.output)) == normalise(expected.output), f"{page.name}: $ {actual.command}\n{actual.output}"


def check_page(page: Path, directory: Path, environment: dict[str, str]) -> None:
    """Checks a page that shows its output whole, in a shell of this machine."""

    def shell(script: str) -> str:
        return subprocess.run(
            ["bash", "-c", script], cwd=directory, env=clean_environment(**environment), text=True, timeout=280,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        ).stdout  # fmt: skip

    check_page_in(shell, page)
