"""Idle programs rarely wake up, and an idle node asks the voters for nothing but its renewals."""

import queue
import signal
import time
from collections.abc import Callable
from pathlib import Path

import hostile
import pytest
from discovery_harness import Seeker, control
from etcd3.etcdrpc import rpc_pb2 as pb
from etcd3.etcdrpc import rpc_pb2_grpc as stubs
from harness import Cluster, Member, Processes, Server
from launch_harness import freeze, running_site
from live_folder import contents_in
from proxy_harness import Proxy, metric
from secure_cluster import SecureCluster
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.gulpd_only("etcd has no agents"), pytest.mark.long("features")]

SECONDS = 5
MOST_PER_SECOND = 10
# A node of a secure cluster is also a proxy and looks after its certificate. It wakes 9 to 15 times a second.
MOST_OF_A_NODE = 20
WAIT = 90
AGENT = ["--agent", "--agent-lease-ttl=6s", "--agent-listen-address=127.0.0.1:0"]
BACKGROUND = (("hasleader", "true"), ("gulp-background", "1"))
MakeCluster = Callable[..., Cluster]


def wakings(process):
    """How often the threads of a process went to sleep so far."""
    lines = b"".join(contents_in(Path(f"/proc/{process.pid}/task"), "*/status").values()).decode().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith("voluntary_ctxt_switches"))


def test_idle_agents_engines_and_clients_sleep(server, programs, gulpctl, processes):
    with running_site(server, programs, processes, agents=1, engines=1, lease=10) as site:
        idle = {str(program): program.process for program in site.agents + site.engines}
        idle["watch"] = processes.start([gulpctl, "--endpoints", site.store.endpoints, "watch", "quiet"], "watch")
        limits = dict.fromkeys(idle, MOST_PER_SECOND) | {str(agent): MOST_OF_A_NODE for agent in site.agents}

        def restless():
            before = {name: wakings(process) for name, process in idle.items()}
            time.sleep(SECONDS)
            rates = {name: (wakings(process) - before[name]) / SECONDS for name, process in idle.items()}
            busy = {name: rate for name, rate in rates.items() if rate > limits[name]}
            return f"they wake so often a second: {busy}" if busy else ""

        # The work after a start may take a while.
        wait_until(lambda: no_complaint(restless()), "the programs to come to rest")
        assert all(process.poll() is None for process in idle.values())


def traffic(page: str) -> tuple[int, int, int]:
    """Returns the calls, the messages and the renewals that a voter's `/metrics` has counted."""
    names = "grpc_server_started_total", "grpc_server_msg_received_total", "etcd_debugging_lease_renewed_total"
    return tuple(sum(int(line.split()[-1]) for line in page.splitlines() if line.startswith(name)) for name in names)


def wait_until_only_renewals(read_page: Callable[[], str], renewals: int) -> None:
    """Waits for a run of renewals without a new call, and with at most one other message."""
    start = traffic(read_page())

    def complaint() -> str:
        nonlocal start
        now = traffic(read_page())
        calls, messages, renewed = (new - old for old, new in zip(start, now))
        # A start, or an answer that a busy machine delays, causes calls. The count then begins again.
        if calls:
            start = now
        elif renewed >= renewals and messages <= renewed + 1:
            return ""
        return f"{calls} calls and {messages} messages for {renewed} renewals"

    wait_until(lambda: no_complaint(complaint()), "the node to do nothing but renew")


def test_an_idle_node_only_renews_and_still_hears_of_its_promotion(make_cluster: MakeCluster, server: Server, processes: Processes) -> None:
    voter = make_cluster(1).start().members[0]
    node = Seeker.make(server, processes, "node", f"--join={voter.endpoint}", *AGENT).start().wait_ready()
    # Five renewals take longer than the five seconds after which a proxy would poll.
    wait_until_only_renewals(lambda: voter.http("/metrics", timeout=30)[1], renewals=5)
    # The wait for this is shorter than the ten minutes after which the proxy reads the list anyway.
    control(voter, "member", "add", "node", "--learner", f"--peer-urls={node.peer_url}")
    node.wait_log("this proxy joins the members")


@pytest.mark.long("launches")
def test_an_idle_machine_of_a_secure_cluster_only_renews(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes).start()
    voter = cluster.voters[0]
    cluster.add_voter("standby", *AGENT)
    wait_until(lambda: cluster.control("get", "--prefix", "--keys-only", "/gulp/standbys/"), "the offer")

    # Eight renewals include one of the offer's lease.
    wait_until_only_renewals(lambda: voter.http("/metrics", timeout=30)[1], renewals=8)
    cluster.close()


