"""Compact and HashKV: what stays readable, and that both servers hold the same."""

from cases_range import six_keys
from conformance import Cases
from session import compare, op_delete, op_put, op_range, op_txn

CASES = Cases()

for age in [0, 1, 2, 4, 5, 9, 12]:
    for physical in [True, False]:

        def run(s, age=age, physical=physical):
            six_keys(s)
            newest = s.revision
            s.compact(newest - age, physical=physical)
            s.get_all()
            for revision in range(newest - age - 1, newest + 1):
                s.get_all(revision=revision)
                s.get("b", revision=revision)
            for revision in range(newest - age + 1, newest + 1):
                s.hash_kv(revision)

        CASES.add(f"compact: at {age} revisions ago, {'physical' if physical else 'logical'}", run)


@CASES.case("compact: a revision is compacted once")
def twice(s):
    six_keys(s)
    s.compact(s.revision - 3)
    s.compact(s.revision - 3)
    s.compact(s.revision - 4)
    s.compact(s.revision - 2)
    s.compact(s.revision - 2, physical=False)


@CASES.case("compact: a future revision is refused")
def future(s):
    s.put("a")
    s.compact(s.revision + 1)
    s.compact(s.revision + 1, physical=False)
    s.compact(1 << 62)


@CASES.case("compact: revisions of zero and less are refused once something was compacted")
def zero(s):
    s.put("a")
    s.compact(s.revision)
    for revision in [0, -1, -(1 << 63)]:
        s.compact(revision)


@CASES.case("compact: versions and creations of the keys that live go on")
def versions(s):
    for _ in range(3):
        s.put("a", "v")
        s.put("b", "v")
    s.delete("b")
    s.compact(s.revision)
    s.put("a", "v", prev_kv=True)
    s.put("b", "v", prev_kv=True)
    s.get_all()


@CASES.case("compact: a transaction may read what is left and not what is gone")
def in_transaction(s):
    six_keys(s)
    s.compact(s.revision - 3)
    for age in [2, 3, 4]:
        s.txn(success=[op_range("a", revision=s.revision - age)])
        s.txn(success=[op_put(f"written {age}"), op_range("a", revision=s.revision - age)])
    s.txn(success=[op_range("a", revision=-1)])
    s.get("a", revision=-1)
    s.get_all()


@CASES.case("compact: at a deletion, the deleted key is gone at that revision")
def at_deletion(s):
    s.put("a")
    s.put("b")
    s.delete("a")
    s.compact(s.revision)
    s.get_all(revision=s.revision)
    s.put("c")
    s.get_all(revision=s.revision - 1)
    s.get("a", revision=s.revision - 1)
    s.hash_kv()


@CASES.case("compact: between the keys of one transaction's revision there is no border")
def one_revision(s):
    s.txn(success=[op_put("a"), op_put("b"), op_put("c")])
    s.txn(success=[op_put("a"), op_delete("b")])
    s.compact(s.revision - 1)
    s.get_all(revision=s.revision - 1)
    s.get_all()
    s.hash_kv()
    s.compact(s.revision)
    s.get_all()
    s.hash_kv()


@CASES.case("compact: a key that was put and deleted within one revision leaves nothing")
def within_one_revision(s):
    s.put("b")
    s.txn(success=[op_txn(success=[op_put("a")]), op_txn(success=[op_delete("a")])])
    s.put("b")
    s.hash_kv()
    s.compact(s.revision - 1)
    s.hash_kv()
    s.compact(s.revision)
    s.hash_kv()
    s.put("a")
    s.hash_kv()


@CASES.case("hash: of every revision of a history")
def every_revision(s):
    six_keys(s)
    for revision in range(s.revision - 13, s.revision + 1):
        s.hash_kv(revision)
    s.hash_kv()


@CASES.case("hash: a future revision is refused")
def hash_future(s):
    s.hash_kv(s.put("a").header.revision + 1)


@CASES.case("hash: of a negative revision")
def hash_negative(s):
    s.put("a")
    s.hash_kv(-1)


@CASES.case("hash: revisions before the compacted one are refused")
def hash_compacted(s):
    six_keys(s)
    s.compact(s.revision - 3)
    for age in [4, 5]:
        s.hash_kv(s.revision - age)


@CASES.case("hash: of the compacted revision itself")
def hash_at_compacted(s):
    six_keys(s)
    compacted = s.revision - 3
    s.compact(compacted)
    s.hash_kv(compacted)
    s.put("a")
    s.compact(s.revision)
    s.hash_kv(compacted)


@CASES.case("hash: keys overwritten and deleted since a compaction")
def hash_after(s):
    six_keys(s)
    s.compact(s.revision - 3)
    s.put("a")
    s.put("new")
    s.delete("b")
    s.delete("ab", "b")
    for revision in range(s.revision - 6, s.revision + 1):
        s.hash_kv(revision)


@CASES.case("hash: when no key lives")
def hash_none_lives(s):
    six_keys(s)
    s.delete("\0", "\0")
    s.hash_kv()
    s.put("a")
    s.compact(s.revision)
    s.hash_kv()
    s.delete("a")
    s.hash_kv()
    s.put("a")
    s.hash_kv()


@CASES.case("hash: when no key lives since the compacted revision")
def hash_deletions(s):
    s.put("a")
    s.put("b")
    s.delete("\0", "\0")
    s.compact(s.revision)
    s.hash_kv()


@CASES.case("hash: the revisions of a transaction count in their order")
def hash_transaction(s):
    s.grant(lease=4)
    s.txn(
        [compare("a", "VERSION", "EQUAL", 0)],
        success=[op_put("c", "1"), op_put("a", "2", lease=4), op_put("b", "3"), op_txn(success=[op_put("d")])],
    )
    s.hash_kv()
    s.revoke(4)
    s.hash_kv()
