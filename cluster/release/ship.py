#!/usr/bin/env python3
"""Makes a release in .build/dist, for `make ship KEY=FILE`: see docs/contributing/releasing.md. Repeat it after an interruption."""

import argparse
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "Tests/Runner"))

import versions
from passes import Passes, version_of
from plan import SHARDS
from shard_paths import shards_due_after

# These would make packages in another way than the shard `shipped` has tested. make passes its arguments on in MAKEFLAGS.
ALTERING_VARIABLES = {
    "MAKEFLAGS", "MFLAGS", "KEY", "RELEASE_KEY", "QUICK", "PROGRAMS", "PACKAGES", "PACKAGE_VERSION", "PACKAGE_SUFFIX", "PACKAGE_PACKING",
    "DIST", "BUILD", "MORE_PACKAGES",
}  # fmt: skip
# This file in a folder of packages has their commit, maintainer and digests. `make deb` replaces the folder, and so deletes it.
STAMP = "shipped"


class Refusal(Exception):
    """The reasons why there is no release, each with its fix."""


class Shipment:
    """The release of the present commit of the repository at `root`."""

    def __init__(self, root: Path, key: Path, passes: Passes, more_packages: Sequence[Path] = ()) -> None:
        """`more_packages` are the folders that `make ship-packages` has filled on machines of other architectures."""
        self.root, self.key, self.passes = root, key.resolve(), passes
        self.more_packages = [root / folder for folder in more_packages]
        self.build, self.packages, self.dist = root / ".build-optimised", root / ".build/packages", root / ".build/dist"
        self.environment = {name: value for name, value in os.environ.items() if name not in ALTERING_VARIABLES}

    def run(self) -> str:
        """Makes the release, and returns the words for the maintainer."""
        fingerprint, owner = self._ask_key("fingerprint"), self._ask_key("owner")
        commit = self.build_packages(owner)
        with tempfile.TemporaryDirectory() as work:
            self._fill_dist(commit, Path(work))
            self._try_dist(fingerprint, Path(work))
        architectures = " and ".join(sorted(file.stem.rpartition("_")[2] for file in self.dist.glob("megam_*.deb")))
        advice = f"Publish it, and elsewhere its key's fingerprint: {fingerprint}"
        return f"{self.dist} is the release of commit {commit[:12]} for {architectures}. {advice}"

    def build_packages(self, owner: str) -> str:
        """Makes this machine's packages under the rules of a release, and returns the commit. It needs no key."""
        commit = self._output("git", "rev-parse", "HEAD")
        if not (self.root / "Package.resolved").exists():
            self._pin_versions()
        problems = self._tree_problems() + self._version_problems(versions.resolved(self.root)) + self._shard_problems()
        self._refuse(problems + self._more_problems(commit, owner))

        self._make_packages(commit, owner)
        # The build takes an hour, in which a person may edit files, and SwiftPM may resolve anew.
        moved = [] if self._output("git", "rev-parse", "HEAD") == commit else ["the commit has changed during the build; repeat the command"]
        self._refuse(moved + self._tree_problems() + self._version_problems(versions.built(self.build)) + self._tag_problems())
        self._refuse(self._more_problems(commit, owner))
        (self.packages / STAMP).write_text(self._describe_packages(self.packages, commit, owner))
        return commit

    def _pin_versions(self) -> None:
        try:
            versions.pin(self.root)
        except versions.MissingVersion as missing:
            raise Refusal(*missing.args) from None

    def _tree_problems(self) -> list[str]:
        changed = self._output("git", "status", "--porcelain", "--untracked-files=normal").splitlines()
        names = " ".join(line.split(maxsplit=1)[1] for line in changed[:5])
        return [f"files are not committed, such as {names}; commit them, or move them away"] if changed else []

    def _version_problems(self, packages: versions.Versions) -> list[str]:
        found = versions.differences(versions.listed(self.root), versions.of_system() | packages)
        advice = f"take the versions of {versions.LIST} (for Swift packages: cluster/release/versions.py pin), or list yours (… note)"
        return [f"{'; '.join(found)}: {advice}"] if found else []

    def _tag_problems(self) -> list[str]:
        names = ", ".join(versions.moved_tags(versions.listed(self.root), self.build))
        advice = "read what has changed, and list it only if you trust it (cluster/release/versions.py note)"
        return [f"the files of {names} are not those of {versions.LIST}, so a tag has moved; {advice}"] if names else []

    def _shard_problems(self) -> list[str]:
        """Every shard must have passed since the candidate was named, and again after each fix in its subject."""
        candidate, version = self.passes.candidate(), version_of(self.root)
        if not candidate or candidate.version != version:
            return [f"{version} has no release candidate; run make candidate test-long, and commit Tests/Runner/passed.txt"]
        due = self.passes.due()
        advice = f"run make test-long SHARD='{' '.join(due)}', and commit Tests/Runner/passed.txt"
        return [f"shards have not passed since the candidate, or since the last change of their subject; {advice}"] if due else []

    def _more_problems(self, commit: str, owner: str) -> list[str]:
        advice = f"run make ship-packages OWNER='{owner}' on commit {commit[:12]} there, and copy all of .build/packages"
        found = {folder: self._stamp_problem(folder, commit, owner) for folder in self.more_packages}
        return [f"{folder} {problem}; {advice}" for folder, problem in found.items() if problem]

    def _stamp_problem(self, folder: Path, commit: str, owner: str) -> str | None:
        """Says why a folder does not hold the checked packages of this commit."""
        if not (folder / STAMP).is_file():
            return "has no packages of make ship-packages"
        text = (folder / STAMP).read_text()
        its_commit, its_owner, *_ = *text.splitlines(), "", ""
        if its_commit != commit:
            return f"has the packages of commit {its_commit[:12]}"
        if its_owner != owner:
            return f"has the packages of the maintainer {its_owner}"
        return None if text == self._describe_packages(folder, commit, owner) else "has other packages than were built"

    @staticmethod
    def _describe_packages(folder: Path, commit: str, owner: str) -> str:
        digests = [f"{hashlib.sha256(file.read_bytes()).hexdigest()} {file.name}" for file in sorted(folder.glob("*.deb"))]
        return "\n".join([commit, owner, *digests])

    def _make_packages(self, commit: str, owner: str) -> None:
        if not self._stamp_problem(self.packages, commit, owner):
            print("== the packages of this commit are there", flush=True)
            return
        name, _, email = owner.removesuffix(">").partition(" <")
        self._step("building the packages", "make", "--no-print-directory", "deb", DEBFULLNAME=name, DEBEMAIL=email)

    def _fill_dist(self, commit: str, work: Path) -> None:
        record = work / "VERSIONS.txt"
        used = versions.of_system() | versions.built(self.build)
        record.write_text(f"commit {commit}\n" + "".join(f"{name} {' '.join(row)}\n" for name, row in used.items()))
        # All of the folder is published, so nothing of an earlier run may stay.
        shutil.rmtree(self.dist, ignore_errors=True)
        more = " ".join(os.path.relpath(folder, self.root) for folder in self.more_packages)
        variables = {"RELEASE_KEY": str(self.key), "RECORD": str(record), "BUILD": str(self.build), "MORE_PACKAGES": more}
        self._step("signing", "bash", "cluster/debian/dist.sh", **variables)

    def _try_dist(self, fingerprint: str, work: Path) -> None:
        """Checks the folder as its users will."""
        script = """
            (cd "$1" && sha256sum --check --quiet SHA256SUMS)
            sed '1,/^$/d; /^[=-]/d' "$1/apt-key.asc" | base64 --decode >"$HOME/apt-key"
            gpgv --quiet --keyring "$HOME/apt-key" "$1/InRelease"
            sh "$1/install.sh" --prefix "$HOME/prefix" --release-key "$2" "$1" >/dev/null
        """
        self._step("trying the release", "sh", "-ec", script, "sh", str(self.dist), fingerprint, HOME=str(work), XDG_CONFIG_HOME=str(work))

    def _ask_key(self, question: str) -> str:
        return self._output("cluster/release/key", question, str(self.key))

    def _output(self, *command: str) -> str:
        done = subprocess.run(command, cwd=self.root, capture_output=True, text=True)
        self._refuse([done.stderr.strip()] if done.returncode else [])
        return done.stdout.rstrip()

    def _step(self, title: str, *command: str, **variables: str) -> None:
        print(f"== {title}", flush=True)
        if subprocess.run(command, cwd=self.root, env=self.environment | variables).returncode:
            raise Refusal(f"{title} has failed; correct the cause, and repeat the command")

    @staticmethod
    def _refuse(problems: list[str]) -> None:
        if problems:
            raise Refusal(*problems)


