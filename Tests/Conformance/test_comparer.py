"""The comparer notices every change of an answer: each field of real answers is changed in turn, by reflection."""

import copy
import re

import pytest
from cases_lease import attached, keep_alive, listed
from cases_range import six_keys
from cases_txn import nested_levels, put_options
from comparer import Failure, difference, plain
from conformance import Case
from google.protobuf.descriptor import FieldDescriptor
from harness import Cluster, Processes, current_etcd
from messages import pb
from servers import judge
from session import Session

ONE_MORE = {
    FieldDescriptor.CPPTYPE_BOOL: lambda value: not value,
    FieldDescriptor.CPPTYPE_STRING: lambda value: value + type(value)(b"x" if isinstance(value, bytes) else "x"),
}
AN_UNKNOWN_FIELD = b"\xf8\x07\x01"


def everything(session):
    """Calls whose answers have every field of the messages that the cases compare, and a failure."""
    six_keys(session)
    stream = session.watch_stream()
    stream.create("a", "c", start_revision=session.revision - 3, prev_kv=True)
    stream.settle()
    stream.cancel(0)
    stream.create("b", "a")
    session.get("a", "c", limit=1)
    session.put("a", prev_kv=True)
    session.delete("a", "b", prev_kv=True)
    session.compact(session.revision - 1)
    stream.create("a", start_revision=1)
    stream.canceled(3)
    session.hash_kv()
    for script in [put_options, nested_levels, listed, keep_alive, attached]:
        script(session)
    session.put("")
    session.close()


@pytest.fixture(scope="module")
def answers(tmp_path_factory):
    """Returns etcd's answers to all these calls."""
    processes = Processes(tmp_path_factory.mktemp("etcd"))
    cluster = Cluster(current_etcd(), processes, 1).start()
    try:
        session = Session(cluster.members[0].channel, asks_etcd=True)
        everything(session)
        yield [answer for _, answer in session.transcript]
    finally:
        cluster.close()
        processes.end_all()


def messages_within(answer):
    if isinstance(answer, dict):
        answer = list(answer.values())
    if isinstance(answer, list):
        for item in answer:
            yield from messages_within(item)
    elif hasattr(answer, "ListFields"):
        yield answer


def changes(message):
    """(path, changed copy) for every single change of a field, at any depth, set or not."""
    for field in message.DESCRIPTOR.fields:
        name = field.name
        value = getattr(message, name)
        if field.label == field.LABEL_REPEATED:
            yield from _changes_of_list(message, field, value)
        elif field.message_type is not None:
            if message.HasField(name):
                yield f"{name} removed", _copy(message, lambda m: m.ClearField(name))
                for path, changed in changes(value):
                    yield f"{name}.{path}", _copy(message, lambda m: getattr(m, name).CopyFrom(changed))
            elif field.containing_oneof is None:
                yield f"{name} added", _copy(message, lambda m: getattr(m, name).SetInParent())
        elif field.containing_oneof is None or message.HasField(name):
            more = ONE_MORE.get(field.cpp_type, lambda value: value + 1)
            yield name, _copy(message, lambda m: setattr(m, name, more(value)))
    yield "an unknown field", type(message).FromString(message.SerializeToString() + AN_UNKNOWN_FIELD)


def _changes_of_list(message, field, items):
    name = field.name
    if len(items) == 0:
        return
    yield f"{name} without its last", _copy(message, lambda m: getattr(m, name).__delitem__(-1))
    yield f"{name} with its last twice", _copy(message, lambda m: getattr(m, name).append(items[-1]))
    if len(items) > 1 and items[0] != items[-1]:
        yield f"{name} turned round", _copy(message, lambda m: _turn_round(getattr(m, name)))
    if field.message_type is not None:
        for index, item in enumerate(items):
            for path, changed in changes(item):
                yield f"{name}[{index}].{path}", _copy(message, lambda m: getattr(m, name)[index].CopyFrom(changed))


