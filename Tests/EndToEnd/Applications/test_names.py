"""Components reach each other by name, on hosts of the test's own whose gulpd is root. Its packet filter is that host's."""

import io
import json
import os
import signal
import subprocess
import sys
import tarfile
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from container_harness import busybox_layer
from harness import Processes, built
from hosts import Host
from launch_harness import Programs
from names_fleet import ASK, Fleet
from waiting import wait_until

pytestmark = [pytest.mark.needs_root("names need the packet filter"), pytest.mark.gulpd_only("it runs no other store")]

# Answers each line, by TCP and by UDP, with its own instance and node.
SERVER = """
import os, socket, socketserver, threading
me = f"{os.environ['MEGAM_INSTANCE']} {os.environ['MEGAM_NODE']}\\n".encode()
class Lines(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(me)
socketserver.TCPServer.allow_reuse_address = True
threading.Thread(target=socketserver.ThreadingTCPServer(("", int(os.environ["PORT"])), Lines).serve_forever).start()
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(("", int(os.environ["MEGAM_PORT_PING"])))
while True:
    datagrams.sendto(me, datagrams.recvfrom(99)[1])
"""
# Keeps one socket, and prints every answer.
CLIENT = """
import socket, sys, time
peer = socket.socket(type=getattr(socket, sys.argv[1]))
peer.connect(("db", int(sys.argv[2])))
peer.settimeout(1 if sys.argv[1] == "SOCK_DGRAM" else None)
while True:
    try:
        peer.send(b"?\\n")
        print(peer.recv(99).decode(), end="", flush=True)
    except OSError as error:
        print(error, flush=True)
    time.sleep(0.1)
"""


def on(node: str) -> dict[str, Any]:
    return {"requirements": {"labels": {node: "yes"}}}


DB = {
    "command": [sys.executable, "-c", SERVER],
    "ports": {"sql": {"inside": 5432}, "ping": {"inside": 53, "protocol": "udp"}},
    "health": {"tcp": "sql"},
    "update": {"linger": "200ms"},
}
IDLE = {"command": ["sleep", "1000"], "ready-after": "0s", "stop-signal": "SIGKILL"}


@pytest.fixture
def fleet(hosts: list[Host], programs: Programs, processes: Processes) -> Iterator[Fleet]:
    fleet = Fleet(hosts, programs, processes)
    yield fleet
    fleet.end()


@pytest.mark.long("features")
def test_two_assemblies_reach_their_own_database_at_the_same_port_of_one_node(fleet: Fleet) -> None:
    fleet.start()
    web = IDLE | on("vm2") | {"command": ["sh", "-c", "echo $URL $MODE; exec sleep 1000"], "binds": ["db"]}
    shared = {"MODE": "live", "URL": "pg://app:${password}@${db.host}:${db.port}/app"}
    components = {"db": DB | on("vm3") | {"aliases": ["Main_DB"]}, "web": web}
    fleet.launch("shop", components, "--input", "password=open-sesame", env=shared, inputs={"password": None})
    fleet.launch("blog", {"db": DB | on("vm3"), "web": IDLE | on("vm3")})

    wait_until(lambda: fleet.ask("shop.web.0", "db") == "shop.db.0 vm3", "the database on another node")
    wait_until(lambda: fleet.ask("blog.web.0", "db") == "blog.db.0 vm3", "the database on the same node")
    # The first assembly learns of the second while it runs.
    wait_until(lambda: "db.blog" in fleet.hosts_file("shop.web.0"), "the name of the other assembly")
    wait_until(lambda: fleet.ask("shop.web.0", "db.blog") == "blog.db.0 vm3", "the other assembly's database")
    wait_until(lambda: fleet.ask("shop.web.0", "main_db") == "shop.db.0 vm3", "its own database")
    assert "refused" in fleet.ask("shop.web.0", "db", 5433)

    wait_until(lambda: "pg://app:open-sesame@10.77.0.3:6" in fleet.megam("logs", "shop.web"), "the URL in the log")
    wait_until(lambda: "/app live" in fleet.megam("logs", "shop.web"), "the rest of the log")
    assert "@${db.host}:" in fleet.megam("show", "shop", "-o", "json")
    assert "gulpd needs root" in fleet.megam("plan", fleet.write("weak", {"web": IDLE | on("vm1")}), check=False)


