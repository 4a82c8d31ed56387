#!/bin/sh
# gulp-setup: gives a machine the tools and settings of a node. The boot script, the package's postinst and people all run this file.
#
# It asks for packages, versions and files, and never for the system's name. Boot scripts of other releases call it, so its options stay.
# A boot script may carry a copy without the comments and the indentation: see docs/contributing/decisions/clusters.md.
set -eu
umask 022
# On Ubuntu, needrestart would restart the owner's services after each run of apt.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

usage() {
    cat <<'END'
Usage: gulp-setup [options] [FILE.deb ...]

Installs the given packages and a node's tools, and sets podman up. It prints
the value for gulp-join --container-engine. It is safe to repeat.

--dedicated    the machine has no other work: take over a podman that it has
--libvirt      also install virsh
--worker       the machine never votes, so it needs no git
--patience N   wait N seconds for a mirror that fails; default: 60
--refresh      only correct the settings of a machine that is set up
END
}

# It has a file for each choice. `written` has a copy of each file that we wrote, and `set-aside` each one that we removed. postrm reads them.
state=/var/lib/gulpd-setup
engine_settings=/etc/containers/containers.conf.d/00-megam.conf
registry_settings=/etc/containers/registries.conf.d/00-megam.conf

tell() { printf '%s: %s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >&2; }
step() { tell megam-step "$1"; }
warn() { tell megam-warning "$1"; }
die() {
    tell gulp-setup "$1"
    exit "${2:-1}"
}
now() { cut -d . -f 1 /proc/uptime; }
choose() { mkdir -p $state && touch "$state/$1"; }
chose() { [ -e "$state/$1" ]; }

# --- Packages

has() { for one; do [ "$(dpkg-query -W -f '${db:Status-Status}' "$one" 2>/dev/null)" = installed ] || return 1; done; }

# A new machine often updates itself at its first boot. apt would wait in silence, and not at all for the lock of its lists.
await_locks() {
    lock_deadline=$(($(now) + 900)) last_holder=''
    while holder=$(lslocks -nru -o PATH,COMMAND,PID 2>/dev/null |
        awk '/^\/var\/lib\/(dpkg|apt\/lists)\/lock/ { print $2 " (process " $3 ")"; exit }') && [ -n "$holder" ]; do
        [ "$holder" = "$last_holder" ] || step "waiting for $holder, which has the lock of dpkg or apt"
        [ "$(now)" -lt $lock_deadline ] || die "$holder still has the lock of dpkg or apt; let it end, and try again"
        last_holder=$holder
        sleep 2
    done
}

apt_get() {
    await_locks
    # apt refuses to work while dpkg has the journal of an interrupted run. It then installs the dependencies that dpkg misses.
    if [ -n "$(find /var/lib/dpkg/updates -name '[0-9]*' 2>/dev/null)" ]; then
        step "finishing an interrupted run of dpkg"
        dpkg --force-confold --configure --pending || true
    fi
    apt-get -q -y -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 --no-install-recommends "$@"
}

update_lists() {
    ! $has_lists || return 0
    step "updating the lists of packages"
    if apt_get --error-on=any update; then has_lists=true; fi
}

install_files() {
    step "installing gulp's packages"
    await_locks
    # An image that has all dependencies needs no mirror. But dpkg would leave the owner's server with broken dependencies if one fails.
    if $dedicated && dpkg --install "$@"; then return; fi
    update_lists
    step "installing the packages' dependencies"
    apt_get --fix-broken --no-remove install "$@" || die "cannot install the packages' dependencies; $mirror_advice"
    step "installing ansible-core"
    apt_get --no-remove install ansible-core || warn "cannot install ansible-core, which only TOSCA's playbooks need"
}

# provide PACKAGE … waits for a mirror that fails, but not for one that lacks a package.
provide() {
    until has "$@"; do
        update_lists
        step "installing $(for one; do has "$one" || echo "$one"; done | sort -u)"
        if apt_get --no-remove --no-upgrade install "$@" || has "$@"; then return; fi
        if $has_lists && ! apt_get --no-remove --simulate install "$@" >/dev/null 2>&1; then return 1; fi
        mirror_deadline=${mirror_deadline:-$(($(now) + patience))}
        [ "$(now)" -lt "$mirror_deadline" ] || return 1
        has_lists=false
        sleep 3
    done
}

# is_older PACKAGE VERSION judges the installed package, or else the one that apt would take.
is_older() {
    version=$(has "$1" && dpkg-query -W -f '${Version}' "$1" || LC_ALL=C apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9]\)/\1/p')
    # An epoch says nothing about the program's own version.
    [ -n "$version" ] && dpkg --compare-versions "${version#*:}" lt "$2"
}

