"""The folder of `make dist`, on machines without Swift. Tests/Release has the rules of its scripts."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from conftest import DEBIAN, ROOT, Packages
from container_harness import LOGIN, ContainerEngine
from debian_mirror import USUAL_IMAGE
from harness import Processes
from hosts import Network, spawn
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from local_cloud import LocalMachine, own_network
from package_site import write_sums
from servers import Rack
from test_journey import internet, mirror  # noqa: F401
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("dist")

KEY = ROOT / "cluster/release/key"
DOCKERFILE = """FROM python:3-slim
COPY index.html /site/
CMD ["python3", "-m", "http.server", "--directory", "/site", "8000"]
"""


@pytest.fixture(scope="module")
def fingerprint(folder: Path) -> str:
    return subprocess.check_output([KEY, "new", folder / "release.key", "The tests <tests@example.test>"], text=True).strip()


@pytest.fixture(scope="module")
def dist(folder: Path, packages: Packages, fingerprint: str) -> Path:
    variables = {"PACKAGES": str(packages["gulpd"].parent), "DIST": str(folder / "dist"), "RELEASE_KEY": str(folder / "release.key"), "BUILD": ".build"}
    subprocess.run(["bash", ROOT / "cluster/debian/dist.sh"], env=os.environ | variables, check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=folder / "dist", check=True)
    return folder / "dist"


def test_the_script_installs_megam_alone_or_the_packages(dist: Path, network: Network) -> None:
    [host] = network.boot(1, [DEBIAN])
    script = host.mounted(dist / "install.sh")
    assert "needs openssl" in host.run("sh", script, check=False).stderr
    assert "--packages /mnt/dist" in host.run("sh", script, "--allow-untrusted").stdout
    # The packages are read before any server is asked, and the default place has none.
    said = host.run("env", "HOME=/root", "/usr/local/bin/megam", "clusters", "create", "shop", "--ssh", "127.0.0.1:9", check=False).stderr
    assert "packages cannot be used" not in said and "127.0.0.1:9: " in said, said
    assert host.succeeds("/usr/local/bin/megam", "--version") and not host.path("/usr/bin/gulpd").exists()
    host.run("sh", script, "--packages", "--allow-untrusted")
    assert host.succeeds("gulpd", "--version") and host.succeeds("megam-gateway", "--version")

    host.run("sh", "-c", "rm /usr/lib/*/libnghttp2.so.14")
    failure = host.run("sh", script, "--prefix", "/opt/other", "--allow-untrusted", check=False)
    assert failure.returncode == 1 and "apt install libnghttp2-14" in failure.stderr
    assert list(host.path("/opt/other/bin").iterdir()) == []


def test_a_changed_file_at_a_url_installs_nothing(dist: Path, tmp_path: Path) -> None:
    def install() -> subprocess.CompletedProcess[str]:
        command = ["sh", "-s", "--", "--prefix", tmp_path / "prefix", "http://127.0.0.1:8000/"]
        return subprocess.run(command, input=(dist / "install.sh").read_text(), env={"PATH": "/usr/bin:/bin"}, capture_output=True, text=True)

    site = shutil.copytree(dist, tmp_path / "site", ignore=shutil.ignore_patterns("*.deb", "*-image-*"))
    [archive] = site.glob("*-linux-*.tar.gz")
    with archive.open("ab") as file:
        file.write(b"\0")
    with own_network():
        server = spawn(sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "--directory", site, "8000", stderr=subprocess.DEVNULL)
        try:
            wait_until(lambda: "wrong digest" in install().stderr, "the changed archive to be refused")
            assert not (tmp_path / "prefix").exists()
            shutil.copy(dist / archive.name, archive)
            assert install().returncode == 0
        finally:
            server.kill()
            server.wait()
    subprocess.run([tmp_path / "prefix/bin/megam", "--version"], check=True)


def change_a_package(dist: Path, target: Path) -> Path:
    """Returns a folder like `dist`, in which one byte of the package megam differs."""
    shutil.copytree(dist, target, copy_function=os.symlink)
    [package] = target.glob("megam_*.deb")
    content = bytearray(package.read_bytes())
    content[len(content) // 2] ^= 1
    for file in (package, target / "SHA256SUMS"):
        file.unlink()
    package.write_bytes(content)
    shutil.copy(dist / "SHA256SUMS", target)
    return target


def install_by_apt(machine: LocalMachine, dist: Path, name: str) -> subprocess.CompletedProcess[str]:
    machine.write("/etc/apt/keyrings/gulp.asc", (dist / "apt-key.asc").read_text())
    machine.write("/etc/apt/sources.list.d/gulp.list", f"deb [signed-by=/etc/apt/keyrings/gulp.asc] http://{ADDRESS}/{name} ./\n")
    machine.run("apt-get", "update")
    return machine.run("apt-get", "install", "--yes", "--no-install-recommends", "megam", check=False)


def deploy_the_readmes_application(laptop: Laptop) -> str:
    """Returns the host of its route."""
    text = re.findall(r"(?s)```yaml\n(.*?)```", (ROOT / "README.md").read_text())[0].replace("example.com", "example.test")
    folder = laptop.folder / "blog"
    folder.mkdir()
    for name, content in {"compose.yaml": text, "Dockerfile": DOCKERFILE, "index.html": "My blog\n"}.items():
        (folder / name).write_text(content)
    user, _, password = LOGIN.partition(":")
    laptop.megam("registries", "add", "docker.io", "--user", user, stdin=password)
    assert laptop.type("megam deploy", folder).returncode == 0
    return yaml.safe_load(text)["services"]["web"]["x-megam"]["routes"][0]


def test_the_folder_gives_a_bare_debian_13_a_cluster_and_a_changed_package_is_refused(
    dist: Path, fingerprint: str, internet: Internet, laptop: Laptop  # noqa: F811
) -> None:
    site = internet.folder / "site"
    (site / "gulp").symlink_to(dist)
    changed = change_a_package(dist, site / "changed")
    rack = Rack(laptop)
    laptop.cloud.settings["files"] = str(internet.machine_files)
    for name in ("one", "desk"):
        rack.order(name, USUAL_IMAGE)
    server, desk = rack.receive("one"), rack.receive("desk")
    rack.accept_host_key(server)

    refused = install_by_apt(desk, dist, "changed")
    assert refused.returncode and "Hash Sum mismatch" in refused.stdout + refused.stderr and not desk.path("/usr/bin/megam").exists()
    assert install_by_apt(desk, dist, "gulp").returncode == 0 and desk.succeeds("megam", "--version")
    desk.run("apt-get", "install", "--yes", "--no-install-recommends", "curl")
    script = f"curl -fsSL http://{ADDRESS}/gulp/install.sh | sh -s -- http://{ADDRESS}/gulp"
    desk.run("sh", "-c", f"{script} --release-key {fingerprint}")
    assert desk.succeeds("/usr/local/bin/megam", "--version")

    assert f"{fingerprint} is pinned" in laptop.type(f"{script} --prefix {laptop.folder}/prefix", laptop.folder).stdout
    laptop.program = laptop.folder / "prefix/bin/megam"
    acme = ["--agree", "--acme", internet.acme.url, "--acme-trust", str(internet.acme.own.ca)]
    create = ["clusters", "create", "shop", "--ssh", "root@one", "--domain", "example.test", *acme]
    assert "is not the file that was signed" in laptop.megam(*create, "--packages", str(changed), code=1).stderr
    # After an installation by sudo, the user has no pin.
    (laptop.folder / ".config/megam/release-key").unlink()
    foreign = shutil.copytree(dist, site / "foreign", copy_function=os.symlink, ignore=shutil.ignore_patterns("SHA256SUMS.sig", "release-key.pem"))
    other = laptop.folder / "other.key"
    subprocess.run([KEY, "new", other, "A stranger <stranger@example.test>"], check=True)
    (foreign / "release-key.pem").write_bytes(subprocess.check_output([KEY, "public", other]))
    subprocess.run([KEY, "sign-sums", other, foreign], check=True)
    assert f"{fingerprint} is expected" in laptop.megam(*create, "--packages", str(foreign), code=1).stderr
    assert not server.path("/var/lib/megam-server").exists()
    # megam would prefer the packages of `make deb` in the repository's folder.
    assert laptop.type(f"megam {' '.join(create)}", laptop.folder).returncode == 0
    address = laptop.cloud.public_address(server)
    internet.acme.lead_names_to(address)
    Visitor(address, internet.acme.root).expect(deploy_the_readmes_application(laptop), "200 My blog\n", PATIENCE)

    # The cluster must refuse by its own key.
    (laptop.folder / ".config/megam/release-key").unlink()
    assert fingerprint in laptop.megam("upgrade").stdout
    write_sums(changed)
    assert "does not fit" in laptop.megam("upgrade", "--packages", f"http://{ADDRESS}/changed", code=1).stderr
    assert "are not signed, but" in laptop.megam("upgrade", "--packages", str(laptop.packages), code=1).stderr
    assert "is done" in laptop.megam("upgrade", "--latest").stdout

    # The laptop's record of the cluster still has the key of the creation.
    successor = subprocess.check_output([KEY, "fingerprint", other], text=True).strip()
    laptop.megam("upgrade", "--packages", f"http://{ADDRESS}/foreign", "--release-key", successor)
    assert f"{successor} is expected" in laptop.megam("nodes", "add", "root@desk", code=1).stderr


def write_program(file: Path, script: str) -> None:
    file.write_text(f"#!/bin/sh\n{script}\n")
    file.chmod(0o755)


@pytest.fixture
def desktop(laptop: Laptop, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Gives the laptop a podman of its own and an SSH agent. Returns a folder for programs, which is first in PATH."""
    folder = tmp_path_factory.mktemp("desktop")
    processes = Processes(folder)
    try:
        engine = ContainerEngine(processes)
        enter = f"nsenter --target={engine.holder.pid} --mount env CONTAINERS_CONF={engine.folder}/containers.conf PATH=/usr/sbin:/usr/bin:/sbin:/bin"
        write_program(folder / "podman", f'exec {enter} podman --storage-driver=vfs "$@"')
        # The machine's own docker must not be asked.
        write_program(folder / "docker", "exit 1")
        processes.start(["ssh-agent", "-D", "-a", folder / "agent"], "agent")
        wait_until((folder / "agent").exists, "the SSH agent to listen")
        laptop.environment |= {"PATH": f"{folder}:{laptop.environment['PATH']}", "SSH_AUTH_SOCK": str(folder / "agent")}
        yield folder
    finally:
        processes.end_all()


