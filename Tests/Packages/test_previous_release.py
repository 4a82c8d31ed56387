"""A cluster of release 0.5, made by its own programs, takes today's packages by its own `megam upgrade`, and its bucket restores today.

Whatever an upgrade must carry over or correct is a step, as in `STEPS`. A step uses 0.5 up to its `yield`, and checks the upgraded cluster after it.
"""

import base64
import json
import re
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from authenticator import enrol
from certificates import Authority
from conftest import PROGRAMS, ROOT, Packages, build, released_tree
from database_scene import Database, db, slim_debian  # noqa: F401
from gitea_forge import GiteaForge, GiteaRepository
from internet import ADDRESS
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud
from login_scene import PASSWORD, new_email, outcome
from notes_assembly import BUCKET_KEYS, inside, launch_notes
from package_site import write_sums
from platform_harness import Client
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
WIKI = """
services:
  web:
    image: busybox
    command: [httpd, -f, -p, "8000", -h, /www]
    restart: always
    ports: ["8000"]
    stop_signal: SIGKILL
    environment: {GREETING: "${GREETING:-of-the-file}", DB_PASSWORD: "${DB_PASSWORD:?}"}
    volumes: [./site:/www:ro]
    x-megam: {routes: [auto], update: {stable-for: 0s}}
"""
# A request for / writes a row, and the answer has its name. /rows has SQLite's own check of the file, and all names.
LEDGER_SERVER = """
import http.server, sqlite3, uuid
database = sqlite3.connect("/data/ledger.db", isolation_level=None)
database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS rows (name, padding)")
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/rows":
            words = [word for query in ("PRAGMA integrity_check", "SELECT name FROM rows") for word, in database.execute(query)]
        else:
            words = [uuid.uuid4().hex]
            database.execute("INSERT INTO rows VALUES (?, randomblob(4000))", words)
        self.send_response(200)
        self.send_header("Content-Length", str(len(" ".join(words))))
        self.end_headers()
        self.wfile.write(" ".join(words).encode())
http.server.HTTPServer(("", 8000), Handler).serve_forever()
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


@pytest.fixture
def gitea(db: Database, tmp_path: Path) -> Iterator[GiteaForge]:  # noqa: F811
    """The machines trust its certificate, as they would a public forge's."""
    identity = Authority(tmp_path / "authority").issue("gitea", (f"IP:{ADDRESS}",))
    db.internet.give_machines("etc/ssl/certs/ca-certificates.crt", identity.ca.read_text())
    db.internet.registry.push("library/busybox")
    with GiteaForge(ADDRESS, identity) as gitea:
        yield gitea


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
def git_source_with_preview_and_settings(laptop: Laptop, visitor: Visitor, gitea: GiteaForge) -> Iterator[None]:
    host, repository = "wiki.example.test", GiteaRepository(gitea, "wiki", laptop.folder)

    def push(word: str, branch: str = "main") -> str:
        return repository.push({"compose.yaml": WIKI, "site/index.html": word}, f"Say {word}", branch)

    (laptop.folder / "token").write_text(gitea.token)
    laptop.megam("env", "set", "GREETING=stored", "DB_PASSWORD=of-production", "--name", "wiki")
    push("first")
    laptop.megam("deploy", repository.url, "--token-file", str(laptop.folder / "token"))
    laptop.megam("preview", "on", "wiki")
    laptop.megam("preview", "env", "set", "DB_PASSWORD=of-previews", "--name", "wiki")
    draft = push("draft", "feature")
    number = repository.open_pull("feature")
    repository.wait_status(draft, "success", PATIENCE)
    login = dict(re.findall(r"(?m)^(User|Password): (.+)$", laptop.megam("preview", "password", "wiki").stdout))
    headers = {"Authorization": "Basic " + base64.b64encode(f"{login['User']}:{login['Password']}".encode()).decode()}
    preview_host = f"preview-{number}--{host}"

    def check(live: str, previewed: str) -> None:
        visitor.expect(host, f"200 {live}", PATIENCE)
        wait_until(lambda: visitor.ask(preview_host, headers=headers) == f"200 {previewed}", "the preview's page", seconds=PATIENCE)
        assert visitor.ask(preview_host).startswith("401 ")
        (copy,) = (each["name"] for each in laptop.json("list") if each["name"].startswith("wiki--trial-"))
        values = [laptop.megam("exec", "-n", f"{name}.web", "--", "sh", "-c", "echo $GREETING $DB_PASSWORD").stdout.split() for name in ("wiki", copy)]
        assert values == [["stored", "of-production"], ["of-the-file", "of-previews"]]

    check("first", "draft")
    with visitor.load(host, clients=1) as answers:
        yield
    assert set(answers) == {"200 first"}
    check("first", "draft")
    assert len(laptop.json("deployments", "wiki")) == 1, "the upgrade has deployed the commit again"
    assert "of-production" not in laptop.megam("env", "list", "--name", "wiki").stdout
    for commit in (push("second"), push("final", "feature")):
        repository.wait_status(commit, "success", PATIENCE)
    check("second", "final")
    # Today's programs edit the comment that 0.5 has written.
    repository.close_pull(number)
    wait_until(lambda: ["was removed" in each for each in repository.comments(number)] == [True], "the comment on the removal", seconds=PATIENCE)


