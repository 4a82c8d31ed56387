"""Tests `make run` after its build: it starts three members with agents, two engines, analytics, a gateway and the samples; Ctrl-C stops
all of it cleanly, and a second run finds the data again and starts the samples."""

import http.client
import json
import os
import re
import signal
import socket
import subprocess
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import ROOT, Server, clean_environment, free_ports, two_ports_in_a_row
from platform_harness import Client, program
from waiting import wait_until

pytestmark = pytest.mark.long("features")

LINK = re.compile(r"(http://127\.0\.0\.1:\d+)/#/login\?token=(\S+)")


class Run:
    """cluster/run.sh in a process group of its own, as a terminal has it."""

    def __init__(self, server, directory, clients, peers, sample, site, output="output", **variables):
        gateway, analytics, self.door, tls = free_ports(4)
        self.output, self.usage = directory / output, directory / "run/usage.txt"
        beside = os.path.dirname(server.binary)
        with open(self.output, "wb") as output:
            self.process = subprocess.Popen(
                # A shell that was itself started in the background ignores SIGINT, and so would all it starts. (Not by
                # preexec_fn: Python then forks, and gRPC's handlers of forks sometimes abort the child.)
                ["env", "--default-signal=INT,HUP", "bash", ROOT / "cluster/run.sh"],
                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True,
                env=clean_environment(
                    GULPD=server.binary, MEGAMD=os.environ.get("MEGAMD", f"{beside}/megamd"),
                    MEGAM=os.environ.get("MEGAM", f"{beside}/megam"), GULP_RUN_DIR=str(directory / "run"),
                    GULP_CLIENT_PORTS=" ".join(map(str, clients)), GULP_PEER_PORTS=" ".join(map(str, peers)),
                    GULP_SAMPLE_PORT=str(sample), GULP_SITE_PORT=str(site),
                    GULP_GATEWAY=str(program("megam-gateway")), GULP_ANALYTICS=str(program("megam-analytics")),
                    GULP_GATEWAY_PORT=str(gateway), GULP_ANALYTICS_PORT=str(analytics),
                    GULP_DOOR_PORT=str(self.door), GULP_DOOR_TLS_PORT=str(tls),
                    # An engine would change this machine's network. test_make_run.py has one, in a network of its own.
                    GULP_CONTAINERS="0",
                ) | variables,
            )  # fmt: skip

    @property
    def text(self):
        return self.output.read_text()

    def wait_for(self, *texts):
        def there():
            assert self.process.poll() is None, f"it ended with {self.process.returncode}"
            return all(text in self.text for text in texts)

        try:
            wait_until(there, f"all of {texts} to be shown")
        except AssertionError as failure:
            failure.add_note(self.text)
            raise

    def interrupt(self):
        """Ctrl-C: to the whole group. Returns the exit status."""
        os.killpg(self.process.pid, signal.SIGINT)
        return self.process.wait(45)

    def end(self):
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(45)


def assert_calm(text: str) -> None:
    """A healthy run fits on a screen, and shows no trouble."""
    assert len(text.splitlines()) < 30 and not re.search(r'warn|error|cannot|fail|refus|unverified|\{"', LINK.sub("", text)), text


def page(port, host=None):
    """Returns the page of an instance of the sample; None while it does not answer."""
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{port}/", headers={"Host": host} if host else {}), timeout=5) as answer:
            return answer.read().decode()
    except (urllib.error.URLError, OSError):
        return None


