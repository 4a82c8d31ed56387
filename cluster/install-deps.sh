#!/usr/bin/env bash
# Installs what a level needs and is not there yet. It is quiet, and touches neither the network nor the package database, when nothing
# is missing. With --list it installs nothing, and prints what it would.
#
#   cluster/install-deps.sh [--list] LEVEL
#
#   runner      Python, in which Tests/Runner shows the steps of `make run` and `make test`
#   build       what the Swift toolchain needs, and the native libraries of the programs
#   run         as `build`, and HAProxy, restic, git-lfs, ssh and the servers that the samples start
#   containers  as `run`, podman, and the BusyBox of the sample `notes`, for `make run` as root
#   test        as `build`, and the command-line tools of `make test`: linters, .venv (pytest, etcd 3.5.1) and .venv/etcd (etcd 3.5.16).
#               It has no browser, container engine or service.
#   system      as `test` and `containers`, and what the other end-to-end tests start: Chromium, Ganglia, a registry, an ACME service
#   deb         as `build`, and what makes the optimised build and Debian packages
#   packages    as `system` and `deb`, and systemd-nspawn with Debian images in .build-packages: all that `make test-system` needs
#   oracle      as `packages`, and Debian 13's Docker, Buildx and Compose, unpacked into .build-oracle
#   long        as `system`, and Django, Celery, Gitea, Kubernetes, lintian, libvirt, QEMU, MariaDB, MinIO, moto, MySQL, OpenStack,
#               Patroni, sshd and VictoriaMetrics for `make test-long`
#   bench       as `system`, and .build-etcd (the etcd of Debian's testing suite)
#   plots       as `bench`, and .venv/plots (matplotlib)
#   platform    as `system`, and .build-nomad (Nomad from conda-forge), for `make bench-platform`
#
# For Debian 12. Only Debian's packages and the images need root or sudo. The Swift toolchain itself is not installed here.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

lists=false
if [ "${1:-}" = --list ]; then
    lists=true
    shift
fi
level=${1:-run}
case $level in
runner | build | run | test | deb) levels=$level ;;
containers) levels="run containers" ;;
system | long | bench | platform) levels="run containers test system $level" ;;
plots) levels="run containers test system bench plots" ;;
packages) levels="run containers test system deb packages" ;;
oracle) levels="run containers test system deb packages oracle" ;;
*)
    echo "usage: cluster/install-deps.sh [--list] runner|build|run|containers|test|system|deb|packages|oracle|long|bench|plots|platform" >&2
    exit 2
    ;;
esac

includes() { [[ " $levels " = *" $1 "* ]]; }

# needs LEVEL PACKAGE...
needs() { if includes "$1"; then packages+=("${@:2}"); fi; }

packages=(git ca-certificates pkg-config libarchive-dev libcrypt-dev librocksdb-dev libjemalloc-dev libnghttp2-dev libssl-dev libsystemd-dev zlib1g-dev python3)
# The gateway and the analytics need these.
packages+=(libargon2-dev libpq-dev libqrcodegen-dev libsqlite3-dev)
# The toolchain itself needs these: it links by the C++ compiler's libraries and binutils.
packages+=(g++ binutils libcurl4 libncurses6 libxml2)
# The programs and the Swift tests call these, and schedules read the time zones.
packages+=(curl openssl procps iproute2 tzdata)
# The samples start an nginx and a PostgreSQL of their own. HAProxy is the ingress, and restic backs volumes up.
needs run nginx postgresql-15 python3-psycopg2 haproxy restic
# Voters fetch commits with these and git.
needs run git-lfs openssh-client
needs containers podman runc catatonit containernetworking-plugins iptables nftables
# The keyring has the keys of Debian 13's archive, which has a newer etcd.
needs test make xz-utils python3-venv protobuf-compiler debian-archive-keyring shellcheck eslint node-typescript
needs system sudo jq valgrind etcd-client etcd-discovery nghttp2-client zsh fish sqlite3
# Chaos drops packets with it.
needs system nftables
# A registry, and the content of an image.
needs system docker-registry busybox-static
needs system chromium chromium-driver fonts-dejavu-core ganglia-monitor gmetad
# The operations of TOSCA templates may be playbooks, and pebble is an ACME service.
needs system ansible-core pebble
# The codes of a second factor.
needs system oathtool
# The private network, and a look at its packets.
needs system wireguard-tools wireguard-go tcpdump
# The benchmark stalls a leader's disk with it.
needs bench strace
needs long strace
needs long python3-django python3-celery python3-sqlalchemy gunicorn lintian redis-tools wrk zbar-tools
# libvirtd without its service, an emulator, and the tools that make a disk image.
needs long libvirt-daemon libvirt-daemon-driver-qemu libvirt-clients dnsmasq-base qemu-utils
# The tests fetch commits by SSH, from a server of their own.
needs long openssh-server
needs long mtools fdisk e2fsprogs
# The tests that boot a VM run only on amd64, and Debian has no SYSLINUX for arm64.
if [ "$(uname -m)" = x86_64 ]; then needs long qemu-system-x86 syslinux syslinux-common; fi
# These make and sign a release, also in the tests of its scripts.
needs deb dpkg-dev gpg gpg-agent gpgv valgrind
needs test dpkg-dev gpg gpg-agent gpgv
needs packages debootstrap systemd systemd-container
# The libraries of cloud-init, which itself is only unpacked.
needs packages python3-configobj python3-jinja2 python3-jsonpatch python3-requests python3-serial python3-yaml
[ "$level" != runner ] || packages=(python3)

