"""A small repository with the real scripts of a release. Its `make deb` packs a shell script in place of the programs."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "cluster/release"))

import ship
import versions
from passes import VERSION_FILE, Candidate, Passes
from run import name_candidate  # noqa: F401

OWNER = "The tests <tests@example.test>"
PIN = {"identity": "library", "location": "https://forge.example.test/library", "state": {"version": "1.2.0", "revision": "a" * 40}}
# The file .build/during holds commands for the time of the build.
BUILD = r"""set -e
mkdir -p .build && echo "$DEBFULLNAME <$DEBEMAIL>$QUICK" >>.build/builds
[ ! -e .build/during ] || . .build/during
architecture=${ARCHITECTURE:-$(dpkg --print-architecture)}
rm -rf .build/packages .build/root && mkdir -p .build/packages .build/root/DEBIAN && cd .build/root
for file in bin/megam share/megam/local/a share/doc/megam/copyright share/man/man1/megam.1.gz \
    share/bash-completion/completions/megam share/zsh/vendor-completions/_megam share/fish/vendor_completions.d/megam.fish; do
    printf '#!/bin/sh\necho megam 1.0 for %s\n' $architecture | install -D /dev/stdin usr/$file
done
chmod 755 DEBIAN
for name in gulpd megam megam-gateway megam-analytics; do
    printf 'Package: %s\nVersion: 1.0+git1\nArchitecture: %s\nMaintainer: %s\nDescription: none\n' $name $architecture "$DEBEMAIL" >DEBIAN/control
    dpkg-deb -Znone --build . ../packages/${name}_1.0+git1_$architecture.deb >/dev/null
