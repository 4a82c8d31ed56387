"""`megam clusters` against a cloud in a file. Tests/Packages/test_clusters.py makes real clusters.

Nothing boots here, and a stand-in takes the place of ssh. It connects nowhere, and runs none of the scripts.
"""

import json
import os
import re
import stat
import subprocess
from collections.abc import Iterator

import pytest
from browser import Browser
from fake_cloud import FakeCloud
from harness import Processes, Server, built, clean_environment
from live_folder import stats_in
from platform_harness import Gateway
from secure_mode import SecureStore
from waiting import wait_until

# With the file `open` beside it, it passes the handover to the test's store, and else refuses to connect.
# It notes each command in the file `commands`.
SSH = """#!/bin/sh
for command; do :; done
printf '%s\\n' "$command" >>"${0%/*}/commands"
[ -e "${0%/*}/open" ] || { echo "ssh: connect to host 127.0.0.1 port 22: Connection refused" >&2; exit 255; }
case $command in
*ssh-keygen*) echo ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA ;;
*"clusters inside "*) errand=${command##*inside }; exec "$MEGAM" clusters inside "${errand%\\'}" ;;
*) cat >/dev/null ;;
esac
"""
TOKEN = "dummy-token-of-the-fake-cloud"


class Laptop:
    """A user's folders, with a kept cloud `sky` and empty packages."""

    def __init__(self, processes: Processes) -> None:
        self.processes, self.folder = processes, processes.directory / "laptop"
        self.packages, self.config = self.folder / "packages", self.folder / "megam"
        self.packages.mkdir(parents=True)
        (self.folder / "ssh").write_text(SSH)
        (self.folder / "ssh").chmod(0o755)
        release = self.megam("--version").stdout.split()[1]
        for name in ("gulpd", "megam", "megam-gateway", "megam-analytics"):
            (self.packages / f"{name}_{release}_amd64.deb").write_text(name)
        self.cloud = FakeCloud(self.folder / "cloud.json")
        self.change_cloud(token=TOKEN, console="Kernel panic: no init\n")
        self.add_cloud("--here")
        self.create = ["clusters", "create", "shop", "--cloud", "sky", "--packages", str(self.packages)]

    def environment(self) -> dict[str, str]:
        path = f"{self.folder}:{os.environ['PATH']}"
        return clean_environment(XDG_CONFIG_HOME=str(self.folder), PATH=path, MEGAM=built("megam"), FAKE_TOKEN=TOKEN)

    def megam(self, *words: str, code: int = 0, typed: str = "") -> subprocess.CompletedProcess[str]:
        done = subprocess.run([built("megam"), *words], env=self.environment(), input=typed, capture_output=True, text=True, timeout=240)
        assert done.returncode == code, done.stdout + done.stderr
        assert TOKEN not in done.stdout + done.stderr and "PRIVATE KEY" not in done.stdout + done.stderr
        return done

    def add_cloud(self, *flags: str) -> None:
        self.megam("clouds", "add", "sky", *self.cloud.arguments, "--set", "secrets=FAKE_TOKEN", *flags)

    def change_cloud(self, **fields: object) -> None:
        with self.cloud.edit() as state:
            state |= fields

    def clusters(self, *flags: str) -> list[dict]:
        return json.loads(self.megam("clusters", "list", "-o", "json", *flags).stdout)

    def fail_to_create(self, *flags: str) -> str:
        """Returns the complaints of a creation that fails and leaves nothing."""
        said = self.megam(*self.create, *flags, code=1).stderr
        assert self.cloud.machines() == [] and list((self.config / "clusters").iterdir()) == []
        *output, message = re.findall("(?m)^megam: (.*)", said)
        assert message.endswith("Nothing is left in the cloud.") and all("| " in line for line in output), said
        return "\n".join([*output, message])

    def start_engine(self, name: str) -> subprocess.Popen:
        argv = [built("megamd"), "--name", name, "--packages", self.packages]
        return self.processes.start(argv, name, env=self.environment() | {"TMPDIR": str(self.folder)})


@pytest.fixture
def laptop(processes: Processes) -> Laptop:
    return Laptop(processes)


@pytest.fixture
def store(server: Server, processes: Processes) -> Iterator[SecureStore]:
    store = SecureStore(server, processes, 1)
    try:
        yield store.start()
    finally:
        store.close()


