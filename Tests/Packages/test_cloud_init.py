"""cluster/cloud-init.yaml: the cluster that it boots, and the zone that it gives to gulp-join.

The machines are those of the provisioner `local`, whose cloud-init knows only NoCloud. For the zones, Debian's cloud-init turns made-up
metadata into its file of instance data, and answers the script's queries from that file. It fetches nothing, and runs without a network.
"""

import hashlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import PREPARED, PROGRAMS, ROOT, Packages
from hosts import spawn
from internet import ADDRESS
from laptop import PATIENCE
from local_cloud import LocalCloud, LocalMachine
from package_site import publishing
from waiting import wait_until

USER_DATA = ROOT / "cluster/cloud-init.yaml"
SLEEPER = "name: sleeper\ncomponents:\n  main: {command: sleep infinity, ready-after: 100ms}\n"

# Its arguments are a folder, the name of a cloud and the metadata. It writes the instance data, and prints the script.
PREPARE = """
import importlib, json, sys, yaml
from cloudinit import helpers
folder, cloud, metadata, user_data = sys.argv[1:]
kind = getattr(importlib.import_module(f"cloudinit.sources.DataSource{cloud}"), f"DataSource{cloud}")
source = kind({}, None, helpers.Paths({"run_dir": folder, "cloud_dir": folder}))
source.metadata, source.seed = {"instance-id": "i", "local-hostname": "vm"} | json.loads(metadata), "imds"
assert source.persist_instance_data(write_cache=False)
print(*yaml.safe_load(open(user_data))["runcmd"])
"""
STAND_INS = """
curl() { :; }; sha256sum() { cat >/dev/null; }; apt-get() { :; }; systemctl() { :; }
gulp-setup() { echo unix:///podman; }
gulp-join() { echo "$@" "$(cat)"; }
cloud-init() { /usr/bin/python3 -m cloudinit.cmd.query --instance-data instance-data.json --user-data /dev/null --vendor-data /dev/null "$2"; }
"""


def azure(zone: str) -> dict:
    """Fields of `compute` in the answer of Azure's instance metadata service. A VM outside the zones has an empty one."""
    return {"imds": {"compute": {"location": "westeurope", "zone": zone, "platformFaultDomain": "0"}}}


