"""The builds that install.sh accepts, and the key that it pins."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from release_scene import Repository, key_command, keys, repository  # noqa: F401


class Computer:
    def __init__(self, home: Path) -> None:
        self.home, self.pin, self.program = home, home / ".config/megam/release-key", home / "prefix/bin/megam"

    def install(self, folder: Path, *flags: str | Path, code: int = 0) -> str:
        """Returns the script's words. It must have installed megam, or else nothing."""
        self.program.unlink(missing_ok=True)
        command = ["sh", folder / "install.sh", "--prefix", self.home / "prefix", *flags]
        done = subprocess.run(list(map(str, command)), env={"PATH": os.defpath, "HOME": str(self.home)}, capture_output=True, text=True)
        assert (done.returncode, self.program.exists()) == (code, code == 0), done.stderr
        return done.stdout + done.stderr


@pytest.fixture
def computer(repository: Repository, tmp_path: Path) -> Computer:  # noqa: F811
    repository.ship()
    return Computer(tmp_path / "home")


def test_the_first_key_is_pinned_and_only_a_person_replaces_it(
    computer: Computer, repository: Repository, keys: list[Path], tmp_path: Path  # noqa: F811
) -> None:
    own, other = (key_command("fingerprint", key) for key in keys)
    foreign = repository.fill(tmp_path / "foreign", keys[1])
    assert f"key {other} is expected" in computer.install(repository.dist, "--release-key", other.upper(), code=1)
    assert "32 hexadecimal digits" in computer.install(repository.dist, "--release-key", "none", code=2)
    assert f"{own} is pinned" in computer.install(repository.dist)
    assert "is pinned" not in computer.install(repository.dist)
    assert computer.pin.read_text() == f"{own}\n{repository.dist}\n"
    note = computer.home / "prefix/share/megam/release-key"
    assert note.read_text() == f"{own}\n"

    assert f"the key {other} has signed" in computer.install(foreign, code=1)
    assert "no signature is checked" in computer.install(foreign, "--allow-untrusted")
    assert computer.pin.read_text().startswith(own) and not note.exists()
    computer.install(foreign, "--release-key", foreign / "release-key.pem")
    computer.install(repository.dist, code=1)


def test_an_unsigned_build_gets_a_notice_unless_its_place_had_a_signed_one(
    computer: Computer, repository: Repository, tmp_path: Path  # noqa: F811
) -> None:
    computer.install(repository.dist)
    assert "is not signed, so" in computer.install(repository.fill(tmp_path / "own-build", None))
    assert "is not signed, but" in computer.install(repository.fill(repository.dist, None), code=1)
    assert not {"SHA256SUMS.sig", "InRelease"} & {file.name for file in repository.dist.iterdir()}


@pytest.mark.parametrize(("rewritten", "reason"), [("", "wrong digest"), ("install.sh", "another build"), ("install.sh SHA256SUMS", "no right signature")])
def test_a_changed_archive_is_refused_whichever_digests_are_rewritten(
    computer: Computer, repository: Repository, rewritten: str, reason: str  # noqa: F811
) -> None:
    script = """
        before=$(sha256sum ./*.tar.gz | cut -c -64)
        echo >>"$(echo ./*.tar.gz)"
        for file; do sed -i "s/$before/$(sha256sum ./*.tar.gz | cut -c -64)/" "$file"; done
    """
    subprocess.run(["sh", "-ec", script, "sh", *rewritten.split()], cwd=repository.dist, check=True)
    assert reason in computer.install(repository.dist, code=1)
    assert not computer.pin.exists()


def test_every_placeholder_of_the_script_is_filled(repository: Repository) -> None:  # noqa: F811
    repository.ship()
    assert re.findall("@[A-Z]+@", (repository.dist / "install.sh").read_text()) == []
