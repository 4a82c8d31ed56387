"""After `clusters create`, a person with only a browser sets a cluster up, deploys two releases, and adds a server.

The test saves a picture of each step, for a desktop and a phone. It prints their folder, which MEGAM_PICTURES may name.
"""

import base64
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from browser import NARROW, WIDE, Browser
from conftest import ROOT
from container_harness import LOGIN
from debian_mirror import USUAL_IMAGE, prepare_mirror
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud, LocalMachine
from notes_assembly import BUCKET_KEYS
from receivers import WebReceiver
from servers import Rack
from visitors import Visitor
from waiting import Complaint, wait_until

pytestmark = pytest.mark.long("servers")

SITE, PASSWORD = "guestbook.example.test", "open-sesame"
SECRET = "Copy it now; it is not shown again"
DUMP = """\
CREATE TABLE entries (id serial PRIMARY KEY, text text, is_published boolean DEFAULT false);
COPY entries (text, is_published) FROM stdin;
From the old server\tt
\\.
"""


class Person:
    """Uses the page by the words on it, and takes the pictures."""

    def __init__(self, page: Browser, pictures: Path) -> None:
        self.page, self.pictures, self.taken = page, pictures, 0
        pictures.mkdir(parents=True, exist_ok=True)
        print(f"the pictures are in {pictures}")

    def fill(self, fields: dict[str, str]) -> None:
        for label, text in fields.items():
            self.page.fill(label, text)

    def await_text(self, text: str, within: str = "body") -> None:
        """Waits for the cluster, which takes longer than the page."""
        wait_until(lambda: text in self.page.text(within) or Complaint(self.page.text()[-2500:]), f"{text!r} in {within}", seconds=PATIENCE)

    def await_deployment(self, number: int) -> None:
        self.page.go(f"#/deployments/guestbook/{number}")
        self.await_text(" · took ", ".head")
        assert "succeeded" in self.page.text(".head"), self.page.text()
        assert PASSWORD not in self.page.text()

    def drop(self, archive: Path) -> None:
        self.page.find("File")
        self.page.drop(archive)
        self.page.see("Main file in the archive")

    def look(self, name: str) -> None:
        """Takes the pictures of a view, which must fit a phone and leave no error in the console."""
        self.taken += 1
        for shape, size in {"phone": NARROW, "desktop": WIDE}.items():
            self.page.resize(*size)
            self.page.drawn()
            picture = self.page.devtools("Page.captureScreenshot", captureBeyondViewport=not self.page.count("dialog"))
            (self.pictures / f"{self.taken:02}-{name}-{shape}.png").write_bytes(base64.b64decode(picture["data"]))
            is_too_wide = self.page.run("return [...document.querySelectorAll('html, dialog')].some(e => e.scrollWidth > e.clientWidth)")
            assert not is_too_wide, f"{name} is too wide for a {shape}"
        assert self.page.errors() == []


@pytest.fixture(scope="session")
def mirror() -> Path:
    return prepare_mirror(USUAL_IMAGE)


@pytest.fixture
def internet(mirror: Path, local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Internet]:
    with Internet(tmp_path / "internet").running({USUAL_IMAGE: mirror}) as internet:
        internet.lead_to_mirror(USUAL_IMAGE)
        yield internet


def release(folder: Path, version: str, title: str) -> Path:
    """Packs the guestbook as a forge does: in a folder named after the version, and without .env."""
    project = shutil.copytree(ROOT / "cluster/samples/guestbook", folder / f"guestbook-{version}", ignore=shutil.ignore_patterns(".env"))
    compose = yaml.safe_load((project / "compose.yaml").read_text())
    # The page sets the backups.
    del compose["services"]["db"]["x-megam"], compose["services"]["web"]["x-megam"]["backup"], compose["volumes"]["copy"]
    compose["services"]["db"]["volumes"].remove("copy:/copy")
    (project / "compose.yaml").write_text(yaml.safe_dump(compose))
    source = project / "guestbook.py"
    source.write_text(source.read_text().replace("import signal", "import os\nimport signal").replace('"Guestbook"', title))
    return Path(shutil.make_archive(str(project), "zip" if version == "1.0" else "gztar", folder, project.name))