@pytest.mark.parametrize(
    "cloud, metadata, options",
    [
        ("Azure", azure("2"), "--zone westeurope-2 "),
        ("Azure", azure(""), ""),
        ("OpenStack", {"availability_zone": "nova-b"}, "--zone nova-b "),
        ("OpenStack", {}, ""),
    ],
)
def test_the_zone_is_the_clouds(tmp_path: Path, cloud: str, metadata: dict, options: str) -> None:
    def run(*command: str | Path) -> str:
        variables = {"PATH": "/usr/bin:/bin", "PYTHONPATH": str(PREPARED / "cloud-init/usr/lib/python3/dist-packages")}
        result = subprocess.run(["unshare", "--net", *command], cwd=tmp_path, env=variables, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return result.stdout

    script = run("/usr/bin/python3", "-c", PREPARE, tmp_path, cloud, json.dumps(metadata), USER_DATA)
    assert run("bash", "-c", STAND_INS + script) == f"--container-engine unix:///podman {options}- DISCOVERY_URL\n"


@pytest.fixture
def user_data(packages: Packages, local_cloud: LocalCloud, tmp_path: Path) -> Iterator[str]:
    """The file with the values of the packages, which a web server has."""
    folder = tmp_path / "packages"
    folder.mkdir()
    for name in ("gulpd", "megam"):
        (folder / f"{name}.deb").symlink_to(packages[name])
    with publishing(tmp_path / "site") as publish:
        text, url = USER_DATA.read_text(), publish(folder)
        for name in ("gulpd", "megam"):
            text = text.replace(f"{name.upper()}_URL", f"{url}/{name}.deb")
            text = text.replace(f"{name.upper()}_SHA256", hashlib.sha256(packages[name].read_bytes()).hexdigest())
        yield text


@pytest.fixture
def discovery(user_data: str, tmp_path: Path) -> Iterator[tuple[subprocess.Popen, str]]:
    """The service of docs/store/discovery.md, and a URL for three founders."""
    address = f"http://{ADDRESS}:2479"
    urls = ["--listen-peer-urls=http://127.0.0.1:2480", f"--listen-client-urls={address}", f"--advertise-client-urls={address}"]
    service = spawn(PROGRAMS / "gulpd", "--discovery-serve", f"--data-dir={tmp_path}/tokens", *urls, env={}, stderr=subprocess.DEVNULL)
    new = [str(PROGRAMS / "gulpctl"), f"--endpoints={address}", "discovery", "new", "--secure", "--size=3"]
    try:
        yield service, wait_until(lambda: subprocess.run(new, env={}, capture_output=True, text=True).stdout.strip(), "the service to answer")
    finally:
        service.kill()
        service.wait()


@pytest.mark.long("packages")
def test_the_booted_cluster_launches_and_heals_after_the_loss_of_its_leading_engine(
    local_cloud: LocalCloud, user_data: str, discovery: tuple[subprocess.Popen, str]
) -> None:
    def boot(url: str, *names: str) -> dict[str, LocalMachine]:
        for name in names:
            wanted = {"name": name, "pool": "own", "size": "small", "image": "debian-12", "userData": user_data.replace("DISCOVERY_URL", url)}
            assert "error" not in local_cloud.call("create", machine=wanted)
        machines = {name: local_cloud.machines()[name] for name in names}
        for machine in machines.values():
            result = machine.path("/var/lib/cloud/data/result.json")
            wait_until(result.exists, f"cloud-init to end on {machine.name}", seconds=PATIENCE)
            assert wait_until(result.read_text, "its result").count('"errors": []') == 1, result.read_text()
        return machines

    def running_on(machine: LocalMachine) -> list[str]:
        shown = json.loads(machine.run("megam", "show", "sleeper", "-o", "json", check=False).stdout or "{}")
        return [one["node"] for one in shown.get("instances", []) if one["state"] == "running"]

    service, url = discovery
    voters = boot(url, "vm1", "vm2", "vm3")
    first = voters["vm1"]
    wait_until(lambda: first.run("megam", "nodes", check=False).stdout.count(" up ") == 3, "three nodes")
    first.write("/root/sleeper.yaml", SLEEPER)
    first.run("megam", "launch", "/root/sleeper.yaml", "--wait")
    assert "engine" not in first.run("megam", "nodes").stderr
    candidates = ["gulpctl", "get", "--prefix", "/megam/engine/leader/", "--sort-by=CREATE", "--print-value-only"]
    wait_until(lambda: sorted(first.run(*candidates).stdout.split()) == list(voters), "an engine on each voter")

    leader = first.run(*candidates).stdout.split()[0]
    if running_on(first) != [leader]:
        first.run("megam", "move", "sleeper.main.0", "--to", leader, "--wait")
    wait_until(lambda: running_on(first) == [leader], "the instance to run beside the leading engine")
    voters.pop(leader).kill()
    survivor = next(iter(voters.values()))
    [heir] = wait_until(lambda: [node for node in running_on(survivor) if node != leader], "the instance to run elsewhere")
    assert voters[heir].processes("sleep")

    # A worker joins without the service, and runs no engine.
    service.kill()
    service.wait()
    worker = boot(survivor.run("gulpctl", "join-url", "worker").stdout.strip(), "vm4")["vm4"]
    wait_until(lambda: survivor.run("megam", "nodes").stdout.count(" up ") == 3, "the worker")
    assert not worker.succeeds("systemctl", "is-enabled", "megamd")

    for voter in voters.values():
        voter.run("systemctl", "disable", "--now", "megamd")
    advice = wait_until(lambda: survivor.run("megam", "nodes").stderr.partition("run as root: ")[2], "the warning")
    survivor.run("sh", "-c", advice.splitlines()[0])
    wait_until(lambda: "no engine" not in survivor.run("megam", "nodes").stderr, "the warning to end")
