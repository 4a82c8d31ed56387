"""A pool whose machine is a real VM of a real libvirtd, by software emulation."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import PROGRAMS, Packages
from emulated_server import needs_amd64
from hosts import spawn
from libvirt_host import ADDRESS, LibvirtHost
from live_folder import contents_in
from local_cloud import own_network
from waiting import wait_until

pytestmark = [pytest.mark.long("machines"), needs_amd64]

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
            for console in contents_in(host.images, "*.console").values():
                print(console.decode(errors="replace")[-6000:])
            host.end()
            shutil.rmtree(host.folder, ignore_errors=True)


class Megam:
    def __init__(self, home: Path, **variables: str) -> None:
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(home), "MEGAM_ENDPOINTS": STORE} | variables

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
        wait_until(lambda: megam.attempt("nodes").returncode == 0, "the store to serve")
        yield megam
    finally:
        for process in processes:
            process.kill()
            process.wait()


@pytest.fixture
def secure_megam(packages: Packages, libvirt: LibvirtHost, tmp_path: Path) -> Iterator[Megam]:
    """The command line of a secure cluster whose one voter is a node too, with wireguard-go."""
    store, peers = f"https://{ADDRESS}:2379", f"https://{ADDRESS}:2380"
    megam = Megam(tmp_path, MEGAM_ENDPOINTS=store, GULP_CREDENTIALS=f"{tmp_path}/store/credentials")
    flags = [f"--listen-client-urls={store}", f"--advertise-client-urls={store}", f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}"]
    flags += ["--name=host", "--found=1", "--agent", f"--agent-listen-address={ADDRESS}:2390", "--agent-metadata-addresses=none"]
    processes = [spawn(PROGRAMS / "gulpd", f"--data-dir={tmp_path}/store", *flags, env={"PATH": os.environ["PATH"]})]
    try:
        wait_until(lambda: " up " in megam.attempt("nodes").stdout, "the store to serve")
        processes.append(spawn(PROGRAMS / "megamd", "--endpoints", store, "--packages", packages["gulpd"].parent, env=megam.variables))
        yield megam
    finally:
        for process in processes:
            process.kill()
            process.wait()
        subprocess.run(["ip", "link", "delete", "gulp0"], check=False)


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


def check_limits(megam: Megam, folder: Path) -> None:
    """The machine that runs the tests may have cgroup v1, so the limits of processes are proved in the VM."""

    def launch(name: str, script: str, **fields: object) -> None:
        (folder / "limited.json").write_text(json.dumps({"name": name, "components": {"main": {"command": ["sh", "-c", script], **fields}}}))
        megam("launch", str(folder / "limited.json"))

    def wait_logged(name: str, pattern: str) -> re.Match[str]:
        return wait_until(lambda: re.search(pattern, megam.attempt("logs", name).stdout), f"{name} to log {pattern}", seconds=600)

    launch("hog", "exec tail /dev/zero", limits={"memory": "32MiB"}, restart="never")
    wait_until(lambda: "ran out of memory (limits.memory is 32MiB)" in megam("events", "hog"), "the hog to be killed", seconds=600)

    # It spins beside a restart of gulpd and a reload of systemd, and then prints the share of a core that it got.
    spin = """
        group=/sys/fs/cgroup$(cut -d: -f3- /proc/self/cgroup); used() { sed -n 's/^usage_usec //p' $group/cpu.stat; }
        (while :; do :; done) &
        systemctl daemon-reload; systemctl restart gulpd
        before=$(used); start=$(date +%s%6N); sleep 20
        echo "percent $(( ($(used) - before) * 100 / ($(date +%s%6N) - start) )) of $(cat $group/cpu.max)"
        grep nr_throttled $group/cpu.stat; wait"""
    launch("spin", spin, limits={"cores": 0.2})
    assert int(wait_logged("spin", r"percent (\d+) of 20000 100000")[1]) <= 25
    wait_logged("spin", r"nr_throttled [1-9]")
    where = ["spin", "--", "sh", "-c", "cd /sys/fs/cgroup$(cut -d: -f3- /proc/self/cgroup) && echo $PWD $(cat cpu.max)"]
    inside, beside = megam("exec", *where), megam("run", *where)
    assert "/gulpd/spin.main.0" in inside and "/gulpd/command-" in beside and "20000 100000" in inside and "20000 100000" in beside

    for name in ("hog", "spin"):
        megam("destroy", name, "--wait")
    launch("census", 'echo "groups left: $(find /sys/fs/cgroup/gulpd -mindepth 1 -type d | wc -l)"; exec sleep 1000')
    assert wait_logged("census", r"groups left: (\d+)")[1] == "0"
    megam("destroy", "census", "--wait")


def test_a_vm_of_a_pool_joins_enforces_limits_and_leaves_nothing(disk: Path, libvirt: LibvirtHost, megam: Megam, tmp_path: Path) -> None:
    def machines() -> list[dict]:
        return [row["machine"] for row in json.loads(megam("machines", "--json"))]

    shutil.copy(disk, libvirt.images / IMAGE)
    megam("clouds", "add", "lab", *settings(uri=libvirt.uri, accelerator="qemu"))
    pool = ["pools", "set", "vms", "--cloud", "lab", "--size", "1x1G"]
    megam(*pool, "--minimum", "1", "--maximum", "1", "--join-timeout", f"{BOOT_SECONDS}s")
    wait_until(libvirt.domains, "the engine to make a domain", seconds=300)
    [console] = wait_until(lambda: list(libvirt.images.glob("*.console")), "the domain to have a console")
    wait_until(lambda: b"megam-boot: joined" in console.read_bytes(), "the VM to join", seconds=BOOT_SECONDS)
    [machine] = wait_until(lambda: [one for one in machines() if one["state"] == "ready" and one.get("address")], "a machine to be ready", seconds=300)
    assert machine["address"].startswith("10.214.0.") and machine["name"] in megam("nodes")
    check_limits(megam, tmp_path)

    megam("pools", "rm", "vms", "--yes")
    wait_until(lambda: not libvirt.domains(), "the domain to go", seconds=600)
    assert [path.name for path in libvirt.images.iterdir()] == [IMAGE]


def test_a_vm_joins_the_private_network_with_the_kernels_wireguard(disk: Path, libvirt: LibvirtHost, secure_megam: Megam, tmp_path: Path) -> None:
    megam = secure_megam
    shutil.copy(disk, libvirt.images / IMAGE)
    megam("network", "private", "on")
    megam("network", "walls", "on", "--force")
    megam("clouds", "add", "lab", *settings(uri=libvirt.uri, accelerator="qemu"))
    megam("pools", "set", "vms", "--cloud", "lab", "--size", "1x1G", "--minimum", "1", "--maximum", "1", "--join-timeout", f"{BOOT_SECONDS}s")
    wait_until(lambda: megam("nodes").count(" up ") == 2, "the VM to join", seconds=BOOT_SECONDS)
    serve = 'yes a-marker | head -c 900000 >page; exec python3 -m http.server "$PORT"'
    web = {"command": ["sh", "-c", serve], "ports": ["http"], "health": {"tcp": "http"}, "requirements": {"labels": {"megam.pool": "vms"}}}
    (tmp_path / "web.json").write_text(json.dumps({"name": "web", "components": {"main": web}}))
    megam("launch", str(tmp_path / "web.json"), "--wait", "--wait-timeout=900s")

    [instance] = json.loads(megam("show", "web", "--json"))["instances"]
    [address] = [node["record"]["address"] for node in json.loads(megam("nodes", "--json"))["nodes"] if node["record"]["name"] == instance["node"]]
    fetch = ["curl", "--noproxy", "*", "-sm", "60", f"http://{address}:{instance['report']['ports']['http']}/page"]
    wait_until(lambda: subprocess.run(fetch, capture_output=True).stdout == b"a-marker\n" * 100_000, "the page to arrive", seconds=300)
    assert int(subprocess.check_output(["wg", "show", "gulp0", "transfer"]).split()[1]) > 900_000
    network = json.loads(megam("network", "--json"))
    assert {node["name"]: node["isInUserSpace"] for node in network["nodes"]}[instance["node"]] is False
    assert network["tunnelProblems"] == network["wallProblems"] == []
