"""The catalogue's PostgreSQL under a client that counts acknowledged rows, through planned changes."""

import pytest
from conftest import Packages
from database_scene import Database, db, slim_debian  # noqa: F401
from guide import Guide
from internet import ADDRESS
from laptop import PATIENCE
from package_site import write_sums
from test_rollouts import rebuild, wait_for_build
from waiting import wait_until

pytestmark = pytest.mark.long("handover")


def update(db: Database) -> None:  # noqa: F811
    timeline, former = db.client.acks[-1].timeline, db.primary()["instance"]
    with db.watched("an update"):
        Guide(db.laptop, "postgres", db.laptop.folder, {"2GB": "64MB", "300": "150"}).type("settings=")
    assert db.sql("SHOW shared_buffers") == "64MB" and db.sql("SHOW max_connections") == "150"
    assert db.client.acks[-1].timeline == timeline + 1, "the primary did not go last"
    assert [each["cause"]["instance"] for each in db.events() if each["cause"]["kind"] == "hands-over"] == [former]


def upgrade(db: Database, packages: Packages) -> None:  # noqa: F811
    timeline, folder = db.client.acks[-1].timeline, db.internet.folder / "site/later"
    later = rebuild(packages, folder, "+later")
    write_sums(folder)
    with db.watched("an upgrade"):
        db.laptop.megam("upgrade", "--packages", f"http://{ADDRESS}/later")
        wait_for_build(db.laptop, later, 3)
    assert db.client.acks[-1].timeline == timeline, "the primary has changed"


def reboot(db: Database) -> None:  # noqa: F811
    before = db.primary()
    with db.watched("a reboot"):
        db.laptop.megam("nodes", "reboot", before["node"])
    assert (before["instance"], before["node"]) in [(each["instance"], each["node"]) for each in db.instances()]


def roll_the_pool(db: Database) -> None:  # noqa: F811
    former = set(db.laptop.cloud.machines())
    with db.watched("a roll of the pool"):
        db.laptop.megam("pools", "set", "voters", "--size", "2x2G", "--with-data")
        for left in range(len(former) - 1, -1, -1):
            wait_until(lambda left=left: len(former & set(db.laptop.cloud.machines())) <= left, "the pool to roll", seconds=PATIENCE)


def test_an_update_an_upgrade_a_reboot_and_a_roll_of_the_pool(db: Database, packages: Packages) -> None:  # noqa: F811
    db.start()
    update(db)
    upgrade(db, packages)
    reboot(db)
    roll_the_pool(db)
    assert "not-handed-over" not in [each["cause"]["kind"] for each in db.events()]
