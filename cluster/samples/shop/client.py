"""Places ten orders a second until Ctrl-C, and counts the answers. No order is tried twice.

    python3 client.py [ASSEMBLY]      # MEGAM_ENDPOINTS names the store

In a secure cluster it also needs ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY, as `gulpctl credentials new` prints them.
It finds the healthy web instances as a load balancer would: in the store, under /app/ASSEMBLY/bindings/web.
"""

import base64
import collections
import http.client
import json
import os
import random
import signal
import ssl
import sys
import time
import urllib.request

ASSEMBLY = sys.argv[1] if len(sys.argv) > 1 else "shop"
AUTHORITIES = os.environ.get("ETCDCTL_CACERT")
SCHEME = "https://" if AUTHORITIES else "http://"
STORE = [url if "://" in url else SCHEME + url for url in os.environ.get("MEGAM_ENDPOINTS", "127.0.0.1:2379").split(",")]
TLS = ssl.create_default_context(cafile=AUTHORITIES)
if "ETCDCTL_CERT" in os.environ:
    TLS.load_cert_chain(os.environ["ETCDCTL_CERT"], os.environ.get("ETCDCTL_KEY"))
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=TLS))


def post(url: str, body: str) -> str:
    with DIRECT.open(url, body.encode(), timeout=20) as answer:
        return answer.read().decode()


def healthy_instances() -> list[dict]:
    key = base64.b64encode(f"/app/{ASSEMBLY}/bindings/web".encode()).decode()
    for member in STORE:
        try:
            found = json.loads(post(f"{member}/v3/kv/range", json.dumps({"key": key}))).get("kvs")
        except OSError:
            continue
        return json.loads(base64.b64decode(found[0]["value"]))["instances"] if found else []
    raise OSError(f"the store does not answer at {','.join(STORE)}; set MEGAM_ENDPOINTS")


def order() -> str:
    """Returns the greeting of the instance that took the order, or why none did."""
    try:
        instances = healthy_instances()
        if not instances:
            return "failed: no instance is healthy"
        return post("http://{host}:{port}/".format(**random.choice(instances)), "tea").split(" from ")[0]
    except (OSError, http.client.HTTPException) as error:
        return f"failed: {error}"


counts: collections.Counter[str] = collections.Counter()
signals: list[int] = []
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda number, _: signals.append(number))
while not signals:
    counts[order()] += 1
    if counts.total() % 10 == 0:
        print(json.dumps(counts), flush=True)
    time.sleep(0.1)
print(json.dumps(counts))
