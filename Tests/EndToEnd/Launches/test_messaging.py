"""Queues and events over HTTP and by megam, on a member, a proxy and a node with only an agent."""

import json
import re
import socket
import ssl
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlsplit

import pytest
from discovery_harness import Seeker, ask
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Cluster, Processes, Server
from launch_harness import Agent, Engine, MachineAgent, Programs, Site, agent_flags, process_environment, running_site
from secure_cluster import Machine
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

# It finishes some jobs, and then holds one until it is killed.
WORKER = """
import json, os, signal, sys, urllib.request
url, left = sys.argv[1], int(sys.argv[2])
post = lambda path: urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + path, b"").read()
while True:
    try:
        if answer := post("/claim?wait=30&visibility=2s&tries=99"):
            job, left = json.loads(answer), left - 1
            os.write(1, f"{'done' if left else 'holds'} {job['body']} {job['attempt']}\\n".encode())
            post("/ack?receipt=" + job["receipt"]) if left else signal.pause()
    except urllib.error.HTTPError:
        pass
"""


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    def give_roles(site: Site) -> None:
        service = Cluster(server, module_processes, 1, flags=["--discovery-serve"]).start()
        token = ask(f"http://{service.endpoints}/new?size=1")[1].strip()
        flags = ["--discovery", token, *agent_flags(programs.guard, 60)]
        member, proxy = (Seeker.make(server, module_processes, name, *flags) for name in ("member", "proxy"))
        site.store.members = [member]
        site.agents = [MachineAgent(site, member), MachineAgent(site, proxy), Agent(site, "alone")]
        site.engines = [Engine(site, "e1")]

    def give_secure_roles(site: Site) -> None:
        member = site.store.members[0]
        member.flags += agent_flags(programs.guard, 60)
        proxy = Machine.make(server, module_processes, "proxy", None, *member.flags)
        site.agents = [MachineAgent(site, member), MachineAgent(site, proxy), Agent(site, "alone")]
        site.engines = [Engine(site, "e1")]
        site.agents[2].is_worker = True
        proxy.environment = member.environment
        patch.setenv("SSL_CERT_FILE", str(member.data / "credentials/ca.crt"))

    prepare = give_secure_roles if Site.is_secure else give_roles
    with pytest.MonkeyPatch.context() as patch, running_site(server, programs, module_processes, prepare, lease=60) as site:
        site.launch("app", site.shell("idle", "exec sleep 1000", count=3, ready_after="50ms"))
        yield site


def variables(site: Site, name: str, assembly: str = "app") -> dict[str, str]:
    return {run.node: process_environment(run.pid)[name] for run in site.wait_settled(site.name(assembly)).values()}


@pytest.fixture(scope="module")
def urls(site: Site) -> list[str]:
    found = variables(site, "MEGAM_QUEUES")
    return [found[agent.name] for agent in site.agents]


def call(method: str, url: str, body: bytes | None = None, expect: int = 200) -> Any:
    status, text = ask(url, method, body)
    assert status == expect, f"{method} {url}: {text}"
    return json.loads(text) if text else None


def test_waiting_writes_nothing_and_every_group_gets_the_message(site: Site, urls: list[str]) -> None:
    for group in "ab":
        call("PUT", f"{urls[0]}/news/group?group={group}", expect=204)
    before = site.revision()
    with ThreadPoolExecutor() as pool:
        polls = [pool.submit(call, "POST", f"{url}/news/claim?wait=2m&group={group}") for url, group in zip(urls, "ab", strict=False)]
        reader = pool.submit(call, "GET", f"{urls[2]}/news/messages?from=1&wait=2m")
        call("POST", f"{urls[2]}/news/claim?group=a&wait=500ms", expect=204)
        assert site.revision() == before
        for url, status in zip(urls, (201, 200, 200), strict=True):
            assert call("POST", f"{url}/news?id=one", b"\xff\0", status) == {"position": 1}
    assert reader.result() == {"messages": [{"position": 1, "bodyBase64": "/wA="}], "next": 2, "missed": 0}
    assert [poll.result()["position"] for poll in polls] == [1, 1]
    assert site.revision() == before + 3
    call("POST", f"{urls[0]}/news/ack?receipt={polls[0].result()['receipt']}", expect=204)
    assert call("DELETE", f"{urls[0]}/news/messages?before=9") == {"first": 1}
    call("DELETE", f"{urls[0]}/news/group?group=b", expect=204)
    assert call("DELETE", f"{urls[0]}/news/messages?before=9") == {"first": 2}
    assert call("GET", f"{urls[0]}/news/messages?from=1")["missed"] == 1


