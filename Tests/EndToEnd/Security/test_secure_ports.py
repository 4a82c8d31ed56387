"""The callers that get in at the ports of a secure cluster, apart from a member's client port: peers, proxies, agents, queues, analytics.

One cluster serves all tests: the voter v1, the workers w1 and w2, and the proxy p1 that may become a voter. `shop` runs on w1 and
`blog` on w2, and both have files. The last tests take rights away.
"""

import contextlib
import http.client
import json
import re
import secrets
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, built, clean_environment, free_ports
from launch_harness import end_runs, live_runs, process_environment
from live_folder import paths_in
from secure_cluster import Credentials, Machine, SecureCluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no secure clusters")

ROOTS = {"admin", "voter", "root"}
PROGRAMS = {"engine", "gateway", "analytics"}
REFUSALS = (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED)


@dataclass(frozen=True)
class Caller:
    """A client that verifies the cluster, and may show a certificate and a token."""

    authorities: Path
    credentials: Credentials | None = None
    token: str | None = None

    def context(self) -> ssl.SSLContext:
        return self.credentials.ssl_context() if self.credentials else ssl.create_default_context(cafile=self.authorities)

    def channel(self, port: int) -> grpc.Channel:
        shown = self.credentials.grpc_credentials() if self.credentials else grpc.ssl_channel_credentials(self.authorities.read_bytes())
        return grpc.secure_channel(f"127.0.0.1:{port}", shown)

    def stream(self, channel: grpc.Channel, method: str, request: bytes, *metadata: tuple[str, str]) -> Iterator[bytes]:
        token = [("token", self.token)] if self.token else []
        return channel.stream_stream(method)(iter([request]), metadata=[*token, *metadata], timeout=200)

    def call(self, port: int, method: str, request: bytes, *metadata: tuple[str, str]) -> grpc.StatusCode:
        """Returns OK at the first answer, or the status that comes in its place."""
        with self.channel(port) as channel:
            try:
                next(self.stream(channel, method, request, *metadata), None)
            except grpc.RpcError as error:
                return error.code()
        return grpc.StatusCode.OK

    def http(self, port: int, target: str, body: bytes | None = None, token: str | None = None) -> int:
        connection = http.client.HTTPSConnection("127.0.0.1", port, context=self.context(), timeout=100)
        headers = {"Authorization": f"Bearer {token or self.token}"} if token or self.token else {}
        try:
            connection.request("GET" if body is None else "POST", target, body, {"Content-Type": "application/json", **headers})
            return connection.getresponse().status
        finally:
            connection.close()


def field(text: str, number: int = 1) -> bytes:
    """Encodes a short string of protobuf."""
    return bytes([number << 3 | 2, len(text)]) + text.encode()


def bundle_files(machine: Machine) -> list[Path]:
    return [path for path in paths_in(machine.data, "agent/files/*/*") if re.match("[0-9a-f]{64}", path.name)]


