"""Components that print what a test gives them, and a look at megam-analytics."""

import os
import secrets
from collections.abc import Iterable
from typing import Any

from launch_harness import Site
from platform_harness import Client, Service
from waiting import wait_until


class Printer:
    """A component that prints whatever is written to its pipe."""

    def __init__(self, site: Site, name: str = "web", **fields: Any) -> None:
        self.pipe = site.processes.directory / f"pipe-{secrets.token_hex(4)}"
        os.mkfifo(self.pipe)
        self.component = site.shell(name, f"exec <>{self.pipe}; : >{self.pipe}.open; exec cat", ready_after="10ms", **fields)

    def print(self, lines: Iterable[str]) -> None:
        wait_until(lambda: os.path.exists(f"{self.pipe}.open"), "the component to open its pipe")
        # The open fails if the component is dead, where a blocking one would hang.
        with open(os.open(self.pipe, os.O_WRONLY | os.O_NONBLOCK), "w", encoding="utf-8", errors="surrogateescape") as pipe:
            os.set_blocking(pipe.fileno(), True)
            pipe.write("\n".join(lines) + "\n")


def figure(analytics: Service, name: str) -> int:
    """Reads the metric megam_analytics_NAME."""
    with Client(analytics.url) as client:
        return int(client.get("/metrics").text.split(f"\nmegam_analytics_{name} ")[1].split()[0])