def set_up(person: Person, internet: Internet, bucket: str, hooks: WebReceiver, recovery_key: str) -> None:
    page = person.page
    page.see("Left to set up")
    person.look("new-cluster")
    page.press("Set a domain…")
    page.fill("Domain", "example.test")
    page.confirm("Save")

    page.press("Set a bucket…")
    person.fill({"Bucket": bucket.removeprefix("s3:"), "Access key": BUCKET_KEYS["MEGAM_S3_ACCESS_KEY"], "Secret key": BUCKET_KEYS["MEGAM_S3_SECRET_KEY"]})
    person.look("set-bucket")
    page.confirm("Save")

    page.press("Set up notifications…")
    page.choose("Kind", "webhook")
    page.fill("URL", f"{hooks.url}/hook")
    page.press("Add")
    page.see("signing secret")
    page.confirm("Close")
    page.wait(lambda: page.text(".setup").count(": done") == 3, "only the first application to be left")
    page.go("#/incidents")
    page.press("Test webhook")
    wait_until(lambda: hooks.accepted("/hook"), "the test message", seconds=PATIENCE)

    page.go("#/routes")
    page.press("Choose a service…", "A private service, or an external account", "I agree to the service's terms")
    person.fill({"Directory": internet.acme.url, "The service's own authority": internet.acme.own.ca.read_text()})
    page.confirm("Save")

    page.go("#/data")
    page.press("Add a login…")
    person.fill({"Registry": "docker.io", "User": LOGIN.partition(":")[0], "Password or token": LOGIN.partition(":")[2]})
    page.confirm("Add")
    person.await_text("Last backup")
    page.press("Show the recovery key")
    assert page.value(SECRET) == recovery_key
    page.confirm("Close")
    person.look("bucket")


def deploy_the_first_release(person: Person, visitor: Visitor, folder: Path) -> None:
    page = person.page
    page.go("#/")
    page.press("Deploy an application…")
    person.drop(release(folder, "1.0", '"Guestbook"'))
    page.fill(".env", f"DB_PASSWORD={PASSWORD}\n")
    page.press("Show plan")
    page.see("What will happen")
    person.look("first-plan")
    page.press("Launch")
    page.see("Deployment 1 of guestbook")
    person.look("deploying")
    # The person leaves during the build.
    page.go("#/")
    page.driver.refresh()
    person.await_text("guestbook", ".application")
    page.see_no("Left to set up")
    person.await_deployment(1)
    assert "pip install" in page.text(".log")
    person.look("deployed")

    page.go("#/assemblies/guestbook/routes")
    page.press("Add a route…")
    page.choose("Component", "web")
    page.fill("Address", SITE)
    page.confirm("Add")
    visitor.expect(SITE, "503 The database is down, or not migrated", PATIENCE)

    (folder / "old.sql").write_text(DUMP)
    page.go("#/assemblies/guestbook/data")
    page.press("Import a dump…")
    page.choose("Component", "db")
    page.find("Dump").send_keys(str(folder / "old.sql"))
    person.look("import-dump")
    page.press("Import")
    page.see("The dump is imported")
    page.confirm("Close")
    visitor.expect(SITE, "200 Guestbook\nFrom the old server\n", PATIENCE)


def change_settings(person: Person) -> None:
    page = person.page
    page.go("#/assemblies/guestbook/variables")
    page.press("Add a variable…")
    page.choose("Component", "web")
    person.fill({"Name": "TITLE", "Value": "Our guests"})
    page.confirm("Show plan", "Apply")
    person.await_deployment(2)

    page.go("#/assemblies/guestbook/data")
    page.press("Set backups…")
    page.choose("Component", "db")
    person.fill({"Schedule": "17 3 * * *", "Days": "5"})
    person.look("set-backups")
    page.confirm("Save")
    person.await_deployment(3)


def deploy_the_second_release(person: Person, visitor: Visitor, folder: Path) -> None:
    """Only this release reads TITLE, and it reaches its database only with the first one's password."""
    page = person.page
    page.go("#/assemblies/guestbook/update")
    person.drop(release(folder, "1.1", 'os.environ.get("TITLE", "No title")'))
    page.press("Show plan")
    page.see("What will happen")
    person.look("second-plan")
    page.press("Update")
    page.see("Deployment 4 of guestbook")
    person.await_deployment(4)
    visitor.expect(SITE, "200 Our guests\nFrom the old server\n", PATIENCE)

    page.go("#/assemblies/guestbook/variables")
    page.see("Our guests", "td")
    assert "DB_PASSWORD" in page.text() and PASSWORD not in page.text()
    person.look("variables")
    page.go("#/assemblies/guestbook/history")
    page.see("guestbook-1.1.tar.gz", ".time")
    person.look("deployments")

    page.go("#/assemblies/guestbook/data")
    page.see("17 3 * * *", "td")
    page.press("Back up db 0")
    page.find("Restore… db 0", "button")
    person.look("backups")
    page.go("#/assemblies/guestbook")
    page.see(SITE, ".addresses")
    person.look("assembly")


