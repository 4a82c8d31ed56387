"""Requests that are under way when the leader dies: the next one answers them, and each is carried out once."""

import threading

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Cluster
from waiting import wait_until

PROPOSED_AGAIN = "proposed again what a leader may have lost"
THREADS_PER_MEMBER = 12


class Counters:
    """Threads that each count up a key of their own, through a member that stays alive. No put is tried twice."""

    def __init__(self, members, prefix):
        self.counts = {f"{prefix}/{member.name}/{number}".encode(): 0
                       for member in members for number in range(THREADS_PER_MEMBER)}  # fmt: skip
        self.failures = []
        self._stop = threading.Event()
        owners = [member for member in members for _ in range(THREADS_PER_MEMBER)]
        self._threads = [
            threading.Thread(target=self._count, args=(member, key), daemon=True) for member, key in zip(owners, self.counts)
        ]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join(60)
            assert not thread.is_alive(), "a counting thread did not end"

    def _count(self, member, key):
        while not self._stop.is_set():
            value = b"%d" % (self.counts[key] + 1)
            try:
                member.kv.Put(rpc_pb2.PutRequest(key=key, value=value), timeout=50)
            except grpc.RpcError as error:
                self.failures.append((key, value, error))
                return
            self.counts[key] += 1

    def wait_for_more(self, count):
        """Until every thread has done `count` more puts, or one has failed."""
        goals = {key: done + count for key, done in self.counts.items()}
        wait_until(
            lambda: self.failures or all(self.counts[key] >= goal for key, goal in goals.items()), f"{count} puts a key"
        )


@pytest.mark.gulpd_only("in etcd a proposal is lost with the leader that it was passed on to")
def test_no_put_through_a_follower_fails_or_is_carried_out_twice_when_the_leader_is_killed(three):
    for turn in range(3):
        leader = three.leader()
        rest = [member for member in three.members if member is not leader]
        with Counters(rest, f"turn{turn}") as counters:
            counters.wait_for_more(5)
            leader.kill()
            counters.wait_for_more(5)
        assert not counters.failures
        wait_until(lambda: any(PROPOSED_AGAIN in member.log for member in rest), "a follower to log its second proposal")
        for key, count in counters.counts.items():
            (record,) = rest[0].kv.Range(rpc_pb2.RangeRequest(key=key), timeout=60).kvs
            assert (record.version, record.value) == (count, b"%d" % count)
        leader.start().wait_ready()
    three.wait_same_revision()
    three.assert_same_hash()


@pytest.mark.gulpd_only("in etcd a proposal is lost with the leader that it was passed on to")
def test_a_leader_that_has_just_died_is_removed_through_a_follower(three: Cluster) -> None:
    leader = three.leader()
    follower = next(member for member in three.members if member is not leader)
    dead = leader.status().header.member_id
    leader.kill()
    answer = rpc_pb2_grpc.ClusterStub(follower.channel).MemberRemove(rpc_pb2.MemberRemoveRequest(ID=dead), timeout=60)
    assert len(answer.members) == 2 and dead not in [member.ID for member in answer.members]
