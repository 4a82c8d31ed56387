"""The catalogue's PostgreSQL without a cluster: what clients get, inputs that take effect, and one unbroken archive."""

import json
import os
import re
import shutil
import signal
import time
from pathlib import Path

import pytest
from conftest import released_tree
from entry_scene import IMAGE, Instance, Scene, as_input, image_layers, scene  # noqa: F401
from laptop import PATIENCE
from live_folder import paths_in
from stalling_disk import own_disk, stalled
from waiting import holds_for, wait_until

pytestmark = pytest.mark.long("archive")

NOTES = "SELECT string_agg(note, ' ') FROM orders"


def admit(instance: Instance, *names: str) -> None:
    instance.bind(MEGAM_CLIENTS=json.dumps({name: f"word-of-{name}" for name in names}))
    wait_until(lambda: instance.outputs.get("CLIENTS") == ",".join(sorted(names)), "the clients to be ready", seconds=PATIENCE)


def ask(instance: Instance, user: str, statements: str, database: str | None = None, options: str = "") -> str:
    """As a client, over the network."""
    return instance.sql(statements, f"postgresql://{user}:word-of-{user}@{instance.address}/{database or user}{options}", check=False)


def note(instance: Instance, text: str) -> float:
    """Adds a row in a segment of its own, and returns a time behind its commit."""
    instance.sql(f"CREATE TABLE IF NOT EXISTS orders (note text); INSERT INTO orders VALUES ('{text}'); SELECT pg_switch_wal()")
    return time.time()


def promoted(instance: Instance) -> Instance:
    """Patroni calls an instance the primary as soon as it has the lock."""
    wait_until(lambda: instance.sql("SELECT pg_is_in_recovery()", check=False) == "f", f"{instance.name} to take writes", seconds=PATIENCE)
    return instance


def archived(scene: Scene, name: str = "db") -> Instance:  # noqa: F811
    primary = scene.database(name, **scene.bucket.inputs)[0].start().serve()
    primary.await_restorable()
    return primary


