"""The programs for arm64, under an emulator, beside those for amd64. Tests/Arm/cross-build.sh makes them."""

import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Cluster, Member, Server
from shared_data import shared_data
from test_catch_up import FLAGS, assert_caught_up_by_one_snapshot, leave_behind, wait_for_line
from test_released_checks import check
from waiting import wait_until
from writers import Writers, assert_nothing_lost

pytestmark = [pytest.mark.long("arm"), pytest.mark.gulpd_only("only gulpd is built for arm64")]

EMULATED = ROOT / ".build-arm/bin"


@pytest.fixture
def arm() -> Server:
    assert (EMULATED / "gulpd").exists(), f"no gulpd in {EMULATED}; build it with: Tests/Arm/cross-build.sh"
    return Server(str(EMULATED / "gulpd"), "gulpd")


@pytest.fixture
def arm_services(arm: Server, server: Server, tmp_path: Path) -> Path:
    """The programs that open the data are for arm64. The command lines are not, because a check starts them hundreds of times."""
    native = Path(server.binary).parent
    for name in ("gulpd", "megamd", "megam-gateway", "megam-analytics"):
        (tmp_path / name).symlink_to(EMULATED / name)
    for name in ("gulpctl", "gulp-guard"):
        (tmp_path / name).symlink_to(native / name)
    # The check finds commands and flags by `--help`.
    (tmp_path / "megam").write_text(f'#!/bin/bash\nexec "{native}/megam" "${{@/%--help/--help-hidden}}"\n')
    (tmp_path / "megam").chmod(0o755)
    return tmp_path


def make_leader(cluster: Cluster, member: Member) -> None:
    if (leader := cluster.leader()) is not member:
        leader.maintenance.MoveLeader(rpc_pb2.MoveLeaderRequest(targetID=member.status().header.member_id), timeout=60)
    wait_until(lambda: cluster.leader() is member, f"{member.name} to lead")


def wait_for_puts(writers: Writers) -> None:
    goal = writers.count + 100
    wait_until(lambda: writers.count >= goal, "100 more acknowledged puts")


def test_a_mixed_cluster_loses_nothing_with_a_killed_leader_of_either_kind(make_cluster: Callable[..., Cluster], arm: Server) -> None:
    cluster = make_cluster(3, flags=FLAGS)
    cluster.members[0].server = arm
    cluster.start()
    with Writers(cluster) as writers:
        # After the second kill, no put succeeds without the member for arm64.
        for victim in cluster.members[:2]:
            make_leader(cluster, victim)
            wait_for_puts(writers)
            victim.kill()
            cluster.leader()
            wait_for_puts(writers)
            victim.start().wait_ready()
    assert_nothing_lost(cluster, writers.acknowledged)


@pytest.mark.parametrize("position", [pytest.param(0, id="from arm64"), pytest.param(2, id="to arm64")])
def test_a_member_catches_up_by_a_snapshot_of_the_other_kind(make_cluster: Callable[..., Cluster], arm: Server, position: int) -> None:
    cluster = make_cluster(3, flags=FLAGS)
    cluster.members[position].server = arm
    _, away = leave_behind(cluster)
    sender = cluster.members[0]
    make_leader(cluster, sender)
    away.start()
    wait_for_line(sender, "a follower has caught up")
    assert_caught_up_by_one_snapshot(cluster, away)

    # The member reads the received files again at its next start.
    away.kill()
    away.start().wait_ready()
    request = rpc_pb2.RangeRequest(key=b"large0", serializable=True)
    [received], [sent] = (member.kv.Range(request, timeout=60, wait_for_ready=True).kvs for member in (away, sender))
    assert received == sent
    cluster.assert_same_hash()


@pytest.mark.needs_root("the checks get namespaces of their own")
@pytest.mark.parametrize("commit", ["fbad3de", "c0a773d", "aaaa965", "df5d36f"])
def test_a_platform_that_amd64_stored_opens(arm_services: Path, commit: str) -> None:
    script, data = shared_data("released", "whole_platform.py"), shared_data("released", commit)
    assert commit in check(sys.executable, script, "check", arm_services, data)


@pytest.mark.needs_root("the checks get namespaces of their own")
@pytest.mark.parametrize("commit", ["c0a773d", "aaaa965", "df5d36f"])
def test_a_secure_platform_that_amd64_stored_opens(arm_services: Path, commit: str) -> None:
    script, data = shared_data("released", "secure_platform.sh"), shared_data("released", commit)
    # The emulator tells a process another start time than the kernel's, so `megam exec` would not recognise an emulated guard.
    assert commit in check("bash", script, "check", data, BIN=str(arm_services), GULPD_AGENT_GUARD=str(arm_services / "gulp-guard"))
