"""The content of volumes: exports, imports, moves with data, backups by restic, and restores."""

import io
import json
import os
import random
import shutil
import socket
import subprocess
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cloud_drivers import installed
from harness import Processes, Server, clean_environment, free_ports
from launch_harness import Answer, Programs, Site, live_runs, running_site
from live_folder import paths_in
from lossy import compile_c
from platform_harness import Platform
from waiting import LIMIT_SECONDS, wait_until

pytestmark = pytest.mark.long("features")

NEVER = "0 0 29 2 *"
PASSWORD = "correct-horse-of-the-repository"
BIG = random.Random(1).randbytes(2_500_000)
POSTGRES = """set -e; PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
    [ -e "$MEGAM_VOLUME_DATA/PG_VERSION" ] || initdb -D "$MEGAM_VOLUME_DATA" -U shop --no-locale --no-sync -A trust
    exec postgres -D "$MEGAM_VOLUME_DATA" -h 127.0.0.1 -p "$PORT" -k "" -c shared_buffers=16MB -c dynamic_shared_memory_type=mmap"""
BASE_BACKUP = 'find "$MEGAM_VOLUME_COPY" -mindepth 1 -delete && pg_basebackup -h 127.0.0.1 -p "$PORT" -U shop -c fast -D "$MEGAM_VOLUME_COPY"'


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=3, engines=1, lease=30) as site, Platform(site) as made:
        yield made


@pytest.fixture
def site(platform: Platform) -> Site:
    return platform.site


def through(platform: Platform, *arguments: object, expect: int = 0) -> Answer:
    """Runs megam through the gateway."""
    environment = clean_environment(MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token, XDG_CONFIG_HOME=str(platform.directory))
    done = subprocess.run([platform.site.programs.megam, *map(str, arguments)], capture_output=True, text=True, timeout=200, env=environment)
    assert done.returncode == expect, done.stdout + done.stderr
    return Answer(done.returncode, done.stdout, done.stderr)


def set_secret(site: Site, assembly: str, name: str, value: str) -> None:
    path = site.processes.directory / "secret"
    path.write_text(value)
    site.megam("secrets", "set", assembly, name, "--file", path)


def node_of(site: Site, instance: str) -> str:
    [node] = [node for node, of in site.assignments() if of == instance]
    return node


def folder(site: Site, instance: str, volume: str = "data", node: str | None = None) -> Path:
    [found] = paths_in(site.agent(node or node_of(site, instance)).data, f"**/volumes/*/{instance}.{volume}/data")
    return found


def launch(site: Site, word: str, on: str | None = None, **fields: Any) -> str:
    """Returns an instance with the volume `data`."""
    name = site.launch(word, site.shell("db", "exec sleep 600", volumes=["data"], ready_after="10ms", **fields))
    if on and node_of(site, f"{name}.db.0") != on:
        site.megam("move", f"{name}.db.0", "--to", on, "--without-data", "--wait")
    return f"{name}.db.0"


def fill(path: Path) -> None:
    (path / "empty").mkdir(mode=0o750)
    (path / "big").write_bytes(BIG)
    (path / "big").chmod(0o604)
    (path / os.fsdecode(b"caf\xe9")).write_text("not UTF-8")
    (path / "link").symlink_to("/etc/hostname")


def content(path: Path) -> dict[str, tuple]:
    def read(each: Path) -> object:
        return each.readlink() if each.is_symlink() else each.is_file() and each.read_bytes()

    return {str(each.relative_to(path)): (each.lstat().st_mode, each.lstat().st_uid, read(each)) for each in [path, *paths_in(path)]}


def backups(site: Site, instance: str) -> dict[str, Any]:
    return site.megam("backups", "list", instance.split(".")[0], "--json").json[0]


def archive(path: Path, *members: tuple[str, bytes, str]) -> Path:
    """Writes a tar file of members that have a name, a type and the target of a link."""
    with tarfile.open(path, "w") as file:
        for name, kind, target in members:
            member = tarfile.TarInfo(name)
            member.type, member.linkname, member.size = kind, target, int(kind == tarfile.REGTYPE)
            file.addfile(member, io.BytesIO(b"x"))
    return path


