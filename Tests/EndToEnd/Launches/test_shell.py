"""`megam exec`, `run` and `forward` for both runtimes, directly and through a gateway. All share one node and one engine."""

import base64
import contextlib
import hashlib
import json
import os
import pty
import random
import select
import signal
import socket
import subprocess
import termios
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import grpc
import pytest
from container_harness import ContainerEngine, Registry, require_containers
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from launch_harness import Programs, Site, process_state, running_site
from live_folder import contents_in
from platform_harness import Client, Events, Platform
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = pytest.mark.needs_root("it runs a container engine")
long = pytest.mark.long("applications")
SECRET = "correct-horse"


def ways(*quick: str) -> pytest.MarkDecorator:
    """Runs a test in all eight ways, and those that are not named only in the long run."""
    names = [f"{verb}-{kind}-{path}" for verb in ("exec", "run") for kind in ("process", "container") for path in ("direct", "gateway")]
    return pytest.mark.parametrize("way", [pytest.param(name, marks=[] if name in quick else long) for name in names], indirect=True)


@dataclass
class World:
    platform: Platform
    engine: ContainerEngine
    image: str
    name: str
    direct: Laptop
    gateway: Laptop

    @property
    def site(self) -> Site:
        return self.platform.site

    def person(self, role: str, organisation: str = "default") -> Client:
        email = f"{role}@{organisation}.example"
        self.platform.admin.ok("POST", "/v2/people", json={"email": email, "organisation": organisation, "role": role})
        return self.platform.client(email)

    def one_off_containers(self) -> list[dict[str, Any]]:
        return [each for each in self.engine.containers() if "io.megam.command" in each["Labels"]]


@dataclass
class Way:
    megam: Laptop
    words: list[str]

    def start(self, script: str, *flags: str, **options: Any) -> subprocess.Popen:
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        argv = [*self.megam.argv, *self.words, *flags, "--", "sh", "-c", script]
        return subprocess.Popen(argv, env=self.megam.environment | {"TERM": "vt100"}, **streams | options)

    def __call__(self, script: str, typed: bytes = b"") -> tuple[int, bytes, bytes]:
        with self.start(script) as process:
            out, err = process.communicate(typed, timeout=120)
        return process.returncode, out, err


@pytest.fixture(scope="module")
def world(server: Server, programs: Programs, module_processes: Processes) -> Iterator[World]:
    require_containers()
    registry = Registry(module_processes)
    engine = ContainerEngine(module_processes, [registry.public]).start()

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    with contextlib.ExitStack() as stack:
        site = stack.enter_context(running_site(server, programs, module_processes, prepare, agents=1, engines=1, lease=60))
        stack.callback(engine.end)
        platform = stack.enter_context(Platform(site))
        home, image, name = module_processes.directory, registry.push("busybox"), site.name("shop")
        direct = Laptop(home, MEGAM_ENDPOINTS=site.store.endpoints)
        usual = {"command": "sleep 1000", "files": "app", "env": {"WORD": "${password}"}, "ready-after": "10ms", "stop-grace": "1s"}
        components = {"process": usual | {"user": "nobody"}, "container": usual | {"image": image, "user": "app"}}
        file = {"name": name, "inputs": {"password": {"secret": True}}, "components": components}
        direct.write({"app/page": "the page\n", "shop.json": json.dumps(file)})
        direct(f"launch shop.json --input password={SECRET} --wait")
        yield World(platform, engine, image, name, direct, Laptop(home, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token))


@pytest.fixture
def way(request: pytest.FixtureRequest, world: World) -> Way:
    verb, kind, path = request.param.split("-")
    return Way(getattr(world, path), [verb, f"{world.name}.{kind}"])


