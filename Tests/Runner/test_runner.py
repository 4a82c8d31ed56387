"""The runner, with small scripts in the place of the real parts."""

import argparse
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from lanes import Tier, closing
from parts import ROOT, Outcome, Part
from plan import BASIC, SHARDS, Shard
from run import only, run_gate, run_shards, shard_name

FINE = Part("fine", 'echo "ERROR is only a word here"; seq 100; echo "5 passed, 0 failed"')
SEEDS = Part("seeds", """
    echo "seed 77 failed after 3.000 s: term 4 has two leaders"
    echo "  replay: simulate --seed 77"
    seq 100
    echo "99 passed, 1 failed"
    exit 1""")


def last_lines(tier: Tier) -> list[str]:
    return closing(tier.run(), 0)


def run_pytest(folder: Path, tier: str, ci: str) -> str:
    environment = os.environ | {"CI": ci, "PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest", "-ra", "-p", "tiers", "--tier", tier], cwd=folder, env=environment, capture_output=True)
    return (done.stdout + done.stderr).decode()


def test_a_failing_seed_is_repeated_at_the_end() -> None:
    end = last_lines(Tier(parts=[SEEDS, FINE]))
    assert end[-1] == "104 passed, 1 failed"
    assert "seed 77 failed after 3.000 s: term 4 has two leaders" in end and "  replay: simulate --seed 77" in end
    assert "ERROR is only a word here" not in end


def test_a_script_ends_at_its_first_failure_and_is_shown_by_its_last_lines() -> None:
    end = last_lines(Tier(parts=[Part("unknown", "seq 100; echo a tool is missing; false; seq 100"), FINE]))
    assert end[-1] == "5 passed, 1 failed" and "a tool is missing" in end


def test_swifts_results_are_read_through_their_colours() -> None:
    script = r"printf '\e[91m✘\e[0m Test %s\n' 'a() failed after 1 s' 'b() failed after 1 s' 'run with 9 tests in 1 suite failed after 1 s'"
    assert last_lines(Tier(parts=[Part("unit", script)]))[-1] == "7 passed, 2 failed"


