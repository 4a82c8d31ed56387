#!/usr/bin/env bash
# Installs what building (`run`) or testing (`test`) needs and is not there yet. It is quiet, and touches
# neither the network nor the package database, when nothing is missing.
#
#   cluster/install-deps.sh run        what the Swift toolchain needs, native libraries to build and run the programs, what the samples run
#   cluster/install-deps.sh test       also etcdctl 3.4, h2load, protoc, promtool, valgrind, shells to complete in, .venv (etcd 3.5.1, pytest, etcd3),
#                                      .venv/clients (the client libraries that do not go with these) and .venv/etcd (Debian 13's etcd 3.5.16)
#   cluster/install-deps.sh long       as `test`, and Django, Celery, gunicorn, lintian, libvirt, QEMU, moto, OpenStack, Patroni and VictoriaMetrics for `make test-long`
#   cluster/install-deps.sh bench      as `test`, and .build-etcd (the etcd of Debian's testing suite)
#   cluster/install-deps.sh plots      as `bench`, and .venv/plots (matplotlib)
#   cluster/install-deps.sh platform   .build-nomad (Nomad from conda-forge), for `make bench-platform`
#   cluster/install-deps.sh deb        as `run`, and what makes Debian packages
#   cluster/install-deps.sh packages   as `test` and `deb`, and what tests packages: systemd-nspawn, and Debian images with a mirror in .build-packages
#
# For Debian 12, as root or with sudo. The Swift toolchain itself is not installed here.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

level=${1:-run}
packages=(git ca-certificates pkg-config libarchive-dev libcrypt-dev librocksdb-dev libjemalloc-dev libnghttp2-dev libssl-dev libsystemd-dev zlib1g-dev python3)
# The gateway and the analytics need these.
packages+=(libargon2-dev libpq-dev libsqlite3-dev)
# The samples start an nginx and a PostgreSQL of their own.
packages+=(nginx postgresql-15 python3-psycopg2)
# The door of `make run`.
packages+=(haproxy)
# The agents back volumes up with it.
packages+=(restic)
# The toolchain itself needs these: it links by the C++ compiler's libraries and binutils.
packages+=(g++ binutils libcurl4 libncurses6 libxml2)
test_packages=(make curl jq procps valgrind etcd-client etcd-discovery openssl openssh-client nghttp2-client protobuf-compiler python3-venv zsh fish iproute2 nftables sqlite3)
# A container engine with its bridge, a registry, and the content of an image.
test_packages+=(podman runc containernetworking-plugins iptables docker-registry busybox-static)
# A browser, the checks of the page's modules, and Ganglia.
test_packages+=(chromium chromium-driver fonts-dejavu-core eslint node-typescript ganglia-monitor gmetad)
# The operations of TOSCA templates may be playbooks.
test_packages+=(ansible-core)
# An ACME service for the certificates of routes, and the time zones of schedules.
test_packages+=(pebble tzdata)
# The private network, and a look at its packets.
test_packages+=(wireguard-tools wireguard-go tcpdump)
# The keys of Debian 13's archive, which has a newer etcd.
test_packages+=(debian-archive-keyring)
long_test_packages=(python3-django python3-celery python3-sqlalchemy gunicorn lintian redis-tools wrk)
# libvirtd without its service, an emulator, and the tools that make a disk image.
long_test_packages+=(libvirt-daemon libvirt-daemon-driver-qemu libvirt-clients dnsmasq-base qemu-system-x86 qemu-utils)
long_test_packages+=(syslinux syslinux-common mtools fdisk e2fsprogs)
deb_packages=(dpkg-dev)
packaging_test_packages=(debootstrap systemd systemd-container)
# The libraries of cloud-init, which itself is only unpacked.
packaging_test_packages+=(python3-configobj python3-jinja2 python3-jsonpatch python3-requests python3-serial python3-yaml)
case $level in
run) ;;
test | bench | plots | platform) packages+=("${test_packages[@]}") ;;
long) packages+=("${test_packages[@]}" "${long_test_packages[@]}") ;;
deb) packages+=("${deb_packages[@]}") ;;
packages) packages+=("${test_packages[@]}" "${deb_packages[@]}" "${packaging_test_packages[@]}") ;;
*)
    echo "usage: cluster/install-deps.sh run|test|long|bench|plots|platform|deb|packages" >&2
    exit 2
    ;;
esac

die() {
    echo "install-deps: $*" >&2
    exit 1
}

command -v swift >/dev/null || die "no swift in PATH; install a Swift 6.2 or newer toolchain (https://swift.org/install) and try again"

is_installed() {
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "needs root to run: $* (neither root nor sudo is at hand)"
    fi
}