class Sleepers:
    """A script whose processes ignore SIGHUP, and one of which leaves its session. It prints a line when they run."""

    def __init__(self) -> None:
        self.mark = str(random.randrange(10**8, 10**9))
        self.script = f"trap '' HUP; setsid sleep {self.mark} & env -i /bin/sleep {self.mark} & echo up; wait"

    def count(self) -> int:
        return sum(line.endswith(f"sleep\0{self.mark}\0".encode()) for line in contents_in(Path("/proc"), "[0-9]*/cmdline").values())

    @contextlib.contextmanager
    def running(self, way: Way) -> Iterator[subprocess.Popen]:
        with way.start(self.script) as megam:
            try:
                assert megam.stdout.readline() == b"up\n", megam.stderr.read()
                wait_until(lambda: self.count() == 2, "both sleepers")
                yield megam
                wait_until(lambda: self.count() == 0, "the sleepers to end")
            finally:
                megam.kill()


@ways("exec-process-direct", "run-container-direct")
def test_a_command_has_the_components_user_files_and_secrets_and_its_own_streams(world: World, way: Way) -> None:
    typed = random.Random(1).randbytes(700_000)
    code, out, err = way('echo "$(id -un) $WORD $(cat page)" >&2; cat; exit 7', typed)
    user = "nobody" if way.words[1].endswith("process") else "app"
    assert (code, err) == (7, f"{user} {SECRET} the page\n".encode())
    assert hashlib.sha256(out).digest() == hashlib.sha256(typed).digest()
    assert not world.one_off_containers()


@ways("exec-process-gateway", "exec-container-direct")
def test_a_terminal_is_raw_follows_the_window_and_passes_ctrl_c(way: Way) -> None:
    master, slave = pty.openpty()
    termios.tcsetwinsize(master, (31, 101))
    modes, screen = termios.tcgetattr(slave), bytearray()

    def shows(text: str) -> None:
        def read() -> bool:
            while select.select([master], [], [], 0)[0]:
                screen.extend(os.read(master, 4096))
            return text.encode() in screen

        try:
            wait_until(read, f"{text!r} on the screen")
        finally:
            print(screen)

    script = """echo "<$TERM>"; read word; echo "<$word $(stty size)>"
        until [ "$(stty size)" = "40 120" ]; do sleep 0.05; done
        trap 'exit 9' INT; echo "<resized>" >/dev/tty; while :; do sleep 0.1; done"""
    with way.start(script, stdin=slave, stdout=slave, stderr=slave) as megam:
        try:
            shows("<vt100>")
            assert not termios.tcgetattr(slave)[3] & (termios.ICANON | termios.ECHO | termios.ISIG)
            os.write(master, b"hellp\x7fo\r")
            shows("<hello 31 101>")
            termios.tcsetwinsize(master, (40, 120))
            megam.send_signal(signal.SIGWINCH)
            shows("<resized>")
            os.write(master, b"\x03")
            assert megam.wait(90) == 9
        finally:
            megam.kill()
    assert termios.tcgetattr(slave) == modes
    os.close(master)
    os.close(slave)


@ways("exec-process-gateway")
def test_an_interrupt_reaches_a_command_that_reads_no_input(way: Way) -> None:
    script = "trap 'echo caught; exit 3' INT; echo up; while :; do sleep 0.1; done"
    # podman can lose the last output of a command that leaves input unread.
    with open("/dev/zero" if way.words[1].endswith("process") else "/dev/null") as endless, way.start(script, stdin=endless) as megam:
        assert megam.stdout.readline() == b"up\n"
        megam.send_signal(signal.SIGINT)
        assert (megam.stdout.read(), megam.wait(90)) == (b"caught\n", 3)


@ways("exec-container-gateway")
def test_a_dropped_connection_leaves_no_process(world: World, way: Way) -> None:
    with Sleepers().running(way) as megam:
        megam.kill()
    wait_until(lambda: not world.one_off_containers(), "the container to go")


@ways()
def test_a_killed_gulpd_leaves_no_process(world: World, way: Way) -> None:
    with Sleepers().running(way) as megam:
        world.site.agents[0].kill()
        assert megam.wait(90) == 1 and b"the agent of n1 cannot be reached" in megam.stderr.read()
    wait_until(lambda: not world.one_off_containers(), "the container to go")
    world.site.agents[0].start()
    wait_until(lambda: way("true")[0] == 0, "the agent to be back")


