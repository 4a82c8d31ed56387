"""Idle programs rarely wake up."""

import time
from contextlib import suppress
from pathlib import Path

import pytest
from launch_harness import running_site, wait_for

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

SECONDS = 5
MOST_PER_SECOND = 10


def wakings(process):
    """How often the threads of a process went to sleep so far."""
    lines = []
    for thread in Path(f"/proc/{process.pid}/task").iterdir():
        # An idle thread of a pool may end at any moment.
        with suppress(ProcessLookupError, FileNotFoundError):
            lines += (thread / "status").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith("voluntary_ctxt_switches"))


def test_idle_agents_engines_and_clients_sleep(server, programs, gulpctl, processes):
    with running_site(server, programs, processes, agents=1, engines=1, lease=10) as site:
        idle = {str(program): program.process for program in site.agents + site.engines}
        idle["watch"] = processes.start([gulpctl, "--endpoints", site.store.endpoints, "watch", "quiet"], "watch")

        def restless():
            before = {name: wakings(process) for name, process in idle.items()}
            time.sleep(SECONDS)
            rates = {name: (wakings(process) - before[name]) / SECONDS for name, process in idle.items()}
            busy = {name: rate for name, rate in rates.items() if rate > MOST_PER_SECOND}
            return f"they wake so often a second: {busy}" if busy else ""

        # The work after a start may take a while.
        wait_for(restless, 60, "the programs to come to rest")
        assert all(process.poll() is None for process in idle.values())
