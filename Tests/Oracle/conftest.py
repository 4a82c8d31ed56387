"""Starts Docker once, and one cluster for each version of podman. oracle.py describes the suite."""

import os
from collections.abc import Iterator
from pathlib import Path

# The tests' children are programs; gRPC's handlers of forks, which could abort them, are for children that use gRPC.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

import pytest
from container_harness import require_containers
from identity import is_root
from oracle import Oracle, hosts_folder, start_oracle


@pytest.fixture(scope="session")
def directory() -> Iterator[Path]:
    """The folder of all hosts."""
    if not is_root():
        pytest.skip("needs root: Docker, podman and the nodes run in namespaces")
    require_containers()
    with hosts_folder() as folder:
        yield folder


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
