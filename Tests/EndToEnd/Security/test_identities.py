"""Every identity of a secure cluster tries every call on a voter, a standby's proxy and a worker's proxy: docs/store/logins.md.

The running programs list their methods, so a new RPC fails here until `ROWS` says who may call it. test_secure_ports.py
has the ports of peers, agents and the analytics, and gateway_rights.py the gateway's routes.
"""

import http.client
import itertools
import json
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

import grpc
import pytest
from certificates import Authority
from discovery_harness import run
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, built, clean_environment, current_etcd_program
from identities import Client, Issuer, message, run_token, uri_of
from logins import BAD_TOKEN, DENIED, NO_USER, QUICK_HASHES, b64
from secure_cluster import Credentials, Machine, SecureCluster
from v2_client import V2
from waiting import wait_until
from web_socket import WebSocket

pytestmark = pytest.mark.gulpd_only("etcd has no identities")

# The assembly `shop` runs on the worker w1, and another organisation's `bank` on w2.
ROOT = {"admin", "voter"}
PROGRAMS = {"engine", "gateway", "analytics"}
COMPONENT = {"component", "component's token"}
OTHER_COMPONENT = {"another organisation", "another organisation's token"}
VIEWER = {"viewer", "viewer's password"}
WORKERS = {"worker", "another worker"}
KNOWN = ROOT | PROGRAMS | COMPONENT | OTHER_COMPONENT | VIEWER | WORKERS | {"person without roles"}
#: The handshake refuses these certificates.
CUT_OFF = {"revoked node", "revoked node's component", "revoked person", "foreign authority"}
STRANGERS = {"none", "wrong secret", "expired URL", "forged token", "revoked node's token", "ended component", "ended component's token"}
ANYBODY = KNOWN | STRANGERS
SHOP_WRITERS = ROOT | COMPONENT | {"engine", "gateway", "worker"}
SHOP_READERS = SHOP_WRITERS | VIEWER
#: The proxy of w1 passes on the callers that claim to be of its node, and the voter judges the claim.
OF_THE_WORKER = COMPONENT | {"worker", "ended component", "ended component's token", "forged token"}

KEY = message((1, "/app/shop/key"))
ELECTION = message((1, "/app/shop/election"))
LEADER = message((1, message((1, "/app/shop/election"), (2, "/app/shop/election/1"), (3, 1))))
NOBODY = message((1, "nobody"))
#: A key of `shop` is attached to this lease.
LEASE = 7
TRUST = message((1, "[]"))
numbers = itertools.count(100)


@dataclass(frozen=True)
class Row:
    """The callers that may make a call. A request that would change the cluster names something that does not exist."""

    who: set[str]
    request: bytes | Callable[["World"], bytes] = b""


def new_lease(world: "World") -> bytes:
    return message((1, world.grant(next(numbers))))


def new_queue(_: "World") -> bytes:
    return message((1, f"/app/shop/queue{next(numbers)}"))


