"""What the Makefile's targets would install on a machine that has nothing. Stand-ins play dpkg and apt."""

import os
import pty
import shutil
import subprocess
from pathlib import Path

import pytest
from parts import ROOT

SERVICES = {"chromium", "podman", "docker-registry", "nginx", "postgresql-15", "haproxy", "ganglia-monitor", "etcd-discovery", "systemd"}


@pytest.fixture
def clone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the Makefile and the installer. An attempt to change the machine leaves a file `touched` there."""
    for folder in ("cluster", "bin"):
        (tmp_path / folder).mkdir()
    for file in ("Makefile", "cluster/install-deps.sh"):
        shutil.copy(ROOT / file, tmp_path / file)
    for name, script in {"dpkg-query": "exit 1", **dict.fromkeys(("apt-get", "sudo"), "touch touched; kill $PPID")}.items():
        (tmp_path / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "bin" / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    return tmp_path


def test_make_test_installs_no_browser_engine_or_service(clone: Path) -> None:
    listed = set(subprocess.check_output(["bash", "cluster/install-deps.sh", "--list", "test"], cwd=clone, text=True).split())
    assert "librocksdb-dev" in listed and not listed & SERVICES
    assert not (clone / "touched").exists()


@pytest.mark.parametrize("answer", ["", "y"])
def test_make_test_system_lists_what_it_will_install_and_asks_on_a_terminal(clone: Path, answer: str) -> None:
    keyboard, terminal = pty.openpty()
    os.write(keyboard, f"{answer}\n".encode())
    done = subprocess.run(["make", "test-system"], cwd=clone, stdin=terminal, capture_output=True, text=True)
    os.close(keyboard)
    os.close(terminal)
    assert SERVICES <= set(done.stdout.partition("Go on?")[0].split())
    assert done.returncode and (clone / "touched").exists() == (answer == "y")
