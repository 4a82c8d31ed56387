"""A model of the callers' rights and of the store's contents. It follows etcd's rules and shares nothing with gulpd."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple


class Span(NamedTuple):
    """Keys as the API names them: one key, the keys up to `end`, or with the end `\\0` all from `key` on."""

    key: bytes
    end: bytes = b""

    def holds(self, key: bytes) -> bool:
        if not self.end:
            return key == self.key
        return self.key <= key and (self.end == b"\0" or key < self.end)

    def inside(self, namespace: bytes) -> "Span":
        """Returns the keys that a proxy with this namespace makes of the span."""
        if namespace and self.end == b"\0":
            return Span(namespace + self.key, namespace[:-1] + bytes([namespace[-1] + 1]))
        return Span(namespace + self.key, self.end and namespace + self.end)


class Record(NamedTuple):
    value: bytes
    lease: int = 0


# A right that a request needs: "READ" or "WRITE" on a span, "LOGIN" or "ROOT".
Need = tuple[str, Span | None]
LOGIN: Need = ("LOGIN", None)
ROOT: Need = ("ROOT", None)
# A key with its new value; None for a deletion.
Event = tuple[bytes, bytes | None]


def span_of(request: dict, namespace: bytes) -> Span:
    return Span(request["key"], request.get("range_end", b"")).inside(namespace)


@dataclass
class Rights:
    is_enabled: bool = False
    users: dict[str, set[str]] = field(default_factory=dict)
    roles: dict[str, dict[Span, str]] = field(default_factory=dict)

    def allows(self, user: str | None, needs: list[Need]) -> bool:
        return not self.is_enabled or user is not None and all(self._has(user, *need) for need in [LOGIN, *needs])

    def _has(self, user: str, kind: str, span: Span | None) -> bool:
        roles = self.users.get(user, set())
        if kind == "LOGIN" or "root" in roles:
            return True
        if kind == "ROOT":
            return False
        grants = [granted for role in roles for granted, kinds in self.roles[role].items() if kind in kinds]
        # A gap can begin only where the span begins or a grant ends.
        suspects = [span.key, *(grant.end or grant.key + b"\0" for grant in grants)]
        return all(any(grant.holds(key) for grant in grants) for key in suspects if span.holds(key))


@dataclass
class Store:
    records: dict[bytes, Record] = field(default_factory=dict)
    leases: set[int] = field(default_factory=set)
    history: list[Event] = field(default_factory=list)

    def keys_of(self, lease: int) -> list[bytes]:
        return sorted(key for key, record in self.records.items() if lease and record.lease == lease)

    def read(self, span: Span) -> list[tuple[bytes, bytes]]:
        return sorted((key, record.value) for key, record in self.records.items() if span.holds(key))

    def put(self, key: bytes, value: bytes, lease: int = 0) -> None:
        self.records[key] = Record(value, lease)
        self.history.append((key, value))

    def delete(self, span: Span) -> None:
        for key, _ in self.read(span):
            del self.records[key]
            self.history.append((key, None))

    def needs(self, method: str, request: dict, namespace: bytes) -> Iterator[Need]:
        """Lists the rights that a request of the KV service needs."""
        if method == "Txn":
            yield from (("READ", span_of(compare, namespace)) for compare in request["compare"])
            for operation in request["success"] + request["failure"]:
                yield from self.needs(*unpacked(operation), namespace)
            return
        if method == "Range" or request.get("prev_kv"):
            yield "READ", span_of(request, namespace)
        if method != "Range":
            yield "WRITE", span_of(request, namespace)
        yield from (("WRITE", Span(key)) for key in self.keys_of(request.get("lease", 0)))

    def perform(self, method: str, request: dict, namespace: bytes, before: "Store | None" = None) -> list[tuple[bytes, bytes]]:
        """Performs a request of the KV service, and returns the records that its answer shows. Compares ask whether a key exists."""
        if method == "Txn":
            before = before or Store(dict(self.records))
            holds = all(before.read(span_of(compare, namespace)) for compare in request["compare"])
            operations = request["success" if holds else "failure"]
            return [shown for operation in operations for shown in self.perform(*unpacked(operation), namespace, before)]
        span = span_of(request, namespace)
        shown = self.read(span) if method == "Range" or request.get("prev_kv") else []
        if method == "Put":
            self.put(span.key, request["value"], request["lease"])
        if method == "DeleteRange":
            self.delete(span)
        return shown


OPERATIONS = {"Range": "request_range", "Put": "request_put", "DeleteRange": "request_delete_range", "Txn": "request_txn"}


def unpacked(operation: dict) -> tuple[str, dict]:
    return next((method, operation[name]) for method, name in OPERATIONS.items() if name in operation)
