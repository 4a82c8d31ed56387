"""A fault of a host opens one incident, which names the node and the setting: docs/operate/probes.md."""

import contextlib
import json
import shutil
import signal
import sys
import urllib.parse
from collections.abc import Iterator
from typing import Any

import pytest
from container_harness import busybox_layer
from harness import Processes
from hosts import Host, HostsImpossible, make_hosts
from launch_harness import Programs
from network_fleet import PAGES, NetworkFleet, component, inside
from waiting import Complaint, wait_until

pytestmark = [
    pytest.mark.long("addresses"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

SERVE = f'd=/tmp/pages; {PAGES}; exec httpd -f -p 8000 -h "$d"'
# Sends each question back as its answer.
RESOLVER = """
import socket, sys
port = socket.socket(type=socket.SOCK_DGRAM)
port.bind((sys.argv[1], 53))
while True:
    port.sendto(*port.recvfrom(512))
"""
OWN_RESOLVER = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'


class Shop(NetworkFleet):
    """vm1 is the voter and the door. `shop.web` is on vm2, and `shop.db` on vm3. The fourth host is their resolver."""

    def labels(self, host: Host) -> str:
        return super().labels(host) + (",door=true" if host is self.first else "")

    def flags(self, host: Host) -> list:
        file = self.processes.directory / "resolv.conf"
        file.write_text(f"nameserver {self.outsider.address}\n")
        return ["sh", "-c", OWN_RESOLVER, file, *super().flags(host)]

    def start_client(self, name: str, *argv: object) -> None:
        super().start_client(name, *argv, "--incident-after", "2s")

    def fill(self) -> None:
        self.processes.start(["nsenter", f"--target={self.outsider.holder.pid}", "--net", sys.executable, "-c", RESOLVER, self.outsider.address], "dns")
        self.start_engines()
        for engine in self.engines.values():
            engine.call("POST", "/images/create?" + urllib.parse.urlencode({"fromSrc": "-", "repo": "localhost/busybox"}), busybox_layer())
        self.start(is_secure=True)
        web = component(SERVE, "vm2", True, networks=["back"], ports={"http": {"inside": 8000}}, routes=[{"host": "shop.test", "tls": "off"}])
        self.launch("shop", {"web": web, "db": component(SERVE, "vm3", True, networks=["back"], expose=[8000])})

    def faults(self) -> list[dict[str, Any]]:
        """The causes of the open incidents about ways, if their fault lasts."""
        incidents = json.loads(self.megam("status", "--json"))["incidents"]
        return [each["cause"] for each in incidents if each["kind"] == "way-broken" and "recoveredAt" not in each]

    def await_fault(self, node: str, words: str) -> None:
        def is_named() -> bool | Complaint:
            found = self.faults()
            return [(each.get("node"), words in json.dumps(each)) for each in found] == [(node, True)] or Complaint(found)

        wait_until(is_named, f"one incident of {node} with {words}")

    def await_calm(self) -> None:
        wait_until(lambda: not (found := self.faults()) or Complaint(found), "no fault")

    @contextlib.contextmanager
    def dropping(self, host: Host, hook: str, rule: str) -> Iterator[None]:
        inside(host, "nft", f"table inet own {{ chain closed {{ type filter hook {hook} priority 0; {rule}; }}; }}")
        try:
            yield
        finally:
            inside(host, "nft", "delete table inet own")
        self.await_calm()


@pytest.fixture(scope="module")
def shop(programs: Programs, module_processes: Processes) -> Iterator[Shop]:
    try:
        hosts = make_hosts(module_processes, 4)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    shop = Shop(hosts, programs, module_processes)
    try:
        shop.fill()
        yield shop
    finally:
        shop.end()


def test_a_rule_on_the_called_node_is_named_and_fails_wait(shop: Shop) -> None:
    with shop.dropping(shop.server, "forward", "tcp dport 8000 drop"):
        shop.await_fault("vm3", "tcp dport 8000 drop")
        wait_until(lambda: "shop.web.0 on vm2 does not reach db on vm3" in shop.megam("why", "shop"), "the finding")
        assert "runs, but was not reachable" in shop.megam("update", "shop.yaml", "--wait", "--wait-timeout=1s", check=False)
    shop.megam("update", "shop.yaml", "--wait")


@pytest.mark.parametrize(
    ("number", "hook", "rule"), [(1, "input", "tcp dport 80 drop"), (1, "output", "tcp dport 61000-65535 reject"), (2, "forward", "udp dport 53 drop")]
)
def test_a_rule_on_the_calling_node_is_named(shop: Shop, number: int, hook: str, rule: str) -> None:
    host = [shop.first, shop.near][number - 1]
    with shop.dropping(host, hook, rule):
        shop.await_fault(host.name, rule)


def test_a_port_that_only_a_default_closes_is_named(shop: Shop) -> None:
    """gulpd adds its own rule to that chain, which admits the other nodes and no visitor."""
    with shop.dropping(shop.first, "input", "policy drop; iif lo accept; ct state established,related accept"):
        wait_until(lambda: '"gulp"' in inside(shop.first, "nft", "list table inet own"), "gulp's rule")
        shop.await_fault("vm1", "policy drop")


@pytest.mark.parametrize("is_declared", [False, True])
def test_a_tunnel_on_the_door_ends_the_incident_of_its_closed_port(shop: Shop, is_declared: bool) -> None:
    with shop.dropping(shop.first, "input", "iif != lo tcp dport 80 drop"), contextlib.ExitStack() as tunnel:
        shop.await_fault("vm1", "tcp dport 80 drop")
        if is_declared:
            shop.megam("domain", "set", "--trusted-proxies", "127.0.0.1")
            tunnel.callback(shop.megam, "domain", "set", "--trusted-proxies", "none")
        else:
            program = shutil.copy("/bin/sleep", shop.processes.directory / "cloudflared")
            tunnel.callback(shop.processes.start(["nsenter", f"--target={shop.first.holder.pid}", "--net", program, "600"], "tunnel").kill)
        shop.await_calm()
        assert "so visitors need the tunnel on vm1" in shop.megam("doctor", check=False)


def test_doctor_starts_a_container_on_each_node_and_names_the_rule_before_a_door(shop: Shop) -> None:
    def findings(topic: str, result: str) -> list[dict[str, Any]]:
        checkup = json.JSONDecoder().raw_decode(shop.megam("doctor", "--json", check=False))[0]
        return [each for each in checkup["findings"] if (each["topic"], each["result"]) == (topic, result)]

    wait_until(lambda: {each["node"] for each in findings("container", "ok")} >= {"vm2", "vm3"}, "the test containers")
    for engine in shop.engines.values():
        assert b"megam-doctor" not in engine.call("GET", "/containers/json?all=1") + engine.call("GET", "/images/json")
    with shop.dropping(shop.first, "input", "tcp dport 443 drop"):
        # If the door has had callers, its way counts as working, and the verdict on its port names the rule.
        failed = findings("way", "failed") + findings("firewall", "failed")
        assert any("tcp dport 443 drop" in each["text"] and each["node"] == "vm1" for each in failed), findings("firewall", "warning")


def test_a_frozen_container_engine_is_named(shop: Shop) -> None:
    engine = shop.engines["vm3"].services[0]
    engine.send_signal(signal.SIGSTOP)
    try:
        shop.await_fault("vm3", "the container engine on vm3")
    finally:
        engine.send_signal(signal.SIGCONT)
    shop.await_calm()
