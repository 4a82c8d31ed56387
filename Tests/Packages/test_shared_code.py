"""Each package installs alone, and together they keep one copy of the program: docs/contributing/decisions/packages.md."""

import subprocess
from pathlib import Path

import pytest
from conftest import DEBIAN, LATER, PACKAGES, SERVICES, Packages, repack
from hosts import Host, Network

PROGRAMS = {"gulpd": ["gulpd", "gulpctl"], "megam": ["megam", "megamd"]} | {name: [name] for name in SERVICES}
UNITS = {"gulpd": "gulpd-member", "megam": "megamd"} | {name: name for name in SERVICES}


@pytest.fixture
def bare(network: Network) -> Host:
    return network.boot(1, [DEBIAN])[0]


@pytest.fixture(scope="module")
def other_build(folder: Path, packages: Packages) -> Packages:
    """A later version whose program differs by some bytes at its end."""
    built = {}
    for name in ("gulpd", "megam"):
        content = folder / f"other-{name}"
        subprocess.run(["dpkg-deb", "--raw-extract", packages[name], content], check=True)
        with open(content / "usr/bin" / name, "ab") as program:
            program.write(b"other")
        built[name] = repack(content, folder / f"other-{name}.deb", lambda text: text.replace("\nVersion: ", f"\nVersion: {LATER}+"))
    return built


def file_of(host: Host, path: str) -> int:
    return int(host.run("stat", "--dereference", "--format=%i", path).stdout)


def files(host: Host, *packages: str) -> set[int]:
    return {file_of(host, f"/usr/bin/{program}") for package in packages for program in PROGRAMS[package]}


def running_file(host: Host, package: str) -> int:
    return file_of(host, f"/proc/{host.unit(UNITS[package], 'MainPID')}/exe")


def test_packages_that_come_one_by_one_share_one_file_and_go_one_by_one(bare: Host, packages: Packages) -> None:
    order = ["megam-analytics", "megam-gateway", "gulpd", "megam"]
    for count, name in enumerate(order, 1):
        bare.install(packages[name])
        assert bare.succeeds(name, "--version") and len(files(bare, *order[:count])) == 1
    assert "/usr/bin/" not in bare.run("dpkg", "--verify", *PACKAGES, check=False).stdout
    for count, name in enumerate(order[:-1], 1):
        bare.run("dpkg", "--purge", name)
        assert not bare.path(f"/usr/bin/{name}").exists() and all(bare.succeeds(left, "--version") for left in order[count:])


@pytest.mark.long("packages")
def test_an_upgrade_of_gulpd_leaves_the_services_their_code(bare: Host, packages: Packages, other_build: Packages) -> None:
    bare.install(*(packages[name] for name in PACKAGES))
    bare.run("systemctl", "start", *UNITS.values())
    [old] = files(bare, *PACKAGES)
    assert {running_file(bare, name) for name in PACKAGES} == {old}

    bare.install(other_build["gulpd"])
    bare.run("systemctl", "restart", "megamd")
    assert files(bare, "megam", *SERVICES) == {running_file(bare, "megam")} == {old}
    assert files(bare, "gulpd") == {running_file(bare, "gulpd")} != {old}

    bare.install(packages["gulpd"])
    assert files(bare, *PACKAGES) == {running_file(bare, "gulpd")} == {old}

    bare.install(other_build["gulpd"])
    bare.install(other_build["megam"])
    assert len(files(bare, "gulpd", "megam") | {running_file(bare, "gulpd"), running_file(bare, "megam")}) == 1
    assert files(bare, *SERVICES) == {old}


@pytest.mark.long("packages")
def test_a_name_with_an_admins_mode_keeps_its_own_file(bare: Host, packages: Packages) -> None:
    bare.run("dpkg-statoverride", "--add", "root", "adm", "750", "/usr/bin/megam-gateway")
    bare.install(packages["gulpd"], packages["megam-gateway"])
    assert bare.run("stat", "--format=%a", "/usr/bin/gulpd", "/usr/bin/megam-gateway").stdout == "755\n750\n"


@pytest.mark.long("packages")
def test_a_missing_library_stops_only_the_programs_that_use_it(bare: Host, packages: Packages) -> None:
    bare.install(packages["megam"], packages["megam-analytics"])
    bare.run("sh", "-c", "rm /usr/lib/*/libsqlite3.so.* /usr/lib/*/libpq.so.*")
    assert bare.succeeds("megam", "--version") and bare.succeeds("megamd", "--version")
    refused = bare.run("megam-analytics", "--version", check=False)
    assert refused.returncode == 127 and "apt install libsqlite3-0" in refused.stderr