class Renewer:
    """Renews leases on one background stream."""

    def __init__(self, target: Member) -> None:
        self.requests: queue.SimpleQueue = queue.SimpleQueue()
        self.answers = stubs.LeaseStub(target.channel).LeaseKeepAlive(iter(self.requests.get, None), timeout=WAIT, metadata=BACKGROUND)

    def renew(self, lease: int) -> int:
        self.requests.put(pb.LeaseKeepAliveRequest(ID=lease))
        return next(self.answers).TTL


@pytest.mark.parametrize("is_etcd", [False, True])
def test_background_renewals_are_the_members_own_answers(make_cluster: MakeCluster, server: Server, reference: Server, is_etcd: bool) -> None:
    member = make_cluster(1, server=reference if is_etcd else server).start().members[0]
    leases = stubs.LeaseStub(member.channel)
    leases.LeaseGrant(pb.LeaseGrantRequest(ID=7, TTL=600), timeout=WAIT)
    renewer = Renewer(Proxy.before([member], server=server).wait_ready())
    assert [renewer.renew(7) for _ in range(3)] == [600] * 3
    leases.LeaseRevoke(pb.LeaseRevokeRequest(ID=7), timeout=WAIT)
    assert [renewer.renew(7) for _ in range(2)] == [0, 0]
    # One stream lasts until the lease is gone. etcd gets a stream for each renewal.
    streams = 'grpc_server_started_total{grpc_method="LeaseKeepAlive"'
    assert metric(member, streams) == (5 if is_etcd else 2)


@pytest.mark.long("launches")
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_a_proxy_in_a_herd_leaves_a_failed_leader(make_cluster: MakeCluster, fault: signal.Signals) -> None:
    cluster = make_cluster(3).start()
    leader = cluster.leader()
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k"))
    herd = [stubs.WatchStub(leader.channel).Watch(iter([request])) for _ in range(500)]
    assert all(next(stream).created for stream in herd)
    stubs.LeaseStub(leader.channel).LeaseGrant(pb.LeaseGrantRequest(ID=7, TTL=600), timeout=WAIT)
    proxy = Proxy.before([leader]).wait_ready()
    renewer = Renewer(proxy)
    assert renewer.renew(7) == 600
    assert metric(proxy, "gulpd_proxy_member_clients") == len(herd)

    leader.process.send_signal(fault)
    if fault == signal.SIGSTOP:
        assert renewer.renew(7) == 600
    wait_until(lambda: proxy.upstream() not in (None, leader.endpoint) and metric(proxy, "etcd_server_has_leader"), "another voter")
    assert Renewer(proxy).renew(7) == 600


def open_watch_streams(member: Member, count: int) -> hostile.Attacker:
    """Makes a member report a crowd of this size, with one connection."""
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k")).SerializeToString()
    crowd = hostile.Attacker(member.client_port)
    crowd.send(*(hostile.call("Watch/Watch", stream, request, ends=False) for stream in hostile.streams(count)))
    wait_until(lambda: metric(member, "etcd_debugging_mvcc_watch_stream_total") == count, "the watch streams")
    return crowd


def test_a_proxy_warns_of_a_lease_that_its_herd_would_outlast(make_cluster: MakeCluster) -> None:
    member = make_cluster(1).start().members[0]
    crowd = open_watch_streams(member, 10_000)
    proxies = {seconds: Proxy.before([member]).wait_ready() for seconds in (600, 10)}
    for seconds, proxy in proxies.items():
        stubs.LeaseStub(member.channel).LeaseGrant(pb.LeaseGrantRequest(ID=seconds, TTL=seconds), timeout=WAIT)
        assert Renewer(proxy).renew(seconds) == seconds
    wait_until(lambda: "raise --agent-lease-ttl" in proxies[10].log, "the warning")
    assert "--agent-lease-ttl" not in proxies[600].log
    crowd.close()


@pytest.mark.long("launches")
def test_a_proxy_in_a_herd_keeps_its_connection_while_the_voter_stalls(make_cluster: MakeCluster) -> None:
    member = make_cluster(1).start().members[0]
    crowd = open_watch_streams(member, 30_000)
    stubs.LeaseStub(member.channel).LeaseGrant(pb.LeaseGrantRequest(ID=7, TTL=600), timeout=WAIT)
    proxy = Proxy.before([member]).wait_ready()
    renewer = Renewer(proxy)
    assert renewer.renew(7) == 600

    freeze(member.process.pid)
    renewer.requests.put(pb.LeaseKeepAliveRequest(ID=7))
    # A proxy of a small cluster gives a silent connection up after 7 s, and one of this herd after 25 s.
    time.sleep(10)
    member.process.send_signal(signal.SIGCONT)
    assert metric(proxy, "gulpd_proxy_member_changes_total") == 1
    assert "lost its member" not in proxy.log
    assert next(renewer.answers).TTL == 600
    crowd.close()