class Scene:
    def __init__(self, server: Server, processes: Processes, flags: tuple[str, ...] = ("--agent-lease-ttl=60s",)) -> None:
        self.flags = flags
        self.processes, self.tag = processes, secrets.token_hex(3)
        self.shop, self.blog = f"shop-{self.tag}", f"blog-{self.tag}"
        self.agent_ports = dict(zip(("v1", "w1", "w2"), free_ports(3), strict=True))
        self.analytics_port = free_ports(1)[0]
        # The agent serves the look-up of images whenever it is given an engine.
        engine = f"--agent-container-engine=unix://{processes.directory}/no-engine.sock"
        self.cluster = SecureCluster(server, processes, flags=[*self.agent_flags("v1"), engine])
        self.callers: dict[str, Caller] = {}

    def agent_flags(self, name: str) -> list[str]:
        return ["--agent", f"--agent-listen-address=127.0.0.1:{self.agent_ports[name]}", *self.flags]

    def start(self) -> None:
        self.v1 = self.cluster.start().voters[0]
        for name in ("w1", "w2"):
            self.cluster.add_worker(name, *self.agent_flags(name), url=self.cluster.join_url("worker", "--new", f"--labels=zone={name}"))
        self.w1, self.w2 = self.cluster.workers
        self.p1 = self.cluster.add_voter("p1")
        self.local = clean_environment(GULP_CREDENTIALS=str(self.v1.admin.authorities.parent))
        self.processes.start([built("megamd")], "megamd", env=self.local)
        self.processes.start([built("megam-analytics"), f"--listen=127.0.0.1:{self.analytics_port}"], "analytics", env=self.local)
        wait_until(lambda: len(re.findall(r"(?m)^(v1|w1|w2) ", self.megam("nodes").stdout)) == 3, "three nodes")
        self.launch(self.shop, "w1")
        self.launch(self.blog, "w2")
        shown = {"admin": self.v1.admin, "voter": self.p1.own, "w1": self.w1.own, "w2": self.w2.own}
        shown |= {name: self.v1.program(name) for name in PROGRAMS}
        shown |= {"root": self.person("alice", "root"), "person": self.person("bob"), "shop": self.component(self.shop)}
        shown["blog"] = self.component(self.blog)
        authorities = self.v1.admin.authorities
        self.callers = {name: Caller(authorities, credentials) for name, credentials in shown.items()}
        self.callers["nobody"] = Caller(authorities)
        for name, assembly in (("shop", self.shop), ("blog", self.blog)):
            self.callers[f"{name}-token"] = Caller(authorities, token=self.variables(assembly)["MEGAM_TOKEN"])
        # The identity of shop, under the signature of blog's token.
        claim, signature = self.callers["shop-token"].token.rpartition(".")[0], self.callers["blog-token"].token.rpartition(".")[2]
        self.callers["wrong-token"] = Caller(authorities, token=f"{claim}.{signature}")

    def megam(self, *arguments: object, environment: dict[str, str] | None = None) -> subprocess.CompletedProcess:
        argv = [built("megam"), *map(str, arguments)]
        return subprocess.run(argv, capture_output=True, text=True, timeout=250, env=environment or self.local)

    def launch(self, name: str, zone: str, script: str = "cat word; exec sleep 1000", **fields: object) -> None:
        folder = self.processes.directory / name
        (folder / "app").mkdir(parents=True)
        (folder / "app/word").write_text(f"the word of {name}\n")
        web = {"command": ["sh", "-c", script], "files": "app", "requirements": {"zone": zone}, "ready-after": "10ms"}
        (folder / "assembly.json").write_text(json.dumps({"name": name, "components": {"web": web}, **fields}))
        done = self.megam("launch", folder / "assembly.json", "--wait", "--wait-timeout=200s")
        assert done.returncode == 0, done.stdout + done.stderr

    def person(self, name: str, *roles: str) -> Credentials:
        self.cluster.control("user", "add", name, "--no-password")
        for role in roles:
            self.cluster.control("user", "grant-role", name, role)
        lines = self.cluster.control("credentials", "new", name, f"--dir={self.processes.directory / name}")
        paths = dict(re.findall(r"ETCDCTL_(\w+)=['\"]?([^'\"\n]+)", lines))
        return Credentials(Path(paths["CACERT"]), Path(paths["CERT"]), Path(paths["KEY"]))

    def pid(self, assembly: str) -> int:
        return wait_until(lambda: [pid for run in live_runs(self.tag).get(f"{assembly}.web.0", []) for pid in run.pids], "the run")[0]

    def variables(self, assembly: str) -> dict[str, str]:
        return wait_until(lambda: process_environment(self.pid(assembly)), "the run's variables")

    def component(self, assembly: str) -> Credentials:
        """Copies the files of a run, which end with it."""
        copies = []
        for name in ("CERT", "KEY"):
            copies.append(self.processes.directory / assembly / name)
            copies[-1].write_bytes(Path(f"/proc/{self.pid(assembly)}/root" + self.variables(assembly)[f"ETCDCTL_{name}"]).read_bytes())
        return Credentials(self.v1.admin.authorities, *copies)

    def bundles(self, machine: Machine) -> set[str]:
        return {path.name[:64] for path in bundle_files(machine)}

    def admitted_calls(self, port: int, method: str, request: bytes) -> set[str]:
        codes = {name: caller.call(port, method, request) for name, caller in self.callers.items()}
        assert not {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNIMPLEMENTED} & set(codes.values()), codes
        return {name for name, code in codes.items() if code not in REFUSALS}

    def admitted_requests(self, port: int, target: str, body: bytes | None = None, token: str | None = None) -> set[str]:
        codes = {name: caller.http(port, target, body, token) for name, caller in self.callers.items()}
        assert max(codes.values()) < 500, codes
        return {name for name, code in codes.items() if code not in (401, 403)}


