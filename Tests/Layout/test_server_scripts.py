"""The scripts for a person's own server, which travel alone and so cannot read a package's files."""

import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
SCRIPTS = ROOT / "Sources/Clouds/ClusterBuilding/Scripts"
# The owner's firewall and scripts use these without a dependency that would keep them.
LASTING_TOOLS = {"ca-certificates", "curl", "iptables"}


def function(name: str, file: Path) -> str:
    [text] = re.findall(rf"(?ms)^{name}\(\) \{{$.*?^\}}$", file.read_text())
    return text


def packages(pattern: str, text: str) -> set[str]:
    return {word for words in re.findall(pattern, text) for word in words.split() if not word.startswith("$")}


def test_a_server_is_rid_of_the_tools_that_it_was_given() -> None:
    setup = ROOT / "Sources/Clouds/MachineBoot/Files/setup.sh"
    common = packages(r'(?m)^ +"\$1" ".*" (.*)', function("for_each_tool", setup))
    common |= packages(r"apt_get [-a-z ]*install ([a-z][-a-z]*)", setup.read_text())
    podmans = packages(r"""podman_packages=['"](.*)['"]""", function("choose_podman_packages", setup))
    voters = packages(r'(?m)^ +\$is_worker \|\| "\$1" ".*" (.*)', function("for_each_tool", setup))
    claim = (SCRIPTS / "claim.sh").read_text()
    assert packages(r"tools='(.*)'", claim) == common - LASTING_TOOLS
    assert packages(r'docker.service; } \|\| tools="(.*)"', claim) == podmans - LASTING_TOOLS
    assert packages(r'is_voter" \|\| tools="(.*)"', claim) == voters != set()
    assert packages(r"grep -vx((?: -e \S+)+)", (SCRIPTS / "remove.sh").read_text()) - {"-e"} == podmans - LASTING_TOOLS


def test_a_removal_and_a_purge_share_one_text_that_undoes_the_set_up() -> None:
    users = [(SCRIPTS / "remove.sh").read_text(), (ROOT / "cluster/debian/gulpd/postrm").read_text()]
    assert function("undo_setup", SCRIPTS / "undo.sh")
    assert all(re.search(r"(?m)^ *undo_setup$", text) and "undo_setup()" not in text for text in users)
    assert "\n@UNDO_SETUP@\n" in users[1]
    assert f"/^@UNDO_SETUP@$/{{r {SCRIPTS.relative_to(ROOT)}/undo.sh" in (ROOT / "cluster/debian/build.sh").read_text()


@pytest.mark.parametrize(("tools", "has_podman", "is_deleted"), [("restic\npodman\n", False, True), ("podman\n", True, False), ("restic\n", False, False)])
def test_a_removal_deletes_podmans_table_only_with_the_podman_that_it_has_installed(tmp_path: Path, tools: str, has_podman: bool, is_deleted: bool) -> None:
    (tmp_path / "tools").write_text(tools)
    (tmp_path / "grep").symlink_to("/bin/grep")
    for name, text in {"nft": 'echo "$*"', "podman": ":"}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    purge = "" if has_podman else f"/bin/rm {tmp_path}/podman;"
    script = f"{function('remove_podman_table', SCRIPTS / 'remove.sh')}; podman; {purge} remove_podman_table"
    called = subprocess.check_output(["/bin/sh", "-ec", script], env={"PATH": str(tmp_path), "tools_file": f"{tmp_path}/tools"}, text=True)
    assert called == "delete table inet netavark\n" * is_deleted


def test_the_first_machines_locale_is_a_string_as_the_schema_of_debian_12_demands() -> None:
    assert re.findall(r"(?m)^ +locale: (.*)", (SCRIPTS.parent / "Founder.swift").read_text()) == ['"false"']


@pytest.mark.parametrize("addition", ["", "# mine\n"])
def test_a_removal_keeps_the_settings_that_the_owner_has_changed(tmp_path: Path, addition: str) -> None:
    texts = {"containers": "[engine]\nservice_timeout=0\nexit_command_delay=30\n", "registries": 'unqualified-search-registries=["docker.io"]\n'}
    for name, text in texts.items():
        (tmp_path / f"{name}.conf.d").mkdir()
        (tmp_path / f"{name}.conf.d/00-megam.conf").write_text(text + addition)
    script = function("undo_old_setup", SCRIPTS / "remove.sh").replace("/etc/containers/", f"{tmp_path}/")
    subprocess.run(["sh", "-ec", script + "; undo_old_setup"], check=True)
    assert [(tmp_path / f"{name}.conf.d/00-megam.conf").exists() for name in texts] == [bool(addition)] * 2


def start_session(script: str, folder: Path) -> subprocess.Popen[bytes]:
    text = (SCRIPTS / "session.sh").read_text().replace("/run/", f"{folder}/")
    variables = {"PATH": os.defpath, "script": script, "mark": "", "mark_file": "unused"}
    return subprocess.Popen(["sh", "-c", text], env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def test_a_session_keeps_the_streams_and_the_status_of_its_script(tmp_path: Path) -> None:
    said = start_session("cat; echo warning >&2; exit 3", tmp_path).communicate(b"input")
    assert said == (b"\nmegam-answer\ninput\nmegam-end 3\n", b"\nmegam-begin\nwarning\n")


def test_a_script_outlasts_its_connection(tmp_path: Path) -> None:
    with start_session(f"read -r _; seq 100000 >&2; touch {tmp_path}/done", tmp_path) as session:
        assert session.stdin and session.stdout and session.stderr
        assert session.stderr.read(13) == b"\nmegam-begin\n"
        session.stdout.close()
        session.stderr.close()
        session.stdin.write(b"go\n")
    assert (tmp_path / "done").exists()


@pytest.mark.parametrize(
    ("version", "state", "calls"),
    [
        ("0.4.0+git1", "active", ["stop gulpd.service", "downgrade", "--no-block start gulpd.service"]),
        ("0.4.0+git1", "inactive", ["downgrade"]),
        ("0.5.0~quick", "active", []),
    ],
)
def test_only_a_downgrade_clears_the_firewall_and_the_agent_is_stopped_meanwhile(tmp_path: Path, version: str, state: str, calls: list[str]) -> None:
    (tmp_path / "systemd/system").mkdir(parents=True)
    (tmp_path / "calls").touch()
    for name in ("systemctl", "deb-systemd-invoke", "gulpd-prepare"):
        (tmp_path / name).write_text(f'#!/bin/sh\ncase $1 in is-active) echo {state} ;; --system) ;; *) echo "$*" >>{tmp_path}/calls ;; esac\n')
        (tmp_path / name).chmod(0o755)
    for name in ("prerm", "postrm"):
        text = re.sub("/run/|/usr/libexec/", f"{tmp_path}/", (ROOT / "cluster/debian/gulpd" / name).read_text())
        subprocess.run(["sh", "-c", text, name, "upgrade", version], env={"PATH": f"{tmp_path}:{os.defpath}"}, check=True)
    assert (tmp_path / "calls").read_text().splitlines() == calls
