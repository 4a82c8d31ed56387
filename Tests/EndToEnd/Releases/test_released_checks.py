"""The checks that come with each release's data: today's programs open it, and keep the release's flags and routes."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest
from harness import Server, clean_environment
from shared_data import shared_data

pytestmark = [pytest.mark.gulpd_only("it is gulpd's own data"), pytest.mark.needs_root("the checks get namespaces of their own")]

# The gate opens the oldest platform and the newest, and a shard the releases between them.
BETWEEN = [pytest.param(commit, marks=pytest.mark.long("upgrade")) for commit in ("c0a773d", "aaaa965")]
# The checks have fixed ports, and nothing that they start may outlast them.
ISOLATED = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", 'ip link set lo up && "$@"; exit', "-"]


def check(*command: str | Path, **variables: str) -> str:
    """Returns the output of a check that must pass."""
    # Hundreds of help texts take longer than the usual limit on a busy machine.
    signal.alarm(900)
    done = subprocess.run([*ISOLATED, *command], env=clean_environment(**variables), capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def with_whole_help(server: Server, tmp_path: Path) -> Path:
    """The programs, with a megam that answers `--help` as `--help-hidden`. The check finds commands and flags by `--help`."""
    for program in Path(server.binary).parent.iterdir():
        (tmp_path / program.name).symlink_to(program)
    (tmp_path / "megam").rename(tmp_path / "megam.real")
    (tmp_path / "megam").write_text('#!/bin/bash\nexec "$0.real" "${@/%--help/--help-hidden}"\n')
    (tmp_path / "megam").chmod(0o755)
    return tmp_path


@pytest.mark.parametrize("commit", ["fbad3de", *BETWEEN, "df5d36f"])
def test_a_released_platform_keeps_its_data_flags_and_routes(with_whole_help: Path, commit: str) -> None:
    script, data = shared_data("released", "whole_platform.py"), shared_data("released", commit)
    assert commit in check(sys.executable, script, "check", with_whole_help, data)


@pytest.mark.parametrize("commit", [*BETWEEN, "df5d36f"])
def test_a_released_secure_platform_keeps_its_identities_secrets_and_backups(server: Server, commit: str) -> None:
    script, data = shared_data("released", "secure_platform.sh"), shared_data("released", commit)
    assert commit in check("bash", script, "check", data, BIN=str(Path(server.binary).parent))
