"""Fixtures of the packages' tests: the packages of today and of 0.2, and hosts that have them.

    make test-system PART=packages
    GULP_RELEASED_PROGRAMS=FOLDER make test-system PART=packages   # 0.2's packages hold 0.2's programs, and not today's
"""

import os
import re
import shutil
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))
# The end-to-end tests lend their images, registry and ACME service. They come last, because they have a `hosts` too.
sys.path.append(str(Path(__file__).parents[1] / "EndToEnd"))

from cloud_drivers import installed
from hosts import Host, Network, spawn
from internet import ADDRESS
from laptop import PATIENCE, Laptop
from local_cloud import PROGRAM, LocalCloud, own_network
from waiting import wait_until

ROOT = Path(__file__).parents[2]
PROGRAMS = (ROOT / os.environ.get("PROGRAMS", ".build/release")).resolve()
# Made by cluster/install-deps.sh.
PREPARED = ROOT / ".build-packages"
DEBIAN = PREPARED / "bookworm"
RELEASES = {"0.1": "ed94b3e", "0.2": "fbad3de", "0.3": "c0a773d", "0.4": "aaaa965", "0.5": "df5d36f"}
LATER = "99.0"
SERVICES = ("megam-gateway", "megam-analytics")
PACKAGES = ("gulpd", "megam", *SERVICES)

# Package files by name.
Packages = dict[str, Path]


@pytest.fixture(scope="session")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The folder that all hosts see."""
    assert DEBIAN.exists(), f"no Debian at {DEBIAN}; make it with: cluster/install-deps.sh packages"
    folder = tmp_path_factory.mktemp("packages")
    folder.chmod(0o755)
    yield folder
    shutil.rmtree(folder, ignore_errors=True)


def by_name(folder: Path) -> Packages:
    return {path.name.split("_")[0]: path for path in folder.glob("*.deb")}


def build(tree: Path, target: Path, **variables: str) -> Packages:
    """Makes a tree's packages as `make deb` does, but does not compress them."""
    variables = {"PROGRAMS": str(PROGRAMS), "PACKAGES": str(target), "PACKAGE_PACKING": "-Znone"} | variables
    subprocess.run(["bash", tree / "cluster/debian/build.sh"], check=True, stdin=subprocess.DEVNULL, env=os.environ | variables)
    return by_name(target)


def released_tree(release: str, target: Path) -> Path:
    """Unpacks the files of a release, from which its own script makes packages."""
    # The tests run as root, perhaps in somebody else's clone.
    command = ["git", "-c", f"safe.directory={ROOT}", "archive", RELEASES[release]]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"needs the git history with {RELEASES[release]}, which is release {release}")
    target.mkdir()
    subprocess.run(["tar", "--extract", "--directory", target], input=archive.stdout, check=True)
    return target


