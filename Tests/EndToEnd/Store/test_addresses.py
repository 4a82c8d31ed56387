"""Members and proxies whose addresses change: docs/store/members.md. On loopback, new ports stand for a new address."""

import dataclasses
import shutil
import signal
from collections.abc import Callable

import pytest
from discovery_harness import Seeker, ask, control, listed_members
from harness import Cluster, Member, Processes, Server, free_ports
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd needs member update")

MakeCluster = Callable[..., Cluster]
QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]


def peer_url(member: Member) -> str:
    return f"http://127.0.0.1:{member.peer_port}"


def move(member: Member, ports: list[int] | None = None) -> Member:
    """Kills the member, and gives it other ports for its next start."""
    if member.is_running:
        member.kill()
    member.close()
    member.client_port, member.peer_port = ports or free_ports(2)
    return member


def assert_followed(members: list[Member]) -> None:
    """All serve the old data, and the list has their present addresses."""
    wanted = {member.name: (peer_url(member), f"http://{member.endpoint}") for member in members}
    for member in members:
        member.wait_ready()
    wait_until(lambda: {row[2]: (row[3], row[4]) for row in listed_members(members[0])} == wanted, f"the list {wanted}")
    for member in members:
        assert control(member, "get", "kept", "--print-value-only") == "yes"


def started(make_cluster: MakeCluster, size: int) -> list[Member]:
    members = make_cluster(size, flags=QUICK).start().members
    control(members[0], "put", "kept", "yes")
    return members


@pytest.mark.long("features")
@pytest.mark.parametrize("size", [1, 2, 3])
def test_one_member_moves_by_its_flags_alone(make_cluster: MakeCluster, size: int) -> None:
    members = started(make_cluster, size)
    move(members[-1]).start()
    assert_followed(members)


@pytest.mark.long("features")
def test_all_members_move_at_once_and_meet_by_one_address(make_cluster: MakeCluster) -> None:
    first, *others = members = started(make_cluster, 3)
    for member in members:
        move(member)
    first.start()
    wait_until(lambda: "m2" in first.log.partition("the move waits")[2], "the first to say whom it misses")
    for member in others:
        member.flags.append(f"--join=127.0.0.1:{first.peer_port}")
        member.start()
    assert_followed(members)


@pytest.mark.long("features")
def test_members_that_have_swapped_their_addresses_find_each_other(make_cluster: MakeCluster) -> None:
    members = started(make_cluster, 3)
    ports = [[member.client_port, member.peer_port] for member in members]
    for member, others in zip(members, ports[1:] + ports[:1]):
        move(member, others)
    for member in members:
        member.start()
    assert_followed(members)


@pytest.mark.long("store")
def test_members_and_a_proxy_move_at_once_and_meet_at_the_discovery_service(server: Server, processes: Processes) -> None:
    service = Seeker.make(server, processes, "service", "--discovery-serve").start().wait_ready()
    url = ask(f"http://{service.endpoint}/new?size=3")[1].strip()
    *members, proxy = everyone = [Seeker.make(server, processes, f"g{n}", f"--discovery={url}") for n in range(4)]
    for member in [member.start() for member in members]:
        member.wait_ready()
    control(proxy.start().wait_ready(), "put", "kept", "yes")
    for gulpd in [move(gulpd) for gulpd in everyone]:
        gulpd.start()
    assert_followed(members)
    assert control(proxy.wait_ready(), "get", "kept", "--print-value-only") == "yes"
    wait_until(lambda: all(peer_url(member) in ask(f"{url}/_peers")[1] for member in members), "the service to know")


def copy_of(original: Member) -> Member:
    """Stops the member, and returns one with a copy of its directory and other ports."""
    original.stop()
    copy = dataclasses.replace(original, name="copy", data=original.data.with_name("copy"), process=None, _channel=None)
    copy.flags = [*original.flags, f"--name={original.name}"]
    shutil.copytree(original.data, copy.data)
    return move(copy)


@pytest.mark.long("features")
def test_a_move_shuts_out_every_older_copy(make_cluster: MakeCluster) -> None:
    *_, original = members = started(make_cluster, 3)
    copy = copy_of(original)
    move(original).start()
    assert_followed(members)
    original.kill()
    assert copy.start().wait_end() == 1 and f"at {peer_url(original)}, which does not lead here" in copy.log


def test_a_copy_does_not_take_the_place_of_a_member_that_its_peers_reach(make_cluster: MakeCluster) -> None:
    first, _, original = members = started(make_cluster, 3)
    copy = copy_of(original)
    control(original.start().wait_ready(), "put", "kept", "yes")
    # A frozen process keeps its connections, but does not tell the copy that it runs.
    original.process.send_signal(signal.SIGSTOP)
    copy.start()
    wait_until(lambda: "still reach this member at its former address" in copy.log, "the copy to wait")
    original.process.send_signal(signal.SIGCONT)
    assert copy.wait_end() == 1 and "this data directory is a copy" in copy.log
    assert_followed(members)


@pytest.mark.long("features")
def test_a_copy_forms_no_majority_while_a_voter_is_out_of_sight(make_cluster: MakeCluster) -> None:
    lagging, holder, original = started(make_cluster, 3)
    copy = copy_of(original)
    original.start().wait_ready()
    lagging.kill()
    control(holder, "put", "kept", "only on two")
    holder.kill()
    original.kill()
    lagging.start()
    copy.start()
    wait_until(lambda: f"{holder.name} do not answer" in copy.log, "the copy to wait for the third voter")
    assert lagging.status().leader == 0
    holder.start()
    assert control(copy.wait_ready(), "get", "kept", "--print-value-only") == "only on two"
