"""Frees the lock of a primary that is gone, sooner than the 20 s that are Patroni's shortest lease.

That loses no row even if the primary lives: its commits need this replica, which leaves it before it takes writes.
"""

import base64
import http.client
import json
import socket
import ssl
from contextlib import closing, suppress
from typing import Any
from urllib.parse import urlsplit

from settings import store, variable

# The primary renews its lease every two seconds.
SILENT_SECONDS = 6


def ask_store(path: str, body: dict[str, Any]) -> dict[str, Any]:
    """Asks the members in turn. One of them may be on the lost machine."""
    place, failure = store(), ""
    for host in sorted(place["hosts"], key=lambda each: urlsplit(f"//{each}").hostname != variable("MEGAM_NODE_ADDRESS")):
        connection = http.client.HTTPConnection(host, timeout=2)
        if place["protocol"] == "https":
            context = ssl.create_default_context(cafile=place.get("cacert"))
            if "cert" in place:
                context.load_cert_chain(place["cert"], place.get("key"))
            connection = http.client.HTTPSConnection(host, timeout=2, context=context)
        try:
            with closing(connection):
                connection.request("POST", f"/v3/{path}", json.dumps(body))
                answer = connection.getresponse()
                if answer.status == 200:
                    return json.load(answer)
                failure = f"HTTP {answer.status}"
        except (OSError, http.client.HTTPException) as error:
            failure = str(error)
    raise RuntimeError(f"the store does not answer: {failure}")


def encoded(name: str) -> str:
    """One of Patroni's keys."""
    return base64.b64encode(f"{variable('MEGAM_PREFIX').rstrip('/')}/patroni/{name}".encode()).decode()


def read(name: str) -> tuple[str, dict[str, Any]]:
    """A key's value and its record; both are empty if it does not exist."""
    [found] = ask_store("kv/range", {"key": encoded(name)}).get("kvs", [{}])
    return base64.b64decode(found.get("value", "")).decode(), found


def takes_connections(member: str) -> bool:
    """The kernel of a busy machine answers, however far behind its programs are."""
    url = urlsplit(json.loads(read(f"members/{member}")[0] or "{}").get("api_url", ""))
    with suppress(OSError), socket.create_connection((url.hostname or "", url.port or 0), timeout=1):
        return True
    return False


def free_if_abandoned() -> None:
    """Only the synchronous replica calls it, when it has heard nothing from the primary."""
    primary, lock = read("leader")
    if not primary or takes_connections(primary):
        return
    lease = ask_store("lease/timetolive", {"ID": lock["lease"]})
    if int(lease.get("grantedTTL", 0)) - int(lease.get("TTL", 0)) < SILENT_SECONDS:
        return
    # Patroni only renews its lease, and would not notice that the key is gone. A revocation is the same to it as an expiry.
    ask_store("lease/revoke", {"ID": lock["lease"]})
    print(f"failover: {primary} takes no connections, and has not renewed its lock for {SILENT_SECONDS} s; the lock is freed")
