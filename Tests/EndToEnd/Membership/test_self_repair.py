"""Dead voters are replaced, replaced ones return as proxies, and damaged ones are rebuilt: docs/store/self-repair.md."""

import json
import shutil
import signal
from collections.abc import Callable

import pytest
from discovery_harness import Seeker, ask, run
from harness import READY, Cluster, Member, Processes, Server, built
from live_folder import contents_in, paths_in
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("etcd repairs nothing")

REPLACED = "self-repair has replaced a voter"
Boot = Callable[..., list[Seeker]]


def control(member: Member, *arguments: str) -> str:
    return run(built("gulpctl"), f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments)


def members(member: Member) -> dict[str, str]:
    """The members' ids by name, as `member` knows them after a linearizable read."""
    control(member, "get", "anything")
    return {line.split(", ")[2]: line.split(", ")[0] for line in control(member, "member", "list").splitlines()}


def records(member: Member, prefix: str) -> list[str]:
    return control(member, "get", "--prefix", prefix, "--print-value-only").splitlines()


def wait_log(text: str, *among: Member, times: int = 1) -> None:
    wait_until(lambda: sum(member.log.count(text) for member in among) >= times, f"'{text}' in a log")


@pytest.fixture
def boot(server: Server, processes: Processes) -> Boot:
    """boot(ZONES, FLAG…) starts one gulpd for each letter of ZONES. The first three vote."""

    def start(zones: str, *flags: str) -> list[Seeker]:
        service = Seeker.make(server, processes, "service", "--discovery-serve").start().wait_ready()
        url = ask(f"http://{service.endpoint}/new?size=3")[1].strip()
        common = [f"--discovery={url}", "--autopilot-dead-after=4s", *flags]
        made = [Seeker.make(server, processes, f"g{n}", f"--autopilot-zone={zone}", *common) for n, zone in enumerate(zones)]
        for group in (made[:3], made[3:]):
            for gulpd in [gulpd.start() for gulpd in group]:
                gulpd.wait_ready()
        if "--autopilot=false" not in flags:
            wait_until(lambda: len(records(made[0], "/gulp/")) == len(made), "the zones of the voters and the offers of the proxies")
        service.kill()
        control(made[0], "put", "kept", "yes")
        return made

    return start


@pytest.mark.long("store")
def test_a_replaced_voter_returns_as_a_proxy_and_can_vote_again(boot: Boot) -> None:
    first, second, dead, same_zone, other_zone = everyone = boot("abcad")
    old = members(first)[dead.name]
    dead.kill()
    wait_log(REPLACED, *everyone)
    assert set(members(first)) == {first.name, second.name, other_zone.name}
    [repair] = map(json.loads, records(first, "/gulp/repair"))
    assert (repair["member"], repair["reason"], repair["outcome"], repair["successor"]["zone"]) == (old, "dead", "replaced", "d")

    dead.start().wait_log('"role":"proxy"')
    assert (dead.data / f"set-aside/{old}/member/identity").exists() and not (dead.data / "member").exists()
    assert dead.stop() == 0
    assert records(dead.start().wait_ready(), "kept") == ["yes"]
    wait_until(lambda: len(records(first, "/gulp/standbys/")) == 2, "both proxies to offer themselves")

    # A frozen voter keeps its connections, and changes its role without a restart.
    second.process.send_signal(signal.SIGSTOP)
    wait_log(REPLACED, *everyone, times=2)
    second.process.send_signal(signal.SIGCONT)
    second.wait_log('"role":"proxy"')
    assert set(members(first)) == {first.name, other_zone.name, dead.name}
    assert [records(gulpd, "kept") for gulpd in everyone] == [["yes"]] * 5
    assert not (same_zone.data / "member").exists()


@pytest.mark.long("features")
def test_a_repair_goes_on_after_the_death_of_every_process(boot: Boot) -> None:
    first, second, dead, proxy = boot("abcd")
    proxy.process.send_signal(signal.SIGSTOP)
    dead.kill()
    wait_log("in sync with leader", first, second)
    for gulpd in (first, second, proxy):
        gulpd.kill()
    wait_log(REPLACED, first.start(), second.start(), proxy.start())
    assert set(members(first)) == {first.name, second.name, proxy.name}
    assert len(records(first, "/gulp/repair")) == 1


@pytest.mark.long("store")
def test_a_member_that_a_person_removed_stops_for_good_and_a_proxy_is_added_by_hand(boot: Boot) -> None:
    first, second, removed, proxy = boot("abcd")
    control(first, "member", "remove", members(first)[removed.name])
    for _ in range(2):
        assert removed.wait_end() == 0 and "was removed from the cluster" in removed.log
        assert (removed.data / "member/identity").exists()
        removed.start()

    control(first, "member", "add", proxy.name, "--learner", f"--peer-urls={proxy.peer_url}")
    learner = wait_until(lambda: members(first).get(proxy.name), "the proxy to join")
    control(proxy, "put", "served", "although a learner takes no writes")
    control(first, "member", "promote", learner)
    wait_log(READY, proxy, times=2)
    assert set(members(proxy)) == {first.name, second.name, proxy.name}
    assert records(first, "/gulp/repair") == []


