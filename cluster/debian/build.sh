#!/usr/bin/env bash
# Makes Debian packages of the release build (`make deb` builds it first): gulpd, megam, megam-gateway, megam-analytics, and
# gulpd-dbgsym with the debug information of all. For a build without any, such as that of the tests, this holds only the symbols.
#
#   PROGRAMS          the folder with the built programs          (.build/release)
#   PACKAGES          where the packages go                       (.build/packages; what was there is replaced)
#   PACKAGE_VERSION   their version                               (the program's own, and the time and name of the commit)
#   PACKAGE_SUFFIX    added to that version; with ~quick, the optimised packages of the same commit are an upgrade
#   DEBFULLNAME, DEBEMAIL   whom they name as maintainer
#   PACKAGE_PACKING   how dpkg-deb packs them                     (-Zxz)
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

programs=${PROGRAMS:-.build/release}
packages=${PACKAGES:-.build/packages}
read -ra packing <<<"${PACKAGE_PACKING:--Zxz}"
maintainer="${DEBFULLNAME:-The gulp authors} <${DEBEMAIL:-gulp@example.org}>"
architecture=$(dpkg --print-architecture)
source=cluster/debian
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022

# A later commit has a higher version, also in a shallow clone; without git it is the program's version alone.
version() {
    local own commit
    own=$("$programs/gulpd" --version | sed -n 's/^gulpd Version: //p')
    commit=$(TZ=UTC git log -1 --abbrev=8 --date=format-local:%Y%m%d.%H%M%S --format=+git%cd.%h 2>/dev/null) || commit=""
    echo "$own$commit"
}
version=${PACKAGE_VERSION:-$(version)}${PACKAGE_SUFFIX:-}
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH

# strip_program FILE leaves the file in $work/stripped, and its debug information in gulpd-dbgsym.
strip_program() {
    local id debug
    id=$(readelf -n "$programs/$1" | sed -n 's/.*Build ID: //p')
    debug=$work/gulpd-dbgsym/usr/lib/debug/.build-id/${id:0:2}/${id:2}.debug
    mkdir -p "$(dirname "$debug")"
    objcopy --only-keep-debug --compress-debug-sections "$programs/$1" "$debug"
    chmod 644 "$debug"
    objcopy --strip-unneeded --remove-section=.comment --add-gnu-debuglink="$debug" "$programs/$1" "$work/stripped/$1"
}

# program PACKAGE NAME SECTION SUMMARY [COMMAND …]: the program, and its manual page, made from its help and that of its COMMANDs.
program() {
    local package=$1 name=$2 section=$3 summary=$4 file=gulpd
    shift 4
    local manual=$work/$package/usr/share/man/man$section
    mkdir -p "$work/$package/usr/bin" "$manual"
    # All other programs are names of one file, which a package holds once.
    [ "$name" != gulp-guard ] || file=gulp-guard
    # A new link changes the file's status, at which another package's tar would stop. So each package links to its own copy.
    [ -e "$work/stripped/$package-$file" ] || cp "$work/stripped/$file" "$work/stripped/$package-$file"
    ln "$work/stripped/$package-$file" "$work/$package/usr/bin/$name"
    python3 $source/manual.py "$programs/$name" "$section" "$version" "$summary" "$@" | gzip -9n >"$manual/$name.$section.gz"
}

# completion PACKAGE NAME ARGUMENTS: what the program prints for each shell, which takes the place of SHELL in the arguments.
completion() {
    local root=$work/$1/usr/share name=$2 arguments=$3
    mkdir -p "$root/bash-completion/completions" "$root/zsh/vendor-completions" "$root/fish/vendor_completions.d"
    # shellcheck disable=SC2086 # the arguments are several words
    {
        "$programs/$name" ${arguments/SHELL/bash} | sed '1{/^#!/d}' >"$root/bash-completion/completions/$name"
        "$programs/$name" ${arguments/SHELL/zsh} >"$root/zsh/vendor-completions/_$name"
        "$programs/$name" ${arguments/SHELL/fish} >"$root/fish/vendor_completions.d/$name.fish"
    }
}

# The unit for programs in /usr/bin.
unit() {
    mkdir -p "$work/$1/lib/systemd/system"
    sed 's|/usr/local/|/usr/|; /^# /d' "cluster/$2" >"$work/$1/lib/systemd/system/$2"
}

# defaults PACKAGE NAME MODE
defaults() { install -D -m "$3" "$source/$1/default" "$work/$1/etc/default/$2"; }

