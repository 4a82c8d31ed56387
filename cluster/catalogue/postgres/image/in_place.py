"""Follows `megam backups restore`, which ends all instances, and gives each a new volume that holds only the order.

The order moves into the store, because any instance may be the one that founds the database again.
"""

import json

import store
from settings import VOLUME, variable

ORDER = VOLUME / "megam-restore"
PENDING = "restore"
LATEST = "latest"


def inputs() -> list[str]:
    return [variable("RESTORE_FROM"), variable("RESTORE_TO")]


def take_order() -> None:
    """Makes Patroni forget the replaced database. Only the first instance of an order does, or it would forget the new one."""
    if not ORDER.exists():
        return
    order = dict(line.split("=", 1) for line in ORDER.read_text().splitlines())
    taken = store.key(f"restores/{order['ID']}")
    store.ask("kv/txn", {
        "compare": [{"key": taken, "target": "CREATE", "result": "EQUAL", "create_revision": 0}],
        "success": [
            {"request_delete_range": {"key": store.key("patroni/"), "range_end": store.key("patroni0")}},
            {"request_put": {"key": store.key(PENDING), "value": store.encoded(json.dumps([order["TO"] or LATEST, inputs()]))}},
            {"request_put": {"key": taken}},
        ],
    })  # fmt: skip
    ORDER.unlink()


def pending() -> str:
    """The moment of an order that has not led to a primary yet, or LATEST; empty without one, or if a person has named another source since."""
    moment, former = json.loads(store.read(PENDING)[0] or '["", []]')
    return "" if variable("RESTORE_FROM") and former != inputs() else moment


def finish() -> None:
    if store.read(PENDING)[0]:
        store.ask("kv/deleterange", {"key": store.key(PENDING)})