def repack(content: Path, target: Path, change: Callable[[str], str]) -> Path:
    """Packs an unpacked package with a changed control file, and deletes the unpacked one."""
    control = content / "DEBIAN/control"
    control.write_text(change(control.read_text()))
    subprocess.run(["dpkg-deb", "-Znone", "--build", content, target], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(content)
    return target


@pytest.fixture(scope="session")
def packages(folder: Path) -> Packages:
    """The shard `shipped` names the folder that `make deb` has filled, so that the hosts install what users get."""
    if shipped := os.environ.get("GULP_SHIPPED_PACKAGES"):
        return by_name(shutil.copytree(ROOT / shipped, folder / "today"))
    return build(ROOT, folder / "today")


@pytest.fixture(scope="session")
def released_packages(folder: Path) -> Packages:
    """0.2's packages, made by 0.2's scripts, with the version that it had."""
    programs = Path(os.environ.get("GULP_RELEASED_PROGRAMS", PROGRAMS)).resolve()
    tree = released_tree("0.2", folder / "tree-0.2")
    # Finding the libraries' packages takes most of the time, and the hosts have them all.
    (tree / "dpkg-shlibdeps").write_text("#!/bin/sh\necho shlibs:Depends=libc6\n")
    (tree / "dpkg-shlibdeps").chmod(0o755)
    version = f"0.1.0+git1.{RELEASES['0.2']}"
    return build(tree, folder / "0.2", PROGRAMS=str(programs), PACKAGE_VERSION=version, PATH=f"{tree}:{os.environ['PATH']}")


@pytest.fixture(scope="session")
def later_packages(folder: Path, packages: Packages) -> Packages:
    """The same programs in packages of a higher version."""
    later = {}
    for name in PACKAGES:
        subprocess.run(["dpkg-deb", "--raw-extract", packages[name], folder / name], check=True)
        later[name] = repack(folder / name, folder / f"{name}_{LATER}.deb", lambda text: re.sub("(?m)^Version: .*", f"Version: {LATER}", text))
    return later


def install_layer(folder: Path, name: str, *packages: Path) -> list[Path]:
    """The layers of a root on which the packages were installed and nothing else was done."""
    network = Network(folder / name, folder)
    try:
        [host] = network.boot(1, [DEBIAN])
        host.install(*packages)
    finally:
        network.end()
    shutil.rmtree(host.layer / "var/log/journal", ignore_errors=True)
    return [host.layer, DEBIAN]


@pytest.fixture(scope="session")
def layers(folder: Path, packages: Packages) -> list[Path]:
    return install_layer(folder, "installed", *(packages[name] for name in PACKAGES))


@pytest.fixture(scope="session")
def released_layers(folder: Path, released_packages: Packages) -> list[Path]:
    return install_layer(folder, "installed-0.2", released_packages["gulp"], released_packages["megam"])


@pytest.fixture
def network(folder: Path, tmp_path: Path) -> Iterator[Network]:
    network = Network(tmp_path / "hosts", folder)
    yield network
    network.end()
    shutil.rmtree(network.folder, ignore_errors=True)


@pytest.fixture
def host(network: Network, layers: list[Path]) -> Host:
    """A host that has today's packages."""
    return network.boot(1, layers)[0]


@pytest.fixture(scope="session")
def local_image() -> list[Path]:
    """The layers of the image of the provisioner `local`. cluster/install-deps.sh has built it, unless its recipe has changed since."""
    return [Path(line) for line in subprocess.check_output([PROGRAM, "image", PREPARED / "local", DEBIAN], text=True).splitlines()]


@pytest.fixture
def local_cloud(local_image: list[Path], tmp_path: Path) -> Iterator[LocalCloud]:
    """The test runs in a network namespace of its own. Ask for fixtures that need the machine's network before this one."""
    with own_network():
        cloud = LocalCloud(tmp_path / "cloud", local_image[0].parent)
        try:
            yield cloud
        finally:
            cloud.end()


@pytest.fixture
def laptop(packages: Packages, local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Laptop]:
    yield Laptop(tmp_path, local_cloud, PROGRAMS / "megam", packages["gulpd"].parent)
    # pytest shows this if a test has failed.
    for machine in local_cloud.machines().values():
        print(machine.run("journalctl", "--no-pager", "--lines=60", "--unit=gulpd*", "--unit=megam*", check=False).stdout)


@pytest.fixture
def bucket(laptop: Laptop) -> Iterator[str]:
    """An S3 bucket that the machines reach."""
    subprocess.run(["ip", "address", "replace", ADDRESS, "dev", "lo"], check=True)
    variables = {"PATH": "/usr/bin", "HOME": str(laptop.folder), "AWS_EC2_METADATA_DISABLED": "true"}
    moto = spawn(installed("moto") / "bin/python", "-m", "moto.server", "-H", ADDRESS, "-p", "9000", env=variables, stderr=subprocess.DEVNULL)

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((ADDRESS, 9000)) == 0

    try:
        wait_until(listens, "moto to listen", seconds=PATIENCE)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(urllib.request.Request(f"http://{ADDRESS}:9000/backups", method="PUT")).close()
        yield f"s3:http://{ADDRESS}:9000/backups/shop"
    finally:
        moto.kill()
        moto.wait()
