"""Watch: from when on, of what, told how, and until when."""

import differences
from conformance import Cases
from session import op_delete, op_put, op_txn

CASES = Cases()


def history(s):
    """Six revisions that a watch may want to see later."""
    s.put("a", "1")
    s.put("ab", "1")
    s.put("a", "2")
    s.delete("ab")
    s.txn(success=[op_put("b", "1"), op_put("a", "3"), op_put("c", "1")])
    s.delete("a", "c")


def more(s):
    """Five revisions while the watch is there."""
    s.put("a", "4")
    s.put("ab", "2")
    s.txn(success=[op_delete("a"), op_put("z", "1"), op_put("ab", "3")])
    s.delete("c")
    s.put("a", "5")


OF = {
    "one key": ("a", ""),
    "a prefix": ("a", "b"),
    "a key and all after it": ("ab", "\0"),
    "all keys": ("", "\0"),
}
SINCE = {
    "now": None,
    "the last six revisions": -5,
    "the last three revisions": -2,
    "the last revision": 0,
    "the next revision": 1,
    "three revisions ahead": 4,
}
HOW = {
    "": {},
    ", with what was there": dict(prev_kv=True),
    ", without puts": dict(filters=["NOPUT"]),
    ", without deletions, with what was there": dict(filters=["NODELETE"], prev_kv=True),
}

for what, (key, end) in OF.items():
    for since, offset in SINCE.items():
        for how, options in HOW.items():

            def run(s, key=key, end=end, offset=offset, options=options):
                w = s.watch_stream()
                history(s)
                w.create(key, end, start_revision=0 if offset is None else s.revision + offset, **options)
                if offset is not None and offset <= 0:
                    w.settle()
                more(s)

            CASES.add(f"watch: {what} since {since}{how}", run)


@CASES.case("watch: without puts and without deletions nothing is told")
def both_filters(s):
    w = s.watch_stream()
    w.create("", "\0", filters=["NOPUT", "NODELETE"])
    history(s)


@CASES.case("watch: a filter that no version knows filters nothing")
def unknown_filter(s):
    w = s.watch_stream()
    w.create("", "\0", filters=[7])
    history(s)


@CASES.case("watch: an empty key stands for the lowest one")
def empty_key(s):
    w = s.watch_stream()
    w.create("")
    s.put(b"\0", "lowest")
    s.put("a")


EMPTY_RANGES = {"that ends before it starts": ("b", "a"), "that ends where it starts": ("b", "b")}
for which, (key, end) in EMPTY_RANGES.items():

    def run(s, key=key, end=end):
        w = s.watch_stream()
        w.create(key, end)
        w.create(key, end, watch_id=5, start_revision=1)
        w.create("a")
        s.put("a")

    CASES.add(f"watch: a range {which} is refused, and the stream goes on", run)


@CASES.case("watch: the server gives the lowest ids that are free")
def ids(s):
    w = s.watch_stream()
    for watch in [0, 0, 3, 0, 0, 9, 0]:
        w.create("a", watch_id=watch)
    s.put("a")
    w.events(7)
    w.cancel(1)
    w.cancel(3)
    w.create("a")
    w.create("a", watch_id=1)
    w.create("a")
    s.put("a")


@CASES.case("watch: an id that is taken is refused")
def duplicate(s):
    w = s.watch_stream()
    w.create("a", watch_id=5)
    w.create("b", watch_id=5)
    w.create("a")
    w.create("c", watch_id=0)
    w.create("c", watch_id=1)
    s.put("a")
    s.put("c")


@CASES.case("watch: what is asked without waiting is answered in order")
def in_order(s):
    w = s.watch_stream()
    w.create("a")
    for watch, key, end in [
        (7, b"a", b""),
        (7, b"a", b""),
        (0, b"b", b"a"),
        (0, b"a", b""),
        (7, b"c", b""),
        (8, b"", b""),
    ]:
        w.send(create_request=dict(watch_id=watch, key=key, range_end=end))
    created = w.wait("seven answers", lambda responses: len(responses) >= 7 and list(responses))
    s.note("order", [(response.watch_id, response.cancel_reason) for response in created])


@CASES.case("watch: a negative id may be chosen")
def negative_id(s):
    w = s.watch_stream()
    w.create("a", watch_id=-5)
    s.put("a")
    w.events(1)
    w.cancel(-5)
    s.put("a")


@CASES.case("watch: a cancelled one is told nothing more, the others are")
def cancel(s):
    w = s.watch_stream()
    w.create("a")
    w.create("a")
    s.put("a", "1")
    # A cancellation may overtake an event that is on its way.
    w.events(2)
    w.cancel(0)
    s.put("a", "2")
    w.events(3)
    w.cancel(1)
    s.put("a", "3")
    w.create("a", start_revision=s.revision - 2)
    w.events(6)


@CASES.case("watch: cancelling one that does not exist is not answered")
def cancel_unknown(s):
    w = s.watch_stream()
    w.create("a")
    w.send(cancel_request=dict(watch_id=9))
    w.cancel(0)
    w.send(cancel_request=dict(watch_id=0))
    w.create("a")


@CASES.case("watch: a request of no kind is ignored")
def no_request(s):
    w = s.watch_stream()
    w.send()
    w.create("a")
    w.send()
    s.put("a")


@CASES.case("watch: the client may end its side and still be told")
def half_close(s):
    w = s.watch_stream()
    w.create("a")
    w.half_close()
    s.put("a", "1")
    s.put("a", "2")
    w.events(2)


