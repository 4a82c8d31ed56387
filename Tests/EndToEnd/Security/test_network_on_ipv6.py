"""The private network and the walls between nodes that have only IPv6."""

import pytest
from harness import Processes
from hosts import Host, ip
from launch_harness import Programs
from network_fleet import MARKER, PAGES, NetworkFleet, component
from waiting import wait_until

pytestmark = [
    pytest.mark.long("walls"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]


@pytest.mark.parametrize("hosts", [4], indirect=True)
def test_tags_and_the_tunnel_work_on_ipv6(hosts: list[Host], programs: Programs, processes: Processes) -> None:
    for host in hosts:
        ip(host.holder, f"address add fd77::{host.number}/64 dev eth0 nodad")
        host.address = f"[fd77::{host.number}]"
    fleet = NetworkFleet(hosts, programs, processes)
    try:
        fleet.start(is_secure=True)
        server = component(f'd=$PWD/pages; {PAGES}; exec busybox httpd -f -p 7000 -h "$d"', "vm3", False)
        fleet.launch("shop", {"app": server, "caller": component("exec sleep 9000", "vm2", False)}, names=False)
        fleet.launch("theirs", {"caller": component("exec sleep 9000", "vm2", False)}, "--organisation", "other", names=False)
        fleet.places = {"app": f"{fleet.server.address}:7000"}
        fleet.megam("network", "walls", "preview")
        fleet.megam("network", "walls", "on")
        assert [fleet.reached(f"{name}.caller", fleet.places) for name in ("shop", "theirs")] == [{"app"}, set()]

        fleet.megam("network", "private", "on", "--wait-timeout=3m")
        for host in hosts:
            ip(host.holder, "neighbour flush all")
        with fleet.capturing() as capture:
            wait_until(lambda: fleet.reached("shop.caller", fleet.places), "the page")
            assert fleet.reached("theirs.caller", fleet.places) == fleet.reached_from(fleet.outsider) == set()
        assert MARKER.encode() not in capture.read_bytes()
    finally:
        fleet.end()
