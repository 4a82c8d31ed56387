"""Calls the cluster's store, for the few keys that Patroni does not manage itself."""

import base64
import http.client
import json
import ssl
from contextlib import closing
from typing import Any
from urllib.parse import urlsplit

from settings import store, variable


def ask(path: str, body: dict[str, Any]) -> dict[str, Any]:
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


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def key(name: str) -> str:
    """A key below the assembly's prefix, as a request has it."""
    return encoded(f"{variable('MEGAM_PREFIX').rstrip('/')}/{name}")


def read(name: str) -> tuple[str, dict[str, Any]]:
    """A key's value and its record; both are empty if it does not exist."""
    [found] = ask("kv/range", {"key": key(name)}).get("kvs", [{}])
    return base64.b64decode(found.get("value", "")).decode(), found


def takes_writes() -> bool:
    """Deleting a key that does not exist changes nothing, but must reach the disks of a majority."""
    try:
        ask("kv/deleterange", {"key": key("write-probe")})
    except RuntimeError:
        return False
    return True
