"""Writes the manual's references of commands, flags and routes from what the programs say about themselves."""

import json
import re
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from harness import clean_environment

Json = dict[str, Any]
Row = Sequence[str]

FLAG_TITLES = ("flag", "default", "meaning")
SERVICES = ("megamd", "megam-gateway", "megam-analytics")
METHODS = ("get", "post", "put", "patch", "delete")


def output(*argv: str | Path) -> str:
    return subprocess.check_output(argv, text=True, timeout=60, env=clean_environment())


def described(program: Path) -> Json:
    """Returns swift-argument-parser's description of a program."""
    return json.loads(output(program, "--experimental-dump-help"))["command"]


def prose(text: str) -> str:
    """Puts a text on one line, and escapes the signs that Markdown would take as markup outside of code."""
    return re.sub(r"(`[^`]*`)|[*<$\\]", lambda found: found[1] or "\\" + found[0], " ".join(text.split()))


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def section(heading: str, titles: Row, rows: Iterable[Row], note: str = "") -> str:
    """Returns a table, below its heading and its note if it has them."""
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in (titles, ["---"] * len(titles), *rows)]
    assert len(lines) > 2, f"found no row for {heading or titles}"
    return "\n\n".join(part for part in (heading, note, "\n".join(lines)) if part)


# Commands


def leaves(command: Json) -> Iterator[tuple[str, str]]:
    """Yields the full name and the abstract of each visible command at or below this one."""
    if "subcommands" not in command:
        yield " ".join([*command["superCommands"][1:], command["commandName"]]), command["abstract"]
    for each in command.get("subcommands", []):
        if each["shouldDisplay"]:
            yield from leaves(each)


def commands(megam: Path, page: str) -> list[str]:
    """Groups the commands as `megam --help` does. The code does not know a command's page, so the links in `page` are kept."""
    links = dict(re.findall(r"(?m)^\| `([^`]+)` \| .* \| (.*) \|$", page))
    by_name = {each["commandName"]: each for each in described(megam)["subcommands"]}
    sections = []
    for title, lines in re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", output(megam, "--help").partition("\nOptions:\n")[0]):
        names = [name for row in re.findall(r"(?m)^  (\S.*?)  ", lines) for name in row.split(", ")]
        rows = [(code(name), prose(abstract), links.get(name, "")) for top in names for name, abstract in leaves(by_name.pop(top))]
        sections.append(section(f"### {title}", ("command", "purpose", "see"), rows))
    assert set(by_name) == {"help"}, "megam --help lacks a command"
    return sections


# Flags


def parser_flag(argument: Json) -> Row:
    names = ", ".join(("--" if each["kind"] == "long" else "-") + each["name"] for each in argument["names"])
    value = " " + argument["valueName"] if argument["kind"] == "option" else ""
    # A default that is computed at the start is only in the help's words.
    parts = re.fullmatch(r"(.*?)(?: \(default: (.*)\)(\.?))?", argument["abstract"], re.DOTALL)
    assert parts
    meaning, in_words, stop = parts.groups("")
    return code(names + value), prose(in_words) or code(argument.get("defaultValue", "")), prose(meaning + stop)


def parser_flags(program: Path) -> list[Row]:
    """Returns a program's flags with a help text, also those that only `--help-hidden` lists."""
    arguments = [each for each in described(program)["arguments"] if "names" in each and "abstract" in each]
    return [parser_flag(each) for each in arguments if each["valueName"] not in ("help", "version")]


def gulpd_flag(entry: str) -> Row:
    parts = re.fullmatch(r"(\S+?)(?: '(.*?)')?( \*)?(?::?\s+(.*))?", entry.strip(), re.DOTALL)
    assert parts, entry
    name, default, mark, meaning = parts.groups("")
    if not default and " Default: " in meaning:
        meaning, _, in_words = meaning.rpartition(" Default: ")
        return code(name) + mark.replace("*", "\\*"), prose(in_words.removesuffix(".")), prose(meaning)
    return code(name) + mark.replace("*", "\\*"), code(default), prose(meaning)


def gulpd_flags(gulpd: Path) -> Iterator[str]:
    """gulpd reads its flags as etcd does, so only its help describes them."""
    for title, lines in re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", output(gulpd, "--help")):
        yield section(f"### gulpd: {title}", FLAG_TITLES, map(gulpd_flag, re.split(r"\n(?=  --)", lines)))


def flags(gulpd: Path, megam: Path, services: dict[str, Path]) -> list[str]:
    rows = {name: parser_flags(path) for name, path in services.items()}
    shared = [row for row in rows["megamd"] if all(row in each for each in rows.values())]
    return [
        *gulpd_flags(gulpd),
        *(section(f"### {name}", FLAG_TITLES, [row for row in own if row not in shared]) for name, own in rows.items()),
        section("### Shared flags", FLAG_TITLES, shared, f"Each of {', '.join(map(code, services))} also has these."),
        section("### megam", FLAG_TITLES, parser_flags(megam), "`megam COMMAND --help` lists the further flags of a command."),
    ]


# Routes


def access(operation: Json) -> str:
    """The gateway ends each description with a sentence such as "Needs the role viewer."."""
    needed = re.search(r"Needs (?:an? |the role )?([^.]+)\.$", operation["description"])
    assert needed, operation["description"]
    return needed[1]


def routes(openapi: Json) -> list[str]:
    rows = [
        (code(f"{method.upper()} {path}"), access(operations[method]), prose(operations[method]["summary"]))
        for path, operations in sorted(openapi["paths"].items())
        for method in sorted(operations, key=METHODS.index)
    ]
    return [section("", ("route", "needs", "purpose"), rows)]
