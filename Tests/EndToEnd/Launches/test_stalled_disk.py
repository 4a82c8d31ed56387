"""A node whose disk has stalled counts as lost until the disk is back: docs/operate/recovery.md."""

import pytest
from harness import Processes, Server
from launch_harness import Programs, running_site
from stalling_disk import own_disk, stalled
from waiting import wait_until

pytestmark = [pytest.mark.needs_root("it mounts a file system"), pytest.mark.long("launches")]


def test_the_instances_of_a_node_with_a_stalled_disk_move_and_the_node_returns(server: Server, programs: Programs, processes: Processes) -> None:
    disk = processes.directory / "agents/n1"
    with own_disk(disk), running_site(server, programs, processes, agents=3, engines=1) as site:
        name = site.launch("web", {"name": "web", "command": ["sleep", "600"], "count": 3, "ready-after": "10ms"})

        def nodes() -> list[str]:
            return sorted(node for node, _ in site.assignments(name))

        assert nodes() == ["n1", "n2", "n3"]
        with stalled(disk):
            wait_until(lambda: "n1" not in nodes(), "the instance to leave the stalled node")
            site.wait_state(name, "running")
        site.wait_up()
        assert "disk has not finished a write" in site.agents[0].log
