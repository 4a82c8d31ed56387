"""The build puts every file of the page, the manual and the shipped catalogue into the gateway."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ["Sources/WebUI/Files", "docs", "cluster/catalogue"]


@pytest.fixture
def root(tmp_path: Path) -> Path:
    for folder in FOLDERS:
        (tmp_path / folder / "part").mkdir(parents=True)
    return tmp_path


def generate(root: Path, work: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, ROOT / "cluster/build/embed_files.py", root, work / "Lists.swift"], capture_output=True, text=True)


def embedded(root: Path, work: Path) -> dict[str, str]:
    """Runs the script, and returns the literals of the texts by their paths."""
    done = generate(root, work)
    assert done.returncode == 0, done.stderr
    return dict(re.findall(r'path: "(.*?)", text: "(.*?)"', (work / "Lists.swift").read_text()))


def test_no_committed_file_is_left_out(tmp_path: Path) -> None:
    page, docs, catalogue = (subprocess.check_output(["git", "ls-files"], cwd=ROOT / folder, text=True).splitlines() for folder in FOLDERS)
    manual = [f"docs/{Path(path).name}" for path in docs if path.endswith(".md") and "decisions/" not in path]
    found = embedded(ROOT, tmp_path)
    assert {*page, *manual, *catalogue} - found.keys() == set()
    assert "docs/consensus.md" not in found


@pytest.mark.parametrize(("folder", "path"), list(zip(FOLDERS, ["part/a.md", "docs/a.md", "part/a.md"], strict=True)))
def test_a_file_is_added_edited_and_removed(root: Path, folder: str, path: str) -> None:
    file = root / folder / "part/a.md"
    file.write_text("one")
    assert embedded(root, root) == {path: "one"}
    file.write_bytes('"é\\(a)\r\n'.encode())
    assert embedded(root, root) == {path: r"\u{22}é\u{5c}(a)\u{d}\u{a}"}
    file.unlink()
    assert embedded(root, root) == {}


def test_leftovers_compile_nothing_and_the_next_build_looks_again(root: Path) -> None:
    embedded(root, root)
    for name in [".a.yaml.swp", "a.yaml~", "#a.yaml#", "a.yaml.orig", "part/a.pyc"]:
        (root / "cluster/catalogue" / name).write_bytes(b"\xff")
    for path in [root / "Lists.swift", root]:
        os.utime(path, (0, 0))
    assert embedded(root, root) == {}
    assert (root / "Lists.swift").stat().st_mtime == 0
    assert root.stat().st_mtime != 0


@pytest.mark.parametrize(("path", "advice"), [("docs/part/a.md", "rename one"), ("cluster/catalogue/a.png", "only UTF-8 text")])
def test_a_file_that_cannot_be_carried_fails_the_build(root: Path, path: str, advice: str) -> None:
    (root / "docs/a.md").touch()
    (root / path).write_bytes(b"\xff")
    done = generate(root, root)
    assert done.returncode == 1 and path in done.stderr and advice in done.stderr
