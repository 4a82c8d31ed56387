"""Components that report metrics, and a look at feedback and decisions."""

import json
import os
import sys
from pathlib import Path
from typing import Any

from launch_harness import Site, component

REPORTER = """
import os, socket, sys, time
out = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
while True:
    try:
        lines = open(sys.argv[1], "rb").read() if os.environ["MEGAM_INDEX"] == "0" else b"jobs 0"
        out.sendto(lines, os.environ["MEGAM_METRICS"])
    except OSError:
        pass
    time.sleep(0.3)
"""


def python(name: str, script: str, *arguments: str, **fields: Any) -> dict[str, Any]:
    return component(name, os.path.realpath(sys.executable), "-SEc", script, *arguments, ready_after="0", **fields)


def reporter(name: str, file: Path, **fields: Any) -> dict[str, Any]:
    """A component whose first instance reports the lines of a file. The others report `jobs 0`."""
    return python(name, REPORTER, str(file), **fields)


def top(site: Site, *arguments: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in site.megam("top", *arguments, "-o", "json").out.splitlines()]


def decisions(site: Site, name: str) -> list[str]:
    texts = [entry.value["text"] for entry in site.keys(f"/megam/assemblies/{name}/events/").values()]
    return [text for text in texts if text.startswith("policy ")]
