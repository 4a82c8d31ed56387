"""A pool whose machine is a real VM of a real libvirtd, by software emulation."""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import PROGRAMS, Packages
from hosts import spawn, wait_until
from libvirt_host import ADDRESS, LibvirtHost
from local_cloud import own_network

pytestmark = pytest.mark.long

STORE = f"http://{ADDRESS}:2379"
IMAGE = "debian-12-test.qcow2"
BOOT_SECONDS = 1800


@pytest.fixture(scope="module")
def disk(local_image: list[Path], folder: Path) -> Path:
    work = folder / "vm-image"
    work.mkdir()
    subprocess.run(["unshare", "--mount", "sh", Path(__file__).with_name("vm-image.sh"), ":".join(map(str, local_image)), work], check=True)
    return work / "disk.qcow2"


@pytest.fixture
def libvirt(local_image: list[Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[LibvirtHost]:
    assert shutil.which("libvirtd"), "no libvirtd; install it with: cluster/install-deps.sh long"
    with own_network():
        host = LibvirtHost(tmp_path_factory.mktemp("libvirt"), local_image[0])
        try:
            host.wait_until_ready()
            yield host
        finally:
            # pytest shows this if a test has failed.
            for console in host.images.glob("*.console"):
                print(console.read_text(errors="replace")[-6000:])
            host.end()
            shutil.rmtree(host.folder, ignore_errors=True)


class Megam:
    def __init__(self, home: Path) -> None:
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(home), "MEGAM_ENDPOINTS": STORE}

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PROGRAMS / "megam", *arguments], env=self.variables, stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def __call__(self, *arguments: str) -> str:
        result = self.attempt(*arguments)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout


@pytest.fixture
def megam(packages: Packages, libvirt: LibvirtHost, tmp_path: Path) -> Iterator[Megam]:
    """The command line of an open cluster on libvirt's bridge."""
    megam = Megam(tmp_path)
    urls = [f"--listen-client-urls={STORE}", f"--advertise-client-urls={STORE}"]
    processes = [
        spawn(PROGRAMS / "gulpd", f"--data-dir={tmp_path}/store", *urls, env=megam.variables),
        spawn(PROGRAMS / "megamd", "--endpoints", STORE, "--packages", packages["gulpd"].parent, env=megam.variables),
    ]
    try:
        wait_until(lambda: megam.attempt("nodes").returncode == 0, "the store does not serve")
        yield megam
    finally:
        for process in processes:
            process.kill()
            process.wait()


def settings(**values: str) -> list[str]:
    return ["--kind", "libvirt", *(word for name, value in values.items() for word in ("--set", f"{name.replace('_', '-')}={value}"))]


def test_a_key_reaches_the_host_only_with_its_host_key(libvirt: LibvirtHost, tmp_path: Path) -> None:
    def add(host_key: str) -> subprocess.CompletedProcess[str]:
        keys = {"ssh_key_file": str(libvirt.folder / "key"), "ssh_host_key": (libvirt.folder / host_key).read_text().strip()}
        cloud = settings(uri="qemu+ssh://root@127.0.0.1:2222/system", accelerator="qemu", **keys)
        return Megam(tmp_path).attempt("clouds", "add", "lab", "--here", *cloud)

    refused, accepted = add("key.pub"), add("host-key.pub")
    assert refused.returncode != 0 and "HOST KEY VERIFICATION FAILED" in refused.stderr
    assert accepted.returncode == 0, accepted.stderr


def test_a_vm_of_a_pool_joins_and_leaves_nothing(disk: Path, libvirt: LibvirtHost, megam: Megam) -> None:
    def machines() -> list[dict]:
        return [row["machine"] for row in json.loads(megam("machines", "--json"))]

    shutil.copy(disk, libvirt.images / IMAGE)
    megam("clouds", "add", "lab", *settings(uri=libvirt.uri, accelerator="qemu"))
    pool = ["pools", "set", "vms", "--cloud", "lab", "--size", "1x1G"]
    megam(*pool, "--minimum", "1", "--maximum", "1", "--join-timeout", f"{BOOT_SECONDS}s")
    wait_until(libvirt.domains, "the engine makes no domain", 300)
    [console] = wait_until(lambda: list(libvirt.images.glob("*.console")), "the domain has no console")
    wait_until(lambda: b"megam-boot: joined" in console.read_bytes(), "the VM does not join", BOOT_SECONDS)
    [machine] = wait_until(lambda: [one for one in machines() if one["state"] == "ready" and one.get("address")], "no machine is ready", 300)
    assert machine["address"].startswith("10.214.0.") and machine["name"] in megam("nodes")

    megam("pools", "rm", "vms", "--yes")
    wait_until(lambda: not libvirt.domains(), "the domain stays", 600)
    assert [path.name for path in libvirt.images.iterdir()] == [IMAGE]
