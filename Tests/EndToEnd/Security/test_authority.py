"""An administrator's commands on a secure cluster: join-url, credentials and authority."""

import json
import shlex
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import pytest
from certificates import Authority
from harness import Processes, Server, clean_environment, current_etcd_program
from secure_cluster import Machine, SecureCluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no authority")


@pytest.fixture(scope="module")
def cluster(server: Server, module_processes: Processes) -> Iterator[SecureCluster]:
    cluster = SecureCluster(server, module_processes).start()
    yield cluster
    cluster.close()


def credentials(cluster: SecureCluster, name: str, folder: Path, *flags: str) -> dict[str, str]:
    """Returns the variables that a shell gets from the printed lines."""
    lines = cluster.control("credentials", "new", name, f"--dir={folder}", *flags).splitlines()
    return dict(shlex.split(line)[1].split("=", 1) for line in lines)


def etcdctl(variables: dict[str, str], *arguments: str, seconds: int = 30) -> subprocess.CompletedProcess:
    argv = [current_etcd_program("etcdctl"), f"--dial-timeout={seconds}s", f"--command-timeout={seconds}s", *arguments]
    return subprocess.run(argv, capture_output=True, text=True, timeout=120, env=clean_environment(**variables))


def test_a_rotated_url_admits_nobody_and_the_list_shows_no_secret(cluster: SecureCluster) -> None:
    old = cluster.join_url("worker")
    new = cluster.join_url("worker", "--rotate")
    assert old != new == cluster.join_url("worker")
    late = Machine.make(cluster.server, cluster.processes, "late", old).start().wait_log("was rotated")
    late.kill()
    assert "late" not in cluster.records()

    listed = cluster.join_url() + cluster.join_url("-w", "json")
    assert "worker, valid" in listed and new.split(".")[-2] not in listed
    cluster.join_url("worker", "--expire=now")
    assert "--rotate" in cluster.attempt("join-url", "worker").stderr
    cluster.join_url("worker", "--expire=never")
    assert cluster.join_url("worker") == new


def test_a_url_names_the_voters_once_the_discovery_service_is_gone(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes).start()
    service, secret = cluster.join_url("worker").split("#")
    assert service == cluster.url.split("#")[0]
    cluster.service.kill()
    done = cluster.attempt("join-url", "worker")
    assert done.stdout == f"gulp://{cluster.voters[0].endpoint}#{secret}\n" and f"cannot ask {service}" in done.stderr
    assert json.loads(cluster.join_url("worker", "-w", "json"))["url"] == done.stdout.strip()
    cluster.add_worker("w1")
    cluster.close()


@pytest.mark.parametrize(
    "arguments, complaint",
    [
        ("join-url --rotate", "name one URL"), ("join-url worker --once", "need --new"), ("join-url worker --expire=soon", "--expire"),
        ("join-url worker --new --labels=gpu", "KEY=VALUE"), ("join-url nobody", "no join URL"),
        ("credentials new ann --valid-for=0", "--valid-for"), ("credentials new ann --dir=/", "--dir"),
        ("credentials revoke nobody", "no certificate"), ("authority rotate --authority-key=/dev/null", "--authority-key"),
    ],
)  # fmt: skip
def test_a_mistake_is_named(cluster: SecureCluster, arguments: str, complaint: str) -> None:
    done = cluster.attempt(*arguments.split())
    assert done.returncode != 0 and complaint in done.stderr


def test_a_person_gets_the_rights_of_their_role_until_the_certificate_is_revoked(cluster: SecureCluster, tmp_path: Path) -> None:
    cluster.control("role", "add", "notes")
    cluster.control("role", "grant-permission", "notes", "--prefix", "readwrite", "/notes/")
    ann = credentials(cluster, "ann", tmp_path / "ann's files", "--role=notes")
    assert Path(ann["ETCDCTL_KEY"]).stat().st_mode & 0o077 == 0
    assert etcdctl(ann, "put", "/notes/1", "mine").returncode == 0
    assert "permission denied" in etcdctl(ann, "get", "/gulp/trust/keyring").stderr
    assert "ann, valid until" in cluster.control("credentials", "list")

    cluster.control("credentials", "revoke", "ann")
    wait_until(lambda: etcdctl(ann, "get", "/notes/1", seconds=3).returncode != 0, "ann to be refused")
    again = credentials(cluster, "ann", tmp_path / "again")
    assert "mine" in etcdctl(again, "get", "/notes/1").stdout
    cluster.control("credentials", "revoke", "ann")


@pytest.mark.long("security")
@pytest.mark.parametrize("voters", [1, 3])
def test_the_authority_becomes_the_operators_own_under_a_writing_client(server: Server, processes: Processes, voters: int) -> None:
    cluster = SecureCluster(server, processes, voters=voters).start()
    old_url = cluster.join_url("worker")
    running, off = cluster.add_worker("running"), cluster.add_worker("off")
    absent = [off, *cluster.voters[2:]]
    for machine in absent:
        machine.stop()
    before = credentials(cluster, "bob", processes.directory / "before", "--role=root")
    own = Authority(processes.directory / "own", parent=Authority(processes.directory / "company"))
    rotate = ["authority", "rotate", f"--authority-cert={own.cert}", f"--authority-key={own.folder}/ca.key"]

    def names_behind() -> list[str]:
        status = json.loads(cluster.control("authority", "status", "-w", "json"))
        return sorted(each["machine"]["name"] for each in status["machines"] if each["version"] < status["state"]["version"])

    def write(done: Event) -> int:
        count = 0
        while not done.wait(0.2):
            put = cluster.attempt("put", "written", str(count := count + 1))
            assert put.returncode == 0, put.stderr
        return count

    done = Event()
    with ThreadPoolExecutor(1) as pool:
        written = pool.submit(write, done)
        try:
            assert "off" in cluster.attempt(*rotate, "--wait-timeout=1s").stderr
            wait_until(lambda: names_behind() == sorted(each.name for each in absent), "the running machines to follow")
            after = credentials(cluster, "bob", processes.directory / "after")
            assert etcdctl(before, "get", "written").returncode == 0
            cluster.control(*rotate, "--force", "--wait-timeout=2s")
            wait_until(lambda: names_behind() == sorted(each.name for each in absent), "the running machines to follow")
        finally:
            done.set()
    assert etcdctl(after, "get", "written", "--print-value-only").stdout.strip() == str(written.result())
    assert etcdctl(before, "get", "written", seconds=2).returncode != 0

    cluster.start()
    joined = cluster.add_worker("joined", url=old_url)
    wait_until(lambda: not names_behind(), "the machines that were off to follow")
    for machine in [running, joined, *absent]:
        assert machine.own.authorities.read_text() in own.cert.read_text()
        assert cluster.control("get", "/gulp/trust/public/state", at=machine, credentials=machine.own)
    cluster.close()
