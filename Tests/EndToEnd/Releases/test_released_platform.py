"""The data of release 0.2 (commit fbad3de) opens: members, agents, the gateway's database and the analytics' archive."""

import json
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from discovery_harness import Seeker
from harness import Cluster, Processes, Server, clean_environment, free_ports
from launch_harness import Engine, MachineAgent, Programs, Site, agent_flags
from live_folder import stats_in
from platform_harness import Client, Gateway, Service
from securing_harness import Root, Visitor, Writer, assert_secure, on
from shared_data import shared_data
from waiting import no_complaint, wait_until

pytestmark = [
    pytest.mark.gulpd_only("it is gulpd's own data"),
    pytest.mark.open_cluster("it is about releases without secure clusters"),
]

# The members know each other by these ports.
PEER_PORTS = [23180, 23280, 23380]


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    subprocess.run(["tar", "-xf", shared_data("released", "fbad3de", "platform.tar.xz"), "-C", processes.directory], check=True, timeout=60)
    site = Site(server, programs, processes, agents=0, engines=0)
    site.store = Cluster(server, processes, flags=agent_flags(programs.guard, 10), ports=free_ports(3) + PEER_PORTS, directory="run")
    site.agents = [MachineAgent(site, member) for member in site.store.members]
    site.engines = [Engine(site, "e1")]
    # The other programs run on m1. That matters only once the cluster is secure.
    for name, value in on(site.store.members[0]).items():
        monkeypatch.setenv(name, value)
    try:
        yield site.start()
    finally:
        site.end()


def holds(new: Any, old: Any) -> bool:
    """Whether a value has all that the release showed. Records may have gained fields."""
    if isinstance(old, dict):
        return isinstance(new, dict) and all(holds(new.get(name), value) for name, value in old.items())
    if isinstance(old, list):
        return isinstance(new, list) and len(new) == len(old) and all(map(holds, new, old))
    return new == old


def test_the_released_platform_shows_what_it_showed_and_runs(site: Site, processes: Processes) -> None:
    shown = json.loads(shared_data("released", "fbad3de", "platform.json").read_text())
    run = processes.directory / "run"
    Service(processes, "megam-analytics", ["--endpoints", site.store.endpoints, "--data-dir", run / "analytics", "--keep-age", "3650d"]).start()
    gateway = Gateway(processes, site.store.endpoints, str(run / "gateway.db")).start()
    gateway.wait_parts(store="ok", database="ok", analytics="ok")

    # The members.
    for command in ("history", "queues"):
        assert holds(site.megam(command, "notes", "-o", "json").json, shown[command]), command
    site.store.wait_same_revision()
    site.store.assert_same_hash()

    # The gateway's database.
    assert "admin@localhost" in json.dumps(Client(gateway.url, shown["key"]).ok("GET", "/v2/session"))
    admin = gateway.client()
    assert sorted(person["email"] for person in admin.items("/v2/people")) == shown["people"]
    assert holds(admin.items("/v2/organisations"), shown["organisations"])
    assert holds(admin.items("/v2/catalogue"), shown["catalogue"])
    admin.ok("DELETE", f"/v2/organisations/{admin.ok('POST', '/v2/organisations', json={'name': 'trial'})['name']}")
    assert admin.post("/v2/organisations", json={"name": "trial"}).json()["cause"]["code"] == "name-retired"
    admin.ok("PUT", "/v2/uploads/first", json={"offset": 0, "data": "e30="})

    # The archive.
    assert site.megam("search", "born", "--all").out.splitlines()[:1] == shown["kept lines"]
    assert shown["kept lines"][0] in site.megam("search", "born", "-second", "-user:*", "--all").out
    assert shown["kept lines"][0] not in site.megam("search", "born", "-first", "--all").out

    # The agents: the volume has the file of the first revision, and the web has its files and its secret.
    site.megam("start", "notes", "--wait")
    for component, line in (("db", "born as first"), ("web", "web has its files and a-token")):
        runs = [instance for _, instance in site.assignments("notes") if instance.startswith(f"notes.{component}.")]
        assert runs and all(site.report("notes", instance)["state"] == "running" for instance in runs)
        wait_until(lambda: line in site.megam("logs", f"notes.{component}", "--tail", "1").out, f"{component} to print '{line}'")  # noqa: B023


