"""Every test runs in the gate or in a shard, and docs/developing.md lists them all."""

import ast
import re
import sys
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "Tests/Runner"))

from plan import GATE, SHARDS
from shard_paths import SUBJECTS, paths_by_shard, subject_paths

TIERS = {**GATE, **SHARDS}
# A Swift test may ask for root, for etcd, for a file of the system or of the shared data, or for the shard `unit`.
SWIFT_CONDITION = re.compile(r"\.enabled\(\s*if: (?!geteuid\(\) == 0|isLong,|FileManager|TestFiles\.has|\w+\.are\w*Needed)[^\n]*|\.disabled\(")


def runs(tier: str, path: Path) -> bool:
    """Whether a part gives pytest a folder that holds the file, and selects the tests of a shard or of a half of the gate."""
    parts = [part for name in (GATE if tier in GATE else [tier]) for part in TIERS[name].all_parts]
    calls = [call for part in parts for call in re.findall(r"-m pytest ([^;\n]*)", part.script)]
    return any(
        path.is_relative_to(ROOT / folder)
        for call in calls if f"--tier {tier}" in call or (tier in GATE and ("--tier gate" in call or "--tier" not in call))
        for folder in call.partition(" -")[0].split())  # fmt: skip


def strays(path: Path, text: str) -> Iterator[str]:
    """The reasons for which tests of a Python file would never run."""
    tree = ast.parse(text)
    tests = [node.name for node in tree.body if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")]
    if tests and not (path.name.startswith("test_") and all(runs(half, path) for half in GATE)):
        yield "no part of Tests/Runner/plan.py collects this file"
    yield from (f"{name} is defined twice" for name in set(tests) if tests.count(name) > 1)
    arguments = {node.func: node.args for node in ast.walk(tree) if isinstance(node, ast.Call)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and node.attr in ("long", "skip", "xfail") and ast.unparse(node.value) == "pytest.mark":
            shard = next((getattr(argument, "value", None) for argument in arguments.get(node, [])), None)
            if node.attr == "long" and not (shard in SHARDS and runs(shard, path)):
                yield f"line {node.lineno} names no shard that runs this folder"
            elif node.attr != "long" and tests:
                yield f"line {node.lineno} switches a test off"


def test_every_python_test_belongs_to_the_gate_or_a_shard() -> None:
    files = [path for folder in ("Tests", "chaos", "bench", "cluster") for path in (ROOT / folder).rglob("*.py")]
    assert [f"{path.relative_to(ROOT)}: {reason}" for path in files for reason in strays(path, path.read_text())] == []


@pytest.mark.parametrize(
    ("file", "before"),
    [
        ("Tests/Elsewhere/test_a.py", ""),
        ("Tests/EndToEnd/a.py", ""),
        ("Tests/EndToEnd/test_a.py", "def test_a(): pass"),
        ("Tests/EndToEnd/test_a.py", "@pytest.mark.skip"),
        ("Tests/EndToEnd/test_a.py", "@pytest.mark.long"),
        ("Tests/EndToEnd/test_a.py", '@pytest.mark.long("never")'),
        ("Tests/Packages/test_a.py", '@pytest.mark.long("store")'),
        ("Tests/Packages/test_a.py", '@pytest.mark.long("shipped")'),
    ],
)
def test_a_stray_test_is_found(file: str, before: str) -> None:
    assert len(list(strays(ROOT / file, f"{before}\ndef test_a(): pass"))) == 1


def test_no_swift_test_has_a_condition_that_ci_never_meets() -> None:
    assert [f"{path.name}: {found}" for path in (ROOT / "Tests").rglob("*.swift") for found in SWIFT_CONDITION.findall(path.read_text())] == []


def test_the_manual_lists_every_shard_with_its_number() -> None:
    rows = re.findall(r"(?m)^\| shard (\d+), `([a-z-]+)`", (ROOT / "docs/developing.md").read_text())
    assert rows == [(str(number), name) for number, name in enumerate(SHARDS, 1)]


def covers(pattern: str, file: str) -> bool:
    return file.startswith(f"{pattern}/") or fnmatch(file, pattern)


def test_every_path_of_a_shard_exists_and_every_module_calls_for_a_shard() -> None:
    assert list(SUBJECTS) == list(SHARDS)
    files = [str(path.relative_to(ROOT)) for top in ("Sources", "Tests", "cluster", "chaos") for path in (ROOT / top).rglob("*")]
    patterns = {pattern for name, shard in SHARDS.items() if not shard.is_manual for pattern in subject_paths(name)}
    assert [pattern for pattern in patterns if not (ROOT / pattern).exists() and not any(covers(pattern, file) for file in files)] == []
    modules = [str(path.relative_to(ROOT)) for path in ROOT.glob("Sources/*/*")]
    uncovered = {Path(module).name for module in modules if not any(covers(pattern, f"{module}/file") for pattern in patterns)}
    assert uncovered == {"ShippedPrograms", "raft-bench", "raft-scenario"}, "add the module to Tests/Runner/shard_paths.py"


def test_a_shard_covers_its_tests_and_the_modules_that_they_import() -> None:
    paths = set(paths_by_shard()["failover"])
    assert {"Tests/Packages/test_failover.py", "Tests/Packages/conftest.py", "Tests/Packages/hosts.py"} <= paths
    assert "Tests/Packages/test_libvirt.py" not in paths
