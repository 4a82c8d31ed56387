"""A secure cluster stores no secret in plain text, and is restored only with its key: docs/reference/secrets.md and docs/store/snapshots.md.

The tests share one cluster, and the restores come last.
"""

import base64
import hashlib
import hmac
import json
import secrets
import shutil
import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import pytest
import requests
from harness import Processes, Server, built, clean_environment, current_etcd_program, free_ports
from launch_harness import Programs, agent_flags, end_components_in
from live_folder import contents_in
from platform_harness import Client, Gateway, program
from sealed_values import key_id, sealed_by, sealing_keys, unseal
from secure_cluster import Machine, SecureCluster
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no authority")

FORMS = ["input", "default", "stored", "former", "credential", "camp", "catalogue", "upload"]
PLANTED = {form: f"{form}{secrets.token_hex(12)}" for form in FORMS}
SHOP = """\
name: shop
inputs:
  password: {secret: true}
  token: {secret: true, default: DEFAULT}
components:
  db:
    command: [sh, -c, 'printf "word=$WORD\\\\nkept=$KEPT\\\\nplain=visible\\\\n" > $MEGAM_OUTPUTS; echo $WORD $KEPT; exec sleep 600']
    env: {WORD: '${password}', TOKEN: '${token}'}
    secrets: {KEPT: {secret: kept}}
    ready-after: 200ms
    update: {stable-for: 0s, linger: 0s}
  web:
    command: [sh, -c, 'test -z "$DB_KEPT" || echo $DB_WORD $DB_KEPT >> FOLDER/shop; exec sleep 600']
    binds: [db]
    ready-after: 10ms
"""
TEMPLATE = """\
tosca_definitions_version: tosca_simple_yaml_1_3
metadata: {template_name: app}
topology_template:
  inputs:
    login: {type: tosca.datatypes.Credential}
  node_templates:
    vm: {type: Compute}
    app:
      type: SoftwareComponent
      requirements: [host: vm]
      interfaces: {Standard: {create: {implementation: create.sh, inputs: {T: {get_input: [login, token]}}}}}
"""
PLAN = """\
camp_version: CAMP 1.1
name: plan
artifacts:
  - name: web
    artifact_type: org.megam:Program
    content: {data: SCRIPT}
    requirements:
      - {requirement_type: "org.megam:RunOn", org.megam.ready-after: 10ms, org.megam.env: {PASSWORD: WORD}}
"""
ENTRY = f"name: entry\ninputs:\n  password: {PLANTED['catalogue']}\ncomponents:\n  web: {{command: sleep 600}}\n"


def encodings(secret: bytes) -> list[bytes]:
    """The secret, its hexadecimal form, and the part of its Base64 that does not depend on its neighbours."""
    return [secret, secret.hex().encode(), *(base64.b64encode(bytes(shift) + secret)[4:-4] for shift in range(3))]


def contents(place: Path) -> dict[Path, bytes]:
    """Reads a file, or all files below a folder."""
    return {place: place.read_bytes()} if place.is_file() else contents_in(place)


def assert_nowhere(hidden: dict[str, bytes], *places: Path) -> None:
    for place in places:
        files = contents(place)
        assert files, f"{place} is empty"
        for file, content in files.items():
            found = [form for form, secret in hidden.items() if any(each in content for each in encodings(secret))]
            assert not found, f"{file} holds {found}"


