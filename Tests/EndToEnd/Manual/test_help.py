"""megam's help is short, and what it leaves out is in `--help-hidden`, the completions and the manual page."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from harness import ROOT, clean_environment
from launch_harness import Programs

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("megam is gulp's")]

STORE_FLAGS = ["store-cacert", "store-key", "password-file", "insecure-transport"]


def output(*argv: str | Path) -> str:
    """Returns what a command prints, which must succeed."""
    return subprocess.check_output(argv, text=True, timeout=120, env=clean_environment())


def store_flags(text: str) -> list[str]:
    """Returns the store's flags that a text names."""
    return [flag for flag in STORE_FLAGS if flag in text]


@pytest.fixture
def commands(programs: Programs) -> list[str]:
    """The names of megam's commands, as its argument parser knows them."""
    described = json.loads(output(programs.megam, "--experimental-dump-help"))["command"]["subcommands"]
    return [each["commandName"] for each in described if each["commandName"] != "help"]


def test_the_overview_is_short_and_has_every_command_before_the_flags(programs: Programs, commands: list[str]) -> None:
    text = output(programs.megam, "--help")
    assert len(text.splitlines()) <= 60 and max(map(len, text.splitlines())) <= 80
    groups, options = text.split("\nOptions:\n")
    assert [name for row in re.findall(r"(?m)^  (\S.*?)  ", groups) for name in row.split(", ")] == commands
    parsed = output(programs.megam, "--help-hidden").split("\nOPTIONS:\n")[1].split("\n\n")[0]
    assert set(re.findall(r"--[a-z-]+", options)) == set(re.findall(r"--[a-z-]+", parsed))


@pytest.mark.parametrize("line", ["", "-h", "help", "--timeout 1s --help"])
def test_every_way_to_ask_gives_the_overview(programs: Programs, line: str) -> None:
    assert output(programs.megam, *line.split()) == output(programs.megam, "--help")


@pytest.mark.parametrize("command", ["", "launch", "nodes retire", "clusters create"])
def test_the_flags_of_the_store_are_behind_help_hidden(programs: Programs, command: str) -> None:
    short = output(programs.megam, *command.split(), "--help")
    assert store_flags(short) == [] and short.count("--help-hidden") == 1
    assert store_flags(output(programs.megam, *command.split(), "--help-hidden")) == STORE_FLAGS


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_offers_the_flags_of_the_store(programs: Programs, shell: str) -> None:
    assert store_flags(output(programs.megam, f"--generate-completion-script={shell}")) == STORE_FLAGS


@pytest.mark.parametrize("name", ["megamd", "megam-gateway", "megam-analytics"])
def test_the_services_still_list_them(programs: Programs, name: str) -> None:
    assert "--insecure-transport" in output(Path(programs.megam).with_name(name), "--help")


def test_the_manual_page_gets_every_command_and_the_flags_of_the_store(programs: Programs, commands: list[str]) -> None:
    (function,) = re.findall(r"(?m)^subcommands\(\).*", (ROOT / "cluster/debian/build.sh").read_text())
    assert output("bash", "-c", f"programs=$1; {function}; subcommands megam", "bash", Path(programs.megam).parent).split() == commands
    page = output(sys.executable, ROOT / "cluster/debian/manual.py", programs.megam, "1", "0", "summary")
    assert store_flags(page.replace("\\-", "-")) == STORE_FLAGS
