"""The shipped catalogue by its guide: the small PostgreSQL with its archive, a client of another organisation, and Redis."""

import json
import ssl
import time
import urllib.request
from contextlib import suppress

import pytest
from certificates import Authority
from cloud_drivers import installed
from database_scene import WAIT, Database, cut_off, db, slim_debian  # noqa: F401
from guide import Guide
from internet import ADDRESS
from laptop import PATIENCE
from waiting import wait_until

pytestmark = pytest.mark.long("catalogue")

BUCKET = f"https://{ADDRESS}:9443/databases"
# moto ends its own TLS connections in a way that pgBackRest takes for a failure.
FRONT = f"""global
  maxconn 200
listen bucket
  mode http
  bind {ADDRESS}:9443 ssl crt bucket.pem
  timeout client 5m
  timeout server 5m
  timeout connect 1m
  server moto 127.0.0.1:9442
"""
GUEST = {
    "image": "docker.io/library/writer", "network": "bridge", "command": ["sleep", "9000"], "stop-signal": "SIGKILL",
    "binds": ["postgres.db.default"], "env": {"URL": "${postgres.db.default.DATABASE_URL}"},
}  # fmt: skip


def serve_bucket(db: Database) -> None:  # noqa: F811
    """Writes the guide's file of inputs too."""
    identity = Authority(db.internet.folder / "bucket").issue("bucket", (f"IP:{ADDRESS}", f"DNS:{ADDRESS}"))
    moto = [installed("moto") / "bin/python", "-m", "moto.server", "-H", "127.0.0.1", "-p", "9442"]
    (db.internet.folder / "bucket.pem").write_text(identity.cert.read_text() + identity.key.read_text())
    (db.internet.folder / "bucket.cfg").write_text(FRONT)
    db.internet.processes.start(["/usr/sbin/haproxy", "-db", "-C", db.internet.folder, "-f", "bucket.cfg"], "haproxy")
    db.internet.processes.start(["env", "AWS_EC2_METADATA_DISABLED=true", *moto], "moto")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=identity.ca)))

    def make() -> bool:
        with suppress(OSError), opener.open(urllib.request.Request(BUCKET, method="PUT")):
            return True
        return False

    wait_until(make, "moto to listen", seconds=PATIENCE)
    inputs = {"URL": f"{BUCKET}/prod", "ACCESS_KEY": "dummy-access", "SECRET_KEY": "dummy-secret", "PASSWORD": "open-sesame", "AUTHORITY": identity.ca.read_text()}
    (db.laptop.folder / "db-archive.env").write_text("".join(f"ARCHIVE_{name}='{value}'\n" for name, value in inputs.items()))


