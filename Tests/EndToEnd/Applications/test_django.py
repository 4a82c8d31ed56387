"""A Django application with a migration, a Celery worker and PostgreSQL gets broken releases while a client uses it.

The tests share the assembly and run in order. `stable-for` has its usual length.
"""

import contextlib
import http.client
import json
import os
import shutil
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from container_harness import ContainerEngine, Registry, require_containers
from harness import Processes, Server
from launch_harness import Answer, Programs, Site, running_site
from waiting import wait_until

pytestmark = [pytest.mark.in_order, pytest.mark.long("applications"), pytest.mark.needs_root("it runs a container engine"), pytest.mark.gulpd_only("it tests updates")]

SOURCE = Path(__file__).parents[1] / "django_shop"
HEADERS = {"Host": "shop.example", "X-Forwarded-Proto": "https"}
MIGRATION = """
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [migrations.RunSQL("SELECT pg_sleep(3); ALTER TABLE shop_order ADD COLUMN {column} text")]
"""
# gunicorn loads this in its main process, which then passes its check for a few seconds.
CRASH = "\nimport threading\nthreading.Timer(4, os._exit, [70]).start()\n"


class Shop:
    """The launched application, and a working copy of its files."""

    def __init__(self, site: Site, image: str) -> None:
        self.site, self.image, self.name = site, image, site.name("django")
        self.folder = site.processes.directory / "release"
        self.check_out("first")
        inputs = ("--input", "password=first-word", "--input", f"image={image}")
        site.megam("launch", self.folder / "shop.yaml", "--name", self.name, *inputs, "--wait", "--wait-timeout", "4m", deadline=250)

    def check_out(self, release: str, new_column: str | None = None) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        shutil.copytree(SOURCE, self.folder)
        views = self.folder / "app/shop/urls.py"
        views.write_text(views.read_text().replace('"first"', json.dumps(release)))
        if new_column:
            (self.folder / "app/shop/migrations/0002_column.py").write_text(MIGRATION.format(column=new_column))

    def update(self, *arguments: str | Path, expect: int) -> Answer:
        return self.site.megam("update", *arguments, "--wait", "--wait-timeout", "4m", expect=expect, deadline=250)

    def release(self, expect: int) -> Answer:
        return self.update(self.folder / "shop.yaml", "--name", self.name, expect=expect)

    def endpoints(self, component: str) -> list[dict[str, Any]]:
        key = f"/app/{self.name}/bindings/{component}"
        return self.site.keys(key)[key].value["instances"]

    def orders(self) -> dict[str, Any]:
        return json.loads(ask(self.endpoints("web")[0], "GET", "/orders"))


def ask(endpoint: dict[str, Any], method: str, path: str) -> bytes:
    with contextlib.closing(http.client.HTTPConnection(endpoint["host"], endpoint["port"], timeout=60)) as connection:
        connection.request(method, path, headers=HEADERS)
        answer = connection.getresponse()
        body = answer.read()
    assert answer.status == 200, f"{method} {path} answered {answer.status}: {body[:200]!r}"
    return body


@contextlib.contextmanager
def client(shop: Shop) -> Iterator[set[str]]:
    """Sends requests to the published addresses in turn, and repeats none. Yields the releases that have answered."""
    releases: set[str] = set()
    failures: list[str] = []
    is_over = threading.Event()
    rounds = 0

    def send() -> None:
        nonlocal rounds
        while not is_over.wait(0.2):
            rounds += 1
            try:
                webs = shop.endpoints("web")
                releases.add(json.loads(ask(webs[rounds % len(webs)], "POST", "/orders"))["release"])
                ask(shop.endpoints("static")[0], "GET", "/")
            except Exception as error:
                failures.append(repr(error))

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield releases
        last = rounds
        wait_until(lambda: rounds > last + 4, "requests after the update")
    finally:
        is_over.set()
        thread.join()
    assert not failures, f"{len(failures)} of {rounds} rounds failed: {failures[:3]}"
    print(f"{rounds} rounds of requests")


@pytest.fixture(scope="module")
def shop(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Shop]:
    require_containers()
    if subprocess.run(["/usr/bin/python3", "-c", "import celery, django, gunicorn, sqlalchemy"], capture_output=True).returncode:
        pytest.fail("Django is missing; run cluster/install-deps.sh long")
    registry = Registry(module_processes)
    engine = ContainerEngine(module_processes, [registry.public]).start()

    def prepare(site: Site) -> None:
        for agent in site.agents:
            agent.flags = ("--agent-container-engine", engine.address)
        site.engines[0].flags = ("--stable-for", "10s")

    with contextlib.ExitStack() as stack:
        site = stack.enter_context(running_site(server, programs, module_processes, prepare, agents=2, engines=1, lease=30))
        stack.callback(engine.end)
        yield Shop(site, registry.push("static"))


def test_a_failing_migration_ships_nothing(shop: Shop) -> None:
    shop.check_out("second", new_column="is_booked")
    with client(shop) as releases:
        assert f"{shop.name}.migrate.0" in shop.release(expect=3).text
    assert releases == {"first"}
    assert "already exists" in shop.site.megam("logs", f"{shop.name}.migrate").out


def test_a_release_that_crashes_after_a_healthy_start_gets_no_request(shop: Shop) -> None:
    shop.check_out("crashing")
    entry = shop.folder / "app/shop/wsgi.py"
    entry.write_text(entry.read_text() + CRASH)
    with client(shop) as releases:
        assert "exit code 70" in shop.release(expect=3).text
    assert releases == {"first"}


def test_a_wrong_tag_stops_nothing(shop: Shop) -> None:
    before = shop.site.report(shop.name, f"{shop.name}.static.0")["pid"]
    with client(shop):
        assert "mistyped" in shop.update(shop.name, "--input", f"image={shop.image}:mistyped", expect=3).text
    assert shop.site.report(shop.name, f"{shop.name}.static.0")["pid"] == before


def test_a_good_release_migrates_and_takes_over(shop: Shop) -> None:
    shop.check_out("good", new_column="note")
    with client(shop) as releases:
        shop.release(expect=0)
    assert releases == {"first", "good"} and "note" in shop.orders()["columns"]


def test_a_new_password_keeps_the_volume_and_its_data(shop: Shop) -> None:
    volumes, before = set(shop.site.keys("/megam/volumes/")), shop.orders()
    assert before["orders"] > 0
    shop.update(shop.name, "--input", "password=second-word", expect=0)
    assert set(shop.site.keys("/megam/volumes/")) == volumes and shop.orders()["orders"] == before["orders"]

    (database,) = shop.endpoints("db")
    psql = ["psql", "-h", database["host"], "-p", str(database["port"]), "-U", "shop", "-c", "SELECT 1", "postgres"]
    for password, code in ("first-word", 2), ("second-word", 0):
        assert subprocess.run(psql, env=os.environ | {"PGPASSWORD": password}, capture_output=True).returncode == code
    ask(shop.endpoints("web")[0], "POST", "/orders")
    wait_until(lambda: shop.orders()["booked"] > before["booked"], "the worker to book with the new password")
