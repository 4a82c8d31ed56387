"""Txn: what its conditions compare, what it does in which order, and what is refused before anything is done."""

from conformance import Cases
from messages import pb
from session import compare, op_delete, op_put, op_range, op_txn

CASES = Cases()


def two_keys(s):
    """`a` in its third version under a lease, `b` new and empty, `gone` deleted, on revisions that the cases know."""
    s.grant(lease=7)
    s.put("a", "first")
    s.put("a", "middle", lease=7)
    s.put("b")
    s.put("gone")
    s.delete("gone")
    s.put("a", "middle", lease=7)


def held(s, condition):
    """Whether a condition holds, told without a write."""
    s.txn([condition], success=[op_range("a")], failure=[op_range("b"), op_range("gone")])


# The key `a` has version 3, was created 5 revisions ago, changed in the newest, and has lease 7.
def of_a(s, target):
    return {"VERSION": 3, "CREATE": s.revision - 5, "MOD": s.revision, "LEASE": 7, "VALUE": "middle"}[target]


for target in ["VERSION", "CREATE", "MOD", "LEASE"]:
    for result in ["EQUAL", "NOT_EQUAL", "GREATER", "LESS"]:
        for side, offset in {"below it": -1, "its own": 0, "above it": 1}.items():

            def run(s, target=target, result=result, offset=offset):
                held(s, compare("a", target, result, of_a(s, target) + offset))

            CASES.add(
                f"txn: {target.lower()} {result.lower().replace('_', ' ')} to a number {side}", run, scene=two_keys
            )

for result in ["EQUAL", "NOT_EQUAL", "GREATER", "LESS"]:
    for which, value in {
        "one before it": "aaa",
        "its own": "middle",
        "one that it begins with": "mid",
        "one that begins with it": "middle!",
        "an empty one": "",
    }.items():
        CASES.add(
            f"txn: value {result.lower().replace('_', ' ')} to {which}",
            lambda s, r=result, v=value: held(s, compare("a", "VALUE", r, v)),
            scene=two_keys,
        )
    for which, key in {"a key that never was": "none", "a deleted key": "gone"}.items():

        def run(s, result=result, key=key):
            for target in ["VERSION", "CREATE", "MOD", "LEASE", "VALUE"]:
                for value in [0, 1, -1] if target != "VALUE" else ["", "x"]:
                    held(s, compare(key, target, result, value))

        CASES.add(f"txn: anything {result.lower().replace('_', ' ')} of {which}", run, scene=two_keys)

    def run(s, result=result):
        for target in ["VERSION", "CREATE", "MOD", "LEASE", "VALUE"]:
            held(s, compare("a", target, result))
            held(s, compare("b", target, result))

    CASES.add(f"txn: anything {result.lower().replace('_', ' ')} to a value that is left out", run, scene=two_keys)

    def run(s, result=result):
        for end in ["b", "c", "\0", "a", "0"]:
            held(s, compare("a", "VERSION", result, 1, end=end))
            held(s, compare("a", "VALUE", result, "middle", end=end))
            held(s, compare("a", "LEASE", result, 7, end=end))
        held(s, compare("g", "VERSION", result, 0, end="h"))
        held(s, compare("g", "VALUE", result, "", end="h"))

    CASES.add(f"txn: all keys of a range {result.lower().replace('_', ' ')} to one value", run, scene=two_keys)


@CASES.case("txn: a value given for another target than the one compared counts as none", scene=two_keys)
def other_union(s):
    held(s, pb.Compare(key=b"a", target="VERSION", result="GREATER", value=b"middle"))
    held(s, pb.Compare(key=b"a", target="VALUE", result="GREATER", version=3))
    held(s, pb.Compare(key=b"a", target="LEASE", result="EQUAL", mod_revision=7))


@CASES.case("txn: a comparison that no version knows always holds", scene=two_keys)
def unknown_result(s):
    held(s, compare("a", "VERSION", 9, 100))
    held(s, compare("none", "CREATE", 9, 100))
    held(s, compare("none", "VALUE", 9, "x"))
    held(s, compare("a", "MOD", 9, 100, end="\0"))


@CASES.case("txn: a target that no version knows is equal to anything", scene=two_keys)
def unknown_target(s):
    for result in ["EQUAL", "NOT_EQUAL", "GREATER", "LESS", 9]:
        held(s, compare("a", 9, result))
        held(s, compare("none", 9, result))


@CASES.case("txn: all conditions must hold", scene=two_keys)
def several(s):
    yes, no = compare("a", "VERSION", "EQUAL", 3), compare("b", "VERSION", "EQUAL", 3)
    for conditions in [[], [yes], [yes, yes], [yes, no], [no, yes], [no, no]]:
        s.txn(conditions, success=[op_range("a")], failure=[op_range("b")])


@CASES.case("txn: without operations it answers that its conditions held", scene=two_keys)
def empty(s):
    s.txn()
    s.txn([compare("a", "VERSION", "EQUAL", 9)])


# The operations of a transaction.

