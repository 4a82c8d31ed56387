"""The builds that install.sh accepts, and the key that it pins."""

import gzip
import json
import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest
from release_scene import FOREIGN, NATIVE, Repository, key_command, keys, repository, set_system, write_program  # noqa: F401


class Computer:
    def __init__(self, home: Path) -> None:
        self.home, self.pin, self.program = home, home / ".config/megam/release-key", home / "prefix/bin/megam"
        # The programs here come first in PATH.
        self.tools = home / "tools"

    def install(self, folder: Path, *flags: str | Path, code: int = 0) -> str:
        """Returns the script's words. It must have installed megam, or else nothing."""
        self.program.unlink(missing_ok=True)
        command = ["sh", folder / "install.sh", "--prefix", self.home / "prefix", *flags]
        variables = {"PATH": f"{self.tools}:{os.defpath}", "HOME": str(self.home)}
        done = subprocess.run(list(map(str, command)), env=variables, capture_output=True, text=True)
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
        before=$(sha256sum ./*-linux-*.tar.gz | cut -c -64)
        echo >>"$(echo ./*-linux-*.tar.gz)"
        for file; do sed -i "s/$before/$(sha256sum ./*-linux-*.tar.gz | cut -c -64)/" "$file"; done
    """
    subprocess.run(["sh", "-ec", script, "sh", *rewritten.split()], cwd=repository.dist, check=True)
    assert reason in computer.install(repository.dist, code=1)
    assert not computer.pin.exists()


def test_every_placeholder_of_the_script_is_filled(repository: Repository) -> None:  # noqa: F811
    repository.ship()
    for name in ("install.sh", "megam.sh"):
        assert re.findall("@[A-Z]+@", (repository.dist / name).read_text()) == []


def test_each_machine_gets_the_files_of_its_architecture(repository: Repository, tmp_path: Path) -> None:  # noqa: F811
    repository.ship(repository.build_elsewhere())
    computer = Computer(tmp_path / "home")
    write_program(computer.tools / "id", "echo 0")
    write_program(computer.tools / "apt-get", 'echo "$@"')
    for machine, architecture in {"x86_64": "amd64", "aarch64": "arm64"}.items():
        set_system(computer.tools, "Linux", machine)
        computer.install(repository.dist)
        assert subprocess.check_output([computer.program], text=True) == f"megam 1.0 for {architecture}\n"
        said = subprocess.check_output(["sh", repository.dist / "install.sh", "--packages"], env={"PATH": f"{computer.tools}:{os.defpath}"}, text=True)
        assert re.findall(r"_(\w+)\.deb", said) == [architecture] * 4


def test_a_machine_that_the_release_lacks_is_refused(computer: Computer, repository: Repository) -> None:  # noqa: F811
    set_system(computer.tools, "Linux", FOREIGN)
    assert f"nothing for {FOREIGN}, only for: {NATIVE};" in computer.install(repository.dist, code=1)
    set_system(computer.tools, "MINGW64_NT-10.0", NATIVE)
    assert "in WSL 2" in computer.install(repository.dist, code=1)


def test_macos_gets_the_image_whose_openssl_checks_the_signature(repository: Repository, tmp_path: Path) -> None:  # noqa: F811
    repository.ship(repository.build_elsewhere())
    mac = Computer(tmp_path / "home")
    set_system(mac.tools, "Darwin", "arm64")
    write_program(mac.tools / "openssl", '[ "$1" = version ] && echo LibreSSL 3.3.6')
    for engine in ("docker", "podman"):
        write_program(mac.tools / engine, "exit 1")
    assert "neither docker nor podman answers" in mac.install(repository.dist, code=1)

    # This docker runs the commands of a container with the real OpenSSL.
    docker = f"""case $* in
        load) cat >"$HOME/image" ;;
        "image inspect"*) [ -e "$HOME/image" ] ;;
        rmi*) rm "$HOME/image" ;;
        *--entrypoint*) for last; do :; done; cd "$(mktemp -d -p "$HOME")" && PATH={os.defpath} sh -c "$last" ;;
    esac"""
    write_program(mac.tools / "docker", docker)
    forged = shutil.copytree(repository.dist, tmp_path / "forged")
    (forged / "SHA256SUMS.sig").write_bytes(bytes(64))
    assert "no right signature" in mac.install(forged, code=1) and not (mac.home / "image").exists()
    with next(forged.glob("*-image-arm64.tar")).open("ab") as file:
        file.write(b"\0")
    assert "wrong digest" in mac.install(forged, code=1) and not (mac.home / "image").exists()

    assert "is pinned" in mac.install(repository.dist)
    assert mac.program.read_text() == (repository.dist / "megam.sh").read_text()
    with tarfile.open(mac.home / "image") as image:
        manifest, config, layer = (image.extractfile(name) for name in ("manifest.json", "config.json", "layer.tar.gz"))
        assert manifest and config and layer
        assert f"image='{json.load(manifest)[0]['RepoTags'][0]}'" in mac.program.read_text()
        assert json.load(config)["architecture"] == "arm64" and b"megam 1.0 for arm64" in gzip.decompress(layer.read())

    # The installed megam still needs its image.
    shutil.copy(next(repository.dist.glob("*-image-arm64.tar")), forged)
    assert "no right signature" in mac.install(forged, code=1) and (mac.home / "image").exists()
