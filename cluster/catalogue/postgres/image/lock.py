"""Frees the lock of a primary that is gone, sooner than the 20 s that are Patroni's shortest lease.

That loses no row even if the primary lives: its commits need this replica, which leaves it before it takes writes.
"""

import json
import socket
from contextlib import suppress
from urllib.parse import urlsplit

import store

# The primary renews its lease every two seconds.
SILENT_SECONDS = 6


def takes_connections(member: str) -> bool:
    """The kernel of a busy machine answers, however far behind its programs are."""
    url = urlsplit(json.loads(store.read(f"patroni/members/{member}")[0] or "{}").get("api_url", ""))
    with suppress(OSError), socket.create_connection((url.hostname or "", url.port or 0), timeout=1):
        return True
    return False


def free_if_abandoned() -> None:
    """Only the synchronous replica calls it, when it has heard nothing from the primary."""
    primary, lock = store.read("patroni/leader")
    if not primary or takes_connections(primary):
        return
    lease = store.ask("lease/timetolive", {"ID": lock["lease"]})
    if int(lease.get("grantedTTL", 0)) - int(lease.get("TTL", 0)) < SILENT_SECONDS:
        return
    # Patroni only renews its lease, and would not notice that the key is gone. A revocation is the same to it as an expiry.
    store.ask("lease/revoke", {"ID": lock["lease"]})
    print(f"failover: {primary} takes no connections, and has not renewed its lock for {SILENT_SECONDS} s; the lock is freed")