SIX = [
    op_put("a", "1"),
    op_range("a"),
    op_delete("b"),
    op_range("a", "\0"),
    op_put("c", "2", prev_kv=True),
    op_range("\0", "\0"),
]


@CASES.case("txn: reads see the writes before them, and all writes share a revision")
def reads_own_writes(s):
    s.put("b")
    s.put("c", "old")
    s.txn(success=SIX)
    s.get_all()
    s.hash_kv()


@CASES.case("txn: only the branch that was chosen is done")
def branch(s):
    s.txn([compare("a", "VERSION", "GREATER", 0)], success=[op_put("then")], failure=[op_put("else")])
    s.txn([compare("a", "VERSION", "EQUAL", 0)], success=[op_put("then")], failure=[op_put("else")])
    s.get_all()


@CASES.case("txn: reads before the first write have the revision before it")
def revisions_inside(s):
    s.put("a")
    s.txn(success=[op_range("a"), op_delete("none"), op_put("b"), op_range("a"), op_delete("none"), op_delete("a")])


@CASES.case("txn: deleting nothing is no new revision")
def deletes_nothing(s):
    s.txn(success=[op_delete("none"), op_delete("a", "z", prev_kv=True), op_range("a")])
    s.get("a")


@CASES.case("txn: every option of a range holds inside it")
def range_options(s):
    for key in "abcde":
        s.put(key, "v" + key)
    s.txn(
        success=[
            op_range("a", "z", limit=2),
            op_range("a", "z", sort_order="DESCEND", limit=1),
            op_range("a", "z", keys_only=True),
            op_range("a", "z", count_only=True),
            op_range("a", "z", revision=s.revision - 2),
            op_range("a", "z", min_create_revision=s.revision),
            op_put("f"),
            op_range("a", "z", revision=s.revision),
            op_range("a", "z", max_mod_revision=s.revision, sort_target="VALUE", sort_order="DESCEND"),
        ]
    )


@CASES.case("txn: every option of a put holds inside it")
def put_options(s):
    s.grant(lease=8)
    s.put("a", "old", lease=8)
    s.put("b", "old", lease=8)
    s.put("c", "old", lease=8)
    s.txn(
        success=[
            op_put("a", "new", prev_kv=True),
            op_put("b", ignore_value=True),
            op_put("c", "new", ignore_lease=True),
            op_put("d", "new", lease=8, prev_kv=True),
            op_range("\0", "\0"),
        ]
    )
    s.time_to_live(8, keys=True)


@CASES.case("txn: events of one revision come in the order of the operations")
def order_of_events(s):
    stream = s.watch_stream()
    stream.create("\0", "\0", prev_kv=True)
    s.put("m")
    s.txn(
        success=[op_put("z"), op_delete("m"), op_put("a"), op_txn(success=[op_put("k"), op_delete("m")]), op_put("b")]
    )
    stream.events(6)


@CASES.case("txn: a read-only one is answered at the newest revision")
def read_only(s):
    s.put("a")
    s.txn([compare("a", "VERSION", "EQUAL", 1)], success=[op_range("a"), op_range("\0", "\0", count_only=True)])
    s.txn(success=[op_range("a", serializable=True)])


# Nested.


@CASES.case("txn: conditions of nested ones see the state before any write")
def nested_conditions(s):
    s.put("a", "old")
    s.txn(
        success=[
            op_put("b"),
            op_txn([compare("b", "VERSION", "EQUAL", 0)], success=[op_put("then")], failure=[op_put("else")]),
            op_txn([compare("a", "VALUE", "EQUAL", "old")], success=[op_range("\0", "\0")]),
        ]
    )
    s.get_all()


@CASES.case("txn: three levels of them, each branch chosen by itself")
def nested_levels(s):
    s.put("a")
    yes, no = compare("a", "VERSION", "EQUAL", 1), compare("a", "VERSION", "EQUAL", 2)
    inner = op_txn([no], success=[op_put("1")], failure=[op_put("2"), op_range("\0", "\0")])
    middle = op_txn([yes], success=[inner, op_put("3"), op_txn([no], [op_put("4")], [op_txn()])], failure=[op_put("5")])
    s.txn([yes], success=[op_put("6"), middle, op_txn([yes], [op_range("6")]), op_range("\0", "\0")])
    s.get_all()


@CASES.case("txn: one that is nested forty deep is done")
def nested_deep(s):
    operation = op_put("deep")
    for _ in range(40):
        operation = op_txn(success=[operation])
    s.txn(success=[operation])
    s.get_all()


@CASES.case("txn: one that is nested past the number of operations allowed is refused")
def nested_too_deep(s):
    operation = op_put("deep")
    for _ in range(128):
        operation = op_txn(success=[operation])
    s.txn(success=[operation])
    s.get_all()


@CASES.case("txn: a key may be put and then deleted by two nested ones")
def put_then_deleted(s):
    s.txn(success=[op_txn(success=[op_put("a", "1")]), op_txn(success=[op_delete("a", prev_kv=True)])])
    s.get("a")
    s.get("a", revision=s.revision)
    s.put("a")
    s.txn(success=[op_txn(success=[op_put("a", "1")]), op_txn(success=[op_delete("a", prev_kv=True)])])
    s.hash_kv()
    s.put("a", prev_kv=True)