def main() -> int:
    """Returns 1 if there is no release."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("key", nargs="?", default="", help="the file of cluster/release/key new")
    parser.add_argument("more_packages", nargs="*", type=Path, help="folders that make ship-packages has filled on other machines")
    parser.add_argument("--packages-of", metavar="OWNER", help="only make this machine's packages, for this owner of the key")
    arguments = parser.parse_args()
    key, owner = arguments.key, arguments.packages_of
    if owner is not None and not re.fullmatch(r"[^<>|&:\\\n]+ <[\w.+-]+@[\w.-]+>", owner):
        parser.error("name the key's owner: make ship-packages OWNER='NAME <EMAIL>'; cluster/release/key owner FILE prints it")
    if owner is None and not key:
        parser.error("name your key: make ship KEY=FILE; cluster/release/key new makes one")
    shipment = Shipment(ROOT, Path(key).expanduser(), Passes(ROOT, SHARDS, shards_due_after), [each.expanduser() for each in arguments.more_packages])
    try:
        if owner:
            commit = shipment.build_packages(owner)
            print(f"{shipment.packages} has the packages of commit {commit[:12]}. Copy the folder, and give it to make ship as MORE_PACKAGES.")
        else:
            print(shipment.run())
    except Refusal as refusal:
        print(*(f"ship: {problem}" for problem in refusal.args), sep="\n", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("ship: interrupted; repeat the command to go on", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
