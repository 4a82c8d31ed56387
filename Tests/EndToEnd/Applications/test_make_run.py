"""Types the README's commands for `make run` as a user with sudo, and checks what such a run opens and leaves behind."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import guestbook_images
import pytest
from certificates import Authority
from container_harness import PODMAN_SETTINGS, Registry, busybox_layer, require_containers
from harness import ROOT, Server
from hosts import Host, ip
from own_computer import Computer, Terminal
from waiting import Complaint, wait_until

pytestmark = [
    pytest.mark.needs_root("it makes hosts and runs a container engine"),
    pytest.mark.gulpd_only("etcd has no agent"),
    pytest.mark.parametrize("hosts", [2], indirect=True),
]

HUB = "registry-1.docker.io"
BARE = "GULP_SAMPLE=- GULP_GATEWAY=- GULP_ANALYTICS=-"
GUESTBOOK, NOTES = "http://guestbook.localhost:8000/", "http://notes.localhost:8000/"


@pytest.fixture
def computer(server: Server, hosts: list[Host]) -> Iterator[Computer]:
    """The first host. The second is its neighbour."""
    require_containers()
    if not (shutil.which("sudo") and shutil.which("catatonit")):
        pytest.skip("sudo or catatonit not found; run make deps-system")
    made = Computer(hosts[0], Path(server.binary).parent)
    yield made
    made.holder.kill()


def serve_images(host: Host, computer: Computer) -> None:
    """Lets `host` stand in for Docker Hub and for pip's index."""
    registry = Registry(host.processes)
    guestbook_images.push(registry, host.address)
    guestbook_images.write_packages(host.directory)
    identity = Authority(host.directory / "hub").issue("hub", (f"DNS:{HUB}",))
    listener = {"addr": f"{host.address}:443", "tls": {"certificate": str(identity.cert), "key": str(identity.key)}}
    settings = {key: value for key, value in registry.private_settings.items() if key != "auth"}
    (host.directory / "hub.json").write_text(json.dumps(settings | {"http": listener}))
    for argv in ["docker-registry", "serve", "hub.json"], ["busybox", "httpd", "-f"]:
        host.processes.start(["nsenter", f"--target={host.holder.pid}", "--net", *argv], "hub", cwd=host.directory)
    wait_until(lambda: len(host.run("ss", "-Hltn").stdout.splitlines()) == 2, "the stand-ins to listen")
    computer.run(f"echo {host.address} {HUB} >>/etc/hosts; install -D {identity.ca} /etc/containers/certs.d/docker.io/ca.crt", uid=0)


def readme_commands() -> list[str]:
    """Returns the commands of "Try it" without other targets of make, and the example of etcdctl."""
    text = (ROOT / "README.md").read_text()
    section = text.partition("\n## Try it\n")[2].partition("\n## ")[0]
    return re.findall(r"(?m)^    (?!make (?!run)|etcdctl )(.+)", section) + re.findall(r"(?m)^    (etcdctl .+)", text)


def guestbook_commands() -> list[str]:
    return re.findall(r"(?m)^    (.*guestbook.*)", (ROOT / "docs/start/local.md").read_text())


def assert_closed_to(neighbour: Host, computer: Computer) -> None:
    """Everything listens on loopback, and a neighbour with a route to the containers does not reach them."""
    listeners = [line.split()[4] for line in computer.run("ss -Hltun").splitlines()]
    assert "127.0.0.1:8000" in listeners and all(address.startswith("127.0.0.1:") for address in listeners), listeners
    published = [rule for rule in computer.run("iptables -t nat -S", uid=0).splitlines() if "-j DNAT" in rule]
    assert published and all("-d 127.0.0.1/32" in rule for rule in published), published
    (web,) = [rule.split()[-1] for rule in published if rule.endswith(":8000")]
    assert "Notes" in computer.run(f"curl -sS http://{web}/")
    ip(neighbour.holder, f"route add default via {computer.host.address}")
    assert "Notes" not in neighbour.run("curl", "--noproxy", "*", "--max-time", "2", f"http://{web}/").stdout


