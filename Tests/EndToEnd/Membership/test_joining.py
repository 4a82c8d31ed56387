"""Joining by an address, changes of role, and proxies whose members were replaced: docs/store/members.md, docs/store/proxies.md."""

import dataclasses
import http.client
import json
import socket
import subprocess
import threading
from collections.abc import Callable

import pytest
from discovery_harness import Seeker, ask, control, listed_members, run
from etcd3.etcdrpc import rpc_pb2 as pb
from etcd3.etcdrpc import rpc_pb2_grpc as stubs
from harness import READY, Cluster, Member, Processes, Server, built, clean_environment, free_ports
from live_folder import paths_in
from proxy_harness import Proxy
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no such proxies")

MakeCluster = Callable[..., Cluster]
QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]


@pytest.fixture
def first(make_cluster: MakeCluster) -> Member:
    member = make_cluster(1, flags=QUICK).start().members[0]
    control(member, "put", "kept", "yes")
    return member


def join(port: int, like: Member, name: str = "late") -> Seeker:
    return Seeker.make(like.server, like.processes, name, f"--join=127.0.0.1:{port}").start().wait_ready()


def kept(member: Member) -> str:
    return control(member, "get", "kept", "--print-value-only")


def id_of(name: str, through: Member) -> str | None:
    return next((row[0] for row in listed_members(through) if row[2] == name), None)


def note(member: Member) -> dict:
    return json.loads((member.data / "cluster.json").read_text())


def test_any_port_of_a_member_or_a_proxy_is_enough_to_join(first: Member) -> None:
    by_peer = join(first.peer_port, first, "by-peer")
    late = [by_peer, join(first.client_port, first, "by-client"), join(by_peer.client_port, first, "by-proxy")]
    assert [kept(proxy) for proxy in late] == ["yes"] * 3 and len(listed_members(first)) == 1

    by_peer.kill()
    (by_peer.data / "cluster.json").write_text("{")
    assert kept(by_peer.start().wait_ready()) == "yes"


def test_an_address_wins_over_a_discovery_service_that_is_gone(server: Server, processes: Processes, first: Member) -> None:
    gone = f"--discovery=http://127.0.0.1:{free_ports(1)[0]}/token"
    assert kept(Seeker.make(server, processes, "late", gone, f"--join={first.endpoint}").start().wait_ready()) == "yes"


def test_a_proxy_becomes_the_second_voter(first: Member) -> None:
    proxy = join(first.peer_port, first)
    control(first, "member", "add", proxy.name, f"--peer-urls={proxy.peer_url}")
    wait_until(lambda: proxy.log.count(READY) == 2, "the proxy to become a member")
    control(first, "put", "kept", "by two")
    assert kept(proxy) == "by two" and [row[5] for row in listed_members(first)] == ["false", "false"]


def test_a_promotion_keeps_the_connections_and_refuses_no_new_one(first: Member) -> None:
    proxy = join(first.peer_port, first)
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"kept"))
    watch = stubs.WatchStub(proxy.channel).Watch(iter([request]), timeout=120)
    assert next(watch).created
    scraper = http.client.HTTPConnection(proxy.endpoint, timeout=30)

    def is_scraping_the_proxy() -> bool:
        scraper.request("GET", "/metrics")
        return b"gulpd_proxy_member" in scraper.getresponse().read()

    assert is_scraping_the_proxy()
    refusals, done = [], threading.Event()

    def knock() -> None:
        while not done.wait(0.002):
            with socket.socket() as probe:
                if error := probe.connect_ex(("127.0.0.1", proxy.client_port)):
                    refusals.append(error)

    knocking = threading.Thread(target=knock)
    knocking.start()
    try:
        control(first, "member", "add", proxy.name, "--learner", f"--peer-urls={proxy.peer_url}")
        control(first, "member", "promote", wait_until(lambda: id_of(proxy.name, first), "the learner"))
        wait_until(lambda: proxy.log.count(READY) == 2, "the promotion")
    finally:
        done.set()
        knocking.join()
    control(proxy, "put", "kept", "after")
    assert next(watch).events[0].kv.value == b"after" and not refusals
    assert [is_scraping_the_proxy(), is_scraping_the_proxy()] == [True, False]
    assert proxy.stop() == 0


