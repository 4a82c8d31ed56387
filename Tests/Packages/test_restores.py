"""Restores to random moments, after a client has written through kills, outages of the bucket and changes of its key.

`make chaos WORKLOAD=postgres` runs it with more strikes. GULP_SEED repeats a run's faults.
"""

import os
import random
import threading
import time
from typing import NamedTuple

import pytest
from entry_scene import Instance, Scene, image_layers, scene  # noqa: F401
from laptop import PATIENCE
from waiting import wait_until

pytestmark = pytest.mark.long("archive")

STRIKES = int(os.environ.get("GULP_STRIKES", 4))


class Write(NamedTuple):
    row: int
    sent: float
    # None if the client got no acknowledgement, so that the row may exist or not.
    answered: float | None


class Run:
    def __init__(self, scene: Scene) -> None:  # noqa: F811
        self.scene, self.instances = scene, scene.database("db", 3, **scene.bucket.inputs)
        self.writes: list[Write] = []
        self.is_over = threading.Event()
        self.instances[0].start().serve().sql("CREATE TABLE rows (id int PRIMARY KEY)")
        # The client needs a container with psql that no strike ends.
        self.client = scene.database("client")[0].start().serve()
        for instance in self.instances[1:]:
            instance.start().serve("replica")

    def primary(self) -> Instance:
        return wait_until(lambda: next((each for each in self.instances if each.passes("primary")), None), "a primary", seconds=PATIENCE)

    def write(self) -> None:
        hosts, password = ",".join(each.address for each in self.instances), self.instances[0].variables["SUPERUSER_PASSWORD"]
        url = f"postgresql://postgres:{password}@{hosts}/postgres?target_session_attrs=read-write&connect_timeout=3&sslmode=disable"
        while not self.is_over.wait(0.5):
            row, sent = len(self.writes), time.time()
            done = self.client.run("timeout", "20", "psql", "-X", url, "-c", f"INSERT INTO rows VALUES ({row})", check=False)
            self.writes.append(Write(row, sent, None if done.returncode else time.time()))

    def await_writes(self) -> None:
        since = time.time()
        wait_until(lambda: sum(1 for each in self.writes if each.answered and each.sent > since) >= 5, "writes", seconds=PATIENCE)

    def await_copy(self) -> None:
        wait_until(lambda: any(each.passes("sync") for each in self.instances), "a synchronous replica", seconds=PATIENCE)

    def kill(self) -> None:
        victim = self.primary()
        victim.kill()
        self.await_writes()
        victim.start().serve("replica")

    def fail_the_bucket(self) -> None:
        self.scene.bucket.stop()
        self.pile_up()
        self.scene.bucket.start()

    def kill_without_the_bucket(self) -> None:
        self.scene.bucket.stop()
        self.pile_up()
        self.kill()
        self.scene.bucket.start()

    def change_the_key(self) -> None:
        """The update takes the instances in the engine's order."""
        self.scene.bucket.change_key()
        self.pile_up()
        primary = self.primary()
        for instance in sorted(self.instances, key=lambda each: each is primary):
            self.await_copy()
            wait_until(lambda: instance.run("database", "hand-over", check=False).returncode == 0, "the hand-over", seconds=PATIENCE)
            instance.stop()
            instance.start(**self.scene.bucket.inputs).serve("replica")

    def pile_up(self) -> None:
        for _ in range(2):
            self.await_writes()
            self.primary().sql("SELECT pg_switch_wal()")


def test_each_restore_has_the_rows_of_its_moment(scene: Scene) -> None:  # noqa: F811
    seed = int(os.environ.get("GULP_SEED") or random.randrange(1 << 32))
    print(f"seed {seed}")
    chance, run = random.Random(seed), Run(scene)
    faults = [run.kill, run.fail_the_bucket, run.kill_without_the_bucket, run.change_the_key]
    first = run.primary().await_restorable()
    writer = threading.Thread(target=run.write)
    writer.start()
    spans = []
    try:
        for fault in chance.sample(faults * STRIKES, STRIKES) if STRIKES > len(faults) else chance.sample(faults, STRIKES):
            run.await_copy()
            began = time.time()
            fault()
            run.await_writes()
            spans.append((fault.__name__, max(first, began), time.time()))
    finally:
        run.is_over.set()
        writer.join()
    primary, ended = run.primary(), time.time()
    primary.await_restorable()
    primary.run("database", "archive")
    final = set(map(int, primary.sql("TABLE rows").split()))
    assert {each.row for each in run.writes if each.answered} <= final, "acknowledged rows are lost"
    assert "MEGAM_BACKUP_FAULT" not in primary.outputs
    for instance in [*run.instances, run.client]:
        instance.kill()

    for number, (name, began, end) in enumerate([*spans, ("the end", ended, ended)]):
        moment = chance.uniform(began, end)
        copy = scene.restore(f"copy-{number}", "db", moment).serve()
        rows = set(map(int, copy.sql("TABLE rows").split()))
        copy.kill()
        certain = {each.row for each in run.writes if each.answered and each.answered < moment}
        possible = {each.row for each in run.writes if each.sent < moment} & final
        print(f"{moment - began:.0f} s into {name}: {len(rows)} rows, of {len(certain)} to {len(possible)}")
        assert certain <= rows <= possible
