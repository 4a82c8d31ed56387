"""The runner, with small scripts in the place of the real parts."""

import argparse
import os
import pty
import re
import shutil
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import pytest
import run
from lanes import Tier
from outcomes import Outcome
from parts import ROOT, Part, Run
from plan import BASIC, SHARDS, Shard, python_tests, swift_tests
from records import read_records
from report import closing
from run import conclude, only, run_gate, run_shard, run_shards, shard_name

FINE = Part("fine", 'echo "ERROR is only a word here"; seq 100; echo "5 passed, 0 failed"')
SEEDS = Part("seeds", """
    echo "seed 77 failed after 3.000 s: term 4 has two leaders"
    echo "  replay: simulate --seed 77"
    seq 100
    echo "99 passed, 1 failed"
    exit 1""")
SUITE = """
import time
import pytest

@pytest.fixture
def slow():
    time.sleep(0.2)

def test_fine(slow): pass

@pytest.mark.parametrize("word", ["it's $HOME", "other"])
def test_word(word):
    print("main.c: error: only the program's output")
    assert word == "other", "the word is wrong"

@pytest.mark.parametrize("number", range(30))
def test_skipped(number): pytest.skip("no such tool")
"""


@pytest.fixture(autouse=True)
def own_surroundings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The run that runs these tests lends them neither its logs nor its settings."""
    monkeypatch.setattr(run, "LOGS", tmp_path / "logs")
    for name in ("CI", "GULP_SEED"):
        monkeypatch.delenv(name, raising=False)


def last_lines(tier: Tier) -> list[str]:
    return closing(run_gate(tier, "test"), 0)


def suite(folder: Path, options: str = "") -> Part:
    (folder / "test_one.py").write_text(SUITE)
    return python_tests("suite", f"{folder} {options}", "PYTHONPATH=Tests/Runner", f"--rootdir {folder} -p recorder")


def run_pytest(folder: Path, tier: str, ci: str) -> str:
    environment = os.environ | {"CI": ci, "PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest", "-ra", "-p", "tiers", "--tier", tier], cwd=folder, env=environment, capture_output=True)
    return (done.stdout + done.stderr).decode()


def test_a_failing_seed_is_repeated_at_the_end() -> None:
    end = last_lines(Tier(parts=[SEEDS, FINE]))
    assert end[-1] == "104 passed, 1 failed"
    assert end[1:5] == [
        "FAILED: seeds", "  seed 77 failed after 3.000 s: term 4 has two leaders", "    replay: simulate --seed 77", "  repeat: make test PART=seeds"]


def test_a_part_prints_one_line_and_keeps_the_rest_in_its_log(capsys: pytest.CaptureFixture[str]) -> None:
    run_gate(Tier(parts=[FINE]), "test")
    assert re.fullmatch(r"fine +\d+:\d\d +ok +5 passed, 0 failed\n", capsys.readouterr().out)
    assert len((run.LOGS / "test/fine.log").read_text().splitlines()) == 102


def test_a_part_does_not_inherit_the_choices_of_make(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MAKEFLAGS", " -- WITHIN=80")
    monkeypatch.setenv("WITHIN", "80")
    end = last_lines(Tier(parts=[Part("plain", 'test -z "${MAKEFLAGS:-}${WITHIN:-}"; echo "1 passed, 0 failed"')]))
    assert end[-1] == "1 passed, 0 failed" and not any("FAILED" in line for line in end)


@pytest.mark.parametrize("options", ["", "-n 2"])
def test_a_failed_test_shows_its_reason_its_log_and_a_command_that_repeats_only_it(tmp_path: Path, options: str) -> None:
    tier = Tier(parts=[suite(tmp_path, options)])
    end = last_lines(tier)
    assert end[1] == "30 skipped: no such tool" and end[-1] == "2 passed, 1 failed, 30 skipped"
    test, reason, repeat, log = end[4:8]
    assert test.endswith("test_one.py::test_word[it's $HOME]") and "the word is wrong" in reason
    assert "only the program's output" in Path(log.removeprefix("  log: ")).read_text()

    # make hands the name to the runner as it was printed.
    asked = subprocess.check_output(f"{repeat.removeprefix('    repeat: ')} -s -o deps-runner RUNNER='printf %s\\\\n'", shell=True, cwd=ROOT, text=True)
    assert asked.splitlines() == ["basic", "--part", "suite", "--only", test.strip()]
    assert last_lines(only(tier, ["suite"], test.strip()))[-1] == "0 passed, 1 failed"


def test_a_test_that_needs_those_before_it_is_repeated_with_its_file(tmp_path: Path) -> None:
    part = suite(tmp_path, "-n 2")
    (tmp_path / "test_one.py").write_text(f"{SUITE}\npytestmark = pytest.mark.in_order\n")
    assert re.fullmatch(r"    repeat: make test PART=suite ONLY=\S+/test_one.py", last_lines(Tier(parts=[part]))[6])


def test_the_times_of_set_up_and_body_are_recorded_apart(tmp_path: Path) -> None:
    last_lines(Tier(parts=[suite(tmp_path)]))
    records = read_records(run.LOGS / "test/suite.tsv")
    assert len(records) == 33 and records[0].test.endswith("::test_fine") and records[0].setup_seconds >= 0.2


@pytest.mark.parametrize("options", ["", "-n 2"])
def test_a_file_that_cannot_be_imported_fails_once_with_its_reason(tmp_path: Path, options: str) -> None:
    (tmp_path / "test_broken.py").write_text("import no_such_module\n")
    [outcome] = run_gate(Tier(parts=[suite(tmp_path, f"{options} -k nothing")]), "test")
    assert outcome.failed == 1 and ["no_such_module" in test.reason for test in outcome.failed_tests.values()] == [True]


def test_a_build_server_gets_the_whole_log_of_a_failed_part(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("CI", "true")
    assert conclude(run_gate(Tier(parts=[SEEDS, FINE]), "test"), 0) == 1
    assert capsys.readouterr().out.splitlines().count("50") == 1


def test_a_terminal_shows_the_progress_and_then_only_the_result(tmp_path: Path) -> None:
    script = f"echo '[3/9] Compiling Raft Log.swift'; timeout 120 sh -c 'until [ -e {tmp_path}/seen ]; do sleep 0.05; done'"
    program = f"from parts import *; Part('build', {script!r}).run(Run('make', Path('{tmp_path}')))"
    screen, terminal = pty.openpty()
    with subprocess.Popen([sys.executable, "-c", program], cwd=Path(__file__).parent, stdout=terminal, env=os.environ | {"TERM": "xterm"}):
        os.close(terminal)
        shown = b""
        while b"[3/9] Compiling Raft" not in shown:
            shown += os.read(screen, 1000)
        (tmp_path / "seen").touch()
        while b"\n" not in shown:
            shown += os.read(screen, 1000)
    os.close(screen)
    assert re.fullmatch(rb"build +\d+:\d\d +ok\r\n", shown.rpartition(b"\r\x1b[K")[2])


def test_a_script_ends_at_its_first_failure_and_is_shown_by_its_last_lines() -> None:
    end = last_lines(Tier(parts=[Part("unknown", "seq 100; echo a tool is missing; false; seq 100"), FINE]))
    assert end[-1] == "5 passed, 1 failed" and "  a tool is missing" in end


def test_swifts_results_are_read_through_their_colours() -> None:
    script = r"printf '\e[91m✘\e[0m Test %s\n' 'a() failed after 1 s' 'b() failed after 1 s' 'run with 9 tests in 1 suite failed after 1 s'"
    assert last_lines(Tier(parts=[Part("unit", script)]))[-1] == "7 passed, 2 failed"


def test_a_failed_swift_test_is_repeated_by_its_function(tmp_path: Path) -> None:
    program = tmp_path / "gulpPackageTests.xctest"
    program.write_text("""#!/bin/sh
        echo "$*"
        echo '✘ Test aHostIsStable(_:) recorded an issue with 1 argument text → "a" at HostTests.swift:3:9: Issue recorded'
        echo '↳ mutation 7: a host is not stable'
        echo 'Other.swift:5: Fatal error: another test has crashed'
        echo '✘ Test aHostIsStable(_:) failed after 1 s'; exit 1""")
    program.chmod(0o755)
    part = replace(swift_tests("unit", "", os.path.relpath(tmp_path, ROOT)), needs=None)
    end = last_lines(only(Tier(parts=[part]), ["unit"], "aHostIsStable"))
    assert end[3:7] == [
        "    at HostTests.swift:3:9: Issue recorded - mutation 7: a host is not stable", "    repeat: make test PART=unit ONLY=aHostIsStable",
        "  Other.swift:5: Fatal error: another test has crashed", "  repeat: make test PART=unit"]
    assert "--filter [./]aHostIsStable\\(" in (run.LOGS / "test/unit-only.log").read_text()


def test_ci_names_a_swift_test_without_the_shared_folder_and_fails_one_without_a_tool(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CI", "true")
    script = "printf '➜ Test %s\\n' 'a() skipped: no etcd' 'b() skipped: make test-long runs it' 'c() skipped: there is no folder ../shared'"
    end = last_lines(Tier(parts=[Part("unit", script)]))
    assert end[-1] == "0 passed, 1 failed, 1 skipped"
    assert end[1] == "1 skipped: there is no folder ../shared" and "  ➜ Test a() skipped: no etcd" in end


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


def test_a_part_that_is_cut_off_says_so_and_keeps_its_failures(capsys: pytest.CaptureFixture[str]) -> None:
    outcomes = Tier(parts=[Part("slow", "echo seed 7 failed after 1 s; exec sleep 600"), FINE]).run(Run("make", run.LOGS, time.monotonic() + 10))
    assert [(outcome.is_cut_off, outcome.failed) for outcome in outcomes] == [(True, 1), (True, 0)]
    assert "CUT OFF" in capsys.readouterr().out.splitlines()[-1]


@pytest.mark.parametrize("lane", ["before", "parts", "beside", "after"])
def test_a_gate_that_is_cut_off_fails(lane: str) -> None:
    [outcome] = run_gate(Tier(**{lane: [Part("slow", "exec sleep 600")]}), "test", time.monotonic() + 0.1)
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


def test_the_gate_has_a_fixed_seed_and_a_shard_names_the_one_that_it_drew(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("FUZZ_SEED", raising=False)
    shard = Shard(parts=[Part("seed", 'echo "$GULP_SEED $FUZZ_SEED"')])
    assert run_gate(shard, "test")[0].last_lines[-1] == "1 1"
    [drawn] = run_shard("one", shard)
    seed = drawn.last_lines[-1].split()[0]
    assert seed != "1" and drawn.command == f"GULP_SEED={seed} make test-long SHARD=one PART=seed"
    monkeypatch.setenv("GULP_SEED", seed)
    assert run_shard("one", shard)[0].last_lines[-1] == f"{seed} {seed}"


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
