"""Procedures that etcd's operators know: docs/store/members.md."""

import dataclasses
import shutil
import signal

import pytest
from discovery_harness import control, listed_members, run
from harness import READY, Cluster, Member, Processes, Server, built, free_ports
from snapshots import MakeCluster, keys, put
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("it reads gulpd's messages")

QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]
WAITS = "it waits until all founders"


@pytest.fixture
def cluster(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster(3, flags=QUICK).start()
    control(cluster.members[0], "put", "old", "1")
    cluster.wait_same_revision(2)
    return cluster


def id_of(member: Member) -> str:
    return f"{member.status(timeout=30).header.member_id:x}"


def wipe(member: Member) -> Member:
    if member.is_running:
        member.kill()
    member.close()
    shutil.rmtree(member.data)
    return member


def wait_log(member: Member, text: str) -> None:
    wait_until(lambda: text in member.log or not member.is_running, f"{member.name} to log '{text}'")
    assert text in member.log, member.log[-2000:]


class Newcomer(Member):
    """A member without `--initial-advertise-peer-urls`."""

    def argv(self) -> list:
        words = super().argv()
        place = words.index("--initial-advertise-peer-urls")
        return words[:place] + words[place + 2 :]


def test_a_mistyped_update_leaves_the_member_connected_until_it_is_corrected(make_cluster: MakeCluster) -> None:
    # Without the second member there would be no quorum for the correction.
    first, second = make_cluster(2, flags=QUICK).start().members
    own = id_of(second)
    control(first, "member", "update", own, f"--peer-urls=http://127.0.0.1:{free_ports(1)[0]}")
    wait_log(first, "still connected at the former one")
    wait_log(second, "does not reach itself at its new peer URLs")
    control(second, "put", "a", "1")
    control(second, "member", "update", own, f"--peer-urls={second.peer_url}")
    assert "cannot reach peer" not in first.log.split("still connected")[1]
    second.kill()
    control(second.start().wait_ready(), "put", "a", "2")


@pytest.mark.long("store")
def test_an_update_to_a_running_copy_ends_the_original(cluster: Cluster) -> None:
    leader = cluster.leader()
    original = next(member for member in cluster.members if member is not leader)
    client, peer = free_ports(2)
    copy = dataclasses.replace(original, name="copy", client_port=client, peer_port=peer, process=None, _channel=None)
    copy.data = original.data.parent / "copy"
    control(leader, "member", "update", id_of(original), f"--peer-urls={copy.peer_url}")
    wait_log(original, "does not reach itself")
    # A frozen process gives a copy that is whole, and it keeps its connections.
    original.process.send_signal(signal.SIGSTOP)
    shutil.copytree(original.data, copy.data)
    copy.start().wait_ready()
    original.process.send_signal(signal.SIGCONT)
    assert original.wait_end() == 1 and f"already runs at {copy.peer_url}" in original.log
    control(copy, "put", "a", "1")


def test_a_new_token_founds_a_cluster_while_the_old_one_runs(cluster: Cluster) -> None:
    first, second, third = cluster.members
    for member in cluster.members:
        member.flags.append("--initial-cluster-token=second")
    wait_log(wipe(first).start(), "still run in another cluster")
    control(second, "put", "old", "2")
    wipe(second).start().wait_ready()
    assert keys(first.wait_ready()) == [] and third.revision() == 3
    put(first, b"new")
    assert [kv.key for kv in keys(wipe(third).start().wait_ready())] == [b"new"]


def test_the_same_token_founds_a_cluster_only_when_no_old_data_is_left(cluster: Cluster) -> None:
    first, second, third = cluster.members
    assert wipe(first).start().wait_end() == 1 and "has already been bootstrapped" in first.log
    wait_log(wipe(second).start(), WAITS)
    # The two would be a quorum, and the third could return with its log.
    third.kill()
    wait_log(first.start(), WAITS)
    second.kill()
    wait_log(second.start(), WAITS)
    holds_for(lambda: (first.data / "member/identity").exists() or (second.data / "member/identity").exists(), 1.5, "neither founds a cluster")
    wipe(third).start()
    for member in cluster.members:
        assert keys(member.wait_ready()) == [] and not (member.data / "member/earlier-cluster").exists()


def test_the_others_are_added_again_after_a_forced_start(cluster: Cluster) -> None:
    first, second, third = cluster.members
    first.kill()
    first.flags.append("--force-new-cluster")
    first.start().wait_ready()
    assert [second.wait_end(), third.wait_end()] == [0, 0]
    # One has lost its data and names its URL only in the list; the other starts as it was.
    second = Newcomer(**vars(wipe(second)))
    second.flags.append("--initial-cluster-state=existing")
    for member in (second, third):
        control(first, "member", "add", member.name, f"--peer-urls={member.peer_url}")
        member.start()
        wait_until(lambda m=member: [m.name, m.peer_url] in [row[2:4] for row in listed_members(first)], "the new member")
        assert control(member, "get", "old", "--print-value-only") == "1"
    second.close()


def test_a_removed_member_with_local_sockets_exits_with_0(server: Server, processes: Processes) -> None:
    names, started = ["a", "b"], []
    listed = ",".join(f"{name}=unix://{processes.directory}/{name}:2380" for name in names)
    port = free_ports(1)[0]
    for name in names:
        # Each runs in a folder of its own, where the other's client socket is not.
        (processes.directory / name).mkdir()
        peer, client = f"unix://{processes.directory}/{name}:2380", f"unix://{name}:2379"
        flags = [f"--name={name}", f"--initial-cluster={listed}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]
        flags += [f"--advertise-client-urls={client}", f"--listen-client-urls={client}" + f",http://127.0.0.1:{port}" * (name == "a")]
        member = Member(server, processes, name, port, 0, processes.directory / name, listed)
        member.process = processes.start([server.binary, *flags, *QUICK], name, cwd=member.data)
        started.append(member)
    first, second = (member.wait_ready() for member in started)
    control(first, "member", "remove", next(row[0] for row in listed_members(first) if row[2] == "b"))
    assert second.wait_end() == 0 and "this member was removed from the cluster" in second.log


def test_flags_may_precede_a_subcommand(make_cluster: MakeCluster, server: Server, processes: Processes) -> None:
    cluster = make_cluster(1, flags=QUICK)
    member = cluster.members[0]
    # A flag's value is no command.
    member.name, member.cluster = "gateway", f"gateway={member.peer_url}"
    cluster.start()
    for command in ("grpc-proxy", "gateway"):
        proxy = Member(server, processes, f"as-{command}", free_ports(1)[0], 0, processes.directory, "")
        argv = [server.binary, "--log-level", "debug", command, "--endpoints", member.endpoint, "start", f"--listen-addr={proxy.endpoint}"]
        proxy.process = processes.start(argv, proxy.name)
        wait_log(proxy, READY)
        assert control(proxy, "put", "a", "1") == "OK"
    assert "flag provided but not defined: -name" in run(built("gulpd"), "--name", "x", "gateway", "start", expect=2)
