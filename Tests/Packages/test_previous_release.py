"""A cluster of release 0.5, made by its own programs, takes today's packages by its own `megam upgrade`, and its bucket restores today.

Whatever an upgrade must carry over or correct is a step in `STEPS`. A step uses 0.5 up to its `yield`, and checks the upgraded cluster after it.
"""

import base64
import json
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from conftest import PROGRAMS, ROOT, Packages, build, released_tree
from database_scene import Database, db, slim_debian  # noqa: F401
from internet import ADDRESS
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud
from notes_assembly import BUCKET_KEYS, inside, launch_notes
from package_site import write_sums
from site_assembly import SITE, create, wait_for_site
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("previous")

PREVIOUS = ROOT / ".build-released/0.5/bin"
WAIT = ("--wait", f"--wait-timeout={PATIENCE}s")
GUARDED = """
name: staff
inputs: {admin-password: {generate: true}}
components:
  web:
    command: [sh, -c, 'exec python3 -m http.server --directory /usr/share/base-files "$PORT"']
    env: {OWN: "${admin-password}", EDITION: first}
    ports: [http]
    routes: [{host: staff.example.test, tls: authority, password: "${admin-password}"}]
"""
BUILT = {
    "compose.yaml": """
name: blog
services:
  web:
    build: .
    restart: always
    ports: ["8000"]
    stop_signal: SIGKILL
    deploy: {replicas: 2}
    x-megam: {routes: [{host: blog.example.test, tls: authority}]}
""",
    "Dockerfile": 'FROM python:3-slim\nCOPY index.html /site/\nCMD ["python3", "-m", "http.server", "--directory", "/site", "8000"]\n',
    "index.html": "first",
}
CALLER = """
import socket, sys, time
while True:
    for address in sys.argv[1:]:
        try:
            socket.create_connection(address.rsplit(":", 1), 2).close()
            print("call-passed", flush=True)
        except OSError:
            print("call-failed", flush=True)
    time.sleep(2)
"""


@pytest.fixture(scope="session")
def previous_packages(folder: Path) -> Packages:
    assert PREVIOUS.exists(), "make test-long SHARD=previous builds the programs of 0.5"
    return build(released_tree("0.5", folder / "tree-0.5"), folder / "0.5", PROGRAMS=str(PREVIOUS), PACKAGE_VERSION="0.5.0")


@pytest.fixture
def laptop(previous_packages: Packages, local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Laptop]:
    """A computer with the megam and the packages of 0.5."""
    # megam looks for the provisioner `local` where its package has it.
    (tmp_path / "usr/bin").mkdir(parents=True)
    shutil.copytree(ROOT / "cluster/megam-local", tmp_path / "usr/share/megam/local")
    yield Laptop(tmp_path, local_cloud, Path(shutil.copy(PREVIOUS / "megam", tmp_path / "usr/bin")), previous_packages["gulpd"].parent)
    # pytest shows this if a test has failed.
    for machine in local_cloud.machines().values():
        print(machine.run("journalctl", "--no-pager", "--lines=300", "--unit=gulp*", "--unit=megam*", check=False).stdout)


