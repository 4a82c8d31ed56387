"""The v2 API on members and proxies: docs/store/v2.md."""

import itertools
import json
import re
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass

import pytest
from discovery_harness import Seeker, control
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import ROOT, Cluster, Member, Processes, Server, clean_environment, current_etcd, free_ports
from logins import QUICK_HASHES, enable_logins, password_of
from v2_client import V2, leaves
from v2_comparison import compare
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd keeps its v2 keys apart from the v3 store")

# No test here is about elections, and one would fail the requests that are under way.
STEADY = ["--election-timeout=5000"]


def proxy_of(member: Member, *flags: str) -> Member:
    return Seeker.make(member.server, member.processes, "proxy", f"--join={member.endpoint}", "--enable-v2", *flags).start().wait_ready()


@dataclass
class Site:
    cluster: Cluster
    member: V2
    proxy: V2


@pytest.fixture(scope="module")
def site(server: Server, module_processes: Processes) -> Iterator[Site]:
    """One voter and a proxy."""
    cluster = Cluster(server, module_processes, 1, flags=["--enable-v2", "--max-voters=1", "--max-request-bytes=100000"]).start()
    yield Site(cluster, V2(cluster.members[0]), V2(proxy_of(cluster.members[0])))
    cluster.close()


@pytest.fixture(params=["member", "proxy"])
def v2(request: pytest.FixtureRequest, site: Site) -> V2:
    """A client of an empty tree."""
    site.cluster.members[0].kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=b"/_v2/", range_end=b"/_v20"), timeout=60)
    return getattr(site, request.param)


def summary(event: dict) -> tuple[str, str]:
    return event["action"], event["node"]["key"]


def test_the_manuals_example_prints_what_it_shows(v2: V2) -> None:
    example = re.search(r"```console\n(.*?)```", (ROOT / "docs/store/v2.md").read_text(), re.DOTALL)[1].splitlines()
    script = "\n".join(line[2:] for line in example if line.startswith("$ "))
    done = subprocess.run(["bash", "-ec", script], env=clean_environment(URL=v2.member.client_url), capture_output=True, text=True, timeout=120)
    shown = [line for line in example if not line.startswith("$ ")]
    assert shown and [re.sub(r"\d+", "0", line) for line in done.stdout.splitlines()] == [re.sub(r"\d+", "0", line) for line in shown]


@pytest.mark.parametrize(
    ("v2", "seeds"),
    [("proxy", range(1)), *(pytest.param(*each, marks=pytest.mark.long("store")) for each in [("member", range(1, 6)), ("proxy", range(6, 11))])],
    indirect=["v2"],
)
def test_random_requests_are_answered_as_by_etcd(v2: V2, make_cluster: Callable[..., Cluster], seeds: range) -> None:
    etcd = V2(make_cluster(1, server=current_etcd(), flags=["--enable-v2", "--unsafe-no-fsync"]).start().members[0])
    seen = set().union(*(compare(v2, etcd, seed, steps=700) for seed in seeds))
    assert seen >= {"get", "set", "create", "update", "compareAndSwap", "delete", "compareAndDelete", "wait", 100, 101, 102, 104, 105, 107, 108}


def test_debians_etcdctl(v2: V2) -> None:
    def etcdctl(*words: str, status: int = 0) -> str:
        argv = ["/usr/bin/etcdctl", "--no-sync", "--timeout=60s", "--total-timeout=60s", f"--endpoints={v2.member.client_url}", *words]
        done = subprocess.run(argv, env=clean_environment(ETCDCTL_API="2"), capture_output=True, text=True, timeout=120)
        assert done.returncode == status, done.stderr
        return (done.stderr if status else done.stdout).strip()

    assert etcdctl("set", "/shop/open", "yes") == "yes"
    assert "105: Key already exists" in etcdctl("mk", "/shop/open", "no", status=4)
    assert "[no != yes]" in etcdctl("set", "--swap-with-value=no", "/shop/open", "late", status=4)
    index = v2.get("/shop/open").index
    assert etcdctl("update", "--ttl=600", "/shop/open", "soon") == etcdctl("get", "/shop/open") == "soon"
    assert etcdctl("watch", "--recursive", f"--after-index={index}", "/shop").splitlines() == ["[update] /shop/open", "soon"]
    etcdctl("mkdir", "/shop/orders")
    etcdctl("updatedir", "--ttl=600", "/shop/orders")
    etcdctl("mk", "--in-order", "/shop/orders", "tea")
    assert re.fullmatch(r"/shop/\n/shop/open\n/shop/orders/\n/shop/orders/\d{20}", etcdctl("ls", "--recursive", "--sort", "-p"))
    assert "108: Directory not empty" in etcdctl("rmdir", "/shop/orders", status=4)
    etcdctl("rm", "--with-value=soon", "/shop/open")
    assert "100: Key not found" in etcdctl("get", "/shop/open", status=4)
    etcdctl("rm", "--recursive", "/shop")
    assert etcdctl("ls") == ""
    assert re.fullmatch(r"[0-9a-f]+: name=m1 peerURLs=\S+ clientURLs=\S+ isLeader=true", etcdctl("member", "list"))
    assert etcdctl("cluster-health").endswith("cluster is healthy")