@long
@pytest.mark.parametrize("way", ["exec-process-direct", "run-container-direct"], indirect=True)
def test_the_agent_tidies_up_after_a_killed_guard(world: World, way: Way) -> None:
    sleepers = Sleepers()
    # Without their guard, processes are known only by their environment.
    sleepers.script = sleepers.script.replace("env -i ", "")
    with sleepers.running(way) as megam:
        guard = subprocess.check_output(["pgrep", "-P", str(world.site.agents[0].process.pid), "-f", "--", "--command$"])
        os.kill(int(guard), signal.SIGKILL)
        assert megam.wait(90) == 1 and b"gulp-guard was killed" in megam.stderr.read()
    wait_until(lambda: not world.one_off_containers(), "the container to go")


@long
@pytest.mark.parametrize("kind", ["process", "container"])
def test_a_healthy_instance_is_chosen_and_run_works_in_a_stopped_assembly(world: World, kind: str) -> None:
    command = ["sh", "-c", '[ "$MEGAM_INDEX" != 0 ] || exit 0; exec sleep 1000']
    main = {"name": "main", "command": command, "count": 3, "restart": "on-failure", "ready-after": "10ms", "stop-grace": "1s"}
    name = world.site.launch(f"three-{kind}", main | ({"image": world.image} if kind == "container" else {}), wait=False)

    def states() -> list[str | None]:
        return [(world.site.report(name, f"{name}.main.{index}") or {}).get("state") for index in range(3)]

    wait_until(lambda: states() == ["completed", "running", "running"], "one instance to end")
    assert [world.direct(f"exec {each} -- sh -c 'echo $MEGAM_INDEX'").out for each in (name, f"{name}.main.2")] == ["1\n", "2\n"]
    world.direct(f"stop {name} --wait")
    assert world.direct(f"run {name} -- sh -c 'echo $MEGAM_ASSEMBLY'").out == f"{name}\n"
    world.direct(f"destroy {name} --wait")


@ways("run-process-direct")
def test_no_process_outlives_its_command(way: Way) -> None:
    sleepers = Sleepers()
    assert way(sleepers.script.replace("wait", "sleep 0.2"))[:2] == (0, b"up\n")
    assert sleepers.count() == 0


@long
@pytest.mark.parametrize("kind", ["process", "container"])
def test_run_outlives_the_instances_run_and_exec_does_not(world: World, kind: str) -> None:
    image = {"image": world.image} if kind == "container" else {}
    main = {"name": "main", "command": "sleep 1000", "restart": "never", "ready-after": "10ms", "volumes": ["data"]}
    name = world.site.launch(f"brief-{kind}", main | image)
    run, inside = Way(world.direct, ["run", name]), Way(world.direct, ["exec", name])
    with Sleepers().running(run) as one_off:
        with Sleepers().running(inside) as megam:
            assert inside('echo kept >"$MEGAM_VOLUME_DATA/note"')[0] == 0
            pid = world.site.report(name, f"{name}.main.0")["pid"]
            os.kill(pid, signal.SIGKILL)
            assert megam.wait(90) != 0
        wait_until(lambda: process_state(pid) is None and b"megam run starts" in inside("true")[2], "exec to be refused")
        assert run('cat "$MEGAM_VOLUME_DATA/note"')[:2] == (0, b"kept\n") and one_off.poll() is None
        world.direct(f"destroy {name} --volumes --wait")
        assert one_off.wait(90) == 137 and b"the instance is gone" in one_off.stderr.read()


@long
def test_run_tells_a_missing_program_of_a_container_from_a_failing_one(world: World) -> None:
    for program, code in {"no-such-program": 127, "/bin/no-such-program": 127, "false": 1, "/bin/false": 1}.items():
        world.direct(f"run {world.name}.container -- {program}", code)


