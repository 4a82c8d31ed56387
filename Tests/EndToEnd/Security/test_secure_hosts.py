"""Five hosts boot by one secure URL, run the samples and repair themselves, while their switch records every frame."""

import contextlib
import json
import os
import secrets
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from discovery_harness import run
from harness import READY, ROOT, Processes
from hosts import Host, ip
from launch_harness import Programs
from waiting import wait_until

pytestmark = [pytest.mark.needs_root("it makes hosts out of network namespaces"), pytest.mark.gulpd_only("etcd has no authority")]

GULP_JOIN = ROOT / "cluster/gulp-join"
# Runs in the switch's namespace, where a socket that is bound to no port gets the frames of all.
CAPTURE = """
import socket, sys
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
tap.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
with open(sys.argv[1], "wb", buffering=0) as file:
    while True:
        frame, (_, _, direction, *_) = tap.recvfrom(1 << 17)
        if direction != socket.PACKET_OUTGOING:
            file.write(frame)
"""


class Fleet:
    """Hosts that were booted by gulp-join, and the discovery service on one more."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes, *options: str) -> None:
        *self.hosts, outside = hosts
        self.processes, self.folder = processes, Path(programs.gulpd).parent
        self.capture = processes.directory / "capture"
        processes.start(["nsenter", f"--target={outside.switch.pid}", "--net", sys.executable, "-c", CAPTURE, self.capture], "capture")
        service = f"http://{outside.address}:2379"
        outside.start("service", programs.gulpd, f"--listen-client-urls={service}", f"--advertise-client-urls={service}")
        wait_until(lambda: READY in self.log("service") and self.capture.exists(), "the discovery service and the capture")
        self.url = outside.run(self.folder / "gulpctl", f"--endpoints={service}", "discovery", "new", *options).stdout.strip()
        for host in self.hosts:
            host.start(host.name, *self.on(host, "GULPD_AUTOPILOT_DEAD_AFTER=5s", GULP_JOIN, "--foreground", self.url))
        wait_until(lambda: all(READY in self.log(host.name) for host in self.hosts), "all hosts to be ready")
        for host in self.hosts[:2]:
            host.start(f"engine{host.number}", *self.on(host, "megamd"))

    def on(self, host: Host, *argv: object) -> list:
        """The hosts share one file system, so each has its own folder in place of /var/lib/gulpd."""
        data = host.directory / "data"
        return ["env", f"PATH={self.folder}:{os.environ['PATH']}", f"GULPD_DATA_DIR={data}", f"GULP_CREDENTIALS={data}/credentials", *argv]

    def log(self, name: str) -> str:
        return (self.processes.directory / f"{name}.log").read_text()

    def run(self, host: Host, *argv: object) -> str:
        done = host.run(*self.on(host, "GULPCTL_COMMAND_TIMEOUT=30s", *argv), deadline=200)
        assert done.returncode == 0, f"{argv} on {host.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def voters(self) -> list[Host]:
        members = json.loads(self.run(self.hosts[0], "gulpctl", "member", "list", "-w=json"))["members"]
        return [host for host in self.hosts if any(one.get("name") == host.name and not one.get("isLearner") for one in members)]

    def plant(self) -> dict[str, str]:
        """Sends a key, a value, a secret and a log line between the hosts, and returns them."""
        planted = {kind: f"planted-{kind}-{secrets.token_hex(4)}" for kind in ("key", "value", "secret", "line")}
        first, last = self.hosts[0], self.hosts[-1]
        self.run(first, "gulpctl", "put", planted["key"], planted["value"])
        assert planted["value"] in self.run(last, "gulpctl", "get", planted["key"])
        (first.directory / "secret").write_text(planted["secret"])
        self.run(first, "megam", "secrets", "set", "talk", "word", "--file", "secret")
        # The line is in no specification, so only the agents' ports carry it.
        script = f'echo {planted["line"][::-1]} | rev; echo "length ${{#WORD}}"; exec sleep 1000'.replace("${#", "$${#")
        talk = {"command": ["/bin/sh", "-c", script], "count": 5, "secrets": {"WORD": {"secret": "word"}}}
        (first.directory / "talk.yaml").write_text(json.dumps({"name": "talk", "components": {"talk": talk}}))
        wait_until(lambda: self.run(first, "megam", "nodes").count(" up ") == len(self.hosts), "all nodes")
        self.run(first, "megam", "launch", "talk.yaml", "--wait")
        wait_until(lambda: self.run(last, "megam", "logs", "talk").count(f"length {len(planted['secret'])}") == 5, "the logs")
        wait_until(lambda: planted["line"] in self.run(last, "megam", "logs", "talk"), "the planted line")
        return planted

    def in_the_clear(self, planted: dict[str, str]) -> set[str]:
        frames = self.capture.read_bytes()
        return {kind for kind, text in planted.items() if text.encode() in frames}


@pytest.mark.long("security")
@pytest.mark.parametrize("hosts", [6], indirect=True)
def test_the_capture_finds_everything_in_an_open_cluster(hosts: list[Host], programs: Programs, processes: Processes) -> None:
    fleet = Fleet(hosts, programs, processes)
    planted = fleet.plant()
    wait_until(lambda: fleet.in_the_clear(planted) == set(planted), "all planted texts in the capture")


@pytest.mark.long("security")
@pytest.mark.parametrize("hosts", [6], indirect=True)
def test_five_hosts_run_the_samples_and_repair_themselves_with_nothing_in_the_clear(
    hosts: list[Host], programs: Programs, processes: Processes
) -> None:
    fleet = Fleet(hosts, programs, processes, "--secure")
    founders = fleet.voters()
    assert len(founders) == 3
    planted = fleet.plant() | {"url": fleet.url.split(".")[-2], "password": secrets.token_hex(8), "private key": "PRIVATE KEY"}
    first = fleet.hosts[0]
    fleet.run(first, "gulpctl", "put", "/app/shop/password", planted["password"])
    for sample in ("hello.yaml", "shop/shop.yaml"):
        fleet.run(first, "megam", "launch", ROOT / "cluster/samples" / sample, "--wait")

    for pid in (pid for host in fleet.hosts for pid in host.pids()):
        arguments, variables = (read_process(pid, name) for name in ("cmdline", "environ"))
        assert planted["url"] not in arguments
        assert planted["url"] not in variables or arguments.strip("\0") == "gulpd"

    # The database's volume cannot move, so its host stays.
    lost = next(host for host in founders if not any(".db." in name for name in host.instances()))
    for pid in set(lost.pids()) - {lost.holder.pid}:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    ip(lost.holder, "link set eth0 down")
    fleet.hosts.remove(lost)
    wait_until(lambda: any("self-repair has replaced a voter" in fleet.log(host.name) for host in fleet.hosts), "the repair")
    assert len(fleet.voters()) == 3
    wait_until(lambda: sum(len(host.instances()) for host in fleet.hosts) == 5 + 2 + 4, "all instances to run again")
    for host in fleet.hosts:
        assert planted["value"] in fleet.run(host, "gulpctl", "get", planted["key"])

    # The discovery service speaks plain HTTP, which shows that the capture has worked.
    assert fleet.in_the_clear(planted | {"token": fleet.url.split("#")[0][-32:]}) == {"token"}
    assert fleet.capture.stat().st_size > 100_000


def read_process(pid: int, name: str) -> str:
    try:
        return Path(f"/proc/{pid}/{name}").read_text(errors="replace")
    except OSError:
        return ""


@pytest.mark.parametrize("hosts", [1], indirect=True)
def test_gulp_join_takes_a_public_address_only_with_a_whole_secure_url(hosts: list[Host]) -> None:
    [host] = hosts
    host.move("203.0.113.1")
    base, secret = f"http://203.0.113.9:2379/5ec0de00{'0' * 24}", "ab" * 32
    url = f"{base}#voter.{secret}.size3"

    def join(*arguments: str, expect: int = 0) -> str:
        return run(*host.inside([GULP_JOIN, "--print", *arguments]), expect=expect)

    for whole in (url, f"gulp://203.0.113.9:2379,[2001:db8::9]:2379#worker.{secret}.pin{'0' * 32}"):
        assert f"GULPD_DISCOVERY={whole}\nGULPD_NAME=vm1\nGULPD_LISTEN_PEER_URLS=https://203.0.113.1:2380\n" in join(whole)
    piped = subprocess.run(host.inside([GULP_JOIN, "--print", "-"]), input=url, capture_output=True, text=True, timeout=60)
    assert piped.stdout.strip() == join(url)
    for damaged in (base, f"{base}#", url[:-1], url.replace("#", "%23"), url.replace("voter", "worker"), "gulp://203.0.113.9:2379"):
        assert "copy the whole URL" in join(damaged, expect=2)
    assert secret not in join(f"--url={url}", expect=2)
    assert "--insecure-public" in join(base.replace("5ec0de00", "0" * 8), expect=1)


@pytest.mark.parametrize("hosts", [1], indirect=True)
def test_gulp_join_keeps_a_secure_url_for_root_through_later_calls(hosts: list[Host], programs: Programs) -> None:
    [host] = hosts
    settings, tools = host.directory / "default", host.directory / "tools"
    for folder in (settings, tools):
        folder.mkdir()
    (settings / "gulpd").write_text(f"GULPD_DATA_DIR={host.directory}/data\n")
    (tools / "systemctl").symlink_to("/bin/true")
    url = f"gulp://{host.address}:2479#worker.{'ab' * 32}.pin{'0' * 32}"

    def join(*arguments: str, expect: int = 0) -> str:
        """Runs gulp-join as root, with a /run and an /etc/default of its own and a systemctl that does nothing."""
        script = 'mount -t tmpfs run /run && mkdir -p /run/systemd/system && mount --bind "$0" /etc/default && exec "$@"'
        path = f"PATH={tools}:{Path(programs.gulpd).parent}:{os.environ['PATH']}"
        enclosure = ["nsenter", f"--target={host.holder.pid}", "--net", "--uts", "unshare", "--mount", "sh", "-c", script, settings]
        return run(*enclosure, "env", path, GULP_JOIN, *arguments, expect=expect)

    file = settings / "gulpd-join"
    assert "ab" * 32 not in join(url) and file.stat().st_mode & 0o077 == 0
    written = file.read_text()
    join()
    assert file.read_text() == written and f"GULPD_DISCOVERY={url}\n" in written

    (host.directory / "data/trust").mkdir(parents=True)
    (host.directory / "data/trust/machine.json").write_text('{"machine":{"id":"1","name":"vm1","role":"worker"},"stage":4}')
    assert "admitted with another name" in join("--name=other", expect=1)
    rotated = url.replace("ab", "cd")
    join(rotated)
    host.move("203.0.113.1")
    join("--refresh")
    assert file.read_text() == written.replace(url, rotated).replace("//10.77.0.1:23", "//203.0.113.1:23").replace("=10.77.0.1", "=203.0.113.1")


# The fixture skips the test where no namespaces can be made.
@pytest.mark.long("security")
@pytest.mark.usefixtures("hosts")
def test_cluster_local_boots_a_secure_cluster_whose_hosts_can_all_move(programs: Programs, processes: Processes) -> None:
    variables = [f"PROGRAMS={Path(programs.gulpd).parent}", f"GULP_LOCAL={processes.directory}/local", "SECURE=1"]

    def local(command: str) -> str:
        return run("env", *variables, "GULPCTL_COMMAND_TIMEOUT=90s", ROOT / "cluster/local", *command.split())

    try:
        assert "#" not in local("up 4")
        local("run 1 gulpctl put greeting hello")
        for number in range(1, 5):
            local(f"kill {number}")
            local(f"run {number} ip address flush dev eth0")
            local(f"run {number} ip address add 10.79.0.10{number}/24 dev eth0")
        for number in range(1, 5):
            local(f"boot {number}")
        wait_until(lambda: local("run 1 gulpctl member list").count("https://10.79.0.10") == 6, "the new addresses")
        for number in range(1, 5):
            assert "hello" in local(f"run {number} gulpctl get greeting")
    finally:
        local("down")