class Site:
    """A voter whose agent only holds bundles, a worker that runs the components, and the programs with the voter's credentials."""

    def __init__(self, server: Server, programs: Programs, processes: Processes) -> None:
        self.server, self.programs, self.processes, self.folder = server, programs, processes, processes.directory
        self.backups, self.database, self.key = self.folder / "backups", self.folder / "sql" / "gateway.db", self.folder / "key.json"
        self.database.parent.mkdir()
        self.cluster = SecureCluster(server, processes, flags=[f"--backup-dir={self.backups}", "--backup-interval=1s", "--backup-keep=2", *agent_flags(programs.guard, 60)]).start()
        self.voter = self.cluster.voters[0]
        self.worker = self.cluster.add_worker("w1", *agent_flags(programs.guard, 60))
        self.environment = clean_environment(GULP_CREDENTIALS=str(self.voter.program("analytics").authorities.parent))
        processes.start([programs.megamd], "megamd", env=self.environment)
        analytics = [program("megam-analytics"), f"--listen=127.0.0.1:{free_ports(1)[0]}", "--data-dir", self.folder / "archive"]
        processes.start(analytics, "analytics", env=self.environment)
        self.gateway = Gateway(processes, self.voter.client_url, str(self.database), self.voter.program("gateway").flags).start()
        self.gateway.wait_parts(store="ok")
        self.admin = self.gateway.client()

    def megam(self, *arguments: str, text: str = "") -> str:
        argv = [self.programs.megam, *arguments]
        done = subprocess.run(argv, input=text, capture_output=True, text=True, timeout=180, env=self.environment, cwd=self.folder)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def stored(self, prefix: str) -> dict[str, bytes]:
        records = json.loads(self.cluster.control("get", "--prefix", prefix, "-w", "json")).get("kvs", [])
        return {base64.b64decode(each["key"]).decode(): base64.b64decode(each.get("value", "")) for each in records}

    def received(self, name: str, lines: int = 1) -> list[str]:
        """Waits until a component has written that many lines, one at each start."""
        path = self.folder / name
        wait_until(lambda: path.exists() and path.read_text().count("\n") >= lines, f"{name} to start")
        return path.read_text().splitlines()

    def sealed_rows(self) -> set[str | None]:
        """The ids of the keys of the catalogue's files and of the signing keys."""
        with closing(sqlite3.connect(self.database, timeout=60)) as sql:
            files = [content for (content,) in sql.execute("SELECT content FROM catalogue")]
            keys = [text for (text,) in sql.execute("SELECT signing_secret FROM credentials WHERE signing_secret IS NOT NULL")]
        keys = [base64.b64decode(text[7:]) if text.startswith("sealed:") else text.encode() for text in keys]
        return {sealed_by(value) for value in files + keys}

    def signed_status(self) -> int:
        """The status of a signed read. A 503 asks the client to try again, so only a lasting one fails."""
        statuses: list[int] = []

        def unavailable() -> str:
            answer = self.signed_read()
            statuses.append(answer.status_code)
            return answer.text if answer.status_code == 503 else ""

        wait_until(lambda: no_complaint(unavailable()), "the gateway to answer a signed read")
        return statuses[-1]

    def signed_read(self) -> requests.Response:
        date, path = datetime.now(UTC).isoformat(), "/v2/assemblies"
        digest = base64.urlsafe_b64encode(hashlib.md5(b"").digest()).decode()
        code = hmac.new(self.signing.encode(), f"{date}\n{path}\n{digest}".encode(), "sha256").hexdigest()
        return Client(self.gateway.url).get(path, headers={"X-Megam-DATE": date, "X-Megam-HMAC": f"admin@localhost:{code}"})

    def plant(self) -> None:
        alive = {f"/megam/agents/{node}/alive" for node in ("v1", "w1")}
        wait_until(lambda: alive <= self.stored("/megam/agents/").keys(), "both agents")
        self.megam("drain", "v1")
        for form in ("former", "stored"):
            self.megam("secrets", "set", "shop", "kept", text=PLANTED[form])
        (self.folder / "shop.yaml").write_text(SHOP.replace("DEFAULT", PLANTED["default"]).replace("FOLDER", str(self.folder)))
        self.megam("launch", "shop.yaml", "--input", f"password={PLANTED['input']}", "--wait")
        (self.folder / "tosca").mkdir()
        (self.folder / "tosca/app.yaml").write_text(TEMPLATE)
        (self.folder / "tosca/create.sh").write_text(f"echo $T >> {self.folder}/app\n")
        self.megam("launch", "tosca/app.yaml", "--input", f"login={json.dumps({'token': PLANTED['credential']})}", "--wait")
        script = base64.b64encode(f"#!/bin/sh\necho $PASSWORD >> {self.folder}/plan; exec sleep 600\n".encode()).decode()
        plan = PLAN.replace("SCRIPT", script).replace(": WORD", f": {PLANTED['camp']}")
        uri = self.admin.ok("POST", "/camp/v1_1/plans", data=plan, headers={"Content-Type": "application/x-yaml"})["uri"]
        self.admin.ok("POST", "/camp/v1_1/assemblies", json={"plan_uri": uri, "name": "plan"})
        body = json.dumps({"text": ENTRY + f"# {PLANTED['upload']}\n"}).encode()
        self.admin.ok("PUT", "/v2/uploads/one", json={"offset": 0, "data": base64.b64encode(body).decode()})
        self.admin.ok("POST", "/v2/catalogue?upload=one", headers={"Content-Type": "application/json"})
        self.signing = self.admin.ok("POST", "/v2/keys", json={"name": "k", "signs": True})["secret"]

    def restore(self, snapshot: Path, data: Path, *flags: str, name: str = "v1") -> subprocess.CompletedProcess:
        url = f"http://127.0.0.1:{self.voter.peer_port}"
        argv = [built("gulpctl"), "snapshot", "restore", snapshot, f"--name={name}", f"--data-dir={data}",
                f"--initial-advertise-peer-urls={url}", f"--initial-cluster-token={secrets.token_hex(4)}", *flags]  # fmt: skip
        return subprocess.run(argv, capture_output=True, text=True, timeout=120, env=clean_environment())


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    try:
        made = Site(server, programs, module_processes)
        made.plant()
        yield made
        made.cluster.close()
    finally:
        module_processes.end_all()
        end_components_in(module_processes.directory)


