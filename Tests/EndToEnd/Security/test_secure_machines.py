"""The machines of a secure cluster after its founding: workers, renewals, clocks and revocations."""

import json
import re
import shutil
import ssl
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from discovery_harness import Seeker, control, run
from harness import READY, Processes, Server, built, clean_environment, free_ports
from live_folder import contents_in
from lossy import compile_c
from secure_cluster import Machine, SecureCluster
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no authority")

HOUR, DAY = 3600, 86_400


@pytest.fixture(scope="module")
def cluster(server: Server, module_processes: Processes) -> Iterator[SecureCluster]:
    made = SecureCluster(server, module_processes).start()
    yield made
    made.close()


@pytest.fixture(scope="module")
def clock_library(module_processes: Processes) -> Path:
    return compile_c("ahead.c", module_processes.directory / "ahead.so", "-shared", "-fPIC")


def set_clock(machine: Machine, library: Path, seconds: int) -> Machine:
    """Puts the machine's clock ahead. The first call must come before its start."""
    file = machine.data.with_suffix(".clock")
    file.with_suffix(".next").write_text(str(seconds))
    file.with_suffix(".next").rename(file)
    machine.environment |= {"LD_PRELOAD": str(library), "AHEAD": str(file)}
    return machine


def make(cluster: SecureCluster, processes: Processes, name: str, url: str | None, *flags: str) -> Machine:
    return Machine.make(cluster.server, processes, name, url, *flags)


def days_left(machine: Machine) -> float:
    """Counts from the real time to the end of the machine's certificate."""
    end = run("openssl", "x509", "-noout", "-enddate", "-in", machine.own.certificate).removeprefix("notAfter=")
    return (ssl.cert_time_to_seconds(end) - time.time()) / DAY


def test_a_worker_has_the_labels_of_its_url_and_never_the_stores_data(cluster: SecureCluster, processes: Processes) -> None:
    url = cluster.join_url("worker", "--new", "--labels=disk=ssd")
    worker = make(cluster, processes, "labelled", url, "--agent", "--agent-labels=trusted=yes").start()
    standby = make(cluster, processes, "standby", cluster.join_url("voter")).start()
    node = wait_until(lambda: cluster.control("get", "--prefix", "/megam/nodes/labelled", "--print-value-only"), "the node")
    assert '"disk"' in node and "trusted" not in node and "keyring" not in worker.membership

    wait_until(lambda: standby.peer_url in cluster.control("get", "--prefix", "/gulp/standbys/"), "the standby's offer")
    assert worker.peer_url not in cluster.control("get", "--prefix", "/gulp/standbys/")
    assert cluster.attempt("member", "promote", worker.name).returncode != 0
    added = cluster.control("member", "add", worker.name, "--learner", f"--peer-urls={worker.peer_url}")
    worker.wait_log("a worker never holds the store's data")
    cluster.control("member", "remove", added.split()[1])
    assert not (worker.data / "member").exists()

    worker.kill()
    secret = url.split(".")[-2].encode()
    assert not any(secret in content for content in [worker.log_path.read_bytes(), *contents_in(worker.data).values()])
    assert (worker.data / "trust").stat().st_mode & 0o077 == 0


def test_a_machine_needs_its_url_only_once_and_ends_when_it_is_revoked(cluster: SecureCluster, processes: Processes) -> None:
    fragment = cluster.join_url("worker").split("#")[1]
    worker = make(cluster, processes, "brief", None, "--agent", f"--join=gulp://{cluster.voters[0].endpoint}#{fragment}")
    worker.start().wait_ready().stop()
    worker.flags = ["--agent"]
    worker.start().wait_ready()

    twin = make(cluster, processes, "twin", cluster.join_url("worker"), "--name=brief")
    twin.start().wait_log("another machine was admitted as brief").kill()

    identity = worker.membership["machine"]["id"]
    revocation = {"id": identity, "name": "brief", "role": "worker", "time": "2026-01-01T00:00:00Z"}
    cluster.control("put", f"/gulp/trust/public/revoked/{identity}", json.dumps(revocation))
    assert worker.wait_end() == 0 and "this machine was revoked" in worker.log
    # A machine that was off has not seen the record, and learns of it by its renewal.
    (worker.data / "trust/revoked.json").unlink(missing_ok=True)
    assert worker.start().wait_end() == 0 and "this machine was revoked" in worker.log
    assert worker.start().wait_end() == 0 and worker.membership["machine"]["id"] == identity


def test_a_clock_that_is_an_hour_off_joins_and_one_that_is_days_off_says_so(
    cluster: SecureCluster, processes: Processes, clock_library: Path
) -> None:
    offsets = {"late": ("voter", -HOUR), "early": ("worker", HOUR), "lost": ("worker", -30 * DAY)}
    late, early, lost = (
        set_clock(make(cluster, processes, name, cluster.join_url(role)), clock_library, seconds).start()
        for name, (role, seconds) in offsets.items()
    )
    for machine in (late, early):
        machine.wait_ready().wait_log("clock differs from the cluster's")
    [line] = [json.loads(line) for line in lost.wait_log("more than 12 hours").log.splitlines() if "12 hours" in line]
    assert re.fullmatch(r"\d{4}-.*Z", line["here"]) and line["here"][:10] < line["cluster"][:10] and READY not in lost.log
    set_clock(lost, clock_library, 0).wait_ready()


