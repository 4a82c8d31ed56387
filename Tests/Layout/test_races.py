"""Tests of running programs wait only through `waiting`, and read their folders only through `live_folder`."""

import ast
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[1]
SUITES = ["Conformance", "Counts", "EndToEnd", "Oracle", "Packages", "Soak"]
# The two modules themselves, and programs that tests start.
EXEMPT = re.compile(r"EndToEnd/(waiting\.py|live_folder\.py|stamper\.py|clients/|compose_shop/|django_shop/)")

OWN_LOOPS = {
    "EndToEnd/Applications/ledger_writer.py": "it is an application, and measures its own pauses",
    "EndToEnd/Applications/test_restore_chaos.py": "strikes within milliseconds of a swap, and holds a fault for a drawn time",
    "Conformance/fuzz.py": "shrinks a finding for as long as its budget lasts",
    "Counts/counts.py": "holds a stream open",
    "EndToEnd/Launches/test_launch_storm.py": "strikes at random moments",
    "EndToEnd/platform_harness.py": "blocks on a stream of events",
    "Packages/onlooker.py": "takes a port that stays silent for closed",
}
OWN_READS = {"EndToEnd/Applications/test_volumes.py": "compares volumes that nothing writes, with their links"}

CLOCKS = {"monotonic", "perf_counter", "time"}
LISTINGS = {"glob", "iterdir", "listdir", "paths_in", "scandir"}
READS = {"getsize", "lstat", "open", "read_bytes", "read_text", "stat"}
# Folders of the repository, which no program changes.
AT_REST = re.compile(r"\b(ROOT|FILES)\b")

Rule = Callable[[ast.AST], bool]


def callee(node: ast.AST) -> str:
    """The last name of what a call calls; empty for any other node."""
    return str(getattr(node.func, "attr", getattr(node.func, "id", ""))) if isinstance(node, ast.Call) else ""


def calls(node: ast.AST, names: set[str]) -> list[ast.AST]:
    """The calls of these names in and below a node."""
    return [each for each in ast.walk(node) if callee(each) in names]


def variables(node: ast.AST) -> set[str]:
    """The variables that are named in and below a node."""
    return {each.id for each in ast.walk(node) if isinstance(each, ast.Name)}


def is_own_wait(node: ast.AST) -> bool:
    """A loop that sleeps until something happens or that watches the clock, or a second `wait_until`."""
    if isinstance(node, ast.FunctionDef):
        return node.name == "wait_until"
    if not isinstance(node, ast.While | ast.For):
        return False
    inside = list(ast.walk(node))
    may_end_early = isinstance(node, ast.While) or any(isinstance(each, ast.Break | ast.Return) for each in inside)
    watches_clock = any(isinstance(each, ast.Compare) and calls(each, CLOCKS) for each in inside)
    return may_end_early and (watches_clock or bool(calls(node, {"sleep"})))


def is_wrong_call(node: ast.AST) -> bool:
    """A call that `wait_until` would refuse, perhaps only in a shard, or one that is a sleep in disguise."""
    if not isinstance(node, ast.Call) or callee(node) != "wait_until":
        return False
    if len(node.args) != 2 or any(keyword.arg != "seconds" for keyword in node.keywords):
        return True
    return bool(calls(node.args[0], {"monotonic", "sleep"}))


def is_own_walk(node: ast.AST) -> bool:
    """A search that descends into directories, which may vanish meanwhile."""
    if not isinstance(node, ast.Call) or callee(node) not in {"glob", "rglob", "walk"} or AT_REST.search(ast.unparse(node)):
        return False
    if callee(node) != "glob":
        return isinstance(node.func, ast.Attribute) and ast.unparse(node.func) != "ast.walk"
    pattern = node.args[0]
    return not isinstance(pattern, ast.Constant | ast.JoinedStr) or bool(re.search(r"/|\*\*", ast.unparse(pattern)))


def is_own_read(node: ast.AST) -> bool:
    """A loop that lists files and then reads them, although they may have vanished."""
    loops = [node] if isinstance(node, ast.For) else getattr(node, "generators", [])
    listed = [loop for loop in loops if calls(loop.iter, LISTINGS) and not AT_REST.search(ast.unparse(loop.iter))]
    return any(variables(loop.target) & variables(read) for loop in listed for read in calls(node, READS))


def offences(rule: Rule, tree: ast.AST) -> Iterator[int]:
    """The lines that break a rule."""
    return (node.lineno for node in ast.walk(tree) if isinstance(node, ast.stmt | ast.expr) and rule(node))


@pytest.fixture(scope="module")
def trees() -> dict[str, ast.AST]:
    """The code of the suites, by path."""
    names = [str(path.relative_to(TESTS)) for suite in SUITES for path in (TESTS / suite).rglob("*.py")]
    return {name: ast.parse((TESTS / name).read_text()) for name in names if not EXEMPT.match(name)}


@pytest.mark.parametrize(
    ("rule", "allowed", "advice"),
    [
        (is_own_wait, OWN_LOOPS, "use waiting.wait_until"),
        (is_wrong_call, {}, "write wait_until(condition, what)"),
        (is_own_walk, {}, "use live_folder.paths_in"),
        (is_own_read, OWN_READS, "use live_folder.contents_in, stats_in or size_of"),
    ],
)
def test_the_suites_keep_the_rule(trees: dict[str, ast.AST], rule: Rule, allowed: dict[str, str], advice: str) -> None:
    found = {name: lines for name, tree in trees.items() if (lines := list(offences(rule, tree)))}
    unwanted = {name: lines for name, lines in found.items() if name not in allowed}
    assert trees and not unwanted, f"{advice}: {unwanted}"
    assert set(allowed) <= set(found), "an exception is no longer needed"


@pytest.mark.parametrize(
    ("rule", "wrong", "right"),
    [
        (is_own_wait, "while not ready(): time.sleep(1)", "while todo: todo.pop()"),
        (is_own_wait, "while not ready(): assert time.monotonic() < end", "while put(): times.append(time.monotonic())"),
        (is_own_wait, "for _ in range(9):\n if ready(): break\n sleep(1)", "for each in members:\n each.kill()\n sleep(1)"),
        (is_own_wait, "def wait_until(what, condition): ...", "def wait_ready(): wait_until(ready, 'it')"),
        (is_wrong_call, "wait_until(ready, 5, 'it')", "wait_until(ready, 'it')"),
        (is_wrong_call, "wait_until(ready, 'it', deadline=600)", "wait_until(ready, 'it', seconds=600)"),
        (is_wrong_call, "wait_until(lambda: time.monotonic() > end, 'it')", "wait_until(lambda: count() > end, 'it')"),
        (is_own_walk, "agent.data.rglob('*')", "(ROOT / 'docs').rglob('*')"),
        (is_own_walk, "agent.data.glob(f'runs/*/{name}')", "agent.data.glob('*.log')"),
        (is_own_walk, "os.walk(agent.data)", "paths_in(agent.data)"),
        (is_own_read, "sum(file.stat().st_size for file in paths_in(data))", "[file.name for file in paths_in(data)]"),
        (is_own_read, "for task in tasks.iterdir(): (task / 'comm').read_text()", "for task in tasks.iterdir(): log.read_text()"),
    ],
)
def test_a_rule_tells_wrong_from_right(rule: Rule, wrong: str, right: str) -> None:
    assert list(offences(rule, ast.parse(wrong))) == [1]
    assert list(offences(rule, ast.parse(right))) == []