@pytest.mark.long("features")
def test_the_readme_needs_no_registry_and_a_stop_leaves_only_data(computer: Computer, hosts: list[Host]) -> None:
    """The computer has no name server. The first run ends by Ctrl-C, and the second with its terminal."""
    before = computer.state()
    start, export, *commands = readme_commands()
    terminal = Terminal(computer, start)
    terminal.expect("#/login?token=")
    for line in ("containers work", "hello serves", "shop serves", "site serves"):
        assert f"run: {line}" in terminal.text, terminal.text
    assert "warning" not in terminal.text and len(terminal.text.splitlines()) < 30, terminal.text
    said = {command.split()[0]: computer.run(f"{export}\n{command}") for command in commands}
    assert "<li>hello</li>" in said["curl"] and said["etcdctl"] == "OK\n"
    computer.run(f"{export}\nsed -i s/=Notes/='\"My Notes\"'/ cluster/samples/notes/index.cgi; megam deploy cluster/samples/notes")
    page = computer.run(f"curl -fsSL --data-urlencode 'note=<b>Ada</b> & $(me)' {NOTES}")
    assert "<h1>My Notes</h1>" in page and "<li>hello</li>\n<li>&lt;b>Ada&lt;/b> &amp; $(me)</li>" in page, page
    assert "Send a whole form" in computer.run(f"curl -sS -F note=lost {NOTES}")
    log = computer.run(f"{export}\nmegam logs notes")
    assert "url:/" in log and "gulp: " not in log, log

    refusal = computer.run(f"{export}\n" + "\n".join(guestbook_commands()[:2]), code=1).splitlines()[-1]
    assert re.match(r"megam: deployment 1 of guestbook has failed: the registry docker.io cannot be reached \(", refusal), refusal
    assert refusal.count("docker.io") == 1, refusal

    assert_closed_to(hosts[1], computer)
    assert computer.run("stat -c '%U %a' .run-secure/m1/credentials/admin.pem") == "ada 600\n"
    terminal.interrupt()
    assert "run: stopped, data kept" in terminal.text and not re.search("the cluster is open|backup-password", terminal.text), terminal.text
    assert computer.state() == before

    assert "is root's; add ROOT=1" in computer.run("make run SECURE=1", code=2)
    terminal = Terminal(computer, f"{BARE} {start}")
    terminal.expect("run: containers work")
    wait_until(lambda: "<li>hello</li>" in computer.run(f"curl -s {NOTES} || true"), "the note of the first run", seconds=600)
    computer.run("nft delete table inet gulp_run", uid=0)
    terminal.expect("the containers are closed again")
    assert "drop" in computer.run("nft list table inet gulp_run", uid=0)
    terminal.close()
    wait_until(lambda: (now := computer.state()) == before or Complaint(set(now) ^ set(before)), "the end of the run")


@pytest.mark.long("applications")
def test_the_manual_leads_to_the_guestbook_where_there_is_a_registry(computer: Computer, hosts: list[Host]) -> None:
    serve_images(hosts[1], computer)
    before = computer.state()
    start, export, *_ = readme_commands()
    terminal = Terminal(computer, f"GULP_SAMPLE=- {start}")
    terminal.expect("#/login?token=")
    computer.run("\n".join([export, *guestbook_commands()]))
    assert computer.run(f"curl -sS -d 'Ada was here' {GUESTBOOK}") == "Thank you.\n"
    computer.run(f"{export}\nmegam exec -n guestbook.web -- wget -qO /dev/null http://{hosts[1].address}/hub.json")
    terminal.interrupt()
    assert computer.state() == before

    terminal = Terminal(computer, f"{BARE} {start}")
    wait_until(lambda: "Ada was here" in computer.run(f"curl -s {GUESTBOOK} || true"), "the entry of the first run", seconds=600)
    terminal.interrupt()


