"""megam and the page behind an nginx with its default settings, which balances between two gateways."""

import base64
import contextlib
import hashlib
import io
import random
import sqlite3
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser
from harness import Processes, Server
from launch_harness import Programs, running_site
from platform_harness import Client, Platform, Service
from test_remote_commands import Laptop

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

LARGE = random.Random(1).randbytes(2_000_000)
DIGEST = hashlib.sha256(LARGE).hexdigest()
FILE = "components:\n  web: {files: app, command: [sh, -c, 'sha256sum $MEGAM_FILES/data; exec sleep 600'], ready-after: 10ms}\n"
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    upstream gateways {{ {servers} }}
    server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://gateways; }} }}
}}
"""


class Nginx(Service):
    """`flags` are the ports of the gateways."""

    def argv(self) -> list[object]:
        directory = self.processes.directory / f"nginx-{self.port}"
        directory.mkdir()
        servers = " ".join(f"server 127.0.0.1:{port};" for port in self.flags)
        (directory / "nginx.conf").write_text(CONFIGURATION.format(servers=servers, port=self.port))
        return ["/usr/sbin/nginx", "-e", "stderr", "-p", directory, "-c", "nginx.conf"]


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=20) as site, Platform(site) as platform:
        yield platform


@pytest.fixture(scope="module")
def front(platform: Platform) -> str:
    return Nginx(platform.site.processes, "nginx", [platform.gateway.port, platform.add_gateway().port]).start().url


def archive(name: str) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as packed:
        packed.writestr("assembly.yaml", f"name: {name}\n{FILE}")
        packed.writestr("app/data", LARGE)
    return buffer.getvalue()


@pytest.mark.long("gateway")
def test_megam_sends_large_files_and_follows_streams(platform: Platform, front: str, tmp_path: Path) -> None:
    megam, name = Laptop(tmp_path, MEGAM_GATEWAY=front, MEGAM_KEY=platform.admin.token), platform.site.name("large")
    assert Client(front, platform.admin.token).post("/v2/check", json={"text": "#" * (1 << 20)}).status_code == 413, "nginx has its limit"
    megam.write({"large.yaml": f"name: {name}\n{FILE}", "app/data": ""})
    (tmp_path / "app/data").write_bytes(LARGE)
    megam("launch large.yaml --wait")
    assert DIGEST in megam(f"logs {name}").out

    (tmp_path / "large.zip").write_bytes(archive(name))
    megam("catalogue add large.zip")
    assert base64.b64decode(platform.admin.ok("GET", f"/v2/catalogue/default/{name}")["file"]["base64"]) == (tmp_path / "large.zip").read_bytes()
    with contextlib.closing(sqlite3.connect(platform.database, timeout=30)) as database:
        assert database.execute("SELECT COUNT(*) FROM upload_pieces").fetchone() == (0,)


@pytest.mark.long("gateway")
def test_the_page_launches_a_large_archive(platform: Platform, front: str, processes: Processes) -> None:
    name = platform.site.name("dropped")
    (file := processes.directory / "large.zip").write_bytes(archive(name))
    with Browser(processes) as page:
        page.log_in(platform.login_link().replace(platform.url, front))
        page.go("#/launch")
        page.drop(file)
        page.see("A valid assembly file")
        page.press("Show plan", "Launch", "Show application")
        page.see("running · 1 of 1")
        page.press("Logs and graphs")
        page.see(DIGEST, ".log")


@pytest.mark.long("gateway")
def test_the_longest_wait_ends_before_nginx_gives_up(platform: Platform, front: str) -> None:
    page = Client(front, platform.admin.token).ok("GET", "/v2/events?assembly=quiet&from=now&wait=60")
    assert page["events"] == []