@pytest.mark.long("applications")
@pytest.mark.parametrize("hosts", [4], indirect=True)
def test_names_follow_a_move_and_need_neither_the_store_nor_gulpd(fleet: Fleet, processes: Processes) -> None:
    fleet.start()
    fleet.launch("tools", {"job": {"kind": "job", "command": ["true"]} | on("vm2")})
    fleet.launch("shop", {"db": DB | on("far"), "web": IDLE | on("vm2")})
    wait_until(lambda: "shop.db.0" in fleet.ask("shop.web.0", "db"), "the database")
    old = fleet.ask("shop.web.0", "db").split()[1]
    new = "vm4" if old == "vm3" else "vm3"

    def follow(kind: str, port: int) -> Path:
        processes.start([*fleet.enter("shop.web.0"), sys.executable, "-c", CLIENT, kind, str(port)], kind)
        return processes.directory / f"{kind}.log"

    datagrams = follow("SOCK_DGRAM", 53)
    wait_until(lambda: old in datagrams.read_text(), "an answer by UDP")
    fleet.megam("drain", old, "--wait")
    wait_until(lambda: fleet.ask("shop.web.0", "db") == f"shop.db.0 {new}", "the name to follow")
    wait_until(lambda: new in datagrams.read_text(), "the same UDP socket to follow")

    stream = follow("SOCK_STREAM", 5432)
    wait_until(stream.read_text, "an open connection")
    fleet.store.kill()
    for agent in fleet.agents.values():
        agent.kill()
        agent.wait()
    assert fleet.ask("shop.web.0", "db") == f"shop.db.0 {new}"
    for host in fleet.nodes:
        fleet.start_agent(host)
    # The new agent restarts the run without the store.
    (pid,) = fleet.nodes[0].instances()["shop.web.0"][:1]
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: fleet.nodes[0].instances().get("shop.web.0", [pid]) != [pid] and "db" in fleet.hosts_file("shop.web.0"), "a run")
    assert fleet.ask("shop.web.0", "db") == f"shop.db.0 {new}"
    count = len(stream.read_text().splitlines())
    wait_until(lambda: len(stream.read_text().splitlines()) > count + 2, "more answers on the open connection")
    assert set(stream.read_text().splitlines()) == {f"shop.db.0 {new}"}

    def nft(*arguments: str) -> str:
        return subprocess.check_output(["nsenter", f"--target={fleet.nodes[0].holder.pid}", "--net", "nft", *arguments], text=True)

    nft("flush", "ruleset")
    wait_until(lambda: "gulp_names" in nft("list", "tables"), "the table after a reload of the firewall")
    fleet.start_store()
    wait_until(lambda: "shop" in fleet.megam("list", check=False), "the store")

    # A job that has ended keeps its names for `megam run`, also as the node's only instance.
    wait_until(lambda: fleet.megam("nodes", check=False).count(" up ") >= 3, "the nodes")
    fleet.megam("update", fleet.write("shop", {"db": DB | on("far")}), "--wait")
    state = fleet.nodes[0].directory / "data/agent/names"
    wait_until(lambda: "shop.web.0" not in state.read_text(), "the node to forget the removed instance")
    assert fleet.megam("run", "tools.job", "--", sys.executable, "-c", ASK, "db.shop", "5432").strip() == f"shop.db.0 {new}"

    for name in "tools", "shop":
        fleet.megam("destroy", name, "--wait")
    wait_until(lambda: all(" gulp_vxlan_" in table for table in nft("list", "tables").splitlines()), "all tables but the port's guard to go")
    keys = fleet.first.run(built("gulpctl"), "--endpoints", fleet.url, "get", "--prefix", "--keys-only", "/megam/names/")
    assert (keys.returncode, keys.stdout.split()) == (0, [f"/megam/names/_subnets/{host.name}" for host in fleet.nodes])