@contextlib.contextmanager
def running(scene: Scene) -> Iterator[Scene]:
    try:
        scene.start()
        yield scene
    finally:
        scene.cluster.close()
        scene.processes.end_all()
        end_runs(scene.tag)


@pytest.fixture(scope="module")
def scene(server: Server, module_processes: Processes) -> Iterator[Scene]:
    with running(Scene(server, module_processes)) as scene:
        yield scene


def test_each_method_of_an_agent_serves_only_the_callers_of_its_row(scene: Scene) -> None:
    (digest,) = scene.bundles(scene.w1)
    # The callers beside root, and the request.
    rows = {
        "/megam.Agent/Logs": ({"gateway", "analytics"}, field(f"{scene.shop}.web.0")),
        "/megam.Collection/Collect": ({"analytics"}, field("another node")),
        "/megam.Feedback/Subscribe": (PROGRAMS, field(scene.shop)),
        "/megam.Files/Read": ({"engine", "gateway", "w1"}, field(digest)),
        "/megam.Files/Write": ({"engine", "gateway"}, b""),
        "/megam.Files/Verify": ({"engine", "gateway", "w1"}, field(digest)),
        "/megam.Files/Keep": ({"w1", "w2"}, field(digest)),
        "/megam.Commands/Start": ({"gateway"}, b""),
        "/megam.Commands/Input": ({"gateway"}, b""),
        "/megam.Images/LookUp": ({"engine", "gateway"}, b""),
        "/megam.Volumes/Control": ({"engine", "gateway"}, b""),
        "/megam.Volumes/Share": ({"w1", "w2"}, b""),
        "/megam.Images/Build": ({"engine", "gateway"}, b""),
        "/megam.Git/Call": ({"engine", "gateway"}, b""),
        "/megam.Door/Requests": ({"gateway"}, b""),
        "/megam.Ways/Check": ({"engine", "gateway"}, b""),
    }
    served = {path for file in (ROOT / "Sources").rglob("*.swift") for path in re.findall(r'"(/megam\.\w+/\w+)"', file.read_text())}
    # Only a gulpd from its package serves the errands.
    assert served - {"/megam.Maintenance/Errand"} == set(rows), "every method needs a row, here and in AgentAccess.swift"
    admitted = {method: scene.admitted_calls(scene.agent_ports["v1"], method, request) for method, (_, request) in rows.items()}
    assert admitted == {method: ROOTS | callers for method, (callers, _) in rows.items()}


def test_the_engine_runs_commands_only_in_trial_copies(scene: Scene) -> None:
    def admitted(assembly: str) -> set[str]:
        """No such instance is on v1, so an admitted order starts nothing."""
        order = {"id": "0@v1", "instance": f"{assembly}.web.0", "token": 1, "by": "a test", "request": {"command": ["true"]}}
        return scene.admitted_calls(scene.agent_ports["v1"], "/megam.Commands/Start", json.dumps(order).encode())

    assert admitted(f"{scene.shop}--trial-0123abcd") == ROOTS | {"gateway", "engine"}
    assert admitted(scene.shop) == admitted(f"{scene.shop}--trial-run") == ROOTS | {"gateway"}


