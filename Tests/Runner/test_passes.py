"""The record of passed shards, in a small repository."""

import subprocess
from pathlib import Path

import pytest
import run
from lanes import Tier
from parts import Part
from passes import Passes
from run import run_shard

FINE = Tier(parts=[Part("fine", "true")])


def commit(passes: Passes, file: str) -> None:
    """Changes a file, and commits everything."""
    (passes.root / file).parent.mkdir(parents=True, exist_ok=True)
    with open(passes.root / file, "a") as opened:
        opened.write("# more\n")
    script = "git init -q && git add -A && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm change"
    subprocess.run(script, shell=True, cwd=passes.root, check=True)


@pytest.fixture
def passes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Passes:
    """Each shard's subject is the folder of its name."""
    monkeypatch.setattr(run, "LOGS", tmp_path / "logs")
    made = Passes(tmp_path / "clone", ["store", "engine"], lambda file: {"store", "engine"} & {Path(file).parent.name})
    for file in ("Tests/Runner/passed.txt", "store/a", "engine/a"):
        commit(made, file)
    return made


def test_a_shard_is_due_from_a_change_of_its_paths_until_it_passes(passes: Passes) -> None:
    assert passes.due() == ["engine", "store"]
    for name in passes.due():
        run_shard(name, FINE, passes=passes)
    commit(passes, "README")
    assert passes.due() == []
    commit(passes, "engine/a")
    assert passes.due() == ["engine"]
    commit(passes, "store/b")
    assert passes.due() == ["store", "engine"]
    (passes.root / "engine/new").touch()
    assert passes.due() == ["engine", "store"]


def test_a_file_that_has_left_a_subject_calls_for_its_shard(passes: Passes) -> None:
    for name in passes.due():
        run_shard(name, FINE, passes=passes)
    (passes.root / "store/a").rename(passes.root / "elsewhere")
    commit(passes, "README")
    assert passes.due() == ["store"]


def test_a_candidate_needs_a_commit(passes: Passes) -> None:
    (passes.root / "engine/new").touch()
    with pytest.raises(SystemExit, match="commit your changes first"):
        run.name_candidate(passes)
    assert passes.candidate() is None


def test_a_shard_whose_commit_the_clone_lacks_is_due(passes: Passes) -> None:
    passes.note("store", "0123456789ab")
    assert "store" in passes.due()


@pytest.mark.parametrize("script", ["false", "echo '1 passed, 0 failed, 1 skipped'", "echo edited >>{root}/store/a"])
def test_a_failure_a_skip_or_an_edit_meanwhile_is_no_pass(passes: Passes, script: str) -> None:
    run_shard("store", Tier(parts=[Part("one", script.format(root=passes.root))]), passes=passes)
    assert passes.commits() == {}


def test_a_run_on_uncommitted_files_or_without_time_is_no_pass(passes: Passes) -> None:
    run_shard("engine", FINE, deadline=0, passes=passes)
    (passes.root / "engine/new").touch()
    run_shard("store", FINE, passes=passes)
    assert passes.commits() == {}