# for_each_tool FUNCTION calls it with a purpose, and the packages that the machine needs for it.
for_each_tool() {
    # shellcheck disable=SC2086 # each package is a word
    [ -z "$podman_packages" ] || "$1" "run containers" $podman_packages
    "$1" "back up volumes" restic ca-certificates sqlite3
    "$1" "serve routes" haproxy
    "$1" "send mail" curl
    "$1" "join a private network" wireguard-tools
    "$1" "join a private network if its kernel lacks WireGuard" wireguard-go
    $is_worker || "$1" "deploy from git" git openssh-client
    $is_worker || "$1" "deploy from git with LFS" git-lfs
    ! $calls_libvirt || "$1" "call libvirt" libvirt-clients openssh-client
}

list_tool() { shift && echo "$@"; }
provide_tool() {
    purpose=$1
    shift
    provide "$@" || warn "cannot install $*, so this machine cannot $purpose; $mirror_advice, and run gulp-setup there"
}

choose_podman_packages() {
    has podman || update_lists
    # podman only suggests iptables, which its bridges need.
    podman_packages='podman iptables catatonit ca-certificates'
    # Debian 12's crun refuses hybrid cgroups, and runc does not. Docker's own packages have a runc, and conflict with this one.
    has containerd.io || podman_packages="$podman_packages runc"
    # podman 5 depends on netavark. An earlier one may come without a network backend.
    if ! has netavark && is_older podman 5; then podman_packages="$podman_packages containernetworking-plugins"; fi
}

install_tools() {
    # A door has its own unit for HAProxy, and the package would start the system's.
    if ! has haproxy && systemctl --quiet mask haproxy.service; then choose masked-haproxy; fi
    podman_packages=''
    if chose uses-podman; then choose_podman_packages; fi
    # One run of apt is the quickest, but it installs nothing if one package is missing.
    # shellcheck disable=SC2046 # each package is a word
    provide $(for_each_tool list_tool) || for_each_tool provide_tool
    chose uses-podman && has podman || return 0
    # If the mirror has failed at first, podman's version is known only now.
    guessed=$podman_packages
    choose_podman_packages
    # shellcheck disable=SC2086 # each package is a word
    [ "$podman_packages" = "$guessed" ] || provide_tool "run containers" $podman_packages
}

check_version() {
    if has "$1" && is_older "$1" "$2"; then warn "$1 $version is too old; install $2 or later"; fi
}

# --- Settings

# write FILE TEXT replaces only our own earlier text. Any other is the owner's.
write() {
    copy=$state/written$1
    if [ -e "$1" ] && [ "$(cat "$1")" != "$2" ] && ! cmp -s "$1" "$copy"; then
        warn "$1 was changed by hand, so it stays; delete it and run gulp-setup --refresh to get gulp's settings"
        return
    fi
    for target in "$1" "$copy"; do
        [ "$(cat "$target" 2>/dev/null)" != "$2" ] || continue
        mkdir -p "${target%/*}"
        printf '%s\n' "$2" >"$target.part"
        sync "$target.part"
        mv "$target.part" "$target"
    done
}

# set_aside FILE removes a package's configuration file. It fails if the owner has changed the file, or has put it back.
set_aside() {
    [ -e "$1" ] || return 0
    copy=$state/set-aside$1
    [ ! -e "$copy" ] && dpkg-query -W -f '${Conffiles}\n' | grep -qF " $1 $(md5sum <"$1" | cut -c -32)" &&
        mkdir -p "${copy%/*}" && mv "$1" "$copy"
}

# Release 0.4 has left only these two files as its notes.
adopt_settings() {
    [ ! -e $engine_settings ] || choose uses-podman
    [ ! -e $registry_settings ] || choose owns-podman
}

# A server keeps its Docker. It also keeps the registries and the network of a podman that it had before.
choose_engine() {
    if ! $dedicated && ! chose owns-podman && [ -S /run/docker.sock ] && systemctl --quiet is-active docker.service; then
        engine=unix:///run/docker.sock
        rm -f $state/uses-podman
        return
    fi
    if $dedicated || ! has podman || grep -qsx podman /var/lib/megam-server/tools; then choose owns-podman; fi
    choose uses-podman
}

write_settings() {
    # podman would end its service after five idle seconds, and keep a process for five minutes after each health command.
    ! chose uses-podman || write $engine_settings "$(printf '%s\n' '[engine]' service_timeout=0 exit_command_delay=30)"
    # podman knows no registry for a name such as postgres:16.
    ! chose owns-podman || write $registry_settings 'unqualified-search-registries=["docker.io"]'
}