ROWS = {
    "/etcdserverpb.KV/Range": Row(SHOP_READERS, KEY),
    "/etcdserverpb.KV/RangeStream": Row(SHOP_READERS, KEY),
    "/etcdserverpb.KV/Put": Row(SHOP_WRITERS, KEY),
    "/etcdserverpb.KV/DeleteRange": Row(SHOP_WRITERS, KEY),
    "/etcdserverpb.KV/Txn": Row(SHOP_WRITERS, message((3, message((2, KEY))))),
    "/etcdserverpb.KV/Compact": Row(ROOT, message((1, 1 << 40))),
    "/etcdserverpb.Watch/Watch": Row(SHOP_READERS, message((1, KEY))),
    "/etcdserverpb.Lease/LeaseGrant": Row(KNOWN, message((1, 60))),
    "/etcdserverpb.Lease/LeaseRevoke": Row(SHOP_WRITERS, new_lease),
    "/etcdserverpb.Lease/LeaseKeepAlive": Row(SHOP_WRITERS, message((1, LEASE))),
    "/etcdserverpb.Lease/LeaseTimeToLive": Row(SHOP_READERS, message((1, LEASE), (2, 1))),
    "/etcdserverpb.Lease/LeaseLeases": Row(ROOT),
    "/etcdserverpb.Cluster/MemberList": Row(KNOWN),
    "/etcdserverpb.Cluster/MemberAdd": Row(ROOT | {"engine", "gateway"}, message((1, "no URL"))),
    "/etcdserverpb.Cluster/MemberRemove": Row(ROOT | {"engine", "gateway"}, message((1, 1))),
    "/etcdserverpb.Cluster/MemberUpdate": Row(ROOT | {"engine", "gateway"}, message((1, 1), (2, "no URL"))),
    "/etcdserverpb.Cluster/MemberPromote": Row(ROOT | {"engine", "gateway"}, message((1, 1))),
    "/etcdserverpb.Maintenance/Status": Row(KNOWN),
    "/etcdserverpb.Maintenance/Alarm": Row(ROOT, message((1, 2), (2, 1), (3, 1))),
    "/etcdserverpb.Maintenance/Defragment": Row(ROOT),
    "/etcdserverpb.Maintenance/Hash": Row(ROOT),
    "/etcdserverpb.Maintenance/HashKV": Row(ROOT),
    "/etcdserverpb.Maintenance/Snapshot": Row(ROOT),
    "/etcdserverpb.Maintenance/MoveLeader": Row(ROOT | {"engine", "gateway"}, message((1, 1))),
    "/etcdserverpb.Auth/Authenticate": Row(ANYBODY, message((1, "vera"), (2, "vera"))),
    **{
        f"/etcdserverpb.Auth/{method}": Row(ROOT, NOBODY)
        for method in ("UserGet", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole", "RoleGet", "RoleDelete",
                       "RoleGrantPermission", "RoleRevokePermission")
    },
    **{f"/etcdserverpb.Auth/{method}": Row(ROOT) for method in ("AuthEnable", "AuthDisable", "AuthStatus", "UserList", "RoleList")},
    "/etcdserverpb.Auth/UserAdd": Row(ROOT, message((1, "vera"))),
    "/etcdserverpb.Auth/RoleAdd": Row(ROOT, message((1, "viewer"))),
    "/v3lockpb.Lock/Lock": Row(SHOP_WRITERS, new_queue),
    "/v3lockpb.Lock/Unlock": Row(SHOP_WRITERS, KEY),
    "/v3electionpb.Election/Campaign": Row(SHOP_WRITERS, new_queue),
    "/v3electionpb.Election/Proclaim": Row(SHOP_WRITERS, LEADER),
    "/v3electionpb.Election/Resign": Row(SHOP_WRITERS, LEADER),
    "/v3electionpb.Election/Leader": Row(SHOP_READERS, ELECTION),
    "/v3electionpb.Election/Observe": Row(SHOP_READERS, ELECTION),
    "/grpc.health.v1.Health/Check": Row(ANYBODY),
    "/grpc.health.v1.Health/Watch": Row(ANYBODY),
    # The authority reads a request only from a permitted caller. These two carry their own proof.
    "/gulp.Trust/Join": Row(ANYBODY, TRUST),
    "/gulp.Trust/Renew": Row(ANYBODY, TRUST),
    "/gulp.Trust/ComponentCertificate": Row(ROOT | WORKERS, TRUST),
    "/gulp.Trust/PersonCertificate": Row(ROOT, TRUST),
    "/gulp.Trust/WebCertificate": Row(ROOT | {"gateway"}, TRUST),
    "/gulp.Trust/Tickets": Row(ROOT, TRUST),
    "/gulp.Trust/MachineTicket": Row(ROOT | {"engine"}, TRUST),
    "/gulp.Trust/Revoke": Row(ROOT | {"engine", "gateway"}, TRUST),
    "/gulp.Trust/ChangeKeys": Row(ROOT, TRUST),
    "/gulp.Trust/ExportKeys": Row(ROOT, TRUST),
    "/gulp.Trust/ScopeKeys": Row(KNOWN, TRUST),
    "/gulp.Trust/IsRoot": Row(ROOT | WORKERS, TRUST),
}  # fmt: skip

