"""The tutorial and the page on the store print what they show, and the references agree with the code."""

import difflib
import os
import re
import shlex
from collections.abc import Callable
from pathlib import Path

import pytest
from cause_reference import causes
from harness import ROOT, Cluster, Processes, free_ports
from identity import is_root
from launch_harness import Programs
from own_computer import Computer, Terminal
from platform_harness import Client, Gateway, program
from references import SERVICES, commands, flags, output, routes
from test_make_run import computer as computer
from transcript import check_page, check_page_in

pytestmark = pytest.mark.gulpd_only("the manual describes gulp")

DOCS = ROOT / "docs"
GENERATED = "The rest of this page is [generated from the code](../contributing/developing.md#change-the-manual)."
REWRITES = bool(os.environ.get("GULP_REWRITE_DOCS"))
REWRITE_COMMAND = "GULP_REWRITE_DOCS=1 make test ONLY=test_manual_commands.py::test_the_references_are_current"
# Root's other tests run as an ordinary user, who cannot write root's pages.
rewrites_as_root = pytest.mark.needs_root if REWRITES and is_root() else lambda test: test
# Patterns and their replacements, applied in this order. These make the tutorial's lines with "…".
LEFT_OUT = [
    # The build's log depends on the builder that a computer can have.
    (r"(?m)^(building web on \w+\n)(?:.*\n)*?.*\(asked by .*\n", r"\1…\n"),
    # The engine's sentences have tests of their own, and their number depends on timing.
    (r"(?m)^(.* ended with exit code 1; its last lines: .*\n)(?:.*\n)*?(?=megam: )", r"\1…\n"),
    (r"(?m)(^\d{4}-\S+Z .*\n)+", "…\n"),
    # The details of a revision, and the ids of images.
    (r"(?m)(^    (components\.|image of|reason:).*\n)+", "    …\n"),
    (r"    …\n…\n", "…\n"),
]
# These are applied to the page's output and to the real one.
VARYING = [
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    (r"\b[0-9a-f]{12,}\b", "ID"),
    (r"\b(\d+[smh])+\b", "AGE"),
    (r"\d+ bytes", "SIZE"),
    (r"(127\.0\.0\.1|\[\S+\]):\d+", "ADDRESS"),
    (r"\S+@[\w.-]+", "USER"),
    (r"\b[me]\d\b", "NODE"),
    (r" +", " "),
    (r"(?m) $", ""),
    # Which of the engine's sentences a deployment logs depends on timing.
    (r"(?m)^…\n(?:.*\n)*?(?=revision \d+ runs\n)", "…\n"),
    # A pid, and revisions of the store.
    (r"(?m)^(web\.0 \w+ NODE) \d+ (\d+ AGE) \d+$", r"\1 PID \2 TOKEN"),
    (r"data-replaced-\d+", "data-replaced-NUMBER"),
]


def replacing(patterns: list[tuple[str, str]]) -> Callable[[str], str]:
    def replace(text: str) -> str:
        for pattern, replacement in patterns:
            text = re.sub(pattern, replacement, text)
        return text

    return replace


def path_with(program: str) -> str:
    return f"{Path(program).parent}:{os.environ['PATH']}"


@pytest.mark.long("applications")
@pytest.mark.needs_root("it makes a host and runs a container engine")
@pytest.mark.parametrize("hosts", [1], indirect=True)
def test_the_tutorial_prints_what_it_shows(computer: Computer) -> None:
    page = DOCS / "start/tutorial.md"
    text = page.read_text()
    start, *preparation = re.findall(r"(?m)^    (.+)", text.partition("\n## Deploy\n")[0])
    (compose_file,) = re.findall(r"(?s)```yaml\n(.*?)```", text)
    preparation += [f"printf %s {shlex.quote(compose_file)} >compose.yaml", "set +e"]
    # `make run` would put it there, but this computer installs nothing.
    computer.run("cp -f $(command -v busybox) cluster/samples/notes/")
    # The page shows how long an update takes with the default probation.
    terminal = Terminal(computer, f"unset MEGAMD_STABLE_FOR; {start}")
    terminal.expect("#/login?token=")
    check_page_in(lambda script: computer.run("\n".join([*preparation, script])), page, replacing(LEFT_OUT), replacing(VARYING))
    terminal.interrupt()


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
