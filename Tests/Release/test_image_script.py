"""The command by which megam.sh starts megam's container. Tests/Packages/test_dist.py runs a real one."""

import json
import os
import pty
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from release_scene import ROOT, set_system, write_program

RECORD = """import json, os, sys
json.dump([sys.argv[1:], dict(os.environ)], open(sys.argv[1], 'w'))
if not os.isatty(0):
    print(sys.stdin.read())
sys.exit(3)"""


class Desk:
    """A computer with the installed script, and an engine that records its `run`."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.tools, self.home, self.project = folder, folder / "tools", folder / "home", folder / "home/it's a shop"
        self.project.mkdir(parents=True)
        self.program = folder / "prefix/bin/megam"
        write_program(self.program, (ROOT / "cluster/megam-image/megam.sh").read_text())
        self.variables = {"PATH": f"{self.tools}:{os.defpath}", "HOME": str(self.home)}
        self.use("Linux", "podman")

    def use(self, system: str, engine: str, options: str = "") -> None:
        set_system(self.tools, system, "arm64")
        for name in ("docker", "podman"):
            run = f'exec {sys.executable} -c "{RECORD}" {self.folder}/record "$@"'
            write_program(self.tools / name, f"case $1 in info) echo {options} ;; run) {run} ;; esac" if name == engine else "exit 1")

    def megam(self, *words: str, code: int = 3, folder: Path | None = None) -> str:
        done = subprocess.run([self.program, *words], cwd=folder or self.project, env=self.variables, input="typed", capture_output=True, text=True)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    @property
    def words(self) -> list[str]:
        return list(json.loads((self.folder / "record").read_text())[0])

    def values(self, flag: str) -> list[str]:
        return [value for before, value in zip(self.words, self.words[1:]) if before == flag]

    def passed_variables(self) -> dict[str, str]:
        own = json.loads((self.folder / "record").read_text())[1]
        return {name: value or own[name] for name, _, value in (word.partition("=") for word in self.values("--env"))}


@pytest.fixture
def desk(tmp_path: Path) -> Desk:
    return Desk(tmp_path)


def test_arguments_input_and_the_exit_code_pass_unchanged(desk: Desk) -> None:
    words = ["exec", "", "a 'b' $HOME *", "--", "line\nline"]
    assert desk.megam(*words) == "typed\n"
    assert desk.words[-6:] == ["@IMAGE@", *words] and desk.values("--workdir") == [str(desk.project)]


def test_the_container_gets_a_terminal_only_if_nothing_is_redirected(desk: Desk) -> None:
    ends = pty.openpty()
    for output, has_terminal in (ends[1], True), (subprocess.DEVNULL, False):
        subprocess.run([desk.program], cwd=desk.project, env=desk.variables, stdin=ends[1], stdout=output, stderr=ends[1])
        assert ("--tty" in desk.words) == has_terminal
    for end in ends:
        os.close(end)


def test_variables_and_the_notes_of_the_installation_pass_outside_the_command_line(desk: Desk) -> None:
    notes = {"packages-place": "https://ada:sesame@files.example.test", "release-key": "ab" * 16}
    (desk.folder / "prefix/share/megam").mkdir(parents=True)
    for name, text in notes.items():
        (desk.folder / "prefix/share/megam" / name).write_text(text + "\n")
    own = {"MEGAM_KEY": "sesame\nagain", "image": "of a compose file"}
    desk.variables |= own | {"SHELL": "/bin/zsh"}
    desk.megam()
    passed = desk.passed_variables()
    assert own.items() <= passed.items() and not {"PATH", "SHELL"} & set(passed) and "sesame" not in " ".join(desk.words)
    assert [passed["GULP_IMAGE_PLACE"], passed["GULP_IMAGE_KEY"]] == list(notes.values())


def test_each_folder_that_megam_needs_is_mounted_once(desk: Desk) -> None:
    settings, other, output, remote = (desk.folder / name for name in ("settings", "other", "output", "remote"))
    for folder in (other, output, remote):
        folder.mkdir()
    (desk.folder / "link").symlink_to(other)
    desk.variables["XDG_CONFIG_HOME"] = str(settings)
    desk.megam("./x", "../../other/a.yaml", f"{desk.folder}/link", f"--to={output}/new", "/usr/bin", "https://example.test/a", "--", str(remote))
    same = [f"{folder}:{folder}" for folder in (desk.home, settings, other, output)]
    assert sorted(desk.values("--volume")) == sorted([*same, f"{other}:{desk.folder}/link"])
    desk.megam(folder=remote)
    assert f"{remote}:{remote}" in desk.values("--volume")


def test_a_linked_file_is_mounted_and_a_hidden_one_is_named(desk: Desk) -> None:
    other = desk.folder / "other"
    other.mkdir()
    (desk.project / "link").symlink_to(other / "secret")
    assert "warning" not in desk.megam("--file", "link", "--", "/etc/passwd")
    assert f"{other}:{other}" in desk.values("--volume")
    assert "cannot see your /etc/passwd" in desk.megam("--file=/etc/passwd")


@pytest.mark.parametrize("system", ["Linux", "Darwin"])
def test_macos_mounts_no_unshared_folder_for_a_missing_file(desk: Desk, system: str) -> None:
    desk.use(system, "podman")
    desk.megam("/var/no-such-file")
    assert ("/var:/var" in desk.values("--volume")) == (system == "Linux")


@pytest.mark.parametrize(
    ("system", "engine", "options", "agent", "names_user"),
    [
        ("Linux", "podman", "", "own", False),
        ("Linux", "docker", "name=seccomp", "own", True),
        ("Linux", "docker", "name=rootless", "own", False),
        ("Darwin", "docker", "", "/run/host-services/ssh-auth.sock", False),
        ("Darwin", "podman", "", "", False),
    ],
)
def test_the_agent_and_the_user_suit_the_engine(
    desk: Desk, monkeypatch: pytest.MonkeyPatch, system: str, engine: str, options: str, agent: str, names_user: bool
) -> None:
    # The path of a socket must be short.
    monkeypatch.chdir(desk.folder)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("own")
    desk.variables["SSH_AUTH_SOCK"] = str(desk.folder / "own")
    desk.use(system, engine, options)
    desk.megam()
    mounted = {target: source for source, target in (volume.split(":") for volume in desk.values("--volume"))}
    assert mounted.get(desk.passed_variables().get("SSH_AUTH_SOCK", "")) == (str(desk.folder / agent) if agent else None)
    assert desk.values("--user") == [f"{os.getuid()}:{os.getgid()}"] * names_user


def test_a_container_that_could_not_work_is_not_started(desk: Desk) -> None:
    (desk.folder / "a:b").mkdir()
    assert "has a colon" in desk.megam(folder=desk.folder / "a:b", code=1)
    assert "change to your project's folder" in desk.megam(folder=Path("/usr"), code=1)
    desk.use("Linux", "none")
    assert "run install.sh again" in desk.megam(code=1)
    assert not (desk.folder / "record").exists()
