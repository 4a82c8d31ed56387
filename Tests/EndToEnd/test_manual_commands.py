"""The tutorial and the page on the store print what they show, and the manual lists every command."""

import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from harness import ROOT, Cluster, Processes, Server, clean_environment
from launch_harness import Programs, running_site
from transcript import check_page

pytestmark = pytest.mark.gulpd_only("the manual describes gulp")

DOCS = ROOT / "docs"
# Patterns and their replacements, applied in this order to the page's output and to the real one.
VARYING = [
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    (r"\b(\d+[smh])+\b", "AGE"),
    (r"(127\.0\.0\.1:|port )\d+", r"\1PORT"),
    (r"\b[0-9a-f]{16}\b", "ID"),
    (r"\S+@[\w.-]+", "USER"),
    (r"\b[me]\d\b", "NODE"),
    (r" +", " "),
    (r"(?m) $", ""),
    # A pid, and revisions of the store.
    (r"(?m)^(web\.0 \w+ NODE) \d+ (\d+ AGE) \d+$", r"\1 PID \2 TOKEN"),
    (r"(?m)^launch \d+$", "launch NUMBER"),
    # The engine's sentences have tests of their own, and their number depends on timing. Only the series of states is compared.
    (r"(?m)^(TIME \w+) .*\n(\1 .*\n)*", r"\1\n"),
    (r"(?m)^(rollout| next| reason|megam: the update of greeter has failed): .*", r"\1"),
]


def without_varying(output: str) -> str:
    for pattern, word in VARYING:
        output = re.sub(pattern, word, output)
    return output


def path_with(program: str) -> str:
    return f"{Path(program).parent}:{os.environ['PATH']}"


def test_the_tutorial_prints_what_it_shows(server: Server, programs: Programs, processes: Processes) -> None:
    page = DOCS / "tutorial.md"
    (assembly,) = re.findall(r"```yaml\n(.*?)```", page.read_text(), re.DOTALL)
    (processes.directory / "greeter.yaml").write_text(assembly)
    # The long lease keeps a busy machine from losing a node, which would add events.
    with running_site(server, programs, processes, agents_in_members=True, engines=1, lease=30) as site:
        environment = {"PATH": path_with(programs.megam), "MEGAM_ENDPOINTS": site.store.endpoints}
        check_page(page, processes.directory, environment, without_varying)


def test_the_page_on_the_store_prints_what_it_shows(make_cluster: Callable[..., Cluster], gulpctl: str, processes: Processes) -> None:
    environment = {"PATH": path_with(gulpctl), "GULPCTL_ENDPOINTS": make_cluster(1).start().endpoints, "GULPCTL_COMMAND_TIMEOUT": "30s"}
    check_page(DOCS / "store.md", processes.directory, environment)


def help_text(*command: str) -> str:
    return subprocess.check_output([*command, "--help"], text=True, timeout=30, env=clean_environment())


def megam_commands(megam: str, *group: str) -> list[str]:
    """Returns the commands in a group, with those of its groups."""
    words = re.findall(r"^  ([a-z][a-z-]*)", help_text(megam, *group).partition("\nSUBCOMMANDS:\n")[2], re.MULTILINE)
    return [command for word in words for command in megam_commands(megam, *group, word) or [" ".join([*group, word])]]


def unlisted(commands: list[str], text: str) -> list[str]:
    """Returns the commands that the first column of no table names."""
    cells = " ".join(re.findall(r"^\| ([^|]*)", text, re.MULTILINE))
    return [command for command in commands if not re.search(rf"`{command}(`| [^a-z])", cells)]


def test_every_command_of_megam_is_listed(programs: Programs) -> None:
    commands = megam_commands(programs.megam)
    assert {"launch", "nodes retire"} <= set(commands)
    assert unlisted([*commands, "nodes explode"], (DOCS / "commands.md").read_text().partition("\n## ")[0]) == ["nodes explode"]


def test_every_command_of_gulpctl_is_listed(gulpctl: str) -> None:
    commands = re.findall(r"^  ([a-z][a-z -]*?)   ", help_text(gulpctl), re.MULTILINE)
    assert {"get", "member add"} <= set(commands)
    assert unlisted([*commands, "member"], (DOCS / "store.md").read_text().partition("\n## Commands")[2]) == ["member"]
