"""Whose packages `megam clusters create` and `megam upgrade` take. Nothing is installed here; Tests/Packages/test_dist.py does that."""

import base64
import functools
import json
import shutil
import subprocess
import threading
from collections.abc import Iterator
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from harness import ROOT, Processes, built
from platform_harness import Gateway
from secure_mode import SecureStore
from test_clusters import Laptop, laptop, store  # noqa: F401
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("its store is a secure one"), pytest.mark.long("features")]

KEY = ROOT / "cluster/release/key"


def write_sums(folder: Path) -> None:
    subprocess.run("sha256sum *.deb >SHA256SUMS", shell=True, cwd=folder, check=True)


def sign(packages: Path, name: str) -> tuple[Path, str]:
    """Returns a signed copy of the packages beside them, and the fingerprint of its new key."""
    folder, key = shutil.copytree(packages, packages.with_name(name)), packages.with_name(f"{name}.key")
    fingerprint = subprocess.check_output([KEY, "new", key, "The tests <tests@example.test>"], text=True).strip()
    (folder / "release-key.pem").write_bytes(subprocess.check_output([KEY, "public", key]))
    write_sums(folder)
    subprocess.run([KEY, "sign-sums", key, folder], check=True)
    return folder, fingerprint


def revision_of(key: str) -> int:
    [stored] = json.loads(subprocess.check_output([built("gulpctl"), "get", key, "-w", "json"]))["kvs"]
    return int(stored["mod_revision"])


@pytest.fixture
def site(laptop: Laptop) -> Iterator[str]:  # noqa: F811
    """The URL of the laptop's folder."""
    with ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(SimpleHTTPRequestHandler, directory=str(laptop.folder))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_a_creation_pins_the_first_key_and_refuses_other_packages(laptop: Laptop) -> None:  # noqa: F811
    (own, fingerprint), (foreign, stranger) = sign(laptop.packages, "own"), sign(laptop.packages, "foreign")
    # The packages have passed if the cloud is asked for a machine.
    laptop.change_cloud(quota=0)

    def create(folder: Path, *flags: str, passes: bool) -> str:
        said = laptop.megam(*laptop.create[:-1], str(folder), *flags, code=1).stderr
        assert ("quota is used up" in said) == passes, said
        return said

    assert f"release key {stranger} is expected" in create(own, "--release-key", str(foreign / "release-key.pem"), passes=False)
    assert f"has pinned the release key {fingerprint}" in create(own, passes=True)
    assert f"the key {stranger} has signed them" in create(foreign, passes=False)
    assert "no signature" in create(foreign, "--allow-untrusted", passes=True)
    assert "are not signed, so" in create(laptop.packages, passes=True)

    next(own.glob("gulpd_*")).write_text("changed")
    assert "is not the file that was signed" in create(own, passes=False)
    write_sums(own)
    assert "does not fit" in create(own, passes=False)
    (own / "SHA256SUMS.sig").unlink()
    assert "are not signed, but" in create(own, passes=False)
    assert f"has pinned the release key {stranger}" in create(foreign, "--release-key", stranger, passes=True)


def test_a_new_cluster_knows_the_key_of_its_packages(laptop: Laptop, store: SecureStore, site: str) -> None:  # noqa: F811
    _, fingerprint = sign(laptop.packages, "own")
    (laptop.folder / "open").touch()
    laptop.change_cloud(quota=1)
    laptop.start_engine("e1")
    assert "cannot make its other machines" in laptop.fail_to_create("--packages", f"{site}/own")
    assert fingerprint in subprocess.check_output([built("gulpctl"), "get", "/megam/upkeep/release-key"], text=True)