def test_components_get_their_secrets_and_nothing_at_rest_shows_them(site: Site) -> None:
    assert site.received("shop") == [f"{PLANTED['input']} {PLANTED['stored']}"]
    assert site.received("app") == [PLANTED["credential"]]
    assert site.received("plan") == [PLANTED["camp"]]
    assert PLANTED["catalogue"] in site.admin.ok("GET", "/v2/catalogue/default/entry")["file"]["text"]
    assert site.signed_status() == 200
    binding = "/app/shop/bindings/db"
    wait_until(lambda: b"visible" in site.stored(binding).get(binding, b""), "db's outputs")
    outputs = json.loads(site.stored(binding)[binding])["instances"][0]["outputs"]
    assert outputs == {"word": "(secret)", "kept": "(secret)", "plain": "visible"}

    keys, spec = sealing_keys(site.voter.data), "/megam/assemblies/shop/spec"
    assert PLANTED["input"].encode() in unseal(spec, site.stored(spec)[spec], keys)
    assert PLANTED["input"] in site.cluster.control("get", spec, "--unseal")
    record = "/megam/analytics/record"
    token = json.loads(unseal(record, site.stored(record)[record], keys))["token"]
    archive = site.folder / "archive"
    wait_until(lambda: any(b"(secret) (secret)" in each for each in contents(archive).values()), "the analytics to keep db's line")

    saved = site.cluster.attempt("snapshot", "save", str(site.folder / "first.db"))
    assert saved.returncode == 0 and f"{key_id(keys[0])} was never exported" in saved.stderr, saved.stderr
    site.voter.wait_log("was never exported")
    written = site.voter.log.count("wrote a backup")
    wait_until(lambda: site.voter.log.count("wrote a backup") >= written + 2, "a backup that has the secrets")
    hidden = {form: text.encode() for form, text in (PLANTED | {"signing key": site.signing, "analytics": token}).items()}
    # The voter runs nothing, but its agent holds the template's files.
    assert any(b"echo $T" in each for each in contents(site.voter.data / "agent").values())
    assert_nowhere(hidden, site.voter.data, site.database.parent, site.voter.log_path)
    assert_nowhere({form: text.encode() for form, text in PLANTED.items()}, archive)
    authority = site.voter.membership["keyring"]["authority"]["key"].split("\n")[1:3]
    hidden |= {"sealing key": keys[0], "authority": authority[1].encode(), "URL": site.cluster.url.split(".")[-2].encode()}
    assert_nowhere(hidden, site.folder / "first.db", site.backups, site.voter.data / "member")


