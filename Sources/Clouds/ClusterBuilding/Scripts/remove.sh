#!/bin/sh
# Removes what was installed for one cluster, and does nothing on a server without its mark.
# dpkg refuses to remove a tool on which something of the owner's has come to depend. Libraries are left to `apt autoremove`.
#   mark, mark_file, tools_file   as in claim.sh
#   packages_folder               has the copies of the packages
#   data_folders                  are deleted if deletes_data is true, and else move below `kept`
: "${mark:?}" "${mark_file:?}" "${tools_file:?}" "${packages_folder:?}" "${data_folders:?}" "${deletes_data:?}" "${kept:?}"

[ "$(cat "$mark_file" 2>/dev/null)" = "$mark" ] || exit 0
export DEBIAN_FRONTEND=noninteractive
cd / || exit

step() { echo "megam-step: $*" >&2; }

# Prints those packages of standard input that dpkg knows.
known() {
    while read -r package; do
        # shellcheck disable=SC2016 # dpkg-query expands it.
        if dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qvx not-installed; then echo "$package"; fi
    done
}

# Release 0.4 has kept no copies of its settings. Any other text is the owner's.
# Its networks/podman.json stays: that text differs between machines, so nothing shows that it is unchanged.
undo_old_setup() {
    file=/etc/containers/containers.conf.d/00-megam.conf
    if printf '%s\n' '[engine]' service_timeout=0 exit_command_delay=30 | cmp -s - $file; then rm $file; fi
    file=/etc/containers/registries.conf.d/00-megam.conf
    if echo 'unqualified-search-registries=["docker.io"]' | cmp -s - $file; then rm $file; fi
}

# podman leaves its table in nftables. That is ours only if we have installed podman, and no podman is left for the owner.
remove_podman_table() {
    # The shell remembers the path of a program that it has run.
    hash -r
    grep -qx podman "$tools_file" && ! command -v podman >/dev/null || return 0
    nft delete table inet netavark 2>/dev/null || true
}

# debconf fails at once while another program installs packages, and apt would wait in silence.
for _ in $(seq 450); do
    holder=$(lslocks -nru -o PATH,COMMAND,PID 2>/dev/null | awk '/^\/var\/lib\/dpkg\/lock/ { print $2 " (process " $3 ")"; exit }')
    [ -n "$holder" ] || break
    [ "$holder" = "${last_holder:-}" ] || step "waiting for $holder, which has the lock of dpkg"
    last_holder=$holder
    sleep 2
done

# The package gulpd takes its rules out of the owner's firewall as it goes.
step "stopping the applications, and removing gulp's packages"
for unit in megamd megam-gateway megam-analytics gulp-door; do systemctl stop $unit 2>/dev/null || true; done
echo gulpd gulpd/purge-data boolean false | debconf-set-selections
ours=$(printf '%s\n' megam-analytics megam-gateway megam gulpd | known)
# shellcheck disable=SC2086 # It is a list of words.
[ -z "$ours" ] || apt-get -q -y -o DPkg::Lock::Timeout=300 purge $ours || dpkg --purge $ours
nft list tables 2>/dev/null | grep -E '^table (inet|bridge) gulp_' | while read -r _ family table; do nft delete table "$family" "$table"; done
# From undo.sh. The postrm of release 0.4 does not call it, although a copy of gulp-setup may have set the server up.
undo_setup
undo_old_setup

step "removing the tools that were installed for the cluster"
tools=$(known <"$tools_file")
if echo "$tools" | grep -qx podman; then
    if [ -n "$(podman ps --all --quiet 2>/dev/null; ls -d /home/*/.local/share/containers 2>/dev/null)" ]; then
        echo "megam-warning: podman stays installed, because it has containers of others" >&2
        tools=$(echo "$tools" | grep -vx -e podman -e runc -e containernetworking-plugins -e catatonit || true)
    else
        systemctl stop podman.socket podman.service || true
        if "$deletes_data"; then podman image prune --all --force >/dev/null || true; fi
    fi
fi
# shellcheck disable=SC2086
[ -z "$tools" ] || dpkg --purge $tools || echo "megam-warning: dpkg has kept some tools; dpkg --list shows them" >&2
remove_podman_table
if grep -qx haproxy "$tools_file"; then systemctl --quiet unmask haproxy.service || true; fi
rm -rf "$packages_folder"
rmdir /var/lib/megam 2>/dev/null || true

# The owner may have given the data a disk of its own, by a mount or a link.
for data in $data_folders; do
    [ -d "$data" ] || continue
    if "$deletes_data"; then
        find "$data/" -xdev -mindepth 1 -delete
        rmdir "$data" 2>/dev/null || true
    else
        [ -d "${kept%/*}" ] || mkdir -m 700 "${kept%/*}"
        mkdir -p "$kept${data%/*}"
        mountpoint -q "$data" || mv -T "$data" "$kept$data"
    fi
done
rm -r "${mark_file%/*}"
