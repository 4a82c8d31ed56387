"""A real libvirtd for one test, with mounts and processes of its own. The test must be in a network namespace of its own already.

It has a storage pool and a network without a way out, both called `default`, and an sshd on loopback.
"""

import subprocess
from pathlib import Path

from hosts import spawn
from waiting import wait_until

ADDRESS = "10.214.0.1"
NETWORK = f"""
    <network>
      <name>default</name>
      <dns enable='no'/>
      <ip address='{ADDRESS}' prefix='24'><dhcp><range start='10.214.0.2' end='10.214.0.99'/></dhcp></ip>
    </network>"""
# Only the daemons are installed on this machine, without their users and folders. sshd comes from the image of `local`.
START = """
    set -e
    layer=$1
    mount -t sysfs sysfs /sys
    for folder in /run /var/lib /var/log /var/cache; do mount -t tmpfs -o mode=755 tmpfs $folder; done
    mount -t overlay etc -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work" /etc
    mkdir -p /run/libvirt /run/sshd /var/log/libvirt /var/lib/libvirt/images
    mount --bind run /run/libvirt
    mount --bind images /var/lib/libvirt/images
    for user in libvirt-qemu sshd; do id $user 2>&- || useradd --system --user-group --no-log-init $user; done
    printf '%s\n' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' >/etc/libvirt/qemu.conf
    printf '%s\n' 'auth_unix_rw = "none"' 'auth_unix_ro = "none"' >/etc/libvirt/libvirtd.conf
    LD_LIBRARY_PATH=$layer/usr/lib/$(uname -m)-linux-gnu "$layer/usr/sbin/sshd" -e -D -f /dev/null -h "$PWD/host-key" \
        -o ListenAddress=127.0.0.1:2222 -o "AuthorizedKeysFile=$PWD/key.pub" -o StrictModes=no &
    virtlogd --daemon
    libvirtd &
    wait
"""


class LibvirtHost:
    def __init__(self, folder: Path, layer: Path) -> None:
        self.folder, self.images = folder, folder / "images"
        for name in ("etc", "work", "run", "images"):
            (folder / name).mkdir(parents=True)
        for name in ("key", "host-key"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / name], check=True)
        self.uri = f"qemu+unix:///system?socket={folder}/run/libvirt-sock"
        unshare = ["unshare", "--mount", "--pid", "--mount-proc", "--fork", "--kill-child=KILL"]
        self.process = spawn(*unshare, "sh", "-c", START, "sh", layer, cwd=folder)

    def wait_until_ready(self) -> None:
        wait_until(lambda: (self.folder / "run/libvirt-sock").exists() or self.process.poll() is not None, "libvirtd to start")
        self.virsh("pool-create-as", "default", "dir", "--target", "/var/lib/libvirt/images")
        self.virsh("net-create", "/dev/stdin", text=NETWORK)

    def virsh(self, *arguments: str, text: str = "") -> str:
        return subprocess.check_output(["virsh", "--quiet", "--connect", self.uri, *arguments], input=text, text=True)

    def domains(self) -> list[str]:
        return self.virsh("list", "--all", "--name").split()

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
