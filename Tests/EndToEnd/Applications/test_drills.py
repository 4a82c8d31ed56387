"""Drills: a backup is restored into a trial copy and checked, and a useless one is found before anybody needs it."""

import base64
import json
import signal
import sqlite3
import urllib.parse
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from advice import advising, follow
from container_harness import busybox_layer
from harness import Processes
from launch_harness import Programs
from minio_harness import MinIO
from trial_scene import BACKUP, BUCKET, INFIX, DrillScene, container, running_drill_scene
from waiting import wait_until

pytestmark = [pytest.mark.long("buckets"), pytest.mark.gulpd_only("etcd has no secure clusters"), pytest.mark.needs_root("it makes hosts")]

# Only the original writes, so a copy is healthy only with restored data.
FILL = "head -c 2000000 /dev/urandom >/data/film; for n in $(seq 30); do echo $n >/data/photo$n; done; echo row >/data/rows"
SERVE = f'[ -n "$MEGAM_TRIAL" ] || {{ {FILL}; }}; touch /tmp/up; exec sleep 9000'
HAS_ROWS = {"command": ["test", "-s", "/data/rows"], "interval": "1s"}
# It passes on any data, so only the drill's own checks can find a fault.
IS_UP = {"command": ["test", "-e", "/tmp/up"], "interval": "1s"}
DATA = {"data": {"path": "/data"}}
WITH_COPY = DATA | {"copy": {"path": "/copy"}}


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[DrillScene]:
    with running_drill_scene(programs, module_processes) as scene:
        yield scene


@pytest.fixture
def scene(running: DrillScene) -> Iterator[DrillScene]:
    yield running
    running.ask_megam("offsite", "drills", "on", "--every=7d", "--up-to=10GiB")
    for key in running.keys("/megam/assemblies/"):
        if key.endswith("/spec") and INFIX not in key:
            running.ask_megam("destroy", key.split("/")[3], "--volumes", "--wait")
    running.await_removal()


def launch(scene: DrillScene, name: str, **fields: Any) -> None:
    """Launches the component `app`, and backs it up. A field that is None is left out."""
    chosen = {"volumes": DATA, "health": HAS_ROWS, "backup": BACKUP} | fields
    scene.launch(name, {"app": container(SERVE, **{field: value for field, value in chosen.items() if value is not None})})
    wait_until(lambda: scene.ask_megam("exec", "-n", f"{name}.app", "--", "test", "-e", "/tmp/up", expect=None).code == 0, "the data")
    scene.back_up(name)


def result(scene: DrillScene, name: str, *words: str, expect: int = 0) -> dict[str, Any]:
    return scene.drill(name, "-o", "json", *words, expect=expect).json["result"]


def row(scene: DrillScene, name: str | None) -> dict[str, Any]:
    """The entry of `megam status` for an assembly, or for the cluster."""
    return next(each for each in scene.ask_megam("status", "-o", "json").json["drills"] if each.get("assembly") == name)


def failed_drills(scene: DrillScene) -> list[dict[str, Any]]:
    incidents = scene.ask_megam("incidents", "-o", "json").json
    return [each for each in incidents if each["kind"] == "drill-failed" and "recoveredAt" not in each]


def packs(scene: DrillScene, repository: str) -> list[str]:
    found = [f"/{BUCKET}/{each.split()[0]}" for each in scene.bucket_files(f"{repository}/data/")]
    assert found
    return found


def test_a_drill_restores_checks_and_discards_a_copy(scene: DrillScene) -> None:
    launch(scene, "shop")
    saved = scene.bucket_files("volumes/default/shop")
    assert "shop: none yet" in scene.ask_megam("status").out
    said = scene.drill("shop").out
    assert "shop: restored and checked in" in said and "32 files" in said
    assert "shop: restored and checked" in scene.ask_megam("status").out
    scene.await_removal()
    assert scene.bucket_files("volumes/default/shop") == saved


@pytest.mark.parametrize("place", ["node", "s3"])
def test_a_copy_restores_from_a_place_with_secrets_of_its_own(scene: DrillScene, place: str) -> None:
    name, secrets = f"at-{place}", {"password": "open-sesame"}
    backup: dict[str, Any] = BACKUP | {"to": "node:vm1"}
    if place == "s3":
        backup["to"] = f"s3:{scene.minio.make_bucket('own')}"
        secrets |= {"access-key": MinIO.access_key, "secret-key": MinIO.secret_key}
    for secret, value in secrets.items():
        scene.ask_megam("secrets", "set", name, secret, text=value)
        backup[secret] = {"secret": secret}
    launch(scene, name, backup=backup)
    has_no_secret = "! env | grep -e " + " -e ".join(secrets.values())
    assert result(scene, name, "--", "sh", "-c", has_no_secret)["outcome"] == "checked"


