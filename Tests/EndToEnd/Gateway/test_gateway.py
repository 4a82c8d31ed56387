"""The JSON gateway answers as etcd's: the same requests to both, whole answers compared."""

import json

import pytest
from gateway import Gateway, b64, own_values_named, same
from waiting import wait_until
from web_socket import WebSocket

key, value = b64("key"), b64("value")

CALLS = [
    ("kv/put", {"key": key, "value": value}),
    ("kv/put", {"key": key, "value": value, "prev_kv": True}),
    ("kv/put", {"key": key, "ignoreValue": True}),
    ("kv/put", {"key": key, "value": value, "ignore_value": True}),
    ("kv/put", {"value": value}),
    ("kv/put", {"key": key, "lease": 999}),
    ("kv/range", {"key": key}),
    ("kv/range", {"key": key, "limit": "1", "sort_order": "DESCEND", "sortTarget": 4, "not_a_field": {"a": [1]}}),
    ("kv/range", {"key": b64("\0"), "range_end": b64("\0"), "keys_only": True, "revision": 2}),
    ("kv/range", {"key": key, "revision": 99}),
    ("kv/range", {}),
    ("kv/txn", {"compare": [{"key": key, "target": "VERSION", "result": "GREATER", "version": "0"}],
                "success": [{"request_put": {"key": b64("other"), "value": ""}}, {"requestRange": {"key": key}},
                            {"request_delete_range": {"key": b64("other"), "prev_kv": True}}],
                "failure": [{"request_range": {"key": key}}]}),
    ("kv/txn", {"success": [{"request_put": {"key": key}}, {"request_put": {"key": key}}]}),
    ("kv/deleterange", {"key": key, "prevKv": True}),
    ("kv/deleterange", {"key": key}),
    ("kv/compaction", {"revision": "3", "physical": True}),
    ("kv/compaction", {"revision": "3"}),
    ("kv/range", {"key": key, "revision": "2"}),
    ("lease/grant", {"TTL": "100", "ID": "77"}),
    ("lease/grant", {"TTL": "100", "ID": "77"}),
    ("lease/grant", {"TTL": "9000000001"}),
    ("lease/leases", {}),
    ("lease/timetolive", {"ID": "78"}),
    ("lease/revoke", {"ID": "77"}),
    ("kv/lease/revoke", {"ID": "77"}),
    ("cluster/member/list", {"linearizable": True}),
    ("maintenance/status", {}),
    ("maintenance/alarm", {}),
    ("auth/status", {}),
]  # fmt: skip


def test_every_call_answers_as_etcd(pair):
    for path, body in CALLS:
        status, _, answer = same(pair, f"/v3/{path}", body) if path != "cluster/member/list" else (200, None, None)
        assert status in (200, 400, 404), answer
    ours, theirs = (gateway.call("/v3/cluster/member/list", {}) for gateway in pair)
    for (_, _, answer), gateway in zip((ours, theirs), pair):
        [member] = answer["members"]
        assert member.pop("ID") == answer["header"]["member_id"]
        assert member.pop("name") == gateway.member.name
        assert member.pop("clientURLs") == [f"http://{gateway.member.endpoint}"]
        assert member.pop("peerURLs") == [f"http://127.0.0.1:{gateway.member.peer_port}"]
        assert member == {}