def test_ci_names_a_swift_test_without_the_shared_folder_and_fails_one_without_a_tool(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CI", "true")
    script = "printf '➜ Test %s\\n' 'a() skipped: no etcd' 'b() skipped: make test-long runs it' 'c() skipped: there is no folder ../shared'"
    end = last_lines(Tier(parts=[Part("unit", script)]))
    assert end[-1] == "0 passed, 1 failed, 1 skipped"
    assert end[1:3] == ["== skipped in unit", "➜ Test c() skipped: there is no folder ../shared"]


def test_a_part_runs_at_low_priority_beside_one_that_waits_for_it(tmp_path: Path) -> None:
    waits = Part("waits", f"timeout 120 sh -c 'until [ -e {tmp_path}/mark ]; do sleep 0.05; done'")
    assert last_lines(Tier(parts=[waits], beside=[Part("marks", f"chrt --pid $$ >{tmp_path}/mark")]))[-1] == "0 passed, 0 failed"
    assert "SCHED_IDLE" in (tmp_path / "mark").read_text()


def test_a_part_waits_for_the_build_that_it_needs(tmp_path: Path) -> None:
    tier = Tier(parts=[Part("unit", f"test -e {tmp_path}/built", needs="build")], beside=[Part("build", f"sleep 0.3; touch {tmp_path}/built")])
    assert last_lines(tier)[-1] == "0 passed, 0 failed"
    assert [part.name for part in only(BASIC, ["unit-computing"]).all_parts] == ["install-test", "build", "build-unit", "unit-computing"]


@pytest.mark.parametrize("lane", ["beside", "after"])
def test_a_failure_in_any_lane_counts(lane: str) -> None:
    assert last_lines(Tier(parts=[FINE], **{lane: [SEEDS]}))[-1] == "104 passed, 1 failed"


def test_nothing_runs_after_a_failed_build() -> None:
    assert last_lines(Tier([Part("build", "false")], [FINE], [FINE], [FINE]))[-1] == "0 passed, 1 failed"


def test_a_part_that_is_cut_off_says_so_and_keeps_its_failures() -> None:
    outcomes = Tier(parts=[Part("slow", "echo seed 7 failed after 1 s; exec sleep 600"), FINE]).run(time.monotonic() + 10)
    assert [(outcome.is_cut_off, outcome.failed) for outcome in outcomes] == [(True, 1), (True, 0)]
    assert "CUT OFF" in closing(outcomes, 0)[-4]


@pytest.mark.parametrize("lane", ["before", "parts", "beside", "after"])
def test_a_gate_that_is_cut_off_fails(lane: str) -> None:
    [outcome] = run_gate(Tier(**{lane: [Part("slow", "exec sleep 600")]}), time.monotonic() + 0.1)
    assert outcome.is_cut_off and outcome.failed


@pytest.mark.parametrize(("minutes", "names", "left"), [(60, ["long: fine", "short: fine"], ""), (30, ["short: fine"], "long"), (5, [], "long short")])
def test_the_shards_that_fit_run_and_the_others_are_named(minutes: int, names: list[str], left: str, capsys: pytest.CaptureFixture[str]) -> None:
    shards = {"long": Shard(parts=[FINE], minutes=40), "short": Shard(parts=[FINE], minutes=10)}
    assert [outcome.name for outcome in run_shards(shards, time.monotonic() + 60 * minutes, None)] == names
    assert capsys.readouterr().out.partition("SHARD=")[2].strip("'\n") == left


@pytest.mark.parametrize(("minutes", "failed"), [(12, 0), (20, 1)])
def test_a_shard_that_hangs_fails_and_one_that_lacked_time_does_not(minutes: int, failed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Shard, "run", lambda *_: [Outcome("hangs", is_cut_off=True)])
    [outcome] = run_shards({"one": Shard(minutes=10)}, time.monotonic() + 60 * minutes, None)
    assert outcome.is_cut_off and outcome.failed == failed


def test_the_gate_has_fixed_seeds_and_a_shard_has_none(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("GULP_SEED", raising=False)
    shard = Shard(parts=[Part("seed", 'echo "${GULP_SEED:-none}"')])
    assert [outcome.last_lines[-1] for outcome in run_shards({"one": shard}, None, None) + run_gate(shard)] == ["none", "1"]


def test_a_shard_is_named_by_its_name_or_number() -> None:
    assert shard_name("3") == shard_name("security") == "security"
    for wrong in ("0", str(len(SHARDS) + 1), "secure"):
        with pytest.raises(argparse.ArgumentTypeError, match="3 security"):
            shard_name(wrong)


@pytest.mark.parametrize(
    ("mark", "tier", "ci", "said"),
    [
        ('long("store")', "gate", "", "1 deselected"),
        ('long("store")', "store", "", "1 passed"),
        ('long("store")', "clouds", "", "1 deselected"),
        ("long", "gate", "", "must name one of the shards"),
        ("basic", "basic", "", "1 passed"),
        ("basic", "system", "", "1 deselected"),
        ("basic", "gate", "", "1 passed"),
        ("basic\n@pytest.mark.needs_root", "system", "", "1 passed"),
        ("other", "basic", "", "1 deselected"),
        ("other", "system", "", "1 passed"),
        ("skip", "gate", "", "1 skipped"),
        ("skip", "gate", "true", "1 error"),
    ],
)
def test_the_mark_decides_where_a_test_runs(tmp_path: Path, mark: str, tier: str, ci: str, said: str) -> None:
    (tmp_path / "test_one.py").write_text(f"import pytest\n@pytest.mark.{mark}\ndef test_one(): pass\n")
    assert said in run_pytest(tmp_path, tier, ci)


@pytest.mark.parametrize(
    ("folder", "ci", "said"),
    [("other", "true", "SKIPPED [1] test_one.py:2: "), ("shared", "", "1 failed"), ("shared/data", "true", "1 passed")],
)
def test_shared_data_may_be_missing_only_with_its_whole_folder(tmp_path: Path, folder: str, ci: str, said: str) -> None:
    tests = tmp_path / "clone/Tests/EndToEnd"
    for made in (tests, tmp_path / folder):
        made.mkdir(parents=True)
    shutil.copy(ROOT / "Tests/EndToEnd/shared_data.py", tests)
    (tests / "test_one.py").write_text("from shared_data import shared_data\ndef test_one(): shared_data('data')\n")
    assert said in run_pytest(tests, "gate", ci)
