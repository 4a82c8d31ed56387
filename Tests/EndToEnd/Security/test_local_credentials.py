"""The programs on a machine of a secure cluster need no settings, and a person's retire or forget revokes a machine."""

import json
import re
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import ROOT, Processes, Server, built, clean_environment, free_ports
from launch_harness import agent_flags
from platform_harness import Client
from secure_cluster import Machine, SecureCluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no secure clusters")


def environment_on(machine: Machine, **more: str) -> dict[str, str]:
    return clean_environment(GULP_CREDENTIALS=str(machine.data / "credentials"), **more)


def attempt(machine: Machine, program: str, *arguments: str | Path, **variables: str) -> subprocess.CompletedProcess:
    """Runs a program as on this machine."""
    patience = {"gulpctl": ["--command-timeout=60s", "--dial-timeout=20s"], "megam": ["--timeout=60s"]}.get(program, [])
    argv = [built(program), *patience, *arguments]
    return subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200, env=environment_on(machine, **variables))


def run(machine: Machine, program: str, *arguments: str | Path, **variables: str) -> str:
    done = attempt(machine, program, *arguments, **variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def served_certificate(port: int, authorities: Path) -> bytes | None:
    """Returns the certificate of a server on localhost, or None unless these authorities have signed it."""
    try:
        with socket.create_connection(("127.0.0.1", port), 20) as plain:
            with ssl.create_default_context(cafile=authorities).wrap_socket(plain, server_hostname="localhost") as secured:
                return secured.getpeercert(binary_form=True)
    except OSError:
        return None


class Scene:
    """One voter with all programs, which start before the cluster is founded."""

    def __init__(self, server: Server, processes: Processes) -> None:
        self.processes, self.cluster = processes, SecureCluster(server, processes)
        (self.voter,) = self.cluster.voters
        self.authorities = self.voter.data / "credentials/ca.crt"
        self.authorities.parent.mkdir(parents=True)
        self.port, analytics_port = free_ports(2)
        self.url = f"https://localhost:{self.port}"
        self.gateway_flags = ["--listen", f"127.0.0.1:{self.port}", "--cluster-certificate", "localhost", "--database", processes.directory / "db"]
        flags = {"megamd": [], "megam-gateway": self.gateway_flags, "megam-analytics": ["--listen", f"127.0.0.1:{analytics_port}"]}
        self.services = {name: processes.start([built(name), *own], name, env=environment_on(self.voter)) for name, own in flags.items()}
        for name in flags:
            wait_until(lambda: "waiting for credentials" in (processes.directory / f"{name}.log").read_text(), f"{name} to wait")
        self.cluster.start()

    def wait_healthy(self) -> None:
        wait_until(lambda: served_certificate(self.port, self.authorities), "the gateway to serve HTTPS")
        with Client(self.url) as client:
            client.verify = str(self.authorities)
            wait_until(lambda: {part["state"] for part in client.get("/v2/health").json()["parts"].values()} == {"ok"}, "all parts")

    def add_node(self, name: str) -> Machine:
        worker = self.cluster.add_worker(name, *agent_flags(built("gulp-guard"), 5))
        wait_until(lambda: self.nodes().get(name), f"{name} to be up")
        return worker

    def nodes(self) -> dict[str, bool]:
        return {node["record"]["name"]: node["up"] for node in json.loads(run(self.voter, "megam", "nodes", "-o", "json"))["nodes"]}

    def is_revoked(self, machine: Machine) -> bool:
        return bool(self.cluster.control("get", f"/gulp/trust/public/revoked/{machine.membership['machine']['id']}"))

    def log_in(self, home: Path) -> dict[str, str]:
        """Returns the variables with which megam goes through the gateway."""
        link = run(self.voter, "megam-gateway", "login-link", *self.gateway_flags).strip()
        assert link.startswith(self.url)
        refused = attempt(self.voter, "megam", "login", link, XDG_CONFIG_HOME=str(home))
        assert refused.returncode != 0 and "--cacert" in refused.stderr
        run(self.voter, "megam", "login", link, "--cacert", self.authorities, XDG_CONFIG_HOME=str(home))
        return {"XDG_CONFIG_HOME": str(home)}


@pytest.fixture(scope="module")
def scene(server: Server, module_processes: Processes) -> Iterator[Scene]:
    made = Scene(server, module_processes)
    made.wait_healthy()
    yield made
    made.cluster.close()


def test_commands_and_services_need_no_settings(scene: Scene) -> None:
    run(scene.voter, "gulpctl", "put", "greeting", "hello")
    for endpoint in (scene.voter.endpoint, f"http://localhost:{scene.voter.client_port}"):
        assert run(scene.voter, "gulpctl", "get", "greeting", "--print-value-only", ETCDCTL_ENDPOINTS=endpoint) == "hello\n"
    assert "the cluster is secure" in attempt(scene.voter, "megam", "nodes").stderr
    wait_until(lambda: run(scene.voter, "gulpctl", "get", "--prefix", "--keys-only", "/megam/engine/leader/"), "the engine to lead")


def test_an_open_store_elsewhere_still_works_and_flags_win(scene: Scene) -> None:
    elsewhere = scene.cluster.service.endpoint
    run(scene.voter, "gulpctl", "--endpoints", elsewhere, "put", "only", "there")
    assert not run(scene.voter, "gulpctl", "get", "only")
    assert json.loads(run(scene.voter, "megam", "--endpoints", elsewhere, "nodes", "-o", "json"))["security"]["state"] == "open"
    analytics = scene.voter.program("analytics").environment
    assert "permission denied" in attempt(scene.voter, "gulpctl", "--endpoints", scene.voter.client_url, "put", "a", "b", **analytics).stderr


def test_a_worker_is_told_what_to_do_and_is_revoked_when_it_is_retired(scene: Scene, tmp_path: Path) -> None:
    worker = scene.add_node("w1")
    assert sorted(path.name for path in (worker.data / "credentials").iterdir()) == ["ca.crt", "cluster.json"]
    for program, *arguments in (["gulpctl", "get", "a"], ["megam", "list"], ["megamd"]):
        refused = attempt(worker, program, *arguments)
        assert refused.returncode != 0 and "is a worker of a secure cluster" in refused.stderr
    at_gateway = scene.log_in(tmp_path)
    assert re.search(r"ADMITTED\nw1 +up .* worker\n", run(scene.voter, "megam", "nodes", **at_gateway))
    assert "retire w1" in attempt(scene.voter, "megam", "nodes", "forget", "w1").stderr
    assert not scene.is_revoked(worker)
    assert "retired w1" in run(scene.voter, "megam", "nodes", "retire", "w1", **at_gateway)
    assert scene.is_revoked(worker) and "w1" not in scene.nodes()
    assert "retired w1" in run(scene.voter, "megam", "nodes", "retire", "w1")


def test_forgetting_revokes_a_machine_without_a_node_but_no_running_voter(scene: Scene) -> None:
    worker = scene.cluster.add_worker("w2")
    worker.kill()
    run(scene.voter, "megam", "nodes", "forget", "w2")
    assert scene.is_revoked(worker)
    assert "there is no node" in attempt(scene.voter, "megam", "nodes", "forget", "w2").stderr
    assert "the gulpd of v1 runs" in attempt(scene.voter, "megam", "nodes", "forget", "v1").stderr


@pytest.mark.long("security")
def test_forgetting_a_dead_node_revokes_it(scene: Scene) -> None:
    worker = scene.add_node("w3")
    worker.kill()
    wait_until(lambda: not scene.nodes()["w3"], "the node to be down")
    assert not scene.is_revoked(worker)
    run(scene.voter, "megam", "nodes", "forget", "w3")
    assert scene.is_revoked(worker) and "w3" not in scene.nodes()


@pytest.mark.long("security")
def test_the_services_follow_a_rotation_of_the_authority(scene: Scene) -> None:
    before = scene.authorities.read_text()
    run(scene.voter, "gulpctl", "authority", "rotate")
    wait_until(lambda: before not in scene.authorities.read_text(), "the old authority to be dropped")
    # Only new connections show whether the programs have their new certificates.
    scene.voter.stop()
    scene.voter.start().wait_ready()
    scene.wait_healthy()
    run(scene.voter, "megam", "launch", ROOT / "cluster/samples/hello.yaml")
    wait_until(lambda: run(scene.voter, "gulpctl", "get", "--keys-only", "/megam/assemblies/hello/state"), "the engine to take it up")
    assert all(service.poll() is None for service in scene.services.values())


def test_the_gateway_reads_its_own_files_again_and_gets_none_from_an_open_cluster(scene: Scene, processes: Processes) -> None:
    (port,) = free_ports(1)
    key, certificate = processes.directory / "key", processes.directory / "certificate"

    def replace_files() -> None:
        request = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
        subprocess.run([*request, "-keyout", key, "-out", certificate], check=True, capture_output=True)

    flags = ["--listen", f"127.0.0.1:{port}", "--endpoints", scene.cluster.service.endpoint, "--database", processes.directory / "db"]
    assert "the cluster is open" in attempt(scene.voter, "megam-gateway", *flags, "--cluster-certificate", "localhost").stderr
    assert "wildcards" in attempt(scene.voter, "megam-gateway", *flags, "--cluster-certificate", "*.example.org").stderr
    replace_files()
    processes.start([built("megam-gateway"), *flags, "--cert-file", certificate, "--key-file", key], "own")
    first = wait_until(lambda: served_certificate(port, certificate), "the first certificate")
    replace_files()
    assert wait_until(lambda: served_certificate(port, certificate), "the second certificate") != first


def test_a_service_starts_again_when_its_cluster_is_secured(scene: Scene, processes: Processes) -> None:
    """The files appear as they do during `gulpctl secure`, under an engine that was started without them."""
    link = processes.directory / "credentials"
    argv = [built("megamd"), "--name", "late", "--endpoints", f"http://{scene.voter.endpoint}"]
    engine = processes.start(argv, "late", env=clean_environment(GULP_CREDENTIALS=str(link)))
    log = processes.directory / "late.log"
    wait_until(lambda: '"starting"' in log.read_text(), "the engine to start")
    link.symlink_to(scene.authorities.parent)
    wait_until(lambda: "standing by" in log.read_text(), "the engine to get in")
    assert "starting again" in log.read_text()
    engine.terminate()
    assert engine.wait(60) == 0
