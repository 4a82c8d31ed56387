"""The projects to compare. Each is a folder with a compose file, or a text file that describes such a folder:

    services: {app: {build: .}}       the text before the first heading is compose.yaml
    -- bin/run 0755 --                a file, here with a mode
    -- empty/ --                      a folder
    -- latest -> bin/run --           a symbolic link
    -- then bin/run --                the file's content for the second deploy
    -- then remove bin/run --         the file is gone at the second deploy
"""

import hashlib
import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path

from facts import Aspect, Facts
from live_folder import paths_in

OWN_PROJECTS = Path(__file__).resolve().parent / "projects"
COMPOSE_FILES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml")
HEADING = re.compile(r"(?m)^-- (.+) --\n")
SECTION = re.compile(r"(?P<then>then )?(?P<remove>remove )?(?P<path>\S+)(?: (?P<mode>[0-7]{4})| -> (?P<target>\S+))?")
# One more empty line changes the meaning of none of these.
SOURCE_SUFFIXES = set(".c .conf .cs .css .ex .go .html .java .js .jsx .php .py .rb .rs .sh .ts .tsx .vue".split())


def digest_of(content: bytes) -> str:
    """A digest that is short enough to read."""
    return hashlib.sha256(content).hexdigest()[:12]


@dataclass(frozen=True)
class Project:
    """A folder or a text file. It is only read: each side runs a copy."""

    source: Path

    @property
    def is_own(self) -> bool:
        """Whether it belongs to this suite, and so behaves alike in every run."""
        return self.source.parent == OWN_PROJECTS

    @property
    def name(self) -> str:
        """A name that both Compose and megam take as it is."""
        written = self.source.name.removesuffix(".txt")
        if re.fullmatch(r"[a-z][a-z0-9-]{0,30}[a-z0-9]", written):
            return written
        return f"p-{re.sub('[^a-z0-9]+', '-', written.lower())[:20].strip('-')}-{digest_of(written.encode())[:6]}"

    @property
    def digest(self) -> str:
        """Changes with any name, mode, link or content."""
        paths = paths_in(self.source) if self.source.is_dir() else [self.source]
        return digest_of(repr([(str(path.relative_to(self.source.parent)), *_describe(path)) for path in paths]).encode())

    @property
    def has_second_deploy(self) -> bool:
        """A folder always has one, and a text only if it describes a change."""
        return self.source.is_dir() or "\n-- then " in self.source.read_text()

    def copy_to(self, folder: Path) -> None:
        """Makes the folder for the first deploy."""
        if self.source.is_dir():
            shutil.copytree(self.source, folder, symlinks=True)
        else:
            self._write(folder, is_second=False)

    def change(self, folder: Path, seen: Facts) -> None:
        """Prepares the copy for the second deploy. `seen` are the facts of Docker's first, which help to choose a file that matters."""
        if not self.source.is_dir():
            self._write(folder, is_second=True)
            return
        in_containers = {value for key, value in seen.items() if key.aspect is Aspect.CONTENT}
        sources = [path for path in paths_in(self.source) if path.suffix in SOURCE_SUFFIXES and path.is_file() and not path.is_symlink()]
        if sources:
            chosen = min(sources, key=lambda path: (digest_of(path.read_bytes()) not in in_containers, len(path.parts)))
            with (folder / chosen.relative_to(self.source)).open("ab") as file:
                file.write(b"\n")

    def _write(self, folder: Path, is_second: bool) -> None:
        pieces = ["compose.yaml", *HEADING.split(self.source.read_text())]
        for heading, text in zip(pieces[::2], pieces[1::2]):
            section = SECTION.fullmatch(heading)
            assert section, f"{self.source}: cannot read the heading '{heading}'"
            if bool(section["then"]) != is_second:
                continue
            path = folder / section["path"]
            path.parent.mkdir(parents=True, exist_ok=True)
            if section["remove"]:
                path.unlink()
            elif section["target"]:
                path.symlink_to(section["target"])
            elif section["path"].endswith("/"):
                path.mkdir(exist_ok=True)
            else:
                path.write_text(text)
            if section["mode"]:
                path.chmod(int(section["mode"], 8))


def _describe(path: Path) -> tuple[int, str]:
    if path.is_symlink():
        return 0, os.readlink(path)
    return path.stat().st_mode, digest_of(path.read_bytes()) if path.is_file() else ""


def projects_in(folder: Path) -> list[Project]:
    """The projects directly in a folder, by name."""

    def is_project(path: Path) -> bool:
        if path.is_dir():
            return any((path / name).exists() for name in COMPOSE_FILES)
        return path.suffix == ".txt" and bool(re.search(r"(?m)^(services|include):", path.read_text(errors="replace")))

    found = [Project(path) for path in paths_in(folder.resolve(), "*") if is_project(path)]
    assert found, f"{folder} has no folder with a compose file, and no project as a text"
    return found
