"""A name leads to all ports of its container, for its own assembly's networks alone. The tests share a secure cluster, and build on each other."""

import json
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from container_harness import busybox_layer
from harness import Processes
from hosts import Host, HostsImpossible, make_hosts
from launch_harness import Programs
from network_fleet import MARKER, PAGES, NetworkFleet, component, inside
from waiting import wait_until

pytestmark = [
    pytest.mark.in_order,
    pytest.mark.long("addresses"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

DECLARED, UNDECLARED, DATAGRAMS = 5432, 8000, 5353
SERVE = f'd=/tmp/pages; {PAGES}; httpd -p {DECLARED} -h "$d"; exec httpd -f -p {UNDECLARED} -h "$d"'
IDLE = "exec sleep 9000"
BY_NAME = {"declared": f"db:{DECLARED}", "undeclared": f"db:{UNDECLARED}"}
# Answers each datagram with its sender's address and its length, and prints it.
ECHO = f"""
import socket
peer = socket.socket(type=socket.SOCK_DGRAM)
peer.bind(("", {DATAGRAMS}))
while True:
    data, sender = peer.recvfrom(9000)
    print("got", data[:20].decode(), flush=True)
    peer.sendto(f"{{sender[0]}} {{len(data)}}".encode(), sender)
"""
ASK = f"""
import socket, sys
peer = socket.socket(type=socket.SOCK_DGRAM)
peer.settimeout(2)
peer.sendto(b"x" * 4000, (sys.argv[1], {DATAGRAMS}))
print(peer.recv(99).decode())
"""
# Takes the port from an interface, as a program does that was there first. It prints the length of each datagram.
HOLD = """
import socket, subprocess, sys
port = socket.socket(type=socket.SOCK_DGRAM)
subprocess.run(["ip", "link", "delete", sys.argv[1]], check=True)
port.bind(("", 2392))
while True:
    print(len(port.recv(9000)), flush=True)
"""
# Wraps a datagram in VXLAN, as a node would. The arguments are the node, the identifier, both inner addresses, the inner MAC and a text.
WRAP = f"""
import socket, struct, sys
node, identifier, source, target, mac, text = sys.argv[1:]
datagram = struct.pack("!4H", 9, {DATAGRAMS}, 8 + len(text), 0) + text.encode()
head = struct.pack("!BBHIBBH", 0x45, 0, 20 + len(datagram), 0, 64, 17, 0) + socket.inet_aton(source) + socket.inet_aton(target)
total = sum(struct.unpack("!10H", head))
head = head[:10] + struct.pack("!H", ~((total & 0xFFFF) + (total >> 16)) & 0xFFFF) + head[12:]
frame = bytes.fromhex(mac.replace(":", "")) + bytes.fromhex("020000000001 0800") + head + datagram
peer = socket.socket(type=socket.SOCK_DGRAM)
if text == "marked":
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, 2392)
peer.sendto(struct.pack("!II", 0x08000000, int(identifier) << 8) + frame, (node, 2392))
"""


class AddressFleet(NetworkFleet):
    """`shop.db` serves on vm3. Its callers on vm2 are far, and those on vm3 near."""

    def fill(self) -> None:
        self.start_engines()
        for engine in self.engines.values():
            engine.call("POST", "/images/create?" + urllib.parse.urlencode({"fromSrc": "-", "repo": "localhost/busybox"}), busybox_layer())
        self.start(is_secure=True)
        self.launch("shop", self.shop())

    def shop(self) -> dict[str, Any]:
        callers = {"far": ("vm2", "back"), "near": ("vm3", "back"), "far-front": ("vm2", "front"), "near-front": ("vm3", "front")}
        containers = {name: component(IDLE, node, True, networks=[network]) for name, (node, network) in callers.items()}
        db = component(SERVE, "vm3", True, networks=["back"], expose=[DECLARED])
        return containers | {"db": db, "process": component(IDLE, "vm2", False)}

    def address(self, instance: str) -> str:
        engine, container = wait_until(lambda: self.container(instance), f"the container of {instance}")
        return engine.address_of(container)

    def python(self, instance: str, script: str, *arguments: str) -> list[str]:
        """The command of a script in a container's network. The image has no Python."""
        return ["nsenter", f"--target={self.container_pid(instance)}", "--net", sys.executable, "-c", script, *arguments]

    def virtual_address(self, name: str) -> str:
        words = self.hosts_file("shop.process.0")
        return words[words.index(name) - 1]

    def reached_by(self, callers: list[str], places: dict[str, str]) -> dict[str, set[str]]:
        with ThreadPoolExecutor() as pool:
            return dict(zip(callers, pool.map(lambda caller: self.reached(caller, places), callers)))

    def await_all_ports(self) -> None:
        wait_until(lambda: self.reached("shop.far", BY_NAME) == set(BY_NAME), "all ports across the nodes")

    def problems(self) -> str:
        return " ".join(json.loads(self.megam("status", "--json")).get("addressProblems", []))


def overlay(host: Host) -> dict[str, Any]:
    (link,) = (link for link in json.loads(inside(host, "ip", "-d", "--json", "link", "show", "type", "vxlan")) if link)
    return link


@pytest.fixture(scope="module")
def fleet(programs: Programs, module_processes: Processes) -> Iterator[AddressFleet]:
    try:
        hosts = make_hosts(module_processes, 4)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    # The owner has a network where the subnets would begin, and a link with a small MTU.
    inside(hosts[1], "ip", "route", "add", "10.72.0.0/15", "via", hosts[3].address)
    inside(hosts[2], "ip", "route", "add", "default", "via", hosts[3].address)
    for host in hosts:
        inside(host, "ip", "link", "set", "eth0", "mtu", "1400")
    fleet = AddressFleet(hosts, programs, module_processes)
    try:
        fleet.fill()
        module_processes.start(fleet.python("shop.db.0", ECHO), "echo")
        yield fleet
    finally:
        fleet.end()
        for host in hosts:
            host.end()


def check_all_ports(fleet: AddressFleet) -> None:
    fleet.await_all_ports()
    places = BY_NAME | {"address": f"{fleet.address('shop.db.0')}:{UNDECLARED}"}
    callers = ["shop.far", "shop.near", "shop.db", "shop.process"]
    assert fleet.reached_by(callers, places) == dict.fromkeys(callers, set(places))
    assert fleet.reached("shop.far", places, verb="run") == set(places)
    for port in DECLARED, UNDECLARED:
        assert fleet.shell("shop.far.0", f"timeout 60 wget -qO- db:{port}/large | wc -c") == "3000000"

    def answer(caller: str) -> list[str]:
        return subprocess.run(fleet.python(caller, ASK, fleet.virtual_address("db")), capture_output=True, text=True).stdout.split()

    assert wait_until(lambda: answer("shop.far.0"), "a datagram across the nodes") == [fleet.address("shop.far.0"), "4000"]
    assert wait_until(lambda: answer("shop.near.0"), "a datagram within the node")[1] == "4000"


def test_a_name_and_an_address_lead_to_all_ports(fleet: AddressFleet) -> None:
    check_all_ports(fleet)
    assert "1 packets received" in fleet.shell("shop.far.0", "ping -c 1 -W 5 db")
    assert all(fleet.address(f"shop.{name}.0").startswith("10.74.") for name in ("db", "far"))
    assert " mtu 1400 " in fleet.shell("shop.db.0", "ip link show eth0")
    assert fleet.problems() == ""


def test_containers_that_share_no_network_reach_nothing_of_each_other(fleet: AddressFleet) -> None:
    (db,) = (one for one in json.loads(fleet.megam("show", "shop", "--json"))["instances"] if one["instance"] == "shop.db.0")
    virtual, own = fleet.virtual_address("db"), fleet.address("shop.db.0")
    places = {f"{kind}-{port}": f"{host}:{port}" for kind, host in (("virtual", virtual), ("own", own)) for port in (DECLARED, UNDECLARED)}
    places["node"] = f"{fleet.server.address}:{db['report']['ports'][f'{DECLARED}/tcp']}"
    outside = ["shop.far-front", "shop.near-front"]
    assert fleet.reached("shop.far", places) == set(places)
    assert fleet.reached_by(outside, places) == dict.fromkeys(outside, set())
    assert fleet.reached("shop.near-front", places, verb="run") == set()
    names = fleet.shell("shop.far-front.0", "cat /etc/hosts").split()
    assert "near-front" in names and "db" not in names and "db.shop" not in names

    # The switch restarts nothing.
    before = fleet.container("shop.db.0")
    fleet.megam("update", fleet.write("shop", fleet.shop(), **{"cross-networks": True}), "--wait")
    wait_until(lambda: fleet.reached_by(outside, BY_NAME) == dict.fromkeys(outside, {"declared"}), "the declared ports across networks")
    assert fleet.container("shop.db.0") == before


def test_other_assemblies_and_machines_get_no_new_port(fleet: AddressFleet) -> None:
    callers = {"box": component(IDLE, "vm2", True), "plain": component(IDLE, "vm2", False)}
    fleet.launch("ours", callers)
    fleet.launch("theirs", callers, "--organisation", "other")
    virtual, own = fleet.virtual_address("db"), fleet.address("shop.db.0")
    places = {"declared": f"{virtual}:{DECLARED}", "undeclared": f"{virtual}:{UNDECLARED}", "address": f"{own}:{UNDECLARED}"}
    others = [f"{assembly}.{name}" for assembly in ("ours", "theirs") for name in callers]
    # Without network isolation, a declared port is open to whoever finds its address.
    assert fleet.reached_by(others, places) == dict.fromkeys(others, {"declared"})
    inside(fleet.outsider, "ip", "route", "add", own, "via", fleet.server.address)
    for host in fleet.outsider, fleet.near:
        assert MARKER not in inside(host, "curl", "--noproxy", "*", "-sm", "3", places["address"], check=False)


def test_the_overlay_takes_packets_only_from_a_peers_kernel(fleet: AddressFleet) -> None:
    link, own, far = overlay(fleet.server), fleet.address("shop.db.0"), fleet.address("shop.far.0")

    def wrapped(source: str, text: str) -> list[str]:
        return [fleet.server.address, str(link["linkinfo"]["info_data"]["id"]), source, own, link["address"], text]

    inside(fleet.outsider, sys.executable, "-c", WRAP, *wrapped(far, "outsider"))
    inside(fleet.near, sys.executable, "-c", WRAP, *wrapped(far, "process"), check=False)
    subprocess.run(fleet.python("theirs.box.0", WRAP, *wrapped(far, "container")), check=True)
    # The names' table follows the node's own runs, so a node that others trust may lack it.
    forget = "nft list tables | grep gulp_names | sed 's/^/delete /' | nft -f -"
    inside(fleet.near, "sh", "-c", f'{forget}; "$@"', "sh", sys.executable, "-c", WRAP, *wrapped(far, "early"), check=False)
    wait_until(lambda: "gulp_names" in inside(fleet.near, "nft", "list", "tables"), "the names' table")
    # Root on a peer can set the kernel's mark, but not speak for another subnet.
    inside(fleet.near, sys.executable, "-c", WRAP, *wrapped("10.74.200.9", "marked"))
    inside(fleet.near, sys.executable, "-c", WRAP, *wrapped(far, "marked"))
    log = fleet.processes.directory / "echo.log"
    wait_until(lambda: "got marked" in log.read_text(), "the datagram that a node may send")
    assert [line for line in log.read_text().splitlines() if "xxx" not in line] == ["got marked"]


@pytest.mark.parametrize("rule", ["input priority 0; udp dport 2392 drop", 'forward priority 0; iifname "gulpv*" ip protocol != icmp drop'])
def test_status_names_a_closed_way_and_declared_ports_go_on(fleet: AddressFleet, rule: str) -> None:
    """The second rule lets pings pass, as ufw does."""
    inside(fleet.server, "nft", f"table inet own {{ chain closed {{ type filter hook {rule}; }}; }}")
    try:
        wait_until(lambda: "vm2 reaches only the declared ports of the containers on vm3" in fleet.problems(), "the report")
        # Both nodes may report it, each on a line of its own.
        assert max(line.count("UDP port 2392") for line in fleet.megam("status").splitlines()) == 1
        assert "UDP port 2392" in fleet.megam("why", "shop", check=False)
        assert fleet.reached("shop.far", BY_NAME) == {"declared"}
    finally:
        inside(fleet.server, "nft", "delete table inet own")
    fleet.await_all_ports()
    wait_until(lambda: fleet.problems() == "", "the report to go")


def test_the_overlay_runs_inside_wireguard_and_between_walls(fleet: AddressFleet) -> None:
    fleet.megam("network", "private", "on")
    fleet.megam("network", "walls", "on", "--force")
    wait_until(lambda: all(node["settings"] == {"privateNetwork": "on", "walls": "on"} for node in fleet.network()["nodes"]), "the nodes")
    with fleet.capturing() as capture:
        check_all_ports(fleet)
    assert MARKER.encode() not in capture.read_bytes()
    assert not subprocess.check_output(["tcpdump", "-nr", capture, "udp port 2392"])
    assert fleet.problems() == ""

    # A neighbour takes a peer's address, and speaks beside the tunnel.
    link, own, far = overlay(fleet.server), fleet.address("shop.db.0"), fleet.address("shop.far.0")
    words = [fleet.server.address, str(link["linkinfo"]["info_data"]["id"]), far, own, link["address"]]
    inside(fleet.outsider, "nft", f"table ip forged {{ chain out {{ type filter hook output priority 0; udp dport 2392 ip saddr set {fleet.near.address}; }}; }}")
    inside(fleet.outsider, sys.executable, "-c", WRAP, *words, "forged")
    log = fleet.processes.directory / "echo.log"
    before = log.read_text().count("got marked")
    inside(fleet.near, sys.executable, "-c", WRAP, *words, "marked")
    wait_until(lambda: log.read_text().count("got marked") > before, "the peer's own datagram")
    assert "forged" not in log.read_text()


def test_a_program_that_holds_the_overlays_port_is_reported_and_gets_no_packets(fleet: AddressFleet) -> None:
    command = ["nsenter", f"--target={fleet.near.holder.pid}", "--net", sys.executable, "-c", HOLD, overlay(fleet.near)["ifname"]]
    holder = fleet.processes.start(command, "holder")
    try:
        wait_until(lambda: "no other program may use UDP port 2392" in fleet.problems(), "the report")
        log = fleet.processes.directory / "holder.log"
        before = log.read_text()
        assert not fleet.shell("shop.db.0", "ping -c 3 -W 1 far | grep 'bytes from'")
        assert log.read_text() == before
    finally:
        holder.kill()
    fleet.await_all_ports()
    wait_until(lambda: fleet.problems() == "", "the report to go")


def test_a_deleted_interface_comes_back_and_an_address_outlasts_a_restart_without_the_store(fleet: AddressFleet) -> None:
    def page() -> str:
        return fleet.shell("shop.far.0", f"timeout 5 wget -qO- db:{UNDECLARED}")

    address, (engine, container) = fleet.address("shop.db.0"), fleet.container("shop.db.0")
    fleet.agents[fleet.first.name].kill()
    fleet.agents[fleet.server.name].kill()
    fleet.agents[fleet.server.name].wait()
    assert page() == MARKER
    inside(fleet.near, "ip", "link", "delete", overlay(fleet.near)["ifname"])
    fleet.start_agent(fleet.server)
    engine.call("POST", f"/containers/{container}/kill")
    wait_until(lambda: (fleet.container("shop.db.0") or (None, container))[1] != container, "the next run")
    wait_until(lambda: page() == MARKER, "the page")
    assert fleet.address("shop.db.0") == address
