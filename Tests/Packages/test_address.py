"""A created cluster's one address and its firewall, in the cloud `local`."""

import json
import re
import time

import pytest
from laptop import PATIENCE, Laptop
from local_cloud import LocalMachine
from site_assembly import SITE, create, send, wait_for_site
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("address")


def holder(laptop: Laptop, visitor: Visitor) -> LocalMachine:
    return next(machine for machine in laptop.cloud.machines().values() if laptop.cloud.public_address(machine) == visitor.address)


def hand_leadership_to(leader: LocalMachine, machines: list[LocalMachine]) -> None:
    """Lets one machine lead both the store and the engines."""
    wait_until(lambda: all(machine.is_active("megamd") for machine in machines), "an engine on each machine", seconds=PATIENCE)
    # The engine that has waited longest is the next leader.
    for action in ("stop", "start"):
        for machine in machines:
            if machine.name != leader.name:
                machine.run("systemctl", action, "megamd")
    member = re.search(rf"(?m)^(\w+), started, {leader.name},", leader.run("gulpctl", "member", "list").stdout)[1]
    wait_until(lambda: any(machine.succeeds("gulpctl", "move-leader", member) for machine in machines), "the store to change its leader")


def kill_the_door_that_leads(laptop: Laptop, visitor: Visitor) -> None:
    """Returns when another machine serves at the address."""
    door, machines = holder(laptop, visitor), list(laptop.cloud.machines().values())
    hand_leadership_to(door, machines)
    began = time.monotonic()
    door.kill()
    wait_until(lambda: not visitor.ask(SITE, seconds=1).startswith("200 "), "the dead door to fall silent")
    wait_for_site(visitor)
    print(f"the address serves {time.monotonic() - began:.0f} s after the death of a door that leads")
    assert holder(laptop, visitor).name != door.name


def log_in_while_the_gateway_starts(laptop: Laptop, voter: LocalMachine) -> None:
    """A new voter answers SSH before its gateway has made its database."""
    database = "/var/lib/megam-gateway/gateway.db"
    voter.run("sh", "-ec", f"systemctl stop megam-gateway; mv {database} {database}.aside")
    voter.run("systemd-run", "sh", "-ec", f"sleep 15; mv {database}.aside {database}; systemctl start megam-gateway")
    login = laptop.megam("clusters", "login", "shop", "-o", "json")
    assert json.loads(login.stdout)["isLoggedIn"] and f"waiting for the gateway on {voter.name}" in login.stderr


def test_the_firewall_follows_the_routes_and_the_address_survives_a_stop(laptop: Laptop) -> None:
    # The laptop calls from the public network's first address.
    laptop.set_cloud({"allow-from": "198.18.0.1"})
    visitor = create(laptop, 1)
    assert [visitor.probe(port) for port in (80, 22, 2379, 9000, 5000)] == ["open"] + ["dropped"] * 4
    for page in (visitor.address, "megam.example.test"):
        assert visitor.ask(page, "/v2/health").startswith("403 ")

    send(laptop, "update", "[auto, {tcp: 5000}]")
    wait_until(lambda: visitor.probe(5000) == "open", "the route's port to open", seconds=PATIENCE)
    with visitor.connect(5000, 60) as connection:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        assert connection.recv(100).startswith(b"HTTP/1.0 200")
    send(laptop, "update", "[auto]")
    wait_until(lambda: visitor.probe(5000) == "dropped", "the route's port to close", seconds=PATIENCE)

    door = holder(laptop, visitor)
    laptop.cloud.switch("stop", door)
    laptop.cloud.switch("start", door)
    wait_for_site(visitor)
    wait_until(lambda: "site" in laptop.megam("list", code=None).stdout, "the saved login to work", seconds=PATIENCE)
    assert laptop.megam("clusters", "ssh", "shop", "--", "hostname").stdout == f"{door.name}\n"
    log_in_while_the_gateway_starts(laptop, laptop.cloud.machines()[door.name])


def test_the_cluster_and_its_address_outlast_each_of_its_first_machines(laptop: Laptop, capsys: pytest.CaptureFixture) -> None:
    visitor = create(laptop, 3)
    key = laptop.megam("keys", "add", "ci").stdout.strip()
    door = holder(laptop, visitor).name
    for name in sorted(laptop.wait_for_machines(3, 0), key=lambda name: name != door):
        began = time.monotonic()
        if name == door:
            with capsys.disabled():
                kill_the_door_that_leads(laptop, visitor)
        else:
            laptop.cloud.machines()[name].kill()
        wait_until(lambda: "site" in laptop.megam("list", "--timeout=2s", code=None).stdout, "the saved login to work", seconds=PATIENCE)
        wait_until(lambda name=name: laptop.megam("keys", "add", f"after-{name}", code=None).returncode == 0, "a change of the accounts", seconds=PATIENCE)
        with capsys.disabled():
            print(f"\nmegam reads and writes {time.monotonic() - began:.0f} s after the death of {name}")
        assert laptop.megam("clusters", "ssh", "shop", "--", "hostname").stdout.strip() in laptop.cloud.machines().keys() - {name}
        names = laptop.wait_for_machines(3, 0, without=name)
        machines = [laptop.cloud.machines()[each] for each in names]
        wait_until(lambda machines=machines: all(each.succeeds("gulpctl", "endpoint", "health") for each in machines), "all voters to be ready", seconds=PATIENCE)
        wait_until(lambda machines=machines: machines[0].run("gulpctl", "member", "list").stdout.count(", false") == 3, "all votes", seconds=PATIENCE)

    wait_for_site(visitor)
    assert laptop.megam("keys").stdout.count("after-") >= 3
    laptop.environment["MEGAM_KEY"] = key
    assert "site" in laptop.megam("list").stdout
    del laptop.environment["MEGAM_KEY"]
    wait_until(lambda: laptop.megam("search", code=None).returncode == 0, "the analytics to come back", seconds=PATIENCE)
    made = laptop.json("clusters", "login", "shop")
    assert made["url"] == f"https://{visitor.address}" and made["isLoggedIn"]
    laptop.megam("clusters", "destroy", "shop", "--yes")
    laptop.assert_nothing_left()