@pytest.mark.parametrize("damage", ["garbled", "deleted"])
def test_a_damaged_repository_fails_the_drill_and_opens_an_incident(scene: DrillScene, damage: str) -> None:
    launch(scene, damage)
    for pack in packs(scene, f"volumes/default/{damage}.app.0"):
        if damage == "deleted":
            scene.minio.call("DELETE", pack)
        else:
            scene.minio.call("PUT", pack, body="x" * 3_000_000)
    problem = result(scene, damage, expect=3)["problem"]
    assert problem["kind"] == "restore-failed" and problem["text"].count("cannot be restored") == 1
    assert "cannot be restored" in scene.ask_megam("backups", "list", damage).out
    assert f"{damage}: failed" in scene.ask_megam("status").out
    [incident] = wait_until(lambda: [each for each in failed_drills(scene) if each.get("name") == damage], "the incident")

    follow("repair-backups", problem["text"], lambda *words: scene.ask_megam(*words, "--wait"))
    follow("drill-again", incident["next"], scene.ask_megam)
    assert row(scene, damage)["verdict"]["outcome"] == "checked"
    wait_until(lambda: incident["id"] not in [each["id"] for each in failed_drills(scene)], "the incident to end")


def test_a_truncated_dump_fails_the_drill_until_a_whole_one_is_saved(scene: DrillScene) -> None:
    dump = "printf '%s\\n' -- '-- PostgreSQL database dump' 'COPY orders FROM stdin;' | cat - /data/end >/copy/shop.sql; true"
    launch(scene, "dumped", volumes=WITH_COPY, health=IS_UP, backup=BACKUP | {"before": ["sh", "-c", dump], "volumes": ["copy"]})
    problem = result(scene, "dumped", expect=3)["problem"]
    assert problem["kind"] == "truncated" and "shop.sql" in json.dumps(problem)

    scene.ask_megam("exec", "-n", "dumped.app", "--", "sh", "-c", "echo '-- PostgreSQL database dump complete' >/data/end")
    scene.back_up("dumped")
    assert "not on its dump" in scene.drill("dumped").out
    assert result(scene, "dumped", "--", "grep", "orders", "/copy/shop.sql")["outcome"] == "checked"


def test_a_drill_opens_each_database_and_fails_for_a_damaged_one(scene: DrillScene, tmp_path: Path) -> None:
    with closing(sqlite3.connect(tmp_path / "notes")) as database:
        database.executescript("CREATE TABLE notes (text); CREATE INDEX texts ON notes (text); INSERT INTO notes VALUES ('precious')")
    whole = (tmp_path / "notes").read_bytes()
    launch(scene, "opened")
    # The index no longer fits the row, and the file keeps its length.
    for content, expect in (whole, 0), (whole.replace(b"precious", b"precioux", 1), 3):
        script = "mkdir -p /data/a/b/c; base64 -d >/data/a/b/c/any-name"
        scene.ask_megam("exec", "opened.app", "--", "sh", "-c", script, text=base64.b64encode(content).decode())
        scene.back_up("opened")
        found = result(scene, "opened", expect=expect)
        assert "any-name in the backup of data is damaged" in found["problem"]["text"] if expect else found["outcome"] == "checked"


def test_a_look_between_two_backups_finds_a_lost_file(scene: DrillScene) -> None:
    launch(scene, "holed")
    scene.ask_megam("offsite", "run")
    # The loss of the cluster's own repository has the nodes look at once, and not within the hour.
    for entry in scene.bucket_files("cluster/"):
        scene.minio.call("DELETE", f"/{BUCKET}/{entry.split()[0]}")
    scene.minio.call("DELETE", packs(scene, "volumes/default/holed.app.0")[0])
    scene.ask_megam("offsite", "run")
    printed = wait_until(lambda: advising("repair-backups", scene.ask_megam("incidents", "-o", "json").json), "the advice to repair")
    follow("repair-backups", printed, lambda *words: scene.ask_megam(*words, "--wait"))
    assert result(scene, "holed")["outcome"] == "checked"
    for incident in scene.ask_megam("incidents", "-o", "json").json:
        if incident["kind"] == "backups-lost" and "recoveredAt" not in incident:
            follow("note-loss", incident["next"], scene.ask_megam)