@contextmanager
def second_factor(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    saved, email = json.loads((laptop.folder / ".config/megam/login.json").read_text()), new_email()

    def client(token: str | None = None) -> Client:
        made = Client(saved["gateway"], token)
        made.verify = saved["cacert"]
        return made

    def log_in(**code: str) -> str:
        return outcome(client().post("/v2/session", json={"email": email, "password": PASSWORD} | code))

    laptop.megam("sign-on", "policy", "--totp", "optional")
    link = client(saved["token"]).ok("POST", "/v2/people", json={"email": email, "organisation": "default"})["token"]
    person = client(client().ok("POST", "/v2/session", json={"token": link})["token"])
    person.ok("PUT", "/v2/session/password", json={"password": PASSWORD})
    app = enrol(person)
    spent, unspent, *_ = app.recovery_codes
    assert log_in(code=spent) == "ok"
    yield
    assert person.ok("GET", "/v2/session")["person"]["email"] == email
    assert [log_in(), log_in(code=spent)] == ["code-needed", "wrong-code"]
    assert [log_in(code=app.code()), log_in(code=unspent)] == ["ok", "ok"]


@contextmanager
def sqlite_volume(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    host, file = "ledger.example.test", laptop.folder / "ledger.json"
    backup = {"schedule": "30 2 1 1 *", "to": f"node:{min(laptop.cloud.machines())}", "password": {"secret": "backup"}}
    web = {
        "image": "python:3-slim", "command": ["python3", "-c", LEDGER_SERVER], "restart": "always", "ports": ["8000"], "stop_signal": "SIGKILL",
        "volumes": ["data:/data"], "x-megam": {"routes": ["auto"], "backup": backup},
    }  # fmt: skip
    file.write_text(json.dumps({"name": "ledger", "services": {"web": web}, "volumes": {"data": None}}))
    laptop.megam("secrets", "set", "ledger", "backup", stdin="for-this-test-only")
    laptop.megam("launch", str(file), *WAIT)

    def acknowledged(answers: list[str]) -> set[str]:
        assert {answer[:3] for answer in answers} == {"200"}, [answer for answer in answers if answer[:3] != "200"]
        return {answer[4:] for answer in answers}

    def stored() -> set[str]:
        visitor.expect(host, "200 ", PATIENCE)
        status, integrity, *names = visitor.ask(host, "/rows").split()
        assert (status, integrity) == ("200", "ok")
        return set(names)

    backed_up_by_0_5 = stored()
    laptop.megam("backups", "run", "ledger.web.0", "--wait")
    with visitor.load(host, clients=1) as answers:
        yield
    written = acknowledged(answers)
    assert written <= stored()
    laptop.megam("backups", "restore", "ledger.web.0", *WAIT)
    restored = stored()
    assert backed_up_by_0_5 <= restored and not written & restored
    # The upgrade's advice: a new backup, which is whole although the database is written meanwhile.
    with visitor.load(host) as answers:
        laptop.megam("backups", "run", "ledger.web.0", "--wait")
    acknowledged(answers)
    laptop.megam("backups", "restore", "ledger.web.0", *WAIT)
    assert restored <= stored()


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
STEPS = [generated_route_password, limited_key, private_network_and_isolation, built_image, second_factor, sqlite_volume, voters_of_two_releases,
         site_under_load]  # fmt: skip


def test_a_cluster_of_0_5_is_upgraded_under_load(db: Database, gitea: GiteaForge, laptop: Laptop, packages: Packages) -> None:  # noqa: F811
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
        steps.enter_context(git_source_with_preview_and_settings(laptop, visitor, gitea))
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