REFUSALS = (DENIED, NO_USER, BAD_TOKEN, "a worker serves only its own node", "notPermitted")


class World:
    """One voter, a standby, two workers and a revoked one, with a client for each identity."""

    def __init__(self, cluster: SecureCluster) -> None:
        self.cluster, self.voter, self.issuer = cluster, cluster.voters[0], Issuer(cluster)
        self.standby = cluster.add_voter("standby", "--enable-v2")
        self.worker, self.other, gone = (cluster.add_worker(name, "--enable-v2") for name in ("w1", "w2", "gone"))
        self.clients = self._known() | self._former(gone) | self._strangers()
        assert set(self.clients) == ANYBODY | CUT_OFF
        self.admin = self.clients["admin"]
        self.grant(LEASE)
        cluster.control("put", "/app/shop/election/1", "leads")
        # A viewer could otherwise read all leased keys, and so list the leases.
        self.grant(next(numbers), "/payroll")

    def grant(self, lease: int, key: str | None = None) -> int:
        self.admin.call(self.voter, "/etcdserverpb.Lease/LeaseGrant", message((1, 3600), (2, lease)))
        self.admin.call(self.voter, "/etcdserverpb.KV/Put", message((1, key or f"/app/shop/leased{lease}"), (3, lease)))
        return lease

    def _known(self) -> dict[str, Client]:
        issuer, control = self.issuer, self.cluster.control
        control("role", "add", "viewer")
        control("role", "grant-permission", "viewer", "read", "/app/shop/", "--prefix")
        clients = {name: issuer.client(self.voter.program(name)) for name in ("admin", *PROGRAMS)}
        for name, machine in (("voter", self.standby), ("worker", self.worker), ("another worker", self.other)):
            clients[name] = issuer.client(machine.own)
        clients["component"], clients["component's token"] = issuer.component("shop.web.0", self.worker)
        clients["another organisation"], clients["another organisation's token"] = issuer.component("bank.web.0", self.other)
        clients["viewer"], clients["person without roles"] = issuer.person("vera", "viewer"), issuer.person("paul")
        login = issuer.client().call(self.voter, "/etcdserverpb.Auth/Authenticate", message((1, "vera"), (2, "vera")))
        clients["viewer's password"] = issuer.client(token=rpc_pb2.AuthenticateResponse.FromString(login).token)
        return clients

    def _former(self, gone: Machine) -> dict[str, Client]:
        """Each of these could write the keys of `shop` once."""
        issuer = self.issuer
        clients = {"revoked node": issuer.client(gone.own), "revoked person": issuer.person("rita", "root")}
        clients["revoked node's component"], clients["revoked node's token"] = issuer.component("shop.web.1", gone)
        clients["ended component"], clients["ended component's token"] = issuer.component("shop.web.2", self.worker)
        for client in clients.values():
            client.call(self.voter, "/etcdserverpb.KV/Put", KEY)
        # The instance returns to the same node, under a new assignment.
        issuer.unassign("shop.web.2", self.worker)
        issuer.assign("shop.web.2", self.worker)
        for request in ({"machine": {"name": "gone"}}, {"person": {"nameOrID": "rita"}}):
            assert issuer.client(self.cluster.admin).ask_authority(self.voter, "Revoke", request)
        for port, name in itertools.product(self.ports.values(), sorted(CUT_OFF & set(clients))):
            wait_until(lambda p=port, c=clients[name]: outcome(c, p, "/grpc.health.v1.Health/Check") == "cut off", f"{name} to be cut off")
        gone.kill()
        return clients

    def _strangers(self) -> dict[str, Client]:
        issuer, cluster = self.issuer, self.cluster
        admin = issuer.client(cluster.admin)
        terms = {"role": "worker", "labels": {}, "isForOneUse": False, "expires": "2020-01-01T00:00:00Z"}
        expired = admin.ask_authority(self.voter, "Tickets", {"create": {"_0": terms}})[0]["url"]
        start, _, pin = cluster.join_url("worker").rsplit(".", 2)
        wrong = f"{start}.{cluster.new_url(1).rsplit('.', 2)[1]}.{pin}"
        clients = {"none": issuer.client()}
        for name, url, reason in (("wrong secret", wrong, "does not know the URL's secret"), ("expired URL", expired, "the URL expired")):
            machine = Machine.make(cluster.server, cluster.processes, name.split()[0], url).start().wait_log(reason)
            machine.kill()
            assert not (machine.data / "trust/machine.crt").exists()
            # The secret is all that such a machine has to show.
            clients[name] = issuer.client(token=url.rsplit(".", 2)[1])
        assignment = issuer.assign("shop.web.3", self.worker)
        clients["forged token"] = issuer.client(token=run_token(f"{uri_of(self.worker)}/component/shop.web.3/{assignment}", self.other))
        foreign = Authority(issuer.folder / "foreign").issue("root", [f"URI:{uri_of(self.voter)}"])
        clients["foreign authority"] = issuer.client(Credentials(issuer.authorities, foreign.cert, foreign.key))
        return clients

    @property
    def ports(self) -> dict[str, Machine]:
        return {"voter": self.voter, "standby": self.standby, "worker": self.worker}


