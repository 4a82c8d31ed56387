"""Every program that runs for long serves /metrics that Prometheus's parser reads, and its figures follow what happens."""

import re
import socket
import subprocess
from collections.abc import Iterator

import pytest
import requests
from harness import ROOT, Processes, Server, free_ports
from launch_harness import Engine, Programs, Site, running_site
from platform_harness import Client, Platform
from prometheus_client.parser import text_string_to_metric_families
from proxy_harness import Proxy
from waiting import no_complaint, wait_until

pytestmark = [
    pytest.mark.gulpd_only("etcd has no agent"),
    pytest.mark.open_cluster("it reads the programs' pages without an identity"),
]


def free_address() -> str:
    return f"127.0.0.1:{free_ports(1)[0]}"


def get(address: str, path: str) -> requests.Response:
    with Client(f"http://{address}") as client:
        return client.get(path)


def scrape(address: str) -> dict[str, float]:
    """Returns each value by its name and the values of its labels, joined by spaces."""
    answer = get(address, "/metrics")
    assert answer.headers["content-type"].startswith("text/plain; version=0.0.4")
    families = list(text_string_to_metric_families(answer.text))
    assert all(family.type != "unknown" and family.documentation for family in families)
    assert len({family.name for family in families}) == len(families)
    pairs = [(" ".join([sample.name, *sample.labels.values()]), sample.value) for family in families for sample in family.samples]
    values = dict(pairs)
    assert len(values) == len(pairs) and values["process_resident_memory_bytes"] > 0
    return values


def wait_values(address: str, wanted: dict[str, float]) -> None:
    def missing() -> object:
        try:
            return wanted.items() - scrape(address).items()
        except requests.ConnectionError as error:
            return error

    wait_until(lambda: no_complaint(missing()), f"figures at {address}")


class WatchedEngine(Engine):
    def __init__(self, site: Site, name: str) -> None:
        super().__init__(site, name)
        self.address = free_address()

    def argv(self) -> list[str]:
        return [*super().argv(), "--metrics-listen", self.address]


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    def watch_engines(site: Site) -> None:
        site.engines = [WatchedEngine(site, name) for name in ("e1", "e2")]

    with running_site(server, programs, module_processes, watch_engines, agents=1) as site:
        site.launch("good", site.shell("web", "exec sleep 1000", ready_after="0"))
        site.launch("bad", site.shell("job", "echo cannot reach $MEGAM_QUEUES; exit 1", restart="never"), expect=3)
        yield site


@pytest.fixture(scope="module")
def agent(site: Site) -> str:
    return site.keys("/megam/nodes/")["/megam/nodes/n1"].value["agentAddress"]


def test_the_agent_and_the_leading_engine_tell_of_a_failure(site: Site, agent: str) -> None:
    wait_values(agent, {"megam_agent_registered": 1, "megam_agent_instances running": 1, "megam_agent_failed_runs_total": 1})
    leader = site.leading_engine()
    troubled = {f"megam_engine_assembly_troubled {site.name(name)}": value for name, value in [("good", 0), ("bad", 1)]}
    wait_values(leader.address, {"megam_engine_node_up n1": 1, "megam_engine_assemblies posterror": 1} | troubled)
    for engine in site.engines:
        wait_values(engine.address, {"megam_engine_has_lease": 1, "megam_engine_is_leader": engine is leader})
        assert [get(engine.address, path).status_code for path in ("/health", "/other")] == [200, 404]


def test_last_lines_hide_the_key_to_the_queues(site: Site) -> None:
    name = site.name("bad")
    [line] = site.report(name, f"{name}.job.0")["lastEnd"]["lastLines"]
    assert line.endswith(f"/***/{name}/queues")


def test_an_engine_refuses_an_address_that_it_cannot_use(site: Site, agent: str) -> None:
    for address, code in [("9020", 2), (agent, 1)]:
        done = subprocess.run([*Engine(site, "e3").argv(), "--metrics-listen", address], capture_output=True, text=True, timeout=60)
        assert done.returncode == code and re.search(f"--metrics-listen.* {address}", done.stderr)


def test_members_and_both_kinds_of_proxy(site: Site) -> None:
    member, pages, dead = site.store.members[0], free_address(), free_address()
    for each in (member, Proxy.before([member])):
        wait_values(each.endpoint, {"etcd_server_has_leader": 1})
    address = tuple(Proxy.before([member], f"--endpoints={dead}", f"--metrics-addr={pages}", command="gateway").endpoint.split(":"))
    wait_values(pages, {"gulpd_gateway_connections": 0})
    with socket.create_connection(address), socket.create_connection(address):
        wait_values(pages, {"gulpd_gateway_connections": 2, f"gulpd_gateway_endpoint_failures_total http://{dead}": 1})
    wait_values(pages, {"gulpd_gateway_connections": 0, "gulpd_gateway_refusals_total": 0})


@pytest.mark.long("features")
def test_analytics_exports_the_samples_and_the_manuals_metrics_exist(site: Site, agent: str) -> None:
    with Platform(site, analytics=True) as platform:
        gateway, analytics = (f"127.0.0.1:{each.port}" for each in (platform.gateway, platform.analytics))
        wait_values(analytics, {"megam_node_up n1": 1, f"megam_instance_healthy {site.name('good')} web 0 n1": 1})
        # The platform's own metrics need a login, and have their test beside the incidents.
        named = set(re.findall(r"`(megam_[a-z_]+)", (ROOT / "docs/operate/monitoring.md").read_text().partition("## The store")[2]))
        addresses = [gateway, analytics, agent, site.leading_engine().address]
        assert named
        wait_until(lambda: no_complaint(named - {key.split()[0] for address in addresses for key in scrape(address)}), "the manual's metrics")


def test_a_lost_store_shows(site: Site, agent: str) -> None:
    """It comes last, because it ends the site."""
    for member in site.store.members:
        member.kill()
    wait_values(agent, {"megam_agent_registered": 0})
    for engine in site.engines:
        wait_values(engine.address, {"megam_engine_has_lease": 0, "megam_engine_is_leader": 0})
        answer = get(engine.address, "/health")
        assert (answer.status_code, answer.json()["health"]) == (503, "false")