@pytest.mark.long("features")
def test_mistakes_are_found_before_a_machine_is_made(laptop: Laptop) -> None:
    assert "no image ubuntu" in laptop.fail_to_create("--image", "ubuntu")
    assert "no size huge" in laptop.fail_to_create("--size", "huge")
    assert "no zone z; it has a, b" in laptop.fail_to_create("--zones", "a,z")
    assert "has no package gulpd" in laptop.fail_to_create("--packages", str(laptop.folder))
    assert "--machines" in laptop.megam(*laptop.create, "--machines", "0", code=2).stderr
    assert "lower-case" in laptop.megam("clusters", "create", "../x", "--cloud", "sky", code=2).stderr
    assert "megam clouds add --here" in laptop.megam("clusters", "create", "shop", "--cloud", "fog", code=2).stderr
    for flag, value in (("--disk", "30"), ("--disk", "big"), ("--domain", "https://example.test"), ("--jump", "a;b")):
        assert flag in laptop.megam(*laptop.create, flag, value, code=2).stderr
    assert "--agree" in laptop.megam(*laptop.create, "--acme", "https://127.0.0.1:1/dir", code=2).stderr
    laptop.change_cloud(architecture="arm64")
    assert "needs packages for arm64" in laptop.fail_to_create()
    laptop.change_cloud(architecture="amd64", quota=0)
    assert "quota is used up" in laptop.fail_to_create()
    laptop.change_cloud(token="another")
    assert "does not accept the credentials" in laptop.fail_to_create()
    with laptop.cloud.edit() as state:
        assert state["made"] == 0 and state["calls"].count("create") == 1 and "clean-up" in state["calls"]


@pytest.mark.long("features")
def test_an_upgrade_needs_the_packages_of_each_pools_architecture(laptop: Laptop, store: SecureStore, processes: Processes) -> None:
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    admin = gateway.client()
    laptop.megam("login", gateway.login_link())
    laptop.add_cloud()
    laptop.change_cloud(architecture="amd64")
    laptop.megam("pools", "set", "cheap", "--size", "small", "--maximum", "1")
    # The former default image still exists, but is for the other CPU.
    laptop.change_cloud(architecture="arm64", images=["for-arm", "debian-12"])
    pool = json.loads(laptop.megam("pools", "set", "cheap", "--size", "large", "-o", "json").stdout)["pool"]
    assert (pool["architecture"], pool["template"]["image"]) == ("arm64", "for-arm")

    def order(names: list[str]) -> dict:
        return {"files": [{"name": name, "sha256": "0" * 64, "bundle": {"digest": "0" * 64, "bytes": 1}} for name in names]}

    amd64 = [file.name for file in laptop.packages.iterdir()]
    refusal = admin.post("/v2/upgrade", json=order(amd64))
    assert refusal.status_code == 422
    assert re.search(r"the pool cheap needs gulpd_\S+_arm64.deb, which they lack; name a release", refusal.text)
    assert admin.ok("GET", "/v2/rollout").get("rollout") is None
    both = amd64 + [name.replace("amd64", "arm64") for name in amd64]
    assert [file["name"] for file in admin.ok("POST", "/v2/upgrade", json=order(both))["rollout"]["packages"]["files"]] == both


@pytest.mark.long("features")
@pytest.mark.parametrize("architecture", ["amd64", "arm64"])
def test_the_first_machine_gets_both_architectures_for_its_pools(laptop: Laptop, store: SecureStore, architecture: str) -> None:
    for file in list(laptop.packages.iterdir()):
        file.with_name(file.name.replace("amd64", "arm64")).write_text(f"{file.name} for Arm")
    (laptop.folder / "open").touch()
    laptop.change_cloud(architecture=architecture, quota=1)
    laptop.start_engine("e1")
    # The second machine has passed the engine's check of the packages if the cloud is asked for it.
    assert "cannot make its other machines: the account's quota is used up" in laptop.fail_to_create()
    commands = (laptop.folder / "commands").read_text()
    assert [file.name for file in laptop.packages.iterdir() if file.name not in commands] == []


@pytest.mark.parametrize("flags, gibibytes, ports", [([], 30, [22, 80, 443]), (["--disk", "50GiB", "--no-doors"], 50, [22, 443])])
def test_the_first_machine_has_its_disk_and_ports(laptop: Laptop, processes: Processes, flags: list[str], gibibytes: int, ports: list[int]) -> None:
    processes.start([built("megam"), *laptop.create, *flags], "create", env=laptop.environment())
    wait_until(lambda: laptop.cloud.machines(), "the machine")
    [machine] = laptop.cloud.machines()
    assert (machine["diskBytes"], sorted(machine["publicPorts"])) == (gibibytes << 30, ports)


def test_an_unreachable_machine_is_deleted_and_its_console_is_shown(laptop: Laptop) -> None:
    said = laptop.fail_to_create("--join-timeout", "1s")
    assert "| Kernel panic: no init" in said and "Connection refused" in said and "port 22" in said