def start_engines(fleet: Fleet) -> None:
    """Gives each node an engine with the image localhost/web, which exposes 5432 and has files in its volume /srv/www."""
    fleet.start_engines()
    layer = io.BytesIO(busybox_layer())
    with tarfile.open(fileobj=layer, mode="a") as archive:
        for name, kind in ("srv", tarfile.DIRTYPE), ("srv/www", tarfile.DIRTYPE), ("srv/www/from-image", tarfile.REGTYPE):
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode, entry.uid = kind, 0o751, 4711
            archive.addfile(entry)
    query = urllib.parse.urlencode({"fromSrc": "-", "repo": "localhost/web", "changes": ["EXPOSE 5432", "VOLUME /srv/www"]}, doseq=True)
    for engine in fleet.engines.values():
        engine.call("POST", f"/images/create?{query}", layer.getvalue())


def container(script: str, node: str, **fields: Any) -> dict[str, Any]:
    common = {"image": "localhost/web", "pull": "never", "network": "bridge", "stop-signal": "SIGKILL"}
    return common | on(node) | {"command": ["/bin/sh", "-c", script], **fields}


@pytest.mark.long("applications")
def test_containers_that_declare_no_port_reach_each_other(fleet: Fleet) -> None:
    start_engines(fleet)
    fleet.start()
    serve = "echo $MEGAM_INSTANCE >/tmp/index.html; httpd -p 8000 -h /tmp; exec httpd -f -p 5432 -h /tmp"
    # The job needs its name in the first moment of its run.
    first = container("wget -qO- db:5432", "vm2", **{"kind": "job", "depends-on": ["db"]})
    del first["stop-signal"]
    near, far = container("sleep 1000", "vm3"), container("sleep 1000", "vm2")
    db = container(serve, "vm3", expose=[8000], health={"tcp": 5432})
    fleet.launch("shop", {"db": db, "near": near, "far": far, "host": far | {"network": "host"}, "first": first, "plain": IDLE | on("vm3")})
    fleet.launch("blog", {"db": container(serve, "vm3"), "plain": DB | on("vm3")})

    def gets(instance: str, address: str, expected: str) -> None:
        wait_until(lambda: fleet.shell(instance, f"timeout 10 wget -qO- {address}") == expected, f"{address} from {instance}")

    for caller in "near", "far", "host", "db":
        for address, expected in ("db:5432", "shop.db.0"), ("db.shop:8000", "shop.db.0"), ("db.blog:5432", "blog.db.0"):
            gets(f"shop.{caller}.0", address, expected)
    assert "refused" in fleet.shell("shop.far.0", "wget -qO- db.blog:8000")
    assert fleet.shell("shop.near.0", "echo | timeout 10 nc plain.blog 5432") == "blog.plain.0 vm3"
    assert "HTTP/1" in fleet.ask("shop.plain.0", "db")
    assert "localhost" in fleet.shell("shop.far.0", "cat /etc/hosts")

    # Exposed ports are closed to the host of `megam`, so it neither probes nor offers them.
    assert "5432" not in fleet.megam("why", "blog", check=False)
    assert "port 5432/tcp" not in fleet.megam("show", "blog")

    # A host without an instance of the organisation does not reach an exposed port.
    engine, found = fleet.container("blog.db.0")
    (port,) = (one["PublicPort"] for listed in engine.containers() if listed["Id"] == found for one in listed["Ports"])
    curl = ["curl", "--noproxy", "*", "-sm", "3", f"http://{fleet.nodes[1].address}:{port}/"]
    wait_until(lambda: fleet.nodes[0].run(*curl).stdout == "blog.db.0\n", "an answer for a node of the organisation")
    assert fleet.first.run(*curl).stdout == ""

    # Without the store, names lead to a container's next run.
    fleet.store.kill()
    engine, found = fleet.container("shop.db.0")
    engine.call("POST", f"/containers/{found}/kill")
    wait_until(lambda: (fleet.container("shop.db.0") or (None, found))[1] != found, "the database's next run")
    for caller in "near", "far":
        gets(f"shop.{caller}.0", "db:5432", "shop.db.0")