def start_proxy(site: Site, server: Server, name: str) -> Seeker:
    flags = [*agent_flags(site.programs.guard, 10), "--join", site.store.members[0].peer_url]
    proxy = Seeker.make(server, site.processes, name, *flags).start().wait_ready()
    wanted = {f"/megam/agents/{name}/alive", name}
    wait_until(lambda: no_complaint(wanted - {*site.keys("/megam/agents/"), *(each.value["name"] for each in site.keys("/gulp/standbys/").values())}), f"{name} to register and to offer itself")  # fmt: skip
    return proxy


def interrupt_securing(root: Root, arguments: list[str]) -> None:
    """Kills the command in each stage, and once also a member."""
    site, log = root.site, root.site.processes.directory / "secure.log"
    for line in ("is admitted as a voter", "Changing the members' peer URLs", "erases its history"):
        command = site.processes.start(root.argv("gulpctl", *arguments), "secure", env=clean_environment(**on(root.member)))
        wait_until(lambda: line in log.read_text() or command.poll() is not None, f"the command to say '{line}'", seconds=200)  # noqa: B023
        assert command.poll() is None, log.read_text()
        command.kill()
        if "admitted" in line:
            site.store.members[2].kill()
            stuck = root.attempt("gulpctl", *arguments, "--wait-timeout=5s")
            assert stuck.returncode == 1 and "m3" in stuck.stderr, stuck.stdout + stuck.stderr
            site.store.members[2].start()


@pytest.mark.long("security")
@pytest.mark.parametrize("is_interrupted", [False, pytest.param(True, marks=pytest.mark.needs_root("volumes change their owner"))])
def test_the_released_platform_becomes_secure_while_it_works(site: Site, server: Server, is_interrupted: bool) -> None:
    # Fifteen restarts take longer than the usual limit on a busy machine.
    signal.alarm(900)
    processes, run = site.processes, site.processes.directory / "run"
    root = Root(site, site.store.members[0])
    Service(processes, "megam-analytics", ["--endpoints", site.store.endpoints, "--data-dir", run / "analytics", "--keep-age", "3650d"]).start()
    gateway = Gateway(processes, site.store.endpoints, str(run / "gateway.db")).start()
    site.megam("start", "notes", "--wait")
    off = start_proxy(site, server, "off")
    off.stop()
    wait_until(lambda: no_complaint(site.keys("/megam/agents/off/")), "the node to be lost")
    worker = start_proxy(site, server, "w1")
    shop = root.launch_shop(count=2)
    assert "w1" in [node for node, _ in site.assignments(shop)]
    job = site.report("notes", "notes.post.0")

    arguments = ["secure", "--yes", "--workers=w1", "--wait-timeout=100s"]
    assert "until `gulp-join URL`: off" in root.run("gulpctl", *arguments, "--dry-run")
    with Writer(root) as writer, Visitor(site) as visitor:
        writer.wait_rounds(10)
        if is_interrupted:
            interrupt_securing(root, arguments)
        said = root.run("gulpctl", *arguments)
        writer.wait_rounds(10)
        visitor.wait_rounds(3)
    assert "w1: worker" in said
    writer.assert_nothing_is_lost()
    assert visitor.outages == 0
    assert_secure(root, instances=2)
    assert worker.is_running and not (worker.data / "credentials/admin.pem").exists()

    # The volume has the file of 0.2's first revision, and the job has not run again.
    wait_until(lambda: "born as first" in root.attempt("megam", "logs", "notes.db", "--tail", "1").stdout, "db to find its volume")
    assert [report for report in root.records("/megam/reports/") if report["state"] == "completed"] == [job]
    if is_interrupted:
        assert {status.st_uid != 0 for status in stats_in(run, "**/born").values()} == {True}
    gateway.wait_parts(store="ok", database="ok", analytics="ok")

    # The machine that was off says what to do, and that works.
    off.start()
    wait_until(lambda: "run `gulp-join URL` here" in off.log, "the machine to give advice")
    off.stop()
    off.flags[-1] = root.run("gulpctl", "join-url", "worker").strip()
    off.start().wait_ready()
    wait_until(lambda: root.keys("/megam/agents/off/alive"), "the machine to register")