@pytest.mark.long("clouds")
def test_a_killed_command_goes_on_and_destroy_asks(laptop: Laptop, processes: Processes) -> None:
    laptop.change_cloud(faults=[{"call": "create", "do": "lose-answer", "times": 1}])
    first = processes.start([built("megam"), *laptop.create], "create", env=laptop.environment())
    wait_until(lambda: any("SSH" in each["doing"] for each in laptop.clusters()), "the machine")
    assert "another megam" in laptop.megam(*laptop.create, code=1).stderr
    first.kill()
    first.wait()
    assert "interrupted; go on by megam clusters create shop --cloud sky" in laptop.clusters()[0]["doing"]
    assert "exists with" in laptop.megam(*laptop.create, "--machines", "5", code=1).stderr
    assert "is in the cloud sky" in laptop.megam("clouds", "rm", "sky", "--here", code=1).stderr
    [machine] = laptop.cloud.machines()
    assert TOKEN not in machine["userData"] and sorted(machine["publicPorts"]) == [22, 80, 443]
    assert all(stat.S_IMODE(status.st_mode) & 0o077 == 0 for status in stats_in(laptop.config).values())

    assert machine["name"] in laptop.megam("clusters", "destroy", "shop", typed="no\n", code=1).stderr
    laptop.change_cloud(token="another")
    assert "credentials" in laptop.megam("clusters", "destroy", "shop", "--yes", code=1).stderr
    laptop.change_cloud(token=TOKEN)
    laptop.megam("clusters", "destroy", "shop", typed="yes\n")
    assert laptop.cloud.machines() == [] == laptop.clusters()


@pytest.mark.parametrize(
    "cloud, flags, message",
    [
        ({"quota": 1}, [], "cannot make its other machines: the account's quota is used up"),
        pytest.param({}, ["--join-timeout", "2s"], r"\| Kernel panic: no init\n.* has not joined the cluster", marks=pytest.mark.long("clouds")),
    ],
)
def test_the_new_engine_fails_to_make_the_second_machine(laptop: Laptop, store: SecureStore, cloud: dict, flags: list[str], message: str) -> None:
    (laptop.folder / "open").touch()
    laptop.change_cloud(**cloud)
    laptop.start_engine("e1")
    assert re.search(message, laptop.fail_to_create(*flags))


@pytest.mark.long("clouds")
def test_a_platform_goes_on_after_a_change_of_leader(laptop: Laptop, store: SecureStore, processes: Processes) -> None:
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    admin = gateway.client()
    laptop.megam("login", gateway.login_link())
    laptop.add_cloud()
    first = laptop.start_engine("e1")
    order = {"name": "shop", "cloud": "sky", "packages": str(laptop.packages)}
    for wrong, status in (({"cloud": "fog"}, 404), ({"machines": 0}, 400), ({"name": "Shop"}, 400)):
        assert admin.post("/v2/clusters", json=order | wrong).status_code == status
    assert admin.ok("POST", "/v2/clusters", json=order)["state"] == "creating"
    wait_until(lambda: "SSH" in admin.ok("GET", "/v2/clusters/shop")["doing"], "the machine")
    assert admin.post("/v2/clusters", json=order | {"machines": 5}).json()["cause"]["code"] == "name-taken"
    assert admin.delete("/v2/clouds/sky").json()["cause"] == {"code": "in-use", "subject": "cluster", "name": "shop"}
    assert "PRIVATE KEY" in admin.ok("POST", "/v2/clusters/shop/entry")["keys"]["client"]["secret"]
    stored = subprocess.run([built("gulpctl"), "get", "/megam/cloud/clusters/shop"], capture_output=True, check=True).stdout
    assert len(stored) > 1000 and b"PRIVATE KEY" not in stored

    first.terminate()
    laptop.start_engine("e2")
    [machine] = laptop.cloud.machines()
    assert machine["name"] in laptop.megam("clusters", "destroy", "shop", "--platform", "--yes").stderr
    assert laptop.cloud.machines() == [] == laptop.clusters("--platform")

    said = laptop.megam(*laptop.create, "--platform", "--join-timeout", "1s", code=1).stderr
    assert "| Kernel panic: no init" in said and laptop.cloud.machines() == []
    assert [each["state"] for each in laptop.clusters("--platform")] == ["failed"] and laptop.clusters() == []

    with Browser(processes) as browser:
        browser.log_in(gateway.login_link())
        browser.go("#/clusters")
        browser.see("Kernel panic: no init")
        browser.press("Create a cluster…")
        browser.fill("Name", "shop")
        browser.confirm("Create")
        browser.see("waiting for SSH")
        browser.press("Destroy… shop")
        browser.see(laptop.cloud.machines()[0]["name"], "dialog")
        browser.confirm("Destroy")
        browser.see("No clusters")
        assert browser.errors() == [] == laptop.cloud.machines()


def test_ssh_takes_the_address_from_a_dead_machine(laptop: Laptop, processes: Processes) -> None:
    def holder() -> str | None:
        with laptop.cloud.edit() as state:
            return state.get("address", {}).get("machineID")

    laptop.change_cloud(abilities=["address"])
    creation = processes.start([built("megam"), *laptop.create], "create", env=laptop.environment())
    wait_until(lambda: holder(), "the address")
    creation.kill()
    creation.wait()
    [first] = laptop.cloud.machines()
    for state, expected in (("running", first["id"]), ("stopped", "second")):
        laptop.change_cloud(machines=[first | {"id": "second", "name": "second"}, first | {"state": state}])
        laptop.megam("clusters", "ssh", "shop", code=255)
        assert holder() == expected