die() {
    echo "install-deps: $*" >&2
    exit 1
}

command -v "${SWIFT:-swift}" >/dev/null || die "no swift in PATH; install Swift 6.3 (https://swift.org/install) and try again"

# Names a step that is due. With --list it returns 1, and the caller leaves the step out.
begins() {
    if $lists; then
        echo "  $*" | fold -s -w 100 | sed '2,$s/^/    /'
        return 1
    fi
    echo "installing $*"
}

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
    begins "Debian's packages, as root: ${missing[*]}" || return 0
    # A list of some third party that cannot be fetched must not stop us: the install decides.
    local said
    said=$(as_root apt-get -qq -o Acquire::Retries=3 update 2>&1) || true
    # These packages would start a service, most of them on all addresses. The mask ends with the next boot at the latest.
    local services=() service
    for service in nginx etcd-discovery docker-registry ganglia-monitor gmetad haproxy podman{,.socket,-restart,-auto-update{,.timer}}; do
        if [[ " ${missing[*]} " = *" ${service/podman*/podman} "* ]] && [ -d /run/systemd/system ]; then services+=("$service"); fi
    done
    if [[ " ${missing[*]} " = *" openssh-server "* ]] && [ -d /run/systemd/system ]; then services+=(ssh); fi
    [ ${#services[@]} = 0 ] || as_root systemctl --quiet mask --runtime "${services[@]}"
    # PostgreSQL's package would create and start a database for the whole machine.
    local no_database=/etc/postgresql-common/createcluster.d/gulp.conf status=0
    if [[ " ${missing[*]} " = *" postgresql-15 "* ]]; then
        as_root mkdir -p "${no_database%/*}"
        echo "create_main_cluster = false" | as_root tee $no_database >/dev/null
    fi
    said+=$'\n'$(as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq -y -o Acquire::Retries=3 install \
        --no-install-recommends "${missing[@]}" </dev/null 2>&1) || status=$?
    [ ! -e $no_database ] || as_root rm $no_database
    for service in "${services[@]}"; do
        as_root systemctl --quiet unmask --runtime "$service"
        as_root systemctl --quiet disable --now "$service" || true
    done
    [ $status != 0 ] || return 0
    tail -n 10 <<<"$said" >&2
    die "apt-get could not install: ${missing[*]}"
}

# install_venv DIRECTORY REQUIREMENTS: the stamp is a copy of the requirements the environment was made from; it is
# written last.
install_venv() {
    local venv=$1 requirements=$2 stamp=$1/requirements.installed
    cmp -s "$requirements" "$stamp" && [ -x "$venv/bin/python" ] && return 0
    begins "the Python packages of $requirements, into $venv" || return 0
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
    [[ ! -x $folder/usr/bin/$program && ! -x $folder/bin/$program ]] || return 0
    begins "$program of Debian's suite $suite, into $2" || return 0
    # shellcheck disable=SC2016
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm' 'Component: main' |
        grep -E '/debian(\.list|/packages)?/$' | sed -n 1p) ||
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
    begins "promtool, into $folder" || return 0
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
    begins "OpenStack, into $folder" || return 0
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
    begins "bare images of Debian and a mirror for them, as root, into .build-packages" || return 0
    mkdir -p .build-packages
    as_root rm -rf $root
    as_root debootstrap --variant=minbase --include=$list bookworm $root >$root.log 2>&1 || die "debootstrap failed; see $root.log"
    echo $list >$root.list
}

# Debian's own packages that Tests/Packages tries ours against. They are unpacked, because an installed cloud-init would set this machine up
# at its next boot. The test of our packages' names needs apt's lists too.
unpack_debian_packages() {
    local package folder
    $lists || [ -n "$(apt-cache madison gulp)" ] || as_root apt-get -qq -o Acquire::Retries=3 update || true
    for package in cloud-init gulp; do
        folder=.build-packages/$package
        [ ! -d $folder ] || continue
        begins "Debian's $package, into $folder" || continue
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
    (unpack_from_debian testing .build-etcd etcd etcd-server) && { $lists || .build-etcd/usr/bin/etcd --version >/dev/null; } && return 0
    rm -rf .build-etcd .build-etcd.part
    echo "the etcd of Debian's testing suite does not install here; the benchmarks use Debian 13's" >&2
}

