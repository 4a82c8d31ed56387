#!/bin/sh
# Installs one build of megam, or of gulp's packages. `make dist` has written their digests into this script, so it trusts neither the
# place nor the way from there.
set -eu

usage() {
    cat <<'END'
Usage: install.sh [--prefix FOLDER | --packages] [PLACE]

Installs the command megam from PLACE, the folder or URL of make dist's files.
The default is the place of this script.

  --prefix FOLDER   default: /usr/local for root, and else ~/.local
  --packages        on a server with Debian or Ubuntu, as root: install gulpd,
                    megam, megam-gateway and megam-analytics by apt
END
}

die() {
    echo "install.sh: $1" >&2
    exit "${2:-1}"
}

sums() {
    cat <<'END'
@SUMS@
END
}

# fetch NAME puts a file into $work, and ends the script unless it has its digest.
fetch() {
    case $place in
    http://* | https://*)
        from=$place/$(echo "$1" | sed 's/+/%2B/g')
        if command -v curl >/dev/null; then
            curl --fail --silent --show-error --location --globoff --retry 3 --output "$work/$1" "$from"
        else
            wget -q -O "$work/$1" "$from"
        fi
        ;;
    *) cp -- "$place/$1" "$work/" ;;
    esac || die "cannot fetch $1 from $place; name the folder or URL of make dist's files, and for a URL install curl or wget"
    [ "$(cd "$work" && sha256sum "$1")" = "$(sums | awk -v name="$1" '$2 == name')" ] ||
        die "$1 from $place has the wrong digest, so nothing is installed; fetch this script and the files from one build"
}

install_packages() {
    [ "$(id -u)" = 0 ] || die "only root can install packages; use sudo"
    command -v apt-get >/dev/null || die "the packages need apt, as on Debian or Ubuntu"
    for name in $(sums | awk '/\.deb$/ { print $2 }'); do fetch "$name"; done
    # apt reads them as a user of its own.
    chmod -R a+rX "$work"
    apt-get -q update || true
    apt-get -q -y install "$work"/*.deb </dev/null
    echo "The packages are installed, and nothing is started; go on with gulp-setup and gulp-join, which have --help."
}

install_megam() {
    name=$(sums | awk '/\.tar\.gz$/ { print $2 }')
    fetch "$name"
    mkdir "$work/tree"
    tar -x -z -o -f "$work/$name" -C "$work/tree"
    mkdir -p "$prefix/bin" "$prefix/share" && [ -w "$prefix/bin" ] || die "cannot write to $prefix; choose another --prefix, or use sudo"
    # A megam that does not start must not replace one that does. It is tried in its place, because /tmp may forbid programs.
    cp "$work/tree/bin/megam" "$prefix/bin/.megam.new"
    if ! said=$("$prefix/bin/.megam.new" --version 2>&1); then
        rm "$prefix/bin/.megam.new"
        die "megam does not start here ($said); it needs glibc 2.35, OpenSSL 3, libarchive and libnghttp2, on Debian or Ubuntu by: apt install libarchive13 libnghttp2-14"
    fi
    cp -R "$work/tree/share/." "$prefix/share/"
    mv "$prefix/bin/.megam.new" "$prefix/bin/megam"
    # megam clusters create finds the packages by this note. A URL may hold a password.
    case $place in http://* | https://*) ;; *) place=$(cd "$place" && pwd) ;; esac
    mkdir -p "$prefix/share/megam"
    rm -f "$prefix/share/megam/packages-place"
    (case $place in *://*@*) umask 077 ;; esac && echo "$place" >"$prefix/share/megam/packages-place")
    case :$PATH: in *":$prefix/bin:"*) ;; *) echo "Add $prefix/bin to your PATH." ;; esac
    echo "$prefix/bin/megam is installed. megam clusters create uses --packages $place unless you name others."
}

main() {
    place='@URL@' prefix='' wants_packages=false
    while [ $# -gt 0 ]; do
        case $1 in
        --prefix)
            [ -n "${2:-}" ] || die "--prefix needs a folder" 2
            prefix=$2
            shift
            ;;
        --packages) wants_packages=true ;;
        --help | -h) usage && exit ;;
        -*) die "unknown option $1; --help lists the options" 2 ;;
        *) place=$1 ;;
        esac
        shift
    done
    if $wants_packages && [ -n "$prefix" ]; then die "--prefix is not for --packages; leave it out" 2; fi
    [ -n "$place" ] || [ ! -f "$0" ] || place=$(cd "$(dirname "$0")" && pwd)
    [ -n "$place" ] || die "name the folder or URL of make dist's files" 2
    place=${place%/}
    if [ "$(id -u)" = 0 ]; then prefix=${prefix:-/usr/local}; else prefix=${prefix:-$HOME/.local}; fi
    own=$(uname -s)-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
    [ "$own" = Linux-@ARCHITECTURE@ ] || die "this build is for Linux on @ARCHITECTURE@, and not for $own"

    umask 022
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    if $wants_packages; then install_packages; else install_megam; fi
}

# A script that was cut short on its way through a pipe does nothing.
main "$@"
