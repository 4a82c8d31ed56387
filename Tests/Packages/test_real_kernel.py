"""The walkthrough's application on a server with Debian 13's own kernel, cgroup v2, AppArmor and ufw.

All other servers of the tests are containers, which have the kernel of the machine that runs them.
"""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import ROOT, Packages
from container_harness import LOGIN
from debian_mirror import prepare_image
from emulated_server import ADDRESS, BOOT_SECONDS, NAME, EmulatedServer, needs_amd64
from internet import Internet
from laptop import Laptop
from local_cloud import LocalCloud
from servers import UFW_ON, Rack
from visitors import Visitor

pytestmark = [pytest.mark.long("kernel"), needs_amd64]

SITE = "guestbook.example.test"
# The limits of single calls are on the laptop's clock, which the emulation does not slow down.
CALL_LIMIT = "--timeout=300s"


@pytest.fixture(scope="module")
def server(packages: Packages, tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmulatedServer]:
    assert shutil.which("qemu-system-x86_64"), "no QEMU; install it with: cluster/install-deps.sh long"
    server = EmulatedServer(tmp_path_factory.mktemp("vm"))
    try:
        server.install(prepare_image("debian-13"), "apparmor", "ufw")
        yield server
    finally:
        shutil.rmtree(server.folder, ignore_errors=True)


@pytest.fixture
def internet(local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Internet]:
    with Internet(tmp_path / "internet").running({}) as internet:
        yield internet


def test_the_guestbook_runs_under_debians_kernel(server: EmulatedServer, internet: Internet, laptop: Laptop, tmp_path: Path) -> None:
    def megam(*words: str, stdin: str = "") -> str:
        return laptop.megam(CALL_LIMIT, *words, stdin=stdin, seconds=2 * BOOT_SECONDS).stdout

    application = shutil.copytree(ROOT / "cluster/samples/guestbook", tmp_path / "guestbook")
    (application / ".env").write_text(f"DB_PASSWORD=open-sesame\nBACKUP_TO=node:{NAME}\n")
    internet.acme.lead_names_to(ADDRESS)
    with server.running(Rack(laptop)):
        assert "+deb13" in server.run("uname --kernel-release")
        assert server.run("stat --file-system --format=%T /sys/fs/cgroup") == "cgroup2fs\n"
        server.copy(internet.machine_files)
        server.run(UFW_ON)

        acme = ["--domain", "example.test", "--agree", "--acme", internet.acme.url, "--acme-trust", str(internet.acme.own.ca)]
        megam("clusters", "create", "shop", "--ssh", f"root@{NAME}", "--packages", str(laptop.packages), f"--join-timeout={BOOT_SECONDS}s", *acme)
        user, _, password = LOGIN.partition(":")
        megam("secrets", "set", "guestbook", "backup-password", stdin="for the backups\n")
        megam("registries", "add", "docker.io", "--user", user, stdin=f"{password}\n")
        megam("launch", str(application / "compose.yaml"), "--wait", f"--wait-timeout={BOOT_SECONDS}s")
        megam("run", "guestbook.web", "--", "python3", "guestbook.py", "migrate")
        megam("routes", "add", "guestbook.web", SITE)
        visitor = Visitor(ADDRESS, internet.acme.root)
        visitor.expect(SITE, "200 Guestbook\n", BOOT_SECONDS)
        assert visitor.ask(SITE, body="Ada was here", seconds=300) == "200 Thank you.\n"
        visitor.expect(SITE, "200 Guestbook\nAda was here\n", BOOT_SECONDS)

        for component in ("web", "worker", "db"):
            profile = megam("exec", "-n", f"guestbook.{component}", "--", "cat", "/proc/self/attr/current")
            assert profile.startswith("containers-default") and "(enforce)" in profile
        # podman's profile denies signals if the runtime has one of its own, so a stop is part of the proof.
        megam("restart", "guestbook", "--wait", f"--wait-timeout={BOOT_SECONDS}s")
        visitor.expect(SITE, "200 Guestbook\nAda was here\n", BOOT_SECONDS)
        assert [line for line in server.run("journalctl --boot --no-pager --output=cat _TRANSPORT=kernel _TRANSPORT=audit").splitlines()
                if 'apparmor="DENIED"' in line] == []  # fmt: skip
        assert {"-P INPUT DROP", "-P FORWARD DROP"} <= set(server.run("iptables --list-rules").splitlines())
        assert [each for each in json.loads(megam("status", "--json"))["incidents"] if "recoveredAt" not in each] == []