@pytest.mark.long("features")
def test_nothing_is_repaired_or_written_when_it_is_off(boot: Boot) -> None:
    first, _, dead, proxy = boot("abcd", "--autopilot=false")
    dead.kill()
    holds_for(lambda: list(proxy.data.glob("member")), 8, "the proxy stays one")
    assert dead.name in members(first) and records(first, "/gulp/") == []


@pytest.fixture
def stopped(make_cluster: Callable[..., Cluster]) -> list[Member]:
    """Three members from a fixed list. The last has a log directory of its own, and is stopped."""
    cluster = make_cluster(3)
    last = cluster.members[2]
    last.flags.append(f"--wal-dir={last.data}-log")
    cluster.start()
    control(last, "put", "kept", "yes")
    note = last.data / "member/cluster.json"
    wait_until(lambda: note.exists() and len(json.loads(note.read_text())["endpoints"]) == 2, "the note of the others")
    assert last.stop() == 0
    return cluster.members


@pytest.mark.parametrize("pattern", ["m3-log/records/*.log", "m3/member/state/*/*.sst", "m3/member/identity"])
def test_a_damaged_member_is_rebuilt_and_its_files_are_kept(stopped: list[Member], pattern: str) -> None:
    first, _, damaged = stopped
    old = members(first)["m3"]
    path = min(paths_in(damaged.data.parent, pattern))
    with open(path, "r+b") as file:
        file.seek(12)
        file.write(b"garbage!" * 12)
    garbled = path.read_bytes()
    damaged.start()
    wait_log(REPLACED, *stopped)
    assert members(first)["m3"] != old and len(members(first)) == 3
    assert garbled in contents_in(damaged.data.parent, f"**/set-aside/{old}/**/{path.name}").values()
    assert json.loads(records(first, "/gulp/repair")[0])["reason"] == "damaged"
    # It votes, and it starts again with its old flags.
    first.kill()
    damaged.kill()
    assert records(damaged.start().wait_ready(), "kept") == ["yes"]


@pytest.mark.long("store")
def test_a_member_on_an_older_copy_ends_and_is_rebuilt_at_its_next_start(three: Cluster) -> None:
    leader = three.leader()
    member = next(member for member in three.members if member is not leader)
    control(member, "get", "anything")
    member.stop()
    shutil.copytree(member.data, f"{member.data}-older")
    control(member.start().wait_ready(), "put", "kept", "yes")
    member.stop()
    shutil.rmtree(member.data)
    shutil.move(f"{member.data}-older", member.data)
    assert member.start().wait_end() == 1 and "an older copy" in member.log
    # Without the leader nobody could tell it so again, and its vote could elect a member that lacks the write.
    leader.kill()
    assert member.start().wait_end() == 1 and "has no majority" in member.log
    leader.start().wait_ready()
    member.start()
    wait_log(REPLACED, *three.members)
    assert records(member, "kept") == ["yes"]


@pytest.mark.long("features")
def test_a_wrong_log_directory_or_a_lost_majority_changes_nothing(stopped: list[Member]) -> None:
    first, _, last = stopped
    log_flag = last.flags.pop()
    assert last.start().wait_end() == 1 and "give the --wal-dir" in last.log
    last.flags.append(log_flag)
    first.kill()
    (last.data / "member/identity").write_bytes(b"garbage")
    assert last.start().wait_end() == 1 and "identity is damaged" in last.log
    assert not paths_in(last.data, "**/set-aside")


def test_a_repair_that_a_snapshot_brought_from_another_cluster_is_ignored(three: Cluster) -> None:
    leader = three.leader()
    before = members(leader)
    record = {"cluster": "1", "member": before["m3"], "name": "m3", "reason": "dead", "voters": 3, "dismissed": [before["m3"]], "failed": []}
    control(leader, "put", "/gulp/repair", json.dumps(record))
    control(leader, "move-leader", next(number for name, number in before.items() if name != leader.name))
    holds_for(lambda: set(before) - set(members(three.members[0])), 4, "all members stay")


def test_a_time_that_is_too_short_is_refused(server: Server, processes: Processes) -> None:
    gulpd = Seeker.make(server, processes, "g", "--autopilot-dead-after=0s").start()
    assert gulpd.wait_end() == 2 and "write 3s or more" in gulpd.log and not gulpd.data.exists()