# Refused.

REFUSED = {
    "two puts of one key": [op_put("a"), op_put("a")],
    "a put of a key that is deleted": [op_delete("a"), op_put("a")],
    "a deletion of a key that is put": [op_put("a"), op_delete("a")],
    "a put within a range that is deleted": [op_delete("a", "c"), op_put("b")],
    "a put at the end of a range that is deleted": [op_delete("a", "c"), op_put("c")],
    "a put past the start of a deletion from one key on": [op_delete("a", "\0"), op_put("b")],
    "two deletions of one key": [op_delete("a"), op_delete("a", "b")],
    "a put of a key that a nested one puts": [op_put("a"), op_txn(success=[op_put("a")])],
    "a put of a key that a nested one would put otherwise": [op_put("a"), op_txn(failure=[op_put("a")])],
    "a put of a key that a nested one deletes": [op_put("a"), op_txn(success=[op_delete("a")])],
    "a deletion of a key that a nested one puts": [op_delete("a"), op_txn(success=[op_put("a")])],
    "a key that both branches of a nested one put": [op_txn(success=[op_put("a")], failure=[op_put("a")])],
    "a key that two nested ones put": [op_txn(success=[op_put("a")]), op_txn(success=[op_put("a")])],
    "a key that two nested ones put in different branches": [
        op_txn(success=[op_put("a")]),
        op_txn(failure=[op_put("a")]),
    ],
    "a key that one nested one deletes and the next puts": [
        op_txn(success=[op_delete("a")]),
        op_txn(success=[op_put("a")]),
    ],
    "two puts of one key in a nested one's branch": [op_txn(failure=[op_put("a"), op_put("a")])],
    "a put without a key": [op_put("")],
    "a range without a key": [op_range("", "\0")],
    "a deletion without a key": [op_delete("")],
    "an operation that is none": [pb.RequestOp()],
    "an operation that is none in a nested one": [op_txn(failure=[pb.RequestOp()])],
    "a nested condition without a key": [op_txn([compare("", "VERSION", "EQUAL", 0)])],
    "a value that is kept and given": [op_put("a", "v", ignore_value=True)],
    "a lease that is kept and given": [op_put("a", "v", ignore_lease=True, lease=3)],
    "a value that is kept of a key that is not there": [op_put("b"), op_put("none", ignore_value=True)],
    "a lease that is kept of a key that is not there": [
        op_put("b"),
        op_txn(success=[op_put("none", ignore_lease=True)]),
    ],
    "a value that is kept of a key that the same one puts": [
        op_txn(success=[op_put("b")]),
        op_put("c", ignore_value=True),
    ],
    "a lease that does not exist": [op_put("b"), op_put("a", lease=404)],
    "a lease that does not exist, nested": [op_put("b"), op_txn(success=[op_put("a", lease=404)])],
    "a future revision": [op_put("b"), op_range("a", revision=1 << 40)],
    "a negative revision": [op_put("b"), op_range("a", revision=-1)],
    "a negative revision and no write": [op_range("a", revision=-1)],
    "a future revision and no write": [op_range("a", revision=1 << 40)],
    "a future revision behind a lease that does not exist": [op_range("a", revision=1 << 40), op_put("a", lease=404)],
}
for which, operations in REFUSED.items():

    def run(s, operations=operations):
        s.put("a", "old")
        s.txn(success=operations)
        s.txn([compare("a", "VERSION", "EQUAL", 0)], success=operations, failure=[op_range("a")])
        s.txn([compare("a", "VERSION", "EQUAL", 0)], failure=operations)
        s.get_all()

    CASES.add(f"txn: {which}", run)

CASES.add("txn: a condition must name a key", lambda s: s.txn([compare("", "VERSION", "EQUAL", 0)]))
CASES.add(
    "txn: too many operations are refused before a missing key",
    lambda s: s.txn([compare("", "VERSION", "EQUAL", 0)], success=[op_range("a")] * 129),
)
CASES.add(
    "txn: a range in it may read the revision that it writes only if it has written before",
    lambda s: s.txn(success=[op_put("a"), op_range("a", revision=s.put("b").header.revision + 1)]),
)

for where, count in [("conditions", 0), ("operations if they hold", 1), ("operations if they do not", 2)]:
    for number in [128, 129]:

        def run(s, where=count, number=number):
            parts = [[], [], []]
            parts[where] = [compare("a", "VERSION", "EQUAL", 0) if where == 0 else op_range("a")] * number
            s.txn(*parts)

        CASES.add(f"txn: {number} {where}", run)


@CASES.case("txn: operations of a nested one count against what the outer one leaves")
def nested_count(s):
    for outer, inner in [(64, 64), (64, 65), (127, 1), (127, 2), (128, 1)]:
        s.txn(success=[op_range("a")] * (outer - 1) + [op_txn(success=[op_range("a")] * inner)])