@pytest.fixture(scope="module")
def world(server: Server, module_processes: Processes) -> Iterator[World]:
    cluster = SecureCluster(server, module_processes, flags=[*QUICK_HASHES, "--auth-token-ttl=3600", "--enable-v2"]).start()
    world = World(cluster)
    yield world
    world.issuer.close()
    cluster.close()


def outcome(client: Client, port: Machine, path: str, request: bytes | Callable[[], bytes] = b"", extra: tuple = ()) -> str:
    """Returns `refused`, `cut off` or `served`. An error about the request itself shows that the caller was let in."""

    def attempt() -> str | None:
        try:
            text = client.call(port, path, request() if callable(request) else request, extra).decode(errors="replace")
            if not path.startswith(("/gulp.Trust/", "/etcdserverpb.Watch/")):
                return "served"
        except grpc.RpcError as error:
            text = error.details()
            if error.code() == grpc.StatusCode.UNAVAILABLE:
                # A busy machine lets calls time out.
                return None if re.match("etcdserver|gulpd", text) else "cut off"
            assert error.code() != grpc.StatusCode.DEADLINE_EXCEEDED, path
        return "refused" if any(refusal in text for refusal in REFUSALS) else "served"

    return wait_until(attempt, f"{port.name} to answer {path}")


def fetch(client: Client, port: Machine, path: str, body: dict | None = None, **headers: str) -> tuple[int, str]:
    """Returns the status and the first line of the answer to an HTTP request; a page comes whole."""
    connection = http.client.HTTPSConnection(port.endpoint, timeout=120, context=client.context)
    try:
        headers = ({"Authorization": client.token} if client.token else {}) | headers
        connection.request("GET" if body is None else "POST", path, body and json.dumps(body), headers)
        answer = connection.getresponse()
        return answer.status, (answer.read() if body is None else answer.readline()).decode()
    except OSError:
        return 0, ""
    finally:
        connection.close()


def served_at(kind: str, who: set[str], path: str = "") -> set[str]:
    """Returns those whom a port serves, of the callers that a voter serves."""
    if kind == "voter" or path.endswith(("/Join", "/Renew", "Health/Check")):
        return who
    if kind == "standby":
        return who - {"none"} if path.endswith("Health/Watch") else who
    return who & OF_THE_WORKER


