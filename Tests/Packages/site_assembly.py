"""A web site on a created cluster, for tests that watch it from outside."""

from pathlib import Path

from laptop import PATIENCE, Laptop
from visitors import Visitor
from waiting import wait_until

SITE = "site.example.test"
ASSEMBLY = """
name: site
components:
  web:
    command: [sh, -c, 'exec python3 -m http.server --directory /usr/share/base-files "$PORT"']
    count: COUNT
    ports: {http: auto}
    routes: ROUTES
"""


def create(laptop: Laptop, machines: int) -> Visitor:
    made = laptop.json(*laptop.create, "--machines", str(machines), "--domain", "example.test")
    [address] = made["addresses"]
    visitor = Visitor(address, Path(made["authorityFile"]).read_text() + laptop.megam("certificates", "authority").stdout)
    send(laptop, "launch", "[auto]", machines)
    wait_for_site(visitor)
    return visitor


def send(laptop: Laptop, command: str, routes: str, count: int = 1) -> None:
    (laptop.folder / "site.yaml").write_text(ASSEMBLY.replace("ROUTES", routes).replace("COUNT", str(count)))
    laptop.megam(command, str(laptop.folder / "site.yaml"), "--wait", "--wait-timeout", f"{PATIENCE}s")


def wait_for_site(visitor: Visitor) -> None:
    """Several requests in a row must succeed, because the door takes the instances in turn."""
    wait_until(lambda: all(visitor.ask(SITE, seconds=2).startswith("200 ") for _ in range(6)), "the address to serve", seconds=PATIENCE)
