"""Members that come and go: the commands, the strict checks, learners, copied directories and --force-new-cluster."""

import dataclasses
import json
import re
import shutil
import signal
import subprocess
from collections.abc import Callable

import grpc
import pytest
from command_line import Client, errors
from etcd3.etcdrpc import rpc_pb2
from gateway import Gateway
from harness import Cluster, Member, clean_environment, free_ports, in_venv
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it has other strict checks and other messages at a start")

MakeCluster = Callable[..., Cluster]
QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]
REMOVED = "this member was removed from the cluster"


@pytest.fixture
def cluster(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster(3, flags=QUICK).start()
    put(cluster.members[0], b"first")
    return cluster


def ask(member: Member, *arguments: str, program: str | None = None) -> str:
    """The output of etcdctl or another program, and then its error."""
    argv = [program or in_venv("etcdctl"), "--endpoints", member.endpoint, "--command-timeout=20s", *arguments]
    done = subprocess.run(argv, env=clean_environment(), capture_output=True, timeout=60)
    return done.stdout.decode() + "".join(errors(done.stderr))


def change(member: Member, *arguments: str, program: str | None = None) -> str:
    """Changes the members. On a busy machine a living member may answer too late, so those refusals are retried."""

    def attempt() -> str | None:
        output = ask(member, "member", *arguments, program=program)
        return None if "unhealthy" in output or "in sync" in output else output

    output = wait_until(attempt, f"member {arguments} to pass")
    assert "Error" not in output, output
    return output


def put(member: Member, key: bytes) -> None:
    member.kv.Put(rpc_pb2.PutRequest(key=key), timeout=60, wait_for_ready=True)


def keys(member: Member, serializable: bool = False) -> list[bytes]:
    request = rpc_pb2.RangeRequest(key=b"\0", range_end=b"\0", serializable=serializable)
    return [kv.key for kv in member.kv.Range(request, timeout=60, wait_for_ready=True).kvs]


def id_of(member: Member) -> str:
    return f"{member.status().header.member_id:x}"


def url_of(member: Member) -> str:
    return f"http://127.0.0.1:{member.peer_port}"


def machine(like: Member, label: str) -> Member:
    """Other ports and an empty directory, with the same flags."""
    client, peer = free_ports(2)
    return dataclasses.replace(
        like, name=label, client_port=client, peer_port=peer, data=like.data.parent / label, process=None, _channel=None
    )


def add(through: Member, new: Member, *flags: str, program: str | None = None) -> Member:
    """Adds a member and gives it the settings that the command prints."""
    output = change(through, "add", new.name, "--peer-urls", url_of(new), *flags, program=program)
    new.cluster = re.search('ETCD_INITIAL_CLUSTER="(.*)"', output)[1]
    new.flags = [*QUICK, "--initial-cluster-state=existing"]
    return new


def roles(cluster: Cluster) -> list[Member]:
    """The leader, then the followers."""
    leader = cluster.leader()
    return sorted(cluster.members, key=lambda member: member is not leader)


def assert_ends(member: Member, status: int, text: str) -> None:
    assert member.wait_end() == status and text in member.log, member.log[-2000:]


def test_a_dead_voter_is_replaced_through_a_follower(cluster: Cluster, gulpctl: str) -> None:
    leader, follower, dead = roles(cluster)
    dead_id, new = id_of(dead), machine(dead, "new")
    dead.kill()
    for arguments in (["remove", id_of(follower)], ["add", "new", "--peer-urls", url_of(new)]):
        assert ask(follower, "member", *arguments) == "Error: etcdserver: unhealthy cluster"

    add(follower, new, "--learner", program=gulpctl).start().wait_ready()
    assert keys(new, serializable=True) == [b"first"]
    for call in (lambda: keys(new), lambda: put(new, b"refused"), new.hash_kv):
        with pytest.raises(grpc.RpcError, match="rpc not supported for learner"):
            call()
    assert "bad leader transferee" in ask(cluster.leader(), "move-leader", id_of(new))
    assert " promoted in cluster " in change(follower, "promote", id_of(new), program=gulpctl)
    change(follower, "remove", dead_id)

    assert_ends(dead.start(), 0, REMOVED)
    leader.kill()
    put(new, b"second")
    assert keys(follower) == [b"first", b"second"]


def test_a_removed_leader_stops_and_returns_under_its_name_and_address(cluster: Cluster) -> None:
    leader, follower, _ = roles(cluster)
    old_id = id_of(leader)
    change(leader, "remove", old_id)
    assert_ends(leader, 0, REMOVED)
    assert_ends(leader.start(), 0, REMOVED)
    shutil.rmtree(leader.data)
    assert_ends(leader.start(), 1, "--initial-cluster-state existing")
    add(follower, leader).start().wait_ready()
    assert keys(leader) == [b"first"] and id_of(leader) != old_id
    leader.kill()
    assert keys(leader.start().wait_ready()) == [b"first"]


def test_a_frozen_member_learns_of_its_removal(cluster: Cluster) -> None:
    leader, _, frozen = roles(cluster)
    frozen_id = id_of(frozen)
    frozen.process.send_signal(signal.SIGSTOP)
    change(leader, "remove", frozen_id)
    frozen.process.send_signal(signal.SIGCONT)
    assert_ends(frozen, 0, REMOVED)


def test_a_member_that_was_away_finds_a_leader_that_it_never_knew(cluster: Cluster) -> None:
    leader, _, away = roles(cluster)
    away.kill()
    new = add(leader, machine(leader, "new"), "--learner").start().wait_ready()
    change(leader, "promote", id_of(new))
    cluster.members.append(new)
    wait_until(lambda: "transferred" in ask(cluster.leader(), "move-leader", id_of(new)), "the new member to lead")
    away.start().wait_ready()

    def served() -> list[bytes] | None:
        """On a busy machine it catches up so slowly that it sends its clients away meanwhile."""
        try:
            return keys(away)
        except grpc.RpcError as error:
            assert "this member is sick" in error.details()
            return None

    assert wait_until(served, "the member to serve") == [b"first"]


def test_a_wrong_newcomer_is_refused_and_writes_nothing(make_cluster: MakeCluster) -> None:
    first = make_cluster(1, flags=QUICK).start().members[0]
    stranger = machine(first, "stranger")
    stranger.cluster = f"stranger={url_of(stranger)}"
    stranger.start().wait_ready()
    new = add(first, machine(first, "new"), "--learner")
    own, state = f"new={url_of(new)}", "--initial-cluster-state=existing"
    for listed, flags, text in [
        (f"{own},{stranger.cluster}", [], "belong to cluster"),
        (f"{own},{stranger.cluster}", [state], "not part of the running cluster"),
        (f"{own},{stranger.cluster},{first.cluster}", [state], "different clusters"),
        (f"m1={url_of(new)},x={url_of(first)}", [state, "--name=m1"], "already called m1"),
        (f"{own},new=http://localhost:{new.peer_port}", [], "a name of its own"),
    ]:
        assert_ends(dataclasses.replace(new, cluster=listed, flags=flags).start(), 1, text)
        assert not new.data.exists()
    new.start().wait_ready().stop()
    assert_ends(dataclasses.replace(new, flags=["--name=m1"]).start(), 1, "already called m1")
    shutil.rmtree(new.data)
    assert_ends(new.start(), 1, "has already been bootstrapped")


def test_a_directory_that_member_update_has_left_behind_does_not_run(cluster: Cluster) -> None:
    leader, _, original = roles(cluster)
    member_id, copy = id_of(original), machine(original, "copy")
    original.stop()
    shutil.copytree(original.data, copy.data)
    change(leader, "update", member_id, "--peer-urls", url_of(copy))
    put(copy.start().wait_ready(), b"moved")
    # The directory that stayed behind is the copy now, although it still names its own address.
    assert_ends(original.start(), 1, f"already runs at {url_of(copy)}")
    assert keys(copy) == [b"first", b"moved"]


def test_a_copy_of_a_running_member_does_not_start(make_cluster: MakeCluster) -> None:
    original = make_cluster(1).start().members[0]
    original.stop()
    copy = machine(original, "copy")
    shutil.copytree(original.data, copy.data)
    original.start().wait_ready()
    assert_ends(copy.start(), 1, "this data directory is a copy")
    assert "listening" not in copy.log


def test_an_older_copy_stops_when_the_leader_shows_what_it_lacks(make_cluster: MakeCluster) -> None:
    # A sole voter stays the leader, and so remembers what the learner acknowledged.
    leader = make_cluster(1, flags=QUICK).start().members[0]
    member = add(leader, machine(leader, "new"), "--learner").start().wait_ready()
    member.stop()
    older = shutil.copytree(member.data, member.data.parent / "older")
    member.start().wait_ready().stop()
    member.data = older
    assert_ends(member.start(), 1, "an older copy")


def test_a_survivor_is_forced_to_be_a_new_cluster_and_grows_again(cluster: Cluster) -> None:
    leader, survivor, other = roles(cluster)
    # The survivor must acknowledge the last write, and has no time to store that it is committed.
    other.kill()
    put(leader, b"last")
    survivor.kill()
    leader.kill()
    survivor.flags = [*QUICK, "--force-new-cluster"]
    survivor.start().wait_ready().kill()
    survivor.flags = QUICK
    assert keys(survivor.start().wait_ready()) == [b"first", b"last"]
    assert len(ask(survivor, "member", "list").splitlines()) == 1
    assert_ends(leader.start(), 0, REMOVED)
    assert keys(add(survivor, machine(survivor, "new")).start().wait_ready()) == [b"first", b"last"]


def test_forcing_survives_a_crash_between_the_log_and_the_state(cluster: Cluster) -> None:
    survivor = cluster.leader()
    cluster.kill_all()
    state = survivor.data / "member/state"
    before = shutil.copytree(state, survivor.data.parent / "before")
    dataclasses.replace(survivor, flags=["--force-new-cluster"]).start().wait_ready().kill()
    shutil.rmtree(state)
    before.rename(state)
    assert keys(survivor.start().wait_ready()) == [b"first"]


def test_the_checks_follow_their_flags(make_cluster: MakeCluster) -> None:
    leader, _, dead = roles(make_cluster(3, flags=[*QUICK, "--strict-reconfig-check=false", "--max-learners=2"]).start())
    for name in "ab":
        add(leader, machine(leader, name), "--learner")
    third = machine(leader, "c")
    assert "too many learner" in ask(leader, "member", "add", "c", "--learner", "--peer-urls", url_of(third))
    dead.kill()
    add(leader, third)


def test_a_leader_hands_over_before_it_stops(three: Cluster) -> None:
    leader = three.leader()
    put(leader, b"first")
    three.wait_same_revision(at_least=2)
    assert leader.stop() == 0
    assert "leader elected" in leader.log.partition("stopping")[2]


def test_the_json_paths_answer_as_those_of_etcd(pair: list[Gateway]) -> None:
    first, second = ([f"http://127.0.0.1:{port}"] for port in free_ports(2))

    def converse(gateway: Gateway) -> list[object]:
        answers = []

        def call(verb: str, **request: object) -> dict:
            # etcd drops a change that follows another at once.
            put(gateway.member, b"between")
            status, _, body = gateway.call(f"/v3/cluster/member/{verb}", request)
            if gateway.member.server.is_etcd and "not enough started" in body.get("error", ""):
                # etcd defines this error as FailedPrecondition, but 3.5.1 sends it as Unknown.
                status, body["code"] = 400, 9
            shape = sorted(body), sorted(body.get("header", [])), sorted(map(sorted, body.get("members", [])))
            answers.append((verb, status, shape if status == 200 else body))
            return body

        own = call("list")["members"][0]
        for urls in ([], ["nonsense"], own["peerURLs"]):
            call("add", peerURLs=urls, isLearner=True)
        new = call("add", peerURLs=first, isLearner=True)["member"]["ID"]
        for urls in (first + second, second):
            call("add", peerURLs=urls, isLearner=True)
        call("update", ID=own["ID"], peerURLs=first)
        call("update", ID=own["ID"], peerURLs=own["peerURLs"] + second)
        for member in (own["ID"], new, new, "7"):
            call("promote", ID=member)
            call("remove", ID=member)
        call("update", ID="7", peerURLs=first)
        return answers

    ours, theirs = map(converse, pair)
    assert ours == theirs


def test_gulpctl_prints_what_etcdctl_prints(make_cluster: MakeCluster, gulpctl: str) -> None:
    member = make_cluster(1).start().members[0]
    first, second = (f"http://127.0.0.1:{port}" for port in free_ports(2))

    def converse(program: str, form: str) -> list[str]:
        output = change(member, "add", "b", "--learner", "--peer-urls", first, "-w", form, program=program)
        listed = json.loads(ask(member, "member", "list", "-w", "json"))["members"]
        new = next(entry["ID"] for entry in listed if "name" not in entry)
        output += change(member, "update", f"{new:x}", "--peer-urls", second, "-w", form, program=program)
        output += change(member, "remove", f"{new:x}", "-w", form, program=program)
        # Members are listed in the order of their random ids.
        return sorted(re.split(r'[][{},"]', output.replace(f"{new:16x}", "ID").replace(str(new), "ID")))

    for form in ("simple", "json"):
        assert converse(gulpctl, form) == converse(in_venv("etcdctl"), form)
    for line in ("add", "add a b", f"add a {first}", "add a", "add a --peer-urls x", "remove", "promote zz", "update 1", "remove 1"):
        ours, theirs = (Client(program, member).run("member", *line.split()) for program in (gulpctl, in_venv("etcdctl")))
        assert ours == theirs and ours[2] != 0
    assert "not supported" in ask(member, "member", "add", "b", "--peer-urls", first, "-w", "table", program=gulpctl)
    assert len(ask(member, "member", "list").splitlines()) == 1
