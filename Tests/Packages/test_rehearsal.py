"""A Django migration that passes on an empty database and fails on the real rows is stopped by its rehearsal."""

import json
from pathlib import Path

import debian_images
import pytest
from database_scene import Database, db, slim_debian  # noqa: F401
from internet import ADDRESS
from laptop import PATIENCE, Laptop
from live_folder import paths_in
from minio_harness import MinIO
from test_database_losses import KEYS, await_archive, now
from visitors import Visitor
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.long("rehearsals")

SETTINGS = """import os
SECRET_KEY = "only-for-this-test"
ALLOWED_HOSTS = ["*"]
INSTALLED_APPS = ["shop"]
ROOT_URLCONF = "shop.urls"
TIME_ZONE = "UTC"
USE_I18N = False
# libpq reads the other variables itself.
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}
"""
# A POST adds a customer. Each answer has the release, and the database's rows, columns and migrations.
URLS = """import os
from django.db import connection
from django.http import JsonResponse
from django.urls import path

def customers(request):
    with connection.cursor() as sql:
        if request.method == "POST":
            sql.execute("INSERT INTO shop_customer (email) VALUES (%s)", [request.body.decode()])
        sql.execute("SELECT count(*) FROM shop_customer")
        rows = sql.fetchone()[0]
        sql.execute("SELECT name FROM django_migrations ORDER BY id")
        applied = [name for name, in sql.fetchall()]
        # Django's get_table_description asks twice, and fails if a migration adds a column in between.
        sql.execute("SELECT * FROM shop_customer LIMIT 0")
        columns = [column.name for column in sql.description]
    return JsonResponse({"release": os.path.basename(os.environ["PYTHONPATH"]), "rows": rows, "columns": columns, "migrations": applied})

urlpatterns = [path("", customers)]
"""
MIGRATION = """from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = {after}
    operations = [{operation}]
"""
FIRST = {"0001_initial": 'migrations.CreateModel("Customer", [("id", models.AutoField(primary_key=True)), ("email", models.TextField())])'}
NOTE = FIRST | {"0002_note": 'migrations.AddField("Customer", "note", models.TextField(null=True))'}
# In production the broken release would leave the new column behind, because each migration is a transaction of its own.
RELEASES = {"first": FIRST, "fixed": NOTE, "broken": NOTE | {"0003_unique": 'migrations.AlterField("Customer", "email", models.TextField(unique=True))'}}
PYTHON = ["/usr/bin/python3", "-B", "-m", "django"]


def django_layer() -> bytes:
    """Python with Debian's Django, and each release in /releases/NAME."""
    packages = Path("/usr/lib/python3/dist-packages")
    assert (packages / "django").is_dir(), "Django is missing; run cluster/install-deps.sh long"
    library = Path("/usr/lib") / Path("/usr/bin/python3").resolve().name
    folders = [*(packages / name for name in ("django", "asgiref", "sqlparse", "pytz")), library / "asyncio", library / "distutils"]
    modules = [path for folder in folders if folder.is_dir() for path in paths_in(folder) if path.suffix == ".py" and "contrib" not in path.parts]
    zones = [path for name in ("UTC", "tzdata.zi", "zone.tab", "zone1970.tab") if (path := Path("/usr/share/zoneinfo") / name).exists()]
    sources = {}
    for release, migrations in RELEASES.items():
        files = {"__init__.py": "", "settings.py": SETTINGS, "urls.py": URLS, "migrations/__init__.py": ""}
        after = []
        for name, operation in migrations.items():
            files[f"migrations/{name}.py"] = MIGRATION.format(after=after, operation=operation)
            after = [("shop", name)]
        sources |= {f"releases/{release}/shop/{path}": text for path, text in files.items()}
    return debian_images.layer([*debian_images.python_files(), *debian_images.psycopg2_files(), *modules, *zones], sources)