def test_each_page_of_a_workers_agent_serves_only_the_callers_of_its_row(scene: Scene) -> None:
    rows = {
        "/health": set(scene.callers),
        "/metrics": PROGRAMS | {"person"},
        f"/logs/{scene.shop}.web.0": {"gateway", "analytics"},
        f"/events/{scene.shop}": {"gateway"},
        "/anything-else": set(),
    }
    admitted = {page: scene.admitted_requests(scene.agent_ports["w1"], page) for page in rows}
    assert admitted == {page: ROOTS | {"w1"} | callers for page, callers in rows.items()}


def test_a_component_gets_only_the_feedback_of_its_own_assembly(scene: Scene) -> None:
    def components(request: bytes) -> set[str]:
        return scene.admitted_calls(scene.agent_ports["w1"], "/megam.Feedback/Subscribe", request) - ROOTS - PROGRAMS - {"w1"}

    assert components(field(f"{scene.shop}.web")) == {"shop", "shop-token"}
    assert components(field(scene.shop) + field(scene.blog)) == components(b"") == set()


def test_only_voters_keep_the_files_of_other_nodes(scene: Scene) -> None:
    shop, blog = scene.bundles(scene.w1), scene.bundles(scene.w2)
    assert len(shop) == len(blog) == 1 and shop != blog and scene.bundles(scene.v1) == shop | blog
    assert scene.admitted_calls(scene.agent_ports["w1"], "/megam.Files/Read", field(*shop)) == ROOTS | {"engine", "gateway", "w1"}


def test_the_queues_serve_only_the_runs_of_their_assembly(scene: Scene) -> None:
    variables = scene.variables(scene.shop)
    queues, events = urlsplit(variables["MEGAM_QUEUES"]), urlsplit(variables["MEGAM_EVENTS"])
    nobody = scene.callers["nobody"]
    assert queues.scheme == "https"
    assert nobody.http(queues.port, f"{queues.path}/letters", b"hello") in (200, 201)
    assert nobody.http(events.port, events.path) == 200
    key = queues.path.split("/")[1]
    assert nobody.http(queues.port, f"/{key}/{scene.blog}/queues/letters", b"hello") == 403
    # The key of an open cluster's assembly is the start of a run's.
    assert nobody.http(queues.port, f"/{key[:32]}/{scene.shop}/queues/letters", b"hello") == 403
    assert scene.admitted_requests(queues.port, f"/-/{scene.shop}/queues/letters", b"hello") == {"shop", "shop-token"}
    assert scene.admitted_requests(queues.port, f"/-/{scene.blog}/queues/letters", b"hello") == set()


def test_the_analytics_serves_only_the_gateway_the_admin_and_people(scene: Scene) -> None:
    wait_until(lambda: f"the word of {scene.shop}" in scene.megam("search", "word").stdout, "the line to be found")
    token = (scene.processes.directory / "megam-analytics.data/token").read_text()
    served = {"admin", "gateway", "root", "person"}
    assert scene.admitted_requests(scene.analytics_port, "/v1/lines", b"{}", token) == served
    assert scene.admitted_requests(scene.analytics_port, "/v1/lines", b"{}") == set()
    assert scene.admitted_requests(scene.analytics_port, "/metrics") == served
    assert scene.admitted_requests(scene.analytics_port, "/health") == set(scene.callers)


def test_the_peer_port_admits_only_voters(scene: Scene) -> None:
    def is_admitted(caller: Caller) -> bool:
        context = caller.context()
        # In TLS 1.3 a client ends its handshake before the server has judged it.
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        try:
            with socket.create_connection(("127.0.0.1", scene.v1.peer_port), 100) as connection:
                context.wrap_socket(connection, server_hostname="127.0.0.1").close()
        except (ssl.SSLError, ConnectionError):
            return False
        return True

    assert {name for name, caller in scene.callers.items() if is_admitted(caller)} == {"voter"}


def test_no_port_answers_plain_text(scene: Scene) -> None:
    queues = urlsplit(scene.variables(scene.shop)["MEGAM_QUEUES"]).port
    for port in (*scene.agent_ports.values(), queues, scene.analytics_port, scene.w1.client_port, scene.p1.client_port):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=100)
        with pytest.raises((http.client.HTTPException, ConnectionError)):
            connection.request("GET", "/health")
            connection.getresponse()
        connection.close()


