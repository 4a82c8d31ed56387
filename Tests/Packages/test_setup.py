"""gulp-setup with the real apt, dpkg and podman of Debian 12 and 13. The machine is a chroot without systemd, on a network of its own."""

import subprocess
from pathlib import Path

import pytest
from debian_mirror import prepare_image, prepare_mirror

pytestmark = pytest.mark.long("packages")

ROOT = Path(__file__).parents[2]
ENGINE = "/etc/containers/containers.conf.d/00-megam.conf"
REGISTRIES = "/etc/containers/registries.conf.d/00-megam.conf"
SHORT_NAMES = "/etc/containers/registries.conf.d/shortnames.conf"
SOCKET = "unix:///run/podman/podman.sock\n"
MTU = """podman network inspect --format '{{index .Options "mtu"}}' podman"""
# Its arguments are the machine's folder, the layers, the mirror and a script.
ENTER = r"""
    root=$1/root
    mount -t overlay machine -o "lowerdir=$2,upperdir=$1/layer,workdir=$1/work" "$root"
    ip link add eth0 mtu 1400 up type veth peer name other
    ip link set other up
    ip route add default dev eth0
    mkdir -p "$root/mirror" "$root/var/lib/containers"
    mount --bind -o ro "$3" "$root/mirror"
    mount -t proc proc "$root/proc"
    mount -t sysfs -o ro sys "$root/sys"
    mount --bind -o ro /sys/fs/cgroup "$root/sys/fs/cgroup"
    for folder in run dev var/lib/containers; do mount -t tmpfs none "$root/$folder"; done
    cp -a /dev/null /dev/zero /dev/urandom "$root/dev/"
    mkdir "$root/dev/shm"
    exec chroot "$root" env -i DEBIAN_FRONTEND=noninteractive PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -ec "$4"
"""
# The package has the real scripts, and no programs.
PACK = """
    mkdir -p /tmp/gulpd/DEBIAN
    cd /tmp/gulpd
    install -D /source/setup.sh usr/bin/gulp-setup
    printf 'Package: gulpd\\nVersion: 1\\nArchitecture: all\\nMaintainer: a\\nDescription: a\\n' >DEBIAN/control
    sed 's/^@DISARM@$/disarm_old_package() { :; }/; s/^@SHARE_CODE@$/share_code() { :; }/' /source/postinst >DEBIAN/postinst
    sed -e '/^@UNDO_SETUP@$/{r /source/undo.sh' -e 'd}' /source/postrm >DEBIAN/postrm
    chmod 755 DEBIAN/post*
    dpkg-deb --build . /gulpd.deb
"""


