#!/usr/bin/env python3
"""Keeps versions.txt, the list of all that a release is built from."""

import argparse
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

LIST = "cluster/release/versions.txt"
HEADING = "# A release is built from exactly these. `cluster/release/versions.py note` writes this file.\n"
# The programs contain these. Debian's other libraries are shared, and get the system's fixes.
STATIC_LIBRARIES = ("libjemalloc-dev", "libqrcodegen-dev", "librocksdb-dev")
SYSTEM = ("swift", "debian", *STATIC_LIBRARIES)

# By name: a version, and for a Swift package also its URL and its commit. In place of the commit the list has its tree, because a mirror
# has commits of its own with the same files.
Versions = dict[str, list[str]]


class MissingVersion(Exception):
    """A package's repository does not give a listed version."""


def output(*command: str) -> str:
    """The output of a program; empty if it is missing."""
    try:
        return subprocess.run(command, capture_output=True, text=True).stdout
    except FileNotFoundError:
        return ""


def listed(root: Path) -> Versions:
    """The committed list."""
    rows = [line.split() for line in (root / LIST).read_text().splitlines() if not line.startswith("#")]
    return {row[0]: row[1:] for row in rows if row}


def of_system() -> Versions:
    """The toolchain, the release of Debian, and the static libraries of this machine."""
    swift = re.search(r"Swift version (\S+)", output(os.environ.get("SWIFT", "swift"), "--version"))
    found = {name: output("dpkg-query", "--show", "--showformat=${Version}", name) for name in ("base-files", *STATIC_LIBRARIES)}
    found = {"swift": swift[1] if swift else "", "debian": re.split(r"[.+]", found.pop("base-files"))[0]} | found
    return {name: [version or "none"] for name, version in found.items()}


def row(state: dict[str, str], location: str) -> list[str]:
    return [state.get("version", "none"), location, state.get("revision", "none")]


def resolved(root: Path) -> Versions:
    """The Swift packages that the next build will take."""
    pins = json.loads((root / "Package.resolved").read_text())["pins"]
    return {pin["identity"]: row(pin["state"], pin["location"]) for pin in pins}


def checkouts(build: Path) -> list[dict[str, Any]]:
    return list(json.loads((build / "workspace-state.json").read_text())["object"]["dependencies"])


def built(build: Path) -> Versions:
    """The Swift packages that a build has taken. An edited one has no version."""
    return {each["packageRef"]["identity"]: row(each["state"].get("checkoutState", {}), each["packageRef"]["location"]) for each in checkouts(build)}


def trees(build: Path) -> dict[str, str]:
    """Git's digest of the files of each Swift package that a build has taken."""
    folders = {each["packageRef"]["identity"]: build / "checkouts" / each["subpath"] for each in checkouts(build)}
    return {name: output("git", f"--git-dir={folder}/.git", "rev-parse", "--verify", "-q", "HEAD^{tree}").strip() or "none" for name, folder in folders.items()}


def moved_tags(wanted: Versions, build: Path) -> list[str]:
    """The Swift packages whose listed version has other files than it had when it was listed."""
    versions, found = built(build), trees(build)
    same_version = [name for name in sorted(versions) if wanted.get(name, [])[:1] == versions[name][:1]]
    return [name for name in same_version if found[name] == "none" or wanted[name][2:] != [found[name]]]


def differences(wanted: Versions, found: Versions) -> list[str]:
    """A line for each name whose version differs. A mirror may have another URL."""

    def version(versions: Versions, name: str) -> str:
        return versions.get(name, ["absent"])[0]

    names = sorted(wanted.keys() | found.keys())
    differing = [name for name in names if version(found, name) != version(wanted, name)]
    return [f"{name} is {version(found, name)}, and not {version(wanted, name)}" for name in differing]


def tagged_commit(location: str, version: str) -> str:
    """Asks a repository for the commit of a version, whose tag may begin with a v."""
    # An annotated tag is an object of its own, and `^{}` names its commit.
    names = [f"refs/tags/{prefix}{version}{suffix}" for prefix in ("", "v") for suffix in ("^{}", "")]
    done = subprocess.run(["git", "ls-remote", "--", location, *names], capture_output=True, text=True)
    commits = {name: commit for commit, name in map(str.split, done.stdout.splitlines())}
    for name in names:
        if name in commits:
            return commits[name]
    cause = done.stderr.strip().partition("\n")[0] if done.returncode else f"it has no such tag; correct {LIST}"
    raise MissingVersion(f"cannot get version {version} of {location}: {cause}")


def pin(root: Path) -> None:
    """Makes SwiftPM take the listed packages, whatever has been published since."""
    packages = {name: words for name, words in listed(root).items() if name not in SYSTEM}
    pins = [
        {"identity": name, "kind": "remoteSourceControl", "location": url, "state": {"revision": tagged_commit(url, version), "version": version}}
        for name, (version, url, *_) in packages.items()
    ]
    (root / "Package.resolved").write_text(json.dumps({"pins": pins, "version": 2}, indent=2) + "\n")


def note(root: Path, build: Path) -> None:
    """Lists the versions that this machine and a build have."""
    found = trees(build)
    packages = {name: [version, url, found[name]] for name, (version, url, _) in sorted(built(build).items())}
    (root / LIST).write_text(HEADING + "".join(f"{name} {' '.join(words)}\n" for name, words in (of_system() | packages).items()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["pin", "note"], help="pin: write Package.resolved from the list; note: write the list")
    root = Path(__file__).resolve().parents[2]
    if parser.parse_args().action == "pin":
        try:
            pin(root)
        except MissingVersion as missing:
            parser.exit(1, f"{parser.prog}: {missing}\n")
    elif (root / ".build/workspace-state.json").exists():
        note(root, root / ".build")
    else:
        parser.error("nothing is built; run make release first")


if __name__ == "__main__":
    main()
