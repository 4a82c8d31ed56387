"""A mirror with the packages that a bare image of `local` lacks. As a program, it prepares the images and the mirror that the gate needs."""

import re
import shutil
import subprocess
from pathlib import Path

PROGRAM = Path(__file__).parents[2] / "cluster/megam-local/megam-local"
PREPARED = Path(__file__).resolve().parents[2] / ".build-packages"
# New machines of a cloud have this system.
USUAL_IMAGE = "debian-13-bare"
DOCKERFILE = PREPARED.parent / "cluster/catalogue/postgres/image/Dockerfile"
STATUS = "var/lib/dpkg/status"
# Decompressing would be most of each machine's work.
DECOMPRESS = 'ar x "$1" data.tar.xz && unxz data.tar.xz && ar d "$1" data.tar.xz && ar q "$1" data.tar && rm data.tar'


def installed(layer: Path) -> set[str]:
    return set(re.findall(r"(?m)^Package: (\S+)$", (layer / STATUS).read_text()))


def prepare_image(image: str) -> list[Path]:
    base = [PREPARED / "bookworm"] if image.startswith("debian-12") else []
    return [Path(line) for line in subprocess.check_output([PROGRAM, image, PREPARED / "local", *base], text=True).splitlines()]


def download(names: list[str], layer: Path, base: Path, draft: Path) -> None:
    """Fills a new folder with these packages, and with their dependencies that the layer lacks."""
    shutil.rmtree(draft, ignore_errors=True)
    for folder in ("partial", "lists/partial"):
        (draft / folder).mkdir(parents=True)
    # The host may have another release than the image.
    options = ["Acquire::Retries=3", "Acquire::Languages=none", "Debug::NoLocking=true", "APT::Sandbox::User=root"]
    options += ["Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=", f"Dir::Cache::archives={draft}"]
    options += [f"Dir::State::status={layer / STATUS}", f"Dir::State::lists={draft / 'lists'}"]
    options += [f"Dir::Etc::SourceList={base / 'etc/apt/sources.list'}", "Dir::Etc::SourceParts=/nonexistent"]
    apt = ["apt-get", "-qq", *(f"-o{option}" for option in options)]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "--download-only", "--no-install-recommends", "install", *names], check=True)
    shutil.rmtree(draft / "lists")


def prepare_mirror(image: str) -> Path:
    """Returns its folder. Only the first call for an image needs the network."""
    bare, full, base = prepare_image(image)
    mirror, draft = PREPARED / f"mirror-{bare.name}", PREPARED / "mirror.part"
    if mirror.exists():
        return mirror
    download(sorted(installed(full) - installed(bare)), bare, base, draft)
    return publish(draft, mirror)


def prepare_database() -> tuple[Path, Path]:
    """Returns a minimal Debian 13, and a mirror with all that the catalogue's PostgreSQL adds to it."""
    base = prepare_image("debian-13")[-1]
    names = re.search(r"--no-install-recommends \\\n(.*?) \\\n", DOCKERFILE.read_text())[1].split()
    mirror, draft = PREPARED / "-".join(["database", *names]), PREPARED / "mirror.part"
    if not mirror.exists():
        download(names, base, base, draft)
        publish(draft, mirror)
    return base, mirror


def publish(draft: Path, mirror: Path) -> Path:
    for package in list(draft.glob("*.deb")):
        if b"data.tar.xz" in subprocess.check_output(["ar", "t", package]):
            subprocess.run(["sh", "-c", DECOMPRESS, "sh", package], cwd=draft, check=True)
        # apt writes a version's colon as %3a, which a web server would decode.
        package.rename(draft / package.name.replace("%", "_"))
    index = subprocess.run(["dpkg-scanpackages", "--hash", "sha256", "."], cwd=draft, capture_output=True, check=True)
    (draft / "Packages").write_bytes(index.stdout)
    return draft.rename(mirror)


def prepare_addition(name: str, image: str, *packages: str) -> Path:
    """Returns a folder with packages that dpkg can add to an image which is not bare."""
    full, base = prepare_image(image)
    folder, draft = PREPARED / f"{name}-{full.name}", PREPARED / f"{name}.part"
    if not folder.exists():
        download(list(packages), full, base, draft)
        draft.rename(folder)
    return folder


def prepare_docker() -> Path:
    return prepare_addition("docker", "debian-12", "docker.io", "busybox-static")


def prepare_ufw() -> Path:
    return prepare_addition("ufw", "debian-13", "ufw")


if __name__ == "__main__":
    prepare_image("debian-12")
    prepare_mirror(USUAL_IMAGE)
    prepare_ufw()