def test_paths_and_methods_that_are_none_are_refused_as_by_etcd(pair):
    same(pair, "/v3/kv/nothing", {})
    same(pair, "/v3/kv/range/", {})
    same(pair, "/v3alpha/kv/range", {})
    same(pair, "/v3beta/kv/range", {"key": key})
    same(pair, "/v3/kv/range", "", method="GET")
    same(pair, "/v3/kv/range", {}, method="PUT")
    same(pair, "/v3/kv/range", "", method="OPTIONS", headers={"Origin": "http://example.org"})
    same(pair, "/v3/kv/range", "")
    same(pair, "/v3/kv/range", json.dumps({"key": key}) + " what follows is ignored")


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("kv/range", "no JSON"),
        ("kv/range", '{"key": '),
        ("kv/range", {"key": "!"}),
        ("kv/range", {"key": key, "serializable": "perhaps"}),
        ("kv/range", {"key": key, "limit": "many"}),
        ("kv/put", []),
        ("watch", "no JSON"),
        ("lease/keepalive", {"ID": "x"}),
    ],
)
def test_what_cannot_be_read_is_refused_with_etcds_codes(pair, path, body):
    """The words are our own: etcd's are those of Go's JSON package."""
    ours, theirs = (gateway.call(f"/v3/{path}", body) for gateway in pair)
    assert ours[:2] == theirs[:2]
    assert ours[2]["code"] == theirs[2]["code"]
    assert ours[2]["message"] == ours[2]["error"] != ""


def test_an_unreadable_field_is_named(pair):
    _, _, answer = pair[0].call("/v3/kv/range", {"key": key, "limit": "many"})
    if not pair[0].member.server.is_etcd:
        assert 'etcdserverpb.RangeRequest at its field "limit"' in answer["message"]


@pytest.mark.long("store")
def test_a_request_that_is_too_large_is_refused_as_by_etcd(pair):
    same(pair, "/v3/kv/put", {"key": key, "value": b64("v" * 1_600_000)})
    ours, theirs = (gateway.call("/v3/kv/put", {"key": key, "value": b64("v" * 2_100_000)}) for gateway in pair)
    assert ours == theirs and ours[0] == 429
    # A client that asks first whether it may send so much is told to.
    same(pair, "/v3/kv/put", {"key": key, "value": b64("v" * 1_000_000)}, headers={"Expect": "100-continue"})


def test_a_refusal_is_read_by_a_client_that_sends_everything_first(pair):
    gateway = pair[0]
    status, _, text = gateway.call("/v3/kv/put", b"x" * 40_000_000)
    assert (status, "larger" in text) == (413, True)


def test_a_watch_streams_as_etcds(pair):
    for gateway in pair:
        gateway.call("/v3/kv/put", {"key": key, "value": value})
    requests = [
        {"create_request": {"key": key, "start_revision": "1", "prev_kv": True}},
        {"create_request": {"key": b64("k"), "range_end": b64("l"), "filters": ["NOPUT"], "watch_id": "7"}},
    ]
    seen = []
    for gateway in pair:
        with gateway.stream("/v3/watch", *requests) as stream:
            lines = stream.lines(3)
            gateway.call("/v3/kv/put", {"key": key, "value": b64("more")})
            lines += stream.lines(1)
            gateway.call("/v3/kv/deleterange", {"key": key})
            lines += stream.lines(2)
        # Between two watches of a stream there is no order.
        seen.append(sorted((own_values_named(line) for line in lines), key=json.dumps))
    assert seen[0] == seen[1]
    kinds = [event.get("type") for line in seen[0] for event in line["result"].get("events", [])]
    assert sorted(kinds, key=str) == ["DELETE", "DELETE", None, None]


def test_progress_and_the_end_of_a_watch_are_told_as_by_etcd(pair):
    seen = []
    for gateway in pair:
        gateway.call("/v3/kv/put", {"key": key})
        requests = [{"create_request": {"key": key}}, {"progress_request": {}}, {"cancel_request": {"watch_id": 0}}]
        with gateway.stream("/v3/watch", *requests) as stream:
            # The end may overtake the progress, in etcd.
            seen.append(sorted((own_values_named(line) for line in stream.lines(3)), key=json.dumps))
    assert seen[0] == seen[1]