def test_a_rotation_seals_everything_again_and_restarts_nothing(site: Site) -> None:
    site.cluster.control("sealing-key", "export", str(site.key))
    assert site.key.stat().st_mode & 0o777 == 0o600
    shutil.copy(site.key, site.folder / "first-key.json")
    refused = site.cluster.attempt("sealing-key", "export", str(site.folder / "shop.yaml"))
    assert refused.returncode != 0 and "name: shop" in (site.folder / "shop.yaml").read_text()
    assert "WARNING" not in site.cluster.attempt("sealing-key", "status").stderr
    events = site.admin.ok("GET", "/v2/events", params={"assembly": "shop", "from": "0"})

    rotated = site.cluster.attempt("sealing-key", "rotate", "-w", "json")
    assert rotated.returncode == 0 and "was rotated after its last export" in rotated.stderr, rotated.stderr
    status, new = json.loads(rotated.stdout), key_id(sealing_keys(site.voter.data)[-1])
    assert (status["key"], status["former"], status["plain"], status["damaged"]) == (new, 0, 0, [])
    assert {sealed_by(value) for value in site.stored("/").values()} == {None, new}
    wait_until(lambda: site.sealed_rows() == {new}, "the gateway to seal its rows again")
    assert site.signed_status() == 200
    after = site.admin.ok("GET", "/v2/events", params={"assembly": "shop", "from": "0"})
    assert after["events"] == events["events"]
    assert site.admin.ok("GET", "/v2/events", params={"assembly": "shop", "from": events["next"]})["events"] == []

    # The update passes a preflight for a secret that the worker has no key for yet, and needs the agent's reports.
    site.megam("secrets", "set", "shop", "added", text="added")
    file = site.folder / "shop.yaml"
    file.write_text(file.read_text().replace("{KEPT: {secret: kept}}", "{KEPT: {secret: kept}, ADDED: {secret: added}}"))
    assert len(site.received("shop")) == 1
    site.megam("update", "shop.yaml", "--wait")
    assert len(site.received("app")) == len(site.received("plan")) == 1


def test_an_update_that_changes_nothing_waits_for_a_rollout_that_was_sealed_again(site: Site) -> None:
    file = site.folder / "stuck.yaml"
    for verb in ("launch", "update"):
        # No node has the label, so each rollout stays open.
        web = {"command": ["sleep", "600"], "env": {"VERB": verb}, "requirements": {"labels": {"never": "met"}}}
        file.write_text(json.dumps({"name": "stuck", "components": {"web": web}}))
        site.megam(verb, file.name)
        before = json.loads(site.megam("update", file.name, "-o", "json"))
        site.cluster.control("sealing-key", "rotate")
        after = json.loads(site.megam("update", file.name, "-o", "json"))
        assert not after["changed"] and after["request"]["id"] == before["request"]["id"]
    site.megam("destroy", "stuck", "--wait")


def test_plain_rows_of_an_open_clusters_database_are_read_and_then_sealed(site: Site) -> None:
    site.gateway.stop()
    with closing(sqlite3.connect(site.database)) as sql, sql:
        sql.execute("UPDATE catalogue SET content = ?", [ENTRY.encode()])
        sql.execute("UPDATE credentials SET signing_secret = ? WHERE signing_secret IS NOT NULL", [site.signing])
    site.gateway.start().wait_parts(store="ok")
    assert site.admin.ok("GET", "/v2/catalogue/default/entry")["file"]["text"] == ENTRY
    wait_until(lambda: None not in site.sealed_rows(), "the gateway to seal its rows")
    assert site.admin.ok("GET", "/v2/catalogue/default/entry")["file"]["text"] == ENTRY
    assert site.signed_status() == 200


@pytest.mark.long("security")
def test_a_rebooted_worker_starts_its_runs_while_the_store_is_away(site: Site) -> None:
    starts = len(site.received("plan"))
    site.voter.stop()
    site.worker.kill()
    end_components_in(site.worker.data)
    site.worker.start()
    assert site.received("plan", starts + 1)[-1] == PLANTED["camp"]
    site.cluster.start()


