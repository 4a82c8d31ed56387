"""With logins on, a proxy gives each caller its own rights and no others, in front of gulpd and of etcd."""

import json
import os
import signal
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace

import pytest
from access_ways import Answers, Door, Failure, Way, raw
from certificates import Authority, Identity
from discovery_harness import Seeker
from harness import Cluster, Member, Processes, Server, current_etcd, current_etcd_program
from proxy_harness import Proxy, metric
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd's proxy promises less")

QUICK = ["--bcrypt-cost=4", "--heartbeat-interval=20", "--election-timeout=400"]
HITS = "etcd_grpc_proxy_cache_hits_total"
DENIED = "permission denied"
NOBODY = "user name is empty"


@dataclass
class Scene:
    """A member with the users root and ann. Ann may read and write the keys from `a` to `b`. Logins are still off."""

    server: Server
    cluster: Cluster
    identity: Identity | None = None
    doors: list[Door] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.member = self.cluster.members[0]
        self.root = self.way(self.member, self.identity)
        for name in ("root", "ann"):
            self.root.call("UserAdd", name=name, password=name)
            self.root.call("RoleAdd", name=name)
            self.root.call("UserGrantRole", user=name, role=name)
        self.root.call("RoleGrantPermission", name="ann", perm={"permType": "READWRITE", "key": b"a", "range_end": b"b"})

    def way(self, target: Member, identity: Identity | None = None) -> Way:
        self.doors.append(Door(target.name, target.client_port))
        return Way(self.doors[-1], identity=identity)

    def proxy(self, *flags: str) -> tuple[Proxy, Way]:
        proxy = Proxy.before([self.member], *flags, server=self.server).wait_ready()
        return proxy, self.way(proxy)

    def enable(self) -> None:
        self.root.call("AuthEnable")
        self.root = logged_in(self.root, "root")

    def revoke(self) -> None:
        self.root.call("RoleRevokePermission", role="ann", key=b"a", range_end=b"b")


def logged_in(way: Way, name: str) -> Way:
    return replace(way, token=replace(way, token=None).call("Authenticate", name=name, password=name)["token"])


def watch(way: Way, key: bytes) -> Answers:
    answers = way.open("Watch", {"create_request": {"key": key}})
    assert "canceled" not in answers.next()
    return answers


def next_value(answers: Answers) -> bytes:
    return raw(answers.next()["events"][0]["kv"], "value")


def assert_ends(answers: Answers, reason: str) -> None:
    last = answers.next()
    assert "events" not in last and last["canceled"] and last["cancel_reason"].endswith(reason), last


def refused(text: str) -> pytest.RaisesExc:
    return pytest.raises(Failure, match=text)


@pytest.fixture
def make_scene(make_cluster: Callable[..., Cluster], server: Server) -> Iterator[Callable[..., Scene]]:
    scenes: list[Scene] = []

    def make(kind: str, *flags: str, authority: Authority | None = None, size: int = 1) -> Scene:
        cluster = make_cluster(size, server=current_etcd() if kind == "etcd" else server, flags=[*QUICK, *flags])
        if authority:
            cluster.secure(authority, peers=False)
        scenes.append(Scene(server, cluster.start(), authority and authority.anonymous))
        return scenes[-1]

    yield make
    for door in (door for scene in scenes for door in scene.doors):
        door.close()


@pytest.fixture(params=["gulpd", "etcd"])
def kind(request: pytest.FixtureRequest) -> str:
    return request.param


def test_the_cache_answers_only_callers_that_may_read_now(make_scene: Callable[..., Scene], kind: str) -> None:
    """etcd's proxy answers serializable reads from its cache without a check."""
    scene = make_scene(kind)
    proxy, nobody = scene.proxy()
    reads = [{"key": key, "serializable": serializable} for key in (b"a-small", b"a-large") for serializable in (False, True)]
    nobody.call("Put", key=b"a-small", value=b"secret")
    nobody.call("Put", key=b"a-large", value=bytes(5000))
    for read in reads * 2:
        nobody.call("Range", **read)
    scene.enable()
    ann, root, hits = logged_in(nobody, "ann"), logged_in(nobody, "root"), metric(proxy, HITS)
    for read in reads:
        with refused(NOBODY):
            nobody.call("Range", **read)
        assert ann.call("Range", **read)["kvs"]
    assert metric(proxy, HITS) == hits + 1
    scene.revoke()
    for read in reads:
        assert root.call("Range", **read)["kvs"]
        with refused(DENIED):
            ann.call("Range", **read)