def test_python_etcd(v2: V2) -> None:
    argv = [ROOT / ".venv/clients/bin/python", ROOT / "Tests/EndToEnd/clients/use_python_etcd.py", str(v2.member.client_port)]
    done = subprocess.run(argv, env=clean_environment(), capture_output=True, text=True, timeout=200)
    assert done.returncode == 0, done.stderr


def test_a_stream_has_one_event_for_each_change(v2: V2) -> None:
    with v2.events("/", recursive=True, stream=True) as events:
        written = [v2.put("/a/b/c", value=1), v2.put("/a/b/c", value=2, ttl=600, prevValue=1)]
        assert v2.put("/a/b/c", refresh=True, ttl=900).node["value"] == "2"
        assert v2.put("/a/_hidden/x", value=1).status == 201
        written += [v2.ask("POST", "/a/queue", value=1), v2.delete("/a/b/c", prevValue=2), v2.delete("/a", recursive=True)]
        for answer, event in zip(written, events, strict=False):
            assert re.sub(r"'ttl': \d+", "", str(event)) == re.sub(r"'ttl': \d+", "", str(answer.json))
        v2.put("/last")
        assert summary(next(events)) == ("set", "/last")


def test_a_directory_expires_with_its_content_in_one_event(v2: V2) -> None:
    v2.put("/top/dir/sub/kept", value="no TTL")
    v2.put("/top/dir/long", value="x", ttl=3600)
    v2.put("/top/dir", dir=True, prevExist=True, ttl=3600)
    with v2.events("/top", recursive=True, stream=True) as events, v2.events("/top/dir/sub/kept") as inner:
        assert v2.put("/top/dir", dir=True, prevExist=True, refresh=True, ttl=0).status == 200
        event = next(events)
        assert summary(event) == ("expire", "/top/dir") and event["prevNode"]["dir"]
        assert list(inner) == [event]
        assert v2.put("/top/dir", dir=True).status == 201
        assert summary(next(events)) == ("set", "/top/dir")
    assert leaves(v2.get("/", recursive=True).node) == {}


@pytest.mark.parametrize("v2", ["proxy"], indirect=True)
def test_a_later_write_replaces_the_ttl(v2: V2) -> None:
    """A busy machine may let a key expire before its second write. The test then tries another key."""
    numbers = itertools.count()

    def rewritten(**parameters: object) -> str | None:
        key = f"/{next(numbers)}"
        v2.put(key, value="x", ttl=1)
        return key if v2.put(key, prevExist=True, **parameters).status == 200 else None

    kept = [wait_until(lambda p=parameters: rewritten(**p), "two quick writes") for parameters in ({}, {"refresh": True, "ttl": 3600})]
    index = v2.put("/later", value="x", ttl=2).index
    event = v2.ask("GET", "/later", wait=True, waitIndex=index + 1).json
    assert (event["action"], event["prevNode"]["value"]) == ("expire", "x")
    assert [v2.get(key).node.get("ttl", 0) > 3000 for key in kept] == [False, True]


def test_a_wait_from_compacted_history_is_told_to_read_again(v2: V2, site: Site) -> None:
    first, second = (v2.put("/key", value=value).index for value in "ab")
    site.cluster.members[0].kv.Compact(rpc_pb2.CompactionRequest(revision=second), timeout=60)
    answer = v2.ask("GET", "/key", wait=True, waitIndex=first)
    assert (answer.status, answer.error, answer.json["cause"]) == (400, 401, f"the requested history has been cleared [{second + 1}/{first}]")
    v2.put("/key", value="c")
    assert v2.ask("GET", "/key", wait=True, waitIndex=answer.index + 1).json["prevNode"]["value"] == "b"


