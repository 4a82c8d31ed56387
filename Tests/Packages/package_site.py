"""A web server from which the machines of a test fetch packages."""

import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from hosts import spawn
from internet import ADDRESS
from waiting import wait_until


def write_sums(folder: Path) -> None:
    (folder / "SHA256SUMS").write_bytes(subprocess.check_output(["sha256sum", *(file.name for file in folder.glob("*.deb"))], cwd=folder))


@contextmanager
def publishing(site: Path) -> Iterator[Callable[[Path], str]]:
    """Serves the new folder `site`. The function puts a folder of packages there, and returns its URL."""
    site.mkdir()

    def publish(folder: Path) -> str:
        write_sums(folder)
        (site / folder.name).symlink_to(folder)
        return f"http://{ADDRESS}/{folder.name}"

    subprocess.run(["ip", "address", "add", ADDRESS, "dev", "lo"], check=True)
    server = spawn(sys.executable, "-m", "http.server", "--bind", ADDRESS, "--directory", site, "80", stderr=subprocess.DEVNULL)
    try:
        wait_until(lambda: subprocess.check_output(["ss", "--no-header", "--listening", "--tcp", f"src {ADDRESS}:80"]), "the web server to listen")
        yield publish
    finally:
        server.kill()
        server.wait()
