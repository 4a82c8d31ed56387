"""The lock and election services of the server: the same calls to both servers, whole answers compared."""

import signal
import subprocess

import pytest
from gateway import Gateway, b64, own_values_named, same
from harness import clean_environment, in_venv
from waiting import wait_until

lease = {"TTL": "600", "ID": "77"}
other_lease = {"TTL": "600", "ID": "-78"}


def grant(pair, *leases):
    for body in leases:
        same(pair, "/v3/lease/grant", body)


def test_a_lock_is_taken_given_back_and_refused_as_by_etcd(pair):
    grant(pair, lease, other_lease)
    name = b64("lock")
    same(pair, "/v3/lock/lock", {"name": name, "lease": "77"})
    # The holder gets the lock again.
    answer = same(pair, "/v3/lock/lock", {"name": name, "lease": "77"})[2]
    assert answer["key"] == b64("lock/4d")
    same(pair, "/v3/kv/range", {"key": answer["key"]})
    same(pair, "/v3/lock/unlock", {"key": answer["key"]})
    same(pair, "/v3/lock/unlock", {"key": answer["key"]})
    assert same(pair, "/v3/lock/lock", {"name": name, "lease": "-78"})[2]["key"] == b64("lock/-4e")
    same(pair, "/v3/lock/lock", {"name": b64("other"), "lease": "1"})
    same(pair, "/v3/lock/unlock", {})


def test_a_lock_without_a_lease_has_one_of_its_own(pair):
    for gateway in pair:
        answer = gateway.call("/v3/lock/lock", {"name": b64("lock")})[2]
        record = gateway.call("/v3/kv/range", {"key": answer["key"]})[2]["kvs"][0]
        assert answer["key"] == b64(f"lock/{int(record['lease']):x}")
        granted = gateway.call("/v3/lease/timetolive", {"ID": record["lease"]})[2]
        assert granted["grantedTTL"] == "60"


def test_an_election_goes_as_with_etcd(pair):
    grant(pair, lease, other_lease)
    name = b64("e")
    same(pair, "/v3/election/leader", {"name": name})
    same(pair, "/v3/election/campaign", {"name": name, "lease": "1", "value": b64("nobody")})
    answer = same(pair, "/v3/election/campaign", {"name": name, "lease": "77", "value": b64("first")})[2]
    leader = answer["leader"]
    # A leader that campaigns with another value proclaims it.
    same(pair, "/v3/election/campaign", {"name": name, "lease": "77", "value": b64("second")})
    same(pair, "/v3/election/leader", {"name": name})
    same(pair, "/v3/election/proclaim", {"leader": leader, "value": b64("third")})
    same(pair, "/v3/election/leader", {"name": name})
    same(pair, "/v3/election/proclaim", {"leader": {**leader, "rev": "1"}, "value": b64("no")})
    same(pair, "/v3/election/proclaim", {"value": b64("no")})
    same(pair, "/v3/election/resign", {"leader": {**leader, "rev": "1"}})
    same(pair, "/v3/election/leader", {"name": name})
    same(pair, "/v3/election/resign", {"leader": leader})
    same(pair, "/v3/election/leader", {"name": name})
    same(pair, "/v3/election/resign", {})


def test_a_leader_with_a_large_value_is_named_among_many_candidates(pair: tuple[Gateway, Gateway]) -> None:
    """So many keys are read on a reader thread, which encodes a client's answer of this size."""
    grant(pair, lease)
    value = b64("v" * 1_100_000)
    same(pair, "/v3/election/campaign", {"name": b64("e"), "lease": "77", "value": value})
    for batch in range(11):
        same(pair, "/v3/kv/txn", {"success": [{"requestPut": {"key": b64(f"e/{batch}-{number}")}} for number in range(100)]})
    assert same(pair, "/v3/election/leader", {"name": b64("e")})[2]["kv"]["value"] == value


def test_observers_are_told_as_by_etcd(pair):
    seen = []
    for gateway in pair:
        gateway.call("/v3/lease/grant", lease)
        with gateway.stream("/v3/election/observe", {"name": b64("e")}) as stream:
            campaign = {"name": b64("e"), "lease": "77", "value": b64("first")}
            leader = gateway.call("/v3/election/campaign", campaign)[2]["leader"]
            lines = stream.lines(1)
            gateway.call("/v3/election/proclaim", {"leader": leader, "value": b64("second")})
            lines += stream.lines(1)
            gateway.call("/v3/election/resign", {"leader": leader})
            gateway.call("/v3/election/campaign", campaign)
            lines += stream.lines(1)
        seen.append(own_values_named(lines))
    assert seen[0] == seen[1]


