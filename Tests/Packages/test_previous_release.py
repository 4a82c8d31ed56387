"""From release 0.3, with its own programs, to today's packages, by the steps of docs/upgrading/upgrade.md."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from conftest import PROGRAMS, ROOT, SERVICES, Packages, build, released_tree, repack
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud, LocalMachine
from site_assembly import SITE, send, wait_for_site
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("previous")

PREVIOUS = ROOT / ".build-released/0.3/bin"


@pytest.fixture(scope="session")
def previous_packages(folder: Path) -> Packages:
    assert PREVIOUS.exists(), "make test-long SHARD=previous builds the programs of 0.3"
    tree = released_tree("0.3", folder / "tree-0.3")
    # The debug programs need the toolchain's libraries, which no package of Debian has. So `megam` brings them, and is upgraded after `gulpd`.
    (tree / "dpkg-shlibdeps").write_text("#!/bin/sh\necho shlibs:Depends=libc6\n")
    (tree / "dpkg-shlibdeps").chmod(0o755)
    # A debug build of its megam refuses to describe all commands, so the package gets no completions and a short manual page.
    script = tree / "cluster/debian/build.sh"
    script.write_text(re.sub(r"completion megam .*|\$\(subcommands megam\)", "", script.read_text()))
    made = build(tree, folder / "0.3", PROGRAMS=str(PREVIOUS), PACKAGE_VERSION="0.3.0", PATH=f"{tree}:{os.environ['PATH']}")
    subprocess.run(["dpkg-deb", "--raw-extract", made["megam"], tree / "megam"], check=True)
    for library in set(re.findall(r"=> /(\S*/swift/linux/\S+)", subprocess.check_output(["ldd", *PREVIOUS.iterdir()], text=True))):
        (tree / "megam" / library).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{library}", tree / "megam" / library)
    repack(tree / "megam", made["megam"], lambda text: text)
    return made


def install(machine: LocalMachine, *files: Path) -> None:
    for file in files:
        shutil.copy(file, machine.path("/var/tmp"))
    machine.run("apt-get", "--yes", "--no-install-recommends", "install", *(f"/var/tmp/{file.name}" for file in files))


def test_a_cluster_of_0_3_is_upgraded_under_load(previous_packages: Packages, packages: Packages, local_cloud: LocalCloud, tmp_path: Path) -> None:
    # The megam of 0.3 looks for the provisioner `local` where its package has it.
    (tmp_path / "usr/bin").mkdir(parents=True)
    shutil.copytree(ROOT / "cluster/megam-local", tmp_path / "usr/share/megam/local")
    laptop = Laptop(tmp_path, local_cloud, Path(shutil.copy(PREVIOUS / "megam", tmp_path / "usr/bin")), previous_packages["gulpd"].parent)
    laptop.megam(*laptop.create, "--machines", "3")
    machines = [local_cloud.machines()[name] for name in laptop.wait_for_machines(3, 0)]
    # The first machine's gateway has port 443.
    first, door, _ = machines
    door.run("gulp-join", "--door")
    send(laptop, "launch", f"[{{host: {SITE}, tls: authority}}]", 3)
    visitor = Visitor(door.address, laptop.megam("certificates", "authority").stdout, source=first.address.rpartition(".")[0] + ".1")
    wait_for_site(visitor)
    key = laptop.megam("keys", "add", "ci").stdout.strip()
    instances = [machine.processes("python3") for machine in machines]

    with visitor.load(SITE) as answers:
        for machine in machines:
            install(machine, packages["gulpd"])
            wait_until(lambda: first.succeeds("gulpctl", "endpoint", "health", "--cluster"), "all members to be healthy", seconds=PATIENCE)
        for machine in machines:
            machine.run("systemctl", "stop", "megamd")
        for machine in machines:
            install(machine, packages["megam"])
        for machine in machines:
            machine.run("systemctl", "start", "megamd")
        for service in reversed(SERVICES):
            install(first, packages[service])
        wait_until(lambda: "site" in laptop.megam("list", code=None).stdout, "the megam of 0.3 to get in", seconds=PATIENCE)
    assert {answer[:3] for answer in answers} == {"200"}, [answer for answer in answers if answer[:3] != "200"]
    assert [machine.processes("python3") for machine in machines] == instances

    laptop.program = PROGRAMS / "megam"
    laptop.environment["MEGAM_KEY"] = key
    assert "running" in laptop.megam("list").stdout
    del laptop.environment["MEGAM_KEY"]
    version = packages["gulpd"].name.split("_")[1]
    wait_until(lambda: "0.3.0" not in (listed := laptop.megam("nodes").stdout) and listed.count(version) == 3, "all builds to be new", seconds=PATIENCE)
    assert "is done" in laptop.megam("upgrade", "--packages", str(packages["gulpd"].parent)).stdout
    laptop.megam("clusters", "destroy", "shop", "--yes")
    assert local_cloud.machines() == {}