@pytest.mark.gulpd_only("etcd has no agent")
def test_the_samples_run_until_ctrl_c_and_again_with_the_next_run(server, tmp_path):
    ports = free_ports(6)
    clients, peers = ports[:3], ports[3:]
    (site,) = free_ports(1)
    sample = two_ports_in_a_row()
    with grpc.insecure_channel(f"127.0.0.1:{clients[1]}") as channel:
        kv = rpc_pb2_grpc.KVStub(channel)
        for first in (True, False):
            run = Run(server, tmp_path, clients, peers, sample, site)
            try:
                run.wait_for("run: three members serve", *(f"http://127.0.0.1:{port}" for port in clients))
                assert all(f"http://127.0.0.1:{port}" in run.usage.read_text() for port in ports)
                run.wait_for("run: hello serves")
                pages = [page(sample), page(sample + 1)]
                assert [text.split(",")[0].split(" on ")[0] for text in pages] == [
                    "Hello from hello.web.0", "Hello from hello.web.1"
                ]  # fmt: skip
                assert len({text.split(" on ")[1].split(",")[0] for text in pages}) == 2, f"on one node: {pages}"
                run.wait_for("run: shop serves", "run: site serves")
                shop = int(re.search(r"run: shop serves http://127.0.0.1:(\d+)", run.text)[1])
                assert "Hello" in page(site)
                if first:
                    urllib.request.urlopen(f"http://127.0.0.1:{shop}/", b"tea", timeout=20).close()
                    kv.Put(rpc_pb2.PutRequest(key=b"greeting", value=b"hello"), timeout=10, wait_for_ready=True)
                    refused = Run(server, tmp_path, clients, peers, sample, site, output="refused")
                    assert refused.process.wait(30) == 1
                    assert "is taken" in refused.text
                else:
                    answer = kv.Range(rpc_pb2.RangeRequest(key=b"greeting"), timeout=10, wait_for_ready=True)
                    assert [pair.value for pair in answer.kvs] == [b"hello"]
                wait_until(lambda shop=shop: ": 1 orders" in (page(shop) or ""), "the order of the first run")
                run.wait_for(f"http://shop.localhost:{run.door}/")
                wait_until(lambda door=run.door: ": 1 orders" in (page(door, "shop.localhost") or ""), "the shop at the door")
                run.wait_for("/v2/health says that the gateway works", "#/login?token=")
                url, token = LINK.search(run.text).groups()
                admin = Client(url, Client(url).ok("POST", "/v2/session", json={"token": token})["token"])
                assert [entry["name"] for entry in admin.items("/v2/catalogue")] == ["hello", "shop", "site"]
                assert LINK.fullmatch(run.text.split()[-1]), run.text
                assert run.interrupt() == 0
                assert run.text.count("run: the cluster is open, so every user") == 1
                assert_calm(run.text)
                logs = list((tmp_path / "run").glob("*.log"))
                assert len(logs) == 7 and all(json.loads(line)["msg"] for log in logs for line in log.read_text().splitlines())
                assert "stopped, data kept in" in run.text
                assert "killing it" not in run.text
                assert [page(sample), page(sample + 1), page(shop), page(site)] == [None] * 4, "a sample outlived the run"
                with socket.socket() as probe:
                    assert probe.connect_ex(("127.0.0.1", run.door)), "the door outlived the run"
            finally:
                run.end()


@pytest.mark.gulpd_only("etcd has no agent")
def test_trouble_shows_in_words(server: Server, tmp_path: Path) -> None:
    ports, sample = free_ports(7), two_ports_in_a_row()
    arguments = (server, tmp_path, ports[:3], ports[3:6], sample, ports[6])
    with socket.create_server(("127.0.0.1", 0)) as holder:
        taken = holder.getsockname()[1]
        refused = Run(*arguments, GULP_GATEWAY_PORT=str(taken))
        assert refused.process.wait(30) == 1
        assert re.search(f"port {taken} is taken.*GULP_GATEWAY_PORT", refused.text)
    run = Run(*arguments, GULP_SAMPLE="-", GULP_ANALYTICS="-")
    try:
        run.wait_for("#/login?token=")
        os.kill(int(re.search(r"m3  clients .* pid (\d+)", run.usage.read_text())[1]), signal.SIGKILL)
        run.wait_for("run: m3 has ended", "[m1] warning: cannot reach m3")
        assert run.interrupt() == 0
    finally:
        run.end()


def status(port: int, request: str, body: str = "", **headers: str) -> int:
    """Returns the status of the answer to "METHOD PATH". An underscore in a header's name stands for a hyphen."""
    method, path = request.split()
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        connection.request(method, path, body or None, {name.replace("_", "-"): value for name, value in headers.items()})
        return connection.getresponse().status


def assert_store_refuses_pages(port: int) -> None:
    """None of these requests needs a preflight."""
    origin, put = "https://page.test", '{"key": "YQ==", "value": "Yg=="}'
    assert status(port, "POST /v3/kv/put", put, Origin=origin, Content_Type="text/plain;charset=UTF-8") == 403
    assert status(port, "POST /v2/keys/a?value=b", Origin=origin) == 403
    websocket = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec_WebSocket_Version": "13", "Sec_WebSocket_Key": "A" * 22 + "=="}
    assert status(port, "GET /v3/watch", Origin=origin, **websocket) == 403
    assert status(port, "GET /version", Host=f"page.test:{port}") == 421
    assert status(port, "GET /version", Host=f"localhost:{port}") == 200


