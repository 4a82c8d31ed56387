"""Founding a secure cluster: damaged URLs, a discovery service that lies, and founders that are killed."""

import contextlib
import json
import random
import time
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass, field

import pytest
from discovery_harness import Request, registered, run, web_server
from harness import Processes, Server, built
from secure_cluster import Machine, SecureCluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no authority")

WAITING = "waiting for the other founders"


@pytest.fixture(scope="module")
def tokens(server: Server, module_processes: Processes) -> SecureCluster:
    """Only its discovery service runs."""
    return SecureCluster(server, module_processes)


def secret_of(url: str) -> str:
    return url.split("#")[1].split(".")[1]


def test_a_damaged_url_starts_nothing_and_no_error_repeats_its_secret(tokens: SecureCluster, processes: Processes) -> None:
    url = tokens.new_url(3)
    base, secret = url.split("#")[0], secret_of(url)
    machine = Machine.make(tokens.server, processes, "m", None)
    mistakes = [
        ([f"--discovery={base}"], "lacks its secret"),
        ([f"--discovery={base}#"], "lacks its secret"),
        ([f"--discovery={url.replace('#', '%23')}"], "lacks its secret"),
        ([f"--discovery={url[:-7]}"], "cut short"),
        ([f"--discovery={url.replace('size3', 'size1')}"], "does not belong"),
        ([f"--discovery={url.replace(secret, secret[::-1])}"], "does not belong"),
        ([f"--join={url}", "--auto-tls"], "remove --auto-tls"),
        ([f"--join={url}", "--name=a/b"], "--name"),
        ([url], "not a valid flag"),
    ]
    for flags, error in mistakes:
        said = run(*machine.argv(), *flags, expect=1)
        assert error in said and secret[:32] not in said and not machine.data.exists()
    assert registered(base) == []


@dataclass
class Liar:
    """A discovery service that shows the registrations of `shown`, in that order, and says that the size is 1."""

    entries: dict[str, tuple[str, str]] = field(default_factory=dict)
    shown: list[str] | None = None
    heard: str = ""

    def answer(self, request: Request, body: bytes) -> tuple[int, str]:
        form = urllib.parse.unquote(body.decode())
        self.heard += f"{request.requestline}{request.headers}{form}"
        path, _, query = request.path.partition("?")
        key = "/".join(path.split("/")[2:])
        if request.command == "PUT":
            if not key.startswith("_"):
                value = form.removeprefix("value=")
                self.entries[value.split("~")[0]] = (key, value)
            return 201, "{}"
        if "wait=true" in query:
            return 200, ""
        if key:
            return (200, json.dumps({"node": {"value": "1"}})) if key == "_config/size" else (404, "{}")
        listed = [self.entries[name] for name in self.shown or list(self.entries) if name in self.entries]
        nodes = [{"key": key, "value": value, "createdIndex": index + 1} for index, (key, value) in enumerate(listed)]
        return 200, json.dumps({"node": {"dir": True, "nodes": nodes}})


@contextlib.contextmanager
def lying_service(tokens: SecureCluster) -> Iterator[tuple[Liar, str]]:
    liar = Liar()
    with web_server(liar.answer) as port:
        yield liar, tokens.new_url(3).replace(tokens.service.endpoint, f"127.0.0.1:{port}")


def test_a_lying_service_gains_no_seat_no_secret_and_no_second_cluster(tokens: SecureCluster, processes: Processes) -> None:
    with lying_service(tokens) as (liar, url):
        a, b, c, d, e = machines = [Machine.make(tokens.server, processes, name, url) for name in "abcde"]
        # Each machine sees only itself, so all five register. None believes the service's size.
        for machine in machines:
            liar.shown = [machine.name]
            machine.start().wait_log(WAITING).kill()

        # The service adds a machine of its own, moves one founder to its own address, and gives another its own key.
        key, value = liar.entries["b"]
        liar.entries["own"] = ("1", f"own=https://127.0.0.1:{tokens.service.peer_port}")
        liar.entries["moved"] = (key, value.replace(f":{b.peer_port}", f":{tokens.service.peer_port}"))
        key, value = liar.entries["c"]
        liar.entries["rekeyed"] = (key, value.replace(value.split("~")[2], "0" * 32))
        liar.shown = ["own", "a", "moved", "rekeyed"]
        a.start().wait_log('"count":"3"')
        assert not (a.data / "trust/machine.json").exists()

        liar.shown = ["a", "b", "c"]
        a.wait_log("has made the cluster's authority")
        # With this list, c founds a cluster too. It has another authority, and never a quorum.
        liar.shown = ["c", "a", "b"]
        c.start().wait_log("has made the cluster's authority").kill()
        assert a.own.authorities.read_text() != c.own.authorities.read_text()

        # If b, d and e believed this list, d and e would be a second quorum with a's authority.
        liar.shown = ["a", "d", "e"]
        for machine in (b, d, e):
            machine.start()
        for machine in (a, b, d, e):
            machine.wait_ready()
        members = run(built("gulpctl"), f"--endpoints={a.client_url}", *a.admin.flags, "--command-timeout=60s", "member", "list")
        assert sorted(line.split(", ")[2] for line in members.splitlines()) == ["a", "b", "c"]
        assert len({json.loads(machine.log.split(',"cluster":')[-1].split(",")[0]) for machine in (a, b, d, e)}) == 1
        assert not (d.data / "member").exists() and not (e.data / "member").exists()

        logs = "".join(machine.log_path.read_text() for machine in machines)
        assert "~" in liar.heard and secret_of(url) not in liar.heard + logs


@pytest.mark.long("security")
@pytest.mark.parametrize("seed", range(4))
def test_founders_that_are_killed_at_any_step_found_one_cluster(server: Server, processes: Processes, seed: int) -> None:
    chance = random.Random(seed)
    cluster = SecureCluster(server, processes, voters=3)
    for _ in range(25):
        for machine in cluster.voters:
            if not machine.is_running:
                machine.start()
        time.sleep(chance.uniform(0, 0.5))
        chance.choice(cluster.voters).kill()
    cluster.start()
    assert len({machine.own.authorities.read_text() for machine in cluster.voters}) == 1
    wait_until(lambda: cluster.control("member", "list").count(", started, ") == 3, "three members")
    assert not any("founding" in machine.membership for machine in cluster.voters)
    cluster.add_worker("worker")
