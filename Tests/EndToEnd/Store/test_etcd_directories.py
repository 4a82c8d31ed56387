"""gulpd on a data directory of etcd: docs/store/snapshots.md, "Move from and to etcd"."""

import fcntl
import hashlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import grpc
import pytest
from discovery_harness import ask, control
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import ROOT, Cluster, Member, Processes, built, current_etcd, current_etcd_program, in_venv
from snapshots import MakeCluster, founder_flags, keys, leases, put, save, snapshot

sys.path.append(str(ROOT / "Tests/CrashPoints"))
import model
from live_folder import contents_in, paths_in
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd converts nothing")

QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]
REVISION = 4


@pytest.fixture(scope="module")
def saved(module_processes: Processes) -> Iterator[tuple[Path, tuple]]:
    """A snapshot of etcd with a history and a lease, and its HashKV."""
    cluster = Cluster(current_etcd(), module_processes, 1, flags=QUICK).start()
    member = cluster.members[0]
    rpc_pb2_grpc.LeaseStub(member.channel).LeaseGrant(rpc_pb2.LeaseGrantRequest(ID=7, TTL=900), timeout=30)
    put(member, b"a", b"old")
    put(member, b"a", b"new")
    assert put(member, b"leased", lease=7) == REVISION
    result = save(current_etcd_program("etcdctl"), member), member.hash_kv()
    member.kill()
    cluster.close()
    yield result


def restore(file: Path, member: Member, *flags: str) -> Member:
    snapshot(current_etcd_program("etcdutl"), "restore", file, *founder_flags(member), *flags)
    member.flags += QUICK
    return member


def files(directory: Path) -> dict[str, str]:
    return {str(path.relative_to(directory)): hashlib.sha1(content).hexdigest() for path, content in contents_in(directory).items()}


def listed(member: Member) -> list[tuple]:
    answer = rpc_pb2_grpc.ClusterStub(member.channel).MemberList(rpc_pb2.MemberListRequest(), timeout=30)
    return sorted((entry.ID, list(entry.peerURLs)) for entry in answer.members)


def assert_refused(member: Member, text: str) -> None:
    before = files(member.data)
    assert member.start().wait_end() == 1 and text in member.log, member.log[-2000:]
    assert files(member.data) == before


def test_three_restored_directories_become_the_cluster_that_etcd_makes_of_them(make_cluster: MakeCluster, saved: tuple) -> None:
    file, hashed = saved
    cluster = make_cluster(3, token="restored")
    for member in cluster.members:
        restore(file, member)
        # The directory names the members, whatever the flags say.
        member.flags.append("--initial-cluster-token=other")
    first = cluster.members[0]
    original = files(first.data)
    cluster.start()
    assert [member.hash_kv() for member in cluster.members] == [hashed] * 3
    assert leases(first) == {7: (900, [b"leased"])} and put(first, b"b") == REVISION + 1
    assert files(first.data / "member/set-aside/etcd") == original
    members = listed(first)
    cluster.kill_all()
    assert len(keys(cluster.start().members[2])) == 3 and "converting" not in first.log
    cluster.kill_all()

    first.server, first.data = current_etcd(), first.data / "member/set-aside/etcd"
    first.start()
    # Without a quorum etcd answers only on its peer port.
    wait_until(lambda: ask(f"{first.peer_url}/members")[0] == 200, "etcd to list the members")
    answer = ask(f"{first.peer_url}/members")[1]
    assert sorted((entry["id"], entry["peerURLs"]) for entry in json.loads(answer)) == members


@pytest.mark.parametrize("log", ["elsewhere", "member/wal"])
def test_a_bumped_revision_and_a_log_of_its_own_are_kept(make_cluster: MakeCluster, saved: tuple, log: str) -> None:
    member = make_cluster(1).members[0]
    member.flags.append(f"--wal-dir={member.data.parent / log if log == 'elsewhere' else member.data / log}")
    restore(saved[0], member, "--bump-revision=1000", "--mark-compacted")
    if log == "elsewhere":
        flags, member.flags = member.flags, []
        assert_refused(member, "give the --wal-dir")
        member.flags = flags
    assert put(member.start().wait_ready(), b"b") == REVISION + 1001
    with pytest.raises(grpc.RpcError, match="compacted"):
        member.kv.Range(rpc_pb2.RangeRequest(key=b"a", revision=REVISION), timeout=30)
    member.kill()
    assert [kv.key for kv in keys(member.start().wait_ready())] == [b"a", b"b", b"leased"]


