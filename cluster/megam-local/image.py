"""The machines' images: a minimal Debian, and over it a layer with the packages and settings that it lacks.

A bare image has one more layer, which takes gulp's dependencies away again.
"""

import hashlib
import os
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple


from host import CloudError, locked, need_programs, remove, run, write


class Release(NamedTuple):
    suite: str
    # The folder of its minimal system.
    base: str
    # With these, a machine needs no mirror.
    dependencies: list[str]


RELEASES = {
    # The packages of 0.3 need RocksDB.
    "debian-12": Release(
        "bookworm",
        "base",
        """curl nftables podman runc containernetworking-plugins iptables catatonit restic haproxy wireguard-tools wireguard-go git git-lfs
        libarchive13 libargon2-1 libcrypt1 libjemalloc2 libnghttp2-14 libpq5 librocksdb7.8 libsqlite3-0 sqlite3 libssl3 libsystemd0""".split(),
    ),
    "debian-13": Release(
        "trixie",
        "base-13",
        """curl nftables podman runc containernetworking-plugins iptables catatonit restic haproxy wireguard-tools wireguard-go git git-lfs
        libarchive13t64 libargon2-1 libcrypt1 libjemalloc2 libnghttp2-14 libpq5 libsnappy1v5 libsqlite3-0 sqlite3 libssl3t64 libsystemd0""".split(),
    ),
}
BARE = "-bare"
NAMES = [name + variant for name in RELEASES for variant in ("", BARE)]
# A cloud's image has these.
SYSTEM = "systemd-sysv dbus cloud-init openssh-server openssh-client sudo ca-certificates python3 adduser iproute2".split()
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
# This begins both recipes, which run with mounts of their own.
MOUNT = r"""
    set -e
    base=$1 draft=$2 root=$2/root
    shift 2
    mount -t overlay image -o "lowerdir=$base,upperdir=$draft/layer,workdir=$draft/work" "$root"
    mount -t proc proc "$root/proc"
    mount -t tmpfs run "$root/run"
    export DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp
"""
# apt gets the host's name servers and proxies, but the image does not keep them.
INSTALL = r"""
    rm -f "$root/etc/resolv.conf" "$root/etc/hosts"
    for file in /etc/resolv.conf /etc/hosts; do [ ! -e $file ] || cp $file "$root/etc/"; done
    apt-config dump | grep -Ei '^Acquire::(https?::|Check-)' >"$root/run/apt.conf" || true
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    # Each machine makes its own host key. The package skips its keys if the configuration names another one.
    mkdir -p "$root/etc/ssh/sshd_config.d"
    echo "HostKey /etc/ssh/ssh_host_ed25519_key" >"$root/etc/ssh/sshd_config.d/host-key.conf"
    apt() { chroot "$root" apt-get -qq -y -c /run/apt.conf -o Acquire::Retries=3 -o Acquire::Languages=none -o APT::Sandbox::User=root "$@"; }
    apt update
    apt install --no-install-recommends --no-upgrade -o Dpkg::Options::=--force-unsafe-io "$@"
    apt clean
    cd "$root"
    rm -rf usr/sbin/policy-rc.d etc/resolv.conf etc/hosts etc/ssh/ssh_host_* var/lib/apt/lists/*
    : >etc/machine-id
    rm -f etc/systemd/system/*.wants/podman* etc/systemd/system/*.wants/haproxy* etc/systemd/system/*.wants/cni-*
    # A login prompt would hang up the console, to which cloud-init writes.
    for unit in console-getty.service timers.target; do ln -sf /dev/null etc/systemd/system/$unit; done
"""
# The libraries that the system itself needs stay.
STRIP = r"""
    chroot "$root" apt-mark auto "$@" '^lib'
    chroot "$root" apt-get -qq -y -o APT::AutoRemove::RecommendsImportant=false -o APT::AutoRemove::SuggestsImportant=false autopurge
"""


def prepare(directory: Path, name: str, base: Path | None = None) -> list[Path]:
    """Builds the parts that are missing, and returns the layers, the upper one first."""
    release = RELEASES[name.removesuffix(BARE)]
    with locked(directory):
        link = directory / release.base
        if base and link.resolve() != base:
            if not (base / "var/lib/dpkg/status").exists() or link.exists() and not link.is_symlink():
                raise CloudError("refused", detail=f"{base} holds no Debian, or {link} holds another", advice="name other folders")
            link.unlink(missing_ok=True)
            link.symlink_to(os.path.relpath(base, directory))
        if not link.exists():
            need_programs("debootstrap")
            with drafting(link) as draft:
                run("unshare", "--mount", "debootstrap", "--variant=minbase", release.suite, draft, *mirror())
                remove(link)
                draft.rename(link)
        # Another base or another recipe gets other layers, because running machines use the old ones.
        recipe = repr((SYSTEM, release.dependencies, CLOUD_INIT, MOUNT, INSTALL, STRIP)).encode()
        digest = hashlib.sha256((link / "var/lib/dpkg/status").read_bytes() + recipe).hexdigest()[:12]
        layers = add_layer(directory / f"layer-{digest}", [link.resolve()], INSTALL, SYSTEM + release.dependencies)
        return add_layer(directory / f"bare-{digest}", layers, STRIP, release.dependencies) if name.endswith(BARE) else layers


def add_layer(layer: Path, lower: list[Path], recipe: str, packages: list[str]) -> list[Path]:
    if not layer.exists():
        with drafting(layer) as draft:
            for name in ("layer", "work", "root"):
                (draft / name).mkdir(parents=True)
            run("unshare", "--mount", "sh", "-c", MOUNT + recipe, "sh", ":".join(map(str, lower)), draft, *packages)
            write(draft / "layer/etc/cloud/cloud.cfg.d/99-megam-local.cfg", CLOUD_INIT)
            (draft / "layer").rename(layer)
    return [layer, *lower]


@contextmanager
def drafting(target: Path) -> Iterator[Path]:
    print(f"megam-local: building the machines' image in {target}; this happens once, and takes some minutes", file=sys.stderr)
    draft = target.with_name("draft")
    remove(draft)
    try:
        yield draft
    finally:
        remove(draft)


def mirror() -> list[str]:
    """The host's mirror of Debian, if it has one."""
    listed = run("sh", "-c", "apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Component: main'", check=False)
    return re.findall(r"(?m)^http://\S+/debian/$", listed)[:1]
