"""A secure cluster that one host founds alone, and the packages that its engine keeps for new machines."""

from pathlib import Path

import pytest
from conftest import LATER, Packages
from hosts import Host, Network
from steps import JOINED
from waiting import wait_until

FOLDER = "/var/lib/megam/packages"


def voters(host: Host) -> set[str]:
    rows = [line.split(", ") for line in host.run("gulpctl", "member", "list", check=False).stdout.splitlines()]
    return {row[2] for row in rows if row[5] == "false"}


def voters_url(host: Host) -> str:
    return wait_until(lambda: host.run("gulpctl", "join-url", "voter", check=False).stdout.strip(), "the cluster to have a join URL")


@pytest.mark.long("machines")
def test_a_lone_founder_grows_to_three_voters_and_is_replaced(network: Network, layers: list[Path]) -> None:
    founder, second, third, late = network.boot(4, layers)
    for arguments in ("--size 3", "--found --size 10", "--found 10.78.0.2", "--found --labels a=$b"):
        assert not founder.succeeds("gulp-join", *arguments.split()) and not founder.path(JOINED).exists()
    founder.run("gulp-join", "--found", "--labels", "disk=ssd")
    url = voters_url(founder)
    assert url.startswith(f"gulp://{founder.address}:2379#voter.")
    running = founder.processes("gulpd")
    founder.run("gulp-join", "--found")
    founder.run("gulp-join")
    assert founder.processes("gulpd") == running
    assert "member voters 5" in founder.run("gulp-join", "--found", "--size=5", check=False).stderr
    founder.reboot()

    for host in (second, third):
        host.run("gulp-join", url)
    wait_until(lambda: voters(second) == {"vm1", "vm2", "vm3"}, "the cluster to grow")
    assert '"disk":"ssd"' in second.run("gulpctl", "get", "/megam/nodes/vm1").stdout
    assert "has joined with another cluster" in second.run("gulp-join", "--found", check=False).stderr

    url = voters_url(second)
    founder.power_off()
    founder.pid = 0
    late.run("gulp-join", url)
    late.wait_for_store()
    wait_until(lambda: second.succeeds("megam", "nodes", "retire", "vm1"), "the founder to retire")
    wait_until(lambda: voters(second) == {"vm2", "vm3", "vm4"}, "the founder to be replaced")


@pytest.mark.long("machines")
def test_an_upgrade_by_apt_keeps_the_packages(host: Host, packages: Packages, later_packages: Packages) -> None:
    host.run("apt-get", "install", "--yes", *(host.mounted(later_packages[name]) for name in ("gulpd", "megam")))
    architecture = host.run("dpkg", "--print-architecture").stdout.strip()
    for name in ("gulpd", "megam"):
        host.run("runuser", "-u", "gulp", "--", "cmp", f"{FOLDER}/{name}_{LATER}_{architecture}.deb", host.mounted(later_packages[name]))
    # New machines would get the newest build in the folder.
    host.run("apt-get", "install", "--yes", "--allow-downgrades", *(host.mounted(packages[name]) for name in ("gulpd", "megam")))
    kept = host.run("ls", FOLDER).stdout
    assert packages["gulpd"].name in kept and packages["megam"].name in kept and f"_{LATER}_" not in kept
    # The hook's setting stays after a removal.
    host.run("apt-get", "remove", "--yes", "megam")
    host.run("apt-get", "install", "--yes", host.mounted(later_packages["megam-gateway"]))
