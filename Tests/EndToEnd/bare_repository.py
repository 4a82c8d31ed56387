"""A bare git repository whose commits are made without a work tree, so that any name or link is harmless to the test."""

import hashlib
import os
import re
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path

#: The content of each path. None deletes it.
Files = Mapping[str, str | bytes | None]

SETTINGS = """
[user]
name = Ada
email = ada@example.org
# Some tests run as root, and others as nobody.
[safe]
directory = *
[core]
compression = 1
fsync = none
[gc]
auto = 0
"""
LFS_ATTRIBUTES = "filter=lfs diff=lfs merge=lfs -text"


def quoted(text: str) -> str:
    """A value of a git configuration file."""
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def git_environment(folder: Path) -> dict[str, str]:
    """Keeps git from the settings of the machine and its user. The folder gets ours."""
    settings = folder / "gitconfig"
    if not settings.exists():
        settings.write_text(SETTINGS)
    return {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1", "GIT_CONFIG_GLOBAL": str(settings), "GIT_TERMINAL_PROMPT": "0"}


class BareRepository:
    """Its default branch is `main`, and it begins without a commit."""

    def __init__(self, path: Path, environment: Mapping[str, str]) -> None:
        self.path = path
        self.environment = {**environment, "GIT_DIR": str(path)}
        path.mkdir(parents=True)
        self.git("init", "--quiet", "--bare", "--template=", "--initial-branch=main")

    def git(self, *words: str, input: bytes = b"") -> str:
        """Returns the output without the last line break."""
        done = subprocess.run(["git", *words], cwd=self.path, env=self.environment, input=input, capture_output=True)
        assert done.returncode == 0, f"git {words}: {done.stderr.decode(errors='replace')}"
        return os.fsdecode(done.stdout).removesuffix("\n")

    def find(self, name: str) -> str | None:
        """The id of an object such as `refs/heads/main` or `COMMIT:PATH`; None if there is none."""
        said = self.git("cat-file", "--batch-check=%(objectname)", input=os.fsencode(name) + b"\n")
        return None if said.endswith(" missing") else said

    def commit(
        self, files: Files, branch: str = "main", message: str = "change", *, links: Mapping[str, str] | None = None,
        submodules: Mapping[str, tuple[str, str]] | None = None, lfs: Mapping[str, bytes] | None = None,
    ) -> str:  # fmt: skip
        """Commits on top of the branch, or of `main` if the branch is new, and returns the id.

        `links` has the target of each link, `submodules` the URL and the commit of each, and `lfs` the content of each file in LFS.
        """
        parent = self.find(f"refs/heads/{branch}") or self.find("refs/heads/main")
        files = {**self._describe(parent, submodules or {}), **self._store_in_lfs(parent, lfs or {}), **files}
        blobs = {path: ("100644", content) for path, content in files.items() if content is not None}
        blobs |= {path: ("120000", target) for path, target in (links or {}).items()}
        ids = self._store(content for _, content in blobs.values())
        entries = {path: f"0 {'0' * 40}" for path, content in files.items() if content is None}
        entries |= {path: f"{mode} {ids[content]}" for path, (mode, content) in blobs.items()}
        entries |= {path: f"160000 {commit}" for path, (_, commit) in (submodules or {}).items()}

        self.git("read-tree", parent or "--empty")
        listing = "".join(f"{entries[path]}\t{path}\0" for path in sorted(entries))
        self.git("update-index", "-z", "--index-info", input=os.fsencode(listing))
        made = self.git("commit-tree", *(["-p", parent] if parent else []), self.git("write-tree"), input=os.fsencode(message + "\n"))
        self.reset(made, branch)
        return made

    def reset(self, commit: str, branch: str = "main") -> None:
        """Moves the branch, as a force push does."""
        self.git("update-ref", f"refs/heads/{branch}", commit)

    def tag(self, name: str, commit: str) -> None:
        """Makes or moves an annotated tag."""
        self.git("tag", "--force", "--annotate", "--message", name, "--", name, commit)

    def lfs_object(self, digest: str) -> Path:
        return self.path / "lfs-objects" / digest

    def _store(self, contents: Iterable[str | bytes]) -> dict[str | bytes, str]:
        """Writes all blobs by one process, and returns their ids."""
        ids = {}
        with subprocess.Popen(["git", "fast-import", "--quiet"], env=self.environment, stdin=subprocess.PIPE) as importer:
            assert importer.stdin
            for content in set(contents):
                data = os.fsencode(content)
                digest = hashlib.sha1(b"blob %d\0" % len(data))
                digest.update(data)
                ids[content] = digest.hexdigest()
                importer.stdin.writelines([b"blob\ndata %d\n" % len(data), data])
        assert importer.returncode == 0
        return ids

    def _text(self, commit: str | None, path: str) -> str:
        blob = commit and self.find(f"{commit}:{path}")
        return self.git("cat-file", "blob", blob) + "\n" if blob else ""

    def _describe(self, parent: str | None, submodules: Mapping[str, tuple[str, str]]) -> dict[str, str]:
        """Returns `.gitmodules` with these submodules and the parent's others."""
        if not submodules:
            return {}
        headings = {path: f"[submodule {quoted(path)}]\n" for path in submodules}
        sections = re.split(r"(?m)^(?=\[)", self._text(parent, ".gitmodules"))
        kept = [section for section in sections if not section.startswith(tuple(headings.values()))]
        added = [f"{headings[path]}\tpath = {quoted(path)}\n\turl = {quoted(url)}\n" for path, (url, _) in submodules.items()]
        return {".gitmodules": "".join(kept + added)}

    def _store_in_lfs(self, parent: str | None, contents: Mapping[str, bytes]) -> dict[str, str]:
        """Returns the pointers and `.gitattributes`."""
        if not contents:
            return {}
        files = {".gitattributes": self._text(parent, ".gitattributes") + "".join(f"{quoted(path)} {LFS_ATTRIBUTES}\n" for path in contents)}
        for path, content in contents.items():
            stored = self.lfs_object(hashlib.sha256(content).hexdigest())
            stored.parent.mkdir(exist_ok=True)
            stored.write_bytes(content)
            files[path] = f"version https://git-lfs.github.com/spec/v1\noid sha256:{stored.name}\nsize {len(content)}\n"
        return files
