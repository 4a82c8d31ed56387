"""A rented server that is a real VM with its own kernel, by QEMU's software emulation. It reaches only the test's network namespace."""

import platform
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from hosts import spawn
from servers import Rack
from waiting import wait_until

needs_amd64 = pytest.mark.skipif(platform.machine() != "x86_64", reason="vm-image.sh makes a disk that boots only on amd64, by SYSLINUX")

NAME, ADDRESS, GATEWAY = "vm", "198.51.100.2", "198.51.100.1"
BOOT_SECONDS = 1800
# With -icount the VM's time passes by its instructions, so the slow CPU runs into no timeout of the programs inside.
# A newer CPU than the default has instructions for AES and checksums.
QEMU = "qemu-system-x86_64 -accel tcg -icount shift=0,sleep=on -cpu Westmere -m 3072 -nodefaults -display none -rtc clock=host".split()
# So its clock falls behind while it computes. This loop stands in for NTP: the hardware clock has the host's time.
FOLLOW_CLOCK = """#!/bin/bash
while sleep 0.5; do
    read -r now </sys/class/rtc/rtc0/since_epoch
    ((now - EPOCHSECONDS < 3)) || date --set="@$now" >/dev/null
done
"""
FILES = {
    "etc/hostname": f"{NAME}\n",
    "etc/cloud/cloud-init.disabled": "",
    "etc/systemd/network/10-wire.network": f"[Match]\nDriver=virtio_net\n[Network]\nAddress={ADDRESS}/24\nGateway={GATEWAY}\n",
    "etc/systemd/system/follow-clock.service": "[Service]\nExecStart=bash /usr/local/sbin/follow-clock\n",
    "usr/local/sbin/follow-clock": FOLLOW_CLOCK,
}
UNITS = ["/usr/lib/systemd/system/systemd-networkd.service", "/etc/systemd/system/follow-clock.service"]


class EmulatedServer:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.key, self.console = folder / "key", folder / "console"
        self.host_key = folder / "files/etc/ssh/ssh_host_ed25519_key"
        self.ssh: list[str | Path] = []

    def install(self, layers: list[Path], *packages: str) -> None:
        """Makes its disk of an image of `local`. That needs the machine's network."""
        files = self.folder / "files"
        wanted = files / "etc/systemd/system/multi-user.target.wants"
        for folder in wanted, self.host_key.parent:
            folder.mkdir(parents=True)
        for key in self.key, self.host_key:
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
        for path, text in (FILES | {"root/.ssh/authorized_keys": self.key.with_suffix(".pub").read_text()}).items():
            (files / path).parent.mkdir(parents=True, exist_ok=True)
            (files / path).write_text(text)
        for unit in map(Path, UNITS):
            (wanted / unit.name).symlink_to(unit)
        script = Path(__file__).with_name("vm-image.sh")
        # A server needs 5 GiB that are free.
        subprocess.run(["unshare", "--mount", "env", "DISK_GIB=12", "sh", script, ":".join(map(str, layers)), self.folder, *packages], check=True)

    @contextmanager
    def running(self, rack: Rack) -> Iterator[None]:
        """Boots it, and lets the rack's SSH know it by its name."""
        wiring = f"tuntap add wire mode tap\naddress add {GATEWAY}/24 dev wire\nlink set wire up\n"
        subprocess.run(["ip", "-batch", "-"], input=wiring, text=True, check=True)
        with rack.settings.open("a") as settings:
            settings.write(f"Host {NAME}\nHostKeyAlias {NAME}\nHostName {ADDRESS}\nIdentityFile {self.key}\n")
        with rack.known.open("a") as known:
            known.write(f"{NAME} {self.host_key.with_suffix('.pub').read_text()}")
        self.ssh = ["ssh", "-F", rack.settings, "-oBatchMode=yes", "-oConnectTimeout=120", f"root@{NAME}"]
        devices = ["-serial", f"file:{self.console}", "-drive", f"file={self.folder}/disk.qcow2,if=virtio,cache=unsafe"]
        devices += ["-netdev", "tap,id=wire,ifname=wire,script=no,downscript=no", "-device", "virtio-net-pci,netdev=wire,romfile="]
        qemu = spawn(*QEMU, *devices, "-device", "virtio-rng-pci")

        def has_booted() -> bool:
            assert qemu.poll() is None, "QEMU has ended"
            return self.attempt("systemctl is-active multi-user.target follow-clock.service").stdout.split() == [b"active"] * 2

        try:
            wait_until(has_booted, "the VM to boot", seconds=BOOT_SECONDS)
            try:
                yield
            finally:
                # pytest shows this and the console if a test has failed.
                print(self.attempt("journalctl --no-pager --lines=80 --unit='gulpd*' --unit='megam*'").stdout.decode(errors="replace"))
        finally:
            qemu.kill()
            qemu.wait()
            if self.console.exists():
                print(self.console.read_text(errors="replace")[-6000:])

    def attempt(self, script: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([*self.ssh, script], input=stdin, capture_output=True, timeout=BOOT_SECONDS)

    def run(self, script: str, stdin: bytes = b"") -> str:
        """Runs a script as root, and returns its output."""
        done = self.attempt(script, stdin)
        assert done.returncode == 0, f"{script}: {(done.stdout + done.stderr).decode(errors='replace')}"
        return done.stdout.decode(errors="replace")

    def copy(self, files: Path) -> None:
        """Lays a folder's files over its root."""
        self.run("tar --extract --no-overwrite-dir --directory /", subprocess.check_output(["tar", "--create", "--directory", files, "."]))