def test_a_proxy_passes_on_its_callers_and_lends_them_nothing(scene: Scene) -> None:
    def readers(proxy: Machine, key: str, *metadata: tuple[str, str]) -> set[str]:
        request = rpc_pb2.RangeRequest(key=key.encode()).SerializeToString()
        codes = {name: caller.call(proxy.client_port, "/etcdserverpb.KV/Range", request, *metadata) for name, caller in scene.callers.items()}
        assert set(codes.values()) <= {grpc.StatusCode.OK, grpc.StatusCode.INVALID_ARGUMENT, *REFUSALS}, codes
        return {name for name, code in codes.items() if code == grpc.StatusCode.OK}

    # A long value is answered from the cache, once the first caller has read it.
    key = f"/app/{scene.shop}/long"
    scene.cluster.control("put", key, "x" * 5_000)
    assert readers(scene.w1, key) == {"w1", "shop", "shop-token"}
    assert readers(scene.w2, key) == set()
    assert readers(scene.p1, key) == ROOTS | {"engine", "gateway", "w1", "shop", "shop-token"}
    assert readers(scene.p1, "/elsewhere") == ROOTS
    # A proxy or a page in front of this one shows its certificate for strangers.
    assert readers(scene.p1, "/elsewhere", ("grpcgateway-accept", "*/*")) == readers(scene.p1, "/elsewhere", ("origin", "https://a")) == set()
    machine = scene.p1.membership["machine"]
    for start in ("", "Bearer ", "Bearer Bearer "):
        assert readers(scene.p1, "/elsewhere", ("authorization", f"{start}gulp-for:gulp:voter/p1/{machine['id']}")) == set()

    assert scene.admitted_requests(scene.w1.client_port, "/health") == set(scene.callers)
    assert scene.admitted_requests(scene.w1.client_port, "/metrics") == ROOTS | PROGRAMS | {"person", "w1"}


def test_a_machine_joins_through_a_workers_proxy(scene: Scene) -> None:
    url = f"gulp://127.0.0.1:{scene.w2.client_port}#" + scene.cluster.join_url("worker").partition("#")[2]
    machine = Machine.make(scene.cluster.server, scene.processes, "w3", url).start()
    wait_until(lambda: "w3" in scene.cluster.records(), "w3 to be admitted")
    machine.kill()


def test_megam_reads_logs_and_feedback_by_certificate_and_says_why_not_by_password(scene: Scene) -> None:
    root = clean_environment(MEGAM_ENDPOINTS=scene.v1.client_url, **scene.callers["root"].credentials.environment)
    for environment in (scene.local, root):
        assert f"the word of {scene.blog}" in scene.megam("logs", scene.blog, environment=environment).stdout
    wait_until(lambda: scene.blog in scene.megam("search", "word", environment=root).stdout, "a person's search")
    wait_until(lambda: f"{scene.shop}.web.0" in scene.megam("top").stdout, "the feedback of shop")

    scene.cluster.control("user", "add", "carol", "--new-user-password=a-password")
    scene.cluster.control("user", "grant-role", "carol", "root")
    carol = clean_environment(MEGAM_ENDPOINTS=scene.v1.client_url, ETCDCTL_CACERT=root["ETCDCTL_CACERT"], ETCDCTL_USER="carol:a-password")
    done = scene.megam("logs", scene.blog, environment=carol)
    assert "needs a certificate" in done.stdout + done.stderr


def ends_after(caller: Caller, port: int, method: str, request: bytes, change: Callable[[], object]) -> grpc.StatusCode:
    """Opens a stream, makes the change after its first answer, and returns the status with which the stream ends."""
    closed = threading.Event()

    def requests() -> Iterator[bytes]:
        yield request
        if method.endswith("/Watch"):
            closed.wait()

    with caller.channel(port) as channel:
        answers = channel.stream_stream(method)(requests(), timeout=200)
        try:
            next(answers)
            change()
            with pytest.raises(grpc.RpcError) as ended:
                list(answers)
        finally:
            closed.set()
    return ended.value.code()


