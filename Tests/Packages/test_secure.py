"""The packages on a machine of a secure cluster, where no program has a setting."""

import json
import subprocess

import pytest
from hosts import Host, wait_until
from steps import DEFAULTS, launch_keeper, new_url

READERS = {"admin": None, "engine": "gulp", "gateway": "megam-gateway", "analytics": "megam-analytics"}


def readable_by(host: Host, user: str, data: str) -> set[str]:
    return {name for name in READERS if host.succeeds("runuser", "-u", user, "--", "head", "-c0", f"{data}/credentials/{name}.pem")}


def wait_for_services(host: Host) -> None:
    fetch = [*host.network.enter, "curl", "--silent", "--fail", "--noproxy", "*", "http://127.0.0.1:9000/v2/health"]

    def are_well() -> bool:
        parts = json.loads(subprocess.run(fetch, capture_output=True).stdout or "{}").get("parts", {})
        return {part["state"] for part in parts.values()} == {"ok"}

    host.run("systemctl", "restart", "megamd", "megam-gateway", "megam-analytics")
    wait_until(are_well, "the gateway does not reach the store and the analytics")
    wait_until(lambda: host.run("gulpctl", "get", "--prefix", "/megam/engine/leader/", check=False).stdout, "no engine leads")


@pytest.mark.long
@pytest.mark.parametrize("data", ["/var/lib/gulpd", "/srv/gulpd"])
def test_each_program_reads_only_its_own_credentials_under_both_units(host: Host, data: str) -> None:
    host.write(DEFAULTS, f"GULPD_DATA_DIR={data}\n")
    new_url(host, 1)
    url = host.run("gulpctl", f"--endpoints={host.address}:2479", "discovery", "new", "--secure", "--size=1").stdout.strip()
    host.run("gulp-join", url)
    wait_until(lambda: host.succeeds("gulpctl", "put", "greeting", "hello"), "root is not the administrator")
    wait_for_services(host)
    host.run("megam", "organisations", "grant", "default", "user:nobody")
    launch_keeper(host)
    for user in ("gulp", "megam-gateway", "megam-analytics", "nobody"):
        assert readable_by(host, user, data) == {name for name, reader in READERS.items() if reader == user}
    assert "use sudo" in host.run("runuser", "-u", "nobody", "--", "gulpctl", "get", "greeting", check=False).stderr
    assert not host.succeeds("runuser", "-u", "nobody", "--", "touch", f"{data}/credentials/planted")

    host.run("gulp-join", "--no-agent")
    wait_until(lambda: host.is_active("gulpd-member"), "the member does not start")
    wait_for_services(host)
    for user in ("megam-gateway", "megam-analytics", "nobody"):
        assert readable_by(host, user, data) == {name for name, reader in READERS.items() if reader == user}

    host.run("gulp-join", "--agent")
    wait_until(lambda: host.is_active("gulpd"), "the agent does not start")
    wait_until(lambda: readable_by(host, "gulp", data) == {"engine"}, "the engine's user keeps the other keys")
    assert not host.succeeds("runuser", "-u", "gulp", "--", "ls", f"{data}/trust")