def test_a_volume_is_exported_imported_and_moved_and_nothing_is_lost(platform: Platform, site: Site, tmp_path: Path) -> None:
    db = launch(site, "travels")
    fill(folder(site, db))
    before = content(folder(site, db))
    through(platform, "volumes", "export", f"{db}:data", tmp_path / "data.tar")
    assert "exists" in site.megam("volumes", "export", f"{db}:data", tmp_path / "data.tar", expect=2).err

    (folder(site, db) / "later").write_text("later")
    through(platform, "volumes", "import", f"{db}:data", tmp_path / "data.tar", "--wait")
    assert content(folder(site, db)) == before
    assert (folder(site, db, "data-replaced-*") / "later").exists()
    assert f"{db}:data-replaced-" in site.megam("volumes").out

    # In a secure cluster n2 is a worker.
    origin = node_of(site, db)
    assert "--with-data" in site.megam("move", db, expect=1).err
    through(platform, "move", db, "--with-data", "--to", "n3" if origin == "n2" else "n2", "--wait")
    assert node_of(site, db) != origin and content(folder(site, db)) == content(folder(site, db, node=origin)) == before
    audited = " ".join(json.dumps(entry) for entry in platform.admin.items("/v2/audit"))
    assert "/exports" in audited and "/imports/" in audited


def test_a_drain_with_data_moves_each_volume_and_deletes_only_its_original(platform: Platform, site: Site) -> None:
    kept, first, second = (launch(site, word, on="n3") for word in ("kept", "first", "second"))
    site.megam("move", kept, "--with-data", "--wait")
    for db in first, second:
        fill(folder(site, db))
    before = content(folder(site, first))
    try:
        through(platform, "drain", "n3", "--with-data", "--wait")
        assert content(folder(site, first)) == content(folder(site, second)) == before
        wait_until(lambda: not any(paths_in(site.agent("n3").data, f"**/{db}.data") for db in (first, second)), "the originals to go")
        assert folder(site, kept, node="n3").exists()
    finally:
        site.megam("drain", "n3", "--cancel")


