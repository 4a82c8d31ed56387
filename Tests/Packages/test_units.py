"""The units under systemd."""

import subprocess
from pathlib import Path

import pytest
from conftest import Packages
from hosts import Host
from steps import DEFAULTS, JOINED, found_cluster, keeper_starts, launch_keeper, wait_for_keeper
from waiting import wait_until


def test_neither_a_start_nor_a_boot_waits_for_a_quorum(host: Host) -> None:
    host.write(DEFAULTS, "GULPD_NAME=a\nGULPD_INITIAL_CLUSTER=a=http://localhost:2380,b=http://10.78.0.2:2380,c=http://10.78.0.3:2380\n")
    host.run("timeout", "60", "systemctl", "enable", "--now", "gulpd")
    assert "waiting" in host.unit("gulpd", "StatusText")
    host.reboot()
    assert host.is_active("gulpd") and host.unit("gulpd", "NRestarts") == "0"


@pytest.mark.parametrize("package, unit", [("gulpd", "gulpd"), ("megam", "megamd"), ("megam-gateway", "megam-gateway")])
def test_an_upgrade_restarts_a_unit_that_is_still_starting(host: Host, packages: Packages, package: str, unit: str) -> None:
    hang_once = "ExecStartPost=+sh -c 'test -e /run/once || { touch /run/once; sleep infinity; }'"
    host.write(f"/etc/systemd/system/{unit}.service.d/hang.conf", f"[Service]\n{hang_once}\nKillMode=control-group\n")
    host.run("systemctl", "--no-block", "start", unit)
    wait_until(host.path("/run/once").exists, "the unit to start")
    assert host.unit(unit, "ActiveState") == "activating"
    first = host.unit(unit, "MainPID")
    host.install(packages[package])
    assert host.unit(unit, "MainPID") not in (first, "0")


@pytest.mark.long("packages")
def test_switching_the_agent_off_and_on_stops_components_and_keeps_all_files_usable(host: Host) -> None:
    host.write(DEFAULTS, "GULPD_WAL_DIR=/srv/log\nGULPD_BACKUP_DIR=/srv/backups\nGULPD_BACKUP_INTERVAL=1s\n")
    found_cluster(host)
    launch_keeper(host)

    def owners() -> str:
        return host.run("find", "/var/lib/gulpd/agent/volumes", "-printf", "%u %p\n").stdout

    def backups(user: str) -> str:
        return host.run("find", "/srv/backups", "-name", "*.db", "-user", user, "-newer", JOINED, check=False).stdout

    before = owners()
    assert "nobody" in before
    # The second round meets files that root has written into a directory of gulp.
    for starts in (1, 2):
        wait_until(lambda: backups("root"), "root to write a backup")
        assert "components on this machine stop" in host.run("gulp-join", "--no-agent").stderr
        wait_until(lambda: host.is_active("gulpd-member"), "the member to start")
        host.run("gulpctl", "put", "round", str(starts))
        wait_until(lambda: backups("gulp"), "gulp to write a backup")
        assert not host.is_active("gulpd") and host.unit("gulpd-member", "NRestarts") == "0"
        assert not host.processes("gulp-guard") and not host.processes("sleep")
        assert owners() == before and keeper_starts(host) == starts
        host.run("gulp-join", "--agent")
        wait_for_keeper(host, starts + 1)

    # Started by hand, the member's unit would run the agent of these settings as the wrong user.
    assert not host.succeeds("systemctl", "start", "gulpd-member")
    wait_until(lambda: "gulp-join --no-agent" in host.run("journalctl", "--unit=gulpd-member").stdout, "the refusal to name a way out")
    assert owners() == before and host.processes("sleep")


def test_the_gateway_serves_at_port_443(host: Host, tmp_path: Path) -> None:
    request = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost", "-keyout", "key", "-out", "certificate"]
    subprocess.run(request, cwd=tmp_path, check=True, capture_output=True)
    for name in ("key", "certificate"):
        host.write(f"/etc/gateway/{name}", (tmp_path / name).read_text())
    flags = "--cert-file /etc/gateway/certificate --key-file /etc/gateway/key"
    host.write("/etc/default/megam-gateway", f'MEGAM_GATEWAY_LISTEN=127.0.0.1:443\nMEGAM_GATEWAY_FLAGS="{flags}"\n')
    host.run("systemctl", "start", "megam-gateway")
    fetch = [*host.network.enter, "curl", "--silent", "--fail", "--noproxy", "*", "--cacert", tmp_path / "certificate", "https://localhost/"]
    wait_until(lambda: subprocess.run(fetch, capture_output=True).stdout, "the page to be served")
    assert host.run("stat", "-c", "%U", f"/proc/{host.unit('megam-gateway', 'MainPID')}").stdout == "megam-gateway\n"
