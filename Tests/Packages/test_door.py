"""A door under systemd, at ports 80 and 443."""

import re
import shutil
import subprocess

import pytest
from hosts import Host
from steps import found_cluster
from waiting import wait_until

HAPROXY = "/usr/sbin/haproxy"
SITE = """
name: site
components:
  web:
    command: [sh, -c, "exec python3 -m http.server $PORT"]
    ports: [http]
    routes: [{host: site.test, tls: off}]
"""
GET = "import urllib.request as r; r.urlopen(r.Request('http://127.0.0.1/', headers={'Host': 'site.test'}))"


def add_haproxy(host: Host) -> None:
    """Copies this machine's program, with the libraries that a bare Debian lacks."""
    for path in [HAPROXY, *re.findall(r"=> (\S+)", subprocess.check_output(["ldd", HAPROXY], text=True))]:
        if not host.succeeds("test", "-e", path):
            shutil.copy(path, host.path(path if path.startswith("/usr/") else "/usr" + path))
    host.run("adduser", "--system", "--group", "--no-create-home", "haproxy")


@pytest.mark.long("packages")
def test_systemd_restarts_the_door_without_gulpd_until_it_is_no_door(host: Host) -> None:
    add_haproxy(host)
    found_cluster(host, options=("--door",))
    host.run("systemctl", "start", "megamd")
    host.write("/root/site.yaml", SITE)
    host.run("megam", "launch", "/root/site.yaml", "--wait", "--wait-timeout", "60s")
    wait_until(lambda: host.succeeds("python3", "-c", GET), "the route to be served")
    users = {host.run("stat", "-c", "%U", f"/proc/{pid}").stdout for pid in host.processes("haproxy")}
    assert host.is_active("gulp-door") and users == {"root\n", "haproxy\n"}

    # A TCP port needs a reload.
    host.write("/root/site.yaml", SITE.replace("off}", "off}, {tcp: 5000}"))
    host.run("megam", "update", "/root/site.yaml", "--wait", "--wait-timeout", "60s")
    wait_until(lambda: host.succeeds("python3", "-c", GET.replace("0.1/", "0.1:5000/")), "the port to be served")

    workers = set(host.processes("haproxy"))
    host.run("systemctl", "reload", "gulp-door")
    wait_until(lambda: set(host.processes("haproxy")) - workers and host.succeeds("python3", "-c", GET), "a new worker to serve")

    host.run("systemctl", "stop", "gulpd")
    before = host.unit("gulp-door", "MainPID")
    host.run("systemctl", "kill", "--signal=KILL", "gulp-door")
    wait_until(lambda: host.unit("gulp-door", "MainPID") not in ("0", before) and host.succeeds("python3", "-c", GET), "a restart")

    host.run("gulp-join", "--no-door")
    wait_until(lambda: not host.processes("haproxy") and not host.succeeds("systemctl", "is-enabled", "gulp-door"), "the door to go")
