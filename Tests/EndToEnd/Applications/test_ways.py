"""A door tests the ways to its instances, and `--wait` goes by that: docs/operate/probes.md."""

import os
import sys
from collections.abc import Iterator

import pytest
from doors import Door, site_with_doors
from harness import Processes, Server
from launch_harness import Programs, component, freeze, thaw
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("probes need nothing of the store that other tests do not try")

# It listens only with LISTENS, and answers each connection with the number of those that it has accepted.
COUNTER = r"""
import itertools, os, socket, time
if not os.environ["LISTENS"]:
    time.sleep(9000)
listener = socket.create_server((os.environ["MEGAM_NODE_ADDRESS"], int(os.environ["PORT"])))
for count in itertools.count(1):
    peer = listener.accept()[0]
    try:
        peer.recv(9000)
        peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n%d" % count)
    except OSError:
        pass
    peer.close()
"""


@pytest.fixture
def door(server: Server, programs: Programs, processes: Processes) -> Iterator[Door]:
    with site_with_doors(server, programs, processes, ["n1"], agents=1, engines=1, lease=30) as doors:
        yield doors[0]


def counter(door: Door, listens: bool) -> object:
    web = component(
        "web", os.path.realpath(sys.executable), "-SEc", COUNTER, ports=["http"], routes=[{"host": "shop.test", "tls": "off"}],
        env={"LISTENS": "yes" if listens else ""}, update={"stable-for": "0s", "linger": "0s"},
        health={"command": ["true"], "interval": "200ms", "timeout": "30s"},
    )  # fmt: skip
    site = door.agent.site
    return site.write({"name": site.name("shop"), "components": [web]})


@pytest.mark.long("features")
def test_wait_fails_while_the_door_is_frozen_and_the_instance_sees_no_probe(door: Door) -> None:
    site, file = door.agent.site, counter(door, listens=True)
    site.megam("launch", file, "--wait")
    door.wait_status(200, "shop.test")
    before = int(door.get("shop.test")[1])
    for _ in range(5):
        site.megam("update", file, "--wait")
    # On a busy machine a single probe may be too slow to take its connection back.
    assert int(door.get("shop.test")[1]) - before < 4
    pids = door.haproxy_pids()
    try:
        for pid in pids:
            freeze(pid)
        assert "HAProxy on n1 does not serve" in site.megam("update", file, "--wait", "--wait-timeout=1s", expect=4).text
    finally:
        for pid in pids:
            thaw(pid)
    site.megam("update", file, "--wait")


@pytest.mark.long("applications")
@pytest.mark.open_cluster("a secure one routes to no process that does not listen")
def test_an_instance_that_does_not_listen_holds_wait_up_and_is_written_once(door: Door) -> None:
    site, file, key = door.agent.site, counter(door, listens=False), "/megam/nodes/n1"
    name = site.name("shop")
    site.megam("launch", file)
    wait_until(lambda: site.keys(key)[key].value.get("ways"), "the door's report")
    written = site.keys(key)[key].mod_revision
    said = site.megam("update", file, "--wait", "--wait-timeout=25s", expect=4).text
    assert f"the ingress node on n1 does not reach {name}.web.0" in said and "refused" in said
    assert "the ingress node on n1 does not reach" in site.megam("why", name).out
    assert site.keys(key)[key].mod_revision == written
    site.megam("update", counter(door, listens=True), "--wait")
    door.wait_status(200, "shop.test")
    wait_until(lambda: "ways" not in site.keys(key)[key].value, "the report to end")