def _turn_round(items):
    turned = [copy.deepcopy(item) for item in items][::-1]
    del items[:]
    items.extend(turned)


def _copy(message, change):
    changed = copy.deepcopy(message)
    change(changed)
    return changed


def is_free(message, path):
    """Whether the change is one of those that the comparer forgives."""
    if path.endswith(("header.cluster_id", "header.member_id", "header.raft_term")):
        # In a transaction's inner headers they are not set, and setting one is a difference.
        return path.startswith("header.")
    if isinstance(message, pb.LeaseTimeToLiveResponse):
        return path == "keys turned round" or path == "TTL" and message.TTL < message.grantedTTL
    return path == "leases turned round"


def test_every_changed_field_is_a_difference(answers):
    changed = set()
    for answer in answers:
        for message in messages_within(answer):
            expected = plain(message)
            assert difference(expected, plain(copy.deepcopy(message))) is None
            for path, other in changes(message):
                reason = difference(expected, plain(other))
                assert bool(reason) != is_free(
                    message, path
                ), f"{path} of {type(message).__name__}: {reason}\n{message}"
                changed.add((message.DESCRIPTOR.name, re.match(r"\w+", path)[0]))
    # Answers with all their fields were looked at.
    for name, fields in {
        "RangeResponse": ["header", "kvs", "more", "count"],
        "PutResponse": ["header", "prev_kv"],
        "DeleteRangeResponse": ["header", "deleted", "prev_kvs"],
        "TxnResponse": ["header", "succeeded", "responses"],
        "HashKVResponse": ["header", "hash", "compact_revision", "hash_revision"],
        "WatchResponse": ["header", "watch_id", "created", "canceled", "compact_revision", "cancel_reason", "events"],
        "LeaseGrantResponse": ["header", "ID", "TTL"],
        "LeaseKeepAliveResponse": ["header", "ID", "TTL"],
        "LeaseTimeToLiveResponse": ["header", "ID", "TTL", "grantedTTL", "keys"],
        "LeaseLeasesResponse": ["header", "leases"],
    }.items():
        missing = [field for field in fields if (name, field) not in changed]
        assert not missing, f"no answer showed {missing} of {name}"


def test_what_is_free_must_still_be_there(answers):
    header = next(message for message in messages_within(answers[-1]) if message.header.member_id).header
    for name in ["cluster_id", "member_id", "raft_term"]:
        assert difference(plain(header), plain(_copy(header, lambda m: m.ClearField(name))))


def test_an_error_is_its_code_its_text_and_its_trailers():
    error = Failure("NOT_FOUND", "no lease", (("key", "value"),))
    assert difference(error, copy.deepcopy(error)) is None
    assert difference(error, Failure("OK", "no lease", error.trailers))
    assert difference(error, Failure("NOT_FOUND", "", error.trailers))
    assert difference(error, Failure("NOT_FOUND", "no lease"))
    assert difference(error, {}) and difference([], error)


def test_which_lease_a_server_gave_is_compared_and_not_its_number():
    one, other = [pb.KeyValue(key=b"a", lease=lease) for lease in [111, 222]]
    assert difference(plain(one, [111]), plain(other, [222])) is None
    assert difference(plain(one, [111, 5]), plain(other, [5, 222]))
    assert difference(plain(one), plain(other))


def test_the_seconds_left_of_a_lease_may_be_some_fewer():
    def left(seconds):
        return plain(pb.LeaseTimeToLiveResponse(ID=1, TTL=seconds, grantedTTL=100))

    assert difference(left(100), left(95)) is None
    for seconds in [-1, 0, 50, 101]:
        assert difference(left(100), left(seconds))


def test_calls_that_only_one_server_answered_are_a_difference():
    case = Case("any", None)
    assert judge(case, [[("Put", 1)], [("Put", 1)]]) is None
    assert judge(case, [[("Put", 1)], []])
    assert judge(case, [[("Put", 1), ("Put", 2)], [("Put", 1), ("Put", 3)]])
