"""The gateway's one view of the store and its stream, on a store without engine and agents."""

import contextlib
import json
import os
import shutil
from collections.abc import Iterator

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Member, Processes, Server
from launch_harness import freeze, thaw
from platform_harness import Client, Events, Gateway

pytestmark = pytest.mark.long("features")


@pytest.fixture
def member(server: Server, processes: Processes) -> Iterator[Member]:
    with contextlib.closing(Cluster(server, processes, 1)) as cluster:
        cluster.start()
        yield cluster.members[0]


@pytest.fixture
def gateway(member: Member, processes: Processes) -> Gateway:
    return Gateway(processes, member.endpoint, os.fspath(processes.directory / "gateway.db")).start()


def launch(client: Client, name: str, **fields: str) -> None:
    client.ok("POST", "/v2/assemblies", json={"text": "components: {web: {command: date}}", "name": name} | fields)


def put(member: Member, key: str, value: str) -> int:
    request = rpc_pb2.PutRequest(key=key.encode(), value=value.encode())
    return member.kv.Put(request, timeout=30, wait_for_ready=True).header.revision


def want(member: Member, name: str, generation: int) -> int:
    return put(member, f"/megam/assemblies/{name}/wanted", f'{{"state": "running", "generation": {generation}}}')


def next_change(stream: Events) -> dict:
    return stream.until(lambda event: event.name == "change").data


def wait_rows(stream: Events, *names: str) -> None:
    seen = set()
    stream.until(lambda e: seen.update(row["name"] for row in e.data.get("assemblies", [])) or seen >= set(names))


def test_a_stream_gets_only_what_changed_in_its_organisations(member: Member, gateway: Gateway) -> None:
    admin = gateway.client()
    admin.ok("POST", "/v2/organisations", json={"name": "acme"})
    admin.ok("POST", "/v2/people", json={"email": "ann@x.org", "organisation": "acme"})
    ann = gateway.client("ann@x.org")
    with ann.events("/v2/stream") as stream:
        assert stream.next().data == {"store": "ok", "database": "ok", "analytics": "none"}
        assert [problem["topic"] for problem in stream.next().data["problems"]] == ["engine", "node"]
        for name in ("one", "two"):
            launch(ann, name)
        wait_rows(stream, "one", "two")
        launch(admin, "foreign")
        want(member, "two", 2)
        change = next_change(stream)
        assert [row["name"] for row in change.pop("assemblies")] == ["two"] and change == {"touched": ["two"]}

        put(member, "/megam/assemblies/one/spec", "damaged")
        assert "cannot be read" in str(next_change(stream)["problems"])
        ann.ok("DELETE", "/v2/assemblies/one")
    admin.ok("PUT", "/v2/organisations/default/members/ann@x.org", json={"role": "viewer"})
    put(member, "/megam/assemblies/two/organisation", "damaged")
    assert [row["name"] for row in ann.items("/v2/assemblies")] == ["foreign"]


def test_a_request_of_an_older_megam_belongs_to_its_launch(member: Member, gateway: Gateway) -> None:
    admin = gateway.client()
    admin.ok("POST", "/v2/people", json={"email": "ann@x.org", "organisation": "default"})
    common = {"subject": "gone", "time": "2030-01-01T00:00:00.000Z", "state": "failed", "attempts": 1, "reason": "pw"}
    history = [{"action": "launch", "organisation": "acme"}, {"action": "destroy"}, {"action": "launch"}]
    for number, request in enumerate(history):
        put(member, f"/megam/requests/{number}", json.dumps(common | request))
    (shown,) = gateway.client("ann@x.org").items("/v2/requests")
    assert shown["id"] == "2" and "not shown" in shown["reason"]


def test_a_read_has_every_earlier_write_and_pages_add_no_watch(member: Member, gateway: Gateway) -> None:
    admin = gateway.client()
    launch(admin, "one")

    def watchers() -> str:
        metrics = Client(f"http://{member.endpoint}").get("/metrics").text
        return metrics.split("\netcd_debugging_mvcc_watcher_total ")[1].split()[0]

    for generation in range(2, 30):
        want(member, "one", generation)
        put(member, "/elsewhere", "")
        assert admin.ok("GET", "/v2/assemblies/one")["wanted"]["generation"] == generation
    before = watchers()
    with contextlib.ExitStack() as pages:
        for path in ["/v2/stream", "/v2/assemblies/one/logs/stream"] * 5:
            pages.enter_context(admin.events(path)).next()
        assert watchers() == before


def test_the_stream_goes_on_through_an_outage_and_a_compaction(member: Member, gateway: Gateway) -> None:
    admin = gateway.client()
    launch(admin, "one")
    with admin.events("/v2/stream") as stream:
        wait_rows(stream, "one")
        member.kill()
        assert admin.get("/v2/overview").json()["part"] == "store"
        stream.until(lambda event: event.data.get("store") == "away")
        member.start().wait_ready()
        stream.until(lambda event: event.data.get("store") == "ok")

        freeze(gateway.pid)
        member.kill()
        member.start().wait_ready()
        want(member, "one", 7)
        member.kv.Compact(rpc_pb2.CompactionRequest(revision=put(member, "/elsewhere", "")), timeout=30)
        thaw(gateway.pid)
        assert next_change(stream)["assemblies"][0]["wanted"]["generation"] == 7


@pytest.mark.parametrize("later_writes", [0, 5])
def test_a_restored_store_is_noticed_at_any_revision(member: Member, gateway: Gateway, later_writes: int) -> None:
    admin, backup = gateway.client(), member.data.with_name("backup")
    launch(admin, "early")
    freeze(member.process.pid)
    shutil.copytree(member.data, backup)
    thaw(member.process.pid)
    launch(admin, "late")
    with admin.events("/v2/stream") as stream:
        wait_rows(stream, "early", "late")
        # The frozen gateway sees no outage, only another history.
        freeze(gateway.pid)
        member.kill()
        member.data = backup
        member.start().wait_ready()
        for generation in range(later_writes):
            want(member, "early", generation)
        thaw(gateway.pid)
        stream.until(lambda event: event.data.get("removed") == ["late"])
    assert [row["name"] for row in admin.items("/v2/assemblies")] == ["early"]