def test_an_agent_alone_and_the_member_of_another_cluster_are_told_what_to_do(cluster: SecureCluster, processes: Processes) -> None:
    argv = [cluster.server.binary, "--name=alone", "--agent", f"--agent-endpoints={cluster.voters[0].endpoint}"]
    processes.start(argv, "alone", env=clean_environment())

    other = Seeker.make(cluster.server, processes, "other").start().wait_ready()
    control(other, "put", "kept", "yes")
    other.stop()
    other.environment = {"GULPD_DISCOVERY": cluster.join_url("voter")}
    assert other.start().wait_end() == 1 and "but the URL to cluster" in other.log
    other.environment = {}
    assert "yes" in control(other.start().wait_ready(), "get", "kept")

    wait_until(lambda: "gulpctl join-url worker" in (processes.directory / "alone.log").read_text(), "the advice")


def test_after_two_years_without_power_the_cluster_starts_by_itself(server: Server, processes: Processes, clock_library: Path) -> None:
    cluster = SecureCluster(server, processes, voters=3).start()
    worker = cluster.add_worker("worker", "--agent")
    cluster.control("put", "kept", "yes")
    for machine in [cluster.service, *cluster.machines]:
        machine.kill()
    for machine in reversed(cluster.machines):
        machine.environment = {}
        set_clock(machine, clock_library, 730 * DAY).start()
    for machine in cluster.machines:
        machine.wait_ready()
        assert days_left(machine) > 730
    worker.wait_log('"msg":"registered"')
    cluster.environment = cluster.voters[0].environment
    assert cluster.control("get", "kept", "--print-value-only") == "yes"


@pytest.mark.long("security")
def test_an_idle_cluster_writes_nothing_and_follows_a_jump_of_the_clock(server: Server, processes: Processes, clock_library: Path) -> None:
    cluster = SecureCluster(server, processes)
    voter = set_clock(cluster.voters[0], clock_library, 0)
    worker = make(cluster.start(), processes, "worker", cluster.join_url("worker"))
    set_clock(worker, clock_library, 0).start().wait_ready()
    cluster.environment = voter.environment

    def state() -> tuple:
        revision = json.loads(cluster.control("get", "any", "-w=json"))["header"]["revision"]
        return revision, voter.own.certificate.read_text(), worker.own.certificate.read_text()

    def has_settled() -> bool:
        first = state()
        time.sleep(3)
        return state() == first

    wait_until(has_settled, "the renewals after the start to end")
    before = state()
    holds_for(lambda: "" if state() == before else "something was written", 45, "the cluster rests")
    for machine in (voter, worker):
        set_clock(machine, clock_library, 10 * DAY)
    wait_until(lambda: min(days_left(voter), days_left(worker)) > 10, "new certificates")
    assert state()[0] == before[0]


@pytest.mark.long("security")
def test_machines_that_were_off_during_a_rotation_come_back(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes, voters=3).start()
    away = [cluster.voters[2], cluster.add_voter("standby"), cluster.add_worker("worker")]
    former = cluster.admin.authorities.read_text()
    for machine in [cluster.service, *away]:
        machine.kill()
    cluster.control("authority", "rotate", "--force", "--wait-timeout=3s")
    wait_until(lambda: former not in cluster.admin.authorities.read_text(), "the former authority to be dropped")
    cluster.start()
    assert {machine.own.authorities.read_text() for machine in away} == {cluster.admin.authorities.read_text()}


@pytest.mark.long("security")
def test_voters_move_change_roles_and_lose_their_data_as_in_an_open_cluster(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes, voters=3, flags=["--autopilot-dead-after=5s"]).start()
    first, second, third = cluster.voters
    standby = cluster.add_voter("standby")

    def voters() -> dict[str, str]:
        rows = [line.split(", ") for line in cluster.control("member", "list").splitlines()]
        return {row[2]: row[3] for row in rows if row[5] == "false"}

    wait_until(lambda: cluster.attempt("member", "promote", standby.name).returncode == 0, "the promotion")
    cluster.control("member", "demote", third.name)
    third.wait_log('"role":"proxy"')
    assert set(voters()) == {first.name, second.name, standby.name}

    second.stop()
    second.peer_port, second.client_port = free_ports(2)
    second.start()
    wait_until(lambda: voters().get(second.name) == second.peer_url, "the move")

    standby.kill()
    shutil.rmtree(standby.data / "member")
    (standby.data / "cluster.json").unlink()
    standby.start().wait_log('"role":"proxy"')
    wait_until(lambda: standby.log.count(READY) == 2, "the machine to be a voter again")

    # The discovery service leads a new worker to the present voters.
    cluster.add_worker("late")


@pytest.mark.long("security")
def test_a_running_worker_that_came_after_the_snapshot_gets_its_record_back(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes).start()
    [voter], snapshot = cluster.voters, str(processes.directory / "store.db")
    cluster.control("snapshot", "save", snapshot)
    worker = cluster.add_worker("worker", "--agent").wait_log('"msg":"registered"')
    voter.stop()
    run(built("gulpctl"), "snapshot", "restore", snapshot, f"--name={voter.name}", f"--data-dir={voter.data}", "--set-aside",
        f"--initial-advertise-peer-urls={voter.peer_url}", f"--initial-cluster={voter.name}={voter.peer_url}")  # fmt: skip
    cluster.start()
    worker.wait_log("this proxy serves the new one")
    wait_until(lambda: cluster.control("get", "--prefix", "/megam/nodes/worker"), "the worker's node")