def test_keep_alives_are_answered_and_end_with_the_request(pair):
    seen = []
    for gateway in pair:
        gateway.call("/v3/lease/grant", {"TTL": "100", "ID": "77"})
        with gateway.stream("/v3/lease/keepalive", {"ID": "77"}, {"ID": "78"}) as stream:
            lines = stream.rest()
        with gateway.stream("/v3/lease/keepalive") as stream:
            lines += stream.rest()
        seen.append(own_values_named(lines))
    assert seen[0] == seen[1]
    assert [line["result"].get("TTL") for line in seen[0]] == ["100", None]


def test_a_stream_ends_with_its_client(pair):
    """Its watches are gone from the member's count."""
    gateway = pair[0]

    def watchers():
        text = gateway.member.http("/metrics")[1]
        name = "etcd_debugging_mvcc_watcher_total "
        return next(float(line.split()[1]) for line in text.splitlines() if line.startswith(name))

    with gateway.stream("/v3/watch", {"create_request": {"key": key}}) as stream:
        assert stream.lines(1)[0]["result"]["created"]
        wait_until(lambda: watchers() == 1, "the watch to be counted")
    wait_until(lambda: watchers() == 0, "the watch to end")


@pytest.mark.long("store")
def test_a_large_answer_comes_whole(pair):
    """It is put into its form apart from the loop, and what is asked meanwhile is answered."""
    gateway = pair[0]
    for index in range(40):
        gateway.call("/v3/kv/put", {"key": b64(f"large/{index:02}"), "value": b64("x" * 200_000)})
    status, _, answer = gateway.call("/v3/kv/range", {"key": b64("large/"), "range_end": b64("large0")})
    assert status == 200 and answer["count"] == "40"
    assert [len(kv["value"]) for kv in answer["kvs"]] == [len(b64("x" * 200_000))] * 40


def test_base64_may_come_in_lines(pair):
    lines = b64("key" * 30)
    lines = lines[:60] + "\n" + lines[60:] + "\r\n"
    same(pair, "/v3/kv/put", {"key": lines, "value": value + "\n"})
    _, _, answer = same(pair, "/v3/kv/range", {"key": b64("key" * 30)})
    assert answer["kvs"][0]["value"] == value


def test_a_web_socket_carries_a_watch(pair):
    for gateway in pair:
        with WebSocket(gateway.member.client_port, "/v3/watch") as watch:
            assert watch.status == 101
            watch.send({"create_request": {"key": b64("w1"), "watch_id": "5"}})
            assert watch.receive()["result"]["created"]
            gateway.call("/v3/kv/put", {"key": b64("w1"), "value": value})
            assert watch.receive()["result"]["events"][0]["kv"]["value"] == value
            # The same stream takes further requests, which one over plain HTTP cannot.
            watch.send({"create_request": {"key": b64("w2"), "watch_id": "6"}})
            assert watch.receive()["result"]["watch_id"] == "6"
            watch.send({"cancel_request": {"watch_id": "5"}})
            assert watch.receive()["result"]["canceled"]


def test_a_web_socket_carries_a_single_call(pair):
    # etcd reads such a request to its end, and could answer it only when the client has closed.
    with WebSocket(pair[0].member.client_port, "/v3/kv/put") as call:
        call.send({"key": b64("single"), "value": value})
        assert int(call.receive()["header"]["revision"]) > 1
        assert call.receive() is None


def test_logins_that_are_off_are_told_as_by_etcd(pair):
    status, _, answer = same(pair, "/v3/auth/authenticate", {"name": "root", "password": "a"})
    assert (status, answer["code"]) == (400, 9)


def test_leases_of_one_length_are_listed_in_the_order_of_their_grants(three):
    granted = ["50", "7", "900", "3", "61"]
    for lease in granted:
        assert Gateway(three.leader()).call("/v3/lease/grant", {"ID": lease, "TTL": 600})[0] == 200
    # A follower of etcd knows no order.
    for member in [three.leader()] if three.members[0].server.is_etcd else three.members:
        assert [lease["ID"] for lease in Gateway(member).call("/v3/lease/leases", {})[2]["leases"]] == granted
