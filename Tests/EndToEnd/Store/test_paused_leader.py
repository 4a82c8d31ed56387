"""A leader that was stopped for longer than leases run for must not end them: nobody could renew them meanwhile."""

import os
import signal
import time

import pytest
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Cluster
from waiting import wait_until

TTL = 4


def renew(member, lease, timeout=60):
    """Renews the lease and returns its TTL; 0 if it is gone."""
    stub = rpc_pb2_grpc.LeaseStub(member.channel)
    stream = stub.LeaseKeepAlive(iter([rpc_pb2.LeaseKeepAliveRequest(ID=lease)]), timeout=timeout, wait_for_ready=True)
    return next(stream).TTL


@pytest.mark.long("features")
@pytest.mark.gulpd_only("etcd counts the time in which it stood still")
@pytest.mark.parametrize("size", [1, 3])
def test_members_stopped_for_longer_than_a_lease_do_not_end_it(server, processes, size):
    cluster = Cluster(server, processes, size).start()
    member = cluster.leader()
    leases = rpc_pb2_grpc.LeaseStub(member.channel)
    for lease, key in ((1, b"kept"), (2, b"left")):
        leases.LeaseGrant(rpc_pb2.LeaseGrantRequest(TTL=TTL, ID=lease), timeout=60)
        member.kv.Put(rpc_pb2.PutRequest(key=key, value=b"x", lease=lease), timeout=60)
    assert renew(member, 1) == TTL

    pids = [each.process.pid for each in cluster.members]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    time.sleep(2 * TTL)  # The fault is a pause that outlasts the lease.
    for pid in pids:
        os.kill(pid, signal.SIGCONT)

    # The first word after the pause is a renewal, and the lease is there.
    assert renew(member, 1) == TTL
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"kept"), timeout=60).count == 1

    # A lease that nobody renews expires, later by the pause and by any change of leader.
    def is_gone():
        renew(member, 1)
        return member.kv.Range(rpc_pb2.RangeRequest(key=b"left"), timeout=60).count == 0

    wait_until(is_gone, "the lease that nobody renews to end")
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"kept"), timeout=60).count == 1
