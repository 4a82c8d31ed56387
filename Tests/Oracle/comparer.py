"""Compares the facts of Docker and megam, and holds the differences against the lists. It does no I/O."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from facts import DEPLOY, UNKNOWN, Aspect, Facts, Key

DEPLOYS = ("launch", "update")
NONE = "none"
# Two times differ only beyond both of these, because a busy machine is slow too.
TOLERATED_SECONDS, TOLERATED_FACTOR = 60, 3
# Addresses, times, ids and durations differ between any two runs.
CHANGING_WORDS = re.compile(
    r"\b\d{1,3}(\.\d{1,3}){3}(:\d{5})?\b|\b\d{4}[-/]\d\d[-/]\d\d(T|\b)|\d\d:\d\d:\d\d([.,]\d+)?|\b[0-9a-f]{12,}\b|\b\d+(\.\d+)? ?[mµn]?s\b"
)


@dataclass(frozen=True)
class Difference:
    """A fact that has two values."""

    deploy: str
    key: Key
    docker: str
    megam: str

    def __str__(self) -> str:
        """The line that the lists match, such as `launch web.0 variable PORT: none -> 80`."""
        return f"{' '.join(filter(None, [self.deploy, *self.key]))}: {self.docker} -> {self.megam}"


@dataclass(frozen=True)
class Listed:
    """An entry of a list. The manual shows its first three fields."""

    subject: str
    docker: str
    megam: str
    # For each of our projects that must show it, patterns that each match the end of a difference's line, from a word on.
    shown_by: dict[str, list[str]]
    # The patterns also count in every other project.
    is_general: bool = False
    # It depends on a race or on the kernel, so no project must show it.
    is_sporadic: bool = False
    podman: tuple[str, ...] = ("4.3", "5.4")


@dataclass
class Verdict:
    """The differences of one project, by list. `stale` names the entries that it should have shown."""

    accepted: dict[str, list[str]] = field(default_factory=dict)
    faults: dict[str, list[str]] = field(default_factory=dict)
    unlisted: list[str] = field(default_factory=list)
    stale: list[str] = field(default_factory=list)


def compare(docker: list[Facts], megam: list[Facts], docker_again: list[Facts] | None = None) -> list[Difference]:
    """The differences of all deploys, each only once. Facts that differ between two runs on Docker are left out."""
    found: dict[tuple[Key, str, str], Difference] = {}
    repeated = _comparable(docker_again or docker)
    for number, (expected, seen) in enumerate(zip(_comparable(docker), _comparable(megam))):
        again = repeated[number] if number < len(repeated) else expected
        unsteady = {key for key in expected.keys() | again.keys() if _differs(key, expected, again)}
        # A name or a line that holds a random word is a new fact in each run, so its neighbours cannot be compared either.
        groups = {_group(key) for key in unsteady if key.aspect in (Aspect.FILE, Aspect.OUTPUT) and (key in expected) != (key in again)}
        for key in _differing(expected, seen):
            is_in_one = (key in expected) != (key in seen)
            if key not in unsteady and not (is_in_one and _group(key) in groups):
                values = expected.get(key, NONE), seen.get(key, NONE)
                found.setdefault((key, *values), Difference(DEPLOYS[number], key, *values))
    return list(found.values())


def judge(differences: list[Difference], project: str | None, podman: str, accepted: Sequence[Listed], faults: Sequence[Listed]) -> Verdict:
    """Sorts a project's differences. `project` is None for a stranger's project, for which only the general entries count."""
    verdict, lines, explained = Verdict(), [str(difference) for difference in differences], set()
    for entries, shown in (accepted, verdict.accepted), (faults, verdict.faults):
        for entry in (entry for entry in entries if podman in entry.podman):
            own = entry.shown_by.get(project or "", [])
            patterns = [pattern for each in entry.shown_by.values() for pattern in each] if entry.is_general else own
            matches = {pattern: [line for line in lines if re.search(rf"(?s)(?:^| )(?:{pattern})\Z", line)] for pattern in patterns}
            verdict.stale += [f"{entry.subject}: {pattern}" for pattern in own if not matches[pattern] and not entry.is_sporadic]
            if matched := sorted({line for each in matches.values() for line in each}):
                shown[entry.subject] = matched
                explained.update(matched)
    verdict.unlisted = [line for line in lines if line not in explained]
    return verdict


def _comparable(deploys: list[Facts]) -> list[Facts]:
    """Hides the changing words of the output, and keeps of a file's time only whether it is newer once the content has changed."""
    result = []
    for before, facts in zip([{}, *deploys], deploys):
        kept: Facts = {}
        lines: Counter[Key] = Counter()
        for key, value in facts.items():
            content = key._replace(aspect=Aspect.CONTENT)
            if key.aspect is Aspect.OUTPUT:
                lines[key._replace(item=CHANGING_WORDS.sub("#", key.item))] += int(value)
            elif key.aspect is not Aspect.MODIFIED:
                kept[key] = value
            elif key in before and before[content] != facts[content]:
                kept[key] = "newer" if int(value) > int(before[key]) else "not newer"
        result.append(kept | {key: str(count) for key, count in lines.items()})
    return result


def _differing(expected: Facts, seen: Facts) -> Iterator[Key]:
    """The keys whose values differ, without those that only follow from another difference."""
    keys = {key for key in expected.keys() | seen.keys() if _differs(key, expected, seen)}
    if DEPLOY in keys:
        yield DEPLOY
        return
    for key in sorted(keys):
        if Key(key.container, Aspect.STATE) in keys and key.aspect is not Aspect.STATE:
            continue
        parent = key._replace(item=str(PurePosixPath(key.item).parent))
        if key.aspect is Aspect.FILE and (parent in expected) != (parent in seen):
            continue
        yield key


def _differs(key: Key, one: Facts, other: Facts) -> bool:
    if UNKNOWN in (one.get(key), other.get(key)):
        return False
    if key not in one or key not in other:
        # A missing content, time or address follows from another fact, which is compared itself.
        return key.aspect not in (Aspect.CONTENT, Aspect.MODIFIED, Aspect.SECONDS, Aspect.ADDRESS)
    if key.aspect is Aspect.SECONDS:
        shorter, longer = sorted(max(0, int(facts[key])) for facts in (one, other))
        return longer > shorter + TOLERATED_SECONDS and longer > shorter * TOLERATED_FACTOR
    return one[key] != other[key]


def _group(key: Key) -> Key:
    return key._replace(item=str(PurePosixPath(key.item).parent) if key.aspect is Aspect.FILE else "")