def test_a_revoked_watch_ends_and_its_twin_of_another_user_goes_on(make_scene: Callable[..., Scene], kind: str) -> None:
    scene = make_scene(kind)
    scene.enable()
    proxy, nobody = scene.proxy()
    ann = logged_in(nobody, "ann")
    hers = [watch(replace(ann, protocol=protocol), b"a") for protocol in ("grpc", "json", "websocket")]
    his = watch(logged_in(nobody, "root"), b"a")
    wait_until(lambda: metric(proxy, "gulpd_proxy_member_watches") == 2, "each user's watches to be merged")
    scene.root.call("Put", key=b"a", value=b"shared")
    assert [next_value(answers) for answers in [*hers, his]] == [b"shared"] * 4
    assert metric(proxy, "etcd_grpc_proxy_events_coalescing_total") == 2
    scene.revoke()
    scene.root.call("Put", key=b"a", value=b"secret")
    for answers in hers:
        assert_ends(answers, DENIED)
    assert next_value(his) == b"secret"


def test_a_watch_without_a_token_ends_when_logins_are_switched_on(make_scene: Callable[..., Scene], kind: str) -> None:
    scene = make_scene(kind)
    _, nobody = scene.proxy()
    early = watch(nobody, b"a")
    scene.enable()
    assert_ends(nobody.open("Watch", {"create_request": {"key": b"a"}}), NOBODY)
    scene.root.call("Put", key=b"a", value=b"secret")
    if kind == "etcd":
        # etcd goes on sending, and the proxy notices at its next tick.
        while "canceled" not in early.next():
            pass
    else:
        assert_ends(early, NOBODY)


def test_a_watch_whose_token_is_void_is_handed_back_to_its_client(make_scene: Callable[..., Scene]) -> None:
    scene = make_scene("etcd")
    scene.enable()
    hers = watch(logged_in(scene.proxy()[1], "ann"), b"a")
    scene.root.call("UserDelete", name="ann")
    scene.root.call("Put", key=b"a", value=b"secret")
    with refused("log in and watch again"):
        hers.next()


def test_a_keep_alive_needs_the_right_each_time(make_scene: Callable[..., Scene]) -> None:
    scene = make_scene("gulpd")
    scene.root.call("LeaseGrant", ID=1, TTL=600)
    scene.root.call("Put", key=b"a", lease=1)
    _, nobody = scene.proxy()
    assert nobody.call("LeaseKeepAlive", ID=1)["TTL"] == "600"
    scene.enable()
    ann, root = logged_in(nobody, "ann"), logged_in(nobody, "root")
    assert ann.call("LeaseKeepAlive", ID=1)["TTL"] == "600"
    scene.revoke()
    # They arrive within the time in which the renewals of one lease gather.
    his, hers, theirs = (way.open("LeaseKeepAlive", {"ID": 1}) for way in (root, ann, nobody))
    assert his.next()["TTL"] == "600"
    for answers, text in ((hers, DENIED), (theirs, NOBODY)):
        with refused(text):
            answers.next()


def test_the_proxy_lends_neither_its_certificate_nor_its_login(make_scene: Callable[..., Scene], processes: Processes, kind: str) -> None:
    """In CVE-2018-16886, callers became the user that the certificate of the server between them named."""
    authority = Authority(processes.directory / "authority")
    scene = make_scene(kind, authority=authority)
    scene.enable()
    own = authority.issue("root")
    assert scene.way(scene.member, own).call("UserList")["users"]
    _, nobody = scene.proxy(*own.client_flags(), "--user=root:root", "--resolver-prefix=proxies", "--resolver-ttl=60")
    wait_until(lambda: scene.root.call("Range", key=b"proxies/", range_end=b"proxies0").get("kvs"), "the proxy to register")
    scene.root.call("LeaseGrant", ID=1, TTL=600)
    for protocol in ("grpc", "json", "websocket"):
        way = replace(nobody, protocol=protocol)
        for method, request in [("Range", {"key": b"a"}), ("Put", {"key": b"a"}), ("UserList", {}), ("Lock", {"name": b"l", "lease": 1})]:
            with refused(NOBODY):
                way.call(method, **request)
        assert_ends(way.open("Watch", {"create_request": {"key": b"a"}}), NOBODY)
        ann = logged_in(way, "ann")
        assert ann.call("Lock", name=b"a", lease=1) and len(ann.call("MemberList")["members"]) == 1
        with refused(DENIED):
            ann.call("Lock", name=b"l", lease=1)


def test_rights_are_on_the_keys_behind_the_namespace(make_scene: Callable[..., Scene], kind: str) -> None:
    scene = make_scene(kind)
    scene.enable()
    inside, outside = (logged_in(scene.proxy(f"--namespace={prefix}")[1], "ann") for prefix in ("a/", "b/"))
    hers = watch(inside, b"z")
    inside.call("Put", key=b"z", value=b"1")
    assert next_value(hers) == b"1" and inside.call("Range", key=b"\0", range_end=b"\0")["count"] == "1"
    with refused(DENIED):
        outside.call("Put", key=b"a")
    scene.revoke()
    scene.root.call("Put", key=b"a/z")
    assert_ends(hers, DENIED)