install_packages() {
    local missing=() package
    for package in "${packages[@]}"; do
        # git and make may come from elsewhere than a package, which is as good.
        is_installed "$package" || { [[ $package =~ ^(git|make)$ ]] && command -v "$package" >/dev/null; } ||
            missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    command -v apt-get >/dev/null || die "no apt-get here; install these Debian packages' equivalents: ${missing[*]}"
    echo "installing ${missing[*]}"
    # A list of some third party that cannot be fetched must not stop us: the install decides.
    as_root apt-get -qq -o Acquire::Retries=3 update || echo "apt-get update did not succeed for every source" >&2
    # nginx's package would start a server on port 80. The mask ends with the next boot at the latest.
    local masks_nginx=false
    if [[ " ${missing[*]} " = *" nginx "* ]] && [ -d /run/systemd/system ]; then masks_nginx=true; fi
    if $masks_nginx; then as_root systemctl --quiet mask --runtime nginx; fi
    # PostgreSQL's package would create and start a database for the whole machine.
    local no_database=/etc/postgresql-common/createcluster.d/gulp.conf status=0
    if [[ " ${missing[*]} " = *" postgresql-15 "* ]]; then
        as_root mkdir -p "${no_database%/*}"
        echo "create_main_cluster = false" | as_root tee $no_database >/dev/null
    fi
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq -y -o Acquire::Retries=3 install \
        --no-install-recommends "${missing[@]}" </dev/null >/dev/null || status=$?
    [ ! -e $no_database ] || as_root rm $no_database
    [ $status = 0 ] || die "apt-get could not install: ${missing[*]}"
    if $masks_nginx; then
        as_root systemctl --quiet unmask --runtime nginx
        as_root systemctl --quiet disable nginx
    fi
    # These packages start a service, most of them on all addresses. The tests start their own on loopback.
    for package in etcd-discovery docker-registry ganglia-monitor gmetad haproxy; do
        if [[ " ${missing[*]} " = *" $package "* ]] && [ -d /run/systemd/system ]; then
            as_root systemctl --quiet disable --now $package || true
        fi
    done
}

# install_venv DIRECTORY REQUIREMENTS: the stamp is a copy of the requirements the environment was made from; it is
# written last.
install_venv() {
    local venv=$1 requirements=$2 stamp=$1/requirements.installed
    cmp -s "$requirements" "$stamp" && [ -x "$venv/bin/python" ] && return 0
    echo "making $venv from $requirements"
    rm -rf "$venv"
    /usr/bin/python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --retries 5 -r "$requirements" </dev/null ||
        die "pip could not install $requirements into $venv"
    cp "$requirements" "$stamp"
}

