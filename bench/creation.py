"""The time of `megam clusters create` for three machines of the cloud `local`, with each of its steps (`make bench-platform`).

It needs root. With several folders of packages it measures each in turn, with the `megam` of those packages.

    bench/creation.py [FOLDER ...]      (.build/packages)
"""

import contextlib
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/Packages"))
sys.path.append(str(ROOT / "Tests/EndToEnd"))

from debian_mirror import PREPARED, prepare_image
from laptop import Laptop
from local_cloud import LocalCloud, own_network


def create(packages: Path, folder: Path) -> None:
    subprocess.run(["dpkg-deb", "--extract", next(packages.glob("megam_*.deb")), folder / "megam"], check=True)
    cloud = LocalCloud(folder / "cloud", PREPARED / "local")
    try:
        laptop = Laptop(folder, cloud, folder / "megam/usr/bin/megam", packages)
        began = time.monotonic()
        command = [laptop.program, *laptop.create, "--yes"]
        with subprocess.Popen(command, env=laptop.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as creator:
            for line in creator.stderr:
                print(f"{time.monotonic() - began:6.1f} s  {line.rstrip()[:140]}", flush=True)
        assert creator.returncode == 0 and len(laptop.wait_for_machines(3, 0)) == 3
        print(f"three machines are a cluster after {time.monotonic() - began:.0f} s with {packages}")
    finally:
        # It prints the machines' consoles.
        with contextlib.redirect_stdout(None):
            cloud.end()


if __name__ == "__main__":
    prepare_image("debian-12")
    for packages in sys.argv[1:] or [ROOT / ".build/packages"]:
        with own_network(), tempfile.TemporaryDirectory(prefix="gulp-bench-", dir="/var/tmp") as folder:
            create(Path(packages).resolve(), Path(folder))