def test_clients_get_what_the_official_image_gives(scene: Scene) -> None:  # noqa: F811
    db = scene.database("db")[0].start().serve()
    admit(db, "shop", "blog")
    assert ask(db, "shop", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", options="?sslmode=require") == "t"
    assert ask(db, "shop", "SELECT 1", options="?sslmode=disable") == ask(db, "shop", "SELECT 1", "postgres") == "1"
    assert ask(db, "shop", "SELECT string_agg(x, '' ORDER BY x) FROM unnest('{b,Z,a,é,A}'::text[]) x") == "aAbéZ"
    assert ask(db, "shop", "CREATE EXTENSION vector; SELECT '[3,4]'::vector <-> '[0,0]'") == "5"
    assert ask(db, "shop", "CREATE EXTENSION postgis; SELECT ST_Distance('POINT(3 4)'::geometry, 'POINT(0 0)')") == "5"

    assert ask(db, "shop", "CREATE DATABASE queue TEMPLATE template0;\n\\c queue\nCREATE TABLE jobs AS SELECT 7; TABLE jobs") == "7"
    assert "permission denied" in ask(db, "blog", "SELECT 1", "shop")
    assert "permission denied" in ask(db, "blog", "SELECT 1", "queue")

    admit(db, "shop", "blog", "acme_wiki")
    assert ask(db, "acme_wiki", "CREATE EXTENSION vector; SELECT 1") == "1"
    assert "no pg_hba.conf entry" in ask(db, "acme_wiki", "SELECT 1", "queue")
    assert "permission denied" in ask(db, "acme_wiki", "CREATE EXTENSION postgis")
    assert "permission denied" in ask(db, "acme_wiki", "CREATE DATABASE more")
    assert db.outputs.keys() == {"CLIENTS"}, "without an archive it reports no backups"
    assert db.sql("SELECT count(*) FROM pg_replication_slots; SHOW max_wal_size").split() == ["0", "1GB"]


def halt_the_care_of_clients(primary: Instance) -> None:
    """The keeper fails at a count that is no number, before it looks at any database."""
    primary.bind(MEGAM_COUNT="none")
    wait_until(lambda: "ERROR: clients: invalid literal" in primary.log, "the keeper to stop", seconds=PATIENCE)


def assert_copies_are_closed(primary: Instance, replica: Instance, *templates: str) -> None:
    """`shop` copies each template. The copy has PostgreSQL's default rights, and still only its owner gets in."""
    halt_the_care_of_clients(primary)
    copies = [f"copy_of_{template}" for template in templates]
    for template, copy in zip(templates, copies):
        assert ask(primary, "shop", f"CREATE DATABASE {copy} TEMPLATE {template};\n\\c {copy}\nSELECT 1", "postgres") == "1"
        assert primary.sql(f"SELECT datacl IS NULL FROM pg_database WHERE datname = '{copy}'") == "t"
        assert "permission denied for database" in ask(primary, "blog", "SELECT 1", copy)
    wait_until(lambda: ask(replica, "shop", "SELECT 1", copies[-1]) == "1", "the replica to have the copies", seconds=PATIENCE)
    for copy in copies:
        assert "permission denied for database" in ask(replica, "blog", "SELECT 1", copy)


def test_a_new_database_is_never_open_to_other_clients(scene: Scene) -> None:  # noqa: F811
    db, replica = scene.database("db", 2)
    db.start().serve()
    replica.start().serve("sync")
    admit(db, "shop", "blog", "wiki")
    ask(db, "shop", "CREATE TABLE orders AS SELECT 'first' AS note")
    assert_copies_are_closed(db, replica, "template0", "template1", "shop")
    assert db.sql("SELECT datallowconn FROM pg_database WHERE datname = 'template0'") == "f"
    assert ask(db, "shop", "CREATE DATABASE latin TEMPLATE template0 ENCODING LATIN1 LOCALE 'C';\n\\c latin\nSELECT 1") == "1"

    # A grant counts only for the user that it names, and an emptied database keeps its check.
    assert ask(db, "shop", "GRANT CONNECT ON DATABASE latin TO wiki; DROP SCHEMA public CASCADE", "latin") == ""
    assert ask(db, "wiki", "SELECT 1", "latin") == db.sql("SELECT 1", "latin") == "1"
    assert "permission denied for database" in ask(db, "blog", "SELECT 1", "latin")

    # A replica cannot run the check at the level serializable.
    level = "?options=-cdefault_transaction_isolation%3D"
    assert ask(db, "shop", "SELECT 1", options=f"{level}serializable") == "1"
    assert "serializable mode in a hot standby" in ask(replica, "shop", "SHOW port", options=f"{level}serializable")
    assert ask(replica, "shop", "SELECT 1", options=f"{level}repeatable%5C%20read") == "1"

    assert "megam_check_login" not in db.run("pg_dump", "--username=shop", "shop").stdout + db.run("pg_dumpall").stdout
    db.run("sh", "-ec", "pg_dump -Fc shop | database import wiki")
    assert ask(db, "wiki", NOTES) == "first"


def test_the_databases_of_0_5_get_the_login_check(scene: Scene, tmp_path: Path) -> None:  # noqa: F811
    [db] = scene.database("db", **scene.bucket.inputs)
    db.image = released_tree("0.5", tmp_path / "tree") / "cluster/catalogue/postgres/image"
    admit(db.start().serve(), "shop", "blog")
    owners_settings = "ALTER DATABASE shop SET default_transaction_read_only = on; ALTER DATABASE shop SET role = shop"
    assert ask(db, "shop", f"CREATE DATABASE sealed IS_TEMPLATE true ALLOW_CONNECTIONS false; {owners_settings}") == ""
    db.await_restorable()
    db.stop()
    db.image = IMAGE
    admit(db.start().serve(), "shop", "blog")
    assert db.sql("SELECT string_agg(datname, ' ' ORDER BY datname) FROM pg_database WHERE NOT datallowconn") == "sealed template0"
    db.run("database", "archive")
    assert_copies_are_closed(db, db, "template0", "template1", "shop", "sealed")

    restored = scene.restore("restored", "db").serve()
    admit(restored, "shop", "blog")
    assert ask(restored, "shop", "CREATE DATABASE later;\n\\c later\nSELECT 1", "postgres") == "1"
    assert restored.sql("SELECT datname FROM pg_database WHERE NOT dathasloginevt") == "postgres"


def test_an_input_that_would_not_take_effect_fails_the_start(scene: Scene) -> None:  # noqa: F811
    db = archived(scene)
    db.sql("ALTER SYSTEM SET jit = off")
    db.stop()
    for name, value, words in [
        ("SETTINGS", "work_memory=8MB", "refuses work_memory"),
        ("SETTINGS", "work_mem=plenty", "refuses work_mem"),
        ("SETTINGS", "max_connections=10", "at least 25"),
        ("SETTINGS", "wal_keep_size=8192kB", "at least 16"),
        ("SETTINGS", "port=5433", "the entry decides port"),
        ("SETTINGS", "archive_command=true", "the entry decides archive_command"),
        ("SETTINGS", "work-mem=8MB", "underscores"),
        ("SETTINGS", "jit=on", "ALTER SYSTEM RESET jit"),
        ("ARCHIVE_SECRET_KEY", "a-typing-error", "403"),
        ("ARCHIVE_URL", scene.bucket.inputs["ARCHIVE_URL"].replace("databases", "other"), "NoSuchBucket"),
        ("ARCHIVE_PASSWORD", "another-word", "archive-password: it does not open"),
        ("RESTORE_FROM", "db", "an update does not replace the data"),
    ]:
        former = db.variables.get(name, "")
        assert words in db.start(**{name: value}).refusal()
        db.variables[name] = former

    scene.bucket.stop()
    db.start(SETTINGS="Work_Mem=8MB wal_keep_size=64MB track_commit_timestamp=on").serve()
    assert db.sql("SHOW work_mem; SHOW wal_keep_size; SHOW track_commit_timestamp").split() == ["8MB", "64MB", "on"]
    db.await_output("MEGAM_BACKUP_FAULT", "unable to connect")
    assert db.outputs["MEGAM_RESTORABLE_UNTIL"] == "unknown"
    began = time.time()
    scene.bucket.start()
    db.await_restorable(began)
    assert "MEGAM_BACKUP_FAULT" not in db.outputs


def test_a_name_leads_to_one_history(scene: Scene) -> None:  # noqa: F811
    db = archived(scene)
    early = note(db, "first")
    note(db, "second")
    db.run("database", "archive")
    assert "still writes to this archive" in scene.restore("db", "db").refusal()
    assert "another database named db" in scene.database("db", **scene.bucket.inputs)[0].start().refusal()
    assert "choose a later moment" in scene.restore("old", "db", early - 3600).refusal()
    assert "has not reached restore-to" in scene.restore("new", "db", early + 3600).refusal()
    db.kill()

    drill = scene.restore("drill", "db", early).serve()
    assert drill.sql(NOTES) == "first" and "restore: done; the last commit" in drill.log
    drill.await_restorable()
    drill.kill()
    assert "another database named drill" in scene.restore("drill", "db").refusal()

    again = scene.restore("db", "db", early).serve()
    again.await_restorable()
    note(again, "third")
    again.run("database", "archive")
    again.kill()
    assert scene.restore("latest", "db").serve().sql(NOTES) == "first third"
    assert scene.restore("former", "db", early).serve().sql(NOTES) == "first"
    assert scene.restore("chosen", f"db/{min(os.listdir(scene.bucket.files / 'prod/db'))}").serve().sql(NOTES) == "first second"


def test_a_restore_has_all_rows_or_fails(scene: Scene) -> None:  # noqa: F811
    db = archived(scene)
    moments = [note(db, str(number)) for number in range(3)]
    hole = db.sql("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    # More than pgBackRest fetches ahead.
    db.sql("\n".join(f"INSERT INTO orders VALUES ('{number}'); SELECT pg_switch_wal();" for number in range(3, 300)))
    db.run("database", "archive")
    db.kill()

    whole = scene.restore("whole", "db")
    wait_until(lambda: "consistent recovery state" in whole.log or whole.has_ended, "the replay to begin", seconds=PATIENCE)
    scene.bucket.stop()
    wait_until(lambda: "the bucket does not give" in whole.log or whole.has_ended, "the replay to miss the bucket", seconds=PATIENCE)
    scene.bucket.start()
    assert whole.serve().sql("SELECT count(*) FROM orders") == "300"
    whole.kill()

    [file] = paths_in(scene.bucket.files, f"prod/db/*/archive/*/*/*/{hole}-*")
    shutil.rmtree(file)
    assert f"lacks the file {hole}" in scene.restore("latest", "db").refusal()
    assert f"lacks the file {hole}" in scene.restore("late", "db", time.time()).refusal()
    [part] = scene.database("part", RESTORE_FROM="db", RESTORE_TO="gap", **scene.bucket.inputs)
    assert part.start().serve().sql(NOTES) == "0 1 2"
    assert scene.restore("early", "db", moments[1]).serve().sql(NOTES) == "0 1"


def test_the_loss_of_the_bucket_is_reported(scene: Scene) -> None:  # noqa: F811
    db = archived(scene)
    shutil.rmtree(scene.bucket.files / "prod")
    lost = note(db, "kept")
    db.await_output("MEGAM_BACKUP_FAULT", "have vanished")
    moment = db.await_restorable(lost)
    assert scene.restore("copy", "db", moment).serve().sql(NOTES) == "kept"
    assert db.log.count("archive: a backup") == 2

    # A running backup holds this lock.
    db.run("flock", "/tmp/pgbackrest/postgres-backup-1.lock", "database", "archive")
    db.sql("ALTER SYSTEM SET archive_command = 'true'; SELECT pg_reload_conf()")
    unsaved = note(db, "unsaved")
    db.await_output("MEGAM_BACKUP_FAULT", "ALTER SYSTEM")
    assert int(db.outputs["MEGAM_RESTORABLE_UNTIL"]) < unsaved


def test_a_base_backup_that_has_lost_a_file_counts_no_more_and_is_made_anew(scene: Scene) -> None:  # noqa: F811
    db = archived(scene)
    promised = int(db.outputs["MEGAM_RESTORABLE_SINCE"])
    assert not db.outputs.get("MEGAM_BACKUP_FAULT")
    db.stop()
    [bundle] = paths_in(scene.bucket.files / "prod", "**/*F/bundle/1")
    shutil.rmtree(bundle)
    db.start().serve()
    kept = note(db, "kept")
    db.await_output("MEGAM_BACKUP_FAULT", "has lost files")
    moment = db.await_restorable(kept)
    assert int(db.outputs["MEGAM_RESTORABLE_SINCE"]) > promised
    assert scene.restore("copy", "db", moment).serve().sql(NOTES) == "kept"


def test_the_next_primary_sends_the_log_that_has_waited(scene: Scene) -> None:  # noqa: F811
    """The primary is lost with its backlog, after the replica's checkpoints would have dropped that log."""
    first, second = scene.database("db", 2, SETTINGS="max_connections=120 wal_keep_size=16MB", **scene.bucket.inputs)
    first.start().serve().await_restorable()
    second.start().serve("sync")
    wait_until(lambda: second.sql("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'archive'") == "1", "the replica's slot")
    scene.bucket.change_key()
    moment = note(first, "waited")
    first.sql("INSERT INTO orders VALUES ('later'); SELECT pg_switch_wal();\n" * 40 + "CHECKPOINT")
    first.await_output("MEGAM_BACKUP_FAULT", "403")
    assert int(first.outputs["MEGAM_RESTORABLE_UNTIL"]) < moment
    second.sql("CHECKPOINT")

    second.stop()
    first.await_output("MEGAM_FAULT", "writes have hung")
    second.start(SETTINGS="max_connections=60", **scene.bucket.inputs).serve("sync")
    wait_until(lambda: "MEGAM_FAULT" not in first.outputs, "writes to go on")
    first.kill()
    second.serve()
    wait_until(lambda: second.sql("SHOW max_connections", check=False) == "60", "the lower limit to take effect", seconds=PATIENCE)
    first.start(SETTINGS="max_connections=60", **scene.bucket.inputs).serve("sync")
    second.await_restorable(moment)
    second.run("database", "check-archive")
    assert "MEGAM_BACKUP_FAULT" not in second.outputs
    assert scene.restore("copy", "db", moment).serve().sql(NOTES) == "waited"


def test_the_lock_of_a_lost_primary_is_freed_but_not_that_of_a_slow_one(scene: Scene) -> None:  # noqa: F811
    first, second = scene.database("db", 2)
    first.start().serve()
    second.start().serve("sync")
    with first.frozen():
        holds_for(lambda: "the lock is freed" in second.log, 15, "a primary whose machine answers must keep its lock")
    primary = wait_until(lambda: next((each for each in (first, second) if each.passes("primary")), None), "a primary", seconds=PATIENCE)
    replica = second if primary is first else first
    replica.serve("sync")
    # The keeper looks at its own role every five seconds.
    holds_for(lambda: replica.passes("primary"), 6, "the roles must stay")
    primary.namespace.ip("link set eth0 down")
    assert "the lock is freed" in replica.serve().log


def test_writes_go_on_when_the_disk_of_the_synchronous_replica_or_of_the_primary_stalls(scene: Scene) -> None:  # noqa: F811
    first, stalling, third = scene.database("db", 3)
    disk = stalling.folder / "volume"
    with own_disk(disk):
        first.start().serve()
        stalling.start().serve("sync")
        third.start().serve("async")
        with stalled(disk):
            note(first, "one")
            assert "replication timeout" in first.log and first.sql("SHOW wal_sender_timeout") == "15s"

        third.stop()
        stalling.serve("sync")
        third.start().serve("async")
        first.run("database", "hand-over")
        note(promoted(stalling), "two")
        successor = wait_until(lambda: next((each for each in (first, third) if each.passes("sync")), None), "a successor", seconds=PATIENCE)
        with stalled(disk):
            note(promoted(successor), "three")
        wait_until(lambda: stalling.has_ended, "the former primary to end")
        assert "the disk has not synced" in stalling.log
        stalling.start().serve("replica")
        wait_until(lambda: stalling.sql(NOTES, check=False) == "one two three", "the former primary to follow", seconds=PATIENCE)


def test_a_primary_waits_out_a_stall_that_holds_up_the_store_too(scene: Scene) -> None:  # noqa: F811
    primary, replica = scene.database("db", 2)
    disk = primary.folder / "volume"
    with own_disk(disk):
        primary.start().serve()
        replica.start().serve("sync")
        scene.store.send_signal(signal.SIGSTOP)
        try:
            with stalled(disk):
                holds_for(lambda: re.findall(".*the disk has not synced.*", primary.log), 35, "the primary should wait")
            note(primary, "one")
        finally:
            scene.store.send_signal(signal.SIGCONT)


def test_the_copy_for_a_replica_may_fall_silent_for_longer_than_a_replica(scene: Scene) -> None:  # noqa: F811
    primary = scene.database("db")[0].start().serve()
    program = json.loads(primary.run("cat", "/run/database/patroni.json").stdout)["postgresql"]["bin_name"]["pg_basebackup"]
    primary.run("sh", "-c", f"setsid {program} --pgdata=/tmp/copy --checkpoint=fast --max-rate=32k >/dev/null 2>&1 & echo $! >/tmp/copy.pid")
    streams = "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'pg_basebackup' AND state = 'streaming'"
    wait_until(lambda: primary.sql(streams) == "1", "the copy to stream the log", seconds=PATIENCE)
    primary.run("bash", "-c", 'kill -STOP -- "-$(cat /tmp/copy.pid)"')
    holds_for(lambda: primary.sql(streams) != "1" and "it has ended", 20, "the silent stream should stay")


def test_an_order_replaces_the_database_once_whichever_instance_founds_it(scene: Scene) -> None:  # noqa: F811
    old = archived(scene)
    moment = note(old, "wanted")
    note(old, "mistake")
    old.stop()
    ended = time.time()
    first, second = scene.database("db", 2, **scene.bucket.inputs, MEGAM_PREFIX=old.variables["MEGAM_PREFIX"])
    for instance in first, second:
        (instance.folder / "volume").mkdir(parents=True)
        (instance.folder / "volume/megam-restore").write_text(f"ID=a\nTO={as_input(moment)}\n")
    assert first.start().serve().sql(NOTES) == "wanted"
    note(first, "new")
    assert second.start().serve("sync").sql(NOTES) == "wanted new"
    first.await_restorable()
    assert int(first.outputs["MEGAM_RESTORABLE_SINCE"]) <= moment + 1, "the replaced life can still be restored"
    assert len(first.outputs["MEGAM_RESTORABLE_GAPS"].split()) == 1
    assert scene.restore("undone", "db", ended).serve().sql(NOTES) == "wanted mistake"


def test_the_former_volumes_return_after_a_failed_and_after_a_finished_restore(scene: Scene) -> None:  # noqa: F811
    former = scene.database("db", 2, **scene.bucket.inputs)
    former[0].start().serve()
    former[1].start().serve("sync")
    former[0].await_restorable()
    moment = note(former[0], "wanted")
    note(former[0], "later")
    former[0].run("database", "archive")

    def restore(order: str, to: str) -> Instance:
        for instance in reversed(former):
            instance.stop()
        new, _ = scene.database("db", 2, **scene.bucket.inputs, MEGAM_PREFIX=former[0].variables["MEGAM_PREFIX"])
        (new.folder / "volume").mkdir(parents=True)
        (new.folder / "volume/megam-restore").write_text(f"ID={order}\nTO={to}\n")
        return new.start()

    def undo(order: str) -> Instance:
        # The replica comes first, and must not found a database of its own.
        for instance in reversed(former):
            (instance.folder / "volume/megam-undo").write_text(f"ID=un{order}\nUNDOES={order}\n")
            instance.start()
        primary = wait_until(lambda: next((each for each in former if each.passes("primary")), None), "a primary", seconds=PATIENCE)
        next(each for each in former if each is not primary).serve("sync")
        primary.await_restorable()
        return primary

    failed = restore("a", "2020-01-01T00:00:00.000Z")
    wait_until(lambda: "does not reach back" in failed.log, "the restore to fail", seconds=PATIENCE)
    failed.kill()
    primary = undo("a")
    note(primary, "returned")
    assert primary.sql(NOTES) == "wanted later returned"

    restored = restore("b", as_input(moment))
    assert restored.serve().sql(NOTES) == "wanted"
    restored.await_restorable()
    restored.stop()
    primary = undo("b")
    note(primary, "undone")
    primary.run("database", "archive")
    assert not primary.outputs.get("MEGAM_BACKUP_FAULT")
    assert scene.restore("again", "db").serve().sql(NOTES) == "wanted later returned undone"


def test_a_database_of_0_4_is_taken_over_with_its_archive(scene: Scene, tmp_path: Path) -> None:  # noqa: F811
    old, other = instances = scene.database("db", 2, **scene.bucket.inputs)
    for instance in instances:
        instance.image = released_tree("0.4", tmp_path / instance.name.replace("instance", "tree")) / "cluster/catalogue/postgres/image"
    old.start().serve()
    other.start().serve("sync")
    admit(old, "shop", "blog")
    wait_until(lambda: "archive: a backup" in old.log, "a base backup", seconds=PATIENCE)
    time.sleep(1)
    moment = note(old, "before")
    note(old, "between")
    old.run("database", "archive")
    assert scene.restore("early", "db").serve().sql(NOTES) == "before between"
    scene.instances[-1].kill()

    for instance in other, old:
        instance.run("database", "hand-over")
        instance.stop()
        instance.image = IMAGE
        instance.start().serve("sync")
        assert re.search("pg_hba.conf|permission denied", ask(instance, "blog", "SELECT 1", "shop"))
    admit(other, "shop", "blog", "wiki")
    assert ask(other, "wiki", "SELECT 'Z' < 'a'") == "t", "a rollback's image has no other locale"
    assert "permission denied" in ask(other, "blog", "SELECT 1", "shop")
    other.await_restorable()
    note(other, "after")
    other.run("database", "archive")
    assert scene.restore("then", "db", moment).serve().sql(NOTES) == "before"
    assert scene.restore("now", "db").serve().sql(NOTES) == "before between after"
