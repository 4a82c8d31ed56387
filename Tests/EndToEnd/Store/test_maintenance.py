"""Alarms, the quota, health, moved leaders and automatic compaction, beside etcd 3.5.1 where that has the same."""

import re
import subprocess

import pytest
from gateway import Gateway, b64, same
from harness import clean_environment, in_venv
from snapshots import MakeCluster
from waiting import wait_until

key = b64("key")
CTL = {"3.4": lambda: "/usr/bin/etcdctl", "3.5": lambda: in_venv("etcdctl")}


def etcdctl(version, endpoints, *arguments):
    """(exit status, standard output)."""
    done = subprocess.run(
        [CTL[version](), "--endpoints", endpoints, *arguments],
        env=clean_environment(ETCDCTL_API="3"), stdin=subprocess.DEVNULL, capture_output=True, timeout=60, text=True,
    )  # fmt: skip
    return done.returncode, done.stdout


def test_alarms_are_raised_shown_heeded_and_cleared_as_by_etcd(pair):
    alarm = "/v3/maintenance/alarm"
    same(pair, "/v3/kv/put", {"key": key})
    same(pair, "/v3/lease/grant", {"TTL": 600, "ID": 7})
    for kind in ("NOSPACE", "CORRUPT"):
        same(pair, alarm, {"action": "ACTIVATE", "memberID": 5, "alarm": kind})
        same(pair, f"/health?exclude={kind}", "", method="GET")
        same(pair, alarm, {"action": "ACTIVATE", "alarm": kind})
        same(pair, alarm, {"alarm": kind})
        same(pair, "/v3/maintenance/status", {})
        same(pair, "/health", "", method="GET")
        same(pair, "/v3/kv/put", {"key": key})
        same(pair, "/v3/kv/txn", {"failure": [{"request_put": {"key": key}}]})
        same(pair, "/v3/kv/txn", {"success": [{"request_delete_range": {"key": key}}]})
        same(pair, "/v3/kv/deleterange", {"key": key})
        same(pair, "/v3/kv/range", {"key": key})
        same(pair, "/v3/lease/grant", {"TTL": 600, "ID": 8})
        same(pair, "/v3/kv/compaction", {"revision": 2})
        same(pair, alarm, {"action": "DEACTIVATE", "alarm": kind})
        same(pair, alarm, {"action": "DEACTIVATE", "alarm": kind})
        same(pair, alarm, {"action": "DEACTIVATE", "memberID": 5, "alarm": kind})
        same(pair, alarm, {})
    same(pair, alarm, {"action": "ACTIVATE", "memberID": 5})
    same(pair, "/health", "", method="GET")
    same(pair, "/health?serializable=true", "", method="GET")
    same(pair, "/health", "", method="POST")
    same(pair, "/version", "", method="POST")
    same(pair, "/nothing", "", method="GET")


@pytest.mark.long("store")
def test_at_the_quota_writes_are_refused_until_somebody_makes_room(make_pair):
    """Deletes and compactions go on; the alarm stands until it is cleared, also over a restart with a greater quota."""
    pair = make_pair("--quota-backend-bytes=20000000")
    value = b64("v" * 500_000)
    for gateway in pair:
        member, refusal = gateway.member, None
        for number in range(200):
            status, _, answer = gateway.call("/v3/kv/put", {"key": b64(f"{number}"), "value": value})
            if status != 200:
                refusal = (status, answer["message"])
                break
        assert refusal == (429, "etcdserver: mvcc: database space exceeded")
        assert 20 <= number <= 45, f"refused after {number} values of 500 kB"
        own = member.status().header.member_id
        for version in CTL:
            assert etcdctl(version, member.endpoint, "alarm", "list") == (0, f"memberID:{own} alarm:NOSPACE \n")
        assert f"memberID:{own} alarm:NOSPACE " in gateway.call("/v3/maintenance/status", {})[2]["errors"]
        assert member.http("/health")[0] == 503
        assert re.search(r"\netcd_server_quota_backend_bytes (2e\+07|20000000)\n", member.http("/metrics")[1])
        assert gateway.call("/v3/kv/deleterange", {"key": b64("0")})[2]["deleted"] == "1"
        assert gateway.call("/v3/kv/compaction", {"revision": "5"})[0] == 200
        # Still too much: cleared, it is raised again by the next write. (A larger one: what is used is an estimate.)
        assert etcdctl("3.5", member.endpoint, "alarm", "disarm") == (0, f"memberID:{own} alarm:NOSPACE \n")
        assert etcdctl("3.5", member.endpoint, "alarm", "list") == (0, "")
        assert gateway.call("/v3/kv/put", {"key": b64("0"), "value": b64("v" * 1_200_000)})[0] == 429
        assert len(gateway.call("/v3/maintenance/alarm", {})[2]["alarms"]) == 1

        # etcd ends by the signal itself when it had nothing left to do.
        assert member.stop() == 0 or member.server.kind == "etcd"
        member.flags[-1] = "--quota-backend-bytes=200000000"
        member.start().wait_ready()
        assert gateway.call("/v3/kv/put", {"key": b64("0"), "value": value})[0] == 429
        assert etcdctl("3.4", member.endpoint, "alarm", "disarm") == (0, f"memberID:{own} alarm:NOSPACE \n")
        assert gateway.call("/v3/kv/put", {"key": b64("0"), "value": value})[0] == 200
        assert member.http("/health") == (200, '{"health":"true","reason":""}')