@pytest.mark.long("store")
def test_a_slow_reader_of_a_stream_misses_nothing(v2: V2) -> None:
    with v2.events("/big", stream=True) as events:
        indexes = [v2.put("/big", value="x" * 90_000).index for _ in range(200)]
        assert [event["node"]["modifiedIndex"] for event in itertools.islice(events, 200)] == indexes


def test_a_client_that_leaves_takes_its_watch_along(v2: V2, site: Site) -> None:
    def watchers() -> int:
        page = site.cluster.members[0].http("/metrics", timeout=60)[1]
        return int(float(re.search(r"^etcd_debugging_mvcc_watcher_total (\S+)", page, re.MULTILINE)[1]))

    # The member and the proxy have a few watches of their own.
    with ExitStack() as waits:
        for number in range(20):
            waits.enter_context(v2.events(f"/never/{number}"))
        assert watchers() >= 20 and v2.send("GET", "/v2/stats/store").json["watchers"] >= 20
    wait_until(lambda: watchers() < 20 and v2.send("GET", "/v2/stats/store").json["watchers"] == 0, "the watches to end")


@pytest.mark.parametrize("v2", ["proxy"], indirect=True)
def test_a_listing_of_many_pages_is_whole(v2: V2) -> None:
    keys = [f"/{top}/{number}" for top in ("_hidden", "a", "a-", "b/deep") for number in range(70)]
    for key in keys:
        v2.put(key, value=key)
    assert [node["key"] for node in v2.get("/").node["nodes"]] == ["/a", "/a-", "/b"]
    assert leaves(v2.get("/", recursive=True).node) == {key: key for key in keys[70:]}


def test_keys_put_by_v3_and_bad_requests_do_no_harm(v2: V2, site: Site) -> None:
    member = site.cluster.members[0]
    for key in (b"/_v2/plain/", b"/_v2/no-slash", b"/_v2//", b"/_v2/orphan/child/"):
        member.kv.Put(rpc_pb2.PutRequest(key=key, value=b"v2 file\xff"), timeout=60)
    assert leaves(v2.get("/", recursive=True).node) == {"/plain": "v2 file\ufffd"}
    assert v2.put("/plain", value="x").json["prevNode"]["value"] == "v2 file\ufffd"
    # The put takes the name that the POST would get, unless self-repair writes in between.
    wait_until(lambda: v2.put(f"/{v2.get('/').index + 2:020}") and v2.ask("POST", "/").error == 105, "a POST to find its name taken")
    assert v2.put("/d" * 60).status == 201
    refused = [v2.put("/d" * 61), v2.put("/" + "n" * 5000), v2.put("/a\0"), v2.put("/a", value="x" * 110_000), v2.get("/", assembly="a/b")]
    assert [answer.error for answer in refused] == [209] * 5
    assert v2.put("/long", ttl=2**64 - 1).node["ttl"] > 10**10
    assert v2.send("GET", "/v2/auth/enable").status == 404
    assert v2.send("POST", "/v2/keys/form", "value=x", Origin="https://pages.example").status == 403


def test_members_and_statistics(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1, flags=["--enable-v2"]).start().members[0]
    v2 = V2(member)

    def change(method: str, path: str, url: str, media_type: str = "application/json") -> int:
        return v2.send(method, f"/v2/members{path}", json.dumps({"peerURLs": [url]}), Content_Type=media_type).status

    own = v2.send("GET", "/v2/members/leader").json
    assert own == {"id": own["id"], "name": "m1", "peerURLs": [member.peer_url], "clientURLs": [member.client_url]}
    assert v2.send("GET", "/v2/members").json == {"members": [own]}
    assert v2.send("GET", "/v2/machines").text == member.client_url
    stats = v2.send("GET", "/v2/stats/self").json
    assert (stats["name"], stats["state"], stats["leaderInfo"]) == ("m1", "StateLeader", {"leader": own["id"]})
    assert v2.send("GET", "/v2/stats/leader").json == {"leader": own["id"], "followers": {}}
    v2.put("/a"), v2.get("/b")
    assert {name: count for name, count in v2.send("GET", "/v2/stats/store").json.items() if count} == {"setsSuccess": 1, "getsFail": 1}
    other = f"http://127.0.0.1:{free_ports(1)[0]}"
    assert [change("POST", "", member.peer_url), change("POST", "", "no URL"), change("POST", "", other, "text/plain")] == [409, 400, 415]
    assert [change("PUT", "/1", other), change("DELETE", "/1", other), change("PUT", f"/{own['id']}", member.peer_url)] == [404, 404, 204]
    assert change("POST", "", other) == 201
    assert [other] in [each["peerURLs"] for each in v2.send("GET", "/v2/members").json["members"]]