@pytest.mark.long("applications")
@pytest.mark.parametrize("hosts", [2], indirect=True)
def test_a_container_gets_shared_memory_udp_files_and_a_filled_volume(fleet: Fleet) -> None:
    start_engines(fleet)
    fleet.start()
    (fleet.first.directory / "conf").mkdir()
    (fleet.first.directory / "conf/app.conf").write_text("from the folder")
    fields = {
        "shm-size": "12MiB",
        "files": "conf",
        "env": {"PASSWORD": "open-sesame"},
        "mounts": {"/etc/app/app.conf": "app.conf", "/run/secrets/password": {"variable": "PASSWORD"}},
        "volumes": {"www": {"path": "/srv/www", "from-image": True}, "none": {"path": "/none", "from-image": True}},
        "ports": {"files": {"port": 6969, "inside": 69, "protocol": "udp"}},
    }
    script = 'echo "[$PASSWORD]" >/tmp/seen; exec sleep 1000'
    fleet.launch("app", {"web": container(script, "vm2", **fields)}, names=False)
    assert fleet.shell("app.web.0", "echo $(($(stat -fc '%b * %S' /dev/shm) >> 20))") == "12"
    seen = fleet.shell("app.web.0", "cat /etc/app/app.conf /tmp/seen /run/secrets/password; echo >/etc/app/app.conf")
    assert seen.startswith("from the folder[]\nopen-sesame") and "Read-only" in seen
    assert fleet.shell("app.web.0", "stat -c '%u %a' /srv/www /srv/www/*; ls /none") == "4711 751\n4711 751"

    engine, found = fleet.container("app.web.0")
    pid = json.loads(engine.call("GET", f"/containers/{found}/json"))["State"]["Pid"]
    listener = "import socket; s = socket.socket(type=2); s.bind(('', 69)); print(s.recv(99).decode(), flush=True)"
    fleet.processes.start(["nsenter", f"--target={pid}", "--net", sys.executable, "-c", listener], "datagram")
    send = f"import socket; socket.socket(type=2).sendto(b'hello', ('{fleet.nodes[0].address}', 6969))"
    log = fleet.processes.directory / "datagram.log"
    wait_until(lambda: fleet.first.run("/usr/bin/python3", "-c", send) and "hello" in log.read_text(), "a datagram")

    assert "6969" not in fleet.megam("why", "app", check=False)

    # A volume with content is not filled again.
    fleet.shell("app.web.0", "mv /srv/www/from-image /srv/www/own")
    fleet.megam("stop", "app", "--wait")
    fleet.megam("start", "app", "--wait")
    assert fleet.shell("app.web.0", "ls /srv/www") == "own" and len(engine.containers()) == 1
    assert not json.loads(engine.call("GET", "/volumes"))["Volumes"]


@pytest.mark.long("applications")
def test_in_a_secure_cluster_names_stay_within_their_organisation(fleet: Fleet) -> None:
    start_engines(fleet)
    fleet.start(is_secure=True)
    # A component's user may not read the test's own Python.
    db = DB | on("vm3") | {"command": ["/usr/bin/python3", "-c", SERVER]}
    web = IDLE | on("vm2") | {"command": ["sh", "-c", 'echo "$URL"; exec sleep 1000'], "binds": ["db"]}
    web |= {"secrets": {"PW": {"secret": "pw"}}, "health": {"command": ["getent", "hosts", "db"]}}
    del web["ready-after"]
    volumes = {"www": {"path": "/srv/www", "from-image": True}}
    files = container("echo mine >/srv/www/from-image; exec httpd -f -p 5432 -h /srv/www", "vm3", volumes=volumes)
    (fleet.first.directory / "pw").write_text("open-sesame")
    fleet.megam("secrets", "set", "shop", "pw", "--file", "pw")
    components = {"db": db, "web": web, "files": files, "box": container("sleep 1000", "vm2")}
    fleet.launch("shop", components, env={"URL": "pg://${secrets.PW}@${db.host}"})
    fleet.launch("bank", {"db": db, "web": IDLE | on("vm2")}, "--organisation", "other")

    for assembly, other in ("shop", "bank"), ("bank", "shop"):
        wait_until(lambda: fleet.ask(f"{assembly}.web.0", "db") == f"{assembly}.db.0 vm3", f"the database of {assembly}")
        assert f"db.{other}" not in fleet.hosts_file(f"{assembly}.web.0")
    wait_until(lambda: fleet.shell("shop.box.0", "timeout 10 wget -qO- files:5432/from-image") == "mine", "the container")
    wait_until(lambda: "pg://open-sesame@10.77.0.3" in fleet.megam("logs", "shop.web"), "the URL in the log")
