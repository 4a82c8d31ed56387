"""The platform's programs run on while their store is restored, or its members get other addresses."""

import dataclasses
import subprocess
from collections.abc import Iterator

import pytest
from analytics_harness import Printer
from harness import Processes, Server, free_ports
from hosts import Host
from launch_harness import Programs, Site, live_runs, running_site
from platform_harness import Platform
from proxy_harness import Proxy
from snapshots import founder_flags, put, save, snapshot
from waiting import wait_until

pytestmark = [
    pytest.mark.gulpd_only("it is about gulp's own programs"),
    pytest.mark.open_cluster("it founds its stores by etcd's flags"),
]

NOTICE = "the store was restored or replaced"


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes, request: pytest.FixtureRequest) -> Iterator[Site]:
    """Its agent and its engine know one member, or with the parameter `proxy` a proxy alone."""
    is_behind_proxy = getattr(request, "param", "") == "proxy"

    def prepare(site: Site) -> None:
        first = site.store.start().members[0]
        if is_behind_proxy:
            first = Proxy.before(site.store.members).wait_ready()
        for program in site.agents + site.engines:
            program.endpoints = [first.endpoint]

    with running_site(server, programs, processes, prepare, agents=1, engines=1, lease=10, announced=not is_behind_proxy) as site:
        yield site


@pytest.mark.parametrize(
    "site,flags",
    [
        ("direct", []),
        pytest.param("direct", ["--bump-revision=1000000", "--mark-compacted"], marks=pytest.mark.long("launches")),
        pytest.param("proxy", [], marks=pytest.mark.long("launches")),
    ],
    indirect=["site"],
    ids=["plain", "bumped", "proxy"],
)
def test_all_programs_read_a_restored_store_anew(site: Site, gulpctl: str, flags: list[str]) -> None:
    with Platform(site, analytics=True) as platform:
        early = site.launch("early", site.shell("web", "exec sleep 1000"))
        file = save(gulpctl, site.store.leader())
        for _ in range(200):
            put(site.store.members[0], b"visits")
        # The agent then knows a later generation than the snapshot has.
        site.megam("stop", early, "--wait")
        site.megam("start", early, "--wait")
        late = site.launch("late", site.shell("web", "exec sleep 1000"))
        kept = site.runs(early)
        site.processes.start([site.programs.megam, "--endpoints", site.agents[0].endpoints[0], "events", "--all", "--from=0", "-w"], "events")
        events = site.processes.directory / "events.log"
        wait_until(lambda: late in events.read_text(), "the follower to show the events")
        wait_until(lambda: len(platform.admin.get("/v2/assemblies").json().get("items", [])) == 2, "the gateway to follow too")

        site.store.kill_all()
        for member in site.store.members:
            member.data = member.data.with_name(f"restored-{member.name}")
            snapshot(gulpctl, "restore", file, *founder_flags(dataclasses.replace(member, flags=[])), *flags)
        site.store.start()

        printer = Printer(site)
        after = site.launch("after", printer.component)
        wait_until(lambda: f"{late}.web.0" not in live_runs(site.tag), "the instance that the snapshot lacks to stop")
        assert site.wait_settled(early) == kept
        assert site.report(early, f"{early}.web.0")["generation"] == 1
        assert [row["name"] for row in platform.admin.items("/v2/assemblies")] == [after, early]
        printer.print(["printed after the restore"])
        wait_until(lambda: "after the restore" in site.megam("search", "printed", expect=None).out, "the analytics to keep a line")
        wait_until(lambda: after in events.read_text(), "the follower to show the new events")
        assert "restored or replaced" in events.read_text()
        logs = [site.agents[0].log, site.engines[0].log, platform.gateway.log_text(), platform.analytics.log_text()]
        assert [NOTICE in log for log in logs] == [True] * 4


@pytest.mark.long("launches")
def test_all_programs_follow_members_that_change_their_addresses_in_turn(site: Site) -> None:
    with Platform(site) as platform:
        site.launch("before", site.shell("web", "exec sleep 1000", ready_after="2s"))
        for member in site.store.members:
            member.stop()
            member.close()
            (member.client_port,) = free_ports(1)
            member.start().wait_ready()
        site.launch("after", site.shell("web", "exec sleep 1000"))
        wait_until(lambda: len(platform.admin.get("/v2/assemblies").json().get("items", [])) == 2, "the gateway to follow too")


@pytest.mark.long("features")
@pytest.mark.needs_root("it makes hosts out of network namespaces")
@pytest.mark.parametrize("hosts", [3], indirect=True)
def test_an_agent_and_an_engine_follow_a_host_name_to_its_new_address(hosts: list[Host], programs: Programs) -> None:
    store, node, control = hosts
    endpoint = "http://store:2379"

    def start_store() -> subprocess.Popen:
        for host in (node, control):
            (host.directory / "hosts").write_text(f"{store.address} store\n")
        flags = ["--data-dir", "data", "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", endpoint]
        return store.start("store", programs.gulpd, *flags)

    def launch(name: str) -> None:
        (store.directory / "a.yaml").write_text(f"{{name: {name}, components: {{web: {{command: sleep 1000}}}}}}")
        done = store.run(programs.megam, "--endpoints", "127.0.0.1:2379", "launch", "a.yaml", "--wait", "--wait-timeout", "80s")
        assert done.returncode == 0, done

    first = start_store()
    node.boot("agent", programs.gulpd, "--data-dir", "data", "--agent", "--agent-endpoints", endpoint)
    control.boot("engine", programs.megamd, "--endpoints", endpoint)
    wait_until(lambda: " up " in store.run(programs.megam, "--endpoints", "127.0.0.1:2379", "nodes").stdout, "the node")
    launch("before")
    # The old address goes first, so nobody is told that the connections have ended.
    store.move("10.77.0.99")
    first.kill()
    first.wait(60)
    start_store()
    launch("after")
