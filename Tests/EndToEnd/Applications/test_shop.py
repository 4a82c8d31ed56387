"""The sample of three parts, with a real PostgreSQL: it loses no request to an update, and no order to a dead process."""

import json
import os
import re
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, clean_environment
from launch_harness import Programs, Site, running_site
from secure_mode import administrator
from waiting import Complaint, no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("the agents run inside the members, as in `make run`")

SAMPLE = ROOT / "cluster/samples/shop"
PASSWORD = "only-the-components-know"


@dataclass
class Shop:
    site: Site
    name: str
    taken: int = 0

    def ask(self, item: bytes | None = None) -> str:
        """The answer of a web instance, or why there is none."""
        key = f"/app/{self.name}/bindings/web"
        try:
            url = "http://{host}:{port}/".format(**self.site.keys(key)[key].value["instances"][0])
            with urllib.request.urlopen(url, item, timeout=20) as answer:
                return answer.read().decode()
        except (OSError, LookupError) as error:
            return repr(error)

    def order(self, count: int) -> None:
        for _ in range(count):
            assert "is taken" in self.ask(b"tea'); DROP TABLE orders; --")
            self.taken += 1

    def wait_booked(self) -> None:
        wait_until(lambda: f": {self.taken} orders" in (text := self.ask()) or Complaint(text), f"{self.taken} orders")


@pytest.fixture(scope="module")
def shop(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Shop]:
    with running_site(server, programs, module_processes, agents_in_members=True, lease=30, engine_lease=5) as site:
        site.store.leader().kv.Put(rpc_pb2.PutRequest(key=b"/app/shop/password", value=PASSWORD.encode()), timeout=30)
        name = site.name("shop")
        site.megam("launch", SAMPLE / "shop.yaml", "--name", name, "--wait", deadline=180)
        yield Shop(site, name)
        # PostgreSQL frees its shared memory only if it is asked to stop.
        site.megam("destroy", name, "--volumes", "--wait")


def test_an_update_and_a_rollback_interrupt_no_request(shop: Shop) -> None:
    site, name = shop.site, shop.name
    database = site.report(name, f"{name}.db.0")["pid"]
    endpoints = ",".join(member.endpoint for member in site.store.members)
    environment = clean_environment(MEGAM_ENDPOINTS=endpoints, **(administrator().environment if Site.is_secure else {}))
    with subprocess.Popen([sys.executable, SAMPLE / "client.py", name], stdout=subprocess.PIPE, env=environment) as client:
        try:
            assert json.loads(client.stdout.readline()) == {"Welcome": 10}
            site.megam("update", SAMPLE / "shop.yaml", "--name", name, "--input", "greeting=Hi", "--wait")
            assert shop.ask().startswith("Hi from")
            site.megam("rollback", name, "--wait")
            assert shop.ask().startswith("Welcome from")
        finally:
            client.terminate()
        counts = json.loads(client.stdout.read().splitlines()[-1])
    shop.taken += counts.get("Welcome", 0) + counts.get("Hi", 0)
    assert set(counts) == {"Welcome", "Hi"}, counts
    shop.wait_booked()
    assert site.report(name, f"{name}.db.0")["pid"] == database


@pytest.mark.long("features")
@pytest.mark.parametrize("victim", ["web.0", "worker.0", "db.0", "the guard of db.0"])
def test_it_heals_from_the_death_of_a_run(shop: Shop, victim: str) -> None:
    site, instance = shop.site, f"{shop.name}.{victim.split()[-1]}"
    pid = site.report(shop.name, instance)["pid"]
    shop.order(5)
    with open(f"/proc/{pid}/status") as status:
        guard = int(re.search(r"PPid:\s*(\d+)", status.read())[1])
    os.kill(guard if "guard" in victim else pid, signal.SIGKILL)

    def unhealed() -> dict | None:
        report = site.report(shop.name, instance)
        return None if report["state"] == "running" and report["pid"] != pid else report

    wait_until(lambda: no_complaint(unhealed()), f"{instance} to run again")
    shop.order(2)
    shop.wait_booked()


def test_it_outlives_the_death_of_every_gulpd_and_engine(shop: Shop) -> None:
    shop.order(5)
    for program in shop.site.agents + shop.site.engines:
        program.kill()
    shop.site.start()
    shop.wait_booked()
    shop.order(2)
    shop.wait_booked()


def test_the_password_is_in_no_record_and_no_log(shop: Shop) -> None:
    texts = [str(shop.site.keys()), shop.site.megam("logs", shop.name).text, *(agent.log for agent in shop.site.agents)]
    assert all(text and PASSWORD not in text for text in texts)
