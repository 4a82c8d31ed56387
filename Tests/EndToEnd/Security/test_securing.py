"""`gulpctl secure` on one machine. test_released_platform.py has a whole cluster."""

import json
import time
from collections.abc import Iterator

import pytest
from discovery_harness import Seeker
from harness import Cluster, Processes, Server, clean_environment
from launch_harness import Engine, MachineAgent, Programs, Site, agent_flags, freeze, thaw
from securing_harness import SECRET, Root, Writer, assert_secure, files_with_secret, on
from waiting import wait_until

pytestmark = [
    pytest.mark.gulpd_only("etcd has no authority"),
    pytest.mark.open_cluster("the test itself secures the cluster"),
]


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    site = Site(server, programs, processes, agents=0, engines=0)
    backups = ["--backup-dir", processes.directory / "backups"]
    site.store = Cluster(server, processes, 1, flags=agent_flags(programs.guard, 30) + backups)
    site.agents = [MachineAgent(site, site.store.members[0])]
    site.engines = [Engine(site, "e1")]
    for name, value in on(site.store.members[0]).items():
        monkeypatch.setenv(name, value)
    try:
        yield site.start()
    finally:
        site.end()


def test_one_machine_lists_refuses_asks_and_becomes_secure(site: Site) -> None:
    member = site.store.members[0]
    root = Root(site, member)
    shop = root.launch_shop(count=1)
    root.run("gulpctl", "put", "/elsewhere", "1")
    outside = {"name": "idle", "command": ["true"], "kind": "job", "secrets": {"KEY": {"key": "/elsewhere"}}}
    root.run("megam", "launch", site.write({"name": site.name("spy"), "components": [outside]}), "--wait")
    root.run("megam", "registries", "add", "images.example", "--user", "ada", stdin=SECRET)
    assert files_with_secret([member])

    refused = root.attempt("gulpctl", "secure", "--yes", "--workers", "m1,nobody")
    assert refused.returncode == 1
    for words in ("no member or standby is called nobody", "m1 is a member", "megam organisations grant default outside-keys"):
        assert words in refused.stderr
    root.run("gulpctl", "put", "/megam/organisations/default", json.dumps({"permissions": ["outside-keys"], "quota": {}}))
    listed = root.run("gulpctl", "secure", "--dry-run")
    assert "keys: m1" in listed and "the engines are e1" in listed and f"{shop}.web" in listed
    assert "nothing was changed" in root.attempt("gulpctl", "secure", stdin="no\n").stderr
    assert root.keys("/gulp/trust/") == [] and not (member.data / "trust").exists()

    with Writer(root) as writer:
        writer.wait_rounds(3)
        said = root.run("gulpctl", "secure", "--wait-timeout=120s", stdin="yes\n")
        writer.wait_rounds(3)
    assert "m1: voter, key" in said and f"m1: {site.processes.directory}/backups" in said
    writer.assert_nothing_is_lost()
    assert_secure(root, instances=1)
    assert "images.example" in root.run("megam", "registries")
    assert root.run("gulpctl", "secure") == "The cluster is secure.\n"
    # The first engine has followed, and still works.
    root.run("megam", "destroy", shop, "--wait")


@pytest.mark.long("security")
def test_a_proxy_that_dies_after_its_admission_is_left_out_and_catches_up(site: Site, server: Server) -> None:
    root = Root(site, site.store.members[0])
    proxy = Seeker.make(server, site.processes, "p1", "--join", root.member.peer_url).start().wait_ready()
    wait_until(lambda: root.keys("/gulp/standbys/"), "the proxy to offer itself")
    command = site.processes.start(root.argv("gulpctl", "secure", "--yes"), "secure", env=clean_environment())
    wait_until(lambda: (proxy.data / "trust/machine.json").exists(), "the proxy to be admitted")
    proxy.kill()
    command.kill()
    assert "--without p1" in root.attempt("gulpctl", "secure", "--yes", "--wait-timeout=5s").stderr
    assert "p1: voter" in root.run("gulpctl", "secure", "--yes", "--without=p1")

    proxy.start()
    wait_until(lambda: [each for each in root.records("/gulp/standbys/") if each["peerURLs"][0].startswith("https")], "it to be back")
    assert proxy.revision(timeout=2) is None


@pytest.mark.long("security")
def test_a_node_keeps_its_lease_through_a_slow_restart(site: Site, server: Server, programs: Programs) -> None:
    root, lease = Root(site, site.store.members[0]), 5
    proxy = Seeker.make(server, site.processes, "p1", "--join", root.member.peer_url, *agent_flags(programs.guard, lease)).start().wait_ready()
    wait_until(lambda: len(root.keys("/gulp/standbys/") + root.keys("/megam/agents/p1/alive")) >= 2, "the proxy and its node")
    command = site.processes.start(root.argv("gulpctl", "secure", "--yes"), "secure", env=clean_environment())
    proxy.wait_log("starting again for gulpctl secure")
    freeze(proxy.process.pid)
    time.sleep(3 * lease)
    assert root.keys("/megam/agents/p1/alive")
    thaw(proxy.process.pid)
    assert command.wait(240) == 0