@pytest.mark.long("features")
def test_without_root_it_runs_processes_as_the_user_and_says_why(computer: Computer) -> None:
    """Root then refuses that data, and a folder that others can change."""
    before = computer.state()
    terminal = Terminal(computer, f"{BARE} make run")
    terminal.expect("every user of this computer can run programs through it as ada")
    assert "run: no containers, only processes: containers need root" in terminal.text
    assert set(computer.run("ps -C gulpd,megamd -o user=").split()) == {"ada"}
    terminal.interrupt()
    assert computer.state() == before
    assert "is ada's; start it as ada" in computer.run("make run ROOT=1", code=2)
    assert "other users can change" in computer.run("mkdir -m 777 common; GULP_RUN_DIR=common/run make run ROOT=1", code=2)
    assert "gulp/cluster, and so what runs as root" in computer.run("chmod 777 cluster; GULP_RUN_DIR=/var/lib/run make run ROOT=1", code=2)
    assert "ROOT takes 1 or 0" in computer.run("make run ROOT=no", code=2)


@pytest.mark.long("features")
def test_the_samples_run_although_roots_path_has_a_python_that_is_closed_to_them(computer: Computer) -> None:
    computer.run("mkdir bin; ln -s /usr/bin/python3 bin")
    settings = f"{BARE} GULP_SAMPLE=cluster/samples/hello.yaml GULP_CONTAINERS=0 PATH=$PWD/bin:$PATH"
    terminal = Terminal(computer, f"sudo env {settings} make run SECURE=1")
    terminal.expect("run: no containers")
    assert "run: hello serves" in terminal.text, terminal.text
    terminal.interrupt()


@pytest.mark.long("features")
def test_where_no_container_starts_it_says_why_and_runs_processes(computer: Computer) -> None:
    """Without cgroups, all programs are there, and only the trial shows that they cannot work."""
    computer.run("mount -t tmpfs -o ro none /sys/fs/cgroup", uid=0)
    before = computer.state()
    terminal = Terminal(computer, f"{BARE} GULP_SAMPLE=cluster/samples/hello.yaml make run ROOT=1")
    terminal.expect("every user of this computer can run programs through it as root")
    (reason,) = [line for line in terminal.text.splitlines() if "container" in line]
    assert reason.startswith("run: no containers, only processes: a trial container did not start") and "cgroup" in reason
    assert "Hello" in computer.run("curl -sS http://127.0.0.1:8080/")
    terminal.interrupt()
    assert computer.state() == before


@pytest.mark.long("features")
def test_ctrl_c_during_a_build_leaves_only_the_computers_own_container(computer: Computer) -> None:
    """The computer's podman shares chains of iptables and the folder of namespaces with the run's."""
    (computer.checkout / "box.tar").write_bytes(busybox_layer())
    (computer.checkout / "slow").mkdir()
    (computer.checkout / "slow/Dockerfile").write_text("FROM localhost/box:1\nRUN /bin/sleep 4242\n")
    (computer.checkout / "slow/compose.yaml").write_text("services: {web: {build: .}}\n")
    (computer.checkout / "own.conf").write_text(PODMAN_SETTINGS)
    podman = "CONTAINERS_CONF=$PWD/own.conf podman --storage-driver vfs"
    computer.run(f"{podman} import box.tar own; {podman} run -d -p 127.0.0.1:7000:80 own /bin/httpd -f -h /etc", uid=0)
    try:
        before = computer.state()
        terminal = Terminal(computer, f"{BARE} make run ROOT=1")
        terminal.expect("run: containers work")
        assert computer.run("sudo .run/containers/podman ps -aq") == ""
        computer.run("sudo .run/containers/podman import box.tar localhost/box:1")
        launch = Terminal(computer, ".build/release/megam launch ./slow")
        wait_until(lambda: "sleep 4242" in computer.run("ps -C sleep -o args="), "the build's step")
        terminal.interrupt()
        wait_until(launch.has_prompt, "the launch to give up")
        launch.close()
        assert "run: stopped, data kept" in terminal.text and computer.state() == before
        assert "root:" in computer.run("curl -sS http://127.0.0.1:7000/passwd")
    finally:
        computer.run(f"{podman} rm --all --force --time 0", uid=0)