@CASES.case("watch: several on one stream, each from its own revision")
def several(s):
    w = s.watch_stream()
    history(s)
    for offset in range(-6, 2):
        w.create("a", "\0", start_revision=s.revision + offset, prev_kv=offset % 2 == 0)
    w.settle()
    more(s)


@CASES.case("watch: two streams do not share ids")
def two_streams(s):
    one, other = s.watch_stream(), s.watch_stream()
    one.create("a")
    other.create("a")
    other.create("b")
    s.put("a")
    one.events(1)
    one.cancel(0)
    s.put("a")
    s.put("b")


@CASES.case("watch: events of one revision are told together")
def one_revision(s):
    w = s.watch_stream()
    history(s)
    w.create("", "\0", start_revision=s.revision)
    w.create("a", "c")
    w.settle()
    s.txn(success=[op_put(key) for key in "edcba"])
    s.txn(success=[op_txn(success=[op_put("a")]), op_txn(success=[op_delete("a")]), op_put("b")])


@CASES.case("watch: what was there is that of the revision before, also for a key changed twice in one")
def previous_within(s):
    w = s.watch_stream()
    s.put("a", "old")
    w.create("a", prev_kv=True)
    s.txn(success=[op_txn(success=[op_put("a", "new")]), op_txn(success=[op_delete("a")])])
    s.txn(success=[op_txn(success=[op_put("a", "newer")]), op_txn(success=[op_delete("a")])])
    w.create("a", prev_kv=True, start_revision=s.revision - 2)
    w.settle()


@CASES.case("watch: nothing was there before a key that is deleted and put anew within one revision")
def previous_anew(s):
    w = s.watch_stream()
    w.create("a", prev_kv=True)
    s.put("a", "old")
    s.txn(success=[op_delete("a", "\0"), op_put("a", "new")])
    w.create("a", prev_kv=True, start_revision=s.revision)
    w.settle()


@CASES.case("watch: the keys of a revoked lease go in their order")
def lease(s):
    w = s.watch_stream()
    w.create("", "\0", prev_kv=True)
    s.grant(lease=5)
    for key in "cab":
        s.put(key, lease=5)
    s.revoke(5)


# Compaction.


for name, offset in {"before": -1, "long before": -5}.items():

    def run(s, offset=offset):
        w = s.watch_stream()
        history(s)
        s.compact(s.revision - 1)
        w.create("a", "\0", start_revision=s.revision - 1 + offset)
        w.canceled()
        s.put("a")
        w.create("a")
        s.put("a")

    CASES.add(f"watch: from {name} the compacted revision is cancelled, with that revision", run)


@CASES.case("watch: one that a compaction ended is cancelled again when asked, and keeps its id until then")
def compacted_id(s):
    w = s.watch_stream()
    history(s)
    s.compact(s.revision)
    w.create("a", start_revision=1, watch_id=4)
    w.canceled()
    w.create("a", watch_id=4)
    w.cancel(4)
    w.create("a", watch_id=4)
    s.put("a")


@CASES.case("watch: from the compacted revision, where a key was put")
def from_compacted_put(s):
    w = s.watch_stream()
    history(s)
    s.put("a", "kept")
    s.compact(s.revision)
    s.put("a", "new")
    w.create("", "\0", start_revision=s.revision - 1, prev_kv=True)
    w.settle()


@CASES.case("watch: from the compacted revision, where a key was deleted")
def from_compacted_deletion(s):
    w = s.watch_stream()
    s.put("a")
    s.delete("a")
    s.compact(s.revision)
    s.put("b")
    w.create("", "\0", start_revision=s.revision - 1, prev_kv=True)
    w.settle()


@CASES.case("watch: a compaction does not touch those that are up to date")
def synced_compacted(s):
    w = s.watch_stream()
    w.create("", "\0", prev_kv=True)
    history(s)
    s.compact(s.revision)
    more(s)


@CASES.case("watch: what was there is not told once it is compacted")
def previous_compacted(s):
    w = s.watch_stream()
    s.put("a", "1")
    s.put("a", "2")
    s.put("b", "1")
    s.put("a", "3")
    s.compact(s.revision - 2)
    w.create("", "\0", prev_kv=True, start_revision=s.revision - 2)
    w.create("", "\0", prev_kv=True, start_revision=s.revision - 1)
    w.settle()


# Progress.


@CASES.case("watch: a progress request is answered with the revision")
def progress(s):
    w = s.watch_stream()
    w.create("a")
    w.progress()
    s.put("b")
    s.put("b")
    w.progress(2)
    s.put("a")
    w.events(1)
    w.progress(3)


@CASES.case("watch: a progress request is answered once for all watches")
def progress_several(s):
    w = s.watch_stream()
    for key in "abc":
        w.create(key)
    s.put("x")
    w.progress()


@CASES.case("watch: a progress request without a watch is not answered")
def progress_without(s):
    w = s.watch_stream()
    w.send(progress_request={})


@CASES.case("watch: a progress request waits for a start that lies ahead", later=differences.PROGRESS_BEFORE_START)
def progress_ahead(s):
    w = s.watch_stream()
    w.create("a", start_revision=s.put("b").header.revision + 50)
    w.send(progress_request={})


@CASES.case("watch: from a negative revision is refused", later=differences.NEGATIVE_START)
def negative_start(s):
    w = s.watch_stream()
    s.put("a")
    w.create("a", start_revision=-1)
    w.create("a", start_revision=-(1 << 63))
    w.create("b")
    w.settle()
    s.put("b")
