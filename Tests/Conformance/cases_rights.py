"""Cases of the rights that each call needs while logins are on. A call that later releases refuse is the last of its case."""

from collections.abc import Callable

from cases_auth import add_user, log_in, permit, switch_on
from conformance import Cases
from differences import NEEDS_A_LOGIN, NEEDS_RIGHTS, NESTED_CHECKED, OPEN_WATCH_CHECKED, PUT_CHECKED, REFUSALS_CODED, Later
from session import Session, compare, op_delete, op_put, op_range, op_txn

CASES = Cases()
# Leases with one key each: one that `u` may only read, only write, do both with, and do nothing with.
LEASES = {"r1": 1, "w1": 2, "b1": 3, "n1": 4}
RANGES = [
    ("r1", ""), ("w1", ""), ("b1", ""), ("n1", ""), ("b", "c"), ("b", "e"), ("b", "e\0"), ("a", "c"), ("r", "s"), ("w", "x"),
    ("r", "x"), ("k", ""), ("k", "k\0"), ("k", "l"), ("y", "\0"), ("z", "\0"), ("zz", "\0"), ("\0", "\0"),
]  # fmt: skip


def prepare(s: Session, user: str | None = "u") -> None:
    """Leaves the session with `user`. `u` has two roles, whose ranges touch and overlap."""
    for role in ["one", "two", "other"]:
        s.call("RoleAdd", name=role)
    for role, *permission in [
        ("one", "READ", "r", "s"), ("one", "WRITE", "w", "x"), ("one", "READWRITE", "b", "c"), ("two", "READWRITE", "c", "d5"),
        ("two", "READ", "d", "e"), ("one", "WRITE", "d", "e"), ("two", "READWRITE", "k"), ("two", "READWRITE", "z", "\0"),
    ]:  # fmt: skip
        permit(s, role, *permission)
    add_user(s, "u", "one", "two")
    for key, lease in LEASES.items():
        s.grant(lease=lease)
        s.put(key, "value", lease=lease)
    switch_on(s)
    log_in(s, user)


def add(name: str, calls: Callable[[Session], object], user: str | None = "u", later: Later | None = None) -> None:
    def run(s: Session) -> None:
        prepare(s, user)
        calls(s)

    CASES.add(f"{name}, as {user or 'nobody'}", run, later=later)


def ranges(s: Session) -> None:
    for key, end in RANGES:
        s.get(key, end)
        s.get(key, end, serializable=True, count_only=True)


def puts(s: Session) -> None:
    for key in [*LEASES, "c", "d7", "e", "k", "k1", "zz"]:
        s.put(key, prev_kv=True)
        s.put(key)


def deletions(s: Session) -> None:
    for key, end in RANGES:
        s.delete(key, end, prev_kv=True)
        s.delete(key, end)


def transactions(s: Session) -> None:
    for key in LEASES:
        s.txn([compare(key, "VERSION", "GREATER", 0)])
        for operation in [op_range(key), op_put(key), op_delete(key, prev_kv=True), op_delete(key)]:
            s.txn(failure=[operation])
            s.txn(success=[op_range("b1"), operation])
    s.txn([compare("b", "VERSION", "GREATER", 0, end="f")])


def leased_puts(s: Session) -> None:
    for lease in [*LEASES.values(), 9]:
        s.put("b2", lease=lease)


def lease_keys(s: Session) -> None:
    for lease in LEASES.values():
        s.time_to_live(lease, keys=True)
        s.revoke(lease)


def watches(s: Session) -> None:
    stream = s.watch_stream(marked=False)
    for key, end in RANGES:
        # 3.5.16 judges these as one key.
        if end != "\0":
            stream.create(key, end)


