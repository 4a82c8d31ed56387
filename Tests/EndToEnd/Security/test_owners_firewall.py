"""Containers work beside the firewall of their nodes' owner, and its closed ports stay closed. The tests share a cluster."""

import contextlib
import subprocess
from collections.abc import Iterator

import pytest
from container_harness import busybox_layer
from harness import Processes
from hosts import Host, HostsImpossible, make_hosts
from launch_harness import Programs
from network_fleet import INSIDE, MARKER, PAGES, UNDECLARED, NetworkFleet, component, inside
from waiting import wait_until

pytestmark = [
    pytest.mark.long("addresses"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

OPEN, CLOSED, OUTSIDE = 9080, 9081, 9090
BY_NFTABLES = f"""nft 'table inet own {{
    chain in {{ type filter hook input priority 0; policy drop; iif lo accept; ct state established,related accept; tcp dport {OPEN} accept; }}
    chain through {{ type filter hook forward priority 0; policy drop; }}
}}'"""
BY_IPTABLES = f"""for rule in '-i lo' '-m conntrack --ctstate ESTABLISHED,RELATED' '-p tcp --dport {OPEN}'; do $0 -A INPUT $rule -j ACCEPT; done
    $0 -P INPUT DROP; $0 -P FORWARD DROP"""
#: As firewalld's from release 2.2, once gulpd's interfaces are in the zone `trusted`.
LOCKED = (
    "table inet firewalld { flags owner; chain filter_INPUT { type filter hook input priority 10; iif lo accept; "
    'ct state established,related accept; iifname { gulp0, "gulpv*", "gulpb*", podman0, cni-podman0 } accept; '
    f"tcp dport {{ 2379, 2380, 2390, {OPEN} }} accept; udp dport 2390 accept; reject; }}; }}"
)
CALL_QUEUES = 'place=${MEGAM_QUEUES#*//}; place=${place%%/*}; busybox timeout 5 busybox nc "${place%:*}" "${place#*:}" -e busybox echo && echo connected'
UNDO_IPTABLES = "$0 -P INPUT ACCEPT; $0 -P FORWARD ACCEPT; $0 -S INPUT | grep -v gulp | sed -n 's/^-A/-D/p' | xargs -L 1 $0"


class FirewallFleet(NetworkFleet):
    """`site.web` serves on vm3, and `site.caller` is on vm2."""

    def fill(self) -> None:
        self.start_engines()
        for engine in self.engines.values():
            engine.call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
        self.start(is_secure=True)
        serve = f'd=/tmp/pages; {PAGES}; httpd -p {INSIDE + 1} -h "$d"; exec httpd -f -p {INSIDE} -h "$d"'
        ports = {"open": {"port": OPEN, "inside": INSIDE}, "closed": {"port": CLOSED, "inside": INSIDE + 1}}
        self.launch("site", {"web": component(serve, "vm3", True, ports=ports), "caller": component("exec sleep 9000", "vm2", True)})
        self.places = {"open": f"{self.server.address}:{OPEN}", "closed": f"{self.server.address}:{CLOSED}"}
        pages = self.processes.directory / "outside"
        pages.mkdir()
        (pages / "index.html").write_text(MARKER + "\n")
        for host, name in ((self.outsider, "outside"), (self.near, "owners")):
            self.processes.start(["nsenter", f"--target={host.holder.pid}", "--net", "busybox", "httpd", "-f", "-p", str(OUTSIDE), "-h", pages], name)

    def reaches_owners_service(self) -> bool:
        return bool(self.reached("site.caller", {"owners": f"{self.near.address}:{OUTSIDE}"}))

    def on_workers(self, *argv: str) -> None:
        for host in (self.near, self.server):
            inside(host, *argv)

    def await_traffic(self, from_outside: set[str]) -> None:
        places = {"name": f"web:{INSIDE + 1}", "port": self.places["closed"], "outside": f"{self.outsider.address}:{OUTSIDE}"}
        wait_until(lambda: self.reached("site.caller", places) == set(places), "the container's calls")
        wait_until(lambda: self.reached_from(self.outsider) == from_outside, "the ports that are open to the outside")


def marked_rules(host: Host) -> str:
    return inside(host, "sh", "-c", "{ nft list table inet own; iptables-nft-save; iptables-legacy-save; } | grep 'comment .\\?gulp'", check=False)


@pytest.fixture(scope="module")
def fleet(programs: Programs, module_processes: Processes) -> Iterator[FirewallFleet]:
    try:
        hosts = make_hosts(module_processes, 4)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    fleet = FirewallFleet(hosts, programs, module_processes)
    try:
        fleet.fill()
        yield fleet
    finally:
        fleet.end()
        for host in hosts:
            host.end()


def test_lost_rules_and_forwarding_come_back(fleet: FirewallFleet) -> None:
    fleet.await_traffic({"open", "closed"})
    assert not marked_rules(fleet.server)
    wait_until(fleet.reaches_owners_service, "a service of the node without a firewall")
    fleet.on_workers("sh", "-c", "nft flush ruleset; sysctl net.ipv4.ip_forward=0")
    fleet.await_traffic({"open", "closed"})


@pytest.mark.parametrize(
    ("program", "close", "undo"),
    [("nft", BY_NFTABLES, "nft flush ruleset"), ("iptables-nft", BY_IPTABLES, UNDO_IPTABLES), ("iptables-legacy", BY_IPTABLES, UNDO_IPTABLES)],
    ids=["nftables", "iptables", "legacy"],
)
def test_a_firewall_that_drops_by_default_closes_only_the_outside(fleet: FirewallFleet, program: str, close: str, undo: str) -> None:
    fleet.on_workers("sh", "-ec", close, program)
    try:
        fleet.await_traffic({"open"})
        assert marked_rules(fleet.server)
        assert not fleet.reaches_owners_service()
        assert "connected" in fleet.megam("exec", "-n", "site.caller", "--", "sh", "-c", CALL_QUEUES)
    finally:
        fleet.on_workers("sh", "-ec", undo, program)
    wait_until(lambda: not marked_rules(fleet.server), "our rules to go with the firewall")
    fleet.await_traffic({"open", "closed"})


def test_dormant_tables_close_nothing_and_hide_no_other(fleet: FirewallFleet) -> None:
    """nft 1.0.6 prints a wrong flag for one such table, and cuts its JSON short with several."""
    chain = "chain in { type filter hook input priority 0; policy drop; iif lo accept; }"
    try:
        for name in ("a", "bb", "ccc"):
            fleet.on_workers("nft", f"table ip {name} {{ flags dormant; {chain}; }}")
        fleet.on_workers("sh", "-ec", BY_NFTABLES)
        wait_until(lambda: marked_rules(fleet.server), "our rules in the table that is awake")
        fleet.await_traffic({"open"})
    finally:
        fleet.on_workers("nft", "flush ruleset")
    fleet.await_traffic({"open", "closed"})


@contextlib.contextmanager
def closed_by(kind: str, host: Host) -> Iterator[None]:
    if kind == "nftables":
        inside(host, "sh", "-ec", BY_NFTABLES)
        try:
            yield
        finally:
            inside(host, "nft", "delete table inet own")
        return
    # The table lasts as long as the program that has locked it.
    with subprocess.Popen(["nsenter", f"--target={host.holder.pid}", "--net", "nft", "-i"], stdin=subprocess.PIPE, text=True) as holder:
        print(LOCKED, file=holder.stdin, flush=True)
        wait_until(lambda: "firewalld" in inside(host, "nft", "list", "tables"), "the locked table")
        yield


def test_the_private_network_opens_only_the_clusters_ports(fleet: FirewallFleet) -> None:
    serve = f'd=$PWD/pages; {PAGES}; exec busybox httpd -f -p {UNDECLARED} -h "$d"'
    fleet.launch("tool", {"app": component(serve, "vm2", False)})
    pages = fleet.processes.directory / "outside"
    fleet.processes.start(["nsenter", f"--target={fleet.near.holder.pid}", "--net", "busybox", "httpd", "-f", "-p", str(OPEN), "-h", pages], "opened")
    ports = {"undeclared": UNDECLARED, "owners-open": OPEN, "owners-closed": OUTSIDE}
    places = {name: f"{fleet.near.address}:{port}" for name, port in ports.items()}
    fleet.megam("network", "private", "on", "--wait-timeout=3m")
    try:
        for kind in ("nftables", "firewalld"):
            wait_until(lambda: fleet.reached("site.web", places) == set(places), "all ports of a node without a firewall")
            with closed_by(kind, fleet.near):
                wait_until(lambda: fleet.reached("site.web", places) == {"undeclared", "owners-open"}, f"{kind} to close the owner's port")
                assert not fleet.reaches_owners_service()
    finally:
        fleet.megam("network", "private", "off")