@pytest.mark.parametrize("path", ["direct", pytest.param("gateway", marks=long)])
def test_mistakes_name_their_fix(world: World, path: str) -> None:
    megam, name = getattr(world, path), world.name
    assert f"{name}.process" in megam(f"exec {name} -- true", 2).err
    assert "did you mean process" in megam(f"exec {name}.proces -- true", 1).err
    assert "has no instance 5" in megam(f"exec {name}.process.5 -- true", 1).err
    assert "put -- before" in megam(f"exec {name}.process ls", 2).err
    assert "not found in" in megam(f"exec {name}.process -- no-such-program", 127).err
    assert megam(f"exec {name}.process -it", 5, typed="exit $((2 + 3))\n").err == ""
    assert megam(f"exec {name}.process -- echo --help -o json").out == "--help -o json\n"


@pytest.mark.long("features")
def test_only_operators_start_commands_and_only_their_starter_types_at_any_gateway(world: World) -> None:
    world.platform.admin.ok("POST", "/v2/organisations", json={"name": "other"})
    operator, owner, viewer, outsider = (world.person(*each) for each in (["operator"], ["owner"], ["viewer"], ["owner", "other"]))
    path = f"/v2/assemblies/{world.name}/commands"
    body = {"instance": "process", "command": ["sh", "-c", "cat", SECRET], "input": True}
    assert [each.post(path, json=body).status_code for each in (viewer, outsider)] == [403, 404]
    second = Client(world.platform.add_gateway().url, operator.token)
    with operator.post(path, json=body, stream=True) as answer:
        events = Events(answer)
        piece = {"id": events.next().data["id"], "sequence": 1, "data": base64.b64encode(b"once").decode()}
        assert [each.post(f"{path}/input", json=piece).status_code for each in (viewer, outsider, owner)] == [403, 404, 404]
        for client in second, operator:
            assert client.ok("POST", f"{path}/input", json=piece) == {"taken": True}
        second.ok("POST", f"{path}/input", json={"id": piece["id"], "end": True})
        assert [(each.name, each.data.get("data")) for each in events if each.name != "heartbeat"] == [
            ("stdout", piece["data"]), ("exit", None),
        ]  # fmt: skip
    audit = {each["by"]: each for each in viewer.items("/v2/audit", action="command")}
    assert audit["operator@default.example"]["detail"] == f"exec {world.name}.process.0: sh -c cat (secret)"
    assert audit["viewer@default.example"]["status"] == 403


@long
def test_a_command_ends_when_its_starter_loses_the_role(world: World) -> None:
    world.platform.admin.ok("POST", "/v2/people", json={"email": "brief@example.org", "organisation": "default", "role": "operator"})
    laptop = Laptop(world.direct.home, MEGAM_GATEWAY=world.platform.url, MEGAM_KEY=world.platform.client("brief@example.org").token)
    with Sleepers().running(Way(laptop, ["exec", f"{world.name}.process"])) as megam:
        world.platform.admin.ok("PUT", "/v2/organisations/default/members/brief@example.org", json={"role": "viewer"})
        assert megam.wait(90) == 1 and b"roles have changed" in megam.stderr.read()


@pytest.mark.open_cluster("test_secure_ports.py has the callers of a secure cluster")
def test_the_agents_port_alone_runs_nothing_in_an_open_cluster(world: World) -> None:
    instance, keys = f"{world.name}.process.0", world.site.keys()
    token = world.site.report(world.name, instance)["token"]
    order = json.dumps({"id": "a@n1", "instance": instance, "token": token, "by": "me", "request": {"command": ["true"]}}).encode()
    with grpc.insecure_channel(keys["/megam/nodes/n1"].value["agentAddress"]) as channel:

        def start(order: bytes) -> Any:
            try:
                return json.loads(list(channel.unary_stream("/megam.Commands/Start")(order, timeout=90))[-1])["code"]
            except grpc.RpcError as error:
                return error.code()

        def write_ticket(order: bytes) -> None:
            key = f"/megam/tickets/{hashlib.sha256(order).hexdigest()}".encode()
            world.site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=key), timeout=60)

        refused = grpc.StatusCode.FAILED_PRECONDITION
        assert start(order) == refused
        write_ticket(order)
        assert [start(order.replace(b"true", b"date")), start(order), start(order)] == [refused, 0, refused]
        # An order for an earlier launch of the name does not reach this one.
        earlier = order.replace(f": {token},".encode(), b": 1,")
        write_ticket(earlier)
        assert start(earlier) == grpc.StatusCode.ABORTED


