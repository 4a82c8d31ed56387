"""Tests `live_folder` on a folder of which a part vanishes at the worst moment."""

import os
import shutil
from pathlib import Path
from typing import Any

import pytest
from live_folder import contents_in, paths_in, size_of

pytestmark = pytest.mark.basic


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    for name in ("a", "doomed", "z"):
        (tmp_path / "live" / name).mkdir(parents=True)
        (tmp_path / "live" / name / "file").write_text(name)
    return tmp_path / "live"


def delete_before(monkeypatch: pytest.MonkeyPatch, owner: object, function: str, trigger: Path, victim: Path) -> None:
    """Deletes the directory `victim` just before `function` is called for `trigger`."""
    original = getattr(owner, function)

    def deleting(path: Any, **options: Any) -> Any:
        if str(path).rstrip("/") == str(trigger):
            monkeypatch.setattr(owner, function, original)
            shutil.rmtree(victim)
        return original(path, **options)

    monkeypatch.setattr(owner, function, deleting)


def test_a_directory_vanishes_during_the_search(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    delete_before(monkeypatch, os, "scandir", folder / "doomed", folder / "doomed")
    assert paths_in(folder) == [folder / name for name in ("a", "a/file", "z", "z/file")]


def test_a_file_vanishes_before_it_is_measured(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    delete_before(monkeypatch, Path, "stat", folder / "doomed/file", folder / "doomed")
    assert size_of(folder) == 2


def test_a_file_vanishes_before_it_is_read(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    delete_before(monkeypatch, Path, "read_bytes", folder / "doomed/file", folder / "doomed")
    assert contents_in(folder) == {folder / "a/file": b"a", folder / "z/file": b"z"}


def test_only_regular_files_are_read(folder: Path) -> None:
    os.mkfifo(folder / "a/pipe")
    (folder / "a/link").symlink_to("nowhere")
    assert contents_in(folder, "a/*") == {folder / "a/file": b"a"}


def test_a_file_that_may_not_be_read_does_not_count_as_vanished(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(path: Path) -> bytes:
        raise PermissionError(path)

    monkeypatch.setattr(Path, "read_bytes", refuse)
    with pytest.raises(PermissionError):
        contents_in(folder)