@pytest.mark.long("store")
def test_an_older_etcdctl_with_its_default_member_will_do(make_cluster: MakeCluster, saved: tuple) -> None:
    member = make_cluster(1, flags=QUICK).members[0]
    snapshot(in_venv("etcdctl"), "restore", saved[0], "--data-dir", member.data)
    assert member.start().wait_ready().hash_kv() == saved[1]


def test_a_directory_on_which_etcd_has_run_is_left_as_it_is(make_cluster: MakeCluster, saved: tuple) -> None:
    member = restore(saved[0], make_cluster(1).members[0])
    with open(member.data / "member/snap/db") as database:
        fcntl.flock(database, fcntl.LOCK_EX)
        assert_refused(member, "is in use by etcd")
    gulpd, member.server = member.server, current_etcd()
    put(member.start().wait_ready(), b"only in the log")
    member.kill()
    member.server = gulpd
    assert_refused(member, "etcdctl snapshot save")


def test_the_next_start_goes_on_after_an_interrupted_conversion(make_cluster: MakeCluster, saved: tuple) -> None:
    member = restore(saved[0], make_cluster(1).members[0])
    # The first is the place of release 0.5.
    for stage in ("conversion-unfinished", "member/conversion-unfinished"):
        (member.data / stage / "member").mkdir(parents=True)
    member.start().wait_ready().stop()
    (member.data / "conversion-finished").mkdir()
    (member.data / "member").rename(member.data / "conversion-finished/member")
    assert member.start().wait_ready().hash_kv() == saved[1]
    assert os.listdir(member.data) == ["member"] and not paths_in(member.data, "**/conversion-*")


def test_a_damaged_database_is_left_as_it_is(make_cluster: MakeCluster, saved: tuple) -> None:
    member = restore(saved[0], make_cluster(1).members[0])
    os.truncate(member.data / "member/snap/db", 8192)
    assert_refused(member, "is cut short")


def run_script(file: Path, cluster: Cluster, token: str, clear: Callable[[Path], object] = shutil.rmtree) -> None:
    """Restores in place, as etcd's operators do on a data directory that is a mount point. It starts nothing."""
    for member in cluster.members:
        if member.is_running:
            member.kill()
        clear(member.data / "member")
        snapshot(current_etcd_program("etcdutl"), "restore", file, *founder_flags(replace(member, flags=[])), f"--initial-cluster-token={token}")


def wait_for_notes(*members: Member) -> None:
    for member in members:
        wait_until((member.data / "member/cluster.json").exists, f"the note of {member.name}")


def test_a_script_restores_in_place_again_and_again(make_cluster: MakeCluster, processes: Processes, saved: tuple) -> None:
    cluster = make_cluster(3, flags=QUICK).start()
    for token, clear in [("one", shutil.rmtree), ("two", lambda path: path.rename(processes.directory / path.parent.name))]:
        put(cluster.members[0], b"later")
        wait_for_notes(*cluster.members)
        run_script(saved[0], cluster, token, clear)
        assert [member.hash_kv() for member in cluster.start().members] == [saved[1]] * 3

    cluster.kill_all()
    for member in cluster.members:
        snapshot(built("gulpctl"), "restore", saved[0], *founder_flags(replace(member, flags=[])), "--set-aside")
        assert sorted(os.listdir(member.data / "member/set-aside")) == ["before-restore", "etcd"]
    run_script(saved[0], cluster, "three")
    assert [member.hash_kv() for member in cluster.start().members] == [saved[1]] * 3


def test_a_restore_follows_the_refused_start_of_a_founder_that_has_lost_its_disk(make_cluster: MakeCluster, saved: tuple) -> None:
    cluster = make_cluster(3, flags=QUICK).start()
    put(cluster.members[0], b"later")
    first, second, _ = cluster.members
    for lost in (first, second):
        lost.kill()
        shutil.rmtree(lost.data / "member")
        lost.start()
        wait_until(lambda: "already been bootstrapped" in lost.log, "the refusal")  # noqa: B023
        lost.kill()
        assert os.listdir(lost.data / "member") == ["earlier-cluster"]
    snapshot(built("gulpctl"), "restore", saved[0], *founder_flags(replace(second, flags=[])))
    run_script(saved[0], cluster, "restored")
    assert [member.hash_kv() for member in cluster.start().members] == [saved[1]] * 3