def join(person: Person, new: LocalMachine, role: str) -> None:
    page = person.page
    page.go("#/nodes")
    page.press("Add a server…")
    page.fill("Name", new.name)
    page.choose("Role", role)
    page.press("Make the line")
    line = page.value("Line to paste")
    person.look("line-to-paste")
    new.write("/root/pasted", line + "\n")
    new.run("systemd-run", "--unit=pasted", "bash", "/root/pasted")

    def has_joined() -> bool:
        assert not new.succeeds("systemctl", "is-failed", "--quiet", "pasted"), new.run("journalctl", "--unit=pasted").stdout
        return f"{new.name} has joined" in page.text("dialog")

    wait_until(has_joined, "the server to join", seconds=PATIENCE)
    page.confirm("Close")


def add_a_server(person: Person, new: LocalMachine) -> None:
    page = person.page
    join(person, new, "Worker: runs applications")
    page.see("2 of 2 up")
    page.wait(lambda: page.text("tbody").count(" in use") == 6, "the use of both nodes, of which one is idle")
    person.look("nodes")
    # The line must not have made a voter, which gets all keys.
    assert page.run("return import('/base/api.js').then(api => api.get('nodes'))")["security"]["admitted"][new.name] == "worker"

    page.press(new.name, f"Retire… {new.name}", "Retire")
    person.await_text(f"{new.name} is retired", "dialog")


def test_the_journey_in_a_browser(internet: Internet, laptop: Laptop, bucket: str, tmp_path: Path) -> None:
    rack = Rack(laptop)
    laptop.cloud.settings["files"] = str(internet.machine_files)
    for name in ("anna", "berta"):
        rack.order(name, USUAL_IMAGE)
    anna, berta = rack.receive("anna"), rack.receive("berta")
    rack.accept_host_key(anna)
    made = laptop.json("clusters", "create", "shop", "--ssh", "root@anna", "--packages", str(laptop.packages))
    (address,) = made["addresses"]
    internet.acme.lead_names_to(address)
    visitor = Visitor(address, internet.acme.root)

    # The browser reaches only this cluster. A person would let it trust the cluster's authority instead.
    flags = [f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {address}", "--ignore-certificate-errors"]
    with WebReceiver(ADDRESS) as hooks, Browser(internet.processes, flags) as page:
        person = Person(page, Path(os.environ.get("MEGAM_PICTURES", tmp_path / "pictures")))
        page.log_in(made["link"], "@")
        page.press("Set a password…")
        person.fill(dict.fromkeys(["New password", "New password again"], "correct horse"))
        page.confirm("Set password")
        set_up(person, internet, bucket, hooks, made["recoveryKey"])
        deploy_the_first_release(person, visitor, tmp_path)
        change_settings(person)
        deploy_the_second_release(person, visitor, tmp_path)
        add_a_server(person, berta)
        page.go("#/")
        page.see("guestbook", ".application")
        person.look("overview")


@pytest.mark.long("machines")
def test_two_voters_from_the_page_outlive_the_first_server(internet: Internet, laptop: Laptop, tmp_path: Path) -> None:
    rack = Rack(laptop)
    laptop.cloud.settings["files"] = str(internet.machine_files)
    names = ("anna", "berta", "carla")
    for name in names:
        rack.order(name, USUAL_IMAGE)
    anna, berta, carla = (rack.receive(name) for name in names)
    rack.accept_host_key(anna)
    made = laptop.json("clusters", "create", "shop", "--ssh", "root@anna", "--packages", str(laptop.packages))
    flags = [f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {made['addresses'][0]}", "--ignore-certificate-errors"]
    with Browser(internet.processes, flags) as page:
        person = Person(page, tmp_path / "pictures")
        page.log_in(made["link"], "@")
        for new in (berta, carla):
            assert "Give it" not in page.text()
            join(person, new, "Voter: also holds the store, ingress and this page")
        page.press("Raise it to 3 voters")
        wait_until(lambda: len(laptop.json("nodes")["store"]["voters"]) == 3, "three voters", seconds=PATIENCE)
        page.see_no("Raise it to 3 voters")
    for machine in (berta, carla):
        wait_until(lambda each=machine: each.succeeds("systemctl", "is-active", "--quiet", "megamd"), "the engine", seconds=PATIENCE)
        wait_until(lambda each=machine: each.succeeds("systemctl", "is-active", "--quiet", "megam-gateway"), "the gateway", seconds=PATIENCE)
    anna.run("systemctl", "stop", "gulpd")
    wait_until(lambda: berta.succeeds("gulpctl", "put", "/after", "the loss"), "a write without the first server", seconds=PATIENCE)
