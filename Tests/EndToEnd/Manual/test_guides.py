"""The files of the README and the guides are valid, and their commands and flags exist."""

import json
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

import pytest
from harness import ROOT, Processes, clean_environment
from launch_harness import Programs
from live_folder import paths_in

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("the manual describes gulp")]

README = ROOT / "README.md"
PAGES = [README, ROOT / "docs/start/install.md", ROOT / "docs/start/walkthrough.md", *sorted((ROOT / "docs/guides").glob("*.md"))]


def blocks(page: Path, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", page.read_text(), re.DOTALL)


def shell_lines(page: Path) -> str:
    """Returns a page's commands, from fenced and from indented blocks."""
    prose = re.sub(r"(?s)```.*?```", "", page.read_text())
    return "\n".join(blocks(page, "sh") + re.findall(r"(?m)^    (.*)", prose))


def unknown_words(line: str, command: dict[str, Any]) -> list[str]:
    """Returns the subcommand or the flags of a line that megam lacks, given swift-argument-parser's description of megam."""
    words = shlex.split(line, comments=True)
    words = words[: words.index("--")] if "--" in words else words
    while below := {each["commandName"]: each for each in command.get("subcommands", [])}:
        name = words.pop(0) if words and words[0] in below else command.get("defaultSubcommand")
        if name is None:
            return words[:1]
        command = below[name]
    flags = {name["name"] for argument in command.get("arguments", []) for name in argument.get("names", [])}
    return [word for word in words if word.startswith("-") and word.lstrip("-") not in flags]


def test_every_command_exists(programs: Programs) -> None:
    megam = json.loads(subprocess.check_output([programs.megam, "--experimental-dump-help"], timeout=60))["command"]
    assert unknown_words("explode .", megam) == ["explode"] and unknown_words("routes --all", megam) == ["--all"]
    lines = [line for page in PAGES for line in re.findall(r"(?m)(?:^|\| )megam (.*)", shell_lines(page))]
    assert lines and {line: words for line in lines if (words := unknown_words(line, megam))} == {}


def test_the_makefile_has_the_targets_and_variables_of_the_readme() -> None:
    makefile = (ROOT / "Makefile").read_text()
    targets = {name for names in re.findall(r"(?m)^([a-z][a-z0-9 -]*):", makefile) for name in names.split()}
    calls = re.findall(r"(?m)(?:^ *|`)make ([a-z-]+)((?: [A-Z]+=\w+)*)", README.read_text())
    assert {"run", "test"} <= {target for target, _ in calls} <= targets
    # make passes its variables on to the script behind `make run`.
    read = re.findall(r"\$[({]?([A-Z]+)\b", makefile + (ROOT / "cluster/run.sh").read_text())
    assert {name for _, settings in calls for name in re.findall(r"([A-Z]+)=", settings)} <= set(read)


@pytest.mark.parametrize("page", [page for page in PAGES if blocks(page, "yaml")], ids=lambda page: page.stem)
def test_every_file_is_valid_without_a_warning(programs: Programs, processes: Processes, page: Path) -> None:
    folder = processes.directory
    for name, text in {"Dockerfile": "FROM scratch\n", ".env": "DB_PASSWORD=open-sesame\n", ".dockerignore": ".env\n"}.items():
        (folder / name).write_text(text)
    for text in blocks(page, "yaml"):
        (folder / "compose.yaml").write_text(text)
        done = subprocess.run([programs.megam, "check", "."], cwd=folder, env=clean_environment(), capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 and " 0 warnings" in done.stdout, done.stdout + done.stderr


def test_every_command_in_a_sentence_of_the_programs_exists(programs: Programs) -> None:
    """The sentences do not mark a command's end, so only its subcommands and the flags that follow its arguments are checked."""
    megam = json.loads(subprocess.check_output([programs.megam, "--experimental-dump-help"], timeout=60))["command"]
    first = "|".join(name for each in megam["subcommands"] for name in [each["commandName"], *each.get("aliases", [])])
    argument = r"(?: (?:--[a-z-]+|[A-Z][A-Z_=.:]*\b|VALUE\S*))"
    wrong: dict[str, list[str]] = {}
    for file in paths_in(ROOT / "Sources", "**/*.swift"):
        text = re.sub(r'"\s*\+ "', "", re.sub(r"\\\((?:[^()]|\([^()]*\))*\)", "VALUE", file.read_text()))
        for line in re.findall(rf"megam ((?:{first})\b(?: [a-z][a-z-]*){{0,2}}{argument}*)", text):
            flags = [word for word in unknown_words(line.replace("'", "").replace('"', ""), megam) if word.startswith("--") and word != "--help"]
            wrong |= {f"{file.name}: {line}": flags} if flags else {}
    assert wrong == {}
