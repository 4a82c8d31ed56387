"""Writes the manual's reference of causes from the sources, because no program prints their sentences.

It reads only as much Swift as the sentences use. It shows one branch of a choice, and `…` for a part that it cannot follow.
"""

import re

from harness import ROOT
from references import code, prose, section

CAUSES = ROOT / "Sources/DataModel/LaunchRecords/Causes"


def outline(swift: str) -> str:
    """Replaces the inside of literals and brackets with `_`, so that a pattern sees only the top level."""
    closers: list[str] = []
    signs = []
    for token in re.findall(r"\\.|.", swift, re.DOTALL):
        depth = len(closers)
        if closers[-1:] == [token]:
            closers.pop()
        elif token in (["\\("] if closers[-1:] == ['"'] else ['"', "(", "{"]):
            closers.append({'"': '"', "{": "}"}.get(token, ")"))
        signs.append("_" * len(token) if depth and closers else token)
    return "".join(signs)


def split(pattern: str, swift: str) -> list[str]:
    """Splits at the top level."""
    cuts = [0, *(place for found in re.finditer(pattern, outline(swift)) for place in found.span()), len(swift)]
    return [swift[start:end].strip() for start, end in zip(cuts[::2], cuts[1::2])]


def inside(swift: str) -> str:
    """Returns the content of the bracket with which a text begins."""
    return swift[1 : len(outline(swift)) - len(outline(swift)[1:].lstrip("_"))]


class Wording:
    """The sentences of Cause+Wording.swift, with the names of the JSON fields in place of their values."""

    def __init__(self) -> None:
        self.fields = re.findall(r"public var (\w+): \S+\n", (CAUSES / "Cause.swift").read_text())
        source = " ".join(re.sub(r"(?m)^\s*//.*", "", (CAUSES / "Cause+Wording.swift").read_text()).split())
        declared = re.finditer(r"private (?:var|func) (\w+)[^{]*", source)
        self.helpers = {found[1]: split(r"\breturn ", inside(source[found.end() :]))[-1] for found in declared}
        self.expressions: dict[str, str] = {}
        for case in split(r"\bcase ", inside(self.helpers.pop("wording").removeprefix("switch kind ")))[1:]:
            names, _, expression = case.partition(":")
            self.expressions |= dict.fromkeys(re.findall(r"\.(\w+)", names), expression.strip())

    def template(self, swift: str, argument: str = "…") -> str:
        """Returns the text of an expression. `argument` is the text of a closure's `$0`."""
        if len(branches := split(r" \? | : ", swift)) > 1:
            # The last branch is the general one. If it is empty, the first is an optional part, or the singular's ending.
            is_optional = branches[-1] == '""' and not branches[0].endswith("== 1")
            return self.template(branches[1 if is_optional else -1], argument)
        if len(split(" - ", swift)) > 1:
            return "…"
        if len(parts := split(r" \?\? ", swift)) > 1:
            return self.template(parts[0], argument)
        if len(parts := split(r" \+ ", swift)) > 1:
            return "".join(self.template(part, argument) for part in parts)
        if swift.startswith('"'):
            return self.literal(swift[1:-1], argument)
        if swift.startswith("("):
            return self.template(inside(swift), argument)
        if len(parts := split(r"\.map (?=\{)", swift)) > 1:
            return self.template(inside(parts[1]).strip(), self.template(parts[0]))
        if swift.startswith("Self.instances("):
            return self.template(swift.removeprefix("Self.instances"), argument) + " instances"
        for name in re.findall(r"\$0|(?<![.\w])\w+", swift):
            if name == "$0":
                return argument
            if name in self.fields:
                return code(name)
            if name in self.helpers:
                return self.template(self.helpers[name])
        return "…"

    def literal(self, text: str, argument: str) -> str:
        before, interpolates, rest = text.partition("\\(")
        before = before.replace('\\"', '"')
        if not interpolates:
            return before
        expression = inside("(" + rest)
        return before + self.template(expression, argument) + self.literal(rest[len(expression) + 1 :], argument)


def causes() -> list[str]:
    """Groups the kinds as the comments of Cause+Kind.swift do. A comment's first sentence becomes the heading."""
    wording = Wording()
    body = (CAUSES / "Cause+Kind.swift").read_text().partition(" enum Kind")[2]
    parts = ["// Unknown kinds", *re.split(r"(?m)((?:^ *// .*\n)+)", body)]
    sections = []
    for comment, cases in zip(parts[::2], parts[1::2]):
        title, _, note = prose(re.sub(r"(?m)^ *//", "", comment)).partition(". ")
        rows = []
        for name, stored in re.findall(r'(?m)^ *case (\w+)(?:\s*=\s*"(.*?)")?', cases):
            # A sentence may put a field between backticks itself.
            rows.append((code(stored or name), prose(wording.template(wording.expressions[name]).replace("``", "`"))))
        sections.append(section(f"### {title.removesuffix('.')}", ("kind", "sentence"), rows, note))
    return sections