def test_an_emptied_bucket_is_an_incident_until_a_person_has_seen_it(scene: DrillScene) -> None:
    def losses() -> list[dict[str, Any]]:
        return [each for each in scene.ask_megam("incidents", "-o", "json").json if each["kind"] == "backups-lost" and "recoveredAt" not in each]

    launch(scene, "emptied")
    scene.ask_megam("offsite", "run")
    for entry in scene.bucket_files():
        scene.minio.call("DELETE", f"/{BUCKET}/{entry.split()[0]}")
    scene.ask_megam("offsite", "run")
    wait_until(lambda: len(losses()) == 2, "the incidents of the cluster and of the volume")
    assert scene.ask_megam("backups", "list", "emptied", "-o", "json").json[0]["backups"] == []
    scene.back_up("emptied")
    for incident in losses():
        follow("note-loss", incident["next"], scene.ask_megam)
    wait_until(lambda: not losses(), "the incidents to end")


def test_the_backups_of_a_renamed_component_are_drilled_and_restored_on_a_worker(scene: DrillScene) -> None:
    def deploy(service: str) -> None:
        fields = "image: localhost/busybox, pull_policy: never, command: [sleep, '9000'], restart: always, stop_signal: SIGKILL"
        project = scene.first.directory / "renamed"
        project.mkdir(exist_ok=True)
        (project / "compose.yaml").write_text(f"services:\n  {service}: {{{fields}, volumes: ['data:/data']}}\nvolumes: {{data: }}\n")
        scene.ask_megam("deploy", project)

    deploy("web")
    scene.ask_megam("exec", "-n", "renamed.web", "--", "sh", "-c", "echo precious >/data/note")
    scene.back_up("renamed")
    deploy("app")
    scene.ask_megam("exec", "-n", "renamed.app", "--", "sh", "-c", "echo spoiled >/data/note")
    scene.ask_megam("backups", "restore", "renamed", "--wait")
    assert scene.ask_megam("exec", "-n", "renamed.app", "--", "cat", "/data/note").out == "precious\n"
    assert result(scene, "renamed", "--", "grep", "precious", "/data/note")["outcome"] == "checked"
    scene.back_up("renamed")
    assert len(scene.ask_megam("backups", "list", "renamed", "-o", "json").json[0]["backups"]) == 2


def test_a_command_that_copies_the_wrong_folder_fails_the_drill(scene: DrillScene) -> None:
    backup = BACKUP | {"before": ["cp", "/etc/passwd", "/copy/"], "volumes": {"data": "copy"}}
    launch(scene, "mistaken", volumes=WITH_COPY, health=IS_UP, backup=backup)
    assert result(scene, "mistaken", expect=3)["problem"]["kind"] == "incomplete"


def test_a_volume_beside_the_images_data_fails_the_drill(scene: DrillScene) -> None:
    query = urllib.parse.urlencode({"fromSrc": "-", "repo": "localhost/stateful", "changes": "VOLUME /data"})
    for engine in scene.engines.values():
        engine.call("POST", f"/images/create?{query}", busybox_layer())
    app = {
        "image": "localhost/stateful", "pull_policy": "never", "restart": "always", "stop_signal": "SIGKILL", "volumes": ["kept:/date"],
        "command": ["/bin/sh", "-c", f"echo note >/date/note; {SERVE}".replace("$", "$$")],
        "healthcheck": {"test": ["CMD", *IS_UP["command"]], "interval": "1s"}, "x-megam": {"backup": BACKUP},
    }  # fmt: skip
    file = scene.first.directory / "compose.yaml"
    file.write_text(json.dumps({"name": "misplaced", "services": {"app": app}, "volumes": {"kept": {}}}))
    scene.ask_megam("launch", file, "--wait")
    scene.back_up("misplaced")
    assert result(scene, "misplaced", expect=3)["problem"]["kind"] == "wrong-folder"


def test_without_a_health_check_only_a_command_checks(scene: DrillScene) -> None:
    launch(scene, "plain", health=None)
    assert "plain: restored, not checked" in scene.drill("plain").out

    failed = scene.drill("plain", "--keep", "--", "sh", "-c", "echo too few orders; exit 7", expect=3)
    assert "too few orders" in failed.err
    [copy] = [name for name in scene.copies() if name in failed.out]
    assert scene.ask_megam("exec", "-n", f"{copy}.app", "--", "cat", "/data/rows").out == "row\n"
    scene.drill("plain", "--cancel")
    scene.await_removal()

    assert "later drills of plain run: grep row" in scene.drill("plain", "--save", "--", "grep", "row", "/data/rows").out
    assert "grep row /data/rows" in scene.ask_megam("backups", "list", "plain").out
    said = scene.drill("plain").out
    assert "the saved command: grep row" in said and "plain: restored and checked" in said


