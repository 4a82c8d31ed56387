"""Starts Docker once, and one cluster for each version of podman. oracle.py describes the suite."""

import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

# The tests' children are programs; gRPC's handlers of forks, which could abort them, are for children that use gRPC.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

import pytest
from container_harness import require_containers
from identity import is_root
from oracle import Oracle, start_oracle


@pytest.fixture(scope="session")
def directory() -> Iterator[Path]:
    """The folder of all hosts. GULP_KEEP=1 keeps it, with the logs."""
    if not is_root():
        pytest.skip("needs root: Docker, podman and the nodes run in namespaces")
    require_containers()
    # Both sides compare modes, and no request may go to the developer's proxy.
    os.umask(0o022)
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith(("MEGAM_", "DOCKER_"))]:
        del os.environ[name]
    folder = Path(tempfile.mkdtemp(prefix="gulp-oracle-"))
    folder.chmod(0o755)
    os.environ.update(HOME=str(folder), XDG_CONFIG_HOME=str(folder))
    yield folder
    if not os.environ.get("GULP_KEEP"):
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="session")
def oracle(directory: Path) -> Iterator[Oracle]:
    """Debian 13's Docker."""
    with start_oracle(directory / "docker") as started:
        yield started


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Counts the projects that showed each known fault, because those pass too."""
    reports = [report for outcome in ("passed", "failed") for report in terminalreporter.getreports(outcome) if report.when == "call"]
    notes = [str(value) for report in reports for name, value in report.user_properties if name == "outcome"]
    for note in sorted(set(notes)):
        terminalreporter.write_line(f"{notes.count(note):4} {note}")
