"""A plugin for pytest that selects the tests of the gate, of one of its halves, or of one shard.

A test belongs to the gate unless it is marked `pytest.mark.long("SHARD")`. Within the gate, `--tier basic` selects those that are
marked `pytest.mark.basic`, and `--tier system` the others. Without `--tier`, pytest runs whatever it is given.
With CI=true a skipped test fails, so that a machine that lacks root or a tool cannot pass. Only `AllowedSkip` is spared.
"""

from collections.abc import Generator

import pytest
from _pytest.outcomes import Skipped
from outcomes import is_ci
from plan import GATE, SHARDS

pytest_plugins = ["recorder"]


class AllowedSkip(Skipped):
    """Skips a test for the lack of something that no clone of the repository can get."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=["gate", *GATE, *SHARDS], help="run only the tests of the gate, of this half of it, or of this shard")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "basic: runs in `make test`, so it needs no root, browser, container engine or service")
    config.addinivalue_line("markers", "long(shard): runs in this shard of `make test-long`, and not in the gate")


def tier_of(item: pytest.Item) -> str:
    """The name of the test's shard, or of its half of the gate."""
    mark = item.get_closest_marker("long")
    if mark is None:
        names = {each.name for each in item.iter_markers()}
        return "basic" if "basic" in names and "needs_root" not in names else "system"
    if len(mark.args) != 1 or mark.args[0] not in SHARDS:
        raise pytest.UsageError(f"{item.nodeid}: pytest.mark.long must name one of the shards {', '.join(SHARDS)}")
    return str(mark.args[0])


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tier := config.getoption("--tier"):
        chosen = set(GATE) if tier == "gate" else {tier}
        config.hook.pytest_deselected(items=[item for item in items if tier_of(item) not in chosen])
        items[:] = [item for item in items if tier_of(item) in chosen]


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(call: pytest.CallInfo[None]) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.skipped and is_ci() and not (call.excinfo and call.excinfo.errisinstance(AllowedSkip)):
        report.outcome, report.longrepr = "failed", f"with CI=true no test may be skipped: {report.longrepr}"
    return report