# podman's bridge has an MTU of 1500. Downloads then hang in a network that has less, as many of OpenStack do.
lower_mtu() {
    device=$(ip route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p')
    mtu=$(cat "/sys/class/net/$device/mtu" 2>/dev/null || echo 1500)
    [ "$mtu" -lt 1500 ] || return 0
    present=$(podman network inspect --format '{{index .Options "mtu"}}' podman) || return
    [ "${present:-1500}" -gt "$mtu" ] || return 0
    step "setting the MTU of podman's bridge to $mtu"
    if [ "$(podman info --format '{{.Host.NetworkBackend}}')" = cni ]; then
        set_aside /etc/cni/net.d/87-podman-bridge.conflist || return
        write /etc/cni/net.d/87-podman-megam.conflist '{"cniVersion": "0.4.0", "name": "podman", "plugins": [
{"type": "bridge", "bridge": "cni-podman0", "mtu": '"$mtu"', "isGateway": true, "ipMasq": true, "hairpinMode": true, "ipam":
{"type": "host-local", "routes": [{"dst": "0.0.0.0/0"}], "ranges": [[{"subnet": "10.88.0.0/16", "gateway": "10.88.0.1"}]]}},
{"type": "portmap", "capabilities": {"portMappings": true}}, {"type": "firewall"}, {"type": "tuning"}]}'
    else
        # netavark has the network built in, unless a file replaces it.
        network=$(podman network inspect podman --format '{"name": "podman", "id": {{json .ID}}, "driver": "bridge",
"network_interface": {{json .NetworkInterface}}, "subnets": {{json .Subnets}},
"ipam_options": {{json .IPAMOptions}}, "options": {"mtu": "'"$mtu"'"} }') || return
        write /etc/containers/networks/podman.json "$network"
    fi
    [ "$(podman network inspect --format '{{index .Options "mtu"}}' podman)" = "$mtu" ]
}

tune_podman() {
    chose owns-podman && has podman || return 0
    lower_mtu || warn "podman's network does not have the MTU $mtu of $device, so downloads in containers may hang; set it there"
}

start_podman() {
    # Without its bridge or its runtime, podman would start and then fail at each container.
    # shellcheck disable=SC2086 # each package is a word
    chose uses-podman && has $podman_packages || return 0
    step "starting podman"
    # This file leads some short names to other registries than Docker's.
    ! chose owns-podman || set_aside /etc/containers/registries.conf.d/shortnames.conf || true
    tune_podman
    if ! said=$(podman ps 2>&1 && systemctl --quiet enable --now podman.socket 2>&1); then
        warn "podman does not start, so this machine cannot run containers: $said"
        return
    fi
    engine=unix:///run/podman/podman.sock
    # With no-new-privileges, crun stacks its own profile on the container's, which does not expect that.
    if grep -qs '^crun ' /sys/kernel/security/apparmor/profiles && [ "$(podman info --format '{{.Host.OCIRuntime.Name}}')" = crun ]; then
        warn 'podman uses crun, under which AppArmor may refuse signals in containers; set runtime="runc" in containers.conf'
    fi
}

main() {
    dedicated=false calls_libvirt=false is_worker=false refreshes=false patience=60
    has_lists=false mirror_deadline='' engine=none
    mirror_advice="let the machine reach a mirror of its system (on Ubuntu with universe)"
    while [ $# -gt 0 ]; do
        case $1 in
        --dedicated) dedicated=true ;;
        --libvirt) calls_libvirt=true ;;
        --worker) is_worker=true ;;
        --refresh) refreshes=true ;;
        --patience)
            case ${2:-} in '' | *[!0-9]* | 0?*) die "--patience needs a number of seconds" 2 ;; esac
            patience=$2
            shift
            ;;
        --help | -h) usage && exit ;;
        -*) die "unknown option $1; gulp-setup --help lists the options" 2 ;;
        *) break ;;
        esac
        shift
    done
    for file; do
        [ -f "$file" ] && ! $refreshes || die "cannot install $file; name files that exist, after the options and without --refresh" 2
        # apt takes a word without a slash for a package's name.
        case $file in */*) ;; *) file=./$file ;; esac
        shift
        set -- "$@" "$file"
    done
    [ "$(id -u)" = 0 ] || die "only root can set a machine up; use sudo"

    # Standard output has only the result.
    {
        [ $# = 0 ] || install_files "$@"
        adopt_settings
        $refreshes || choose_engine
        # The settings come first, because podman's package starts its service.
        write_settings
        if $refreshes; then
            tune_podman
            return
        fi
        install_tools
        ! chose uses-podman || check_version podman 4.3
        check_version haproxy 2.6
        check_version restic 0.14
        start_podman
    } >&2
    echo $engine
}

# The script itself may be on standard input.
main "$@" </dev/null