# subcommands NAME: those that the help of one of megam's programs lists.
subcommands() { "$programs/$1" --help-hidden | sed -n '/^SUBCOMMANDS:/,$s/^  \([a-z][a-z-]*\) .*/\1/p'; }

# documents PACKAGE FILE …
documents() {
    local folder=$work/$1/usr/share/doc/$1
    mkdir -p "$folder"
    cp "${@:2}" $source/copyright "$folder/"
    # The pages lose their sections' folders here, and so must the links between them.
    sed -i -E 's#\]\(\.\./(start|guides|operate|reference|standards|store|upgrading)/#](#g' "$folder"/*.md
    printf '%s (%s) unstable; urgency=medium\n\n  * Built from %s.\n\n -- %s  %s\n' "$1" "$version" \
        "$(git log -1 --format='commit %h' 2>/dev/null || echo "its sources")" "$maintainer" \
        "$(date -R -u -d "@$SOURCE_DATE_EPOCH")" |
        gzip -9n >"$folder/changelog.gz"
}

# control PACKAGE fills in the fields that this build decides.
control() {
    mkdir -p "$work/$1/DEBIAN"
    sed "s|@VERSION@|$version|g; s|@MAINTAINER@|$maintainer|; s|@ARCHITECTURE@|$architecture|; s|@LIBRARIES@|$libraries|; s|@SIZE@|$(du -k -s "$work/$1" | cut -f 1)|" \
        "$source/$1/control" >"$work/$1/DEBIAN/control"
    # Debian's policy wants a binary package's Depends on one line.
    sed -i '/^Depends:.*,$/{N; s/\n//}' "$work/$1/DEBIAN/control"
}

# pack PACKAGE [FOLDER]: the control files, and the package. FOLDER has the scripts, if the package shares them with others.
pack() {
    local package=$1 root=$work/$1 scripts=$source/${2:-$1} file
    control "$package"
    (cd "$root" && find etc -type f -printf '/%p\n' >DEBIAN/conffiles)
    for file in preinst postinst prerm postrm config; do
        [ -e "$scripts/$file" ] || continue
        sed -e "s|@PACKAGE@|$package|g; /^@DISARM@$/{r $source/gulpd/disarm.sh"$'\n'"d}" \
            -e "/^@SHARE_CODE@$/{r $source/share-code.sh"$'\n'"d}" \
            -e "/^@UNDO_SETUP@$/{r Sources/Clouds/ClusterBuilding/Scripts/undo.sh"$'\n'"d}" "$scripts/$file" >"$root/DEBIAN/$file"
        chmod 755 "$root/DEBIAN/$file"
    done
    for file in templates triggers; do
        [ ! -e "$scripts/$file" ] || install -m 644 "$scripts/$file" "$root/DEBIAN/"
    done
    install -D -m 644 "$scripts/lintian-overrides" "$root/usr/share/lintian/overrides/$package"
    build "$package" "${packing[@]}"
}

# build PACKAGE OPTION …
build() {
    (cd "$work/$1" && find . -path ./DEBIAN -prune -o -type f -printf '%P\0' | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    dpkg-deb --root-owner-group "${@:2}" --build "$work/$1" "$packages/$1_${version}_$architecture.deb" >/dev/null
    echo "$packages/$1_${version}_$architecture.deb"
}

make_gulpd() {
    program gulpd gulpd 8 "member of an etcd-compatible store, and agent that runs components"
    program gulpd gulp-guard 8 "holds one component for gulpd"
    # shellcheck disable=SC2046 # each command is an argument
    program gulpd gulpctl 1 "command line of the store" $("$programs/gulpctl" --help | sed -n '/^Commands:/,/^$/s/^  \([a-z][a-z -]*[a-z]\)   .*/\1/p' | tr ' ' +)
    install -m 755 cluster/gulp-join "$work/gulpd/usr/bin/"
    install -m 755 Sources/Clouds/MachineBoot/Files/setup.sh "$work/gulpd/usr/bin/gulp-setup"
    install -D -m 755 -t "$work/gulpd/usr/libexec" cluster/gulpd-prepare cluster/gulpd-upgrade
    install -D -m 644 -t "$work/gulpd/usr/share/gulpd" $source/gulpd/formats
    python3 $source/manual.py "$work/gulpd/usr/bin/gulp-join" 8 "$version" "joins this machine to a cluster" |
        gzip -9n >"$work/gulpd/usr/share/man/man8/gulp-join.8.gz"
    python3 $source/manual.py "$work/gulpd/usr/bin/gulp-setup" 8 "$version" "gives this machine the tools and settings of a node" |
        gzip -9n >"$work/gulpd/usr/share/man/man8/gulp-setup.8.gz"
    completion gulpd gulpctl "completion SHELL"
    unit gulpd gulpd.service
    unit gulpd gulpd-member.service
    unit gulpd gulp-door.service
    defaults gulpd gulpd 644
    documents gulpd docs/operate/{connecting,monitoring,operating,recovery,setup,troubleshooting}.md \
        docs/store/{discovery,self-repair,store}.md docs/upgrading/*.md cluster/cloud-init.yaml
    install -D -m 644 cluster/prometheus-alerts.yaml "$work/gulpd/usr/share/gulpd/prometheus-alerts.yaml"
    # /etc/default/gulpd names this path. If that file changed, dpkg would stop every upgrade to ask about the machine's own settings in it.
    mkdir "$work/gulpd/usr/share/doc/gulp"
    ln -s ../gulpd/operating.md "$work/gulpd/usr/share/doc/gulp/"
    pack gulpd
}

make_megam() {
    program megam megamd 8 "places components on the nodes of a gulp cluster"
    # shellcheck disable=SC2046 # each command is an argument
    program megam megam 1 "launches assemblies of components and manages them" $(subcommands megam)
    completion megam megam --generate-completion-script=SHELL
    unit megam megamd.service
    defaults megam megamd 644
    install -D -m 644 -t "$work/megam/usr/share/megam/local" cluster/megam-local/*.py
    install -m 755 cluster/megam-local/megam-local "$work/megam/usr/share/megam/local/"
    install -D -m 755 $source/megam/keep-packages "$work/megam/usr/libexec/megam-keep-packages"
    install -D -m 644 $source/megam/apt.conf "$work/megam/etc/apt/apt.conf.d/80megam"
    mkdir -p "$work/megam/var/lib/megam/packages"
    documents megam docs/{start,guides}/*.md docs/operate/{backups,booting,incidents}.md \
        docs/reference/{assemblies,commands,components,containers,files,flags,glossary,messaging,policies,routes,updates}.md \
        docs/standards/tosca.md cluster/samples/hello.yaml
    pack megam
}

make_gateway() {
    # shellcheck disable=SC2046 # each command is an argument
    program megam-gateway megam-gateway 8 "serves the page and the REST API of a gulp cluster" $(subcommands megam-gateway)
    unit megam-gateway megam-gateway.service
    # The URL of a PostgreSQL may hold a password.
    defaults megam-gateway megam-gateway 600
    documents megam-gateway docs/operate/{accounts,operating,recovery,sign-on}.md docs/reference/{api,gateway}.md docs/standards/camp.md
    pack megam-gateway service
}

make_analytics() {
    program megam-analytics megam-analytics 8 "keeps the logs and samples of a gulp cluster"
    unit megam-analytics megam-analytics.service
    defaults megam-analytics megam-analytics 644
    documents megam-analytics docs/operate/logs-and-health.md
    pack megam-analytics service
}

make_debug_symbols() {
    install -D -m 644 -t "$work/gulpd-dbgsym/usr/share/doc/gulpd-dbgsym" $source/copyright
    control gulpd-dbgsym
    # objcopy has compressed most of this already, so xz would spend minutes for little.
    if [ "${packing[0]}" = -Zxz ]; then build gulpd-dbgsym -Zgzip -z1; else build gulpd-dbgsym "${packing[@]}"; fi
}

rm -rf "$packages"
mkdir -p "$packages"
# dpkg-shlibdeps wants to see a source package, and the programs in a package's folder.
mkdir -p "$work/debian" "$work/stripped/DEBIAN"
echo "Source: gulp" >"$work/debian/control"
strip_program gulpd
strip_program gulp-guard
# These are the libraries that all programs need. Each control file adds those that its programs load by CLazyLibraries.
libraries=$(cd "$work" && dpkg-shlibdeps --warnings=0 -O stripped/{gulpd,gulp-guard} | sed 's/^shlibs:Depends=//')

# The packages are made side by side, because most of the tools use one core.
makers=() status=0
for maker in make_gulpd make_megam make_gateway make_analytics make_debug_symbols; do
    $maker &
    makers+=($!)
done
for maker in "${makers[@]}"; do wait "$maker" || status=1; done
exit $status