@pytest.mark.long("features")
def test_concurrent_changes_through_all_members_keep_the_tree_whole(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=["--enable-v2", *STEADY]).start()
    clients = [V2(member) for member in cluster.members] * 3

    def together(work: Callable[[V2, int], object], times: int) -> list:
        with ThreadPoolExecutor(len(clients)) as pool:
            return [each for results in pool.map(lambda v2: [work(v2, turn) for turn in range(times)], clients) for each in results]

    posted = sorted((node["createdIndex"], node["key"]) for node in together(lambda v2, _: v2.ask("POST", "/new/queue").node, 10))
    assert [key for _, key in posted] == list(leaves(clients[0].get("/new/queue").node)) and len(posted) == 90
    assert together(lambda v2, _: v2.put("/lock/owner", prevExist=False).status, 1).count(201) == 1

    def increment(v2: V2, _: int) -> bool:
        node = v2.get("/count").node
        return v2.put("/count", value=int(node["value"]) + 1, prevIndex=node["modifiedIndex"]).status == 200

    clients[0].put("/count", value=0)
    assert sum(together(increment, 10)) == int(clients[0].get("/count").node["value"])

    rivals = [("PUT", "/t/a/b/c", {}), ("DELETE", "/t", {"recursive": True}), ("PUT", "/t/a", {}), ("DELETE", "/t/a", {"dir": True}),
              ("POST", "/t/a/b", {}), ("DELETE", "/t/a/b", {"recursive": True}), ("PUT", "/t/a/b", {"ttl": 0, "dir": True})]  # fmt: skip
    turns = itertools.cycle(rivals)

    def contend(v2: V2, _: int) -> int:
        method, key, parameters = next(turns)
        answer = v2.ask(method, key, **parameters)
        assert answer.error in (None, 100, 102, 104, 108), answer.text
        return answer.index

    for revision in set(together(contend, 30)):
        request = rpc_pb2.RangeRequest(key=b"/_v2/t/", range_end=b"/_v2/t0", revision=revision)
        stored = {record.key: record.value for record in cluster.members[0].kv.Range(request, timeout=60).kvs}
        for key in stored.keys() - {b"/_v2/t/"}:
            assert stored.get(key[: key.rindex(b"/", 0, -1) + 1], b"").startswith(b"v2 directory"), f"{key} has no parent at {revision}"

    # The followers have counted the TTL too.
    leader = cluster.leader()
    index = V2(leader).put("/brief", ttl=1).index
    leader.stop()
    survivor = V2(next(member for member in cluster.members if member is not leader))
    assert survivor.ask("GET", "/brief", wait=True, waitIndex=index + 1).json["action"] == "expire"


def test_keys_history_and_ttls_survive_a_restart(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1, flags=["--enable-v2", "--enable-v2v3=/old/"]).start().members[0]
    v2 = V2(member)
    v2.put("/gone", value="a")
    removal = v2.delete("/gone", prevValue="a")
    kept = v2.put("/dir/kept", value="b", ttl=3600).node
    for key in (b"/app/a", b"/app/a-b/x", b"/app/shop/a"):
        member.kv.Put(rpc_pb2.PutRequest(key=key), timeout=60)
    trees = [{}, {"assembly": "shop"}]
    indexes = [v2.put("/brief", ttl=2, **tree).index for tree in trees]
    member.kill()
    member.start().wait_ready()
    assert v2.get("/dir/kept").node | {"ttl": 0} == kept | {"ttl": 0}
    assert v2.ask("GET", "/gone", wait=True, waitIndex=removal.index).json == removal.json
    for tree, index in zip(trees, indexes, strict=True):
        assert v2.ask("GET", "/brief", wait=True, waitIndex=index + 1, **tree).json["action"] == "expire"
    assert control(member, "get", "--prefix", "--keys-only", "/old/").split() == ["/old/dir/", "/old/dir/kept/"]
    with v2.events("/dir", stream=True):
        assert member.stop() == 0