def restore_a_dropped_table(db: Database) -> None:  # noqa: F811
    guide = Guide(db.laptop, "postgres", db.laptop.folder, {"--name db2": "--name db2 --input instances=1 --inputs ~/db-archive.env"})
    assert db.laptop.json("status")["withoutBackup"] == ["db.postgres"]
    guide.type("update db --inputs")
    wait_until(lambda: "up to" in guide.type("backups list"), "a restorable time", seconds=PATIENCE)
    assert db.laptop.json("status")["withoutBackup"] == []
    db.sql("SET ROLE shop; CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
    # The moment has whole seconds, and must lie between the two statements.
    time.sleep(2)
    guide.substitutes["2027-01-31T09:30:00Z"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    time.sleep(1)
    db.sql("DROP TABLE orders")
    guide.type("database archive")
    guide.type("restore-to")
    guide.type("--table=orders")
    guide.type("<~/orders.dump")
    assert db.sql("SET ROLE shop; SELECT count(*) FROM orders").split()[-1] == "1000"
    db.judge()
    db.laptop.megam("destroy", "db2", "--volumes", *WAIT)


def restore_under_the_same_name(db: Database) -> None:  # noqa: F811
    guide = Guide(db.laptop, "postgres", db.laptop.folder, {"--name db --inputs": "--name db --input instances=1 --inputs"})
    acks = list(db.client.acks)
    db.run("db", "database", "archive")
    guide.type("destroy db")
    guide.type("instances=1 --inputs")
    db.client.judge(set(db.sql("SELECT id FROM rows").split()), acks)
    # The rows between the archive's end and the loss are gone, so the client's count begins again.
    db.client.acks.clear()
    db.client.await_writes(time.monotonic())


def admit_another_organisation(db: Database) -> None:  # noqa: F811
    laptop, file = db.laptop, db.laptop.folder / "blog.json"
    file.write_text(json.dumps({"name": "blog", "components": {"web": GUEST}}))
    laptop.megam("organisations", "add", "acme")
    db.add_registry("--organisation", "acme")
    laptop.megam("launch", str(file), "--organisation", "acme")
    wait_until(lambda: "unknown-provider" in laptop.megam("why", "blog", "--json", code=None).stdout, "why to name the missing grant", seconds=PATIENCE)
    laptop.megam("update", "db", "--input", "organisations=acme", *WAIT)

    def ask(database: str) -> str:
        script = f"import os, psycopg2; print(psycopg2.connect(os.environ['URL'], dbname='{database}', connect_timeout=5).info.user)"
        done = laptop.megam("exec", "-n", "blog.web", "--", "/usr/bin/python3", "-c", script, code=None)
        return done.stdout + done.stderr

    wait_until(lambda: ask("acme_blog") == "acme_blog\n", "the guest to get in", seconds=PATIENCE)
    assert "no pg_hba.conf entry" in ask("shop")
    assert "blog" in (said := laptop.megam("destroy", "db", code=1).stderr) and "shop" in said
    laptop.megam("update", "db", "--input", "organisations=", *WAIT)
    wait_until(lambda: "Connection refused" in ask("acme_blog"), "the walls to close", seconds=PATIENCE)
    wait_until(lambda: db.sql("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'acme_blog'") == "f", "the login to go", seconds=PATIENCE)
    laptop.megam("destroy", "blog", *WAIT)


def enlarge(db: Database) -> None:  # noqa: F811
    with db.watched("the way from one instance to three"):
        db.laptop.megam("update", "db", "--input", "instances=3", *WAIT)
    wait_until(lambda: "synchronous_mode_strict: true" in db.run("db", "patronictl", "show-config"), "commits to need a copy", seconds=PATIENCE)


def outrun_a_replica(db: Database) -> None:  # noqa: F811
    """While a replica is cut off, the primary drops the log that it needs."""
    primary = db.primary()
    replica = next(each for each in db.instances() if each["node"] != primary["node"])
    with db.watched("the new copy of a replica"):
        with cut_off(db.laptop.cloud.machines()[replica["node"]]):
            for setting in ("max_slot_wal_keep_size = '1MB'", "wal_keep_size = 0", "wal_sender_timeout = '5s'"):
                wait_until(lambda setting=setting: db.sql(f"ALTER SYSTEM SET {setting}", code=None) == "ALTER SYSTEM", "a primary to answer", seconds=PATIENCE)
            db.sql("SELECT pg_reload_conf()")
            # A checkpoint that drops a slot waits for its sender to end, which cannot write its last message to a full socket.
            wait_until(lambda: db.sql("SELECT count(*) FROM pg_stat_replication", code=None) == "1", "the replica's sender to go", seconds=PATIENCE)

            def is_outrun() -> bool:
                db.run("db", "psql", "-c", "SELECT pg_current_xact_id()", "-c", "SELECT pg_switch_wal()", "-c", "CHECKPOINT", code=None)
                return db.sql("SELECT count(*) FROM pg_replication_slots WHERE wal_status = 'lost' AND slot_name <> 'archive'", code=None) not in ("", "0")

            wait_until(is_outrun, "the primary to drop the log", seconds=PATIENCE)
            db.run("db", "database", "archive")
            db.run("db", "psql", "-c", "CHECKPOINT", "-c", "ALTER SYSTEM RESET ALL", "-c", "SELECT pg_reload_conf()")
    assert "is copied anew" in db.laptop.megam("logs", replica["instance"], "--tail", "500").stdout


def refuse_a_new_password(db: Database) -> None:  # noqa: F811
    with db.watched("an update that fails"):
        said = db.laptop.megam("update", "db", "--input", "replication-password=another-password", *WAIT, code=3)
    assert "cannot change after the first start" in said.stdout + said.stderr


def restore_redis(db: Database) -> None:  # noqa: F811
    laptop = db.laptop

    def redis(*words: str) -> str:
        return laptop.megam("exec", "-n", "cache.redis", "--", "redis-cli", *words).stdout.strip()

    db.internet.serve_redis()
    Guide(laptop, "postgres", laptop.folder, {"--name cache": f"--name cache --input backup-password=my-own-word --input backup-to=node:{min(laptop.cloud.machines())}"}).type("launch redis")
    redis("set", "word", "saved")
    laptop.megam("backups", "run", "cache.redis.0", *WAIT)
    redis("set", "word", "later")
    laptop.megam("backups", "restore", "cache.redis.0", *WAIT)
    assert redis("get", "word") == "saved"


def test_the_small_form_its_archive_a_guest_and_redis(db: Database) -> None:  # noqa: F811
    serve_bucket(db)
    db.create_cluster()
    db.launch("db", "--input", "instances=1")
    db.client.launch()
    restore_a_dropped_table(db)
    restore_under_the_same_name(db)
    admit_another_organisation(db)
    enlarge(db)
    refuse_a_new_password(db)
    restore_redis(db)
    outrun_a_replica(db)
