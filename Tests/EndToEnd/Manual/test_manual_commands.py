"""The tutorial and the page on the store print what they show, and the references agree with the code."""

import difflib
import os
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from cause_reference import causes
from doors import site_with_doors
from harness import ROOT, Cluster, Processes, Server, free_ports
from identity import is_root
from launch_harness import Programs
from platform_harness import Client, Gateway, program
from references import SERVICES, commands, flags, output, routes
from transcript import check_page

pytestmark = pytest.mark.gulpd_only("the manual describes gulp")

DOCS = ROOT / "docs"
GENERATED = "The rest of this page is [generated from the code](../contributing/developing.md#change-the-manual)."
REWRITES = bool(os.environ.get("GULP_REWRITE_DOCS"))
REWRITE_COMMAND = "GULP_REWRITE_DOCS=1 make test ONLY=test_manual_commands.py::test_the_references_are_current"
# Root's other tests run as an ordinary user, who cannot write root's pages.
rewrites_as_root = pytest.mark.needs_root if REWRITES and is_root() else lambda test: test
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


def unlisted(names: list[str], text: str) -> list[str]:
    """Returns the commands that the first column of no table names."""
    cells = " ".join(re.findall(r"^\| ([^|]*)", text, re.MULTILINE))
    return [command for command in names if not re.search(rf"`{command}(`| [^a-z])", cells)]


def test_every_command_of_gulpctl_is_listed(gulpctl: str) -> None:
    names = re.findall(r"^  ([a-z][a-z -]*?)   ", output(gulpctl, "--help"), re.MULTILINE)
    assert {"get", "member add"} <= set(names)
    assert unlisted([*names, "member"], (DOCS / "store/store.md").read_text().partition("\n## Commands")[2]) == ["member"]


@pytest.mark.basic
@rewrites_as_root
def test_the_references_are_current(programs: Programs, processes: Processes) -> None:
    # The gateway describes its routes without a store.
    gateway = Gateway(processes, f"127.0.0.1:{free_ports(1)[0]}", str(processes.directory / "gateway.db")).start()
    with Client(gateway.url) as client:
        openapi = client.ok("GET", "/v2/openapi.json")
    megam, folder = Path(programs.megam), DOCS / "reference"
    generated = {
        "api.md": ("## All routes", routes(openapi)),
        "causes.md": ("## All kinds", causes()),
        "commands.md": ("## All commands", commands(megam, (folder / "commands.md").read_text())),
        "flags.md": ("## All flags", flags(Path(programs.gulpd), megam, {name: program(name) for name in SERVICES})),
    }
    differences: list[str] = []
    for name, (heading, sections) in generated.items():
        shown = (folder / name).read_text()
        by_hand = shown[: shown.index(f"\n{heading}\n")]
        current = by_hand + "\n" + "\n\n".join([heading, GENERATED, *sections]) + "\n"
        if REWRITES:
            (folder / name).write_text(current)
        else:
            differences += difflib.unified_diff(shown.splitlines(), current.splitlines(), name, "the code", n=0, lineterm="")
    assert not differences, "\n".join([*differences, f"The manual differs from the code. Run: {REWRITE_COMMAND}"])
