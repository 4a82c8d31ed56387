#!/bin/sh
# Prints the facts by which ServerFacts judges a server. It only reads, apart from ending the listeners of an interrupted check.
#   mark_file, data_folders   as in claim.sh and remove.sh
: "${mark_file:?}" "${data_folders:?}"
set +e

fact() { printf 'megam-fact %s %s\n' "$1" "$2"; }

# Prints the version of a package that is installed, or else the one that apt would install.
version_of() {
    apt-cache policy "$1" 2>/dev/null | awk '/^  (Installed|Candidate): [0-9]/ { sub("^[0-9]+:", "", $2); print $2; exit }'
}

systemctl stop megam-probe megam-probe-udp 2>/dev/null
# shellcheck source=/dev/null
fact system "$(. /etc/os-release && echo "$ID $VERSION_ID")"
! command -v apt-get >/dev/null || fact installer apt
fact architecture "$(dpkg --print-architecture)"
[ ! -d /run/systemd/system ] || fact init systemd
fact version-glibc "$(getconf GNU_LIBC_VERSION | cut -d ' ' -f 2)"
fact version-systemd "$(systemctl --version | awk '{ print $2; exit }')"
fact version-haproxy "$(version_of haproxy)"
{ [ -S /run/docker.sock ] && systemctl --quiet is-active docker.service; } || fact version-podman "$(version_of podman)"
fact time "$(date +%s)"
fact host "$(uname -n)"
fact boot "$(cat /proc/sys/kernel/random/boot_id)"
fact free-kib "$(df -k --output=avail /var/lib | tail -n 1 | tr -d ' ')"
fact memory-kib "$(awk '/^MemTotal:/ { print $2 }' /proc/meminfo)"
[ ! -e "$mark_file" ] || fact cluster "$(cat "$mark_file")"
for path in /etc/default/gulpd-join $data_folders; do
    if [ -f "$path" ] || [ -n "$(find "$path/" -mindepth 1 -maxdepth 1 ! -name lost+found 2>/dev/null)" ]; then fact data "$path"; fi
done
# The bridges of containers and VMs are left out, as gulp-join leaves them out.
ip -o address show up scope global |
    awk '!/ temporary / && $2 !~ /^(lo$|docker|podman|virbr|lx[cd]br|cni|br-[0-9a-f]+$)/ { sub("/.*", "", $4); print "megam-fact address", $4 }'
