"""On a cluster with a bucket, databases are backed up unasked. One command undoes a mistake, and one the loss of everything."""

import subprocess
import time

import pytest
from database_scene import WAIT, Database, db, slim_debian  # noqa: F401
from guide import Guide
from internet import ADDRESS
from laptop import PATIENCE
from minio_harness import MinIO
from test_losses import another
from waiting import wait_until

pytestmark = pytest.mark.long("restore")

KEYS = {"MEGAM_S3_ACCESS_KEY": MinIO.access_key, "MEGAM_S3_SECRET_KEY": MinIO.secret_key}
WIKI = """
name: wiki
services:
  db:
    image: postgres:15
    restart: always
    environment: {POSTGRES_USER: wiki, POSTGRES_PASSWORD: open-sesame}
    healthcheck: {test: pg_isready -h 127.0.0.1 -U wiki, interval: 2s, start_period: 2m}
    volumes: [data:/var/lib/postgresql/data]
volumes:
  data:
"""


def through_forward(db: Database, target: str, login: str, statement: str) -> str:  # noqa: F811
    """Runs a statement from the laptop, as `USER:PASSWORD`."""
    laptop = db.laptop
    with subprocess.Popen([laptop.program, "forward", target, "0:5432"], env=laptop.environment, stdout=subprocess.PIPE, text=True) as forward:
        try:
            assert forward.stdout
            url = f"postgresql://{login}@{forward.stdout.readline().split()[0]}/{login.partition(':')[0]}"
            return subprocess.check_output(["psql", "-XAtq", url, "-c", statement], text=True, timeout=PATIENCE).strip()
        finally:
            forward.kill()


def await_archive(db: Database, after: str = "") -> None:  # noqa: F811
    wait_until(lambda: db.laptop.json("backups", "list", "db")[0]["own"].get("until", "") > after, "the archive to reach on", seconds=PATIENCE)


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def undo_a_dropped_table(db: Database, login: str) -> None:  # noqa: F811
    guide = Guide(db.laptop, "postgres", db.laptop.folder, {"--name db2": "--name db2 --input instances=1"})
    await_archive(db)
    # It is larger than one part of an upload, and than one piece of a download.
    through_forward(db, "db.postgres", login, "CREATE TABLE orders AS SELECT id, gen_random_uuid() FROM generate_series(1, 600000) AS id")
    db.run("db", "pgbackrest", "backup", "--type=diff")
    acks = list(db.client.acks)
    # The moment has whole seconds, and must lie between the two statements.
    time.sleep(2)
    guide.substitutes["2027-01-31T09:30:00Z"] = now()
    time.sleep(1)
    db.sql("DROP TABLE orders")

    guide.type("backups restore db --from")
    assert through_forward(db, "db.postgres", login, "SELECT count(*) FROM orders") == "600000"
    db.client.judge(set(db.sql("SELECT id FROM rows").split()), acks)
    assert db.laptop.megam("volumes").stdout.count("data-replaced-") == 3
    db.client.acks.clear()
    db.client.await_writes(time.monotonic())

    guide.type("restore-to")
    assert db.sql("SELECT count(*) FROM orders", "db2") == "600000"
    db.laptop.megam("destroy", "db2", "--volumes", *WAIT)


def restore_the_latest(db: Database) -> None:  # noqa: F811
    """The last writes before the end of the former runs are in the archive too."""
    began = time.monotonic()
    db.laptop.megam("backups", "restore", "db", *WAIT)
    db.client.await_writes(time.monotonic())
    print(f"a restore in place pauses writes for {db.client.longest_pause(began):.0f} s", flush=True)
    db.judge()


def test_databases_are_backed_up_unasked_and_come_back_by_one_command(db: Database) -> None:  # noqa: F811
    laptop = db.laptop
    bucket = f"s3:{MinIO(db.internet.processes, host=ADDRESS).make_bucket('backups')}/shop"
    db.internet.serve_redis()
    db.create_cluster()
    assert "no bucket" in laptop.megam("catalogue", "launch", "redis", "--name", "cache", *WAIT).stderr
    assert laptop.json("status")["withoutBackup"] == ["cache.redis"]
    laptop.environment |= KEYS
    laptop.megam("offsite", "set", bucket)
    key = laptop.megam("offsite", "key").stdout.strip()
    laptop.megam("update", "cache", *WAIT)
    laptop.megam("backups", "run", "cache.redis.0", *WAIT)

    (laptop.folder / "wiki.yaml").write_text(WIKI)
    assert "consistent copy" in laptop.megam("launch", str(laptop.folder / "wiki.yaml"), *WAIT).stderr
    through_forward(db, "wiki", "wiki:open-sesame", "CREATE TABLE pages AS SELECT 'home'")
    laptop.megam("backups", "run", "wiki.db.0", *WAIT)

    db.launch("db", "--input", "settings=work_mem=7MB max_connections=120")
    db.client.launch()
    login = "shop:" + laptop.megam("exec", "-n", "shop.writer", "--", "sh", "-c", "echo $PGPASSWORD").stdout.strip()
    undo_a_dropped_table(db, login)
    restore_the_latest(db)

    assert "warning" not in laptop.megam("offsite", "run").stderr
    # The cluster's backup is older than these rows.
    db.client.await_writes(time.monotonic())
    acks = list(db.client.acks)
    await_archive(db, after=now())
    assert laptop.json("status")["withoutBackup"] == []
    lost = laptop.cloud.machines().values()
    # A deletion takes a while, in which the other two voters would replace the first.
    for machine in lost:
        machine.kill()
    for machine in lost:
        laptop.cloud.call("delete", owner=machine.owner, id=machine.id)

    db.laptop = second = another(laptop, "second")
    second.environment |= KEYS | {"MEGAM_RECOVERY_KEY": key}
    began = time.monotonic()
    assert "warning" not in second.megam("clusters", "restore", *second.create[2:], "--from", bucket, seconds=3 * PATIENCE).stderr
    print(f"all is back after {time.monotonic() - began:.0f} s", flush=True)
    db.client.judge(set(db.sql("SELECT id FROM rows").split()), acks)
    db.client.await_writes(began)
    assert through_forward(db, "db.postgres", login, "SELECT count(*), current_setting('work_mem'), current_setting('max_connections') FROM orders") == "600000|7MB|120"
    assert through_forward(db, "wiki", "wiki:open-sesame", "TABLE pages") == "home"
    await_archive(db, after=now())

    (second.folder / "broken.yaml").write_text("{name: broken, components: {web: {command: 'false'}}}")
    second.megam("launch", str(second.folder / "broken.yaml"))
    [number] = wait_until(lambda: [each["id"] for each in second.json("incidents") if each.get("name") == "broken"], "an incident", seconds=PATIENCE)
    assert number > 1000, "the lost cluster may have used the lower numbers"