@pytest.mark.long("features")
@pytest.mark.parametrize("is_running", [True, False])
def test_a_removed_voter_with_an_agent_goes_on_as_a_proxy_and_stays_one(make_cluster: MakeCluster, is_running: bool) -> None:
    cluster = make_cluster(3, flags=QUICK)
    first, _, removed = cluster.members
    removed.flags.append("--agent")
    cluster.start()
    control(first, "put", "kept", "yes")
    old = id_of(removed.name, first)
    if not is_running:
        removed.kill()
    control(first, "member", "remove", old)
    if not is_running:
        removed.start()
    wait_until(lambda: '"role":"proxy"' in removed.log, "the proxy")
    assert kept(removed) == "yes" and (removed.data / f"set-aside/{old}/member/identity").exists()

    def is_node_up() -> bool:
        nodes = json.loads(run(built("megam"), "--endpoints", first.endpoint, "nodes", "-o", "json"))["nodes"]
        return [node["up"] for node in nodes] == [True]

    wait_until(is_node_up, "the agent to be registered")
    holds_for(lambda: control(first, "get", "--prefix", "/gulp/standbys/"), 2, "it does not offer to vote again")


def test_megam_blames_no_machine_for_the_lack_of_an_engine(first: Member, processes: Processes) -> None:
    def megam(*arguments: str) -> subprocess.CompletedProcess[str]:
        argv = [built("megam"), "--endpoints", first.endpoint, *arguments]
        return subprocess.run(argv, capture_output=True, text=True, timeout=120, env=clean_environment())

    Seeker.make(first.server, processes, "vm4", f"--join={first.endpoint}", "--agent").start().wait_ready()
    wait_until(lambda: " up " in megam("nodes").stdout, "the node")
    listed = megam("nodes", "-o", "json")
    assert listed.returncode == 0 and json.loads(listed.stdout)["nodes"] and "warning: no engine runs" in listed.stderr
    assert "(without m1, the store has no quorum; no engine runs)" in megam("status").stdout

    processes.start([built("megamd"), "--endpoints", first.endpoint, "--name", "vm4"], "engine")
    wait_until(lambda: "engine" not in megam("nodes").stderr, "the warning to end")
    assert "without vm4, no engine runs" in megam("status").stdout


@pytest.mark.long("features")
@pytest.mark.parametrize("state", ["removed", "damaged"])
def test_a_member_that_is_added_again_keeps_its_old_files_by_itself(make_cluster: MakeCluster, state: str) -> None:
    first, _, again = make_cluster(3, flags=[*QUICK, "--autopilot=false"]).start().members
    control(first, "put", "kept", "yes")
    old = id_of(again.name, first)
    again.stop()
    if state == "damaged":
        (again.data / "member/state").rename(again.data / "member/lost")
    control(first, "member", "remove", old)
    assert again.start().wait_end() == (0 if state == "removed" else 1)
    assert "member add" in again.log and not paths_in(again.data, "**/set-aside")
    control(first, "member", "add", again.name, f"--peer-urls=http://127.0.0.1:{again.peer_port}")
    again.start()
    wait_until(lambda: id_of(again.name, first), "the new member")
    wait_until((again.data / f"member/set-aside/{old}/member/identity").exists, "the old files to lie in the new member")
    assert kept(again) == "yes"


@pytest.mark.long("store")
def test_a_member_whose_peers_were_all_replaced_finds_the_cluster_by_an_address(make_cluster: MakeCluster) -> None:
    first, second, away = make_cluster(3, flags=QUICK).start().members
    control(first, "put", "kept", "yes")
    away.kill()
    control(first, "member", "demote", away.name)
    heir = join(first.peer_port, first)
    wait_until(lambda: control(first, "get", "--prefix", "/gulp/standbys/"), "the proxy's offer")
    control(first, "member", "promote", heir.name)
    wait_until(lambda: heir.log.count(READY) == 2, "the promotion")
    for old in (first, second):
        control(heir, "member", "remove", id_of(old.name, heir))
        assert old.wait_end() == 0
    away.flags.append(f"--join={heir.endpoint}")
    assert kept(away.start().wait_ready()) == "yes"


def test_a_proxy_never_returns_to_members_that_were_forced_out(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, flags=QUICK).start()
    survivor, *others = cluster.members
    proxy = join(survivor.peer_port, survivor)
    wait_until(lambda: len(note(proxy).get("knownMembers", [])) == 3, "the proxy to note the members")
    cluster.kill_all()
    survivor.flags.append("--force-new-cluster")
    control(survivor.start().wait_ready(), "put", "kept", "new")
    wait_until(lambda: len(note(proxy).get("removedMembers", [])) == 2, "the proxy to note the removals")
    survivor.kill()

    # The two never heard of their removal, and have a quorum. One of them is at the survivor's client address now.
    others[0].client_port = survivor.client_port
    for member in [member.start() for member in others]:
        member.wait_ready()
    for _ in ("while it runs", "after a restart"):
        wait_until(lambda: "its member was removed" in proxy.log, "the refusal")
        assert proxy.http("/health", 30)[0] == 503
        proxy.kill()
        proxy.start()


