"""The folder of `make dist`, on machines without Swift."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import DEBIAN, ROOT, Packages
from hosts import Network, spawn
from local_cloud import own_network
from waiting import wait_until

pytestmark = pytest.mark.long("servers")


@pytest.fixture(scope="module")
def dist(folder: Path, packages: Packages) -> Path:
    variables = {"PACKAGES": str(packages["gulpd"].parent), "DIST": str(folder / "dist")}
    subprocess.run(["bash", ROOT / "cluster/debian/dist.sh"], env=os.environ | variables, check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=folder / "dist", check=True)
    return folder / "dist"


def test_the_script_installs_megam_alone_or_the_packages(dist: Path, network: Network) -> None:
    [host] = network.boot(1, [DEBIAN])
    script = host.mounted(dist / "install.sh")
    assert "--packages /mnt/dist" in host.run("sh", script).stdout
    # The packages are read before any server is asked, and the default place has none.
    said = host.run("env", "HOME=/root", "/usr/local/bin/megam", "clusters", "create", "shop", "--ssh", "127.0.0.1:9", check=False).stderr
    assert "packages cannot be used" not in said and "127.0.0.1:9: " in said, said
    assert host.succeeds("/usr/local/bin/megam", "--version") and not host.path("/usr/bin/gulpd").exists()
    host.run("sh", script, "--packages")
    assert host.succeeds("gulpd", "--version") and host.succeeds("megam-gateway", "--version")

    host.run("sh", "-c", "rm /usr/lib/*/libarchive.so.13")
    failure = host.run("sh", script, "--prefix", "/opt/other", check=False)
    assert failure.returncode == 1 and "apt install libarchive13" in failure.stderr
    assert list(host.path("/opt/other/bin").iterdir()) == []


def test_a_changed_file_at_a_url_installs_nothing(dist: Path, tmp_path: Path) -> None:
    def install() -> subprocess.CompletedProcess[str]:
        command = ["sh", "-s", "--", "--prefix", tmp_path / "prefix", "http://127.0.0.1:8000/"]
        return subprocess.run(command, input=(dist / "install.sh").read_text(), env={"PATH": "/usr/bin:/bin"}, capture_output=True, text=True)

    site = shutil.copytree(dist, tmp_path / "site", ignore=shutil.ignore_patterns("*.deb"))
    [archive] = site.glob("*.tar.gz")
    with archive.open("ab") as file:
        file.write(b"\0")
    with own_network():
        server = spawn(sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "--directory", site, "8000", stderr=subprocess.DEVNULL)
        try:
            wait_until(lambda: "wrong digest" in install().stderr, "the changed archive to be refused")
            assert not (tmp_path / "prefix").exists()
            shutil.copy(dist / archive.name, archive)
            assert install().returncode == 0
        finally:
            server.kill()
            server.wait()
    subprocess.run([tmp_path / "prefix/bin/megam", "--version"], check=True)