@pytest.fixture(scope="module")
def snapshot(site: Site) -> Path:
    """A snapshot that admits the worker w2, which is revoked afterwards, and lacks w3. The key is exported after that."""
    gone = site.cluster.add_worker("w2", *agent_flags(site.programs.guard, 5))
    wait_until(lambda: "/megam/agents/w2/alive" in site.stored("/megam/agents/"), "w2 to register")
    gone.kill()
    wait_until(lambda: "/megam/agents/w2/alive" not in site.stored("/megam/agents/"), "w2 to be lost")
    path = site.folder / "store.db"
    site.cluster.control("snapshot", "save", str(path))
    site.cluster.add_worker("w3", url=site.cluster.control("join-url", "worker", "--new", "--labels=zone=late").split()[0])
    site.megam("nodes", "forget", "w2")
    site.cluster.workers.remove(gone)
    site.cluster.control("sealing-key", "export", str(site.key))
    return path


def test_a_restore_without_the_key_changes_nothing_and_never_opens_the_cluster(site: Site, snapshot: Path) -> None:
    current = key_id(sealing_keys(site.voter.data)[-1])
    assert json.loads(site.cluster.control("snapshot", "status", str(snapshot), "-w", "json"))["sealingKey"] == current
    wrong, data = site.folder / "wrong.json", site.folder / "refused"
    wrong.write_text(json.dumps(json.loads(site.key.read_text()) | {"sealingKeys": [secrets.token_hex(32)]}))
    for flags, complaint in [
        ([], f"is sealed with the key {current}, and it was not given"),
        (["--without-auth"], "it was not given"),
        ([f"--sealing-key={wrong}"], "--sealing-key does not have it"),
        ([f"--sealing-key={snapshot}"], "is no file of `gulpctl sealing-key export`"),
        ([f"--sealing-key={site.key}", "--name=w1"], "w1 is a worker"),
    ]:
        done = site.restore(snapshot, data, *flags)
        assert done.returncode != 0 and complaint in done.stderr and not data.exists(), done.stderr
    done = site.restore(snapshot, data, "--as-open")
    assert done.returncode == 0 and "the restored cluster is open" in done.stderr and not (data / "trust").exists()

    converted = Machine.make(site.server, site.processes, "by-etcdutl", None)
    argv = [current_etcd_program("etcdutl"), "snapshot", "restore", snapshot, f"--data-dir={converted.data}"]
    subprocess.run(argv, check=True, capture_output=True, timeout=120)
    assert converted.start().wait_end() != 0 and "would start as an open one" in converted.log


@pytest.mark.parametrize("is_lost", [pytest.param(False, id="in place"), pytest.param(True, id="on a new machine", marks=pytest.mark.long("security"))])
def test_a_restored_voter_has_the_secrets_and_its_workers_and_readmits_nobody(site: Site, snapshot: Path, is_lost: bool) -> None:
    voter, before = site.voter, site.voter.membership["machine"]["id"]
    voter.stop()
    if is_lost:
        shutil.rmtree(voter.data)
    done = site.restore(snapshot, voter.data, f"--sealing-key={site.key}" if is_lost else "--set-aside", "--bump-revision=100000", "--mark-compacted")
    assert done.returncode == 0 and "They stay revoked: worker w2" in done.stderr and "cannot be known" in done.stderr, done.stderr
    assert (voter.membership["machine"]["id"] != before) == is_lost
    voter.start().wait_ready()

    def machines() -> dict[str, str]:
        return {name: record["machine"]["id"] for name, record in site.cluster.records().items()}

    wanted = {each.name: each.membership["machine"]["id"] for each in (voter, *site.cluster.workers)}
    wait_until(lambda: machines() == wanted, "the records of the voter, w1 and w3 alone")
    assert site.cluster.records()["w3"]["labels"] == {"zone": "late"}
    (site.folder / "late").unlink(missing_ok=True)
    site.megam("secrets", "set", "late", "word", text=PLANTED["stored"])
    late = {"command": ["sh", "-c", f"echo $W > {site.folder}/late; exec sleep 600"], "secrets": {"W": {"secret": "word"}}}
    (site.folder / "late.yaml").write_text(json.dumps({"name": "late", "components": {"web": late}}))
    site.megam("launch", "late.yaml")
    assert site.received("late") == [PLANTED["stored"]]
    assert site.cluster.control("get", "/app/shop/secrets/kept", "--unseal", "--print-value-only") == PLANTED["stored"]
    assert site.admin.ok("GET", "/v2/catalogue/default/entry")["file"]["text"].startswith(ENTRY)
