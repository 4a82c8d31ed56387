"""Decides whether two answers are the same.

An answer is turned into plain data: every field that is set by its name, unknown ones too. A value that may differ is replaced by a word,
but only if it has the expected form: a header without a member id does not equal one with any.
"""

from dataclasses import dataclass

# May hold any value in either answer, as long as both hold one.
ASIDE = {
    "etcdserverpb.ResponseHeader": {"cluster_id", "member_id", "raft_term"},
    "etcdserverpb.AuthenticateResponse": {"token"},
}

# A lease has so many seconds less than it was granted, at the most, when a case asks for them.
LEASE_SECONDS_PASSED = 10
ABOUT_AS_GRANTED = "<about as granted>"


@dataclass(frozen=True)
class Failure:
    """How a call failed."""

    code: str
    text: str
    trailers: tuple = ()


def plain(answer, given_ids=()):
    """A message, a failure or a list of them as data that can be compared and shown.

    `given_ids` are the lease ids that the server chose, in order: which one is meant is compared, not its number.
    """
    if isinstance(answer, (list, tuple)):
        return [plain(item, given_ids) for item in answer]
    if isinstance(answer, dict):
        return {key: plain(value, given_ids) for key, value in answer.items()}
    if not hasattr(answer, "ListFields"):
        return answer
    return _message(answer, given_ids)


def _message(message, given_ids):
    fields = {}
    for field, value in message.ListFields():
        if field.message_type is not None:
            repeated = field.label == field.LABEL_REPEATED
            inner = [_message(item, given_ids) for item in value] if repeated else _message(value, given_ids)
            fields[field.name] = inner
        elif field.label == field.LABEL_REPEATED:
            fields[field.name] = list(value)
        else:
            fields[field.name] = value
    unknown = sorted(repr((item.field_number, item.wire_type, item.data)) for item in message.UnknownFields())
    if unknown:
        fields["unknown fields"] = unknown
    for name in ASIDE.get(message.DESCRIPTOR.full_name, ()):
        if name in fields:
            fields[name] = "<set>"
    if message.DESCRIPTOR.full_name == "etcdserverpb.LeaseTimeToLiveResponse":
        _time_to_live(fields)
    if message.DESCRIPTOR.full_name == "etcdserverpb.LeaseLeasesResponse" and "leases" in fields:
        # Only on a leader do they have an order; the case of it asks for that.
        fields["leases"].sort(key=repr)
    for name in ("ID", "lease"):
        if fields.get(name) in given_ids:
            fields[name] = f"<given lease {given_ids.index(fields[name]) + 1}>"
    return fields


def _time_to_live(fields):
    granted, left = fields.get("grantedTTL", 0), fields.get("TTL", 0)
    if granted and max(0, granted - LEASE_SECONDS_PASSED) <= left <= granted:
        fields["TTL"] = ABOUT_AS_GRANTED
    # etcd gives a lease's keys in the order of a hash table.
    if "keys" in fields:
        fields["keys"] = sorted(fields["keys"])


def difference(expected, found, at="the answer"):
    """Where two pieces of plain data differ first, in words; None if they are equal."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for name in list(expected) + [name for name in found if name not in expected]:
            if name not in found or name not in expected:
                return f"{at}.{name}: etcd {expected.get(name, 'has none')!r}, gulpd {found.get(name, 'has none')!r}"
            inner = difference(expected[name], found[name], f"{at}.{name}")
            if inner:
                return inner
        return None
    if isinstance(expected, list) and isinstance(found, list):
        for index, (one, other) in enumerate(zip(expected, found)):
            inner = difference(one, other, f"{at}[{index}]")
            if inner:
                return inner
        if len(expected) != len(found):
            longer, name = (expected, "etcd") if len(expected) > len(found) else (found, "gulpd")
            extra = longer[min(len(expected), len(found))]
            return f"{at}: etcd has {len(expected)}, gulpd {len(found)}; only {name} has {extra!r}"
        return None
    # 1 and True are equal in Python, and not here.
    if type(expected) is type(found) and expected == found:
        return None
    return f"{at}: etcd {expected!r}, gulpd {found!r}"