def test_a_full_store_still_deletes_and_expires(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1, flags=["--enable-v2"]).start().members[0]
    v2 = V2(member)
    v2.put("/a", value="x"), v2.put("/brief", ttl=1)
    alarm = rpc_pb2.AlarmRequest(action=rpc_pb2.AlarmRequest.ACTIVATE, memberID=member.status(60).header.member_id, alarm=rpc_pb2.NOSPACE)
    rpc_pb2_grpc.MaintenanceStub(member.channel).Alarm(alarm, timeout=60)
    assert "database space exceeded" in v2.put("/b").json["cause"]
    assert v2.delete("/a", prevValue="x").json["action"] == "compareAndDelete"
    wait_until(lambda: v2.get("/brief").error == 100, "the key to expire")


def test_a_proxy_refuses_a_ttl_that_no_voter_would_end(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1, flags=["--max-voters=1"]).start().members[0]
    assert V2(member).get("/").status == 404
    proxy = V2(proxy_of(member))
    assert proxy.put("/a").status == 201
    assert "--enable-v2" in proxy.put("/a", ttl=5).json["cause"]


def test_each_request_has_its_callers_rights(make_cluster: Callable[..., Cluster]) -> None:
    member = make_cluster(1, flags=["--enable-v2", "--max-voters=1", *QUICK_HASHES]).start().members[0]
    password = member.processes.directory / "password"
    password.write_text(password_of("root"))
    proxy = proxy_of(member, "--store-user=root", f"--store-password-file={password}")
    assert V2(member).basic("nobody", "ignored").put("/teams/other/secret").status == 201
    root = enable_logins(member)
    for user, access in (("ada", "READWRITE"), ("bob", "READ")):
        root.add_user(user)
        root.do("auth/role/grant", name=user, perm={"permType": access, "key": "/_v2/teams/a/", "range_end": "/_v2/teams/a0"})
    for port in (V2(member), V2(proxy)):
        admin, ada, bob = (port.basic(user, password_of(user)) for user in ("root", "ada", "bob"))
        for stranger in (port, port.basic("ada", "wrong"), V2(port.member, "Basic ?"), V2(port.member, "token"), V2(port.member, "confined:/")):
            answers = [stranger.get("/teams"), stranger.put("/x"), stranger.ask("GET", "/x", wait=True)]
            assert [(answer.status, answer.error) for answer in answers] == [(401, 110)] * 3
            assert {stranger.send("GET", f"/v2/{page}").status for page in ("members", "machines", "stats/self", "stats/store")} == {401}
        # Ada cannot see whether /teams is a directory, so somebody else makes hers.
        assert (ada.get("/teams/a/x").error, ada.put("/teams/a/x").error) == (100, 110)
        admin.put("/teams/a", dir=True)
        index = ada.put("/teams/a/b/c", value="x").index
        assert ada.ask("POST", "/teams/a").status == 201
        assert bob.get("/teams/a/b/c").node["value"] == V2(port.member, root.token).get("/teams/a/b/c").node["value"] == "x"
        refused = [bob.put("/teams/a/b/c"), bob.delete("/teams/a/b/c"), ada.get("/teams"), ada.get("/teams/other/secret"),
                   ada.delete("/teams", recursive=True), ada.ask("GET", "/", wait=True, recursive=True), ada.put("/x", assembly="shop")]  # fmt: skip
        assert [answer.error for answer in refused] == [110] * len(refused)
        assert (ada.send("GET", "/v2/members").status, ada.send("DELETE", "/v2/members/1").status) == (200, 401)
        ada.put("/teams/a", dir=True, prevExist=True, ttl=0)
        assert summary(bob.ask("GET", "/teams/a/b/c", wait=True, waitIndex=index + 1).json) == ("expire", "/teams/a")
    root.do("auth/user/changepw", name="ada", password="new")
    for port in (V2(member), V2(proxy)):
        assert (port.basic("ada", password_of("ada")).get("/teams/a").error, port.basic("ada", "new").get("/teams/a").error) == (110, 100)
    # The token that Bob's password has earned is void now, and his next request logs in again.
    root.do("auth/user/changepw", name="bob", password=password_of("bob"))
    assert V2(member).basic("bob", password_of("bob")).get("/teams/a").error == 100
