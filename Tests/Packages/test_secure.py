"""The packages on a machine of a secure cluster, where no program has a setting."""

import json
import subprocess
from pathlib import Path

import pytest
from hosts import Host, Network
from steps import DEFAULTS, found_cluster, launch_keeper, new_url
from waiting import wait_until

READERS = {"admin": None, "engine": "gulp", "gateway": "megam-gateway", "analytics": "megam-analytics"}


def readable_by(host: Host, user: str, data: str) -> set[str]:
    return {name for name in READERS if host.succeeds("runuser", "-u", user, "--", "head", "-c0", f"{data}/credentials/{name}.pem")}


def are_services_well(host: Host) -> bool:
    fetch = [*host.network.enter, "curl", "--silent", "--fail", "--noproxy", "*", "http://127.0.0.1:9000/v2/health"]
    parts = json.loads(subprocess.run(fetch, capture_output=True).stdout or "{}").get("parts", {})
    return {part["state"] for part in parts.values()} == {"ok"}


def wait_for_services(host: Host) -> None:
    host.run("systemctl", "restart", "megamd", "megam-gateway", "megam-analytics")
    wait_until(lambda: are_services_well(host), "the gateway to reach the store and the analytics")
    wait_until(lambda: host.run("gulpctl", "get", "--prefix", "/megam/engine/leader/", check=False).stdout, "an engine to lead")


@pytest.mark.long("packages")
@pytest.mark.parametrize("data", ["/var/lib/gulpd", "/srv/gulpd"])
def test_each_program_reads_only_its_own_credentials_under_both_units(host: Host, data: str) -> None:
    host.write(DEFAULTS, f"GULPD_DATA_DIR={data}\n")
    new_url(host, 1)
    url = host.run("gulpctl", f"--endpoints={host.address}:2479", "discovery", "new", "--secure", "--size=1").stdout.strip()
    host.run("gulp-join", url)
    wait_until(lambda: host.succeeds("gulpctl", "put", "greeting", "hello"), "root to be the administrator")
    wait_for_services(host)
    host.run("megam", "organisations", "grant", "default", "user:nobody")
    launch_keeper(host)
    for user in ("gulp", "megam-gateway", "megam-analytics", "nobody"):
        assert readable_by(host, user, data) == {name for name, reader in READERS.items() if reader == user}
    assert "use sudo" in host.run("runuser", "-u", "nobody", "--", "gulpctl", "get", "greeting", check=False).stderr
    assert not host.succeeds("runuser", "-u", "nobody", "--", "touch", f"{data}/credentials/planted")

    host.run("gulp-join", "--no-agent")
    wait_until(lambda: host.is_active("gulpd-member"), "the member to start")
    wait_for_services(host)
    for user in ("megam-gateway", "megam-analytics", "nobody"):
        assert readable_by(host, user, data) == {name for name, reader in READERS.items() if reader == user}

    host.run("gulp-join", "--agent")
    wait_until(lambda: host.is_active("gulpd"), "the agent to start")
    wait_until(lambda: readable_by(host, "gulp", data) == {"engine"}, "the engine's user to lose the other keys")
    assert not host.succeeds("runuser", "-u", "gulp", "--", "ls", f"{data}/trust")


@pytest.mark.long("packages")
def test_an_open_cluster_becomes_secure_under_its_units_and_stays_so_after_a_boot(network: Network, layers: list[Path]) -> None:
    first, *others = hosts = network.boot(3, layers)
    found_cluster(*hosts)
    first.run("systemctl", "enable", "megam-gateway", "megam-analytics")
    launch_keeper(first)
    wait_for_services(first)
    first.run("megam", "organisations", "grant", "default", "user:nobody")
    units = [(host, "gulpd") for host in hosts] + [(first, unit) for unit in ("megamd", "megam-gateway", "megam-analytics")]
    pids = [host.unit(unit, "MainPID") for host, unit in units]

    def assert_secure() -> None:
        for host in hosts:
            host.wait_for_store()
            assert not host.succeeds("env", "GULP_CREDENTIALS=none", "gulpctl", "--command-timeout=2s", "get", "any")
        wait_until(lambda: are_services_well(first), "the gateway to reach the store and the analytics")
        wait_until(lambda: first.run("megam", "nodes", check=False).stdout.count(" up ") == 3, "all nodes to be up")
        first.run("megam", "stop", "keeper", "--wait")
        first.run("megam", "start", "keeper", "--wait")

    assert "vm3: voter" in first.run("gulpctl", "secure", "--yes").stdout
    assert_secure()
    # Each program has started again in its own process, without systemd's help.
    assert [host.unit(unit, "MainPID") for host, unit in units] == pids
    for host in (first, others[0]):
        host.reboot()
    assert_secure()