# unpack_from_debian SUITE FOLDER PROGRAM PACKAGE...: the packages are fetched through an apt state of their own and only
# unpacked, so this machine's sources and services stay as they are.
unpack_from_debian() {
    local suite=$1 folder=$PWD/$2 program=$3 mirror package
    [ ! -x "$folder/usr/bin/$program" ] || return 0
    echo "unpacking $program of Debian's suite $suite into $2"
    # shellcheck disable=SC2016
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm' 'Component: main' | grep '/debian/$' | sed -n 1p) ||
        die "apt has no source for Debian 12's main archive, whose mirror would also have the suite $suite; add one and try again"
    rm -rf "$folder" "$folder.part"
    mkdir -p "$folder.part/lists/partial"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $suite main" >"$folder.part/sources.list"
    local apt=(apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)" -o Dir::Etc::SourceList="$folder.part/sources.list"
        -o Dir::Etc::SourceParts=/nonexistent -o Dir::State::Lists="$folder.part/lists" -o Dir::State::Status=/dev/null -o Dir::Cache="$folder.part")
    (cd "$folder.part" && "${apt[@]}" update && "${apt[@]}" download "${@:4}") ||
        die "apt-get could not download $program from Debian's suite $suite"
    for package in "$folder.part"/*.deb; do dpkg-deb --extract "$package" "$folder.part/content"; done
    mv "$folder.part/content" "$folder"
    rm -r "$folder.part"
}

# promtool tests the alert rules. It is unpacked, because the installed package would start a Prometheus on all addresses.
unpack_promtool() {
    local folder=.build-promtool
    [ ! -x $folder/promtool ] || return 0
    echo "unpacking promtool into $folder"
    [ -n "$(apt-cache madison prometheus)" ] || as_root apt-get -qq -o Acquire::Retries=3 update || true
    rm -rf $folder
    mkdir -p $folder/part
    (cd $folder/part && apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)" download prometheus) ||
        die "apt-get could not download prometheus"
    dpkg-deb --extract $folder/part/*.deb $folder/part/content
    mv $folder/part/content/usr/bin/promtool $folder/
    rm -r $folder/part
}

# OpenStack's services, for the tests of its driver. They are unpacked, because their dependencies would install iSCSI and udev.
unpack_openstack() {
    local folder=.build-clouds/openstack missing package
    [ ! -d $folder ] || return 0
    echo "unpacking OpenStack into $folder"
    [ -n "$(apt-cache madison python3-nova)" ] || as_root apt-get -qq -o Acquire::Retries=3 update || true
    mapfile -t missing < <(apt-get --simulate --no-install-recommends install python3-{glance,keystone,neutron,nova,placement} |
        awk '$1 == "Inst" { print $2 }')
    rm -rf $folder.part
    mkdir -p $folder.part
    (cd $folder.part && apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)" download python3-nova "${missing[@]}") ||
        die "apt-get could not download OpenStack's packages"
    for package in "$folder.part"/*.deb; do dpkg-deb --extract "$package" $folder.part/content; done
    mv $folder.part/content $folder
    rm -r $folder.part
}

# A Debian without a toolchain, for Tests/Packages: what a VM has, what gulp's packages depend on, and python3 for the sample. The stamp is
# the list that it was made from; it is written last.
install_debian() {
    local root=.build-packages/bookworm
    local list=systemd-sysv,adduser,iproute2,nftables,python3,libarchive13,libargon2-1,libcrypt1,libjemalloc2,libnghttp2-14,libpq5,librocksdb7.8,libsqlite3-0,libssl3,libsystemd0
    [ "$(cat $root.list 2>/dev/null)" != $list ] || return 0
    echo "making a bare Debian in $root"
    mkdir -p .build-packages
    as_root rm -rf $root
    as_root debootstrap --variant=minbase --include=$list bookworm $root >$root.log 2>&1 || die "debootstrap failed; see $root.log"
    echo $list >$root.list
}

# Debian's own packages that Tests/Packages tries ours against. They are unpacked, because an installed cloud-init would set this machine up
# at its next boot. The test of our packages' names needs apt's lists too.
unpack_debian_packages() {
    local package folder
    [ -n "$(apt-cache madison gulp)" ] || as_root apt-get -qq -o Acquire::Retries=3 update || true
    for package in cloud-init gulp; do
        folder=.build-packages/$package
        [ ! -d $folder ] || continue
        rm -rf $folder.part
        mkdir -p $folder.part
        (cd $folder.part && apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)" download $package) ||
            die "apt-get could not download $package"
        dpkg-deb --raw-extract $folder.part/*.deb $folder.part/content
        mv $folder.part/content $folder
        rm -r $folder.part
    done
}

# The benchmarks compare gulpd with the newest etcd. One day that may need a newer C library than this machine's, so failing is no error.
install_newest_etcd() {
    (unpack_from_debian testing .build-etcd etcd etcd-server) && .build-etcd/usr/bin/etcd --version >/dev/null && return 0
    rm -rf .build-etcd .build-etcd.part
    echo "the etcd of Debian's testing suite does not install here; the benchmarks use Debian 13's" >&2
}

install_packages
if [[ $level =~ ^(test|long|bench|plots|packages)$ ]]; then
    install_venv .venv Tests/EndToEnd/requirements.txt
    install_venv .venv/clients Tests/EndToEnd/clients/requirements.txt
    # The tests compare gulpd with this etcd.
    unpack_from_debian trixie .venv/etcd etcd etcd-server etcd-client
    unpack_promtool
fi
if [ "$level" = long ]; then
    install_venv .build-clouds/moto Tests/EndToEnd/moto-requirements.txt
    install_venv .venv/patroni Tests/EndToEnd/patroni-requirements.txt
    unpack_openstack
    # The tests compare megam's reading of compose files with this one. Debian 12 has only the old Python program.
    if [ ! -x .build-compose/bin/docker-compose ] && command -v micromamba >/dev/null; then
        micromamba create --quiet --yes --prefix "$PWD/.build-compose" --channel conda-forge docker-compose=5.5.1 </dev/null >/dev/null ||
            die "micromamba could not install docker-compose"
    fi
    # A real receiver for the OTLP export.
    unpack_from_debian trixie .build-victoria victoria-metrics victoria-metrics
fi
if [[ $level =~ ^(bench|plots)$ ]]; then install_newest_etcd; fi
# Debian has no Nomad.
if [ "$level" = platform ] && [ ! -x .build-nomad/bin/nomad ]; then
    micromamba create --quiet --yes --prefix "$PWD/.build-nomad" --channel conda-forge nomad=1.11.3 </dev/null >/dev/null ||
        die "micromamba could not install nomad; install micromamba, or put the program at .build-nomad/bin/nomad"
fi
if [ "$level" = plots ]; then install_venv .venv/plots bench/requirements.txt; fi
if [ "$level" = packages ]; then
    install_debian
    unpack_debian_packages
    as_root /usr/bin/python3 -B Tests/Packages/debian_mirror.py
fi
