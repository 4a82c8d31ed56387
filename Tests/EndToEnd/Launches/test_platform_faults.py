"""A gateway, its database, the analytics or the store is killed while people work: what runs is untouched, and the API recovers."""

import contextlib
import itertools
import secrets
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from harness import Processes, Server
from launch_harness import Programs, running_site
from platform_harness import Client, Events, Gateway, Platform
from waiting import Complaint, holds_for, wait_until

pytestmark = pytest.mark.long("features")


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with (
        running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site,
        Platform(site, analytics=True, postgres=True) as platform,
    ):
        site.launch("shop", site.shell("web", "echo opened; exec sleep 1000", count=2))
        yield platform


@pytest.fixture(autouse=True)
def shop(platform: Platform) -> Iterator[str]:
    """Gives the assembly's name, and checks afterwards that its processes are the same."""
    name = platform.site.name("shop")
    before = platform.site.wait_settled(name)
    yield name
    assert platform.site.wait_settled(name) == before


def wait_ok(client: Client, path: str) -> None:
    wait_until(lambda: (answer := client.get(path)).ok or Complaint(answer.text), f"{path} to answer")


def missing_part(answer: requests.Response) -> str | None:
    return answer.json()["part"] if answer.status_code == 503 else None


def wait_part(events: Events, part: str, state: str) -> None:
    events.until(lambda event: event.name == "parts" and event.data[part] == state)


@contextlib.contextmanager
def changes_going_on(platform: Platform) -> Iterator[None]:
    """Makes organisations all the while. Each acknowledged one must exist afterwards, and each that exists was audited."""
    admin, prefix, acknowledged, ended = platform.admin, "o" + secrets.token_hex(3), [], threading.Event()

    def work() -> None:
        client = Client(admin.url, admin.token)
        for number in itertools.takewhile(lambda _: not ended.wait(0.005), itertools.count()):
            with contextlib.suppress(requests.ConnectionError):
                answer = client.post("/v2/organisations", json={"name": f"{prefix}-{number}"})
                if missing_part(answer) != "database":
                    assert answer.status_code == 201, answer.text
                    acknowledged.append(answer.json()["name"])
                    continue
            ended.wait(0.1)

    def wait_for_more() -> None:
        wanted = len(acknowledged) + 5
        wait_until(lambda: len(acknowledged) >= wanted or working.done(), "changes to succeed")

    with ThreadPoolExecutor(1) as pool:
        working = pool.submit(work)
        try:
            wait_for_more()
            yield
            wait_for_more()
        finally:
            ended.set()
    working.result()
    made = {each["name"] for each in admin.items("/v2/organisations")} - {"default"}
    assert set(acknowledged) <= made
    audited = [each for each in admin.items("/v2/audit") if each["path"] == "/v2/organisations" and each["outcome"] != "refused"]
    assert len(audited) >= len(made)


def test_another_gateway_serves_the_session_of_a_killed_one(platform: Platform, shop: str) -> None:
    other = Client(platform.add_gateway().url, platform.admin.token)
    with changes_going_on(platform):
        platform.gateway.kill()
        assert len(other.ok("GET", f"/v2/assemblies/{shop}")["instances"]) == 2
        platform.gateway.start()
    with platform.admin.events("/v2/stream") as events:
        assert shop in str(events.until(lambda event: event.name == "overview").data["assemblies"])


def test_a_killed_gateway_loses_nothing_in_sqlite(platform: Platform) -> None:
    with Platform(platform.site) as alone, changes_going_on(alone):
        alone.gateway.kill().start()


def test_without_the_database_nothing_changes_and_nobody_is_logged_out(platform: Platform, shop: str) -> None:
    with platform.admin.events("/v2/stream") as events, changes_going_on(platform):
        platform.postgres.kill()
        wait_part(events, "database", "away")
        assert missing_part(platform.admin.post(f"/v2/assemblies/{shop}/stop")) == "database"
        platform.postgres.start()
        wait_part(events, "database", "ok")


def test_without_the_analytics_only_the_search_is_missing(platform: Platform, shop: str) -> None:
    admin, search = platform.admin, f"/v2/search/logs?assembly={shop}&text=opened"
    with admin.events("/v2/stream") as events:
        platform.analytics.kill()
        wait_part(events, "analytics", "away")
        assert missing_part(admin.get(search)) == "analytics"
        assert "opened" in admin.get(f"/v2/assemblies/{shop}/logs").text
        platform.analytics.start()
        wait_part(events, "analytics", "ok")
    wait_until(lambda: len(admin.get(search).json().get("items", [])) == 2, "each line to be found once")


def test_the_analytics_is_probed_only_for_open_pages_and_a_new_page_hears_of_its_loss(platform: Platform) -> None:
    def probes() -> int:
        lines = Client(platform.analytics.url).get("/metrics").text.splitlines()
        return sum(int(line.split()[-1]) for line in lines if line.startswith("megam_analytics_requests_total") and "/v1/health" in line)

    def rests() -> bool:
        before = probes()
        for _ in range(3):
            # The doors check a gateway in this way.
            assert Client(platform.url).ok("GET", "/v2/health?strict")["parts"]["analytics"]["state"] == "ok"
            time.sleep(1)
        return probes() == before

    wait_until(rests, "the gateway to leave the analytics alone")
    before = probes()
    with platform.admin.events("/v2/stream"):
        wait_until(lambda: probes() >= before + 3, "probes for the open page")
    wait_until(rests, "the probes to end with the page")
    platform.analytics.kill()
    with platform.admin.events("/v2/stream") as events:
        wait_part(events, "analytics", "away")
        platform.analytics.start()
        wait_part(events, "analytics", "ok")


def test_a_gateway_outlives_the_only_member_that_it_was_given(platform: Platform, shop: str) -> None:
    member = platform.site.store.members[0]
    gateway = Gateway(platform.site.processes, member.endpoint, platform.database).start()
    client, path = Client(gateway.url, platform.admin.token), f"/v2/assemblies/{shop}"
    try:
        wait_ok(client, path)
        # It asks for the other members a second after its start.
        holds_for(lambda: missing_part(client.get(path)), 4, "it serves")
        member.kill()
        wait_ok(client, path)
    finally:
        gateway.kill()
        platform.site.store.start()


@pytest.mark.long("gateway")
def test_without_the_store_people_still_log_in(platform: Platform, shop: str) -> None:
    with platform.admin.events("/v2/stream") as events:
        for member in platform.site.store.members:
            member.kill()
        wait_part(events, "store", "away")
        assert missing_part(platform.client().get(f"/v2/assemblies/{shop}")) == "store"
        platform.site.store.start()
        wait_part(events, "store", "ok")
    wait_ok(platform.admin, f"/v2/assemblies/{shop}")