install_packages
if includes containers; then
    # It is unpacked, because the installed package would replace the BusyBox of this machine's initramfs.
    unpack_from_debian bookworm .build-busybox busybox busybox-static
    $lists || cp --update .build-busybox/bin/busybox cluster/samples/notes/
fi
if includes test; then
    install_venv .venv Tests/EndToEnd/requirements.txt
    # The tests compare gulpd with this etcd.
    unpack_from_debian trixie .venv/etcd etcd etcd-server etcd-client
fi
if includes system; then
    # These client libraries need other versions of gRPC than the tests.
    install_venv .venv/clients Tests/EndToEnd/clients/requirements.txt
    unpack_promtool
fi
if includes long; then
    install_venv .build-clouds/moto Tests/EndToEnd/moto-requirements.txt
    install_venv .venv/patroni Tests/EndToEnd/patroni-requirements.txt
    unpack_openstack
    # A real S3 store. Debian has no MinIO.
    if [ ! -x .build-minio/bin/minio ] && command -v micromamba >/dev/null && begins "MinIO, into .build-minio"; then
        micromamba create --quiet --yes --prefix "$PWD/.build-minio" --channel conda-forge minio-server=2025.01.20.14.49.07 </dev/null >/dev/null ||
            die "micromamba could not install minio-server"
    fi
    # A real OpenID Connect provider and forge. Debian has no Gitea.
    if [ ! -x .build-gitea/bin/gitea ] && command -v micromamba >/dev/null && begins "Gitea, into .build-gitea"; then
        micromamba create --quiet --yes --prefix "$PWD/.build-gitea" --channel conda-forge gitea=1.25.5 </dev/null >/dev/null ||
            die "micromamba could not install gitea"
    fi
    # kubeadm, the API server and the controller manager. Debian has only kubectl.
    if [ ! -x .build-kubernetes/bin/kubeadm ] && command -v micromamba >/dev/null && begins "Kubernetes, into .build-kubernetes"; then
        micromamba create --quiet --yes --prefix "$PWD/.build-kubernetes" --channel conda-forge kubernetes-server=1.34.3 </dev/null >/dev/null ||
            die "micromamba could not install kubernetes-server"
    fi
    # The tests copy running databases. Debian has no MySQL, and its MariaDB would install a service.
    if [ ! -x .build-mysql/bin/mysqld ] && command -v micromamba >/dev/null && begins "MySQL, into .build-mysql"; then
        micromamba create --quiet --yes --prefix "$PWD/.build-mysql" --channel conda-forge mysql-{server,client}=9.6.0 </dev/null >/dev/null ||
            die "micromamba could not install mysql-server"
    fi
    unpack_from_debian bookworm .build-mariadb mariadb-backup mariadb-{backup,{server,client}{,-core}} libaio1 libedit2 libnuma1 liburing2
    # It repeats failed requests by other rules than Debian 12's.
    unpack_from_debian trixie .build-restic restic restic
    # A real receiver for the OTLP export.
    unpack_from_debian trixie .build-victoria victoria-metrics victoria-metrics
fi
if includes long || includes oracle; then
    # The tests compare megam's reading of compose files with this one. Debian 12 has only the old Python program.
    if [ ! -x .build-compose/bin/docker-compose ] && command -v micromamba >/dev/null && begins "Docker Compose, into .build-compose"; then
        micromamba create --quiet --yes --prefix "$PWD/.build-compose" --channel conda-forge docker-compose=5.5.1 </dev/null >/dev/null ||
            die "micromamba could not install docker-compose"
    fi
fi
if includes bench; then install_newest_etcd; fi
# Debian has no Nomad.
if includes platform && [ ! -x .build-nomad/bin/nomad ] && begins "Nomad, into .build-nomad"; then
    micromamba create --quiet --yes --prefix "$PWD/.build-nomad" --channel conda-forge nomad=1.11.3 </dev/null >/dev/null ||
        die "micromamba could not install nomad; install micromamba, or put the program at .build-nomad/bin/nomad"
fi
if includes plots; then install_venv .venv/plots bench/requirements.txt; fi
if includes packages; then
    install_debian
    unpack_debian_packages
    $lists || as_root /usr/bin/python3 -B Tests/Packages/debian_mirror.py
fi
if includes oracle; then $lists || as_root /usr/bin/python3 -B Tests/Oracle/debian_13.py; fi