def queue(gateway, name):
    """The keys that wait, the owner's first."""
    order = {"sort_target": "CREATE", "sort_order": "ASCEND", "keys_only": True}
    answer = gateway.call("/v3/kv/range", {"key": b64(f"{name}/"), "range_end": b64(f"{name}0"), **order})[2]
    return [record["key"] for record in answer.get("kvs", [])]


def test_who_waits_gets_the_lock_and_who_goes_away_leaves_the_queue(pair):
    """Beside one that etcdctl holds: both stand in the same queue."""
    gateway = pair[0]
    for number in (1, 2, 3):
        gateway.call("/v3/lease/grant", {"TTL": "600", "ID": str(number)})
    holder = subprocess.Popen(
        [in_venv("etcdctl"), "--endpoints", gateway.member.endpoint, "lock", "name"],
        stdout=subprocess.PIPE, env=clean_environment(),
    )  # fmt: skip
    try:
        assert holder.stdout.readline().startswith(b"name/")
        waiting = []
        for number in (1, 2, 3):
            waiting.append(gateway.stream("/v3/lock/lock", {"name": b64("name"), "lease": str(number)}))
            wait_until(lambda: len(queue(gateway, "name")) == number + 1, f"{number} to wait")
        # The second loses patience.
        waiting[1].connection.close()
        wait_until(lambda: b64("name/2") not in queue(gateway, "name"), "the second to leave")
        assert queue(gateway, "name")[1:] == [b64("name/1"), b64("name/3")]
        holder.send_signal(signal.SIGINT)
        assert holder.wait(60) == 0
        for number, stream in ((1, waiting[0]), (3, waiting[2])):
            answer = stream.connection.getresponse()
            assert answer.status == 200 and b64(f"name/{number}").encode() in answer.read()
            assert queue(gateway, "name")[0] == b64(f"name/{number}")
            gateway.call("/v3/lock/unlock", {"key": b64(f"name/{number}")})
    finally:
        holder.kill()
        holder.wait()


def test_a_client_that_gives_a_time_is_answered_by_then(pair):
    ours = pair[0]
    ours.call("/v3/lock/lock", {"name": b64("lock")})
    status, _, answer = ours.call("/v3/lock/lock", {"name": b64("lock")}, headers={"Grpc-Timeout": "300m"})
    assert (status, answer["code"]) == (504, 4)
    wait_until(lambda: len(queue(ours, "lock")) == 1, "the one whose time is over to leave")


@pytest.mark.parametrize("etcdctl", ["3.4", "3.5"])
def test_etcdctl_elects_beside_the_service(pair, etcdctl):
    gateway = pair[0]
    gateway.call("/v3/lease/grant", lease)
    campaign = {"name": b64("e"), "lease": "77", "value": b64("service")}
    leader = gateway.call("/v3/election/campaign", campaign)[2]["leader"]
    binary = in_venv("etcdctl") if etcdctl == "3.5" else "/usr/bin/etcdctl"
    command = [binary, "--endpoints", gateway.member.endpoint, "elect", "e"]
    environment = clean_environment(ETCDCTL_API="3")
    listener = subprocess.Popen([*command, "-l"], stdout=subprocess.PIPE, env=environment)
    candidate = subprocess.Popen([*command, "candidate"], stdout=subprocess.PIPE, env=environment)
    try:
        assert [listener.stdout.readline() for _ in range(2)] == [b"e/4d\n", b"service\n"]
        wait_until(lambda: len(queue(gateway, "e")) == 2, "etcdctl to stand for election")
        gateway.call("/v3/election/resign", {"leader": leader})
        assert candidate.stdout.readline().startswith(b"e/") and candidate.stdout.readline() == b"candidate\n"
        assert listener.stdout.readline().startswith(b"e/") and listener.stdout.readline() == b"candidate\n"
        answer = gateway.call("/v3/election/leader", {"name": b64("e")})[2]
        assert answer["kv"]["value"] == b64("candidate")
    finally:
        for process in (listener, candidate):
            process.kill()
            process.wait()