def test_a_stream_ends_when_its_person_is_no_longer_root(scene: Scene) -> None:
    following = field(f"{scene.shop}.web.0") + b"\x18\x01"
    code = ends_after(scene.callers["root"], scene.agent_ports["w1"], "/megam.Agent/Logs", following,
                      lambda: scene.cluster.control("user", "revoke-role", "alice", "root"))  # fmt: skip
    assert code == grpc.StatusCode.PERMISSION_DENIED


def test_a_revoked_machine_loses_its_open_connections(scene: Scene) -> None:
    watch = rpc_pb2.WatchRequest(create_request=rpc_pb2.WatchCreateRequest(key=b"/megam/agents/w2/x")).SerializeToString()

    def revoke() -> None:
        request = json.dumps({"machine": {"name": "w2"}})
        assert scene.callers["admin"].call(scene.v1.client_port, "/gulp.Trust/Revoke", field(request)) == grpc.StatusCode.OK

    assert ends_after(scene.callers["w2"], scene.p1.client_port, "/etcdserverpb.Watch/Watch", watch, revoke) == grpc.StatusCode.UNAVAILABLE
    for port in (scene.agent_ports["v1"], scene.agent_ports["w1"]):
        wait_until(lambda port=port: scene.callers["w2"].call(port, "/megam.Files/Keep", b"") == grpc.StatusCode.UNAVAILABLE, "w2 to be refused")


def test_a_components_url_and_credentials_end_with_its_run(scene: Scene) -> None:
    queues = urlsplit(scene.variables(scene.shop)["MEGAM_QUEUES"])
    following = field(scene.shop) + b"\x20\x01"
    code = ends_after(scene.callers["shop"], scene.agent_ports["w1"], "/megam.Feedback/Subscribe", following,
                      lambda: scene.megam("stop", scene.shop))  # fmt: skip
    assert code == grpc.StatusCode.PERMISSION_DENIED
    for name in ("nobody", "shop", "shop-token"):
        assert scene.callers[name].http(queues.port, f"{queues.path}/letters", b"hello") == 403


@pytest.mark.long("security")
def test_a_worker_hands_over_the_last_copy_of_a_bundle_and_then_drops_it(server: Server, processes: Processes) -> None:
    with running(Scene(server, processes, ("--agent-keep=1s",))) as scene:
        (digest,) = scene.bundles(scene.w1)
        for path in bundle_files(scene.v1):
            path.unlink()
        wait_until(lambda: digest in scene.bundles(scene.v1), "the voter to fetch the worker's copy")

        # The first revision still names the bundle, but the worker no longer needs it.
        folder = processes.directory / scene.shop
        (folder / "app/word").write_text("another word\n")
        done = scene.megam("update", folder / "assembly.json", "--wait", "--wait-timeout=200s")
        assert done.returncode == 0, done.stdout + done.stderr
        wait_until(lambda: digest not in scene.bundles(scene.w1), "the worker to drop the bundle")
        assert digest in scene.bundles(scene.v1) and len(scene.bundles(scene.w1)) == 1


@pytest.mark.long("security")
def test_the_engine_scales_a_component_that_uses_its_queue_with_plain_curl(server: Server, processes: Processes) -> None:
    with running(Scene(server, processes)) as scene:
        name = f"busy-{scene.tag}"
        report = "import os, socket; socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'load 100', os.environ['MEGAM_METRICS'])"
        script = f'curl -fsS -d hello "$MEGAM_QUEUES/letters" && while python3 -c "{report}"; do sleep 1; done'
        scene.launch(name, "w1", script, policies={"busy": {"scale": {"metric": "load", "target": 1, "minimum": 1, "maximum": 2, "window": "3s", "grace": "1s"}}})
        wait_until(lambda: f"{name}.web.1" in live_runs(scene.tag), "a second instance", seconds=200)
