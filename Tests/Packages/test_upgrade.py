"""From the earlier releases to today's packages. 0.2's package `gulp` has the name of one of Debian's, and scripts that destroy."""

import hashlib
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from conftest import DEBIAN, PREPARED, PROGRAMS, ROOT, Packages, released_tree, repack
from hosts import Host, Network
from steps import DEFAULTS, JOINED, found_cluster, launch_keeper, wait_for_keeper

OWN_SETTING = "GULPD_AGENT_LABELS=rack=7\n"


@pytest.fixture(scope="session")
def archive(folder: Path) -> Path:
    """An archive for apt with Debian's gulp, the JavaScript tool. The hosts have no network, so it comes without its dependencies."""
    archive = folder / "archive"
    shutil.copytree(PREPARED / "gulp", archive / "content", symlinks=True)
    package = repack(archive / "content", archive / "gulp.deb", lambda text: re.sub("(?m)^Depends: .*\n", "", text))
    fields = subprocess.check_output(["dpkg-deb", "--field", package], text=True)
    content = package.read_bytes()
    (archive / "Packages").write_text(f"{fields}Filename: ./gulp.deb\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n")
    return archive


@pytest.fixture
def old(network: Network, released_layers: list[Path], archive: Path) -> Host:
    """A cluster of one with 0.2's packages, a setting of its own and a running instance. Its purge would delete the data."""
    [host] = network.boot(1, released_layers)
    host.write("/etc/apt/sources.list", f"deb [trusted=yes] file:{host.mounted(archive)} ./\n")
    apt(host, "update")
    host.write(DEFAULTS, host.read(DEFAULTS) + OWN_SETTING)
    host.run("sh", "-c", "echo gulp gulp/purge-data boolean true | debconf-set-selections")
    found_cluster(host)
    host.run("gulpctl", "put", "greeting", "hello")
    launch_keeper(host)
    return host


def apt(host: Host, *arguments: str) -> str:
    return host.run("apt-get", "--yes", *arguments).stdout


def version(host: Host, package: str) -> str:
    return host.run("dpkg-query", "--show", "--showformat=${Version}", package).stdout


def settings(host: Host) -> list[str]:
    return [host.read(DEFAULTS), host.read(JOINED)]


def assert_whole(host: Host, before: list[str], starts: int) -> None:
    """The package's gulpd runs with the data and settings from before, and the instance has started so often."""
    assert settings(host) == before
    assert host.run("systemctl", "is-enabled", "gulpd", "megamd").stdout == "enabled\nenabled\n"
    host.wait_for_store()
    assert host.run("readlink", f"/proc/{host.unit('gulpd', 'MainPID')}/exe").stdout == "/usr/bin/gulpd\n"
    assert host.run("gulpctl", "get", "greeting").stdout == "greeting\nhello\n"
    wait_for_keeper(host, starts)


def test_only_the_reboot_stops_a_component_from_0_2_to_a_purge_of_debians_gulp(old: Host, packages: Packages) -> None:
    before = settings(old)
    assert "apt purge gulp" in apt(old, "install", old.mounted(packages["gulpd"]), old.mounted(packages["megam"]))
    assert_whole(old, before, starts=1)
    old.reboot()
    assert_whole(old, before, starts=2)

    gulpd = old.processes("gulpd")
    apt(old, "upgrade", "--with-new-pkgs")
    apt(old, "autoremove", "--purge")
    assert version(old, "gulp").startswith("4.")
    assert_whole(old, before, starts=2)
    apt(old, "purge", "gulp")
    assert_whole(old, before, starts=2)
    assert old.processes("gulpd") == gulpd
    assert old.succeeds("test", "-r", re.search(r"/usr/share/doc/\S+\.md", before[0])[0])


def test_the_old_package_is_purged_without_harm_even_if_it_was_installed_again(old: Host, packages: Packages, released_packages: Packages) -> None:
    before = settings(old)
    old.install(packages["gulpd"])
    apt(old, "purge", "gulp")
    assert_whole(old, before, starts=1)
    old.install(released_packages["gulp"])
    apt(old, "purge", "gulp")
    assert_whole(old, before, starts=1)
    assert old.run("dpkg", "--verify", "gulpd").stdout.count("missing") == 0


def test_an_old_package_that_was_only_removed_is_purged_without_harm(old: Host, packages: Packages) -> None:
    before = settings(old)
    apt(old, "remove", "gulp")
    apt(old, "install", old.mounted(packages["gulpd"]))
    assert not old.is_active("gulpd")
    old.run("systemctl", "start", "gulpd")
    apt(old, "purge", "gulp")
    assert_whole(old, before, starts=2)


@pytest.mark.long("packages")
def test_gulpd_takes_over_after_debians_gulp_has_replaced_the_old_package(old: Host, packages: Packages) -> None:
    before = settings(old)
    apt(old, "upgrade")
    assert not old.path("/usr/bin/gulpd").exists()
    apt(old, "install", old.mounted(packages["gulpd"]))
    assert_whole(old, before, starts=1)
    apt(old, "purge", "gulp")
    assert_whole(old, before, starts=1)


@pytest.mark.long("packages")
def test_the_package_replaces_the_files_that_0_1_had_copied_by_hand(network: Network, packages: Packages, tmp_path: Path) -> None:
    tree = released_tree("0.1", tmp_path / "tree")
    [host] = network.boot(1, [DEBIAN])
    for program in ("gulpd", "gulp-guard", "gulpctl", "megamd", "megam"):
        shutil.copy(PROGRAMS / program, host.path("/usr/local/bin"))
    for unit in ("gulpd.service", "megamd.service"):
        shutil.copy(tree / "cluster" / unit, host.path("/etc/systemd/system"))
    host.write(DEFAULTS, "GULPD_NAME=first\n")
    host.write("/etc/default/megamd", "MEGAMD_FLAGS=--endpoints 127.0.0.1:2379\n")
    host.run("systemctl", "enable", "--now", "gulpd")
    launch_keeper(host)

    for name in ("gulpd", "megam"):
        shutil.copy(packages[name], host.path("/root"))
    steps = re.search(r"\n\n((?:    .*\n)+)", (ROOT / "docs/upgrading/from-older.md").read_text())[1]
    assert "starts /usr/local/bin/gulpd" in host.run("bash", "-ec", f"cd /root; exec 2>&1\n{steps}").stdout
    assert host.read(DEFAULTS) == "GULPD_NAME=first\n"
    for unit in ("gulpd", "megamd"):
        assert host.run("readlink", f"/proc/{host.unit(unit, 'MainPID')}/exe").stdout == f"/usr/bin/{unit}\n"
    wait_for_keeper(host, starts=1)
    host.reboot()
    wait_for_keeper(host, starts=2)