def test_input_that_is_under_way_at_a_commands_end_is_no_fault(world: World) -> None:
    """megam would give the connection up, and with it the last output."""
    path = f"/v2/assemblies/{world.name}/commands"
    admin, piece = world.platform.admin, base64.b64encode(bytes(200_000)).decode()
    # The command reads nothing, so a piece soon waits at the agent.
    with admin.post(path, json={"instance": "process", "command": ["sleep", "2"], "input": True}, stream=True) as answer:
        events = Events(answer)
        command = events.next().data["id"]
        with ThreadPoolExecutor(4) as pool:
            codes = set(pool.map(lambda _: admin.post(f"{path}/input", json={"id": command, "data": piece}).status_code, range(12)))
        assert [each.name for each in events if each.name != "heartbeat"] == ["exit"]
    assert codes <= {200, 404} and 404 in codes


@pytest.mark.long("features")
@pytest.mark.parametrize(("kind", "path"), [("process", "direct"), ("bridge", "gateway")])
def test_a_local_port_leads_to_a_port_of_the_run_and_to_no_other_program(world: World, kind: str, path: str) -> None:
    megam, name = getattr(world, path), world.site.name(f"echo-{kind}")
    # The container declares no port.
    bridge = {"image": world.image, "network": "bridge", "command": ["nc", "-ll", "-p", "7", "-e", "cat"]}
    server = "import os, socketserver as s\nclass E(s.BaseRequestHandler):\n def handle(o):\n  while d := o.request.recv(9999): o.request.sendall(d)\n"
    process = {"command": ["/usr/bin/python3", "-c", server + "s.ThreadingTCPServer(('127.0.0.1', int(os.environ['PORT'])), E).serve_forever()"], "ports": ["echo"]}
    port, component = ("7", bridge) if kind == "bridge" else ("echo", process)
    megam.write({f"{name}.json": json.dumps({"name": name, "components": {"echo": component | {"stop-signal": "SIGKILL"}}})})
    megam(f"launch {name}.json --wait")
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        taken = stranger.getsockname()[1]
        assert "listens on port" in megam(f"forward {name} 0:{taken}", 1).err
        wait_until(lambda: "any free port" in megam(f"forward {name} {taken}:{port}", 1).err, "the server to listen")
    assert "has no port" in megam(f"forward {name} nameless", 1).err
    megam(f"forward {name} 70000", 2)

    with subprocess.Popen([*megam.argv, "forward", name, f"0:{port}"], env=megam.environment, stdout=subprocess.PIPE, text=True) as forward:
        try:
            address = ("127.0.0.1", int(forward.stdout.readline().split()[0].removeprefix("127.0.0.1:")))
            with socket.create_connection(address, 120) as idle, socket.create_connection(address, 120) as busy:
                sent = random.Random(1).randbytes(1_500_000)
                sender = threading.Thread(target=lambda: (busy.sendall(sent), busy.shutdown(socket.SHUT_WR)))
                sender.start()
                assert hashlib.sha256(busy.makefile("rb").read()).digest() == hashlib.sha256(sent).digest()
                sender.join()
                idle.sendall(b"a")
                assert idle.recv(1) == b"a"
                megam(f"destroy {name} --wait")
                assert idle.recv(1) == b""
            assert forward.poll() is None
        finally:
            forward.kill()
    if path == "gateway":
        assert f"forward {name}.echo.0: 7" in megam("audit").out
