"""One server with ufw becomes a cluster by SSH, and serves an application with a database: docs/operate/servers.md.

Every change calls for it, so it is kept short: the server has its tools already, and the application needs no build and no certificate.
"""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
import row_shop
from container_harness import busybox_layer
from debian_mirror import prepare_ufw
from laptop import PATIENCE, Laptop
from servers import UFW_ON, Rack
from waiting import Complaint, wait_until

pytestmark = pytest.mark.long("journey")


@pytest.fixture(scope="session")
def ufw_packages() -> Path:
    return prepare_ufw()


def test_a_visitor_gets_a_row_from_a_server_with_ufw(ufw_packages: Path, laptop: Laptop) -> None:
    [server] = Rack(laptop).rent("one", image="debian-13")
    for package in ufw_packages.glob("*.deb"):
        shutil.copy(package, server.path("/root"))
    server.path("/root/busybox.tar").write_bytes(busybox_layer())
    server.run("sh", "-ec", f"dpkg --install /root/*.deb; podman import /root/busybox.tar {row_shop.IMAGE}; {UFW_ON}")

    made = laptop.json("clusters", "create", "shop", "--ssh", "root@one", "--packages", str(laptop.packages))
    assert isinstance(made, dict) and made["isLoggedIn"]
    file = laptop.folder / "shop.json"
    file.write_text(json.dumps({"name": "shop", "names": True, "components": row_shop.components()}))
    laptop.megam("launch", str(file), "--wait", "--wait-timeout", f"{PATIENCE // 2}s")

    def is_served() -> bool | Complaint:
        page = subprocess.run(row_shop.visit(made["addresses"][0]), capture_output=True, text=True).stdout
        return page == row_shop.PAGE or Complaint(page)

    wait_until(is_served, "the page with the database's row")
    # The page proves nothing if gulp has switched the firewall off.
    assert {"-P INPUT DROP", "-P FORWARD DROP"} <= set(server.run("iptables", "--list-rules").stdout.splitlines())
    assert json.loads(laptop.megam("status", "--json").stdout)["incidents"] == []
