"""Every test runs in the gate or in a shard, and docs/contributing/developing.md lists them all."""

import ast
import re
import statistics
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "Tests/Runner"))

from plan import GATE, SHARDS
from shard_paths import GENERAL_SHARDS, minutes_of_commits, rule_for, rules, shards_due_after, shards_for

TIERS = {**GATE, **SHARDS}
# No shard tests these further than the gate does.
PROVED_BY_THE_GATE = {"cluster/Containerfile", "cluster/install-deps.sh", "cluster/prometheus-alerts.yaml"}
# A Swift test may ask for root, for etcd, for a file of the system or of the shared data, or for the shard `unit`.
SWIFT_CONDITION = re.compile(r"\.enabled\(\s*if: (?!geteuid\(\) == 0|isLong,|FileManager|TestFiles\.has|\w+\.are\w*Needed)[^\n]*|\.disabled\(")


def runs(tier: str, path: Path) -> bool:
    """Whether a part gives pytest a folder that holds the file, and selects the tests of a shard or of a half of the gate."""
    parts = [part for name in (GATE if tier in GATE else [tier]) for part in TIERS[name].all_parts]
    calls = [call for part in parts for call in re.findall(r"-m pytest .*? ((?:Tests/|chaos )[^;\n]*)", part.script)]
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
    rows = re.findall(r"(?m)^\| shard (\d+), `([a-z-]+)`", (ROOT / "docs/contributing/developing.md").read_text())
    assert rows == [(str(number), name) for number, name in enumerate(SHARDS, 1)]


def tracked_files() -> list[str]:
    return subprocess.check_output(["git", "-c", f"safe.directory={ROOT}", "ls-files"], cwd=ROOT, text=True).splitlines()


def test_every_source_file_calls_for_one_or_two_shards() -> None:
    sources = [str(path.relative_to(ROOT)) for path in (ROOT / "Sources").rglob("*") if path.is_file() and "__pycache__" not in path.parts]
    scripts = [file for file in tracked_files() if file.startswith("cluster/") and file not in PROVED_BY_THE_GATE]
    assert len(sources) > 1000 and scripts
    assert [file for file in sources + scripts if not 1 <= len(shards_for(file)) <= 2] == [], "add them to Tests/Runner/subjects.txt"


def test_a_swift_test_with_a_long_form_calls_for_the_shard_that_runs_it() -> None:
    files = [file for file in tracked_files() if file.endswith(".swift") and file.startswith("Tests/") and "GULP_LONG" in (ROOT / file).read_text()]
    assert files and [file for file in files if shards_for(file) != (("planner",) if "/PlanningTests/" in file else ("unit",))] == []


def test_every_path_of_the_table_decides_for_some_file_and_every_shard_has_a_subject() -> None:
    deciding = {rule_for(file) for file in tracked_files()}
    assert [rule.pattern for rule in rules() if rule not in deciding] == []
    assert {shard for rule in rules() for shard in rule.shards} == set(SHARDS) - set(GENERAL_SHARDS)


def test_every_change_but_a_noted_pass_calls_for_the_general_shards_first() -> None:
    assert shards_due_after("Sources/Agent/Telemetry/Ring.swift") == ("features", "journey", "launches")
    assert shards_due_after("README.md") == ("features", "journey")
    assert shards_due_after("Tests/Runner/passed.txt") == ()


@pytest.mark.parametrize(
    ("file", "shards"),
    [
        ("Sources/Agent/Telemetry/Ring.swift", ("launches",)),
        ("Sources/Agent/AgentCore/NodePlan.swift", ("failover", "unit")),
        ("Sources/Agent/AgentCore/InstanceMachine+Primary.swift", ("failover", "handover")),
        ("Sources/Scheduler/Assemblies/AssemblyPlanning+Primary.swift", ("failover", "handover")),
        ("Sources/Engine/Upgrades/MaintenanceController.swift", ("handover", "rollouts")),
        ("Tests/Packages/test_failover.py", ("failover",)),
        ("Tests/Packages/database_scene.py", ("failover",)),
        ("Tests/EndToEnd/waiting.py", ("addresses",)),
        ("Tests/EndToEnd/Store/test_locks.py", ()),
        ("README.md", ()),
    ],
)
def test_a_change_calls_for_the_shards_of_its_subject(file: str, shards: tuple[str, ...]) -> None:
    assert (ROOT / file).exists() and shards_for(file) == shards


def test_the_median_commit_of_0_5_calls_for_at_most_45_minutes() -> None:
    if subprocess.run(["git", "-c", f"safe.directory={ROOT}", "cat-file", "-e", "aaaa965"], cwd=ROOT, capture_output=True).returncode:
        pytest.skip("needs the git history of release 0.5")
    minutes = minutes_of_commits("aaaa965..df5d36f")
    assert len(minutes) == 272 and 0 < statistics.median(minutes) <= 45
