"""The content of volumes in a secure cluster whose agents are root: owners, and the user as whom restic and tar work."""

import json
import tarfile
from pathlib import Path

import pytest
from live_folder import paths_in
from test_secure_components import Component, Scene, running  # noqa: F401
from waiting import wait_until

pytestmark = [pytest.mark.long("security"), pytest.mark.needs_root("the agents change users"), pytest.mark.gulpd_only("etcd has no secure clusters")]

BACKUP = {"schedule": "0 0 29 2 *", "to": "node:voter", "password": {"secret": "word"}}


def launch(scene: Scene, name: str, **fields: object) -> Component:
    password = scene.processes.directory / "password"
    password.write_text("the-password-of-the-repository")
    scene.megam("secrets", "set", name, "word", "--file", password)
    return scene.launch(name, volumes=["data"], **{"backup": BACKUP, **fields})


def test_a_workers_volume_is_read_and_written_without_root(running: Scene, tmp_path: Path) -> None:  # noqa: F811
    scene, db = running, launch(running, "confined")
    db('cd "$MEGAM_VOLUME_DATA"; echo first >file; chmod 640 file')
    scene.megam("backups", "run", "confined.main.0", "--wait")
    db('echo second >"$MEGAM_VOLUME_DATA/file"')
    scene.megam("backups", "restore", "confined.main.0", "--wait")
    assert db('cd "$MEGAM_VOLUME_DATA"; cat file; stat -c %a file; test -O file && echo mine').split() == ["first", "640", "mine"]

    [volume] = paths_in(scene.data("worker"), "agent/volumes/*/confined.main.0.data/data")
    (volume / "of-root").touch(mode=0o600)
    assert "Permission denied" in scene.megam("volumes", "export", "confined.main.0:data", tmp_path / "refused.tar", check=False)
    assert not list(tmp_path.iterdir())
    with tarfile.open(tmp_path / "root.tar", "w") as file:
        member = tarfile.TarInfo("program")
        member.mode = 0o4755
        file.addfile(member)
    scene.megam("volumes", "import", "confined.main.0:data", tmp_path / "root.tar", "--wait")
    assert (volume / "program").stat().st_uid == volume.stat().st_uid != 0


def test_restics_cache_is_closed_to_the_components_user_and_ends_with_the_backup(running: Scene) -> None:  # noqa: F811
    before = 'cd "$MEGAM_VOLUME_DATA"; touch begun; until [ -e go ]; do sleep 0.1; done'
    scene, db = running, launch(running, "cached", backup=BACKUP | {"before": ["sh", "-c", before]})
    scene.megam("backups", "run", "cached.main.0")
    wait_until(lambda: db('ls "$MEGAM_VOLUME_DATA"') == "begun", "the backup to begin")
    user = int(db("id -u"))
    [cache] = paths_in(scene.data("worker"), "agent/backup-caches/default/*/restic")
    assert cache.stat().st_uid == user and "No such file" in db(f"ls {cache}")
    # Some nodes cannot hide their folders from a component.
    assert "Permission denied" in scene.run("setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", "ls", cache, check=False)
    db('touch "$MEGAM_VOLUME_DATA/go"')
    wait_until(lambda: "verifiedAt" in scene.megam("backups", "list", "cached", "--json"), "the backup to pass its check")
    wait_until(lambda: not cache.parent.exists(), "the cache to be deleted")


def test_owners_and_modes_survive_a_restore_a_move_and_an_import(running: Scene, tmp_path: Path) -> None:  # noqa: F811
    scene = running
    scene.permit("root")
    db, instance = launch(scene, "owners", user="root", requirements={}), "owners.main.0"
    db.node = next(row["node"] for row in json.loads(scene.megam("volumes", "--json")) if row["instance"] == instance)
    look = 'cd "$MEGAM_VOLUME_DATA"; stat -c "%n %u %g %a" . *'
    db('cd "$MEGAM_VOLUME_DATA"; mkdir d; touch f; chown 70:71 d .; chown 999:5 f; chmod 2750 d; chmod 4711 f')
    before = db(look)
    assert before.split("\n") == [". 70 71 700", "d 70 71 2750", "f 999 5 4711"]
    scene.megam("backups", "run", instance, "--wait")
    scene.megam("backups", "restore", instance, "--wait")
    assert db(look) == before
    for _ in "there", "back":
        scene.megam("move", instance, "--with-data", "--wait")
        db.node = "voter" if db.node == "worker" else "worker"
        assert db(look) == before
    scene.megam("volumes", "export", f"{instance}:data", tmp_path / "owners.tar")
    scene.megam("volumes", "import", f"{instance}:data", tmp_path / "owners.tar", "--wait")
    assert db(look) == before
