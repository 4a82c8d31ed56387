"""The machines' image: a bare Debian 12 in the folder `base`, and over it a layer with the packages and settings that it lacks."""

import hashlib
import os
import re
import sys
from pathlib import Path

from host import CloudError, locked, need_programs, remove, run, write

NAME = "debian-12"
PACKAGES = """systemd-sysv cloud-init openssh-server openssh-client sudo curl ca-certificates python3 adduser iproute2 nftables
    libarchive13 libargon2-1 libcrypt1 libjemalloc2 libnghttp2-14 libpq5 librocksdb7.8 libsqlite3-0 libssl3 libsystemd0""".split()
# With NoCloud alone, cloud-init asks no metadata address. The host sets up the network and the disk.
CLOUD_INIT = """\
datasource_list: [NoCloud]
network: {config: disabled}
growpart: {mode: "off"}
resize_rootfs: false
locale: false
ssh_genkeytypes: [ed25519]
apt: {preserve_sources_list: true}
"""
# This runs with mounts of its own. apt gets the host's name servers and proxies, but the image does not keep them.
INSTALL = r"""
    set -e
    base=$1 draft=$2 root=$2/root
    shift 2
    mount -t overlay image -o "lowerdir=$base,upperdir=$draft/layer,workdir=$draft/work" "$root"
    mount -t proc proc "$root/proc"
    mount -t tmpfs run "$root/run"
    rm -f "$root/etc/resolv.conf" "$root/etc/hosts"
    for file in /etc/resolv.conf /etc/hosts; do [ ! -e $file ] || cp $file "$root/etc/"; done
    apt-config dump | grep -Ei '^Acquire::(https?::|Check-)' >"$root/run/apt.conf" || true
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    # Each machine makes its own host key. The package skips its keys if the configuration names another one.
    mkdir -p "$root/etc/ssh/sshd_config.d"
    echo "HostKey /etc/ssh/ssh_host_ed25519_key" >"$root/etc/ssh/sshd_config.d/host-key.conf"
    apt() { chroot "$root" apt-get -qq -y -c /run/apt.conf -o Acquire::Retries=3 -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"; }
    export DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp
    apt update
    apt install --no-install-recommends --no-upgrade -o Dpkg::Options::=--force-unsafe-io "$@"
    apt clean
    cd "$root"
    rm -rf usr/sbin/policy-rc.d etc/resolv.conf etc/hosts etc/ssh/ssh_host_* var/lib/apt/lists/*
    : >etc/machine-id
    # A login prompt would hang up the console, to which cloud-init writes.
    for unit in console-getty.service timers.target; do ln -sf /dev/null etc/systemd/system/$unit; done
"""


def layers(directory: Path) -> list[Path] | None:
    """The image's folders, the upper one first. None if it is not built."""
    base = (directory / "base").resolve()
    status = base / "var/lib/dpkg/status"
    if not status.exists():
        return None
    return [directory / layer_name(status), base] if (directory / layer_name(status)).exists() else None


def layer_name(status: Path) -> str:
    """Another base or another recipe gets another layer, because running machines use the old one."""
    return "layer-" + hashlib.sha256(status.read_bytes() + repr((PACKAGES, CLOUD_INIT, INSTALL)).encode()).hexdigest()[:12]


def prepare(directory: Path, base: Path | None = None) -> list[Path]:
    """Builds the parts that are missing, and returns the layers."""
    with locked(directory):
        link, draft = directory / "base", directory / "draft"
        if base and link.resolve() != base:
            if not (base / "var/lib/dpkg/status").exists() or link.exists() and not link.is_symlink():
                raise CloudError("refused", detail=f"{base} holds no Debian, or {link} holds another", advice="name other folders")
            link.unlink(missing_ok=True)
            link.symlink_to(os.path.relpath(base, directory))
        if built := layers(directory):
            return built
        print(f"megam-local: building the machines' image in {directory}; this happens once, and takes some minutes", file=sys.stderr)
        try:
            if not link.exists():
                need_programs("debootstrap")
                remove(draft, link)
                run("unshare", "--mount", "debootstrap", "--variant=minbase", "bookworm", draft, *mirror())
                draft.rename(link)
            remove(draft)
            for name in ("layer", "work", "root"):
                (draft / name).mkdir(parents=True)
            run("unshare", "--mount", "sh", "-c", INSTALL, "sh", link.resolve(), draft, *PACKAGES)
            write(draft / "layer/etc/cloud/cloud.cfg.d/99-megam-local.cfg", CLOUD_INIT)
            layer = directory / layer_name(link / "var/lib/dpkg/status")
            (draft / "layer").rename(layer)
        finally:
            remove(draft)
        return [layer, link.resolve()]


def mirror() -> list[str]:
    """The host's mirror of Debian 12, if it has one."""
    listed = run("sh", "-c", "apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm'", check=False)
    return re.findall(r"(?m)^http://\S+/debian/$", listed)[:1]