def compose_file(name: str, release: str, has_own_database: bool) -> dict:
    variables = {"PYTHONPATH": f"/releases/{release}", "DJANGO_SETTINGS_MODULE": "shop.settings"}
    migrate = {"image": "django", "command": [*PYTHON, "migrate"], "environment": variables}
    web = {
        "image": "django", "command": [*PYTHON, "runserver", "--noreload", "0.0.0.0:8000"], "environment": variables, "restart": "always",
        "ports": ["8000"], "stop_signal": "SIGINT", "depends_on": {"migrate": {"condition": "service_completed_successfully"}},
        "x-megam": {"routes": ["auto"], "health": {"http": "/", "timeout": "20s"}},
    }  # fmt: skip
    if not has_own_database:
        migrate["x-megam"] = {"binds": ["postgres.db"]}
        web["x-megam"]["binds"] = ["postgres.db"]
        return {"name": name, "services": {"migrate": migrate, "web": web}}
    variables |= {"PGHOST": "db", "PGUSER": "shop", "PGDATABASE": "shop", "PGPASSWORD": "open-sesame"}
    migrate["depends_on"] = {"db": {"condition": "service_healthy"}}
    database = {
        "image": "postgres:15", "restart": "always", "environment": {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD": "open-sesame"},
        "healthcheck": {"test": "pg_isready -h 127.0.0.1 -U shop", "interval": "2s", "start_period": "2m"},
        "volumes": ["data:/var/lib/postgresql/data"],
    }  # fmt: skip
    return {"name": name, "services": {"db": database, "migrate": migrate, "web": web}, "volumes": {"data": None}}


def deploy(laptop: Laptop, name: str, release: str, has_own_database: bool, *flags: str, code: int = 0) -> tuple[dict, str]:
    """Returns the deployment's record and its log."""
    file = laptop.folder / name / "compose.yaml"
    file.parent.mkdir(exist_ok=True)
    file.write_text(json.dumps(compose_file(name, release, has_own_database)))
    done = laptop.megam("deploy", str(file), "--json", *flags, code=code, seconds=3 * PATIENCE)
    print(done.stderr, flush=True)
    return json.loads(done.stdout), done.stderr


def rehearse(db: Database, visitor: Visitor, name: str, has_own_database: bool) -> None:  # noqa: F811
    laptop = db.laptop
    deploy(laptop, "empty", "broken", has_own_database)
    laptop.megam("destroy", "empty", "--volumes", "--wait")

    launched, _ = deploy(laptop, name, "first", has_own_database)
    host = launched["addresses"][0].removeprefix("https://").rstrip("/")
    visitor.expect(host, "200 ", PATIENCE)
    for _ in range(2):
        before = visitor.ask(host, body="ann@example.test")
    assert json.loads(before.removeprefix("200 ")) == {"release": "first", "rows": 2, "columns": ["id", "email"], "migrations": ["0001_initial"]}
    if has_own_database:
        laptop.megam("backups", "run", f"{name}.db.0", "--wait")
    else:
        await_archive(db, after=now())

    with visitor.load(host, clients=2) as answers:
        stopped, log = deploy(laptop, name, "broken", has_own_database, "--rehearse", code=3)
    assert (stopped["reason"]["kind"], stopped["rehearsal"]["result"]["problem"]["kind"]) == ("rehearsal", "update-failed")
    assert "ann@example.test" in log, "the log has the migration's own error, which names the row"
    assert "revision" not in stopped and laptop.json("show", name)["revision"] == 1
    assert {*answers, visitor.ask(host)} == {before} and answers

    with visitor.load(host, clients=2) as answers:
        shipped, log = deploy(laptop, name, "fixed", has_own_database, "--rehearse")
    assert shipped["rehearsal"]["result"]["outcome"] == "checked"
    assert "migrate took" in log and "revision 1 is healthy on the new schema, so a rollback is safe" in log
    assert answers and [answer for answer in answers if not answer.startswith("200 ")] == []
    after = json.loads(visitor.ask(host).removeprefix("200 "))
    assert (after["release"], after["rows"], after["columns"]) == ("fixed", 2, ["id", "email", "note"])

    wait_until(lambda: no_complaint([each["name"] for each in laptop.json("list") if "copyOf" in each]), "the copies to be removed", seconds=PATIENCE)


def create_cluster(db: Database) -> Visitor:  # noqa: F811
    """It has a domain, a bucket, and the image `django`."""
    laptop = db.laptop
    db.internet.registry.push_layer("library/django", "latest", django_layer(), Env=[debian_images.PATH])
    made = laptop.json(*laptop.create, "--domain", "example.test")
    db.add_registry()
    [address] = made["addresses"]
    visitor = Visitor(address, Path(made["authorityFile"]).read_text() + laptop.megam("certificates", "authority").stdout)
    laptop.environment |= KEYS
    laptop.megam("offsite", "set", f"s3:{MinIO(db.internet.processes, host=ADDRESS).make_bucket('backups')}/shop")
    return visitor


def test_a_preview_gets_a_database_of_its_own_from_the_catalogues_postgresql(db: Database) -> None:  # noqa: F811
    laptop, visitor = db.laptop, create_cluster(db)
    db.launch("db", "--input", "instances=1")
    launched, _ = deploy(laptop, "shop", "first", has_own_database=False)
    live = launched["addresses"][0].removeprefix("https://").rstrip("/")
    visitor.expect(live, "200 ", PATIENCE)
    before = visitor.ask(live, body="ann@example.test")
    await_archive(db, after=now())
    (laptop.folder / "shop/compose.yaml").write_text(json.dumps(compose_file("shop", "fixed", has_own_database=False)))

    for flag, rows in [("--no-data", 0), ("--data", 1)]:
        laptop.megam("preview", "set", "shop", "--public", flag)
        laptop.megam("preview", "deploy", "1", str(laptop.folder / "shop"), "--name", "shop", seconds=3 * PATIENCE)
        visitor.expect(f"preview-1--{live}", "200 ", PATIENCE)
        answer = json.loads(visitor.ask(f"preview-1--{live}", body="bob@example.test").removeprefix("200 "))
        assert (answer["rows"], answer["columns"]) == (rows + 1, ["id", "email", "note"])
        assert visitor.ask(live) == before
    laptop.megam("preview", "remove", "1", "--name", "shop", "--wait")
    assert sorted(each["name"] for each in laptop.json("list")) == ["db", "shop"]


def test_a_migration_that_fails_only_on_real_rows_is_stopped_by_its_rehearsal(db: Database) -> None:  # noqa: F811
    visitor = create_cluster(db)
    rehearse(db, visitor, "store", has_own_database=True)
    db.launch("db", "--input", "instances=1")
    rehearse(db, visitor, "shop", has_own_database=False)