@pytest.mark.parametrize("kind", ["voter", pytest.param("standby", marks=pytest.mark.long("security")), "worker"])
def test_each_identity_makes_its_calls_and_no_others(world: World, kind: str) -> None:
    port = world.ports[kind]
    page = fetch(world.admin, port, "/metrics")[1]
    found = re.findall(r'^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="([\w.]+)"', page, re.MULTILINE)
    assert {f"/{service}/{method}" for method, service in found} == set(ROWS), "every RPC needs a row"
    wrong = []
    for path, row in ROWS.items():
        permitted = served_at(kind, row.who, path)
        for name, client in world.clients.items():
            expected = "cut off" if name in CUT_OFF else "served" if name in permitted else "refused"
            actual = outcome(client, port, path, partial(row.request, world) if callable(row.request) else row.request)
            if actual != expected:
                wrong.append(f"{path} by {name}: {actual}, not {expected}")
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("kind", ["voter", "standby", "worker"])
def test_json_and_the_pages_follow_the_same_rights(world: World, kind: str) -> None:
    port = world.ports[kind]

    def served(path: str, body: dict | None = None) -> set[str]:
        answers = {name: fetch(client, port, path, body) for name, client in world.clients.items()}
        return {name for name, (status, text) in answers.items() if status == 200 and not any(each in text for each in REFUSALS)}

    key = {"key": b64("/app/shop/key")}
    assert served("/v3/kv/put", key) == served_at(kind, SHOP_WRITERS)
    assert served("/v3/watch", {"create_request": key}) == served_at(kind, SHOP_READERS)
    assert served("/health") == ANYBODY
    readers = KNOWN - COMPONENT - OTHER_COMPONENT
    if kind != "voter":
        # A proxy checks no password, and shows its figures to no other worker.
        readers -= {"viewer's password", "another worker"} | ({"worker"} if kind == "standby" else set())
    assert served("/metrics") == readers
    assert served("/version") >= readers | {"component"} and not served("/version") & {"none", "wrong secret", "forged token", *CUT_OFF}


@pytest.mark.parametrize("kind", ["voter", "standby", "worker"])
def test_the_v2_api_follows_the_same_rights(world: World, kind: str) -> None:
    callers = {name: V2(world.ports[kind], client.token, client.context) for name, client in world.clients.items() if name not in CUT_OFF}
    callers["viewer's password"] = callers["none"].basic("vera", "vera")

    def served(method: str, target: str) -> set[str]:
        def status(v2: V2) -> int | None:
            with v2.open(method, f"/v2/{target}") as answer:
                # A busy machine lets calls time out.
                return None if answer.status == 500 else answer.status

        return {name for name, v2 in callers.items() if wait_until(partial(status, v2), f"an answer to {target}") != 401}

    assert served("PUT", "keys/key?assembly=shop&ttl=600") == served_at(kind, SHOP_WRITERS)
    assert served("GET", "keys/?assembly=shop") == served("GET", "keys/key?assembly=shop&wait=true") == served_at(kind, SHOP_READERS)
    # Without the parameter a component has its assembly's tree, and only root has the cluster's.
    assert served("PUT", f"keys/{kind}") == served_at(kind, ROOT | COMPONENT | OTHER_COMPONENT)
    assert served("GET", "members") == served("GET", "stats/self") == served_at(kind, KNOWN)
    assert served("GET", "stats/store") == served_at(kind, KNOWN - COMPONENT - OTHER_COMPONENT)
    assert served("DELETE", "members/1") == served_at(kind, ROOT | {"engine", "gateway"})
    index = callers["component's token"].put("/own", value=kind, ttl=0).index
    assert callers["component"].ask("GET", "/own", wait=True, waitIndex=index + 1).json["prevNode"]["value"] == kind
    assert f"/app/shop/_v2/{kind}/" in world.cluster.control("get", "--prefix", "--keys-only", "/app/shop/_v2/").split()
    assert callers["component"].send("PUT", "/v2/keys/page", Origin="https://pages.example").status == 403


