"""`megam upgrade` and `megam nodes reboot` on created clusters."""

import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from conftest import PACKAGES, Packages, repack
from internet import ADDRESS
from laptop import PATIENCE, Laptop
from package_site import publishing
from site_assembly import SITE, create, wait_for_site
from waiting import wait_until

pytestmark = pytest.mark.long("rollouts")


def version_of(packages: Packages) -> str:
    return packages["gulpd"].name.split("_")[1]


def rebuild(packages: Packages, folder: Path, suffix: str, change: Callable[[str, Path], object] = lambda name, content: None) -> str:
    """Makes a later build of the packages in a folder, and returns its version. `change` gets each package's name and files."""
    old = version_of(packages)
    folder.mkdir()
    for name in PACKAGES:
        subprocess.run(["dpkg-deb", "--raw-extract", packages[name], folder / name], check=True)
        change(name, folder / name)
        repack(folder / name, folder / packages[name].name.replace(old, old + suffix), lambda text: text.replace(old, old + suffix))
    return old + suffix


def builds(laptop: Laptop) -> dict[str, set[str]]:
    """The versions of the packages on each node that is up."""
    records = [node["record"] for node in laptop.json("nodes")["nodes"] if node["up"]]
    return {record["name"]: {record["system"]["build"], *record["system"]["services"].values()} for record in records}


def wait_for_build(laptop: Laptop, version: str, nodes: int) -> None:
    wait_until(lambda: list(builds(laptop).values()) == [{version}] * nodes, f"all {nodes} nodes to have {version}", seconds=PATIENCE)


def break_programs(name: str, content: Path) -> None:
    """This also makes the packages small. The tests' programs are too large and too slow to send the whole ones through a gateway."""
    for program in (content / "usr/bin").iterdir():
        program.write_text("#!/bin/sh\necho cannot start >&2\nexit 1\n")


def raise_format(name: str, content: Path) -> None:
    break_programs(name, content)
    if (file := content / "usr/share/gulpd/formats").exists():
        file.write_text(re.sub(r"(?m)^archive \d+", "archive 99", file.read_text()))


@pytest.fixture
def publish(laptop: Laptop) -> Iterator[Callable[[Path], str]]:
    """Puts a folder of packages on a web server, and returns its URL."""
    with publishing(laptop.folder / "site") as publish:
        yield publish
    for name in ("later", "same"):
        shutil.rmtree(laptop.folder / name, ignore_errors=True)


def test_broken_packages_are_taken_back_and_good_ones_outlast_the_leader(
    laptop: Laptop, packages: Packages, publish: Callable[[Path], str], capsys: pytest.CaptureFixture
) -> None:
    visitor = create(laptop, 3)
    machines = [laptop.cloud.machines()[name] for name in laptop.wait_for_machines(3, 0)]
    wait_for_build(laptop, version_of(packages), 3)
    rebuild(packages, laptop.folder / "broken", "+broken", break_programs)
    later = rebuild(packages, laptop.folder / "later", "+later")
    instances = [machine.processes("python3") for machine in machines]

    with visitor.load(SITE) as answers:
        before = [machine.unit("gulpd", "MainPID") for machine in machines]
        said = laptop.megam("upgrade", "--packages", str(laptop.folder / "broken"), code=3).stderr
        wait_for_build(laptop, version_of(packages), 3)
        [harmed] = [machine for machine, pid in zip(machines, before) if machine.unit("gulpd", "MainPID") != pid]
        assert f"{harmed.name} did not work with the packages, and has its former ones again" in said and "cannot start" in said

        began = time.monotonic()
        upgrade = laptop.start("upgrade", "--packages", publish(laptop.folder / "later"), until="waiting until the store")
        upgrade.kill()
        upgrade.wait()
        oldest = ["gulpctl", "get", "--prefix", "/megam/engine/leader/", "--sort-by=CREATE", "--limit=1", "--print-value-only"]
        leader = laptop.cloud.machines()[wait_until(lambda: machines[0].run(*oldest, check=False).stdout.strip(), "an engine to lead")]
        leader.run("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "megamd", "gulpd")
        wait_until(lambda: "is done" in laptop.megam("upgrade", code=None).stdout, "the upgrade to end", seconds=2 * PATIENCE)
    with capsys.disabled():
        print(f"\nthree machines are upgraded in {time.monotonic() - began:.0f} s, beside {len(answers)} requests")
    assert {answer[:3] for answer in answers} == {"200"}, [answer for answer in answers if answer[:3] != "200"]
    assert [machine.processes("python3") for machine in machines] == instances
    wait_for_build(laptop, later, 3)
    assert laptop.megam("nodes").stdout.count(later) == 3
    assert any(machine.succeeds("gulpctl", "snapshot", "status", "/var/backups/gulpd-before-upgrade.db") for machine in machines)


def test_a_cluster_goes_forth_grows_goes_back_and_is_rebooted(laptop: Laptop, packages: Packages, publish: Callable[[Path], str]) -> None:
    visitor = create(laptop, 1)
    [machine] = laptop.cloud.machines().values()
    rebuild(packages, laptop.folder / "raised", "+raised", raise_format)
    assert "--raise-formats" in laptop.megam("upgrade", "--packages", str(laptop.folder / "raised"), code=3).stderr
    assert "HTTP 404" in laptop.megam("upgrade", "--packages", f"http://{ADDRESS}/none", code=None).stderr
    assert builds(laptop) == {machine.name: {version_of(packages)}}
    later = rebuild(packages, laptop.folder / "later", "+later")
    laptop.megam("upgrade", "--packages", publish(laptop.folder / "later"))
    laptop.megam("pools", "set", "workers", "--minimum", "1")
    worker = laptop.wait_for_machines(1, 1)[-1]
    wait_for_build(laptop, later, 2)
    assert not laptop.cloud.machines()[worker].path("/var/lib/gulpd-upgrade").exists(), "it has booted with the former packages"
    rebuild(packages, laptop.folder / "same", "")
    laptop.megam("upgrade", "--packages", publish(laptop.folder / "same"))
    wait_for_build(laptop, version_of(packages), 2)

    machine.write("/run/reboot-required", "")
    wait_until(lambda: "waits for a reboot" in laptop.megam("nodes").stdout, "the need to be shown", seconds=PATIENCE)
    said = laptop.megam("nodes", "reboot", "--all").stdout
    assert f"rebooting {worker}" in said
    listed = laptop.megam("nodes").stdout
    assert "waits for a reboot" not in listed and "drain" not in listed
    wait_for_site(visitor)