class Machine:
    def __init__(self, folder: Path, image: str) -> None:
        self.folder, self.layers = folder, prepare_image(image)
        self.mirror = prepare_mirror(image) if image.endswith("-bare") else folder / "empty"
        for name in ("layer", "work", "root", "empty"):
            (folder / name).mkdir()
        scripts = ("Sources/Clouds/MachineBoot/Files/setup.sh", "Sources/Clouds/ClusterBuilding/Scripts/undo.sh")
        for path in (*scripts, "cluster/debian/gulpd/postinst", "cluster/debian/gulpd/postrm"):
            self.write(f"/source/{Path(path).name}", (ROOT / path).read_text())
        self.write("/etc/apt/sources.list", "deb [trusted=yes] file:/mirror ./\n")
        self.write("/etc/dpkg/dpkg.cfg.d/quick", "force-unsafe-io\n")
        self.write("/usr/local/bin/systemctl", '#!/bin/sh\necho "$@" >>/systemctl.log\n')
        self.run("chmod +x /usr/local/bin/systemctl" + PACK)

    def write(self, path: str, text: str) -> None:
        file = self.folder / f"layer{path}"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        isolated = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec", ENTER, "sh"]
        arguments = [str(self.folder), ":".join(map(str, self.layers)), str(self.mirror), script]
        result = subprocess.run(isolated + arguments, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr
        return result

    def settings(self) -> str:
        return self.run("find /etc/containers /etc/cni -type f ! -name '*.lock' | sort | xargs md5sum").stdout


def marked(text: str, mark: str) -> list[str]:
    return [line.removeprefix(f"{mark}: ") for line in text.splitlines() if line.startswith(f"{mark}: ")]


def test_a_bare_server_gets_its_tools_when_the_lock_is_free(tmp_path: Path) -> None:
    machine = Machine(tmp_path, "debian-13-bare")
    machine.write("/hold.py", """if True:
        import fcntl, pathlib, time
        with open("/var/lib/dpkg/lock-frontend", "w") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            pathlib.Path("/held").touch()
            while "megam-step: waiting" not in pathlib.Path("/said").read_text(): time.sleep(0.1)
    """)
    # A power cut has left dpkg's journal.
    machine.write("/var/lib/dpkg/updates/0000", "")
    done = machine.run("touch /said; timeout 300 python3 /hold.py & until [ -e /held ]; do sleep 0.1; done; sh /source/setup.sh /gulpd.deb 2>/said")
    said = machine.run("cat /said").stdout
    assert done.stdout == SOCKET and any(step.startswith("waiting for python3") for step in marked(said, "megam-step"))
    assert marked(said, "megam-step").count("finishing an interrupted run of dpkg") == 1
    # The mirror lacks it.
    assert [warning.partition(",")[0] for warning in marked(said, "megam-warning")] == ["cannot install ansible-core"]
    assert machine.run(f"{MTU}; test -e {REGISTRIES}; test ! -e {SHORT_NAMES}; which restic haproxy wg git git-lfs ssh >&2").stdout == "1400\n"
    assert "--quiet mask haproxy.service" in machine.run("cat /systemctl.log").stdout
    assert "--quiet unmask haproxy.service" in machine.run("dpkg --purge gulpd; cat /systemctl.log").stdout


@pytest.mark.parametrize("image", ["debian-12", "debian-13"])
def test_a_second_run_changes_nothing_and_a_purge_takes_all_back(tmp_path: Path, image: str) -> None:
    machine = Machine(tmp_path, image)
    before = machine.settings()
    assert "megam-" not in machine.run("dpkg --install /gulpd.deb").stderr and machine.settings() == before
    first = machine.run("gulp-setup --dedicated")
    assert (first.stdout, marked(first.stderr, "megam-warning"), machine.run(MTU).stdout) == (SOCKET, [], "1400\n")
    settings = machine.settings()
    second = machine.run("gulp-setup")
    assert (second.stdout, marked(second.stderr, "megam-step"), machine.settings()) == (SOCKET, ["starting podman"], settings)
    machine.run("dpkg --purge gulpd; test ! -e /var/lib/gulpd-setup")
    assert machine.settings() == before


def test_the_owners_podman_keeps_its_registries_and_its_network(tmp_path: Path) -> None:
    machine = Machine(tmp_path, "debian-13")
    before = set(machine.settings().splitlines())
    assert machine.run("sh /source/setup.sh").stdout == SOCKET
    assert [line.split()[1] for line in before ^ set(machine.settings().splitlines())] == [ENGINE]


def test_an_upgrade_corrects_our_settings_and_keeps_the_owners(tmp_path: Path) -> None:
    machine = Machine(tmp_path, "debian-13")
    # As release 0.4 leaves them, but the owner has changed one.
    machine.write(ENGINE, "[engine]\nservice_timeout=0\nexit_command_delay=30\n")
    machine.write(REGISTRIES, 'unqualified-search-registries=["quay.io"]\n')
    [warning] = marked(machine.run("dpkg --install /gulpd.deb").stderr, "megam-warning")
    assert warning.startswith(f"{REGISTRIES} was changed by hand") and machine.run(MTU).stdout == "1400\n"

    machine.run("sed -i s/exit_command_delay=30/exit_command_delay=20/ /source/setup.sh" + PACK + "dpkg --install /gulpd.deb")
    assert machine.run(f"tail -qn 1 {ENGINE} {REGISTRIES}").stdout == 'exit_command_delay=20\nunqualified-search-registries=["quay.io"]\n'
    assert "quay.io" in machine.run(f"dpkg --purge gulpd; test ! -e {ENGINE}; cat {REGISTRIES}").stdout
