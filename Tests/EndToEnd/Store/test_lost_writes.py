"""A power cut on all three machines at once, under a writing client: nothing acknowledged is lost.

The seed of the cuts is printed and can be given again as GULP_SEED (the interleaving of processes is not repeated).
"""

import os
import random
import re
import time

import pytest
from harness import Cluster, Server, built
from lossy import LossyDisk, compile_library
from waiting import limited_to, wait_until
from writers import Writers, assert_nothing_lost, lost

ROUNDS = 4
pytestmark = pytest.mark.gulpd_only("it is linked statically, so no library can be loaded into it")


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return compile_library(tmp_path_factory.mktemp("lossy"))


@pytest.fixture
def rng():
    seed = int(os.environ.get("GULP_SEED", random.SystemRandom().randrange(1 << 32)))
    print(f"seed of the cuts: GULP_SEED={seed}")
    return random.Random(seed)


def lossy_cluster(server, processes, library):
    """A cluster whose members each write to a disk of their own that knows what is synced."""
    cluster = Cluster(server, processes)
    for member in cluster.members:
        member.data.mkdir(mode=0o700)
        member.disk = LossyDisk(library, member.data, processes.directory / f"{member.name}.table")
        member.environment = member.disk.environment
    return cluster


def round_with_power_cut(cluster, rng, prefix):
    """Starts all, writes, cuts the power of all at once; returns the puts acknowledged and the cuts made."""
    cluster.start()
    with Writers(cluster, prefix=prefix) as writers:
        enough = rng.randrange(200, 1000)
        wait_until(lambda: writers.count >= enough, f"{enough} acknowledged puts")
        cluster.kill_all()
    # The cuts draw as often as there are unsynced files. With `rng` itself, that would change the puts of the next round.
    cutting = random.Random(rng.random())
    cuts = {member.name: member.disk.power_cut(cutting) for member in cluster.members}
    for name, made in cuts.items():
        for cut in made:
            print(f"{name}: {cut.path.name} synced to {cut.synced}, written to {cut.written}, cut to {cut.kept}")
    return writers.acknowledged, cuts


# It runs in a shard too, because only there is the seed a new one.
@pytest.mark.parametrize("tier", ["gate", pytest.param("shard", marks=pytest.mark.long("store"))])
def test_a_power_cut_on_all_members_loses_nothing_acknowledged(server, processes, library, rng, tier):
    cluster = lossy_cluster(server, processes, library)
    puts, cut_anything = [], False
    for number in range(ROUNDS):
        acknowledged, cuts = round_with_power_cut(cluster, rng, f"round{number}")
        puts += acknowledged
        cut_anything |= any(cuts.values())
        cluster.start()
        assert_nothing_lost(cluster, puts)
        cluster.kill_all()
    assert cut_anything, "no file had anything unsynced in any round: the cuts did nothing"
    cluster.close()


# The signs of a loss: acknowledged puts that no member has; members that differ; a member that refuses to start because its log ends before
# its witness or its state, or lacks a record; or a member whose log kept more than the others' and conflicts with theirs in the same term.
LOSS = re.compile(
    r"lost \d+ of \d+ acknowledged|members to have one revision|states differ|acknowledged entries are missing"
    r"|the record at byte \d+ is (missing|not what was written)"
    r"|to print 'ready to serve client requests'"
)


@pytest.mark.long("store")
@pytest.mark.parametrize("witness", ["kept", "lost"])
def test_the_same_check_fails_when_the_log_is_not_synced(server, processes, library, rng, witness):
    """Proof that the check sees a loss: the same server with the log's sync switched off, on a synced member's data.

    With the notes that members keep of how far their logs were written, they see it themselves. The notes are never synced, so they may be
    lost too; then only the clients know.
    """
    unsynced = built("gulpd-unsynced")
    cluster = lossy_cluster(server, processes, library)
    cluster.start()
    cluster.stop()
    for member in cluster.members:
        member.disk.begin()
        member.server = Server(unsynced, "gulpd")
    puts = []
    for number in range(ROUNDS):
        puts += round_with_power_cut(cluster, rng, f"round{number}")[0]
        if witness == "lost":
            for member in cluster.members:
                (member.data / "member/witness").unlink()
        began = time.monotonic()
        try:
            with limited_to(30, because="a member that has lost entries may never be ready"):
                cluster.start()
            with limited_to(10, because="a lost revision never comes"):
                assert_nothing_lost(cluster, puts)
        except AssertionError as failure:
            assert LOSS.search(str(failure)), f"the check failed, but for another reason: {failure}"
            if all(member.is_running for member in cluster.members):
                assert lost(cluster.leader(), puts), f"the leader has all that was acknowledged, and yet: {failure}"
            print(f"the check failed after {time.monotonic() - began:.1f} s, as it must: {str(failure)[:300]}")
            cluster.close()
            return
        cluster.kill_all()
    pytest.fail(f"{ROUNDS} power cuts without a synced log lost nothing: the check cannot see a loss")
