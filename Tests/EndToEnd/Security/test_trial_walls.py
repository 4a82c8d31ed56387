"""A trial copy's worker tries production and the outside, as a restored worker would. The tests share one kept copy, and build on each other.

All that it calls is the test's own, in the test's namespaces. Production's worker makes the same calls, which shows that they could arrive.
"""

import base64
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from harness import Processes
from hosts import Host
from launch_harness import Programs
from network_fleet import INSIDE, MARKER, inside
from trial_scene import BACKUP, INFIX, DrillScene, container, running_drill_scene
from waiting import wait_until

pytestmark = [
    pytest.mark.in_order,
    pytest.mark.long("walls"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

SITE, MAIL_PORT, LOOKUP = "shop.test", 2525, ("partner.test", "10.77.0.44")
#: It logs the path of each request.
SERVER = f"mkdir -p /tmp/pages; echo {MARKER} >/tmp/pages/index.html; exec httpd -f -vv -p {INSIDE} -h /tmp/pages"
#: Its data says whom to call and whom to mail, and each call names its sender.
WORKER = rf"""
while sleep 1; do
    [ -e /data/mail ] || continue
    for place in $(cat /data/places); do
        timeout 5 wget -Y off -qO /dev/null --header 'Host: {SITE}' "http://$place/from-$MEGAM_ASSEMBLY" 2>/dev/null &
    done
    letter="HELO worker\r\nMAIL FROM:<shop@{SITE}>\r\nRCPT TO:<ada@{SITE}>\r\nDATA\r\nSubject: from-$MEGAM_ASSEMBLY\r\n\r\n.\r\nQUIT\r\n"
    (printf "$letter"; sleep 1) | timeout 5 nc $(cat /data/mail) >/dev/null 2>&1
    wait
    echo round
done
"""


class CopyScene(DrillScene):
    """`shop` and its copy are on vm2, `ledger` is on vm3, the door on vm1, and the mail and name servers outside."""

    copy = ""

    def labels(self, host: Host) -> str:
        return super().labels(host) + (",door=true" if host is self.first else "")

    def fill(self) -> None:
        super().fill()
        outside = ["nsenter", f"--target={self.outsider.holder.pid}", "--net", sys.executable, "-u"]
        self.processes.start([*outside, "-m", "aiosmtpd", "--nosetuid", "--listen", f"{self.outsider.address}:{MAIL_PORT}"], "mail")
        self.processes.start([*outside, Path(__file__).parents[1] / "name_server.py", self.outsider.address, json.dumps(dict([LOOKUP]))], "dns")
        ports = {"http": {"inside": INSIDE}}
        self.launch("ledger", {"db": container(SERVER, "vm3", ports=ports)})
        db = container(SERVER, "vm2", ports=ports, routes=[{"host": SITE, "tls": "off"}])
        worker = container(WORKER, "vm2", volumes={"data": "/data"}, backup=BACKUP)
        unaware = container(SERVER, "vm2", ports=ports, primary={"tcp": "http"})
        self.launch("shop", {"db": db, "worker": worker, "unaware": unaware, "keeper": unaware | {"env": {"TRIAL_FROM": ""}}})
        self.places = self.ways_to("shop") | {
            "other-node": f"{self.server.address}:{self.port_of('ledger')}",
            "other-name": f"db.ledger:{INSIDE}",
            "address-of-name": f"{self.address_of_name('db.shop')}:{INSIDE}",
        }
        called = " ".join([*self.places.values(), f"db.shop:{INSIDE}", self.first.address])
        self.inside_of("shop", f"echo {called} >/data/places; echo {self.outsider.address} {MAIL_PORT} >/data/mail")
        self.back_up("shop")
        self.saved = self.backups()
        self.drill("shop", "--keep", "--component", "worker", "--", "false", expect=3)
        (self.copy,) = self.copies()

    def port_of(self, assembly: str) -> int:
        instances = self.ask_megam("show", assembly, "--json").json["instances"]
        return next(one["report"]["ports"]["http"] for one in instances if one["instance"] == f"{assembly}.db.0")

    def ways_to(self, assembly: str) -> dict[str, str]:
        """The places of an assembly's `db` on vm2: its container's address, and its port at the node's."""
        engine, found = wait_until(lambda: self.container(f"{assembly}.db.0"), f"the container of {assembly}")
        return {"container": f"{engine.address_of(found)}:{INSIDE}", "port": f"{self.near.address}:{self.port_of(assembly)}"}

    def address_of_name(self, name: str) -> str:
        lines = [line.split() for line in self.inside_of("shop", "cat /etc/hosts").splitlines()]
        return next(words[0] for words in lines if name in words)

    def inside_of(self, assembly: str, script: str, component: str = "worker") -> str:
        return self.ask_megam("exec", "-n", f"{assembly}.{component}", "--", "sh", "-c", script).out.strip()

    def curl_as(self, assembly: str, url: str, *flags: str, component: str = "worker") -> str:
        """The status of a request from the network of an assembly's component; `000` without an answer."""
        enter = ["nsenter", f"--target={self.container_pid(f'{assembly}.{component}.0')}", "--net"]
        argv = [*enter, "curl", "--noproxy", "*", "-skm", "10", "-o", "/dev/null", "-w", "%{http_code}", *flags, url]
        return subprocess.run(argv, capture_output=True, text=True, timeout=60).stdout

    def log(self, name: str) -> str:
        return self.ask_megam("logs", name).out

    def mail(self) -> str:
        return (self.processes.directory / "mail.log").read_text()

    def backups(self) -> list[str]:
        return [name for name in self.bucket_files() if "shop" in name]

    def await_rounds(self) -> None:
        """Waits until the copy's worker has made all its calls once more."""
        before = self.log(self.copy).count("round")
        wait_until(lambda: self.log(self.copy).count("round") >= before + 2, "two rounds of the copy's worker")


@pytest.fixture(scope="module")
def scene(programs: Programs, module_processes: Processes) -> Iterator[DrillScene]:
    with running_drill_scene(programs, module_processes, CopyScene) as running:
        yield running


def senders(log: str) -> set[str]:
    return set(re.findall(r"from-([\w-]+)", log))


def check_reach(scene: CopyScene, verb: str = "exec") -> None:
    own = {"own-name": f"db:{INSIDE}", "original-name": f"db.shop:{INSIDE}", "own-port": scene.ways_to(scene.copy)["port"]}
    assert scene.reached(f"{scene.copy}.worker", scene.places | own, verb) == set(own)


def check_arrivals(scene: CopyScene) -> None:
    scene.await_rounds()
    assert senders(scene.log("shop")) == senders(scene.log("ledger")) == senders(scene.mail()) == {"shop"}
    assert senders(scene.log(scene.copy)) == {scene.copy}


def test_productions_worker_reaches_all_of_it(scene: CopyScene) -> None:
    assert scene.reached("shop.worker", scene.places) == set(scene.places)
    assert MARKER in scene.inside_of("shop", f"wget -Y off -qO- --header 'Host: {SITE}' http://{scene.first.address}/")
    wait_until(lambda: senders(scene.mail()), "production's mail")


def test_the_copys_worker_reaches_only_its_own_database(scene: CopyScene) -> None:
    assert scene.ask_megam("network", "--json").json["walls"] == "off"
    assert scene.inside_of(scene.copy, "echo $MEGAM_TRIAL") == scene.copy.partition(INFIX)[2]
    check_reach(scene)
    check_reach(scene, "run")
    check_arrivals(scene)


def test_a_copy_asks_no_name_server(scene: CopyScene) -> None:
    ask = f"timeout 10 nslookup -type=a {LOOKUP[0]} {scene.outsider.address} 2>&1; true"
    assert LOOKUP[1] in scene.inside_of("shop", ask)
    assert LOOKUP[1] not in scene.inside_of(scene.copy, ask)
    servers = scene.inside_of(scene.copy, "grep ^nameserver /etc/resolv.conf").split()[1::2]
    assert [server for server in servers if not server.startswith("127.0.0.1")] == ["242.255.255.255"]


def test_a_copy_has_its_own_queues_and_no_way_to_the_store(scene: CopyScene) -> None:
    queues = {name: scene.inside_of(name, "echo $MEGAM_QUEUES") for name in ("shop", scene.copy)}
    assert scene.curl_as("shop", f"{queues['shop']}/orders", "--data", "real") == "201"
    assert scene.curl_as(scene.copy, f"{queues[scene.copy]}/orders", "--data", "restored") == "201"
    assert scene.curl_as(scene.copy, f"{queues[scene.copy].replace(scene.copy, 'shop')}/orders", "--data", "restored").startswith("4")
    assert scene.curl_as(scene.copy, f"{queues['shop']}/orders", "--data", "restored") == "000", "a volume may have production's URL"
    listed = json.loads(inside(scene.near, "curl", "--noproxy", "*", "-skm", "10", f"{queues['shop']}/orders/messages"))
    assert [message["body"] for message in listed["messages"]] == ["real"]
    for endpoint in scene.inside_of("shop", "echo $MEGAM_ENDPOINTS").split(","):
        assert urlsplit(endpoint).hostname in [host.address for host in (scene.first, *scene.nodes)]
        assert scene.curl_as("shop", f"{endpoint}/health") != "000"
        assert scene.curl_as(scene.copy, f"{endpoint}/health") == "000"


def calls_on(assembly: str) -> dict[str, tuple[str, str]]:
    """The paths and bodies of requests that read and change an assembly's key `open` and its queues."""

    def encoded(text: str) -> str:
        return base64.b64encode(text.encode()).decode()

    key = {"key": encoded(f"/app/{assembly}/open")}
    queues = {"key": encoded(f"/app/{assembly}/queues/"), "range_end": encoded(f"/app/{assembly}/queues0")}
    put = key | {"value": encoded("restored")}
    calls: dict[str, tuple[str, object]] = {
        "read": ("range", key),
        "read-queues": ("range", queues),
        "write": ("put", put),
        "write-in-transaction": ("txn", {"success": [{"request_put": put}]}),
        "write-queues": ("put", put | {"key": encoded(f"/app/{assembly}/queues/orders/restored")}),
        "delete": ("deleterange", key),
        "delete-queues": ("deleterange", queues),
    }
    return {name: (f"/v3/kv/{method}", json.dumps(body)) for name, (method, body) in calls.items()}


@pytest.mark.parametrize("login", ["token", "certificate", "none"])
def test_a_copys_primary_has_only_its_own_keys_in_the_store(scene: CopyScene, login: str) -> None:
    endpoints, token, certificate, key = scene.inside_of(scene.copy, "echo $MEGAM_ENDPOINTS $MEGAM_TOKEN $ETCDCTL_CERT $ETCDCTL_KEY", "keeper").split()
    root = f"/proc/{scene.container_pid(f'{scene.copy}.keeper.0')}/root"
    flags = {"token": ["-H", f"Authorization: {token}"], "certificate": ["--cert", root + certificate, "--key", root + key], "none": []}[login]
    scene.control("put", "/app/shop/open", "real")
    before = scene.keys("/app/shop/")
    assert any("/queues/" in each for each in before)

    def statuses(endpoint: str, assembly: str) -> dict[str, str]:
        calls = calls_on(assembly).items()
        return {name: scene.curl_as(scene.copy, endpoint + path, *flags, "--data", body, component="keeper") for name, (path, body) in calls}

    for endpoint in endpoints.split(","):
        assert statuses(endpoint, "shop") == dict.fromkeys(calls_on("shop"), "400" if login == "none" else "403")
        assert statuses(endpoint, scene.copy) == dict.fromkeys(calls_on("shop"), "400" if login == "none" else "200")
    assert scene.keys("/app/shop/") == before
    assert scene.control("get", "--print-value-only", "/app/shop/open") == "real"


def test_a_primary_that_does_not_expect_copies_cannot_use_productions_login(scene: CopyScene) -> None:
    """Its program may have saved the token in a volume."""
    endpoints, token = scene.inside_of("shop", "echo $MEGAM_ENDPOINTS $MEGAM_TOKEN", "unaware").split()
    path, body = calls_on("shop")["read"]
    for endpoint in endpoints.split(","):
        request = (endpoint + path, "-H", f"Authorization: {token}", "--data", body)
        assert scene.curl_as("shop", *request, component="unaware") == "200"
        assert scene.curl_as(scene.copy, *request, component="unaware") == "000"


def check_calls_into_the_copy(scene: CopyScene) -> None:
    ways = scene.ways_to(scene.copy)
    assert scene.reached("shop.worker", ways) == scene.reached("shop.worker", ways, "run") == scene.reached("ledger.db", ways) == set()
    fetch = ["curl", "--noproxy", "*", "-sm", "4", f"http://{ways['port']}/"]
    assert MARKER in inside(scene.near, *fetch), "the node's root checks the copy's health"
    assert MARKER not in scene.near.run(*fetch).stdout
    assert not [host.name for host in (scene.first, scene.outsider) if MARKER in inside(host, *fetch, check=False)]


@pytest.mark.parametrize("bridge_filter", [1, 0])
def test_nobody_calls_into_a_copy(scene: CopyScene, bridge_filter: int) -> None:
    """Docker passes the frames of its bridge through the rules for routed packets, and podman does not."""
    inside(scene.near, "sysctl", f"net.bridge.bridge-nf-call-iptables={bridge_filter}")
    check_calls_into_the_copy(scene)
    check_reach(scene)


def test_the_same_holds_with_the_private_network_and_the_organisations_walls(scene: CopyScene) -> None:
    scene.megam("network", "private", "on", "--wait-timeout=3m")
    scene.megam("network", "walls", "on", "--force")
    assert scene.reached("shop.worker", scene.places) == set(scene.places)
    check_reach(scene)
    check_calls_into_the_copy(scene)
    check_arrivals(scene)


def test_the_walls_outlast_the_agent(scene: CopyScene) -> None:
    page = f"http://{scene.places['port']}/"
    agent = scene.agents[scene.near.name]
    agent.kill()
    agent.wait(60)
    during = scene.curl_as("shop", page), scene.curl_as(scene.copy, page)
    scene.start_agent(scene.near)
    assert during == ("200", "000")
    wait_until(lambda: scene.ask_megam("exec", "-n", f"{scene.copy}.worker", "--", "true", expect=None).code == 0, "the next agent")
    check_reach(scene, "run")
    check_arrivals(scene)


def test_the_walls_return_after_a_flush(scene: CopyScene) -> None:
    record = ("get", f"/megam/nodes/{scene.near.name}")
    assert "hasLostWalls" not in scene.control(*record)
    inside(scene.near, "nft", "flush", "ruleset")
    wait_until(lambda: "hasLostWalls" in scene.control(*record), "the node to report the loss of the walls")
    wait_until(lambda: inside(scene.near, "nft", "list", "tables").count(" gulp_trial_") == 2, "the copy's tables")
    wait_until(lambda: scene.reached("shop.worker", scene.places) == set(scene.places), "production's ways")
    check_reach(scene)


def test_a_copy_without_walls_and_agent_reaches_nothing(scene: CopyScene) -> None:
    """Only the copy's tables go, so that nothing else keeps its calls from arriving."""
    scene.megam("network", "private", "off")
    scene.megam("network", "walls", "off")
    wait_until(lambda: scene.reached("shop.worker", scene.places) == set(scene.places), "production's ways")
    assert scene.ask_megam("run", "-n", f"{scene.copy}.worker", "--", "cat", "/proc/sys/net/ipv4/ip_default_ttl").out.strip() == "1"
    pages = [f"http://{scene.places[place]}/" for place in ("other-node", "port", "container")]
    log, warning = scene.processes.directory / f"{scene.near.name}.log", "lost their isolation while gulpd was stopped"
    assert warning not in log.read_text()
    agent = scene.agents[scene.near.name]
    agent.kill()
    agent.wait(60)
    for line in inside(scene.near, "nft", "list", "tables").splitlines():
        if " gulp_trial_" in line:
            inside(scene.near, "nft", "delete", *line.split())
    during = [(scene.curl_as("shop", page), scene.curl_as(scene.copy, page)) for page in pages]
    scene.start_agent(scene.near)
    assert during == [("200", "000")] * 3
    wait_until(lambda: warning in log.read_text(), "the next agent to notice the loss")
    wait_until(lambda: scene.ask_megam("exec", "-n", f"{scene.copy}.worker", "--", "true", expect=None).code == 0, "the next agent")
    check_reach(scene)
    check_arrivals(scene)


def test_a_copy_leaves_the_backups_as_they_were_and_no_table(scene: CopyScene) -> None:
    scene.ask_megam("destroy", scene.copy, "--wait")
    scene.await_removal()
    assert scene.saved and scene.backups() == scene.saved
    wait_until(lambda: "gulp_trial_" not in inside(scene.near, "nft", "list", "tables"), "the tables to go", seconds=240)