@contextmanager
def generated_route_password(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    host, placeholder, file = "staff.example.test", "tobegenerated00000000000f19cfc7a", laptop.folder / "staff.yaml"
    for command, edition in [("launch", "first"), ("update", "second")]:
        file.write_text(GUARDED.replace("first", edition))
        laptop.megam(command, str(file), *WAIT)
    generated = laptop.megam("exec", "staff.web.0", "--", "printenv", "OWN").stdout.strip()

    def statuses() -> list[str]:
        logins = [base64.b64encode(f"admin:{word}".encode()).decode() for word in (generated, placeholder)]
        return [visitor.ask(host, headers={"Authorization": f"Basic {login}"})[:3] for login in logins]

    wait_until(lambda: statuses() == ["200", "401"], "the route to take only the generated password")
    with visitor.load(host, clients=1) as without_password:
        yield
    assert {answer[:3] for answer in without_password} == {"401"} and statuses() == ["200", "401"]
    laptop.megam("rollback", "staff", *WAIT)
    assert statuses() == ["200", "401"]


@contextmanager
def limited_key(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    key = laptop.megam("keys", "add", "ci", "--assembly", "site,later").stdout.strip()
    laptop.megam("organisations", "add", "acme")
    yield
    assert "running" in laptop.type("megam list", laptop.folder, MEGAM_KEY=key).stdout
    (laptop.folder / "later.yaml").write_text("{name: later, components: {web: {command: [sleep, '600']}}}")
    assert "this key is limited" in laptop.type("megam launch later.yaml --organisation acme", laptop.folder, MEGAM_KEY=key).stderr


@contextmanager
def private_network_and_isolation(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    """Two organisations call the ports of the site all the time, on their own node and on the others."""
    addresses = [each["addresses"]["http"] for each in laptop.json("show", "site")["instances"]]
    laptop.megam("organisations", "add", "rival")
    for name, organisation in [("friend", "default"), ("stranger", "rival")]:
        file = laptop.folder / f"{name}.json"
        file.write_text(json.dumps({"name": name, "components": {"caller": {"command": ["python3", "-c", CALLER, *addresses]}}}))
        laptop.megam("launch", str(file), "--organisation", organisation, *WAIT)

    def calls(name: str, outcome: str) -> int:
        return laptop.megam("logs", name, "--tail", "10000").stdout.count(f"call-{outcome}")

    def check() -> None:
        passed, failed = calls("friend", "passed"), calls("stranger", "failed")
        wait_until(lambda: calls("friend", "passed") > passed + 3 and calls("stranger", "failed") > failed + 3, "more calls", seconds=PATIENCE)
        assert calls("stranger", "passed") == 0
        network = laptop.json("network")
        assert (network["privateNetwork"], network["walls"], network["tunnelProblems"]) == ("on", "on", [])
        for machine in laptop.cloud.machines().values():
            handshakes = machine.run("wg", "show", "gulp0", "latest-handshakes").stdout.split()[1::2]
            assert len(handshakes) == 2 and "0" not in handshakes

    check()
    yield
    check()


@contextmanager
def built_image(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    host, folder = "blog.example.test", laptop.folder / "blog"
    folder.mkdir()
    for name, text in BUILT.items():
        (folder / name).write_text(text)
    # The mirror lacks BuildKit's packages, so the node first fails to make its builder, and then builds with podman.
    laptop.megam("launch", str(folder / "compose.yaml"), *WAIT, seconds=3 * PATIENCE)
    wait_until(lambda: all(visitor.ask(host, seconds=2) == "200 first" for _ in range(6)), "the blog to serve", seconds=PATIENCE)
    with visitor.load(host, clients=1) as answers:
        yield
    assert set(answers) == {"200 first"}
    (folder / "index.html").write_text("second")
    laptop.megam("update", str(folder / "compose.yaml"), *WAIT, seconds=3 * PATIENCE)
    visitor.expect(host, "200 second", PATIENCE)
    # This needs the image that 0.5 has built.
    laptop.megam("rollback", "blog", *WAIT)
    visitor.expect(host, "200 first", PATIENCE)


@contextmanager
def voters_of_two_releases(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    """Members of 0.5 report nothing about their health, which must not count against them."""
    yield
    assert "member-sick" not in laptop.megam("incidents", "list", "--all", "--json").stdout
    for machine in laptop.cloud.machines().values():
        assert "this member is sick" not in machine.run("journalctl", "--no-pager", "--unit=gulpd").stdout


@contextmanager
def site_under_load(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    def processes() -> list[tuple[str, int]]:
        return [(each["node"], each["report"]["pid"]) for each in laptop.json("show", "site")["instances"]]

    before = processes()
    with visitor.load(SITE) as answers:
        yield
    assert {answer[:3] for answer in answers} == {"200"}, [answer for answer in answers if answer[:3] != "200"]
    assert processes() == before


# The checks run in reverse order, so the last step sees the upgrade alone.
STEPS = [generated_route_password, limited_key, private_network_and_isolation, built_image, voters_of_two_releases, site_under_load]


def test_a_cluster_of_0_5_is_upgraded_under_load(db: Database, laptop: Laptop, packages: Packages) -> None:  # noqa: F811
    laptop.create.append("--wireguard")
    visitor = create(laptop, 3)
    laptop.wait_for_machines(3, 0)
    db.add_registry()
    db.launch("db")
    db.client.launch()
    db.await_replicas()
    timeline = db.client.acks[-1].timeline
    today = packages["gulpd"].parent
    write_sums(today)
    (db.internet.folder / "site/today").symlink_to(today)

    with ExitStack() as steps:
        for step in STEPS:
            steps.enter_context(step(laptop, visitor))
        with db.watched("the upgrade"):
            assert laptop.type(f"megam upgrade --packages http://{ADDRESS}/today", laptop.folder).returncode == 0
        assert db.client.acks[-1].timeline == timeline, "the primary has changed"
        assert laptop.megam("nodes").stdout.count(packages["gulpd"].name.split("_")[1]) == 3
        # The megam of 0.5 must read the records that are new to it.
        for command in ("status", "incidents", "events --all"):
            laptop.megam(*command.split())
        laptop.program = PROGRAMS / "megam"

    with db.watched("the update to today's entry"):
        laptop.megam("catalogue", "update", "postgres", "--name", "db", *WAIT, seconds=3 * PATIENCE)
    laptop.megam("clusters", "destroy", "shop", "--yes")
    assert laptop.cloud.machines() == {}


def test_a_bucket_of_0_5_is_restored_by_todays_programs(laptop: Laptop, packages: Packages, bucket: str) -> None:
    visitor = create(laptop, 1)
    recovery_key = laptop.megam("offsite", "key").stdout.strip()
    laptop.environment |= BUCKET_KEYS
    laptop.megam("offsite", "set", bucket)
    launch_notes(laptop)
    api_key = laptop.megam("keys", "add", "ci").stdout.strip()
    inside(laptop, 'echo kept >"$MEGAM_VOLUME_DATA/rows"')
    laptop.megam("backups", "run", "notes.db.0", "--wait")
    laptop.megam("offsite", "run")
    for machine in laptop.cloud.machines().values():
        laptop.cloud.call("delete", owner=machine.owner, id=machine.id)

    (laptop.folder / "today").mkdir()
    today = Laptop(laptop.folder / "today", laptop.cloud, PROGRAMS / "megam", packages["gulpd"].parent)
    today.environment |= BUCKET_KEYS | {"MEGAM_RECOVERY_KEY": recovery_key}
    today.megam("clusters", "restore", *today.create[2:], "--from", bucket, seconds=3 * PATIENCE)
    assert inside(today, 'cat greeting.txt "$MEGAM_VOLUME_DATA/rows"; echo "$WORD"').split() == ["hello", "kept", "open-sesame"]
    wait_for_site(visitor)
    assert today.megam("nodes").stdout.count(packages["gulpd"].name.split("_")[1]) == 2
    # Today's programs go on with the repositories of 0.5.
    today.megam("backups", "run", "notes.db.0", "--wait")
    today.megam("offsite", "run")
    today.environment["MEGAM_KEY"] = api_key
    assert "notes" in today.megam("list").stdout
