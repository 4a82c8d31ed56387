"""Range: which keys, in what order, as of when, and how much of it."""

from conformance import Cases
from session import op_put, op_range

CASES = Cases()


def six_keys(session):
    """Six keys that live, of differing age, version, value and lease, and two that do not any more."""
    session.grant(lease=77)
    for key, value in [("a", "3"), ("ab", "1"), ("b", "2"), ("gone", "x"), ("b", "22"), ("abc", ""), ("zz", "9")]:
        session.put(key, value)
    session.put("leased", "5", lease=77)
    session.delete("gone")
    session.txn(success=[op_range("a")])
    session.put("b", "0")
    session.put("a", "4")
    session.put("late", "x")
    session.delete("late")


RANGES = {
    "one key": ("ab", ""),
    "a key that never was": ("none", ""),
    "a deleted key": ("gone", ""),
    "the keys of a prefix": ("a", "b"),
    "the keys from one to before another": ("ab", "leased"),
    "the keys from one on": ("b", "\0"),
    "all keys": ("\0", "\0"),
    "a range that ends before it starts": ("b", "a"),
    "a range that ends where it starts": ("b", "b"),
    "a range that holds one key": ("a", "a\0"),
    "a range past the last key": ("zzz", "\0"),
    "a range between two keys": ("c", "d"),
    "a range with an end of two zero bytes": ("a", "\0\0"),
    "a range from a key that does not exist": ("aa", "c"),
}

SHAPES = {
    "": {},
    " without their values": dict(keys_only=True),
    " by count alone": dict(count_only=True),
    " by count alone and without their values": dict(count_only=True, keys_only=True),
    ", at most one": dict(limit=1),
    ", at most three": dict(limit=3),
    ", at most six": dict(limit=6),
    " with a negative limit": dict(limit=-1),
    " with the largest limit": dict(limit=2**63 - 1),
    " from the member's own state": dict(serializable=True),
    ", at most two and without their values, from the member's own state": dict(
        limit=2, keys_only=True, serializable=True
    ),
    " by count alone, at most two": dict(count_only=True, limit=2),
}

for which, (key, end) in RANGES.items():
    for how, options in SHAPES.items():
        CASES.add(f"range: {which}{how}", lambda s, k=key, e=end, o=options: s.get(k, e, **o), scene=six_keys)

for target in ["KEY", "VERSION", "CREATE", "MOD", "VALUE"]:
    for order in ["NONE", "ASCEND", "DESCEND"]:
        for limit in [0, 2, 6]:
            CASES.add(
                f"range: all keys sorted by {target.lower()}, order {order.lower()}, limit {limit}",
                lambda s, t=target, o=order, n=limit: s.get_all(sort_target=t, sort_order=o, limit=n),
                scene=six_keys,
            )

CASES.add(
    "range: an order that no version knows leaves the order of the keys",
    lambda s: s.get_all(sort_target="VALUE", sort_order=7),
    scene=six_keys,
)

for age in range(0, 16):
    CASES.add(
        f"range: all keys as of {age} revisions ago",
        lambda s, age=age: s.get_all(revision=s.revision - age),
        scene=six_keys,
    )

for which, options in {
    "by count alone": dict(count_only=True),
    "without their values": dict(keys_only=True),
    "at most two": dict(limit=2),
    "at most two, the newest first": dict(limit=2, sort_order="DESCEND", sort_target="MOD"),
    "in descending order": dict(sort_order="DESCEND"),
}.items():
    CASES.add(
        f"range: all keys as of six revisions ago, {which}",
        lambda s, o=options: s.get_all(revision=s.revision - 6, **o),
        scene=six_keys,
    )

for which, key in {"one key": "b", "a key before it was put": "leased", "a deleted key": "gone"}.items():
    CASES.add(
        f"range: {which} at each past revision",
        lambda s, key=key: [s.get(key, revision=revision) for revision in range(s.revision - 13, s.revision + 1)],
        scene=six_keys,
    )

CASES.add("range: a future revision is refused", lambda s: s.get("a", revision=s.revision + 1), scene=six_keys)
CASES.add(
    "range: a future revision is refused for a count too",
    lambda s: s.get_all(revision=s.revision + 1000, count_only=True, serializable=True),
    scene=six_keys,
)
CASES.add("range: a negative revision stands for the newest", lambda s: s.get_all(revision=-5), scene=six_keys)
CASES.add("range: a key must be given", lambda s: s.get(""), scene=six_keys)
CASES.add("range: a key must be given for a range too", lambda s: s.get("", "\0", count_only=True), scene=six_keys)

FILTERS = ["min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"]
for name in FILTERS:
    for age in [0, 4, 8, 20]:
        CASES.add(
            f"range: all keys with a {name.replace('_', ' ')} of {age} revisions ago",
            lambda s, name=name, age=age: s.get_all(**{name: s.revision - age}),
            scene=six_keys,
        )
    CASES.add(
        f"range: all keys with a negative {name.replace('_', ' ')}",
        lambda s, name=name: s.get_all(**{name: -1}),
        scene=six_keys,
    )

for how, options in {
    "at most one": dict(limit=1),
    "at most one, sorted by value": dict(limit=1, sort_target="VALUE"),
    "at most one, sorted by version from the highest": dict(limit=1, sort_target="VERSION", sort_order="DESCEND"),
    "by count alone": dict(count_only=True),
    "without their values": dict(keys_only=True),
}.items():
    CASES.add(
        f"range: keys changed within two bounds, {how}",
        lambda s, o=options: s.get_all(min_mod_revision=s.revision - 10, max_mod_revision=s.revision - 3, **o),
        scene=six_keys,
    )
CASES.add(
    "range: keys of a past revision that were created since another",
    lambda s: s.get_all(revision=s.revision - 5, min_create_revision=s.revision - 11, limit=2),
    scene=six_keys,
)
CASES.add(
    "range: one key that a filter leaves out still counts", lambda s: s.get("a", max_mod_revision=1), scene=six_keys
)


@CASES.case("range: an empty store has no keys, at any revision")
def empty_store(s):
    s.get_all()
    s.get_all(count_only=True)
    s.get("a", revision=s.revision)


@CASES.case("range: keys and values may be any bytes")
def binary(s):
    for key in [b"\0", b"\0\0", b"\x01", b"\x7f\xff", b"\xff", b"\xff\xff", b"\xff\x00", "ключ", b"a" * 2000]:
        s.put(key, b"\0\xff")
    s.get_all()
    s.get(b"\xff", b"\0")
    s.get(b"\xff", b"\xff\xff")
    s.get(b"\0")
    s.get(b"\0", b"\0\0")
    s.get(b"\0", b"\x01")


@CASES.case("range: equal ones stay in the order of their keys")
def equals(s):
    s.txn(success=[op_put(key, "last" if key < "g" else "first") for key in "abcdefg"])
    s.get_all(sort_target="VALUE")


@CASES.case("range: a large answer comes whole")
def large(s):
    for number in range(40):
        s.put(f"large {number:02}", b"%02d" % number * 25_000)
    s.get("large", "largf")
    s.get("large", "largf", keys_only=True)
