"""The manual's walkthrough, by its own commands: from `clusters create` to an application at an HTTPS address, and back to nothing.

The machines boot a bare Debian 13, and each offers one core and 1 GiB. The test never logs in to one; it only cuts one's power.
"""

import re
import shlex
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import ROOT, Packages
from container_harness import LOGIN
from debian_mirror import USUAL_IMAGE, installed, prepare_mirror
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud
from receivers import MailServer, WebReceiver
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("journey")

SITE, PAGE = "guestbook.example.test", "megam.example.test"
DATABASE = "guestbook.db.0"


class Reader:
    """Types the walkthrough's commands in their order. The fixtures have done its `make deb` and `export`."""

    def __init__(self, laptop: Laptop, folder: Path, substitutes: dict[str, str]) -> None:
        self.laptop, self.folder = laptop, folder
        text = (ROOT / "docs/start/walkthrough.md").read_text()
        for written, typed in substitutes.items():
            text = text.replace(written, typed)
        self.commands: list[str] = re.findall(r"(?m)^    (?!make deb|export )(.+?)(?: +#.*)?$", text)

    def type(self, expected: str, answer: str = "", key: str | None = None) -> str:
        """Runs the next command, which must contain `expected`, and returns all that it has printed. A `key` stands in for the login, as in a CI job."""
        command = self.commands.pop(0)
        assert expected in command
        if command.startswith("cd "):
            self.folder /= command.removeprefix("cd ")
            return ""
        done = self.laptop.type(command, self.folder, answer, **({"MEGAM_KEY": key} if key else {}))
        assert done.returncode == 0, self.laptop.megam("why", "guestbook", code=None).stdout
        return done.stderr + done.stdout

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.folder / name).read_text()
        assert old in text
        (self.folder / name).write_text(text.replace(old, new))


@pytest.fixture(scope="session")
def mirror() -> Path:
    return prepare_mirror(USUAL_IMAGE)


@pytest.fixture
def internet(mirror: Path, local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Internet]:
    with Internet(tmp_path / "internet").running({USUAL_IMAGE: mirror}) as internet:
        internet.lead_to_mirror(USUAL_IMAGE)
        yield internet


@pytest.fixture
def mail(internet: Internet) -> Iterator[MailServer]:
    with MailServer(ADDRESS) as server:
        yield server


@pytest.fixture
def hooks(internet: Internet) -> Iterator[WebReceiver]:
    with WebReceiver(ADDRESS) as receiver:
        yield receiver


@pytest.fixture
def reader(internet: Internet, laptop: Laptop, packages: Packages, mail: MailServer) -> Reader:
    laptop.set_cloud({"default-image": USUAL_IMAGE, "files": str(internet.machine_files)})
    checkout = laptop.folder / "checkout"
    shutil.copytree(ROOT / "cluster/samples", checkout / "cluster/samples")
    substitutes = {
        "--cloud ec2": shlex.join(["--cloud", "here", "--size", "small", "--packages", str(packages["gulpd"].parent)]),
        "--agree": shlex.join(["--agree", "--acme", internet.acme.url, "--acme-trust", str(internet.acme.own.ca)]),
        "smtp://mail.example.com --login": f"{mail.url} --no-tls --from",
        "example.com": "example.test",
    }
    return Reader(laptop, checkout, substitutes)


def database_node(laptop: Laptop) -> str:
    return next(each["node"] for each in laptop.json("show", "guestbook")["instances"] if each["instance"] == DATABASE)


