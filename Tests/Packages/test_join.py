"""gulp-join from the package, on hosts that have nothing but Debian."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Network, wait_until

JOINED = "/etc/default/gulpd-join"


@pytest.fixture
def hosts(folder: Path, layers: list[Path]) -> Iterator[list[Host]]:
    network = Network()
    hosts = [Host(number, folder, layers, network) for number in range(10, 14)]
    yield hosts
    for host in hosts:
        host.end()
    network.end()


def refusal(host: Host, *arguments: str) -> str:
    """Returns the error of a gulp-join that fails and changes nothing."""
    before = host.run("cat", JOINED, check=False).stdout, host.processes("gulpd")
    result = host.run("gulp-join", *arguments, check=False)
    assert result.returncode == 1
    assert (host.run("cat", JOINED, check=False).stdout, host.processes("gulpd")) == before
    return result.stderr


def test_hosts_join_by_one_url_and_again_is_harmless(hosts: list[Host]) -> None:
    service, a, b, c = hosts
    service.write("/etc/default/gulpd", f"GULPD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379\nGULPD_ADVERTISE_CLIENT_URLS=http://{service.address}:2379\n")
    service.run("systemctl", "start", "gulpd-member.service")
    wait_until(lambda: service.is_active("gulpd-member.service"), "the service is not ready")
    url, other = (service.run("gulpctl", "discovery", "new").stdout.strip() for _ in range(2))

    assert "unknown discovery token" in refusal(a, url[:-32] + "0" * 32)
    a.write("/etc/default/gulpd", f"GULPD_INITIAL_CLUSTER=a=http://{a.address}:2380\n")
    assert "GULPD_INITIAL_CLUSTER" in refusal(a, url)
    a.write("/etc/default/gulpd", "GULPD_DATA_DIR=/srv\n")
    a.write("/srv/cluster.json", "{}")
    assert "has joined with another" in refusal(a, url), "a proxy has only this file"
    a.write("/etc/default/gulpd", "")

    service.run("systemctl", "stop", "gulpd-member.service")
    assert "will keep trying" in a.run("gulp-join", url, "--name", "first", "--zone", "west").stderr
    service.run("systemctl", "start", "gulpd-member.service")
    b.run("gulp-join", url)
    c.run("gulp-join", url, "--no-agent", "--address", "eth0")
    for host, unit in ((a, "gulpd.service"), (b, "gulpd.service"), (c, "gulpd-member.service")):
        wait_until(lambda: host.is_active(unit), f"{host.address} is not ready")
        host.run("systemctl", "is-enabled", unit)
        running = host.processes("gulpd")
        host.run("gulp-join", url)
        assert host.processes("gulpd") == running
    assert {line.split(", ")[2] for line in b.run("gulpctl", "member", "list").stdout.splitlines()} == {"first", "vm12", "vm13"}
    wait_until(lambda: "west" in b.run("megam", "nodes").stdout, "the zone is not shown")

    assert "has joined with another" in refusal(a, other)
    assert "has joined with another" in refusal(a, url, "--name", "second")
    a.run("gulp-join", url, "--zone", "east")
    wait_until(lambda: "east" in b.run("megam", "nodes").stdout, "the new zone is not shown")
    c.run("dpkg", "--purge", "gulp")
    c.run("test", "!", "-e", JOINED)
