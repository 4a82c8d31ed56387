"""A node with a full disk gets no new instances: docs/operate/recovery.md."""

import contextlib
import errno
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_harness import ContainerEngine, require_containers
from harness import Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from waiting import wait_until

pytestmark = pytest.mark.needs_root("it mounts file systems")
STORAGE = Path("/var/lib/containers")


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    """n1 shares the mounts of its container engine, in which its directory and the engine's storage have 16 MiB each."""
    require_containers()
    engine = ContainerEngine(module_processes)
    enter = ["nsenter", f"--target={engine.holder.pid}", "--mount"]

    def prepare(site: Site) -> None:
        agent = site.agents[0]
        for folder in agent.data, STORAGE:
            subprocess.run([*enter, "mount", "--mkdir", "-t", "tmpfs", "-o", "size=16M,nr_inodes=1000,mode=711", "none", folder], check=True)
        engine.start()
        usual = agent.argv
        agent.argv = lambda: [*enter, *usual(), "--agent-container-engine", engine.address]

    with running_site(server, programs, module_processes, prepare, agents=2, engines=1, lease=60) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared


def wait_state(site: Site, state: str) -> None:
    wait_until(lambda: site.megam("nodes").out.splitlines()[1].split()[:2] == ["n1", state], f"n1 to be {state}")


def places(site: Site, name: str) -> list[str]:
    return sorted(node for node, _ in site.assignments(name))


@contextlib.contextmanager
def filled(site: Site, folder: Path, file_bytes: int) -> Iterator[None]:
    filler = Path(f"/proc/{site.agents[0].process.pid}/root{folder}/filler")
    filler.mkdir()
    try:
        with pytest.raises(OSError) as refusal:
            for number in range(1001):
                (filler / str(number)).write_bytes(bytes(file_bytes))
        assert refusal.value.errno == errno.ENOSPC
        yield
    finally:
        shutil.rmtree(filler)
    wait_state(site, "up")


def test_new_instances_avoid_a_full_node_and_its_runs_stay(site: Site) -> None:
    pair = {"name": "web", "command": ["sleep", "600"], "count": 2, "ready-after": "10ms"}
    old = site.launch("old", pair)
    with filled(site, site.agents[0].data, 1 << 20):
        # The agent has hardly measured yet, so one instance is placed on n1 first.
        new = site.launch("new", pair)
        assert places(site, new) == ["n2", "n2"] and places(site, old) == ["n1", "n2"]
        wait_state(site, "up,disk-full")
        assert "keep-revisions" in site.megam("nodes").text
        assert f"of 16 MiB are free at {site.agents[0].data}" in site.megam("nodes").text
        assert "n1 has a full disk" in site.megam("move", f"{new}.web.0", "--to", "n1", expect=None).text
        large = pair | {"requirements": {"cores": 6}}
        assert "a full disk" in site.megam("plan", site.write({"name": "late", "components": [large]}), expect=None).text
        late = site.launch("late", large, wait=False)
        site.wait_state(late, "preerror")
        assert "a full disk" in site.megam("why", late, expect=None).text
    site.wait_state(late, "running")


@pytest.mark.long("launches")
def test_an_update_leaves_a_node_whose_container_storage_lacks_inodes(site: Site) -> None:
    web = {"name": "web", "command": ["sleep", "600"], "ready-after": "10ms", "on-disconnect": "stop"}
    name = site.launch("alone", web)
    assert places(site, name) == ["n1"]
    with filled(site, STORAGE, 0):
        wait_state(site, "up,disk-full")
        assert f"inodes are free at {STORAGE}" in site.megam("nodes").text
        site.megam("update", site.write({"name": name, "components": [web | {"env": {"A": "b"}}]}), "--wait")
        assert places(site, name) == ["n2"]