def test_megam_in_its_image_makes_a_cluster_and_deploys_a_folder(
    dist: Path, fingerprint: str, internet: Internet, laptop: Laptop, desktop: Path  # noqa: F811
) -> None:
    rack = Rack(laptop)
    laptop.cloud.settings["files"] = str(internet.machine_files)
    rack.order("one", USUAL_IMAGE)

    # Only the installation takes this machine for a Mac.
    write_program(desktop / "uname", 'if [ "$1" = -s ]; then echo Darwin; else exec /bin/uname "$@"; fi')
    write_program(desktop / "openssl", "exit 1")
    assert f"{fingerprint} is pinned" in laptop.type(f"sh {dist}/install.sh --prefix {laptop.folder}/prefix", laptop.folder).stdout
    for name in ("uname", "openssl"):
        (desktop / name).unlink()
    laptop.program = laptop.folder / "prefix/bin/megam"
    assert laptop.program.read_text() == (dist / "megam.sh").read_text()
    assert "no-such-command" in laptop.megam("no-such-command", code=2).stderr

    server = rack.receive("one")
    rack.accept_host_key(server)
    # Only the agent has the key, and the settings have an option that only macOS knows.
    assert laptop.type(f"ssh-add {rack.key} && rm {rack.key}", laptop.folder).returncode == 0
    (laptop.folder / ".ssh").mkdir(exist_ok=True)
    (laptop.folder / ".ssh/config").write_text("UseKeychain yes\n" + rack.settings.read_text())
    acme = f"--agree --acme {internet.acme.url} --acme-trust {internet.acme.own.ca}"
    # No --packages is given, so megam must have the note of install.sh.
    assert laptop.type(f"megam clusters create shop --ssh root@one --domain example.test {acme}", laptop.folder).returncode == 0
    address = laptop.cloud.public_address(server)
    internet.acme.lead_names_to(address)
    Visitor(address, internet.acme.root).expect(deploy_the_readmes_application(laptop), "200 My blog\n", PATIENCE)
    assert fingerprint in laptop.megam("upgrade").stdout
