"""The Debian packages on hosts that have nothing but Debian."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import LATER, PACKAGES, ROOT, SERVICES, Packages
from conftest import PROGRAMS as BUILT
from hosts import Host, Network
from steps import DEFAULTS, launch_keeper
from waiting import wait_until

PROGRAMS = ["gulpd", "gulpctl", "gulp-guard", "megamd", "megam", *SERVICES]


@pytest.fixture(scope="module")
def installed(folder: Path, layers: list[Path]) -> Iterator[Host]:
    """A host on which the packages were installed and nothing else was done."""
    network = Network(folder / "untouched", folder)
    yield network.boot(1, layers)[0]
    network.end()


@pytest.fixture
def cluster(network: Network, layers: list[Path]) -> list[Host]:
    """Three hosts with a member and an agent each, and an engine on the first, set up as docs/operate/operating.md says."""
    hosts = network.boot(3, layers)
    members = ",".join(f"{host.name}=http://{host.address}:2380" for host in hosts)
    for host in hosts:
        host.write(DEFAULTS, settings(host, members))
        host.run("systemctl", "--no-block", "start", "gulpd.service")
    endpoints = ",".join(f"{host.address}:2379" for host in hosts)
    hosts[0].write("/etc/default/megamd", f"MEGAMD_FLAGS=--endpoints {endpoints}\n")
    hosts[0].run("systemctl", "start", "megamd.service")
    wait_until(lambda: hosts[0].run("megam", "nodes", check=False).stdout.count(" up ") == 3, "the nodes to be up")
    return hosts


def settings(host: Host, members: str) -> str:
    return f"""GULPD_NAME={host.name}
GULPD_INITIAL_CLUSTER={members}
GULPD_LISTEN_PEER_URLS=http://{host.address}:2380
GULPD_INITIAL_ADVERTISE_PEER_URLS=http://{host.address}:2380
GULPD_LISTEN_CLIENT_URLS=http://{host.address}:2379,http://127.0.0.1:2379
GULPD_ADVERTISE_CLIENT_URLS=http://{host.address}:2379
GULPD_AGENT_LISTEN_ADDRESS={host.address}:2390
"""


def output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def test_debian_has_no_package_of_our_names(packages: Packages) -> None:
    # madison lists the archives' packages alone, and not those that were installed from files.
    assert output("apt-cache", "madison", "gulp"), "apt has no lists of Debian's packages; run apt-get update"
    assert output("apt-cache", "madison", *packages) == "", "apt upgrade would replace ours"


def test_programs_and_packages_have_one_version(installed: Host) -> None:
    version = re.search(r'version = "(.*)"', (ROOT / "Sources/Utilities/Release/Release.swift").read_text())[1]
    for command in ("gulpd --version", "gulpctl version", "megam --version"):
        assert installed.run(*command.split()).stdout.splitlines()[0].split()[-1] == version
    for package in PACKAGES:
        assert installed.run("dpkg-query", "--show", "--showformat=${Version}", package).stdout.split("+")[0] == version


@pytest.mark.long("packages")
def test_lintian_finds_no_error(packages):
    # Only the tests' packages are not compressed.
    uncompressed = "--suppress-tags=uses-no-compression-for-control-tarball,uses-no-compression-for-data-tarball"
    result = subprocess.run(
        ["lintian", "--allow-root", "--fail-on", "error", "--tag-display-limit", "0", uncompressed, *(packages[name] for name in PACKAGES)],
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("unit", sorted(path.name for path in ROOT.glob("cluster/*.service")))
def test_systemd_understands_the_units(tmp_path, unit):
    text = (ROOT / "cluster" / unit).read_text()
    # It also looks whether the program is there, which it need not be on this machine.
    lines = [re.sub("^(ExecStart(Pre)?)=.*", r"\1=/bin/true", line) for line in text.splitlines()]
    (tmp_path / unit).write_text("\n".join(lines) + "\n")
    result = subprocess.run(["systemd-analyze", "verify", "--man=no", tmp_path / unit], capture_output=True, text=True)
    assert (result.returncode, result.stdout + result.stderr) == (0, "")
    assert "StartLimitIntervalSec=0" in lines, "five quick failures would leave the unit dead"
    assert "gulpd" not in unit or "RestartPreventExitStatus=0" in lines, "a removed member would be restarted for ever"
    assert "TasksMax=infinity" in lines and any(line.startswith("LimitNOFILE=") for line in lines)


def test_the_programs_run_without_a_toolchain(installed):
    for program in PROGRAMS:
        assert "shared librar" not in installed.run(program, "--help", check=False).stderr
        libraries = installed.run("ldd", f"/usr/bin/{program}").stdout
        assert "swift" not in libraries.lower() and "not found" not in libraries


def test_programs_are_stripped_and_their_debug_information_is_found(packages, installed):
    for program in ("gulpd", "megam", "gulp-guard"):
        notes = output("readelf", "-n", "-S", "-W", installed.path(f"/usr/bin/{program}"))
        assert ".debug_info" not in notes
        build_id = notes.split("Build ID: ")[1].split()[0]
        files = output("dpkg-deb", "--contents", packages["gulpd-dbgsym"])
        assert f"/{build_id[:2]}/{build_id[2:]}.debug" in files


def test_gulpd_exports_what_replaces_a_librarys_symbols_and_nothing_of_swift(installed: Host) -> None:
    symbols = output("nm", "--dynamic", "--defined-only", "--format=just-symbols", installed.path("/usr/bin/gulpd")).split()
    assert "malloc" in symbols
    assert sum(symbol.startswith("$s") for symbol in symbols) == 0


def test_rocksdb_is_linked_in_and_calls_our_checksum(packages: Packages) -> None:
    assert "rocksdb" not in output("dpkg-deb", "--field", packages["gulpd"], "Depends")
    caller = "--disassemble=_ZNK7rocksdb13BlobLogRecord12CheckBlobCRCEv"
    called = re.findall(r"\t(?:call|bl)\s.*<(\w*crc32c6Extend\w*)>", output("objdump", caller, BUILT / "gulpd"))
    assert set(called) == {"__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm"}


def test_installing_starts_nothing(installed, packages):
    installed.install(*(packages[name] for name in PACKAGES))
    for unit in ("gulpd.service", "gulpd-member.service", "gulp-door.service", "megamd.service", *(f"{name}.service" for name in SERVICES)):
        assert not installed.is_active(unit)
        assert installed.run("systemctl", "is-enabled", unit, check=False).returncode != 0
    assert not any(installed.processes(program) for program in PROGRAMS)


def test_there_are_manual_pages_and_completions(installed):
    for page in ("man8/gulpd.8", "man8/gulp-join.8", "man8/gulp-setup.8", "man8/gulp-guard.8", "man1/gulpctl.1", "man8/megamd.8", "man1/megam.1"):
        assert installed.path(f"/usr/share/man/{page}.gz").stat().st_size > 200
    for program in SERVICES:
        assert "endpoints" in output("zcat", installed.path(f"/usr/share/man/man8/{program}.8.gz"))
    for program in ("gulpctl", "megam"):
        installed.run("bash", "-n", f"/usr/share/bash-completion/completions/{program}")


def test_a_member_alone_runs_as_its_own_user(host):
    host.run("systemctl", "start", "gulpd-member.service")
    [gulpd] = host.processes("gulpd")
    assert host.run("stat", "-c", "%U", f"/proc/{gulpd}", "/var/lib/gulpd/member").stdout == "gulp\ngulp\n"
    host.run("gulpctl", "put", "greeting", "hello")


def components(host):
    """The processes of the sample's instances, by node."""
    shown = json.loads(host.run("megam", "show", "hello", "-o", "json").stdout)
    running = [instance for instance in shown["instances"] if instance["state"] == "running"]
    return {instance["node"]: instance["report"]["pid"] for instance in running}