def test_a_token_of_the_future_holds_up_nobody_else(make_scene: Callable[..., Scene], kind: str) -> None:
    scene = make_scene(kind)
    scene.enable()
    _, nobody = scene.proxy()
    held = replace(nobody, protocol="websocket", token="abcdefghijklmnop.999999999").open("Range", {"key": b"a"})
    assert logged_in(nobody, "ann").call("Range", key=b"a")
    held.close()


@pytest.mark.parametrize("has_login", [False, True])
def test_the_probe_works_where_status_and_member_list_need_a_login(make_scene: Callable[..., Scene], has_login: bool) -> None:
    scene = make_scene("gulpd", size=3)
    scene.enable()
    first, second, third = scene.cluster.members
    with refused(NOBODY):
        scene.way(first).call("Status")
    password = first.processes.directory / "password"
    password.write_text("ann\n")
    flags = ["--user=ann", f"--password-file={password}"] if has_login else [f"--endpoints={second.endpoint},{third.endpoint}"]
    proxy, nobody = scene.proxy(*flags)
    wait_until(lambda: has_login or "listed only after a login" in proxy.log, "the warning")
    assert ("listed only after a login" in proxy.log) != has_login
    assert proxy.http("/health")[0] == 200
    ann = logged_in(nobody, "ann")
    hers = watch(ann, b"a")
    used = next(member for member in scene.cluster.members if member.endpoint == proxy.upstream())
    used.process.send_signal(signal.SIGSTOP)
    wait_until(lambda: proxy.upstream() not in (None, used.endpoint), "the proxy to leave the frozen member")
    ann.call("Put", key=b"a", value=b"moved")
    assert next_value(hers) == b"moved"


def test_a_wrong_password_is_logged_without_the_password(make_scene: Callable[..., Scene]) -> None:
    scene = make_scene("gulpd")
    scene.enable()
    proxy, nobody = scene.proxy("--user=ann:swordfish")
    wait_until(lambda: "check its user and password" in proxy.log, "the reason in the log")
    assert "swordfish" not in proxy.log
    assert logged_in(nobody, "ann").call("Put", key=b"a")


def test_a_discovery_url_works_without_a_login_and_a_new_one_needs_the_right(
    make_scene: Callable[..., Scene], server: Server, processes: Processes
) -> None:
    scene = make_scene("gulpd", "--discovery-serve")
    scene.enable()
    direct = scene.way(scene.member)
    assert [way.page("GET", "/new?size=1")[0] for way in (direct, logged_in(direct, "ann"))] == [401, 403]
    status, url = scene.root.page("GET", "/new?size=1")
    assert status == 200 and scene.root.call("Range", key=b"/_etcd/", range_end=b"/_etcd0")["count"] == "1"
    proxy, through = scene.proxy()
    token = url[-32:]
    Seeker.make(server, processes, "founder", f"--discovery=http://{proxy.endpoint}/{token}").start().wait_ready()
    for way in (direct, through):
        assert [node["value"].split("=")[0] for node in json.loads(way.page("GET", f"/{token}")[1])["node"]["nodes"]] == ["founder"]
        # The credential of the routes counts only inside the member.
        with refused("invalid auth token"):
            replace(way, token=f"confined:/_etcd/registry/{token}/").call("Range", key=f"/_etcd/registry/{token}/_config/size".encode())
    assert scene.proxy("--namespace=n/")[1].page("GET", f"/{token}")[0] == 503


def test_etcdctl_resumes_a_watch_whose_signed_token_is_outdated(make_scene: Callable[..., Scene], processes: Processes) -> None:
    key = processes.directory / "jwt.key"
    key.write_bytes(os.urandom(32))
    scene = make_scene("etcd", f"--auth-token=jwt,sign-method=HS256,priv-key={key}")
    scene.enable()
    proxy, _ = scene.proxy()
    output = processes.directory / "watcher.log"
    argv = [current_etcd_program("etcdctl"), f"--endpoints={proxy.endpoint}", "--dial-timeout=60s", "--user=ann:ann", "watch", "a", "--rev=1"]
    processes.start(argv, "watcher")
    for value in ("first", "second"):
        scene.root.call("Put", key=b"a", value=value.encode())
        wait_until(lambda: value in output.read_text(), f"the {value} event")
        # Any change of the roles outdates all signed tokens.
        scene.root.call("RoleAdd", name=value)
        scene.root = logged_in(scene.root, "root")
    assert output.read_text().count("first") == 1
