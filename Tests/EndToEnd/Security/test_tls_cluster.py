"""Clusters whose members speak TLS with each other."""

import json
import ssl
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member, Processes, free_ports
from tls_harness import context_of, curl, der, etcdctl, is_served, log_lines, shown_certificate
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("reads gulpd's log, and reloads authorities")
MakeCluster = Callable[..., Cluster]


@pytest.fixture
def authority(processes: Processes) -> Authority:
    return Authority(processes.directory / "authority")


def put(member: Member, key: str, value: bytes = b"v") -> int:
    request = rpc_pb2.PutRequest(key=key.encode(), value=value)
    return member.kv.Put(request, timeout=30, wait_for_ready=True).header.revision


def test_a_member_joins_a_cluster_with_mutual_tls_by_a_snapshot(make_cluster: MakeCluster, authority: Authority) -> None:
    cluster = make_cluster(3).secure(authority).start()
    first, user = cluster.members[0], authority.issue("user")
    for index in range(4):
        put(first, f"large/{index}", bytes([index]) * 1_000_000)
    assert etcdctl(cluster.members[1].client_url, *user.client_flags(), "put", "k", "v") == "OK\n"
    answer = curl(user, "-d", '{"key": "aw=="}', f"{cluster.members[2].client_url}/v3/kv/range")
    assert json.loads(answer)["kvs"][0]["value"] == "dg=="

    own = authority.issue("m4")
    joiner = Member(
        first.server, cluster.processes, "m4", *free_ports(2), first.data.with_name("m4"), "",
        [*own.server_flags(), *own.server_flags("peer-"), "--initial-cluster-state=existing"],
        client_scheme="https", peer_scheme="https", credentials=first.credentials,
    )  # fmt: skip
    joiner.cluster = f"{cluster.initial_cluster},m4={joiner.peer_url}"
    etcdctl(first.client_url, *user.client_flags(), "member", "add", "m4", "--learner", f"--peer-urls={joiner.peer_url}")
    cluster.members.append(joiner.start().wait_ready())
    cluster.wait_same_revision(at_least=6)
    large = joiner.kv.Range(rpc_pb2.RangeRequest(key=b"large/3", serializable=True), timeout=30)
    assert large.kvs[0].value == bytes([3]) * 1_000_000
    assert not log_lines(joiner, "rejected connection")


def test_a_dialler_refuses_a_peer_and_connects_once_its_files_are_right(
    make_cluster: MakeCluster, authority: Authority, processes: Processes
) -> None:
    cluster = make_cluster(3).secure(authority, clients=False)
    first, second, third = cluster.members
    wrong = authority.issue("m3", names=("IP:127.0.0.2",))
    dialling = authority.issue("m3", usage="clientAuth")
    third.flags += [
        *wrong.server_flags("peer-"), f"--peer-client-cert-file={dialling.cert}", f"--peer-client-key-file={dialling.key}",
    ]  # fmt: skip
    for member in cluster.members:
        member.start()
    second.wait_ready()
    revision = put(first, "k")
    wait_until(lambda: "IP address mismatch" in first.log, "m1 to say why it does not talk to m3")
    wait_until(lambda: log_lines(third, "refused-by-peer"), "m3 to say that it is refused")
    assert (third.revision() or 0) < revision

    right = authority.issue("m3", usage="serverAuth")
    wrong.key.write_bytes(right.key.read_bytes())
    wrong.cert.write_bytes(right.cert.read_bytes())
    cluster.wait_same_revision(at_least=revision)


def test_auto_tls_encrypts_a_cluster_and_keeps_its_keys_private(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, flags=["--auto-tls", "--peer-auto-tls"])
    for member in cluster.members:
        member.client_scheme = member.peer_scheme = "https"
        member.cluster = cluster.initial_cluster.replace("http://", "https://")
    first, second, _ = cluster.start().members
    assert etcdctl(second.client_url, "--insecure-transport=false", "--insecure-skip-tls-verify", "put", "k", "v") == "OK\n"

    folder = first.data / "fixtures/client"
    certificate = der(folder / "cert.pem")
    assert shown_certificate(first.peer_port, context_of(None)) == der(first.data / "fixtures/peer/cert.pem")
    modes = {folder: 0o700, folder / "cert.pem": 0o600, folder / "key.pem": 0o600}
    assert {path: path.stat().st_mode & 0o777 for path in modes} == modes
    first.stop()
    for path in modes:
        path.chmod(0o777)
    first.start().wait_ready()
    assert {path: path.stat().st_mode & 0o777 for path in modes} == modes
    assert shown_certificate(first.client_port, context_of(None)) == certificate
    assert etcdctl(first.client_url, f"--cacert={folder / 'cert.pem'}", "get", "k") == "k\nv\n"


def test_peers_may_meet_on_local_sockets(make_cluster: MakeCluster, authority: Authority, processes: Processes) -> None:
    cluster = make_cluster(2, flags=authority.issue("peer").server_flags("peer-"))
    urls = {member.name: f"unixs://{processes.directory}/localhost:{member.peer_port}" for member in cluster.members}
    for member in cluster.members:
        member.cluster = ",".join(f"{name}={url}" for name, url in urls.items())
        member.flags += [f"--listen-peer-urls={urls[member.name]}", f"--initial-advertise-peer-urls={urls[member.name]}"]
    cluster.start().wait_same_revision(at_least=put(cluster.members[0], "k"))


@pytest.mark.long("security")
def test_a_live_cluster_moves_to_https_one_member_at_a_time(three: Cluster, authority: Authority) -> None:
    def restart(member: Member) -> None:
        member.stop()
        three.leader()
        revision = put(next(other for other in three.members if other is not member), member.name)
        member.start().wait_ready()
        three.wait_same_revision(at_least=revision)

    for member in three.members:
        member.flags += authority.issue(member.name).server_flags("peer-")
        restart(member)
    for member in three.members:
        member.peer_scheme = "https"
        member_id = f"{member.status().header.member_id:x}"
        etcdctl(three.endpoints, "member", "update", member_id, f"--peer-urls={member.peer_url}")
        restart(member)
    three.assert_same_hash()
    assert etcdctl(three.endpoints, "member", "list").count("https://") == 3


@pytest.mark.long("security")
def test_a_storm_of_handshakes_causes_no_election(make_cluster: MakeCluster, authority: Authority) -> None:
    cluster = make_cluster(3).secure(authority).start()
    leader = cluster.leader()
    term = leader.status().raftTerm
    context = context_of(authority.anonymous, ssl.TLSVersion.TLSv1_3)
    with ThreadPoolExecutor(500) as pool:
        served = list(pool.map(lambda _: is_served(leader.client_port, context), range(1000)))
    # A slow machine cannot serve all of them within their deadline, and says so.
    reasons = {line["reason"] for line in log_lines(leader, "rejected connection")}
    assert reasons <= {"overloaded", "timed-out"}
    assert any(served) and (all(served) or reasons)
    assert {member.status().raftTerm for member in cluster.members} == {term}