@pytest.mark.long("packages")
def test_a_cluster_runs_the_sample_through_an_upgrade(cluster, later_packages):
    first = cluster[0]
    assert first.run("stat", "-c", "%U", f"/proc/{first.processes('megamd')[0]}").stdout == "gulp\n"
    first.run("megam", "launch", "/usr/share/doc/megam/hello.yaml", "--wait", "--wait-timeout", "60s")
    running = components(first)
    assert len(running) == 2

    for host in cluster:
        gulpd, megamd = host.processes("gulpd"), host.processes("megamd")
        host.install(later_packages["gulpd"], later_packages["megam"])
        assert host.run("dpkg-query", "--show", "--showformat=${Version}", "gulpd").stdout == LATER
        host.wait_for_store()
        assert not set(gulpd) & set(host.processes("gulpd")), "gulpd was not restarted"
        assert len(host.processes("megamd")) == len(megamd) and not set(megamd) & set(host.processes("megamd"))

    wait_until(lambda: components(first) == running, f"{running} to run after the upgrade")
    for host in cluster:
        if pid := running.get(f"vm{host.number}"):
            assert "serving" in host.run("cat", f"/proc/{pid}/cmdline").stdout


def test_the_store_has_the_priority_of_its_unit_and_no_component_inherits_it(host: Host) -> None:
    def niceness(program: str) -> dict[str, int]:
        """By the thread's name."""
        [pid] = host.processes(program)
        lines = host.run("sh", "-c", f"cat /proc/{pid}/task/*/stat", check=False).stdout
        return {name: int(fields.split()[16]) for name, fields in re.findall(r"\((.*)\) (.*)", lines)}

    host.run("systemctl", "start", "gulpd.service")
    launch_keeper(host)
    threads = niceness("gulpd")
    loops = [name for name in threads if name.startswith("NIO-ELT")]
    assert loops and {threads[name] for name in ["consensus", "log", "apply", *loops]} == {-10}
    assert set(niceness("gulp-guard").values()) == set(niceness("sleep").values()) == {0}


def test_removing_ends_components_and_purging_keeps_data(host):
    host.run("systemctl", "start", "gulpd.service")
    launch_keeper(host)
    host.run("dpkg", "--remove", "gulpd")
    assert not host.processes("gulpd") and not host.processes("gulp-guard") and not host.processes("sleep")
    host.run("dpkg", "--purge", "gulpd")
    assert host.run("test", "-d", "/var/lib/gulpd/member").returncode == 0
    assert host.run("test", "-e", "/etc/default/gulpd", check=False).returncode != 0


def test_purging_deletes_data_when_it_is_asked_to(host):
    host.run("mkdir", "-p", "/var/lib/gulpd/member")
    host.run("sh", "-c", "echo gulpd gulpd/purge-data boolean true | debconf-set-selections")
    host.run("dpkg", "--purge", "gulpd")
    assert host.run("test", "-e", "/var/lib/gulpd", check=False).returncode != 0
