#!/usr/bin/env python3
"""Loads the sample until a third server answers, and then asks slowly until it is gone.

`megam events site` has the policy's reasons. A request that fails ends the script.
"""

import argparse
import collections
import sys
import time
import urllib.request

PATIENCE_SECONDS = 120


def ask_until(url: str, servers: int, rate: float) -> None:
    """Sends `rate` requests a second until the last few answers have come from that many servers."""
    print(f"sending {rate} requests a second to {url}", flush=True)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    answers: collections.deque[str] = collections.deque(maxlen=8)
    start = time.monotonic()
    while len(answers) < 8 or len(set(answers)) != servers:
        if time.monotonic() > start + PATIENCE_SECONDS:
            sys.exit(f"{len(set(answers))} servers answer, not {servers}; see `megam why site`")
        try:
            with opener.open(url, timeout=30) as answer:
                answers.append(answer.read().decode().strip())
        except OSError as error:
            sys.exit(f"{url}: {error}; `megam show site` has the state and the URL")
        time.sleep(1 / rate)
    print(f"after {time.monotonic() - start:.0f} s, {servers} servers answer:", *sorted(set(answers)), sep="\n  ")


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("url", nargs="?", default="http://127.0.0.1:8090/")
arguments = parser.parse_args()
ask_until(arguments.url, servers=3, rate=50)
ask_until(arguments.url, servers=2, rate=3)
