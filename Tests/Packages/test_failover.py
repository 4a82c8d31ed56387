"""The catalogue's PostgreSQL under a client that counts acknowledged rows, while machines and the store fail.

`make chaos WORKLOAD=postgres` runs it with more strikes.
"""

import itertools
import os
import time

import pytest
from database_scene import Database, db, slim_debian  # noqa: F401
from laptop import PATIENCE
from waiting import wait_until

pytestmark = pytest.mark.long("failover")

FAULTS = (os.environ.get("GULP_FAULTS") or "kill,freeze,cut").split(",")
STRIKES = int(os.environ.get("GULP_STRIKES", len(FAULTS)))
STORE_DOWN_SECONDS = 120


def stop_the_store(db: Database) -> None:  # noqa: F811
    machines, timeline = db.laptop.cloud.machines().values(), db.client.acks[-1].timeline
    with db.watched("an outage of the store"):
        for machine in machines:
            machine.run("systemctl", "stop", "gulpd")
        time.sleep(STORE_DOWN_SECONDS)
        db.client.await_writes(time.monotonic())
        for machine in machines:
            machine.run("systemctl", "start", "--no-block", "gulpd")
    assert db.client.acks[-1].timeline == timeline, "the primary has changed"


def lose_a_machine(db: Database) -> None:  # noqa: F811
    laptop, lost = db.laptop, db.primary()
    forecast = laptop.json("what-if", "lose", lost["node"])
    assert (forecast["volumes"], forecast["copies"]) == ([], [lost["instance"]])
    with db.watched("the loss of a machine for good"):
        laptop.cloud.machines()[lost["node"]].kill()
        wait_until(lambda: db.instances() and lost["node"] not in [each.get("node") for each in db.instances()], "a rebuild", seconds=PATIENCE)
    assert lost["node"] in [row["node"] for row in laptop.json("volumes")], "nobody has deleted the former volume"


def test_no_acknowledged_row_is_lost(db: Database) -> None:  # noqa: F811
    db.start()
    pauses = [db.strike(fault) for fault in itertools.islice(itertools.cycle(FAULTS), STRIKES)]
    print(f"writes resume after {min(pauses):.0f} to {max(pauses):.0f} s in {STRIKES} strikes")
    stop_the_store(db)
    lose_a_machine(db)