def restore(member: Member, snapshot: object, *flags: str, expect: int = 0) -> str:
    url = f"http://127.0.0.1:{member.peer_port}"
    return run(
        built("gulpctl"), "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.data,
        "--initial-advertise-peer-urls", url, "--initial-cluster", f"{member.name}={url}", *flags, expect=expect,
    )  # fmt: skip


@pytest.mark.long("features")
def test_proxies_follow_a_restore_in_place_and_never_go_back(first: Member, processes: Processes) -> None:
    snapshot, proxies = processes.directory / "store.db", [join(first.peer_port, first), Proxy.before([first]).wait_ready()]
    control(first, "snapshot", "save", str(snapshot))
    assert "is in use by process" in restore(first, snapshot, "--set-aside", expect=1)
    for count, token in enumerate(["one", "two"], 1):
        control(first, "put", "kept", "lost")
        assert [kept(proxy) for proxy in proxies] == ["lost"] * 2
        first.kill()
        assert "add --set-aside" in restore(first, snapshot, expect=1)
        restore(first, snapshot, "--set-aside", f"--initial-cluster-token={token}")
        first.start().wait_ready()
        for proxy in proxies:
            wait_until(lambda p=proxy, n=count: "uses a member" in "".join(p.log.split("was restored")[n:]), "the proxy to follow")
            assert kept(proxy) == "yes"

    first.kill()
    first.data = first.data / "member/set-aside/before-restore-2"
    assert kept(first.start().wait_ready()) == "lost"
    for proxy in proxies:
        wait_until(lambda p=proxy: "it belongs to cluster 5e57" in p.log, "the refusal")


def test_a_restore_elsewhere_takes_over_the_discovery_url_and_its_proxies(server: Server, processes: Processes) -> None:
    service = Seeker.make(server, processes, "service", "--discovery-serve").start().wait_ready()
    url = ask(f"http://{service.endpoint}/new?size=1")[1].strip()
    old, proxy, heir = (Seeker.make(server, processes, name, f"--discovery={url}") for name in ("old", "proxy", "heir"))
    control(old.start().wait_ready(), "put", "kept", "yes")
    proxy.start().wait_ready()
    control(old, "snapshot", "save", str(processes.directory / "store.db"))
    restore(heir, processes.directory / "store.db")
    # A trial of the backup must leave a living cluster alone.
    heir.start().wait_log("the token names another cluster")
    old.kill()
    wait_until(lambda: heir.peer_url in ask(f"{url}/_peers")[1], "the service to name the restored member")
    control(heir, "put", "kept", "restored")
    wait_until(lambda: proxy.log.count(READY) == 2, "the proxy to follow")
    assert kept(proxy) == "restored" and " away" not in heir.log


def test_a_former_voter_joins_a_smaller_restored_cluster_by_its_address(make_cluster: MakeCluster, processes: Processes) -> None:
    cluster = make_cluster(3, flags=QUICK).start()
    heir, former, _ = cluster.members
    control(heir, "put", "kept", "yes")
    control(heir, "snapshot", "save", str(processes.directory / "store.db"))
    old = id_of(former.name, heir)
    wait_until((former.data / "member/cluster.json").exists, "the note of the others")
    cluster.kill_all()
    restore(heir, processes.directory / "store.db", "--set-aside")
    heir.start().wait_ready()
    former.flags.append(f"--join={heir.endpoint}")
    assert kept(former.start().wait_ready()) == "yes" and (former.data / f"set-aside/{old}/member/identity").exists()


@pytest.mark.long("store")
def test_only_a_new_join_address_takes_a_proxy_to_an_unrelated_cluster(make_cluster: MakeCluster, first: Member) -> None:
    proxy = join(first.peer_port, first)
    first.kill()
    other = make_cluster(1, ports=[first.client_port, first.peer_port], directory="other", token="other").start().members[0]
    control(other, "put", "kept", "other")
    proxy.wait_log("gulp-join ADDRESS")
    assert "it belongs to cluster" in proxy.log and proxy.log.count(READY) == 1
    proxy.kill()
    assert kept(dataclasses.replace(proxy, flags=[f"--join={other.endpoint}"]).start().wait_ready()) == "other"


def test_the_start_counts_as_done_without_a_quorum(make_cluster: MakeCluster, processes: Processes) -> None:
    alone = make_cluster(3).members[0]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(processes.directory / "notify"))
        manager.settimeout(60)
        alone.environment = {"NOTIFY_SOCKET": manager.getsockname()}
        alone.start()
        assert manager.recv(4096).decode().startswith("READY=1\nSTATUS=waiting") and READY not in alone.log
