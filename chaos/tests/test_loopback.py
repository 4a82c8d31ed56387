"""The chaos run of `make test`. Nothing skips it."""

import os
import random
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import Cluster, Processes, Server, built
from loopback import LoopbackRound
from timeline import Finding

SEED = int(os.environ.get("GULP_SEED") or random.randrange(1 << 32))


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    print(f"GULP_SEED={SEED}")
    processes = Processes(tmp_path)
    members = Cluster(Server(built("gulpd"), "gulpd"), processes)
    try:
        yield members.start()
    finally:
        members.close()
        processes.end_all()


def test_nothing_acknowledged_is_lost_when_a_follower_the_leader_a_majority_or_all_are_killed(cluster: Cluster) -> None:
    for number, (leaders, followers) in enumerate([(0, 1), (1, 0), (1, 1), (1, 2)]):
        with LoopbackRound(cluster, number, SEED) as played:
            leader = cluster.leader()
            others = [member for member in cluster.members if member is not leader]
            played.kill([leader] * leaders + played.chance.sample(others, followers))
            played.judge()
        cluster.wait_same_revision()
        cluster.assert_same_hash()


def test_members_that_come_back_without_their_data_are_found_out(cluster: Cluster) -> None:
    with LoopbackRound(cluster, 0, SEED) as played:
        played.kill(cluster.members)
        for member in cluster.members:
            shutil.rmtree(member.data)
        with pytest.raises(Finding):
            played.judge()
