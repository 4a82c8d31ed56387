"""Names and routes follow a primary, and end the connections to a former one: docs/reference/primaries.md."""

import json
import socket
import sys
from pathlib import Path

import pytest
from doors import echo, site_with_doors
from harness import Processes, Server, free_ports
from launch_harness import Programs
from names_fleet import Fleet
from test_names import CLIENT, DB, IDLE, fleet, on  # noqa: F401
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it runs no other store")

UPGRADE = b"GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n\r\n"


def primary(choice: Path) -> dict:
    """The file has the index of the primary."""
    return {"command": ["sh", "-c", f'test "$(cat {choice})" = "$MEGAM_INDEX"'], "interval": "200ms", "threshold": 1}


@pytest.mark.long("features")
def test_a_route_leads_to_the_primary_through_a_failover_and_an_update(server: Server, programs: Programs, processes: Processes) -> None:
    choice, (port,) = processes.directory / "choice", free_ports(1)
    choice.write_text("0")
    choice.chmod(0o666)
    rule = primary(choice) | {"hand-over": ["sh", "-c", f"echo $((1 - MEGAM_INDEX)) >{choice}"]}
    with site_with_doors(server, programs, processes, ["n1"], agents=1, engines=1, lease=30) as (door,):
        site = door.agent.site
        name = site.launch("shop", echo("db", [{"tcp": port}], count=2, primary=rule))

        def primaries() -> list[str]:
            return [each["instance"][-1] for each in site.megam("show", name, "--json").json["instances"] if each.get("isPrimary")]

        def connect() -> socket.socket | None:
            try:
                connection = socket.create_connection(("127.0.0.1", port), 60)
                connection.sendall(UPGRADE)
                return connection if b" 101 " in connection.recv(1000) else None
            except OSError:
                return None

        assert primaries() == ["0"]
        with wait_until(connect, "the route") as connection:
            choice.write_text("1")
            try:
                assert connection.recv(1) == b""
            except ConnectionResetError:
                pass
        wait_until(connect, "the route to the new primary").close()
        wait_until(lambda: primaries() == ["1"], "one primary")
        assert site.megam("exec", f"{name}.db", "--", "sh", "-c", "echo $MEGAM_INDEX $MEGAM_COUNT").out == "1 2\n"

        site.megam("update", site.write({"name": name, "components": [echo("db", [{"tcp": port}], "2", count=2, primary=rule)]}), "--wait")
        causes = [each["cause"] for each in json.loads(site.megam("events", name, "--json").out)]
        assert primaries() == ["0"] and [each["instance"] for each in causes if each["kind"] == "hands-over"] == [f"{name}.db.1"]


@pytest.mark.long("applications")
@pytest.mark.needs_root("names need the packet filter")
def test_a_connection_by_name_ends_when_its_instance_is_no_longer_the_primary(fleet: Fleet, processes: Processes) -> None:  # noqa: F811
    choice = processes.directory / "choice"
    choice.write_text("0")
    fleet.start()
    fleet.launch("shop", {"db": DB | on("vm3") | {"count": 2, "primary": primary(choice)}, "web": IDLE | on("vm2")})

    def leads(index: int) -> bool:
        return [fleet.ask("shop.web.0", name) for name in ("db", "db-replicas")] == [f"shop.db.{index} vm3", f"shop.db.{1 - index} vm3"]

    wait_until(lambda: leads(0), "both names")
    processes.start([*fleet.enter("shop.web.0"), sys.executable, "-c", CLIENT, "SOCK_STREAM", "5432"], "client")
    log = processes.directory / "client.log"
    wait_until(lambda: "shop.db.0" in log.read_text(), "an open connection")
    choice.write_text("1")
    wait_until(lambda: leads(1), "the names to follow")
    wait_until(lambda: "[Errno" in log.read_text(), "the connection to end")
