"""The data of release 0.2 (commit fbad3de) opens: members, agents, the gateway's database and the analytics' archive."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from harness import Cluster, Processes, Server, free_ports
from launch_harness import Engine, MachineAgent, Programs, Site, agent_flags, wait_for
from platform_harness import Client, Gateway, Service
from shared_data import shared_data

pytestmark = pytest.mark.gulpd_only("it is gulpd's own data")

# The members know each other by these ports.
PEER_PORTS = [23180, 23280, 23380]


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes) -> Iterator[Site]:
    subprocess.run(["tar", "-xf", shared_data("released", "fbad3de", "platform.tar.xz"), "-C", processes.directory], check=True, timeout=60)
    site = Site(server, programs, processes, agents=0, engines=0)
    site.store = Cluster(server, processes, flags=agent_flags(programs.guard, 10), ports=free_ports(3) + PEER_PORTS, directory="run")
    site.agents = [MachineAgent(site, member) for member in site.store.members]
    site.engines = [Engine(site, "e1")]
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
        wait_for(lambda: line not in site.megam("logs", f"notes.{component}", "--tail", "1").out, 30, f"{component} to print '{line}'")  # noqa: B023
