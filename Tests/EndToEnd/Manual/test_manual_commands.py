"""The tutorial and the page on the store print what they show, and the manual lists every command."""

import json
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from doors import site_with_doors
from harness import ROOT, Cluster, Processes, Server, clean_environment
from launch_harness import Programs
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
    # The door may not have its certificate yet.
    (r"(?m)^https?://book\.localhost(:\d+)?.*", "URL"),
    # A deployment's log has the engine's sentences without their states.
    (r"(?m)^(deployment \d+ of \w+\n)(?:.*\n)*?(revision \d+ runs\n)", r"\1\2"),
    # A pid, and revisions of the store.
    (r"(?m)^(web\.0 \w+ NODE) \d+ (\d+ AGE) \d+$", r"\1 PID \2 TOKEN"),
    (r"(?m)^launch \d+$", "launch NUMBER"),
    # The engine's sentences have tests of their own, and their number depends on timing. Only the series of states is compared.
    (r"(?m)^(TIME \w+) .*\n(\1 .*\n)*", r"\1\n"),
    (r"(?m)^(rollout| next| reason|.* of greeter (?:is done|has failed)): .*", r"\1"),
]


def without_varying(text: str) -> str:
    for pattern, word in VARYING:
        text = re.sub(pattern, word, text)
    return text


def path_with(program: str) -> str:
    return f"{Path(program).parent}:{os.environ['PATH']}"


def test_the_tutorial_prints_what_it_shows(server: Server, programs: Programs, processes: Processes) -> None:
    page = DOCS / "start/tutorial.md"
    folder = processes.directory
    for name, text in re.findall(r"Save this file as `(.*?)`.*?```\w+\n(.*?)```", page.read_text(), re.DOTALL):
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    # The long lease keeps a busy machine from losing a node, which would add events.
    with site_with_doors(server, programs, processes, ["m1"], agents_in_members=True, engines=1, lease=30) as (door,):
        (folder / ".curlrc").write_text(f"connect-to = book.localhost:8443:127.0.0.1:{door.https}\n")
        endpoints = door.agent.site.store.endpoints
        environment = {"PATH": path_with(programs.megam), "MEGAM_ENDPOINTS": endpoints, "CURL_HOME": str(folder)}
        check_page(page, folder, environment, without_varying)


def test_the_page_on_the_store_prints_what_it_shows(make_cluster: Callable[..., Cluster], gulpctl: str, processes: Processes) -> None:
    environment = {"PATH": path_with(gulpctl), "GULPCTL_ENDPOINTS": make_cluster(1).start().endpoints, "GULPCTL_COMMAND_TIMEOUT": "30s"}
    check_page(DOCS / "store/store.md", processes.directory, environment)


def output(*argv: str) -> str:
    return subprocess.check_output(argv, text=True, timeout=30, env=clean_environment())


def leaves(command: dict[str, Any]) -> list[str]:
    """Returns the full names of the commands below one, given swift-argument-parser's description of it."""
    below = [each for each in command.get("subcommands", []) if each["commandName"] != "help"]
    return [name for each in below for name in leaves(each)] or [" ".join([*command["superCommands"][1:], command["commandName"]])]


def unlisted(commands: list[str], text: str) -> list[str]:
    """Returns the commands that the first column of no table names."""
    cells = " ".join(re.findall(r"^\| ([^|]*)", text, re.MULTILINE))
    return [command for command in commands if not re.search(rf"`{command}(`| [^a-z])", cells)]


def test_every_command_of_megam_is_listed(programs: Programs) -> None:
    commands = leaves(json.loads(output(programs.megam, "--experimental-dump-help"))["command"])
    assert {"launch", "nodes retire"} <= set(commands)
    assert unlisted([*commands, "nodes explode"], (DOCS / "reference/commands.md").read_text().partition("\n## ")[0]) == ["nodes explode"]


def test_every_command_of_gulpctl_is_listed(gulpctl: str) -> None:
    commands = re.findall(r"^  ([a-z][a-z -]*?)   ", output(gulpctl, "--help"), re.MULTILINE)
    assert {"get", "member add"} <= set(commands)
    assert unlisted([*commands, "member"], (DOCS / "store/store.md").read_text().partition("\n## Commands")[2]) == ["member"]