done
"""
# It stands in for Debian's mirror.
DOWNLOAD = r"""#!/bin/sh -e
mkdir -p "$2/root/DEBIAN" "$2/root/usr/share/doc" && chmod 755 "$2/root/DEBIAN"
echo authority | install -D /dev/stdin "$2/root/usr/share/ca-certificates/mozilla/one.crt"
printf 'Package: ca-certificates\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n' >"$2/root/DEBIAN/control"
dpkg-deb -Znone --build "$2/root" "$2/ca-certificates.deb" >/dev/null
"""
NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
FOREIGN = "amd64" if NATIVE == "arm64" else "arm64"


def write_program(file: Path, script: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"#!/bin/sh\n{script}\n")
    file.chmod(0o755)


def set_system(folder: Path, system: str, machine: str) -> None:
    """Puts a `uname` into a folder."""
    write_program(folder / "uname", f"case $1 in -s) echo {system} ;; -m) echo {machine} ;; *) echo desk ;; esac")


def key_command(*words: str | Path) -> str:
    return subprocess.check_output([ROOT / "cluster/release/key", *words], text=True).strip()


@pytest.fixture(scope="module")
def keys(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """The maintainer's key and a stranger's."""
    files = [tmp_path_factory.mktemp("keys") / name for name in ("own", "other")]
    for file in files:
        key_command("new", file, OWNER)
    return files


class Repository:
    """It is committed, and both of its shards have passed on the candidate."""

    def __init__(self, root: Path, key: Path) -> None:
        self.root, self.key, self.dist = root, key, root / ".build/dist"
        for folder in ("cluster/release", "cluster/debian", "cluster/megam-image"):
            shutil.copytree(ROOT / folder, root / folder, ignore=shutil.ignore_patterns("__pycache__"))
        for file in ("LICENSE", ".gitignore"):
            shutil.copy(ROOT / file, root)
        for name, text in {"Makefile": "deb:\n\t@sh build.sh\n", "build.sh": BUILD, "Sources/a": "", "Tests/Runner/passed.txt": ""}.items():
            self.write(name, text)
        self.write("cluster/megam-image/download", DOWNLOAD)
        self.write(VERSION_FILE, 'public static let version = "1.0.0"\n')
        self.write(".build-optimised/checkouts/library/LICENSE.txt", "The library's licence\n")
        self.write(".build-optimised/checkouts/library/Sources/CParser/LICENSE", "Its parser's licence\n")
        self.write(".build-optimised/share/swift/LICENSE.txt", "Swift's licence\n")
        for folder in ("lib", "optimised-toolchain"):
            (root / ".build-optimised" / folder).mkdir()
        (root / ".build-optimised/optimised-toolchain/lib").symlink_to("../lib")
        self.write("Package.resolved", json.dumps({"pins": [PIN]}))
        checkout = {"packageRef": PIN, "subpath": "library", "state": {"checkoutState": PIN["state"]}}
        self.write(".build-optimised/workspace-state.json", json.dumps({"object": {"dependencies": [checkout]}}))
        self.commit(".build-optimised/checkouts/library")
        versions.note(root, root / ".build-optimised")
        self.commit()
        self.passes = Passes(root, ["store", "engine"], lambda file: ["store"] if file == "Sources/a" else [])
        self.passes.name_candidate(Candidate("1.0.0", self.passes.tested_commit() or ""))
        self.pass_shards("store", "engine")

    def pass_shards(self, *names: str) -> None:
        for name in names:
            self.passes.note(name, self.passes.tested_commit() or "")
        self.commit()

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def commit(self, folder: str = ".") -> None:
        script = "git init -q && git add -A && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm change"
        subprocess.run(script, shell=True, cwd=self.root / folder, check=True)

    def publish_library(self, *tag: str) -> str:
        """Makes the library's repository with `git tag TAG …`, and returns the commit."""
        folder = self.root.with_name("library")
        git = ["git", "-C", str(folder), "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        folder.mkdir()
        for words in ["init", "-q"], ["commit", "-qm", "first", "--allow-empty"], ["tag", "--no-sign", *tag]:
            subprocess.run([*git, *words], check=True)
        return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()

    def ship(self, *more_packages: Path) -> str:
        return ship.Shipment(self.root, self.key, self.passes, more_packages).run()

    def build_elsewhere(self, architecture: str = FOREIGN, owner: str = OWNER) -> Path:
        """Does the work of `make ship-packages` on a machine of that architecture, and returns the copied folder."""
        shipment = ship.Shipment(self.root, Path(), self.passes)
        shipment.environment["ARCHITECTURE"] = architecture
        shipment.build_packages(owner)
        folder = self.root / f".build/packages-{architecture}"
        shutil.rmtree(folder, ignore_errors=True)
        return shipment.packages.rename(folder)

    def refusal(self, *more_packages: Path) -> str:
        with pytest.raises(ship.Refusal) as refused:
            self.ship(*more_packages)
        assert not self.dist.exists()
        return "\n".join(refused.value.args)

    def builds(self) -> list[str]:
        file = self.root / ".build/builds"
        return file.read_text().splitlines() if file.exists() else []

    def fill(self, folder: Path, key: Path | None) -> Path:
        """Does the work of `make dist` with the packages that are there."""
        variables = {"DIST": str(folder), "RELEASE_KEY": str(key or "")}
        subprocess.run(["bash", "cluster/debian/dist.sh"], cwd=self.root, env=os.environ | variables, check=True, capture_output=True)
        return folder


def set_swift(monkeypatch: pytest.MonkeyPatch, folder: Path, version: str) -> None:
    (folder / "swift").write_text(f"#!/bin/sh\necho Swift version {version}\n")
    (folder / "swift").chmod(0o755)
    monkeypatch.setenv("SWIFT", str(folder / "swift"))


@pytest.fixture
def repository(keys: list[Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Repository:
    set_swift(monkeypatch, tmp_path, "6.3.1")
    for name, value in {"COUNT": "1", "KEY_0": f"url.{tmp_path}/.insteadOf", "VALUE_0": "https://forge.example.test/"}.items():
        monkeypatch.setenv(f"GIT_CONFIG_{name}", value)
    return Repository(tmp_path / "repository", keys[0])
