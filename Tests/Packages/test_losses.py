"""A created cluster outlasts its creator's computer, and comes back from its bucket when all machines are lost."""

import re
import time

import pytest
from laptop import PATIENCE, Laptop
from notes_assembly import BUCKET_KEYS, inside, launch_notes
from site_assembly import SITE, create, wait_for_site
from waiting import wait_until

pytestmark = pytest.mark.long("losses")


def another(laptop: Laptop, name: str) -> Laptop:
    """A computer that has only the cloud's settings."""
    (laptop.folder / name).mkdir()
    return Laptop(laptop.folder / name, laptop.cloud, laptop.program, laptop.packages)


@pytest.mark.parametrize("is_voter_left", [False, True], ids=["all deleted", "a voter stopped, and interrupted"])
def test_everything_is_lost_and_one_command_brings_it_back(laptop: Laptop, bucket: str, is_voter_left: bool, capsys: pytest.CaptureFixture) -> None:
    visitor = create(laptop, 1)
    key = laptop.megam("offsite", "key").stdout.strip()
    laptop.environment |= BUCKET_KEYS
    laptop.megam("offsite", "set", f"{bucket}-former")
    launch_notes(laptop)
    assert "no backup yet: notes.db.0:data" in laptop.megam("offsite").stderr
    laptop.megam("backups", "run", "notes.db.0", "--wait")
    laptop.megam("offsite", "set", bucket)
    api_key = laptop.megam("keys", "add", "ci").stdout.strip()
    inside(laptop, 'echo older >"$MEGAM_VOLUME_DATA/rows"')
    laptop.megam("backups", "run", "notes.db.0", "--wait")
    assert "warning" not in laptop.megam("offsite", "run").stderr

    # The cluster's backup does not know this one.
    inside(laptop, 'echo newer >>"$MEGAM_VOLUME_DATA/rows"')
    laptop.megam("backups", "run", "notes.db.0", "--wait")

    second = another(laptop, "second")
    second.environment |= BUCKET_KEYS | {"MEGAM_RECOVERY_KEY": "0" * 64}
    restore = ["clusters", "restore", *second.create[2:], "--from", bucket]
    assert "check the key" in second.megam(*restore, code=1).stderr
    second.environment["MEGAM_RECOVERY_KEY"] = key
    assert "still works" in second.megam(*restore, code=1).stderr
    lost = laptop.cloud.machines()
    for machine in lost.values():
        if is_voter_left and machine.name.startswith("shop-"):
            laptop.cloud.switch("stop", machine)
            assert "--delete-old-voters" in second.megam(*restore, code=1).stderr
            restore.append("--delete-old-voters")
        else:
            laptop.cloud.call("delete", owner=machine.owner, id=machine.id)

    began = time.monotonic()
    if is_voter_left:
        interrupted = second.start(*restore, until="restoring the volumes")
        interrupted.kill()
        interrupted.wait()
    second.megam(*restore)
    assert inside(second, 'cat greeting.txt "$MEGAM_VOLUME_DATA/rows"; echo "$WORD"').split() == ["hello", "older", "newer", "open-sesame"]
    wait_for_site(visitor)
    with capsys.disabled():
        print(f"\na voter and a worker are back from their bucket in {time.monotonic() - began:.0f} s")
    assert not lost.keys() & set(second.wait_for_machines(1, 1))
    assert SITE in second.megam("routes").stdout
    second.megam("backups", "run", "notes.db.0", "--wait")
    number = second.json("offsite", "run")["status"]["number"]
    assert number > 2
    second.environment["MEGAM_KEY"] = api_key
    assert "notes" in second.megam("list").stdout
    del second.environment["MEGAM_KEY"]

    assert "is in here" in second.megam("clusters", "destroy", "shop", "--cloud", "local", "--yes", code=2).stderr
    second.megam("clusters", "destroy", "shop", "--yes")
    second.assert_nothing_left()
    assert f"backup {number}, of 2" in second.megam(*restore, "--backup", "999", code=1).stderr


def test_a_volume_follows_its_pool_to_another_size(laptop: Laptop, bucket: str) -> None:
    def holders() -> list[str]:
        return [row["node"] for row in laptop.json("volumes") if row["kind"] == "volume"]

    laptop.megam(*laptop.create, "--machines", "1")
    laptop.environment |= BUCKET_KEYS
    laptop.megam("offsite", "set", bucket)
    launch_notes(laptop)
    former = laptop.wait_for_machines(1, 1)[-1]
    laptop.megam("pools", "set", "workers", "--size", "2x3G", "--with-data")
    successor = laptop.wait_for_machines(1, 1, without=former)[-1]
    assert holders() == [successor]
    assert inside(laptop, 'cat "$MEGAM_VOLUME_DATA/starts"').split() == ["start"] * 2

    laptop.megam("drain", successor, "--with-data", "--wait", "--wait-timeout", f"{PATIENCE}s")
    wait_until(lambda: successor not in holders(), "the original to go", seconds=PATIENCE)
    assert inside(laptop, 'cat "$MEGAM_VOLUME_DATA/starts"').split() == ["start"] * 3


def test_other_computers_get_in_follow_a_rotation_and_destroy(laptop: Laptop) -> None:
    made = laptop.json(*laptop.create, "--machines", "1")
    [name] = laptop.cloud.machines()
    colleague = another(laptop, "colleague")
    invitation = laptop.megam("people", "invite", "ada@example.test", "--admin").stderr
    link, fingerprint = re.search(r"megam login '(\S+)' --authority (\w+)", invitation).groups()
    assert "no authority of that fingerprint" in colleague.megam("login", link, "--authority", "0" * len(fingerprint), code=1).stderr
    colleague.megam("login", link, "--authority", fingerprint)

    assert laptop.megam("store", "join-url").stdout.startswith("gulp://")
    for errand in ("reclaim", "reclaim", "rotate-sealing-key", "rotate-authority"):
        laptop.megam("store", errand)
    wait_until(lambda: "megam store authority" in colleague.megam("nodes", code=None).stderr, "a hint on how to follow", seconds=PATIENCE)
    colleague.megam(*laptop.megam("store", "authority").stdout.split()[1:])
    colleague.megam("clusters", "recover")
    assert colleague.megam("clusters", "ssh", "shop", "--", "hostname").stdout == f"{name}\n"

    second = another(laptop, "second")
    [found] = second.json("clusters", "find", "--cloud", "here")
    assert found["name"] == "shop" and [machine["name"] for machine in found["machines"]] == [name]
    second.environment["MEGAM_RECOVERY_KEY"] = "0" * 64
    assert "not the recovery key" in second.megam("clusters", "recover", found["address"], code=1).stderr
    second.environment["MEGAM_RECOVERY_KEY"] = made["recoveryKey"].upper()
    second.megam("clusters", "recover", found["address"])
    assert name in second.megam("nodes").stdout

    third = another(laptop, "third")
    third.megam("clusters", "destroy", "shop", "--cloud", "here", code=1)
    assert list(laptop.cloud.machines()) == [name]
    third.megam("clusters", "destroy", "shop", "--cloud", "here", "--yes")
    third.assert_nothing_left()
