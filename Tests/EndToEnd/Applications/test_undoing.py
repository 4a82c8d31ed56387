"""A restore that fails gives a healthy instance its data back, and one command undoes a restore that has worked."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from advice import follow
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from live_folder import paths_in
from test_volumes import BIG, NEVER, PASSWORD, backups, folder, node_of, set_secret
from waiting import wait_until

pytestmark = [pytest.mark.long("applications"), pytest.mark.gulpd_only("it runs no other store")]

BACKUP = {"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}}
PICKY = 'if grep -qs poison "$MEGAM_VOLUME_DATA/note"; then echo "cannot read the note"; exit 1; fi; exec sleep 600'
REPORT = 'echo "MEGAM_RESTORABLE_UNTIL=$(date +%s)" >"$MEGAM_OUTPUTS"'
# It restores nothing but the moment, and refuses one in 2020.
LEDGER = """cd "$MEGAM_VOLUME_DATA"
    grep -qs TO=2020 megam-restore && { echo "the archive has a gap"; exit 1; }
    [ ! -e megam-restore ] || { echo restored >note; rm megam-restore; }
    [ ! -e megam-undo ] || mv megam-undo undone
    trap 'sleep 1; cp "$MEGAM_VOLUME_DATA/note" last-words; exit' TERM
    while :; do sleep 0.2; done"""


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=3, engines=1, lease=10) as made:
        yield made


def saved(site: Site, word: str, note: str, **fields: Any) -> str:
    """Returns an instance whose backup has this note, and whose volume has the note `present`."""
    set_secret(site, site.name(word), "word", PASSWORD)
    db = site.launch(word, site.shell("db", PICKY, volumes=["data"], backup=BACKUP, ready_after="500ms", **fields)) + ".db.0"
    (folder(site, db) / "note").write_text(note)
    site.megam("backups", "run", db, "--wait")
    (folder(site, db) / "note").write_text("present")
    return db


def note_of(site: Site, instance: str) -> str:
    return (folder(site, instance) / "note").read_text().strip()


@pytest.mark.parametrize("restart", ["always", "never"])
@pytest.mark.parametrize("place", ["here", "elsewhere"])
def test_an_instance_that_fails_on_the_restored_data_returns_to_its_own(site: Site, restart: str, place: str) -> None:
    db = saved(site, f"{restart}-{place}", "poison", restart={"when": restart, "backoff": "50ms"})
    home = node_of(site, db)
    target = home if place == "here" else "n3" if home == "n2" else "n2"
    said = site.megam("backups", "restore", db, "--to", target, "--wait", expect=3, deadline=200)
    assert f"request to restore {db}" in said.text and "runs again on the data that it had before" in said.err
    assert node_of(site, db) == home and note_of(site, db) == "present"
    assert site.report(db.split(".")[0], db)["state"] == "running"
    kept = folder(site, db, "data-replaced-*") if place == "here" else folder(site, db, node=target)
    assert (kept / "note").read_text() == "poison"


def largest_pack(site: Site, instance: str) -> Path:
    [repository] = paths_in(site.agent("n1").data, f"**/backups/**/{instance}")
    return max(paths_in(repository, "data/*/*"), key=lambda each: each.stat().st_size)


@pytest.mark.parametrize("place", ["here", "elsewhere"])
@pytest.mark.parametrize("sharers", [1, 2])
def test_no_run_ends_before_its_backup_is_known_to_be_whole(site: Site, place: str, sharers: int) -> None:
    word = f"whole-{place}{sharers}"
    set_secret(site, site.name(word), "word", PASSWORD)
    fields = {"volumes": {"data": {"shared": sharers > 1}}, "ready_after": "100ms"}
    components = [site.shell("db", PICKY, backup=BACKUP, **fields), site.shell("worker", PICKY, **fields)][:sharers]
    name = site.launch(word, *components)
    instances = [f"{name}.db.0", f"{name}.worker.0"][:sharers]
    db, home = instances[0], node_of(site, instances[0])
    target = home if place == "here" else "n3" if home == "n2" else "n2"
    (folder(site, db) / "note").write_text("saved")
    (folder(site, db) / "big").write_bytes(BIG)
    site.megam("backups", "run", name, "--wait")
    (folder(site, db) / "note").write_text("present")
    pids = [site.report(name, each)["pid"] for each in instances]
    pack = largest_pack(site, db)
    whole = pack.read_bytes()
    pack.write_bytes(bytes(len(whole)))

    site.megam("backups", "restore", instances[-1], "--to", target)
    wait_until(lambda: any("/preflights/" in key for key in site.keys("/megam/agents/")), "the fetch to begin")
    site.megam("volumes", "cancel", instances[-1], "--wait")
    assert "its data is unchanged" in site.megam("backups", "restore", instances[-1], "--to", target, "--wait", expect=3, deadline=300).err
    assert [site.report(name, each)["pid"] for each in instances] == pids and note_of(site, db) == "present"

    pack.write_bytes(whole)
    site.megam("backups", "restore", instances[-1], "--to", target, "--wait", deadline=200)
    assert note_of(site, db) == "saved" and {node_of(site, each) for each in instances} == {target}
    site.megam("destroy", name, "--wait")


def test_an_undoing_keeps_what_it_displaces_and_can_be_undone(site: Site) -> None:
    db = saved(site, "undone", "saved")
    assert "no restore or import to undo" in site.megam("backups", "restore", db, "--undo", expect=1).err
    site.megam("backups", "restore", db, "--wait")
    (folder(site, db) / "note").write_text("written since")
    for expected in "present", "written since":
        site.megam("backups", "restore", db, "--undo", "--wait")
        assert note_of(site, db) == expected

    def kept() -> list[str]:
        return [key.rpartition("/")[2] for key in site.keys("/megam/volumes/") if f"{db}:data-replaced-" in key]

    wait_until(lambda: len(kept()) == 1, "the records of the volumes that have returned to go")
    site.megam("volumes", "rm", *kept())
    assert "was deleted" in site.megam("backups", "restore", db, "--undo", expect=1).err
    assert note_of(site, db) == "written since"


def test_an_undoing_after_a_restore_that_changed_nothing_leaves_an_earlier_one_alone(site: Site) -> None:
    db = saved(site, "earlier", "saved")
    site.megam("backups", "restore", db, "--wait")
    wait_until(lambda: backups(site, db)["isListed"], "the node to read the repository again")
    site.megam("secrets", "rm", db.split(".")[0], "word")
    site.megam("backups", "restore", db, "--wait", expect=3, deadline=200)
    assert "no restore or import to undo" in site.megam("backups", "restore", db, "--undo", expect=1).err
    assert note_of(site, db) == "saved"


def test_a_node_that_returns_with_later_writes_is_named_and_the_advice_saves_them(site: Site, tmp_path: Path) -> None:
    db = saved(site, "returned", "saved", on_disconnect="stop")
    name, lost = db.split(".")[0], site.agent(node_of(site, db))
    lost.kill()
    wait_until(lambda: not site.keys(f"/megam/agents/{lost.name}/alive"), "the node to be lost")
    site.megam("backups", "restore", db, "--wait", deadline=200)
    lost.start()
    site.wait_up()
    [step] = [each["next"] for each in site.megam("why", name, "--json", expect=None).json["findings"] if "export" in each["next"]]
    follow("export-volume", step, site.megam, FILE=tmp_path / "later.tar")
    assert b"present" in (tmp_path / "later.tar").read_bytes() and note_of(site, db) == "saved"
    site.megam("backups", "restore", db, "--undo", "--wait")
    assert node_of(site, db) == lost.name and note_of(site, db) == "present"


def test_a_restore_that_has_served_is_not_taken_back_for_another_instances_crashes(site: Site) -> None:
    fields = {"count": 2, "volumes": ["data"], "archive": {"to": "elsewhere"}, "restart": {"when": "always", "backoff": "500ms"}}
    script = f'[ "$MEGAM_INDEX" = 0 ] || [ ! -e "$MEGAM_VOLUME_DATA/megam-restore" ] || exit 1; {REPORT}; {LEDGER}'
    name = site.launch("served", site.shell("db", script, ready_after="300ms", env={"RESTORE_UNDO": ""}, **fields))
    assert "data that it had before" not in site.megam("backups", "restore", name, "--wait", expect=3, deadline=200).err
    assert note_of(site, f"{name}.db.0") == "restored"
    site.megam("destroy", name, "--wait")


def test_a_component_with_an_archive_returns_as_a_whole_and_ends_before_it_is_destroyed(site: Site) -> None:
    fields = {"count": 2, "volumes": ["data"], "archive": {"to": "elsewhere"}, "restart": {"when": "always", "backoff": "50ms"}}
    name = site.launch("ledger", site.shell("db", f"{REPORT}; {LEDGER}", ready_after="300ms", env={"RESTORE_UNDO": ""}, **fields))
    instances = [f"{name}.db.0", f"{name}.db.1"]
    for instance in instances:
        (folder(site, instance) / "note").write_text("present")
    said = site.megam("backups", "restore", name, "--from", "2020-01-02T00:00:00Z", "--wait", expect=3, deadline=200).err
    assert "runs again on the data that it had before" in said
    assert [note_of(site, each) for each in instances] == ["present"] * 2
    assert len({(folder(site, each) / "undone").read_text() for each in instances}) == 1

    site.megam("backups", "restore", name, "--wait")
    assert [note_of(site, each) for each in instances] == ["restored"] * 2
    site.megam("backups", "restore", name, "--undo", "--wait")
    assert [note_of(site, each) for each in instances] == ["present"] * 2

    words = folder(site, instances[0]) / "last-words"
    words.unlink()
    site.megam("destroy", name)
    wait_until(lambda: not site.assignments(name), "the assignments to go")
    assert words.exists(), "the run has lost its assignment, and with it its archive, before it had ended"
