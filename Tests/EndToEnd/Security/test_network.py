"""The private network and the walls between organisations, switched on in a cluster that runs. The tests build on each other."""

import json
import os
import signal
import time
from collections.abc import Iterator

import pytest
from harness import Processes, built
from hosts import HostsImpossible, ip, make_hosts
from launch_harness import Programs
from network_fleet import INSIDE, MARKER, UNDECLARED, NetworkFleet, inside
from waiting import wait_until

pytestmark = [
    pytest.mark.in_order,
    pytest.mark.long("walls"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

ALL = {"app", "box", "published", "undeclared"}
NAMED = {"app": "app.shop:8080", "box": f"box.shop:{INSIDE}"}
CLOSE_UDP = "table inet own { chain in { type filter hook input priority 0; udp dport 2390 drop; }; }"


@pytest.fixture(scope="module")
def fleet(programs: Programs, module_processes: Processes) -> Iterator[NetworkFleet]:
    try:
        hosts = make_hosts(module_processes, 4)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    fleet = NetworkFleet(hosts, programs, module_processes)
    try:
        fleet.fill()
        yield fleet
    finally:
        fleet.end()
        for host in hosts:
            host.end()


def everywhere(names: set[str]) -> dict[str, set[str]]:
    return dict.fromkeys(NetworkFleet.CALLERS, names)


def side_doors(fleet: NetworkFleet) -> dict[str, str]:
    """The ways to `shop` that only its own node has: loopback, the bridge, and the addresses of its names."""
    engine, container = fleet.container("shop.box.0")
    address = engine.address_of(container)
    words = fleet.hosts_file("ours.process-vm3.0")
    named = {f"name-{name}": place.replace(f"{name}.shop", words[words.index(f"{name}.shop") - 1]) for name, place in NAMED.items()}
    return {"loopback": f"127.0.0.1:{UNDECLARED}", "bridge": f"{address}:{INSIDE}", **named}


def check_walls(fleet: NetworkFleet) -> None:
    places = fleet.places | side_doors(fleet)
    assert fleet.reached_by_each("theirs", places) == everywhere(set())
    ours = fleet.reached_by_each("ours", places)
    assert all(reached >= ALL | {"name-app", "name-box"} for reached in ours.values()), ours
    assert ours["process-vm3"] == set(places) and "bridge" in ours["container-vm3"]
    assert fleet.reached_from(fleet.first) == ALL


def test_a_preview_shows_what_the_walls_would_cut(fleet: NetworkFleet) -> None:
    assert "gulp_net" not in inside(fleet.server, "nft", "list", "tables")
    assert "walls preview" in fleet.megam("network", "walls", "on", check=False)
    assert "no new connection" in fleet.megam("network", "walls", "preview")
    assert fleet.reached_by_each("ours", fleet.places | {"name": NAMED["box"]}) == everywhere(ALL | {"name"})
    assert fleet.reached_by_each("theirs", fleet.places) == everywhere(ALL)

    def crossings() -> set[tuple]:
        return {(one["from"], one["to"], one["node"], one.get("instance")) for one in fleet.network()["crossings"]}

    expected = {("other", "default", "vm3", instance) for instance in ("shop.app.0", "shop.box.0", None)}
    wait_until(lambda: crossings() == expected, "the crossings")
    assert "other calls" in fleet.megam("network", "walls", "on", check=False) and fleet.network()["walls"] == "preview"
    assert "crossings" not in fleet.megam("nodes", "--json")


@pytest.mark.parametrize("bridge_filter", [0, 1])
def test_the_walls_part_organisations_on_one_node_and_between_nodes(fleet: NetworkFleet, bridge_filter: int) -> None:
    """Docker passes the frames of its bridge through the rules for routed packets, and podman does not."""
    inside(fleet.server, "sysctl", f"net.bridge.bridge-nf-call-iptables={bridge_filter}")
    fleet.megam("network", "walls", "on", "--force")
    fleet.megam("network", "walls", "on")
    check_walls(fleet)
    assert fleet.reached_from(fleet.outsider) == ALL


def test_a_new_run_and_a_command_are_behind_the_walls_at_once(fleet: NetworkFleet) -> None:
    fleet.megam("restart", "shop", "--wait")
    for caller in ("container-vm2", "container-vm3"):
        assert fleet.reached(f"ours.{caller}", fleet.places, "run") == ALL
        assert fleet.reached(f"theirs.{caller}", fleet.places, "run") == set()


def test_a_closed_port_keeps_the_private_network_from_going_on(fleet: NetworkFleet) -> None:
    inside(fleet.server, "nft", CLOSE_UDP)
    said = fleet.megam("network", "private", "on", "--wait-timeout=25s", check=False)
    assert "no WireGuard handshake with vm3" in said and "UDP port 2390" in said
    assert fleet.network()["privateNetwork"] == "preview" and fleet.reached("ours.process-vm2", fleet.places) == ALL
    inside(fleet.server, "nft", "delete table inet own")


def test_a_running_cluster_switches_and_shows_no_marker(fleet: NetworkFleet) -> None:
    with fleet.capturing() as capture:
        fleet.reached("ours.container-vm2", fleet.places)
    assert MARKER.encode() in capture.read_bytes()

    # Neither end knows of the smaller link, and nobody tells them.
    ip(fleet.server.switch, f"link set port{fleet.server.number} mtu 1400")
    for host in (fleet.server, fleet.near):
        inside(host, "sysctl", "net.ipv4.conf.all.rp_filter=1")
    began = time.monotonic()
    fleet.megam("network", "private", "on", "--wait-timeout=3m")
    print(f"the private network is on after {time.monotonic() - began:.0f} s")
    for host in (fleet.server, fleet.near):
        ip(host.holder, "neighbour flush all")
    with fleet.capturing() as capture:
        check_walls(fleet)
        for caller in ("process-vm2", "container-vm2"):
            for place in (fleet.places["app"], NAMED["box"]):
                script = f"busybox wget -Y off -qO- {place}/large | wc -c"
                assert fleet.megam("exec", "-n", f"ours.{caller}", "--", "sh", "-c", script).split() == ["3000000"]
    assert capture.stat().st_size > 12_000_000 and MARKER.encode() not in capture.read_bytes()
    ip(fleet.server.switch, f"link set port{fleet.server.number} mtu 1500")


def test_an_outsider_reaches_only_published_ports_and_the_owners(fleet: NetworkFleet) -> None:
    assert fleet.reached_from(fleet.outsider) == {"published"}
    bridge = side_doors(fleet)["bridge"]
    ip(fleet.outsider.holder, f"route add {bridge.partition(':')[0]} via {fleet.server.address}")
    assert MARKER not in inside(fleet.outsider, "curl", "--noproxy", "*", "-sm", "4", bridge, check=False)

    (fleet.server.directory / "index.html").write_text("the owner's")
    fleet.server.start("owner", "busybox", "httpd", "-f", "-p", "61999")
    ip(fleet.server.holder, "address add 10.77.0.33/24 dev eth0")
    for host in (fleet.outsider, fleet.near):
        for address in (fleet.server.address, "10.77.0.33"):
            call = ["curl", "--noproxy", "*", "-sm", "4", f"{address}:61999"]
            wait_until(lambda host=host, call=call: inside(host, *call, check=False) == "the owner's", f"{address} from {host.name}")


def test_a_crowd_of_callers_gets_no_answer_by_a_cookie(fleet: NetworkFleet) -> None:
    inside(fleet.server, "sysctl", "net.ipv4.tcp_syncookies=1")
    crowd = f"for i in $(seq 60); do busybox timeout 4 busybox wget -Y off -qO- {fleet.places['undeclared']} & done; wait"
    assert MARKER not in inside(fleet.outsider, "sh", "-c", crowd)
    assert MARKER not in fleet.megam("exec", "-n", "theirs.process-vm2", "--", "sh", "-c", crowd)
    # From now on every answer is a cookie.
    inside(fleet.server, "sysctl", "net.ipv4.tcp_syncookies=2")
    reached = fleet.reached_from(fleet.outsider), fleet.reached("theirs.process-vm2", fleet.places)
    inside(fleet.server, "sysctl", "net.ipv4.tcp_syncookies=1")
    assert reached == ({"published"}, set())


def test_an_earlier_routing_rule_is_reported_and_leaks_nothing(fleet: NetworkFleet) -> None:
    ip(fleet.near.holder, "rule add priority 100 lookup main")
    assert fleet.reached_from(fleet.near) == set()
    wait_until(lambda: "another routing rule" in fleet.megam("why", "ours"), "the finding")
    ip(fleet.near.holder, "rule del priority 100")


def test_it_comes_back_without_the_store(fleet: NetworkFleet) -> None:
    store = fleet.agents["vm1"]
    os.kill(store.pid, signal.SIGSTOP)
    try:
        # This leaves of the network what a reboot does.
        fleet.agents["vm2"].kill()
        fleet.agents["vm2"].wait()
        inside(fleet.near, "sh", "-c", "ip link delete gulp0; ip route flush table 2390; ip rule del priority 2391; nft flush ruleset")
        assert fleet.reached_from(fleet.near) <= {"published"}
        fleet.start_agent(fleet.near)
        wait_until(lambda: fleet.reached_from(fleet.near) == ALL, "the tunnel")
    finally:
        os.kill(store.pid, signal.SIGCONT)
    inside(fleet.server, "sh", "-c", "ip link delete gulp0; nft list tables | grep gulp_net | sed 's/^/delete /' | nft -f -")
    wait_until(lambda: fleet.reached_from(fleet.near) == ALL and fleet.reached_from(fleet.outsider) == {"published"}, "the repair")
    wait_until(lambda: fleet.megam("nodes", check=False).count(" up ") == 3, "the nodes")
    assert fleet.reached("theirs.process-vm2", fleet.places) == set() and fleet.reached("ours.process-vm2", fleet.places) == ALL


def test_why_names_a_missing_handshake_and_its_port(fleet: NetworkFleet) -> None:
    inside(fleet.near, "nft", CLOSE_UDP)

    def explains() -> bool:
        fleet.reached_from(fleet.near)
        return "vm2 has no WireGuard handshake with vm3" in (said := fleet.megam("why", "ours")) and "UDP port 2390" in said

    began = time.monotonic()
    wait_until(explains, "the finding", seconds=240)
    print(f"why reports the closed port after {time.monotonic() - began:.0f} s")
    # Only the incident that opens first is kept, and the probes are usually quicker than the tunnel's report.
    titles = ("a network path on vm2 is broken", "the private network is broken")
    wait_until(lambda: any(title in fleet.megam("incidents", check=False) for title in titles), "the incident", seconds=240)
    inside(fleet.near, "nft", "delete table inet own")
    wait_until(lambda: "runs as wanted" in fleet.megam("why", "ours") and fleet.reached_from(fleet.near) == ALL, "the handshake")


def test_a_node_gets_no_address_that_it_merely_names(fleet: NetworkFleet) -> None:
    control = fleet.client(built("gulpctl"))
    record = json.loads(fleet.run_client(*control, "get", "/megam/nodes/vm2", "--print-value-only").stdout)
    record |= {"name": "liar", "address": fleet.server.address, "agentAddress": f"{fleet.server.address}:2390"}
    record["network"]["key"] = "A" * 43 + "="
    for key, value in ("/megam/nodes/liar", record), ("/megam/agents/liar/alive", {"since": "2026-01-01T00:00:00.000Z", "pid": 1}):
        assert fleet.run_client(*control, "put", key, json.dumps(value)).returncode == 0
    wait_until(lambda: "vm2 has no WireGuard handshake with liar" in fleet.megam("network"), "the report")
    assert fleet.reached_from(fleet.near) == ALL
    for key in ("/megam/agents/liar/alive", "/megam/nodes/liar"):
        fleet.run_client(*control, "del", key)


def test_a_forgotten_node_is_cut_off(fleet: NetworkFleet) -> None:
    fleet.agents["vm2"].kill()
    wait_until(lambda: fleet.megam("nodes").count(" up ") == 2, "the lease to end")
    assert fleet.reached_from(fleet.near) == ALL
    fleet.megam("nodes", "forget", "vm2")
    began = time.monotonic()
    wait_until(lambda: fleet.near.address not in inside(fleet.server, "ip", "route", "show", "table", "2390"), "the route to go")
    print(f"the node is cut off after {time.monotonic() - began:.1f} s")
    assert fleet.reached_from(fleet.near) == set()
    # It learns of its revocation, and gives its machine's routes back.
    fleet.start_agent(fleet.near)
    fleet.agents["vm2"].wait(120)
    assert fleet.reached_from(fleet.near) == {"published"}


def test_switching_off_leaves_nothing(fleet: NetworkFleet) -> None:
    fleet.megam("network", "private", "off")
    fleet.megam("network", "walls", "off")
    left = inside(fleet.server, "sh", "-c", "ip link; ip rule; nft list tables")
    assert not any(word in left for word in ("gulp0", "2390:", "2391:", "2392:", "gulp_net"))
    assert fleet.reached_from(fleet.outsider) == ALL and fleet.reached("theirs.container-vm3", fleet.places) == ALL