@pytest.mark.gulpd_only("etcd has no agent")
def test_an_open_run_refuses_web_pages_and_a_hangup_ends_even_a_stubborn_component(server: Server, tmp_path: Path) -> None:
    ports = free_ports(8)
    run = Run(server, tmp_path, ports[:3], ports[3:6], ports[6], ports[7], GULP_SAMPLE="-")

    def megam(*arguments: str, text: str = "") -> str:
        argv = [program("megam"), "--endpoints", f"127.0.0.1:{ports[0]}", *arguments]
        return subprocess.check_output(argv, input=text, text=True, timeout=300, env=clean_environment())

    try:
        run.wait_for("#/login?token=")
        for port in ports[:3]:
            assert_store_refuses_pages(port)
        agents = set(re.findall(r"127\.0\.0\.1:(\d+)", megam("nodes", "--json")))
        services = re.findall(r"(?:gateway|analytics)  http://127\.0\.0\.1:(\d+)", run.usage.read_text())
        assert (len(agents), len(services)) == (3, 2)
        for group, request, refusal in (agents, "GET /events", 421), (services, "GET /metrics", 403):
            for port in map(int, group):
                assert [status(port, request, Host=f"{host}:{port}") for host in ("127.0.0.1", "LocalHost", "page.test")] == [200, 200, refusal]

        command = ["sh", "-c", f"trap '' TERM; exec python3 -m http.server --bind 127.0.0.1 {ports[6]}"]
        megam("launch", "-", "--name", "stubborn", text=json.dumps({"components": {"web": {"command": command, "stop-grace": "10m"}}}))
        wait_until(lambda: page(ports[6]), "the component to serve")
        os.killpg(run.process.pid, signal.SIGHUP)
        assert run.process.wait(300) == 0 and page(ports[6]) is None, run.text
    finally:
        run.end()


@pytest.mark.long("launches")
@pytest.mark.gulpd_only("etcd has no agent")
def test_the_next_run_starts_the_assemblies_that_the_user_had_not_stopped(server: Server, tmp_path: Path) -> None:
    ports = free_ports(8)

    def megam(*arguments: str, text: str = "") -> str:
        argv = [program("megam"), "--endpoints", f"127.0.0.1:{ports[0]}", *arguments]
        return subprocess.check_output(argv, input=text, text=True, timeout=90, env=clean_environment())

    for first in (True, False):
        run = Run(server, tmp_path, ports[:3], ports[3:6], ports[6], ports[7], GULP_SAMPLE="-", GULP_ANALYTICS="-")
        try:
            run.wait_for("#/login?token=")
            if first:
                for name in ("mine", "resting"):
                    megam("launch", "-", "--name", name, text="components: {web: {command: sleep 600, ready-after: 0}}")
                megam("stop", "resting", "--wait")
            else:
                wait_until(lambda: re.search(r"^mine +running", megam("list"), re.M), "mine to run again")
                assert re.search(r"^resting +stopped", megam("list"), re.M) and "starting mine" in run.text
            assert run.interrupt() == 0
        finally:
            run.end()


@pytest.mark.parametrize("pattern, shown", [("", "error: crashed  [2J"), ('PID":[[:space:]]', "a component runs (pid 7)")])
def test_each_whole_line_shows_once_and_a_filter_chooses_by_json(tmp_path: Path, pattern: str, shown: str) -> None:
    line = json.dumps({"level": "info", "ts": "2026-01-01T10:00:00.000Z", "msg": "a component runs", "pid": "7"})
    (tmp_path / "m1.log").write_text(f"{line}\ncrashed \x1b[2J\n{line[:20]}")
    argv = ["/usr/bin/python3", ROOT / "cluster/show_logs.py", "running", tmp_path, "m1"]
    text = "".join(subprocess.check_output(argv, text=True, env=clean_environment(GULP_LOG_FILTER=pattern)) for _ in range(2))
    assert re.fullmatch(rf"\d\d:\d\d:\d\d \[m1\] {re.escape(shown)}\n", text)


@pytest.mark.long("launches")
@pytest.mark.gulpd_only("etcd has no agent")
def test_a_secure_run_serves_the_samples_and_its_printed_commands_work(server: Server, tmp_path: Path) -> None:
    ports, sample = free_ports(9), two_ports_in_a_row()
    arguments = (server, tmp_path, ports[:3], ports[3:6], sample, ports[6])
    for _ in range(2):
        run = Run(*arguments, GULP_SECURE="1", GULP_DISCOVERY_PORTS=f"{ports[7]} {ports[8]}")
        try:
            run.wait_for("run: hello serves", "run: shop serves", "run: site serves", "says that the gateway works", "#/login?token=")
            wait_until(lambda door=run.door: "orders" in (page(door, "shop.localhost") or ""), "the shop at the door")
            assert ("the components are not isolated" in run.text) == (os.geteuid() != 0)
            assert_store_refuses_pages(ports[7])
            assert_calm(run.text)
            printed = run.usage.read_text().partition("for instance:")[2].partition("/health")[0] + "/health"
            script = "\n".join(line for line in printed.splitlines() if not line.endswith(" -f"))
            environment = clean_environment(ETCDCTL_COMMAND_TIMEOUT="60s", ETCDCTL_DIAL_TIMEOUT="30s")
            done = subprocess.run(["bash", "-ec", script], capture_output=True, text=True, timeout=120, env=environment)
            assert done.returncode == 0 and "greeting\nhello\n" in done.stdout, done.stdout + done.stderr
            assert run.interrupt() == 0
        finally:
            run.end()
    refused = Run(*arguments)
    assert refused.process.wait(30) == 1 and "add SECURE=1" in refused.text