@pytest.mark.long("applications")
def test_an_unreadable_file_is_named_by_an_export_and_a_restore(platform: Platform, site: Site, tmp_path: Path) -> None:
    set_secret(site, site.name("closed"), "word", PASSWORD)
    db = launch(site, "closed", backup={"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}})
    (folder(site, db) / "unreadable").write_text("text")
    (folder(site, db) / "unreadable").chmod(0)
    assert "unreadable" in through(platform, "volumes", "export", f"{db}:data", tmp_path / "data.tar", expect=1).err
    assert "incomplete" in through(platform, "backups", "run", db, "--wait", expect=1).err
    answer = through(platform, "backups", "restore", db, "--wait")
    assert "this backup lacks files" in answer.out + answer.err


def test_a_bad_archive_changes_nothing_and_writes_nowhere_else(site: Site, tmp_path: Path) -> None:
    db, outside = launch(site, "guarded"), tmp_path / "outside"
    outside.mkdir()
    (outside / "there").write_text("mine")
    (folder(site, db) / "kept").touch()
    before, pid = content(folder(site, db)), site.report(db.split(".")[0], db)["pid"]
    file, link, hard = tarfile.REGTYPE, tarfile.SYMTYPE, tarfile.LNKTYPE
    whole = archive(tmp_path / "whole.tar", ("a", file, ""), ("b", file, "")).read_bytes()
    (tmp_path / "cut.tar").write_bytes(whole[:1024])
    (tmp_path / "text.tar").write_text("no archive\n" * 200)
    for bad in [
        archive(tmp_path / "up.tar", (f"{'../' * 20}{outside}/new", file, "")),
        archive(tmp_path / "through.tar", ("out", link, str(outside)), ("out/new", file, "")),
        archive(tmp_path / "hard.tar", ("in", hard, f"{outside}/there"), ("in", file, "")),
        archive(tmp_path / "device.tar", ("disk", tarfile.BLKTYPE, "")),
        tmp_path / "cut.tar",
        tmp_path / "text.tar",
    ]:
        site.megam("volumes", "import", f"{db}:data", bad, expect=1)
    site.megam("drain", node_of(site, db))
    assert "is drained" in site.megam("volumes", "import", f"{db}:data", tmp_path / "whole.tar", expect=1).err
    site.megam("drain", node_of(site, db), "--cancel")
    assert paths_in(outside) == [outside / "there"] and (outside / "there").read_text() == "mine"
    assert content(folder(site, db)) == before and site.report(db.split(".")[0], db)["pid"] == pid
    assert [each.name for each in folder(site, db).parent.parent.glob(f"{db}*")] == [f"{db}.data"]


@pytest.mark.long("applications")
@pytest.mark.open_cluster("a certificate would not outlast the wrong clock")
def test_a_restore_takes_the_last_backup_after_a_clock_was_ahead(server: Server, programs: Programs, processes: Processes) -> None:
    ahead, library = processes.directory / "ahead", compile_c("ahead.c", processes.directory / "ahead.so", "-shared", "-fPIC")

    def prepare(site: Site) -> None:
        usual = site.agents[0].argv
        site.agents[0].argv = lambda: ["env", f"LD_PRELOAD={library}", f"AHEAD={ahead}", *usual()]

    with running_site(server, programs, processes, prepare, agents=1, engines=1, lease=30) as site:
        set_secret(site, site.name("dated"), "word", PASSWORD)
        db = launch(site, "dated", backup={"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}})
        ahead.touch()
        for text in "older", "newer":
            (folder(site, db) / "note").write_text(text)
            site.megam("backups", "run", db, "--wait")
            ahead.unlink(missing_ok=True)
        assert len(backups(site, db)["backups"]) == 2, "the command has not waited for its own backup"
        site.megam("backups", "restore", db, "--wait")
        assert (folder(site, db) / "note").read_text() == "newer"


@pytest.mark.long("applications")
def test_backups_on_another_node_are_pruned_verified_and_restored(platform: Platform, site: Site) -> None:
    name = site.name("kept")
    before = 'echo "the secret is $WORD"; test ! -e "$MEGAM_VOLUME_DATA/refuse" && date +%s%N >"$MEGAM_VOLUME_DATA/stamp"'
    backup = {"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}, "before": ["sh", "-c", before]}
    set_secret(site, name, "word", PASSWORD)
    db = launch(site, "kept", on="n2", secrets={"WORD": {"secret": "word"}}, backup=backup | {"keep": {"last": 2}, "verify": "100%"})
    assert "has no backup" in site.megam("backups", "restore", db, expect=1).err
    fill(folder(site, db))
    states = []
    for _ in range(3):
        through(platform, "backups", "run", db, "--wait")
        states.append(content(folder(site, db)))
    times = backups(site, db)["backups"]
    assert len(times) == 2

    (folder(site, db) / "refuse").touch()
    assert "before" in site.megam("backups", "run", db, "--wait", expect=1).err
    assert "the secret is ***" in site.megam("why", name, expect=None).out and backups(site, db)["backups"] == times
    through(platform, "backups", "restore", db, "--from", times[1], "--wait")
    assert content(folder(site, db)) == states[1] != states[2]
    assert (folder(site, db, "data-replaced-*") / "refuse").exists()

    wait_until(lambda: backups(site, db)["backups"] == times, "the repository to be read again")
    [repository] = paths_in(site.agent("n1").data, f"**/backups/**/{db}")
    pack = max(paths_in(repository, "data/*/*"), key=lambda each: each.stat().st_size)
    pack.write_bytes(bytes(pack.stat().st_size))
    assert "verification" in site.megam("backups", "run", db, "--wait", expect=1, deadline=200).err
    present, pid = content(folder(site, db)), site.report(name, db)["pid"]
    assert "its data is unchanged" in site.megam("backups", "restore", db, "--wait", expect=3, deadline=200).err
    assert site.report(name, db)["pid"] == pid and content(folder(site, db)) == present
    wait_until(lambda: not paths_in(site.agent("n2").data, "**/volumes/*/*+partial-*"), "the fetched files to be deleted")

    # For a stopped instance there is no run to protect, so its restore waits.
    site.megam("stop", name, "--wait")
    site.megam("backups", "restore", db)
    site.megam("start", name)
    wait_until(lambda: "volumes cancel" in site.megam("why", name, expect=None).out, "the restore to fail", seconds=200)
    site.megam("volumes", "cancel", db, "--wait")
    assert content(folder(site, db)) == present
    assert all(PASSWORD not in program.log for program in site.agents + site.engines)


@pytest.mark.long("applications")
def test_a_restore_takes_the_backup_that_it_names_although_another_was_under_way(site: Site) -> None:
    set_secret(site, site.name("named"), "word", PASSWORD)
    db = launch(site, "named", backup={"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}})
    (folder(site, db) / "note").write_text("sound")
    site.megam("backups", "run", db, "--wait")
    [time] = backups(site, db)["backups"]
    [repository] = paths_in(site.agent("n1").data, f"**/backups/**/{db}")

    def restic(*arguments: str) -> str:
        command = ["restic", "--no-cache", "--repo", str(repository), *arguments]
        return subprocess.check_output(command, cwd=folder(site, db).parent, env=clean_environment(RESTIC_PASSWORD=PASSWORD), text=True)

    # A backup has its snapshot in the repository well before its node has verified and reported it.
    (folder(site, db) / "note").write_text("damaged")
    [saved] = json.loads(restic("snapshots", "--json"))
    restic("backup", "--host", saved["hostname"], "--tag", "data", "--time", "2100-01-01 00:00:00", "data")
    said = site.megam("backups", "restore", db, "--wait")
    assert f"goes back to {time[:19]}Z" in said.out + said.err
    assert (folder(site, db) / "note").read_text() == "sound"


@pytest.mark.long("applications")
def test_a_restore_waits_until_the_node_has_read_the_repository(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=2, engines=1, lease=120) as site:
        name = site.name("unread")
        set_secret(site, name, "word", PASSWORD)
        backup = {"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}}
        db = launch(site, "unread", on="n2", backup=backup)
        (folder(site, db) / "note").write_text("saved")
        site.megam("backups", "run", db, "--wait")
        site.megam("destroy", name, "--volumes", "--wait")
        wait_until(lambda: not site.keys("/megam/volumes/"), "the volume and its list of backups to go")

        set_secret(site, name, "word", PASSWORD)
        site.megam("drain", "n1")
        node = site.agent("n2").freeze()
        site.launch("unread", site.shell("db", "exec sleep 600", volumes=["data"], backup=backup), wait=False)
        wait_until(lambda: site.assignments(name), "the instance to be placed")
        assert "has not read the repository yet" in site.megam("backups", "restore", db, expect=1).err
        command, log = site.start_megam("backups", "restore", db, "--wait")
        wait_until(lambda: "waiting for the node" in log.read_text() or command.poll() is not None, "megam to find no backup")
        node.thaw()
        assert command.wait(LIMIT_SECONDS) == 0, log.read_text()
        assert (folder(site, db) / "note").read_text() == "saved"


@pytest.mark.long("applications")
def test_an_instance_whose_restore_finds_no_backup_starts_empty_on_the_last_node(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=2, engines=1, lease=10) as site:
        set_secret(site, site.name("young"), "word", PASSWORD)
        db = launch(site, "young", on="n2", backup={"schedule": NEVER, "to": "node:n1", "password": {"secret": "word"}})
        wait_until(lambda: "no backup yet" in site.megam("backups", "list", site.name("young")).out, "the repository to be made")
        site.agent("n2").kill()
        wait_until(lambda: not site.keys("/megam/agents/n2/alive"), "the node to be lost")
        site.megam("backups", "restore", db)
        wait_until(lambda: "has no backup" in site.megam("why", site.name("young"), expect=None).out, "the restore to fail")
        site.megam("move", db, "--without-data", "--wait")
        assert node_of(site, db) == "n1" and not list(folder(site, db).iterdir())
        site.agent("n2").start()
        site.wait_up()


@pytest.fixture
def s3(processes: Processes) -> str:
    """Returns the address of a bucket."""
    [port] = free_ports(1)
    environment = {"PATH": "/usr/bin", "HOME": str(processes.directory), "AWS_EC2_METADATA_DISABLED": "true"}
    processes.start([installed("moto") / "bin/python", "-m", "moto.server", "-H", "127.0.0.1", "-p", port], "moto", env=environment)

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_until(listens, "moto to listen", seconds=200)
    return f"s3:http://127.0.0.1:{port}/backups"


@pytest.mark.long("applications")
def test_the_application_runs_again_from_the_last_backup_after_its_databases_node_is_destroyed(
    server: Server, programs: Programs, processes: Processes, s3: str
) -> None:
    with running_site(server, programs, processes, agents=3, engines=1, lease=10) as site:
        name, secrets = site.name("shop"), {"password": PASSWORD, "access-key": "dummy-access", "secret-key": "dummy-secret"}
        for secret, value in secrets.items():
            set_secret(site, name, secret, value)
        backup = {"schedule": "* * * * *", "to": s3, "before": ["sh", "-c", BASE_BACKUP], "volumes": {"data": "copy"}}
        database = site.shell(
            "db", POSTGRES, volumes=["data", "copy"], ports=["sql"], backup=backup | {each: {"secret": each} for each in secrets},
            health={"command": ["sh", "-c", 'pg_isready -h 127.0.0.1 -p "$PORT"'], "interval": "1s", "timeout": "20s", "grace": "2m"},
        )  # fmt: skip
        orders = processes.directory / "orders"
        script = f"""q() {{ psql -h 127.0.0.1 -p "$DB_PORT" -U shop postgres -qAtc "$1"; }}
            q "create table if not exists orders as select 'order ' || md5(random()::text) as text" &&
            q "table orders" >{orders}.new && mv {orders}.new {orders} && exec sleep 600"""
        site.launch("shop", database, site.shell("web", script, binds=["db"], ready_after="10ms"))
        db = f"{name}.db.0"
        wait_until(orders.exists, "the first order")
        placed, seen = orders.read_text(), backups(site, db).get("attemptedAt", "")

        def has_nightly_backup() -> bool:
            now = backups(site, db)
            return now.get("attemptedAt", "") > seen and now.get("verifiedAt", "") > now["attemptedAt"] and bool(now["backups"])

        wait_until(has_nightly_backup, "a backup by the schedule", seconds=200)

        lost = site.agent(node_of(site, db)).kill()
        for run in (run for runs in live_runs(site.tag).values() for run in runs if run.node == lost.name):
            subprocess.run(["kill", "-KILL", str(run.guard), *map(str, run.pids)], check=False)
        shutil.rmtree(lost.data, ignore_errors=True)
        wait_until(lambda: f"megam backups restore {db}" in site.megam("why", name, expect=None).out, "why to name the command")
        orders.unlink()

        site.megam("backups", "restore", db, "--wait", deadline=200)
        wait_until(lambda: orders.exists() and not site.unsettled(name), "the application to run again")
        assert orders.read_text() == placed and placed.startswith("order ")
        logs = "".join(program.log for program in site.agents + site.engines)
        assert not [value for value in secrets.values() if value in logs]


@pytest.mark.long("applications")
def test_a_members_backups_go_to_a_bucket_and_come_back_by_restic(server: Server, programs: Programs, processes: Processes, s3: str) -> None:
    def prepare(site: Site) -> None:
        flags = ["--backup-dir", processes.directory / "backups", "--backup-interval", "2s", "--backup-keep", "20", "--backup-to", s3]
        site.store.members[0].flags = [*site.store.members[0].flags, *flags]

    with running_site(server, programs, processes, prepare, agents_in_members=True, engines=1, lease=30) as site:
        wait_until(lambda: "megam secrets set gulp-store password" in site.agents[0].log, "the log to name the secret")
        for secret, value in {"access-key": "dummy", "secret-key": "dummy", "password": PASSWORD}.items():
            set_secret(site, "gulp-store", secret, value)
        wait_until(lambda: "uploaded a backup" in site.agents[0].log, "an upload", seconds=200)
        assert PASSWORD not in site.agents[0].log
        keys = {"RESTIC_PASSWORD": PASSWORD, "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "PATH": "/usr/bin"}
        target = processes.directory / "restored"
        restore = ["restic", "--no-cache", "--no-lock", "-r", f"{s3}/m1", "restore", "latest", "--target", target]
        subprocess.run(restore, env=keys, check=True)
    [file] = target.iterdir()
    subprocess.run([Path(programs.gulpd).parent / "gulpctl", "snapshot", "status", file], check=True)