def test_ctrl_c_leaves_the_drill_of_the_project_running(scene: DrillScene, processes: Processes) -> None:
    launch(scene, "left")
    project = processes.directory / "left"
    project.mkdir()
    (project / "megam.yaml").write_text(json.dumps({"name": "left", "components": {"app": container(SERVE)}}))
    argv = scene.as_root(scene.programs.megam, "--endpoints", scene.url, "backups", "drill", "--", "sleep", "9000")
    waiting = processes.start(argv, "drill", env=scene.environment, cwd=project)
    log = processes.directory / "drill.log"
    wait_until(lambda: "drilling left as" in log.read_text(), "the drill to be stored")
    waiting.send_signal(signal.SIGINT)
    assert waiting.wait(60) == 130 and "megam backups drill left --cancel" in log.read_text()
    assert "ending 1 drill" in scene.drill("left", "--cancel").out


def test_an_update_that_adds_a_backup_of_a_copy_fails_no_backup(scene: DrillScene) -> None:
    """The old run is slow to stop, so the volume of the copy comes long after the assignment."""
    slow = container("trap '' TERM; exec sleep 9000", volumes=DATA, backup="none") | {"stop-signal": "SIGTERM"}
    scene.launch("added", {"app": slow})
    backup = BACKUP | {"before": ["cp", "/etc/passwd", "/copy/"], "volumes": {"data": "copy"}}
    scene.ask_megam("update", scene.write("added", {"app": container(SERVE, volumes=WITH_COPY, backup=backup)}))

    def first_attempt() -> list[dict[str, Any]]:
        states = scene.ask_megam("backups", "list", "added", "-o", "json").json
        return [each for each in states if each.get("isListed") or "failure" in each]

    [state] = wait_until(first_attempt, "the repository to be read")
    assert "failure" not in state


def test_a_drill_without_room_says_so(scene: DrillScene) -> None:
    launch(scene, "large", requirements={"labels": {"vm2": "yes"}, "memory": "5GiB"})
    assert "large: no room" in scene.drill("large", expect=1).err
    assert "large: no room" in scene.ask_megam("status").out
    assert scene.copies() == []


def test_the_cluster_drills_by_itself_up_to_a_size(scene: DrillScene) -> None:
    assert "weekly, up to 10GiB" in scene.ask_megam("offsite").out
    launch(scene, "weekly")
    launch(scene, "spared")
    scene.drill("spared", "--off")
    assert "spared: none yet (regular drills are off)" in scene.ask_megam("status").out and "isOff" not in row(scene, "weekly")
    scene.ask_megam("offsite", "drills", "on", "--every=1m", "--up-to=1MiB")
    skipped = wait_until(lambda: row(scene, "weekly").get("last"), "the first drill")
    assert (skipped["outcome"], skipped["problem"]["kind"]) == ("skipped", "too-large")
    scene.ask_megam("offsite", "drills", "on", "--up-to=1GiB")
    assert wait_until(lambda: row(scene, "weekly").get("verdict"), "a drill within the size")["outcome"] == "checked"
    assert wait_until(lambda: row(scene, None).get("verdict"), "the cluster's drill")["outcome"] == "checked"
    assert "last" not in row(scene, "spared")


def test_wrong_orders_are_refused_with_their_reason(scene: DrillScene) -> None:
    process = {"command": ["sleep", "9000"], "ready-after": "100ms", "volumes": ["data"], "backup": BACKUP}
    scene.launch("bare", {"app": process})
    assert "is a process" in scene.drill("bare", expect=1).err
    assert "bare: not copied: app is a process" in scene.ask_megam("status").out
    scene.launch("pair", {"web": container("exec sleep 9000"), "db": container("exec sleep 9000")})
    assert "--component" in scene.drill("pair", "--", "true", expect=2).err
    assert "no component" in scene.drill("pair", "--component=wep", "--", "true", expect=1).err
    assert "only one of" in scene.drill("pair", "--on", "--off", expect=2).err
    assert result(scene, "pair", expect=1)["problem"]["kind"] == "no-backup"
    assert "a minute" in scene.ask_megam("offsite", "drills", "on", "--every=1s", expect=2).err
    assert "with a unit" in scene.ask_megam("offsite", "drills", "on", "--up-to=5", expect=2).err


def test_the_clusters_own_backup_is_opened_and_checked(scene: DrillScene) -> None:
    """It comes last, because it ruins the cluster's repository."""
    assert "the cluster: restored and checked" in scene.ask_megam("backups", "drill", "--cluster").out
    for pack in packs(scene, "cluster"):
        scene.minio.call("PUT", pack, body="x" * 3_000_000)
    failed = scene.ask_megam("backups", "drill", "--cluster", expect=3)
    assert "cannot be restored" in failed.err and scene.ask_megam("offsite", "key").out.strip() not in failed.text
    assert not (scene.first.directory / "data/agent/offsite-drill").exists()
    wait_until(lambda: failed_drills(scene), "the incident")
