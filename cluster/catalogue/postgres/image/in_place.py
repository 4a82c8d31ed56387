"""Follows `megam backups restore`, which ends all instances, and gives each a new volume that holds only the order.

The order moves into the store, because any instance may be the one that founds the database again. Each order keeps
Patroni's keys as it has found them, so that the former volumes can return to their own primary and synchronous replica.
"""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import lives
import store
from settings import DATA, VOLUME, has_data, replace_file, variable

ORDER = VOLUME / "megam-restore"
UNDOING = VOLUME / "megam-undo"
PENDING = "restore"
LATEST = "latest"


def inputs() -> list[str]:
    return [variable("RESTORE_FROM"), variable("RESTORE_TO")]


def take_order() -> None:
    if UNDOING.exists():
        undo(fields_of(UNDOING))
        UNDOING.unlink()
    if ORDER.exists():
        order = fields_of(ORDER)
        replace_state(order["ID"], {store.key(PENDING): store.encoded(json.dumps([order["TO"] or LATEST, inputs()]))})
        ORDER.unlink()


def fields_of(file: Path) -> dict[str, str]:
    return dict(line.split("=", 1) for line in file.read_text().splitlines())


def undo(order: dict[str, str]) -> None:
    """Gives Patroni the keys back that the undone order has found."""
    undone = f"restores/{order['UNDOES']}"
    saved, record = store.read(undone)
    # A restore that has led to a primary has begun a later life in the archive, which would hide the former one.
    life = lives.Life.begin(datetime.now(UTC)).text if record and not store.read(PENDING)[0] else None
    # If no instance has taken that order, the keys are still the former ones, and none may take it later.
    state = json.loads(saved or "{}").get("keys", {}) if record else lasting(present_state())
    replace_state(order["ID"], state, life, also=[] if record else [{"request_put": {"key": store.key(undone)}}])
    life = json.loads(store.read(f"restores/{order['ID']}")[0] or "{}").get("life")
    if life and has_data():
        replace_file(DATA / lives.FILE, life)


def present_state() -> list[dict[str, Any]]:
    patroni = store.ask("kv/range", {"key": store.key("patroni/"), "range_end": store.key("patroni0")}).get("kvs", [])
    return [*patroni, *filter(None, [store.read(PENDING)[1]])]


def lasting(records: list[dict[str, Any]]) -> dict[str, str]:
    """The lock and the members' keys belong to runs that have ended."""
    return {each["key"]: each.get("value", "") for each in records if not int(each.get("lease", 0))}


def replace_state(order: str, state: dict[str, str], life: str | None = None, also: list[dict[str, Any]] | None = None) -> None:
    """Only the first instance of an order does it, or Patroni would forget the database that has begun since."""
    taken, present = store.key(f"restores/{order}"), present_state()
    store.ask("kv/txn", {
        "compare": [{"key": taken, "target": "CREATE", "result": "EQUAL", "create_revision": 0}],
        "success": [
            *({"request_delete_range": {"key": each["key"]}} for each in present if each["key"] not in state),
            *({"request_put": {"key": key, "value": value}} for key, value in state.items()),
            {"request_put": {"key": taken, "value": store.encoded(json.dumps({"keys": lasting(present), "life": life}))}},
            *(also or []),
        ],
    })  # fmt: skip


def pending() -> str:
    """The moment of an order that has not led to a primary yet, or LATEST; empty without one, or if a person has named another source since."""
    moment, former = json.loads(store.read(PENDING)[0] or '["", []]')
    return "" if variable("RESTORE_FROM") and former != inputs() else moment


def finish() -> None:
    if store.read(PENDING)[0]:
        store.ask("kv/deleterange", {"key": store.key(PENDING)})
