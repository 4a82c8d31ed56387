"""Fixtures of the packages' tests: the packages, a host that has them, and a cluster of three.

make test-packages
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from hosts import Host, Network, wait_until

ROOT = Path(__file__).parents[2]
# Made by cluster/install-deps.sh.
DEBIAN = ROOT / ".build-packages/bookworm"
LATER = "99.0"
SERVICES = ("megam-gateway", "megam-analytics")
PACKAGES = ("gulp", "megam", *SERVICES)


@pytest.fixture(scope="session")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("packages")
    yield folder
    shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="session")
def packages(folder):
    """The package files by name, as `make deb` makes them but packed in less time."""
    subprocess.run(
        ["bash", "cluster/debian/build.sh"],
        cwd=ROOT,
        check=True,
        stdin=subprocess.DEVNULL,
        env=os.environ | {"PACKAGES": str(folder / "deb"), "PACKAGE_PACKING": "-Zxz -z0"},
    )
    return {path.name.split("_")[0]: path for path in (folder / "deb").iterdir()}


@pytest.fixture(scope="session")
def later_packages(folder, packages):
    """The same programs in packages of a higher version."""
    later = {}
    for name in PACKAGES:
        content, later[name] = folder / f"{name}-later", folder / f"{name}_{LATER}.deb"
        subprocess.run(["dpkg-deb", "--raw-extract", packages[name], content], check=True)
        control = content / "DEBIAN/control"
        control.write_text(re.sub("^Version: .*", f"Version: {LATER}", control.read_text(), flags=re.MULTILINE))
        subprocess.run(["dpkg-deb", "-Znone", "--build", content, later[name]], check=True, stdout=subprocess.DEVNULL)
        shutil.rmtree(content)
    return later


@pytest.fixture(scope="session")
def installed(folder, packages):
    """A host on which the packages were installed and nothing else was done."""
    assert DEBIAN.exists(), f"no Debian at {DEBIAN}; make it with: cluster/install-deps.sh packages"
    host = Host(100, folder, [DEBIAN])
    host.install(*(packages[name] for name in PACKAGES))
    yield host
    host.end()


@pytest.fixture(scope="session")
def layers(folder, installed):
    """The layers of a root that has the packages; one is a copy, since a running host's own layer may not be used."""
    layer = folder / "installed"
    subprocess.run(["cp", "-a", installed.layer, layer], check=True)
    return [layer, DEBIAN]


def settings(host, members):
    return f"""GULPD_NAME=vm{host.number}
GULPD_INITIAL_CLUSTER={members}
GULPD_LISTEN_PEER_URLS=http://{host.address}:2380
GULPD_INITIAL_ADVERTISE_PEER_URLS=http://{host.address}:2380
GULPD_LISTEN_CLIENT_URLS=http://{host.address}:2379,http://127.0.0.1:2379
GULPD_ADVERTISE_CLIENT_URLS=http://{host.address}:2379
GULPD_AGENT_LISTEN_ADDRESS={host.address}:2390
"""


@pytest.fixture(scope="session")
def cluster(folder, layers):
    """Three hosts with a member and an agent each, and an engine on the first, set up as docs/operating.md says."""
    network = Network()
    hosts = [Host(number, folder, layers, network) for number in (1, 2, 3)]
    members = ",".join(f"vm{host.number}=http://{host.address}:2380" for host in hosts)
    for host in hosts:
        host.write("/etc/default/gulpd", settings(host, members))
        host.run("systemctl", "start", "gulpd.service")
    endpoints = ",".join(f"{host.address}:2379" for host in hosts)
    hosts[0].write("/etc/default/megamd", f"MEGAMD_FLAGS=--endpoints {endpoints}\n")
    hosts[0].run("systemctl", "start", "megamd.service")
    for host in hosts:
        wait_until(lambda: host.is_active("gulpd.service"), f"{host.address} is not ready")
    yield hosts
    for host in hosts:
        host.end()
    network.end()