def test_a_platform_warns_of_unsigned_packages(laptop: Laptop, store: SecureStore, processes: Processes) -> None:  # noqa: F811
    own, _ = sign(laptop.packages, "own")
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    laptop.megam("login", gateway.login_link())
    laptop.add_cloud()
    laptop.start_engine("e1")

    def create(name: str, folder: Path) -> str:
        """Returns the command's output up to the first machine, which never answers."""
        argv = [built("megam"), "clusters", "create", name, "--cloud", "sky", "--packages", folder, "--platform"]
        processes.start(argv, name, env=laptop.environment())
        log = processes.directory / f"{name}.log"
        wait_until(lambda: "waiting for SSH" in log.read_text(), f"the first machine of {name}")
        return log.read_text()

    assert create("plain", laptop.packages).count("warning: the packages are not signed") == 1
    assert "not signed" not in create("shop", own)


def test_a_cluster_that_knows_a_key_takes_other_packages_only_at_an_admins_word(
    laptop: Laptop, store: SecureStore, processes: Processes, site: str  # noqa: F811
) -> None:
    (own, fingerprint), (_, stranger) = sign(laptop.packages, "own"), sign(laptop.packages, "foreign")
    write_sums(laptop.packages)
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    admin = gateway.client()
    laptop.megam("login", gateway.login_link())

    # No engine carries the first order out, and the later ones join it because they have its digests.
    def upgrade(name: str, *flags: str, code: int = 0) -> str:
        return laptop.megam("upgrade", "--detach", "--packages", f"{site}/{name}", *flags, code=code).stderr

    assert "are not signed, so" in upgrade("packages")
    first = admin.ok("GET", "/v2/rollout")["rollout"]
    rebuilt = shutil.copytree(laptop.packages, laptop.folder / "rebuilt")
    next(rebuilt.glob("gulpd_*")).write_text("another build of the same version")
    _, builder = sign(rebuilt, "rebuilt-signed")
    refusal = admin.post("/v2/upgrade", json={"url": f"{site}/rebuilt-signed", "releaseKey": builder})
    assert not refusal.ok and "other packages" in refusal.text and "megam upgrade --cancel" in refusal.text
    assert admin.ok("GET", "/v2/rollout").get("releaseKey") is None

    assert f"takes only packages of the release key {fingerprint}" in upgrade("own")
    assert admin.ok("GET", "/v2/rollout")["rollout"] == first
    assert fingerprint in laptop.megam("upgrade").stdout
    assert "--allow-untrusted" in upgrade("packages", code=1)
    assert "other packages" in upgrade("rebuilt-signed", "--release-key", builder, code=1)
    assert (laptop.folder / "megam/release-key").read_text().split()[0] == fingerprint

    # The gateway must refuse by itself, whatever the client has checked.
    sums = (own / "SHA256SUMS").read_text()
    signed = {"sums": sums, "signature": base64.b64encode((own / "SHA256SUMS.sig").read_bytes()).decode(), "key": (own / "release-key.pem").read_text()}
    files = [{"name": line[66:], "sha256": line[:64], "bundle": {"digest": "0" * 64, "bytes": 1}} for line in sums.splitlines()]
    assert admin.ok("POST", "/v2/upgrade", json={"files": files, "signed": signed})["releaseKey"] == fingerprint
    for order, reason in [
        ({"url": f"{site}/packages"}, "are not signed"),
        ({"url": f"{site}/foreign"}, f"the key {stranger} has signed"),
        ({"files": files}, "are not signed"),
        ({"files": [files[0] | {"sha256": "1" * 64}], "signed": signed}, "is not the file that was signed"),
    ]:
        answer = admin.post("/v2/upgrade", json=order)
        assert not answer.ok and reason in answer.text

    assert "no signature" in upgrade("foreign", "--allow-untrusted")
    assert admin.ok("GET", "/v2/rollout")["releaseKey"] == fingerprint
    assert f"has pinned the release key {stranger}" in upgrade("foreign", "--release-key", stranger)
    assert f"replaces the release key {fingerprint}" in admin.items("/v2/audit")[0]["detail"]
    assert f"release key {stranger} is expected" in upgrade("own", code=1)

    # A new rollout and its key have one revision, so no crash can come between them.
    subprocess.run([built("gulpctl"), "del", "/megam/upkeep/rollout"], check=True)
    upgrade("own", "--release-key", fingerprint)
    assert revision_of("/megam/upkeep/release-key") == revision_of("/megam/upkeep/rollout")
