"""`make ship`: its refusals, its folder, and how it goes on after a failure."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from release_scene import (  # noqa: F401
    FOREIGN, NATIVE, OWNER, PIN, ROOT, VERSION_FILE, Repository, key_command, keys, name_candidate, repository, set_swift, versions,
)  # fmt: skip


def test_a_release_is_signed_and_says_what_it_is_made_of(repository: Repository, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: F811
    monkeypatch.setenv("MAKEFLAGS", "-- QUICK=1")
    assert key_command("fingerprint", repository.key) in repository.ship()
    assert repository.builds() == [OWNER]
    files = {file.name: file.read_bytes() for file in repository.dist.iterdir()}
    assert {line[66:] for line in files["SHA256SUMS"].decode().splitlines()} == set(files) - {"SHA256SUMS", "SHA256SUMS.sig"}
    assert all(text in files["LICENSES.txt"] for text in (b"The library's licence", b"Its parser's licence", b"Swift's licence", b"Facebook"))
    assert re.match(rb"commit [0-9a-f]{40}\nswift 6.3.1\n", files["VERSIONS.txt"])
    assert f"library 1.2.0 {PIN['location']} {'a' * 40}" in files["VERSIONS.txt"].decode().splitlines()
    assert not any(b"PRIVATE KEY" in content for content in files.values())


@pytest.mark.parametrize("tag", [["1.2.0"], ["v1.2.0"], ["1.2.0", "--message=annotated"]], ids=" ".join)
def test_a_fresh_clone_takes_the_commit_that_its_own_source_has_tagged(repository: Repository, tag: list[str]) -> None:  # noqa: F811
    """The list may have been noted behind a mirror, whose commits no other source has."""
    commit = repository.publish_library(*tag)
    (repository.root / "Package.resolved").unlink()
    repository.ship()
    assert versions.resolved(repository.root) == {"library": ["1.2.0", PIN["location"], commit]}


def test_a_version_that_cannot_be_had_is_named(repository: Repository) -> None:  # noqa: F811
    (repository.root / "Package.resolved").unlink()
    assert f"cannot get version 1.2.0 of {PIN['location']}: fatal:" in repository.refusal()
    repository.publish_library("11.2.0")
    assert "no such tag" in repository.refusal()


def test_a_moved_tag_is_refused(repository: Repository) -> None:  # noqa: F811
    repository.write(".build-optimised/checkouts/library/Sources/new", "")
    repository.commit(".build-optimised/checkouts/library")
    assert "the files of library are not those" in repository.refusal()


def test_all_reasons_are_named_before_anything_is_built(repository: Repository, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:  # noqa: F811
    repository.write("Sources/a", "changed")
    repository.commit()
    repository.write("notes", "")
    set_swift(monkeypatch, tmp_path, "6.4")
    repository.write("Package.resolved", json.dumps({"pins": [PIN | {"state": {"version": "1.2.1", "revision": "b"}}, PIN | {"identity": "new"}]}))
    said = repository.refusal()
    for reason in ("such as notes", "swift is 6.4, and not 6.3.1", "library is 1.2.1,", "and not absent", "SHARD='store'"):
        assert reason in said
    assert repository.builds() == []


def test_a_candidate_passes_every_shard_once_and_a_fix_repeats_only_its_subject(repository: Repository) -> None:  # noqa: F811
    repository.write(VERSION_FILE, 'public static let version = "1.1.0"\n')
    repository.commit()
    assert "1.1.0 has no release candidate; run make candidate" in repository.refusal()

    name_candidate(repository.passes)
    repository.commit()
    assert "SHARD='store engine'" in repository.refusal()
    repository.pass_shards("store", "engine")

    repository.write("Sources/a", "fixed")
    repository.commit()
    assert "SHARD='store'" in repository.refusal()
    repository.pass_shards("store")
    assert "is the release of commit" in repository.ship()


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("echo edited >Sources/a", "such as Sources/a"),
        ("git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm more --allow-empty", "commit has changed"),
        ("sed -i s/checkoutState/path/ .build-optimised/workspace-state.json", "library is none"),
    ],
)
def test_a_change_during_the_build_is_not_signed(repository: Repository, command: str, reason: str) -> None:  # noqa: F811
    repository.write(".build/during", command)
    assert reason in repository.refusal()
    assert not (repository.root / ".build/packages/shipped").exists()


def test_a_repeated_command_builds_only_what_is_missing(repository: Repository) -> None:  # noqa: F811
    repository.write(".build/during", "rm .build/during; exit 1")
    assert "building the packages has failed" in repository.refusal()
    licence = repository.root / ".build-optimised/checkouts/library/LICENSE.txt"
    licence.unlink()
    assert "signing has failed" in repository.refusal()
    licence.touch()
    repository.ship()
    assert len(repository.builds()) == 2

    next((repository.root / ".build/packages").glob("gulpd_*")).write_text("another build")
    repository.ship()
    repository.write("README", "")
    repository.commit()
    repository.ship()
    assert len(repository.builds()) == 4


def test_a_release_has_the_architectures_that_it_is_given_and_names_them(repository: Repository) -> None:  # noqa: F811
    assert "for amd64 and arm64. " in repository.ship(repository.build_elsewhere())
    sums = (repository.dist / "SHA256SUMS").read_text()
    for architecture in ("amd64", "arm64"):
        assert sums.count(f"_1.0+git1_{architecture}.deb\n") == 4
        assert all(f"  megam-1.0+git1-{end}\n" in sums for end in (f"linux-{architecture}.tar.gz", f"image-{architecture}.tar"))
    assert f"for {NATIVE}. " in repository.ship()
    assert not list(repository.dist.glob(f"*{FOREIGN}*"))


def test_packages_from_elsewhere_must_be_those_of_this_commit_and_owner(repository: Repository) -> None:  # noqa: F811
    folder = repository.build_elsewhere(owner="Another <another@example.test>")
    assert "of the maintainer Another" in repository.refusal(folder)
    next(repository.build_elsewhere().glob("gulpd_*")).unlink()
    assert "other packages than were built" in repository.refusal(folder)
    repository.build_elsewhere()
    repository.write("README", "")
    repository.commit()
    assert "has the packages of commit" in repository.refusal(folder)
    (folder / "shipped").unlink()
    assert f"run make ship-packages OWNER='{OWNER}'" in repository.refusal(folder)
    assert len(repository.builds()) == 3


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ("rm megam-gateway_*", "has no package megam-gateway;"),
        ("cp ../packages/megam_* .", "several packages megam;"),
        ("rm megam_* && cp ../packages/megam_* .", f"no package megam for {FOREIGN}"),
        ("rm ./*.deb && cp ../packages/*.deb .", f"a second folder for {NATIVE}"),
        ("dpkg-deb -R megam_* r && sed -i s/git1/git2/ r/DEBIAN/control && dpkg-deb -b r megam_*", "1.0+git2, and the others have 1.0+git1"),
    ],
)
def test_dist_refuses_an_incomplete_or_mixed_set(repository: Repository, change: str, reason: str) -> None:  # noqa: F811
    folder = repository.build_elsewhere()
    shutil.copytree(repository.build_elsewhere(NATIVE), folder.with_name("packages"))
    subprocess.run(["sh", "-ec", change], cwd=folder, check=True)
    variables = os.environ | {"MORE_PACKAGES": f".build/{folder.name}"}
    done = subprocess.run(["bash", "cluster/debian/dist.sh"], cwd=repository.root, env=variables, capture_output=True, text=True)
    assert done.returncode == 1 and reason in done.stderr and not repository.dist.exists()


@pytest.mark.parametrize("architecture", ["amd64", "arm64"])
def test_apt_takes_its_own_packages_and_refuses_a_changed_one(repository: Repository, tmp_path: Path, architecture: str) -> None:  # noqa: F811
    repository.ship(repository.build_elsewhere())
    (tmp_path / "lists/partial").mkdir(parents=True)
    (tmp_path / "sources.list").write_text(f"deb [signed-by={repository.dist}/apt-key.asc] copy:{repository.dist} ./\n")
    # apt gets a root of its own, so it reads none of this machine's settings.
    (tmp_path / "apt.conf").write_text(f'Dir "{tmp_path}"; Dir::Etc "."; Dir::State "."; Dir::Cache "."; APT::Sandbox::User "root";\n')

    def apt(*words: str) -> subprocess.CompletedProcess[str]:
        variables = os.environ | {"APT_CONFIG": str(tmp_path / "apt.conf"), "LC_ALL": "C"}
        command = ["apt-get", f"-oAPT::Architecture={architecture}", f"-oAPT::Architectures={architecture}", *words]
        return subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True)

    assert apt("update", "--error-on=any").returncode == 0 and apt("download", "megam").returncode == 0
    assert [file.name for file in tmp_path.glob("*.deb")] == [f"megam_1.0+git1_{architecture}.deb"]
    package = next(repository.dist.glob(f"gulpd_*_{architecture}.deb"))
    package.write_bytes(package.read_bytes().replace(b"echo", b"exit"))
    refused = apt("download", "gulpd")
    assert refused.returncode and "Hash Sum mismatch" in refused.stdout + refused.stderr


def test_a_key_is_private_and_never_replaced(repository: Repository) -> None:  # noqa: F811
    before = repository.key.read_text()
    assert repository.key.stat().st_mode & 0o077 == 0
    for file, owner in [(repository.key, OWNER), (repository.root / "new", "A|B <a@example.test>")]:
        assert subprocess.run([ROOT / "cluster/release/key", "new", file, owner], capture_output=True).returncode == 1
    assert repository.key.read_text() == before and not (repository.root / "new").exists()
    repository.key = repository.root / "LICENSE"
    assert "is no release key" in repository.refusal()


def test_the_list_has_every_package_of_the_manifest() -> None:
    listed = versions.listed(ROOT)
    wanted = re.findall(r'\.package\(url: "[^"]*/([^/"]+)", from: "([\d.]+)"', (ROOT / "Package.swift").read_text())
    assert wanted and set(versions.SYSTEM) <= set(listed)
    for name, lowest in wanted:
        assert [*map(int, listed[name.lower()][0].split("."))] >= [*map(int, lowest.split("."))], "run cluster/release/versions.py note"
        assert re.fullmatch("[0-9a-f]{40}", listed[name.lower()][2])


def test_the_workflows_use_the_listed_toolchain() -> None:
    images = {image for file in (ROOT / ".github/workflows").iterdir() for image in re.findall(r"swift:(\S+)-bookworm", file.read_text())}
    assert images == set(versions.listed(ROOT)["swift"])
