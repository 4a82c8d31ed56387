"""The Debian packages on hosts that have nothing but Debian."""

import json
import subprocess

import pytest
from conftest import LATER, PACKAGES, ROOT, SERVICES
from hosts import Host, wait_until

PROGRAMS = ["gulpd", "gulpctl", "gulp-guard", "megamd", "megam", *SERVICES]


def output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def test_lintian_finds_no_error(packages):
    result = subprocess.run(
        ["lintian", "--allow-root", "--fail-on", "error", "--tag-display-limit", "0", *(packages[name] for name in PACKAGES)],
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("unit", sorted(path.name for path in ROOT.glob("cluster/*.service")))
def test_systemd_understands_the_units(tmp_path, unit):
    text = (ROOT / "cluster" / unit).read_text()
    # It also looks whether the program is there, which it need not be on this machine.
    lines = ["ExecStart=/bin/true" if line.startswith("ExecStart=") else line for line in text.splitlines()]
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


def test_programs_are_stripped_and_their_debug_information_is_found(packages, folder, installed):
    for package, program in {"gulp": "gulpd", "megam": "megam"}.items():
        notes = output("readelf", "-n", "-S", "-W", installed.layer / "usr/bin" / program)
        assert ".debug_info" not in notes
        build_id = notes.split("Build ID: ")[1].split()[0]
        files = output("dpkg-deb", "--contents", packages[f"{package}-dbgsym"])
        assert f"/{build_id[:2]}/{build_id[2:]}.debug" in files


def test_installing_starts_nothing(installed):
    for unit in ("gulpd.service", "gulpd-member.service", "megamd.service", *(f"{name}.service" for name in SERVICES)):
        assert not installed.is_active(unit)
        assert installed.run("systemctl", "is-enabled", unit, check=False).returncode != 0
    assert not any(installed.processes(program) for program in PROGRAMS)


def test_there_are_manual_pages_and_completions(installed):
    for page in ("man8/gulpd.8", "man8/gulp-join.8", "man8/gulp-guard.8", "man1/gulpctl.1", "man8/megamd.8", "man1/megam.1"):
        assert (installed.layer / f"usr/share/man/{page}.gz").stat().st_size > 200
    for program in SERVICES:
        assert "endpoints" in output("zcat", installed.layer / f"usr/share/man/man8/{program}.8.gz")
    for program in ("gulpctl", "megam"):
        installed.run("bash", "-n", f"/usr/share/bash-completion/completions/{program}")


def test_a_member_alone_runs_as_its_own_user(folder, layers):
    host = Host(101, folder, layers)
    try:
        host.run("systemctl", "start", "gulpd-member.service")
        wait_until(lambda: host.is_active("gulpd-member.service"), "the member is not ready")
        [gulpd] = host.processes("gulpd")
        assert host.run("stat", "-c", "%U", f"/proc/{gulpd}", "/var/lib/gulpd/member").stdout == "gulp\ngulp\n"
        host.run("gulpctl", "put", "greeting", "hello")
    finally:
        host.end()


def components(host):
    """The processes of the sample's instances, by node."""
    shown = json.loads(host.run("megam", "show", "hello", "-o", "json").stdout)
    running = [instance for instance in shown["instances"] if instance["state"] == "running"]
    return {instance["node"]: instance["report"]["pid"] for instance in running}


def test_a_cluster_runs_the_sample_through_an_upgrade(cluster, later_packages):
    first = cluster[0]
    assert first.run("stat", "-c", "%U", f"/proc/{first.processes('megamd')[0]}").stdout == "gulp\n"
    first.run("megam", "launch", "/usr/share/doc/megam/hello.yaml", "--wait", "--wait-timeout", "60s")
    running = components(first)
    assert len(running) == 2

    for host in cluster:
        gulpd, megamd = host.processes("gulpd"), host.processes("megamd")
        host.install(later_packages["gulp"], later_packages["megam"])
        assert host.run("dpkg-query", "--show", "--showformat=${Version}", "gulp").stdout == LATER
        wait_until(lambda: host.is_active("gulpd.service"), f"{host.address} is not ready after the upgrade")
        assert not set(gulpd) & set(host.processes("gulpd")), "gulpd was not restarted"
        assert len(host.processes("megamd")) == len(megamd) and not set(megamd) & set(host.processes("megamd"))

    wait_until(lambda: components(first) == running, f"after the upgrade it is not {running} that runs")
    for host in cluster:
        if pid := running.get(f"vm{host.number}"):
            assert "serving" in host.run("cat", f"/proc/{pid}/cmdline").stdout


def test_removing_ends_components_and_purging_keeps_data(cluster):
    host = next(host for host in cluster if host.processes("gulp-guard"))
    host.run("dpkg", "--remove", "gulp")
    assert not host.processes("gulpd") and not host.processes("gulp-guard")
    host.run("dpkg", "--purge", "gulp")
    assert host.run("test", "-d", "/var/lib/gulpd/member").returncode == 0
    assert host.run("test", "-e", "/etc/default/gulpd", check=False).returncode != 0


def test_purging_deletes_data_when_it_is_asked_to(installed):
    installed.run("mkdir", "-p", "/var/lib/gulpd/member")
    installed.run("sh", "-c", "echo gulp gulp/purge-data boolean true | debconf-set-selections")
    installed.run("dpkg", "--purge", "gulp")
    assert installed.run("test", "-e", "/var/lib/gulpd", check=False).returncode != 0