@pytest.mark.parametrize("kind", ["voter", "worker"])
def test_a_component_uses_curl_etcdctl_and_websockets(world: World, kind: str) -> None:
    port, certified, bearer = world.ports[kind], world.clients["component"], world.clients["component's token"]
    for scheme, (key, status) in itertools.product(["", "Bearer "], [("/app/shop/curl", "200"), ("/app/shop/bindings/web", "403")]):
        argv = ["curl", "-s", "-w", "%{http_code}", "--cacert", bearer.authorities, "-H", f"Authorization: {scheme}{bearer.token}"]
        argv += [f"{port.client_url}/v3/kv/put", "-d", json.dumps({"key": b64(key)})]
        assert subprocess.run(argv, capture_output=True, text=True, env=clean_environment()).stdout.endswith(status)
    argv = [current_etcd_program("etcdctl"), f"--endpoints={port.client_url}", "--dial-timeout=60s", "--command-timeout=60s"]
    environment = clean_environment(**certified.credentials.environment)
    assert subprocess.run([*argv, "lock", f"/app/shop/{kind}", "true"], env=environment, timeout=120).returncode == 0
    for key, is_permitted in (("/app/shop/a", True), ("/app/bank/a", False)):
        with WebSocket(port.client_port, "/v3/watch", 120, bearer.context, {"Authorization": bearer.token}) as socket:
            socket.send({"create_request": {"key": b64(key)}})
            assert (DENIED not in json.dumps(socket.receive())) == is_permitted


def test_only_a_machine_speaks_for_others_and_a_worker_only_for_its_own(world: World) -> None:
    clients, put = world.clients, "/etcdserverpb.KV/Put"
    admin = f"gulp-for:{uri_of(world.voter)}/program/admin"
    own = f"{uri_of(world.worker)}/component/shop.web.4/{world.issuer.assign('shop.web.4', world.worker)}"
    speakers = {admin: {"voter"}, f"gulp-for:{own}": {"voter", "worker"}, "gulp-for:": set(), "gulp-for:gulp:voter": set()}
    # The worker may sign a token of any text, so it claims to be a voter.
    speakers[run_token(own.replace("gulp:worker", "gulp:voter"), world.worker)] = set()
    for token, expected in speakers.items():
        carriers = {name: client for name, client in clients.items() if not client.token}
        assert {name for name, client in carriers.items() if outcome(client, world.voter, put, KEY, [("token", token)]) == "served"} == expected
    for name in ("viewer's password", "component's token"):
        token = [("token", clients[name].token)]
        assert outcome(clients["another worker"], world.voter, "/etcdserverpb.KV/Range", KEY, token) == "refused"
        assert outcome(clients["voter"], world.voter, "/etcdserverpb.KV/Range", KEY, token) == "served"


def test_no_page_of_another_site_borrows_a_browsers_certificate(world: World) -> None:
    key, page = {"key": b64("/app/shop/key")}, "https://pages.example"
    for port in (world.voter, world.standby):
        assert fetch(world.admin, port, "/v3/kv/range", key)[0] == 200
        for client in (world.admin, world.clients["component's token"]):
            assert fetch(client, port, "/v3/kv/range", key, Origin=page)[0] == 403
        assert outcome(world.admin, port, "/etcdserverpb.KV/Range", KEY, [("origin", page)]) == "refused"


def test_a_peer_url_without_tls_is_refused_with_the_fix(world: World) -> None:
    before = world.cluster.control("member", "list")
    for change in (["add", "m9", "--learner"], ["update", before.partition(",")[0]]):
        assert "write it with https://" in world.cluster.attempt("member", *change, "--peer-urls=http://127.0.0.1:1").stderr
    assert world.cluster.control("member", "list") == before


def test_logins_stay_on(world: World) -> None:
    assert "cannot be switched off in a secure cluster" in world.cluster.attempt("auth", "disable").stderr
    assert "Status: true" in world.cluster.control("auth", "status")