def test_a_worker_that_left_its_long_poll_claims_nothing(urls: list[str]) -> None:
    url = urlsplit(urls[0])
    worker = socket.create_connection((url.hostname, url.port))
    if url.scheme == "https":
        worker = ssl.create_default_context().wrap_socket(worker, server_hostname=url.hostname)
    with worker:
        worker.sendall(f"POST {url.path}/left/claim?wait=2m HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        wait_until(lambda: call("GET", f"{urls[0]}/left")["groups"], "the poll to begin")
    call("POST", f"{urls[0]}/left/claim?wait=200ms", expect=204)
    call("POST", f"{urls[0]}/left", b"job", 201)
    call("GET", f"{urls[0]}/left/messages?from=2&wait=200ms")
    assert call("POST", f"{urls[0]}/left/claim")["attempt"] == 1


def test_a_message_is_retried_given_up_and_tried_again(site: Site, urls: list[str]) -> None:
    queue, command = f"{urls[1]}/paint", ("queues", site.name("app"), "paint")
    call("POST", queue, b"fence", 201)
    late = call("POST", f"{queue}/claim?visibility=1ms")["receipt"]
    call("POST", f"{queue}/extend?receipt={late}&visibility=1h", expect=204)
    call("POST", f"{queue}/claim?wait=50ms", expect=204)
    call("POST", f"{queue}/extend?receipt={late}&visibility=1ms", expect=204)
    for attempt in (2, 3):
        job = call("POST", f"{queue}/claim?wait=2m&tries=3&pause=50ms")
        assert job["attempt"] == attempt
        call("POST", f"{queue}/ack?receipt={late}", expect=409)
        for _ in range(2):
            call("POST", f"{queue}/fail?receipt={job['receipt']}", b"no paint", 204)
    assert re.search(r'paint +1 +5B +default +0 +0 +1\n +1 "fence": given up at attempt 3: no paint', site.megam("queues").out)
    assert site.megam(*command, "--retry", "all").out == "retried 1 message\n"
    assert call("POST", f"{queue}/claim?tries=1&visibility=1ms")["attempt"] == 1
    call("POST", f"{queue}/claim?wait=100ms", expect=204)
    assert "did not answer" in call("GET", f"{queue}/given-up")["messages"][0]["reason"]
    site.megam(*command, "--discard", "1")
    call("POST", f"{queue}/retry?position=1", expect=404)
    assert call("GET", f"{queue}/given-up") == {"messages": []}
    site.megam(*command, "--delete")
    assert "no queue paint" in site.megam(*command, expect=1).err


def test_wrong_requests_are_explained_and_write_nothing(site: Site, urls: list[str]) -> None:
    before = site.revision()
    for path, status, words in [
        ("a%2Fb", 400, "cannot name a queue"),
        ("a%zz", 400, "percent"),
        ("a?id=", 400, "id must"),
        ("a/claim?wiat=1s", 400, "no parameter wiat; did you mean wait?"),
        ("a/claim?wait=nan", 400, "wait must"),
        ("a/claim?visibility=9999h", 400, "visibility must"),
        ("a/claim?tries=0", 400, "tries must"),
        ("a/ack", 400, "receipt must"),
        ("a/ack?receipt=b~default~1~x", 400, "not for the queue"),
        (f"a/retry?position={2**63 - 1}", 404, "no given-up"),
        ("a/messages", 405, "GET NAME/messages"),
        ("a/take", 404, "POST NAME/claim"),
    ]:
        assert words in call("POST", f"{urls[0]}/{path}", b"", status)["error"]
    call("POST", f"{urls[0]}/a", bytes(256 * 1024 + 1), 413)
    call("GET", f"{urls[0]}/a/messages?from={2**63 - 1}", expect=400)
    call("POST", urls[0].replace(site.name("app"), "other") + "/a", b"x", 403)
    assert site.revision() == before


def test_a_parameter_in_the_body_is_refused_unless_it_changes_nothing(urls: list[str]) -> None:
    queue = f"{urls[0]}/misplaced"
    call("POST", queue, b"group=mail", 201)
    multipart = b'--x\r\nContent-Disposition: form-data; name="group"\r\n\r\nmail\r\n--x--\r\n'
    for body in (b"group=mail&visibility=10m", b'{"group": "mail"}', b"gruop=mail", multipart):
        assert "?group=" in call("POST", f"{queue}/claim", body, 400)["error"]
    claim = call("POST", f"{queue}/claim?tries=3", b'{"group": "default", "tries": 3, "worker": 7}')
    assert claim["body"] == "group=mail"
    call("POST", f"{queue}/ack?receipt={claim['receipt']}", b"done", 204)


@pytest.mark.long("features")
def test_killed_workers_lose_nothing(site: Site, urls: list[str]) -> None:
    def start(left: int) -> list:
        return [site.processes.start([sys.executable, "-Sc", WORKER, f"{url}/jobs", left], "workers") for url in urls]

    def logged(word: str) -> list[tuple[str, str]]:
        return re.findall(rf"{word} (\d+) (\d+)", (site.processes.directory / "workers.log").read_text())

    doomed = start(5)
    with ThreadPoolExecutor(6) as pool:
        answers = pool.map(lambda number: call("POST", f"{urls[number % 3]}/jobs", b"%d" % number, 201), range(90))
    assert sorted(answer["position"] for answer in answers) == list(range(1, 91))
    wait_until(lambda: len(logged("holds")) == 3, "each worker to hold a job")
    doomed += start(-1)
    wait_until(lambda: len(logged("done")) > 20, "more workers to be busy")
    for worker in doomed:
        worker.kill()
    workers = start(-1)
    empty = [{"name": "default", "waiting": 0, "open": 0, "givenUp": 0}]
    wait_until(lambda: call("GET", f"{urls[0]}/jobs")["groups"] == empty, "all jobs to be done")
    for worker in workers:
        worker.kill()
    assert {int(body) for body, _ in logged("done")} == set(range(90))
    claims = logged("done") + logged("holds")
    assert len(claims) == len(set(claims)), "two workers had the same attempt"


def test_the_example_of_the_manual_runs(site: Site) -> None:
    file, name = site.processes.directory / "post.yaml", site.name("post")
    [example] = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/messaging.md").read_text(), re.DOTALL)
    file.write_text(example)
    site.megam("launch", file, "--name", name, "--wait")
    wait_until(lambda: "received Hello" in site.megam("logs", name).out, "the letter")
    site.megam("destroy", name, "--volumes", "--wait")


@pytest.mark.open_cluster("it reads all events without an identity")
def test_events_are_read_from_a_position_and_gaps_are_told(site: Site) -> None:
    everything = "http://" + site.keys("/megam/nodes/")["/megam/nodes/proxy"].value["agentAddress"] + "/events"
    start = call("GET", f"{everything}?from=now")["next"]
    follow = [site.programs.megam, "--endpoints", site.store.endpoints, "events", "--all", "-w", "--from", start, "-o", "json"]
    follower = site.processes.start(follow, "follower")
    with ThreadPoolExecutor() as pool:
        poll = pool.submit(call, "GET", f"{everything}?from={start}&wait=2m")
        name = site.launch("brief", site.shell("idle", "exec sleep 1000", ready_after="50ms"))
    site.megam("destroy", name, "--wait")
    page = call("GET", f"{everything}/{name}?from={start}")
    events = page["events"]
    assert "gap" not in page and events[-1]["state"] == "destroyed" and poll.result()["events"][0] == events[0]
    for index, event in enumerate(events, 1):
        assert event["position"].endswith(f".{name}.{index}")
        assert call("GET", f"{everything}?from={event['position']}")["events"] == events[index:]
    assert site.megam("events", name, "--from", start, "-o", "json").json["events"] == events
    log = site.processes.directory / "follower.log"
    wait_until(lambda: list(map(json.loads, log.read_text().splitlines())) == events, "the follower")
    follower.kill()

    own, store = variables(site, "MEGAM_EVENTS")["alone"], site.store.members[0].kv
    first, *rest = call("GET", own)["events"]
    store.Compact(rpc_pb2.CompactionRequest(revision=site.revision()))
    assert "compacted" in site.megam("events", "--all", "--from", start).err
    page = call("GET", f"{own}?from={first['position']}")
    assert page["events"] == rest and "gap" not in page
    prefix = f"/megam/assemblies/{first['assembly']}/events/".encode()
    store.DeleteRange(rpc_pb2.DeleteRangeRequest(key=prefix, range_end=prefix + b"0000000003"))
    for position, words in (("0", "trimmed"), (first["position"], "compacted"), ("99999999", "restored")):
        page = call("GET", f"{own}?from={position}")
        assert page["events"] == rest[1:] and words in page["gap"]
    call("GET", f"{own}?from=1.2", expect=400)


def test_urls_and_claims_outlive_gulpd_even_if_the_port_is_taken_for_a_while(site: Site, urls: list[str]) -> None:
    call("POST", f"{urls[0]}/lasting", b"job", 201)
    receipt = call("POST", f"{urls[0]}/lasting/claim")["receipt"]
    for agent in site.agents:
        agent.kill()
    with socket.create_server(("127.0.0.1", urlsplit(urls[2]).port)):
        site.start()
        site.launch("later", site.shell("idle", "exec sleep 1000", count=3, ready_after="50ms"))
        assert call("GET", variables(site, "MEGAM_QUEUES", "later")["alone"]) == {"queues": []}
    for url in urls:
        wait_until(lambda url=url: ask(url)[0] == 200, f"{url} to answer")
        assert call("GET", f"{url}/lasting")["groups"][0]["open"] == (url == urls[0])
        call("POST", f"{url}/lasting/ack?receipt={receipt}", expect=204)