def test_a_former_voter_stays_a_proxy_and_keeps_its_old_files_until_it_votes_again(make_cluster: MakeCluster) -> None:
    first, _, former = make_cluster(3, flags=QUICK).start().members
    old = f"{former.status().header.member_id:x}"
    control(first, "member", "demote", former.name)
    wait_until(lambda: '"role":"proxy"' in former.log, "the proxy")
    former.kill()
    assert sorted(os.listdir(former.data)) == ["cluster.json", "set-aside"]
    kept = files(former.data / "set-aside")
    assert f"{old}/member/identity" in kept and '"role":"proxy"' in former.start().wait_ready().log

    control(first, "member", "promote", former.name)
    wait_until(lambda: os.listdir(former.data) == ["member"], "all to lie in `member`")
    assert files(former.data / "member/set-aside") == kept


def recorded_start(member: Member) -> tuple[model.Disk, list[model.Call]]:
    """Starts and kills the member. Returns its disk as it was before, and the calls that have changed it."""
    root, shim, journal = member.data.parent, member.processes.directory / "shim.so", member.processes.directory / "journal"
    compiler = os.environ.get("CC", "cc")
    subprocess.run([compiler, "-shared", "-fPIC", "-O1", ROOT / "Tests/CrashPoints/shim.c", "-o", shim, "-ldl", "-lpthread"], check=True)
    disk = model.Disk.holding(root)
    member.environment = {"LD_PRELOAD": str(shim), "CRASH_ROOT": str(root), "CRASH_JOURNAL": str(journal)}
    member.start().wait_ready().kill()
    member.environment = {}
    return disk, model.read_journal(journal, root)


@pytest.mark.long("store")
def test_the_layout_of_earlier_releases_is_changed_whenever_the_power_is_cut(make_cluster: MakeCluster) -> None:
    member = make_cluster(1, flags=QUICK).start().members[0]
    put(member, b"kept")
    header = member.status().header
    assert member.stop() == 0
    # A name is in both places if an earlier release has run in between.
    former = {"set-aside/a": "outer", "set-aside/b": "other", "member/set-aside/a": "inner"}
    for folder, text in former.items():
        (member.data / folder / "member").mkdir(parents=True)
        (member.data / folder / "member/identity").write_text(text)
    note = {"role": "member", "cluster": f"{header.cluster_id:x}", "member": f"{header.member_id:x}", "endpoints": []}
    (member.data / "cluster.json").write_text(json.dumps(note))

    disk, calls = recorded_start(member)
    steps = [place for place, call in enumerate(calls) if "cluster.json" in call.path or "set-aside" in call.path]
    assert len(steps) >= 5
    for place, call in enumerate(calls[: steps[-1] + 1]):
        disk.perform(call)
        for keep in (model.strictest, model.laziest) if place >= steps[0] else ():
            shutil.rmtree(member.data.parent)
            disk.write(member.data.parent, keep)
            notes = contents_in(member.data, "**/cluster.json").values()
            assert notes and {json.loads(text)["member"] for text in notes} == {note["member"]}, f"after {call}"
            assert [kv.key for kv in keys(member.start().wait_ready())] == [b"kept"], f"after {call}"
            member.kill()
            member.close()
            assert os.listdir(member.data) == ["member"], f"after {call}"
            kept = {text.decode() for text in contents_in(member.data, "member/set-aside/*/member/identity").values()}
            assert kept == set(former.values()), f"after {call}"


@pytest.mark.long("store")
@pytest.mark.parametrize("has_own_log", [False, True])
def test_a_power_cut_at_any_step_loses_nothing(make_cluster: MakeCluster, saved: tuple, has_own_log: bool) -> None:
    member = make_cluster(1).members[0]
    root = member.data.parent
    member.flags += [f"--wal-dir={root}/log"] * has_own_log
    restore(saved[0], member)
    # The rest of etcd's log is zeros, which the model would have to hold.
    os.truncate(paths_in(root, "**/*.wal")[0], 4096)
    original = set(files(root).values())
    disk, calls = recorded_start(member)
    last = next(place for place, call in enumerate(calls) if call.kind == "x" and call.path.endswith("/set-aside"))
    first_rename = next(place for place, call in enumerate(calls) if call.to.endswith("conversion-finished"))
    for place, call in enumerate(calls[: last + 1]):
        disk.perform(call)
        # Before the first rename only the stage changes, which the next start discards.
        if place < first_rename - 1 and place % 25 != 0:
            continue
        for keep in (model.strictest, model.laziest):
            shutil.rmtree(root)
            disk.write(root, keep)
            assert member.start().wait_ready().hash_kv(timeout=30) == saved[1], f"after {call}"
            member.kill()
            member.close()
            assert original <= set(files(root).values()) and not paths_in(root, "**/conversion-*"), f"after {call}"
