"""Debian 13 with Docker and podman, as layers of files. As a program, it prepares them."""

import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "Tests/Packages"))

from debian_mirror import download, prepare_image

CACHE = ROOT / ".build-oracle"
DOCKER_PACKAGES = ["docker.io", "docker-cli", "docker-buildx", "docker-compose"]


def podman_layers() -> list[Path]:
    """The image of the package tests, which has podman. The upper layer comes first."""
    return prepare_image("debian-13")


def docker_layers() -> list[Path]:
    """The same below Docker's packages. They are only unpacked, and only the first call needs the network."""
    full, base = podman_layers()
    layer, draft = CACHE / f"docker-{full.name}", CACHE / "docker.part"
    if not layer.exists():
        download(DOCKER_PACKAGES, full, base, draft)
        packages = sorted(draft.glob("*.deb"))
        for package in packages:
            subprocess.run(["dpkg-deb", "--extract", package, draft / "content"], check=True)
        (draft / "content/versions").write_text("".join(f"{package.stem}\n" for package in packages))
        (draft / "content").rename(layer)
        shutil.rmtree(draft)
    return [layer, full, base]


if __name__ == "__main__":
    docker_layers()
