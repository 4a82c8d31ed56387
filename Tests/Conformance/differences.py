"""Where later releases of etcd 3.5 answer otherwise than 3.5.1, with which gulpd is compared.

gulpd follows the later ones. A case of such an answer names its entry here. The answer of etcd 3.5.1 is then changed as that release
changed it, and must equal gulpd's. It must also have differed before, so no entry outlives its reason.

Two changes cannot be called up at will, so no case shows them. From 3.5.8 on a progress request is answered only if all
watches of the stream are up to date (etcd-io/etcd#15695); gulpd answers it as soon as they are. And 3.5.13 no longer
forgets to tell a slow client's watch that it was compacted (etcd-io/etcd#17612), which gulpd never did.
"""

from collections.abc import Callable
from dataclasses import dataclass

from comparer import Failure
from hostile import crc32c
from messages import pb


@dataclass(frozen=True)
class Later:
    """A change: in which release, by which pull request, what it is, and what it makes of a transcript."""

    release: str
    change: str
    what: str
    # Changes the transcript of 3.5.1, a list of (call, plain answer), in place.
    apply: Callable


def _answers(transcript, method):
    """The places and answers of a method's calls."""
    return [(place, answer) for place, (call, answer) in enumerate(transcript) if call.startswith(method)]


def _row(main, sub, kv, tombstone=False):
    """A change as it is stored, and hashed."""
    key = main.to_bytes(8, "big") + b"_" + sub.to_bytes(8, "big") + (b"t" if tombstone else b"")
    return key + pb.KeyValue(**kv).SerializeToString()


def _hash_at_compacted(transcript):
    # All that is left there is what a read shows; each of its keys was the only one of its revision.
    (_, [read]), (place, refused) = _answers(transcript, "Range")[-1], _answers(transcript, "HashKV")[-1]
    assert refused == Failure("OUT_OF_RANGE", "etcdserver: mvcc: required revision has been compacted")
    rows = sorted((kv["mod_revision"], 0, kv) for kv in read["kvs"])
    answer = {
        "header": read["header"],
        "hash": crc32c(b"key" + b"".join(_row(*row) for row in rows)),
        "compact_revision": max(main for main, _, _ in rows),
    }
    transcript[place] = (transcript[place][0], [answer])


HASH_AT_COMPACTED = Later(
    "3.5.10", "etcd-io/etcd#16048", "HashKV of the compacted revision is answered, not refused", _hash_at_compacted
)


def _deletion_told(transcript):
    (_, streams), (_, [deletion]) = _answers(transcript, "Watch")[-1], _answers(transcript, "DeleteRange")[-1]
    event = {"type": 1, "kv": {"key": b"a", "mod_revision": deletion["header"]["revision"]}}
    streams["watch 0"][1]["events"].insert(0, event)


DELETION_TOLD = Later(
    "3.5.16",
    "etcd-io/etcd#18474",
    "a compaction keeps the deletions made at its revision, so that a watch from there is told of them",
    _deletion_told,
)


def _deletions_hashed(transcript):
    (_, [deletion]), (_, [answer]) = _answers(transcript, "DeleteRange")[-1], _answers(transcript, "HashKV")[-1]
    rows = [_row(deletion["header"]["revision"], sub, {"key": key}, True) for sub, key in enumerate([b"a", b"b"])]
    answer["hash"] = crc32c(b"key" + b"".join(rows))


DELETIONS_HASHED = Later(
    "3.5.16",
    "etcd-io/etcd#18474",
    "the deletions that a compaction keeps count in HashKV while no key lives",
    _deletions_hashed,
)


def _in_order_of_keys(transcript):
    _, [answer] = _answers(transcript, "Range")[-1]
    answer["kvs"].sort(key=lambda kv: (kv["value"], kv["key"]))


EQUALS_BY_KEY = Later(
    "3.5.8",
    "etcd-io/etcd#15337",
    "built with Go 1.19 and later, whose sort leaves up to twelve equal records in the order of their keys",
    _in_order_of_keys,
)


def _no_progress(transcript):
    _, streams = _answers(transcript, "Watch")[-1]
    del streams["watch -1"]


PROGRESS_OF_NOTHING = Later(
    "3.5.8", "etcd-io/etcd#15695", "a progress request on a stream without watches is not answered", _no_progress
)
PROGRESS_BEFORE_START = Later(
    "3.5.22", "etcd-io/etcd#20290", "a watch is told of no revision before the one that it starts from", _no_progress
)


def _refused_start(transcript):
    _, streams = _answers(transcript, "Watch")[-1]
    header = streams["watch 0"][0]["header"]
    # The ids that the refused ones had are given to the next.
    streams["watch 0"] = streams.pop("watch 2")
    del streams["watch 1"]
    refusal = {
        "header": header,
        "watch_id": -1,
        "created": True,
        "canceled": True,
        "cancel_reason": "etcdserver: mvcc: required revision has been compacted",
    }
    streams["watch -1"] = [refusal, refusal]
    for response in streams["watch 0"]:
        response.pop("watch_id", None)


NEGATIVE_START = Later(
    "3.5.24", "etcd-io/etcd#20709", "a watch from a negative revision is refused when it is created", _refused_start
)