def tables(s: Session) -> None:
    for name in ["u", "root", "nobody"]:
        s.call("UserGet", name=name)
    for role in ["one", "other", "none"]:
        s.call("RoleGet", role=role)
    for method in ["UserList", "RoleList", "AuthStatus", "AuthEnable"]:
        s.call(method)
    s.call("UserChangePassword", name="u", password="another one")
    s.call("UserGrantRole", user="u", role="root")
    s.call("UserRevokeRole", name="u", role="one")
    s.call("RoleAdd", name="mine")
    permit(s, "one", "READ", "n1")
    s.call("RoleRevokePermission", role="one", key=b"r", range_end=b"s")
    s.call("RoleDelete", role="other")
    add_user(s, "v")
    s.call("UserDelete", name="u")
    s.call("AuthDisable")


for user in ["u", "root", None]:
    for calls in [ranges, puts, deletions, transactions, leased_puts, lease_keys, watches, tables]:
        add(f"rights: {calls.__name__.replace('_', ' ')}", calls, user)


def root_only(s: Session) -> None:
    for method in ["Defragment", "Hash", "HashKV"]:
        s.call(method)
    s.call("MemberAdd", peerURLs=["http://127.0.0.1:1"], isLearner=True)
    for method in ["MemberRemove", "MemberPromote"]:
        s.call(method, ID=1)
    s.call("MemberUpdate", ID=1, peerURLs=["http://127.0.0.1:1"])


for user in ["u", None]:
    add("rights: maintenance and members", root_only, user, REFUSALS_CODED)


def revocation(s: Session) -> None:
    own = s.metadata
    for method, fields in [
        ("RoleRevokePermission", {"role": "one", "key": b"r", "range_end": b"s"}),
        ("UserRevokeRole", {"name": "u", "role": "two"}),
        ("RoleDelete", {"role": "one"}),
    ]:
        log_in(s, "root")
        s.call(method, **fields)
        s.metadata = own
        for key in ["r1", "k", "b1"]:
            s.get(key)
            s.put(key)


add("rights: a revocation holds for a token from before", revocation)
add("rights: a lease is granted and renewed", lambda s: (s.grant(lease=7), s.keep_alive(7, 2, 3), s.time_to_live(4)))

for name, calls in {
    "LeaseGrant": lambda s: s.grant(lease=7),
    "LeaseRevoke of no keys": lambda s: s.revoke(9),
    "LeaseKeepAlive": lambda s: s.keep_alive(3),
    "LeaseTimeToLive": lambda s: s.time_to_live(3),
    "LeaseLeases": lambda s: s.call("LeaseLeases"),
    "MemberList": lambda s: s.call("MemberList"),
    "Status": lambda s: s.call("Status"),
    "Alarm": lambda s: s.call("Alarm"),
}.items():
    add(f"holes: {name}", calls, None, NEEDS_A_LOGIN)

for name, calls, later in [
    ("Compact", lambda s: s.compact(1 << 40), NEEDS_RIGHTS),
    ("disarming an alarm", lambda s: s.call("Alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=1), NEEDS_RIGHTS),
    ("LeaseKeepAlive of a key that is only readable", lambda s: s.keep_alive(1), NEEDS_RIGHTS),
    ("LeaseLeases", lambda s: s.call("LeaseLeases"), NEEDS_RIGHTS),
    ("a nested read", lambda s: s.txn(success=[op_txn(success=[op_range("n1")])]), NESTED_CHECKED),
    ("a nested put", lambda s: s.txn(success=[op_txn(failure=[op_txn(success=[op_put("r1")])])]), NESTED_CHECKED),
    ("a nested compare", lambda s: s.txn(success=[op_txn([compare("n1", "VALUE", "EQUAL", "v")])]), NESTED_CHECKED),
    ("prev_kv in a transaction", lambda s: s.txn(success=[op_put("w1", prev_kv=True)]), PUT_CHECKED),
    ("a foreign lease in a transaction", lambda s: s.txn(success=[op_put("b2", lease=4)]), PUT_CHECKED),
    ("a watch from a key on", lambda s: s.watch_stream(marked=False).create("k", "\0"), OPEN_WATCH_CHECKED),
]:
    add(f"holes: {name}", calls, later=later)