@pytest.mark.parametrize("cause", ["the assignment ends", "the node is revoked"])
def test_open_calls_end_with_the_right(world: World, cause: str) -> None:
    name = cause.split()[1]
    node = world.cluster.add_worker(name)
    certified, bearer = world.issuer.component(f"{name}.web.0", node)
    key = message((1, f"/app/{name}/key"))
    world.admin.call(world.voter, "/v3lockpb.Lock/Lock", message((1, f"/app/{name}/lock"), (2, world.grant(next(numbers)))))
    calls = []
    for client, port in itertools.product((certified, bearer, world.issuer.client(node.own)), (world.voter, world.standby, node)):
        channel = client.channel(port)
        watch = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([message((1, key))]), metadata=client.metadata, timeout=200)
        assert not rpc_pb2.WatchResponse.FromString(next(watch)).canceled
        lock = channel.unary_unary("/v3lockpb.Lock/Lock").future(message((1, f"/app/{name}/lock")), metadata=client.metadata, timeout=200)
        calls.append((watch, lock))

    def waiting() -> int:
        return len(world.cluster.control("get", f"/app/{name}/lock/", "--prefix", "--keys-only").split())

    wait_until(lambda: waiting() == 1 + len(calls), "all to wait for the lock")
    if name == "node":
        world.admin.ask_authority(world.voter, "Revoke", {"machine": {"name": name}})
    else:
        world.issuer.unassign(f"{name}.web.0", node)
    world.admin.call(world.voter, "/etcdserverpb.KV/Put", key)
    wait_until(lambda: waiting() == 1, "all to leave the lock's queue")
    # A revoked worker's proxy has lost its voter, and lets its own clients wait for another.
    for watch, lock in calls if name == "assignment" else [each for place, each in enumerate(calls) if place % 3 != 2]:
        assert lock.exception().code() != grpc.StatusCode.DEADLINE_EXCEEDED
        try:
            answer = rpc_pb2.WatchResponse.FromString(next(watch))
            assert answer.canceled and not answer.events
        except grpc.RpcError as error:
            assert error.code() != grpc.StatusCode.DEADLINE_EXCEEDED
    node.kill()


def test_the_first_caller_does_not_become_root(server: Server, processes: Processes) -> None:
    cluster = SecureCluster(server, processes, voters=3, prefix="f")
    first, second, third = cluster.voters

    def register(machine: Machine, count: int) -> None:
        machine.start()
        argv = [built("gulpctl"), f"--endpoints={cluster.service.endpoint}", "--command-timeout=60s", "get", "--prefix", "/_etcd/registry/"]
        wait_until(lambda: run(*argv).count("=https://") == count, f"{machine.name} to register")

    # The first founder is held back until the others have registered and gone, so it starts without a quorum.
    register(first, 1)
    first.process.send_signal(signal.SIGSTOP)
    for count, machine in ((2, second), (3, third)):
        register(machine, count)
        machine.kill()
    first.process.send_signal(signal.SIGCONT)
    issuer = Issuer(cluster)
    stranger, admin = issuer.client(), issuer.client(first.admin)
    serializable = message((1, "key"), (7, 1))
    wait_until(lambda: outcome(admin, first, "/etcdserverpb.KV/Range", serializable) == "served", "the first founder to serve")
    assert outcome(stranger, first, "/etcdserverpb.KV/Range", serializable) == "refused"
    for path, row in ROWS.items():
        if row.who != ANYBODY:
            assert outcome(stranger, first, path, KEY if callable(row.request) else row.request) == "refused", path
    assert fetch(stranger, first, "/metrics")[0] == 401

    # Logins come on with the quorum, although one founder has never started.
    second.start().wait_ready()
    assert "Status: true" in cluster.control("auth", "status")
    assert outcome(stranger, first, "/etcdserverpb.KV/Range", serializable) == "refused"
    issuer.close()
