"""Each test makes a cause, and follows megam's advice as it is printed. That must end the cause, and harm nothing."""

import contextlib
import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from advice import advising, follow
from doors import echo
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from live_folder import contents_in, paths_in
from minio_harness import MinIO
from platform_harness import Platform
from policy_harness import reporter
from test_volumes import NEVER, PASSWORD, backups, folder, node_of, set_secret
from waiting import Complaint, no_complaint, wait_until

pytestmark = [pytest.mark.long("applications"), pytest.mark.gulpd_only("advice does not depend on the kind of store")]

BACKUP = {"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}}
SERVE = "exec sleep 9000"
# The bystander and the backups are on n1, and the tests' own instances on the others.
AWAY = {"zone": "away"}
BRISK = {"stable-for": "0s", "linger": "0s"}


def prepare(site: Site) -> None:
    site.engines[0].flags = ("--incident-after", "1s", "--node-grace", "0s")
    for agent in site.agents:
        agent.flags = ("--agent-zone", "home" if agent.name == "n1" else "away", "--agent-labels", f"name={agent.name}")


@pytest.fixture(scope="module")
def running(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, prepare, agents=3, engines=1, lease=10) as made:
        yield made


@pytest.fixture
def site(running: Site) -> Iterator[Site]:
    with bystander(running, requirements={"zone": "home"}):
        yield running
    for name in {key.split("/")[3] for key in running.keys("/megam/assemblies/")}:
        running.megam("destroy", name, "--volumes", expect=None)
    for agent in running.agents:
        running.megam("drain", agent.name, "--cancel", expect=None)
        if not agent.is_running:
            agent.start()
    running.wait_up()
    wait_until(lambda: no_complaint(list(running.keys("/megam/assemblies/"))), "the assemblies to go")


@contextlib.contextmanager
def bystander(site: Site, **fields: Any) -> Iterator[None]:
    """An assembly that no advice is about keeps its process and its data."""
    name, db = launch(site, f"bystander{site.revision()}", **fields)
    before = pid_of(site, db)
    yield
    assert (pid_of(site, db), note_of(site, db), findings(site, name)) == (before, "precious", [])


def database(site: Site, script: str = SERVE, **fields: Any) -> dict[str, Any]:
    usual = {"volumes": ["data"], "backup": "none", "ready_after": "300ms", "requirements": AWAY, "update": BRISK}
    return site.shell("db", script, **usual | fields)


def launch(site: Site, word: str, script: str = SERVE, **fields: Any) -> tuple[str, str]:
    """Returns an assembly and its instance, whose volume has the note `precious`."""
    if "backup" in fields:
        set_secret(site, site.name(word), "word", PASSWORD)
    name = site.launch(word, database(site, script, **fields))
    (folder(site, f"{name}.db.0") / "note").write_text("precious")
    return name, f"{name}.db.0"


def write(site: Site, name: str, script: str = SERVE, **fields: Any) -> Path:
    return site.write({"name": name, "components": [database(site, script, **fields)]})


def note_of(site: Site, instance: str, node: str | None = None) -> str:
    return (folder(site, instance, node=node) / "note").read_text()


def pid_of(site: Site, instance: str) -> int:
    return site.wait_settled(instance.split(".")[0])[instance].pid


def findings(site: Site, name: str) -> list[dict[str, Any]]:
    return site.megam("why", name, "--json", expect=None).json["findings"]


def incidents(site: Site, name: str | None) -> list[dict[str, Any]]:
    """The incidents about an assembly, a node or the cluster (None) whose fault lasts."""
    return [each for each in site.megam("incidents", "--json").json if each.get("name") == name and "recoveredAt" not in each]


def from_why(site: Site, name: str, action: str) -> str:
    printed = wait_until(lambda: advising(action, found := findings(site, name)) or Complaint(found), f"the advice to {action}")
    assert printed in site.megam("why", name, expect=None).out
    return printed


def from_incident(site: Site, name: str | None, action: str) -> str:
    return wait_until(lambda: advising(action, found := incidents(site, name)) or Complaint(found), f"an incident with the advice to {action}")


def wait_well(site: Site, name: str) -> None:
    site.wait_settled(name)
    wait_until(lambda: no_complaint(findings(site, name) + incidents(site, name)), f"the findings and incidents of {name} to end")


def lose(site: Site, instance: str) -> str:
    """Kills the agent of an instance, and returns its node."""
    node = node_of(site, instance)
    site.agent(node).kill()
    wait_until(lambda: not site.keys(f"/megam/agents/{node}/alive"), "the node to be lost")
    return node


# Runs and updates.


def test_start_runs_a_failed_instance_again_and_leaves_the_others_alone(site: Site, tmp_path: Path) -> None:
    script = f"[ -e {tmp_path}/mended ] || exit 1; {SERVE}"
    worker = site.shell("worker", script, restart={"when": "on-failure", "attempts": 1, "backoff": "50ms"}, ready_after="2s")
    name = site.launch("failed", database(site), worker, wait=False)
    db = f"{name}.db.0"
    printed = from_why(site, name, "start")
    before = wait_until(lambda: (site.report(name, db) or {}).get("pid"), "the database to run")
    (folder(site, db) / "note").write_text("precious")
    (tmp_path / "mended").touch()
    follow("start", printed, site.megam)
    site.wait_settled(name)
    # The crashes stay on record for ten minutes.
    assert {each["cause"]["kind"] for each in findings(site, name)} <= {"recent-crashes"}
    wait_until(lambda: no_complaint(incidents(site, name)), "the incident to end")
    assert (pid_of(site, db), note_of(site, db)) == (before, "precious")


def test_resume_runs_a_stopped_assembly_on_its_data(site: Site) -> None:
    name, db = launch(site, "stopped")
    site.megam("stop", name, "--wait")
    follow("resume", from_why(site, name, "resume"), site.megam)
    wait_well(site, name)
    assert note_of(site, db) == "precious"


def in_project(file: Path, patch: pytest.MonkeyPatch, project: Path) -> None:
    """Makes the file that of the current folder, where `megam deploy` looks."""
    shutil.copy(file, project / "megam.yaml")
    patch.chdir(project)


@pytest.mark.parametrize("choice", [0, 1], ids=["deploy", "update"])
def test_update_ends_a_crash_loop(site: Site, choice: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    name, db = launch(site, f"crashing{choice}", 'until [ -e "$MEGAM_VOLUME_DATA/note" ]; do sleep 0.1; done; exit 1', restart={"backoff": "50ms"})
    printed = from_incident(site, name, "update")
    file = write(site, name)
    in_project(file, monkeypatch, tmp_path)
    follow("update", printed, site.megam, choice, FILE=file)
    wait_well(site, name)
    assert note_of(site, db) == "precious"


@pytest.mark.parametrize("choice", [0, 1], ids=["deploy", "update"])
def test_a_corrected_file_ends_a_rollback(site: Site, choice: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    name, db = launch(site, f"mistaken{choice}")
    site.megam("update", write(site, name, "exit 1", restart={"backoff": "50ms"}), "--wait", expect=3)
    printed = from_incident(site, name, "correct-file")
    assert from_why(site, name, "correct-file") == printed
    file = write(site, name, env={"VERSION": "2"})
    in_project(file, monkeypatch, tmp_path)
    follow("correct-file", printed, site.megam, choice, FILE=file)
    wait_well(site, name)
    assert note_of(site, db) == "precious"


def test_cancel_ends_an_update_that_never_becomes_healthy(site: Site) -> None:
    name, db = launch(site, "hanging")
    site.megam("update", write(site, name, health={"command": ["false"]}, update={"healthy-within": "1h"}))
    follow("cancel-update", from_why(site, name, "cancel-update"), site.megam)
    wait_well(site, name)
    assert note_of(site, db) == "precious"


def test_a_changed_policy_scales_past_its_former_maximum(site: Site, tmp_path: Path) -> None:
    def policies(maximum: int) -> dict[str, Any]:
        return {"busy": {"scale": {"metric": "jobs", "target": 10, "maximum": maximum, "window": "1s", "grace": "0", "up-cooldown": "0"}}}

    (tmp_path / "load").write_text("jobs 20")
    name = site.launch("busy", reporter("web", tmp_path / "load"), policies=policies(1))
    before = pid_of(site, f"{name}.web.0")
    (tmp_path / "policies.yaml").write_text(json.dumps({"policies": policies(3)}))
    follow("inspect-policy", from_why(site, name, "inspect-policy"), site.megam, FILE=tmp_path / "policies.yaml")
    wait_until(lambda: len(site.runs(name)) == 2, "the second instance")
    wait_until(lambda: no_complaint(findings(site, name)), "the finding to end")
    assert site.runs(name)[f"{name}.web.0"].pid == before


# Drains and lost nodes.


def test_move_frees_a_drained_node_of_an_instance_that_runs_only_once(site: Site) -> None:
    name = site.launch("once", site.shell("task", SERVE, restart={"when": "never"}, ready_after="300ms", requirements=AWAY))
    node = node_of(site, f"{name}.task.0")
    site.megam("drain", node)
    follow("move", from_why(site, name, "move"), site.megam)
    site.megam("drain", node, "--wait")
    wait_well(site, name)
    assert node_of(site, f"{name}.task.0") != node


def test_move_with_data_frees_a_drained_node(site: Site) -> None:
    name, db = launch(site, "tied")
    node = node_of(site, db)
    site.megam("drain", node)
    follow("move-with-data", from_why(site, name, "move-with-data"), site.megam)
    wait_until(lambda: no_complaint(site.moved(name, [site.agent(node)])), "the instance to move")
    wait_well(site, name)
    site.megam("drain", node, "--wait")
    assert note_of(site, db) == note_of(site, db, node) == "precious"


def test_the_end_of_a_drain_gives_an_instance_its_only_node(site: Site) -> None:
    site.megam("drain", "n2", "--wait")
    name = site.launch("choosy", database(site, requirements={"labels": {"name": "n2"}}), wait=False)
    follow("end-drain", from_why(site, name, "end-drain"), site.megam, NODE="n2")
    wait_well(site, name)


def test_move_without_data_starts_empty_and_leaves_the_lost_nodes_volume(site: Site) -> None:
    name, db = launch(site, "stranded")
    node = lose(site, db)
    follow("move-without-data", from_why(site, name, "move-without-data"), site.megam)
    wait_well(site, name)
    assert node_of(site, db) != node and not (folder(site, db) / "note").exists()
    site.agent(node).start()
    site.wait_up()
    site.wait_settled(name)
    assert note_of(site, db, node) == "precious"


def test_a_restore_replaces_a_lost_node_and_an_export_saves_its_later_writes(site: Site, tmp_path: Path) -> None:
    name, db = launch(site, "saved", backup=BACKUP)
    site.megam("backups", "run", db, "--wait")
    (folder(site, db) / "note").write_text("written later")
    node = lose(site, db)
    follow("restore-backup", from_why(site, name, "restore-backup"), site.megam)
    wait_well(site, name)
    assert node_of(site, db) != node and note_of(site, db) == "precious"

    before = pid_of(site, db)
    site.agent(node).start()
    printed = from_why(site, name, "export-volume")
    follow("export-volume", printed, site.megam, FILE=tmp_path / "later.tar")
    assert b"written later" in (tmp_path / "later.tar").read_bytes()
    assert (pid_of(site, db), note_of(site, db), note_of(site, db, node)) == (before, "precious", "written later")
    follow("export-volume", printed, site.megam, 1)
    wait_well(site, name)
    assert (pid_of(site, db), note_of(site, db)) == (before, "precious")


def test_a_forgotten_node_has_no_incident(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, prepare, agents=2, engines=1, lease=10) as site, bystander(site, requirements={"zone": "home"}):
        site.agent("n2").kill()
        follow("forget-node", from_incident(site, "n2", "forget-node"), site.megam)
        wait_until(lambda: no_complaint(incidents(site, "n2")), "the incident to end")
        assert not site.keys("/megam/nodes/n2")


def test_nobody_is_told_to_forget_a_node_for_which_an_instance_waits(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, prepare, agents=3, engines=1, lease=10) as site, bystander(site, requirements={"zone": "home"}):
        name, db = launch(site, "left")
        node = lose(site, db)
        from_incident(site, node, "explain")
        assert not advising("forget-node", incidents(site, node))
        follow("move-without-data", from_why(site, name, "move-without-data"), site.megam)
        follow("forget-node", from_incident(site, node, "forget-node"), site.megam)
        assert note_of(site, db, node) == "precious"
        wait_until(lambda: no_complaint(incidents(site, node)), "the incident to end")


# Backups.


def test_back_up_ends_a_failed_backup(site: Site, tmp_path: Path) -> None:
    name, db = launch(site, "unsaved", backup=BACKUP | {"before": ["test", "-e", f"{tmp_path}/mended"]})
    before = pid_of(site, db)
    site.megam("backups", "run", db, "--wait", expect=1)
    printed = from_incident(site, name, "back-up")
    (tmp_path / "mended").touch()
    follow("back-up", printed, site.megam)
    wait_well(site, name)
    wait_until(lambda: backups(site, db)["backups"], "the backup to be listed")
    assert (pid_of(site, db), note_of(site, db)) == (before, "precious")


@pytest.fixture(scope="module")
def bucket(running: Site, module_processes: Processes) -> MinIO:
    minio = MinIO(module_processes)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("MEGAM_S3_ACCESS_KEY", MinIO.access_key)
        patch.setenv("MEGAM_S3_SECRET_KEY", MinIO.secret_key)
        running.megam("offsite", "set", f"s3:{minio.make_bucket('offsite')}/shop")
    return minio


def files_in(bucket: MinIO, prefix: str) -> list[str]:
    listing = bucket.call("GET", "/offsite", "list-type=2&prefix=" + f"shop/{prefix}".replace("/", "%2F"))
    return [f"/offsite/{entry.split('<')[0]}" for entry in listing.split("<Key>")[1:]]


def wait_ended(site: Site, action: str) -> None:
    wait_until(lambda: no_complaint(advising(action, incidents(site, None))), "the cluster's incident to end")


def test_back_up_cluster_ends_a_failed_backup_of_the_cluster(site: Site, bucket: MinIO) -> None:
    saved = set(files_in(bucket, "cluster/snapshots/"))
    bucket.set_quota("offsite", 1)
    site.megam("offsite", "run", expect=1)
    printed = from_incident(site, None, "back-up-cluster")
    bucket.set_quota("offsite", 0)
    follow("back-up-cluster", printed, site.megam)
    wait_ended(site, "back-up-cluster")
    assert set(files_in(bucket, "cluster/snapshots/")) - saved


def test_a_drill_of_a_new_backup_ends_a_failed_one_and_a_noted_loss_ends_its_incident(site: Site, bucket: MinIO) -> None:
    for pack in files_in(bucket, "cluster/data/"):
        bucket.call("PUT", pack, body="x" * 100_000)
    site.megam("backups", "drill", "--cluster", expect=3)
    printed = from_incident(site, None, "drill-again")
    # The manual's way out of a damaged repository.
    for file in files_in(bucket, "cluster/"):
        bucket.call("DELETE", file)
    site.megam("offsite", "run")
    saved = files_in(bucket, "cluster/snapshots/")
    follow("drill-again", printed, site.megam)
    wait_ended(site, "drill-again")

    follow("note-loss", from_incident(site, None, "note-loss"), site.megam)
    wait_ended(site, "note-loss")
    assert saved and files_in(bucket, "cluster/snapshots/") == saved


# Host names.


def test_a_released_host_goes_to_the_next_organisation_and_one_in_use_stays(site: Site) -> None:
    def file(word: str) -> Path:
        return site.write({"name": site.name(word), "components": [echo("web", ["shop.test"])]})

    site.megam("launch", file("owner"), "--organisation", "first")
    printed = site.megam("launch", file("heir"), "--organisation", "second", expect=1).err
    before = pid_of(site, site.name("owner") + ".web.0")
    follow("release-host", printed, lambda *words: site.megam(*words, expect=1))
    assert pid_of(site, site.name("owner") + ".web.0") == before

    site.megam("destroy", site.name("owner"), "--wait")
    wait_until(lambda: any("unusedSince" in each.value for each in site.keys("/megam/hosts/names/").values()), "the name to be unused")
    printed = site.megam("launch", file("heir"), "--organisation", "second", expect=1).err
    follow("release-host", printed, site.megam)
    site.megam("launch", file("heir"), "--organisation", "second")
    site.wait_settled(site.name("heir"))


# The overview of the page is the only place that gives these.


def problems(platform: Platform) -> list[dict[str, Any]]:
    return platform.admin.ok("GET", "/v2/overview")["problems"]


def test_destroy_removes_an_unreadable_assembly_and_keeps_its_volume(site: Site) -> None:
    name, db = launch(site, "unreadable")
    node = node_of(site, db)
    site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=f"/megam/assemblies/{name}/spec".encode(), value=b"{"), timeout=60)
    with Platform(site) as platform:
        printed = wait_until(lambda: advising("destroy", found := problems(platform)) or Complaint(found), "the advice to destroy")
        follow("destroy", printed, site.megam)
        wait_until(lambda: no_complaint([each for each in problems(platform) if each.get("assembly") == name]), "the problem to end")
    wait_until(lambda: no_complaint([*site.keys(f"/megam/assemblies/{name}/"), *site.runs(name)]), "the assembly to go")
    assert note_of(site, db, node) == "precious"


def test_an_adopted_node_works_again_and_keeps_its_volume(site: Site) -> None:
    name, db = launch(site, "foreign")
    agent = site.agent(node_of(site, db))
    agent.stop()
    [note] = paths_in(agent.data, "agent/cluster*")
    own = site.keys("/megam/cl")["/megam/cluster"].value["id"]
    note.write_text(note.read_text().replace(own, own[::-1]))
    agent.start()
    with Platform(site) as platform:
        printed = wait_until(lambda: advising("adopt-node", found := problems(platform)) or Complaint(found), "the advice to adopt")
        follow("adopt-node", printed, site.megam)
        wait_until(lambda: no_complaint([each for each in problems(platform) if each.get("node") == agent.name]), "the problem to end")
    wait_well(site, name)
    assert list(contents_in(agent.data, f"**/{db}.data/data/note").values()) == [b"precious"]
