"""A log that ends in a torn write is recovered; one that was damaged where it was whole, or lost a part, is refused."""

import struct

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import READY
from live_folder import paths_in
from waiting import wait_until

PUTS = 400
START = 40  # where the records of a file begin
HEADER = struct.Struct("<IIQII")  # before each record: checksum, length, sequence, the checksum before, what is in it
only_gulpd = pytest.mark.gulpd_only("its files have another form")


def log_files(member):
    """The files of the member's Raft log, oldest first."""
    pattern = "member/wal/*.wal" if member.server.is_etcd else "member/log/records/*.log"
    found = [str(path) for path in paths_in(member.data, pattern)]
    assert found, f"no {pattern} in {member.data}"
    return found


def contents(member):
    return {path: open(path, "rb").read() for path in log_files(member)}


def last_record(raw):
    """Where the last record of a log file begins, and where it ends."""
    place = offset = START
    while offset + HEADER.size <= len(raw):
        length, sequence = HEADER.unpack_from(raw, offset)[1:3]
        if sequence == 0:
            break
        place, offset = offset, offset + (HEADER.size + length + 7) // 8 * 8
    return place, offset


def payload(number):
    return b"payload-%04d-" % number + b"p" * 80


def put_payloads(member, numbers):
    """One put after the other, so that each is in a record of its own."""
    for number in numbers:
        member.kv.Put(rpc_pb2.PutRequest(key=b"k%04d" % number, value=payload(number)), timeout=60)


def place_of(member, number):
    """(file, offset) of the value of put `number` in the member's log."""
    for path, raw in contents(member).items():
        offset = raw.find(payload(number))
        if offset >= 0:
            return path, offset


def is_at_rest(member):
    """Whether the log ends in a record of a commit index alone, which a restart finds again without it."""
    start, end = last_record(open(log_files(member)[-1], "rb").read())
    return end - start == HEADER.size + 24


@pytest.fixture
def written(make_cluster, server):
    """Three members with PUTS puts in their logs, at rest."""
    cluster = make_cluster(3, flags=[] if server.is_etcd else ["--autopilot=false"]).start()
    put_payloads(cluster.leader(), range(PUTS))
    cluster.revision = cluster.wait_same_revision(at_least=PUTS + 1)
    for member in cluster.members:
        if not member.server.is_etcd:
            wait_until(lambda: is_at_rest(member), f"{member.name}'s log to come to rest")
    return cluster


def chosen(cluster, role):
    leader = cluster.leader()
    return leader if role == "leader" else next(each for each in cluster.members if each is not leader)


def garble(path, start, end):
    """As if this had never reached the disk, where something else was before."""
    with open(path, "r+b") as file:
        file.seek(start)
        file.write(b"\x5a" * (end - start))


def flip(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0x20]))


def assert_it_takes_part(cluster, member):
    """The member has all that was put, and takes part in new writes."""
    assert cluster.wait_same_revision(at_least=cluster.revision) == cluster.revision
    cluster.leader()
    put_payloads(member, [PUTS])
    cluster.wait_same_revision(at_least=cluster.revision + 1)
    cluster.assert_same_hash()


def assert_it_refuses(member, *reasons):
    """Started, the member ends with an error that has `reasons`, has served nothing, and has left its log as it was."""
    before = contents(member)
    member.start()

    def has_ended():
        assert not serves(member), "a member with a damaged log answered a call"
        return not member.is_running

    wait_until(has_ended, f"{member.name} to end")
    assert member.process.poll() not in (None, 0), f"exit {member.process.poll()}"
    for reason in reasons:
        assert reason in member.log, f"'{reason}' is not in:\n{member.log[-1500:]}"
    assert READY not in member.log
    assert contents(member) == before, "the damaged log was changed"


def serves(member):
    try:
        member.kv.Range(rpc_pb2.RangeRequest(key=b"k0000", serializable=True), timeout=0.05)
        return True
    except grpc.RpcError:
        return False


@only_gulpd
@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("bytes_lost", [1, 20, 40])
def test_a_log_whose_last_record_did_not_all_arrive_is_recovered(written, role, bytes_lost):
    member = chosen(written, role)
    member.kill()
    path = log_files(member)[-1]
    end = last_record(open(path, "rb").read())[1]
    garble(path, end - bytes_lost, end)
    raw = open(path, "rb").read()
    member.start().wait_ready()
    assert f"the last record of {path}" in member.log, "nothing was said of the repair"
    kept = member.data / "member/log/damaged" / path.rsplit("/", 1)[1]
    assert kept.read_bytes() == raw, "the file as it was is not kept"
    assert_it_takes_part(written, member)
    # The repair lasts: nothing is left to be said at the next start.
    member.kill()
    member.start().wait_ready()
    assert "the last record of" not in member.log


@only_gulpd
def test_a_record_that_was_only_half_written_is_dropped(written):
    """A crash during a write leaves the beginning of one more record after the acknowledged ones."""
    member = chosen(written, "follower")
    member.kill()
    path = log_files(member)[-1]
    raw = open(path, "rb").read()
    start, end = last_record(raw)
    sequence = HEADER.unpack_from(raw, start)[2]
    with open(path, "r+b") as file:
        file.seek(end)
        file.write(HEADER.pack(0x1234ABCD, 250, sequence + 1, HEADER.unpack_from(raw, start)[0], 32) + b"x" * 100)
    member.start().wait_ready()
    assert_it_takes_part(written, member)


@only_gulpd
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_log_that_lost_an_acknowledged_record_is_refused(written, role):
    """All from the middle of an acknowledged put on is gone: it looks like a torn write, but a member that forgets what it
    acknowledged breaks Raft."""
    member = chosen(written, role)
    member.kill()
    path, offset = place_of(member, PUTS - 1)
    garble(path, offset + 40, last_record(open(path, "rb").read())[1])
    assert_it_refuses(member, "acknowledged entries are missing", str(member.data))
    # Nor does it change its mind.
    assert_it_refuses(member, "acknowledged entries are missing")
    put_payloads(written.leader(), [PUTS])


@pytest.mark.parametrize("where", ["a put", "the last put"])
def test_a_log_with_a_flipped_payload_byte_is_refused(written, where):
    member = chosen(written, "follower")
    member.kill()
    path, offset = place_of(member, PUTS // 2 if where == "a put" else PUTS - 1)
    flip(path, offset + 40)
    named = [] if member.server.is_etcd else [path]
    assert_it_refuses(member, *named)
    # The others go on without it, and it is refused again.
    put_payloads(written.leader(), [PUTS])
    assert_it_refuses(member, *named)