def test_the_journey(reader: Reader, laptop: Laptop, internet: Internet, mail: MailServer, hooks: WebReceiver) -> None:
    cloud = laptop.cloud
    said = reader.type("clusters create")
    address = re.search(r"\*\.example\.test\b.*?(\d+\.\d+\.\d+\.\d+)", said)[1]
    internet.acme.lead_names_to(address)
    visitor = Visitor(address, internet.acme.root)
    machines = cloud.machines()
    founder = min(machines)
    listed = reader.type("megam machines")
    assert len(machines) == 3
    for machine in machines.values():
        assert machine.name in listed and cloud.public_address(machine) not in (None, machine.address)
        assert not {"podman", "restic", "haproxy", "nftables", "libsnappy1v5"} & installed(machine.layers[0])

    reader.type("megam notify add")
    secret = laptop.json("notify", "add", "webhook", f"{hooks.url}/hook")["secret"]

    def await_story(*story: str) -> None:
        wait_until(lambda: min(len(hooks.story("/hook", secret)), len(mail.mails) - 1) >= len(story), f"the notifications {story}", seconds=PATIENCE)
        assert hooks.story("/hook", secret) == list(story) and len(mail.mails) == len(story) + 1

    reader.type("cd ")
    reader.type(".env")
    reader.edit(".env", "DB_PASSWORD=", "DB_PASSWORD=open-sesame")
    reader.edit(".env", "BACKUP_TO=", f"BACKUP_TO=node:{founder}")
    reader.type("secrets set", "for the backups\n")
    reader.type("registries add", LOGIN.partition(":")[2] + "\n")
    warnings = [line for line in reader.type("megam deploy").splitlines() if "warning" in line]
    # The test's registry has no Debian to make the builder of.
    unusual = [line for line in warnings if "the builder's image cannot be made" not in line]
    assert {"becomes the volume dir-data" in line for line in unusual} == {True}, unusual
    assert not [line for line in warnings if "registries add" in line], "an organisation's login does not serve the builder"
    reader.type("migrate")
    assert f"https://{SITE}" in reader.type("megam routes add")
    visitor.expect(SITE, "200 Guestbook\n", PATIENCE)
    assert visitor.ask(SITE, body="Ada was here") == "200 Thank you.\n"
    before, after = "200 Guestbook\nAda was here\n", "200 Our guests\nAda was here\n"
    visitor.expect(SITE, before, PATIENCE)
    wait_until(lambda: visitor.ask(SITE, path="/about") == "200 Sign our guestbook. Entries: 1\n", "the folder and the worker's file to be served")

    reader.edit("guestbook.py", '"Guestbook"', '"Our guests"')
    key = laptop.megam("keys", "add", "ci", "--assembly", "guestbook", "--verb", "update").stdout.strip()
    with visitor.load(SITE) as answers:
        reader.edit("guestbook.py", "8000", "8001")
        assert "does not listen" in laptop.megam("update", str(reader.folder / "compose.yaml"), "--wait", code=3).stderr
        # A good release within seconds would end the trouble before it is an incident.
        wait_until(lambda: "rolled-back" in laptop.megam("incidents", "--json").stdout, "the failed release to open an incident", seconds=PATIENCE)
        reader.edit("guestbook.py", "8001", "8000")
        reader.type("megam deploy", key=key)
        wait_until(lambda: answers[-10:] == [after] * 10, "the old release to stop answering")
    print(f"{len(answers)} requests during the update")
    assert set(answers) == {before, after}

    reader.type("backups run")
    # Only the release that failed is told, and its end comes a minute after the good one.
    releases = ("opened rolled-back", "closed rolled-back")
    await_story(*releases)
    lost = database_node(laptop)
    assert lost != founder, "the database is on the machine with its backups"
    assert [each["instance"] for each in laptop.json("show", "guestbook")["instances"] if each["node"] == lost] == [DATABASE]
    assert {each["machine"]["name"]: each["backups"] for each in laptop.json("machines") if "backups" in each} == {founder: ["guestbook"]}
    assert f"guestbook.db on {lost}: last backup" in reader.type("megam status")
    forecast = laptop.json("what-if", "lose", lost)
    assert forecast["keepsQuorum"] and [each["instance"] for each in forecast["stranded"]] == [DATABASE]
    machines[lost].kill()
    killed = time.monotonic()
    await_story(*releases, "opened node-lost")
    print(f"the lost machine is told after {time.monotonic() - killed:.0f} s")
    assert f"https://{PAGE}/#/incidents/" in mail.mails[-1].get_content()
    wait_until(lambda: re.search(rf"(?m)^{lost} +down\b", laptop.megam("nodes", code=None).stdout), f"{lost} to be lost", seconds=PATIENCE)
    reader.type("backups restore")
    assert database_node(laptop) != lost
    visitor.expect(SITE, after, PATIENCE)
    assert visitor.ask(SITE, body="Ada is back") == "200 Thank you.\n"
    visitor.expect(SITE, after + "Ada is back\n", PATIENCE)
    visitor.expect(PAGE, "200 ", PATIENCE)
    laptop.megam("machines", "rm", lost, "--volumes", "--yes")
    await_story(*releases, "opened node-lost", "closed node-lost")

    reader.type("clusters destroy")
    laptop.assert_nothing_left()
    assert reader.commands == []