@pytest.mark.parametrize("version", CTL)
def test_etcdctl_moves_the_leader(make_cluster, version):
    cluster = make_cluster(3).start()
    leader = cluster.leader()
    target = next(member for member in cluster.members if member is not leader)
    former, next_one = (f"{member.status().header.member_id:x}" for member in (leader, target))
    status, output = etcdctl(version, cluster.endpoints, "move-leader", next_one)
    assert (status, output) == (0, f"Leadership transferred from {former} to {next_one}\n")
    assert cluster.leader() is target


def test_only_the_leader_moves_the_lead_and_only_to_a_voter(make_cluster):
    cluster = make_cluster(3).start()
    leader = cluster.leader()
    follower = next(member for member in cluster.members if member is not leader)
    path = "/v3/maintenance/transfer-leadership"
    own = str(leader.status().header.member_id)
    status, _, answer = Gateway(follower).call(path, {"targetID": own})
    assert (status, answer["code"], answer["message"]) == (400, 9, "etcdserver: not leader")
    status, _, answer = Gateway(leader).call(path, {"targetID": "5"})
    assert (status, answer["code"], answer["message"]) == (400, 9, "etcdserver: bad leader transferee")
    assert Gateway(leader).call(path, {"targetID": own}) == (200, "application/json", {})
    assert cluster.leader() is leader


def test_what_is_older_than_the_retention_is_compacted(make_cluster):
    cluster = make_cluster(3, flags=["--auto-compaction-mode=periodic", "--auto-compaction-retention=1s"]).start()
    gateway = Gateway(cluster.leader())
    for _ in range(20):
        gateway.call("/v3/kv/put", {"key": key})
    message = "etcdserver: mvcc: required revision has been compacted"

    def is_compacted(member):
        return Gateway(member).call("/v3/kv/range", {"key": key, "revision": "10"})[2].get("message") == message

    for member in cluster.members:
        wait_until(lambda: is_compacted(member), f"{member.name} to be compacted past revision 10")
    assert gateway.call("/v3/kv/range", {"key": key, "revision": "21"})[2]["kvs"][0]["version"] == "20"


@pytest.mark.gulpd_only("it has these pages since 3.5.11")
def test_livez_and_readyz_tell_what_they_looked_at(make_cluster):
    member = make_cluster(1).start().members[0]
    gateway = Gateway(member)
    assert member.http("/livez") == member.http("/readyz") == (200, "ok\n")
    assert member.http("/livez?verbose") == (200, "[+]serializable_read ok\nok\n")
    checks = ["data_corruption", "serializable_read", "linearizable_read", "non_learner"]
    assert member.http("/readyz?verbose") == (200, "".join(f"[+]{check} ok\n" for check in checks) + "ok\n")
    assert member.http("/readyz?verbose&exclude=non_learner&exclude=data_corruption")[1].count("[+]") == 2
    assert member.http("/readyz/linearizable_read") == (200, "ok\n")
    assert member.http("/livez/linearizable_read")[0] == member.http("/readyz/")[0] == 404
    gateway.call("/v3/maintenance/alarm", {"action": "ACTIVATE", "alarm": "CORRUPT"})
    status, text = member.http("/readyz")
    assert status == 503 and text.startswith("[-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok")
    assert member.http("/livez")[0] == member.http("/readyz?exclude=data_corruption")[0] == 200


@pytest.mark.long("features")
@pytest.mark.gulpd_only("it has these pages since 3.5.11")
def test_readyz_shows_a_change_of_an_alarm_as_soon_as_it_is_answered(make_cluster: MakeCluster) -> None:
    member = make_cluster(1).start().members[0]
    gateway = Gateway(member)
    for action, status in [("ACTIVATE", 503), ("DEACTIVATE", 200)] * 300:
        gateway.call("/v3/maintenance/alarm", {"action": action, "alarm": "CORRUPT"})
        assert member.http("/readyz/data_corruption")[0] == status


def test_the_hash_is_that_of_the_contents(make_cluster):
    cluster = make_cluster(3).start()
    gateways = [Gateway(member) for member in cluster.members]

    def hashes():
        cluster.wait_same_revision()
        return {gateway.call("/v3/maintenance/hash", {})[2]["hash"] for gateway in gateways}

    gateways[0].call("/v3/kv/put", {"key": key, "value": b64("one")})
    before = hashes()
    gateways[0].call("/v3/kv/put", {"key": key, "value": b64("two")})
    assert before.isdisjoint(hashes())
    if not cluster.members[0].server.is_etcd:
        assert len(before) == 1
