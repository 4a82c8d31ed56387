#!/bin/sh
# Installs one build of megam, or of gulp's packages. `make dist` has written their digests into this script, so it trusts neither the
# place nor the way from there. It also checks the build's signature, and pins its key for megam: see docs/contributing/releasing.md.
set -eu

# The public key of the build, in base64; empty if the build is not signed.
key='@KEY@'
architectures='@ARCHITECTURES@'
image='@IMAGE@'

usage() {
    cat <<'END'
Usage: install.sh [--prefix FOLDER | --packages]
                  [--release-key KEY | --allow-untrusted] [PLACE]

Installs the command megam from PLACE, the folder or URL of make dist's files.
The default is the place of this script. On macOS, megam is a script that runs
a container image, so it needs docker or podman.

  --prefix FOLDER     default: /usr/local for root, and else ~/.local
  --packages          on a server with Debian or Ubuntu, as root: install gulpd,
                      megam, megam-gateway and megam-analytics by apt
  --release-key KEY   the key that must have signed the build: its fingerprint,
                      or its file. Default: the one that was pinned at first use
  --allow-untrusted   check no signature this once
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

# Prints the SHA-256 of its input. macOS may have only shasum.
digest() { if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi | cut -c -64; }

# files_ending SUFFIX prints the names of the build's files that end so.
files_ending() { sums | awk -v end="$1" 'substr($2, length($2) - length(end) + 1) == end { print $2 }'; }

# download NAME puts a file into $work.
download() {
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
}

# fetch NAME also ends the script unless the file has its digest.
fetch() {
    download "$1"
    [ "$(digest <"$work/$1")  $1" = "$(sums | awk -v name="$1" '$2 == name')" ] ||
        die "$1 from $place has the wrong digest, so nothing is installed; fetch this script and the files from one build"
}

# Reads a key in base64. The fingerprint is the start of the SHA-256 of its DER.
fingerprint() { base64 -d | digest | cut -c -32; }

# Sets `named` to a fingerprint.
read_named_key() {
    if echo "$named" | grep -Eqx '[0-9a-fA-F]{32}'; then
        named=$(echo "$named" | tr A-F a-f)
    elif [ "$(head -n 1 -- "$named" 2>/dev/null | tr -d '\r')" = '-----BEGIN PUBLIC KEY-----' ]; then
        named=$(sed -n 2p <"$named" | tr -d '\r' | fingerprint)
    else
        die "--release-key: give a fingerprint of 32 hexadecimal digits, or the file release-key.pem" 2
    fi
}

# Sets `engine` to the program that has loaded the image.
load_image() {
    [ -z "$engine" ] || return 0
    for each in docker podman; do
        if [ -z "$engine" ] && "$each" info >/dev/null 2>&1 </dev/null; then engine=$each; fi
    done
    [ -n "$engine" ] || die "on macOS megam runs in a container, but neither docker nor podman answers; install one, and start it"
    name=$(files_ending "-image-$architecture.tar")
    fetch "$name"
    if "$engine" image inspect "$image" >/dev/null 2>&1 </dev/null; then had_image=true; else had_image=false; fi
    "$engine" load <"$work/$name" >/dev/null || die "$engine cannot load $name; correct the cause, and run this script again"
}

# Succeeds if the key in $work has signed the message. The LibreSSL of macOS cannot check that, so the image's OpenSSL does it,
# without network or mounts. The image has its digest in this script, so it is as trustworthy as the script that calls the check.
is_signed() {
    verify='openssl pkeyutl -verify -rawin -pubin -inkey key -in message -sigfile SHA256SUMS.sig'
    if [ "$system" = Linux ] || openssl version 2>/dev/null | grep -q '^OpenSSL [3-9]'; then
        (cd "$work" && $verify) >/dev/null 2>&1
        return
    fi
    load_image
    tar -c -f - -C "$work" key message SHA256SUMS.sig |
        "$engine" run --rm --interactive --pull never --network none --workdir /tmp --entrypoint sh "$image" -c "tar -x -o -f - && $verify" >/dev/null &&
        return
    # An installed megam of the same build needs its image.
    $had_image || "$engine" rmi "$image" >/dev/null 2>&1
    return 1
}

# Sets `signer` if the build has a right signature, and ends the script if it must have one. The rules are those of PinnedKey.swift.
check_signature() {
    if $allows_untrusted; then echo "note: no signature is checked, because of --allow-untrusted" >&2 && return; fi
    expected=$named
    if [ -z "$expected" ] && { [ -n "$key" ] || grep -Fqsx -- "$place" "$pin"; }; then expected=$pinned; fi
    if [ -z "$key" ]; then
        [ -z "$expected" ] || die "this build is not signed, but the release key $expected is expected; --allow-untrusted accepts it"
        echo "note: this build is not signed, so nothing shows who has made it" >&2
        return
    fi
    own=$(echo "$key" | fingerprint)
    [ "${expected:-$own}" = "$own" ] ||
        die "the key $own has signed this build, but the release key $expected is expected; if the maintainer has announced a new key, name it by --release-key"
    [ "$system" = Darwin ] || command -v openssl >/dev/null || die "the check of the signature needs openssl; install it, or give --allow-untrusted"
    download SHA256SUMS
    download SHA256SUMS.sig
    printf '%s\n' '-----BEGIN PUBLIC KEY-----' "$key" '-----END PUBLIC KEY-----' >"$work/key"
    { printf 'gulp release\0' && cat "$work/SHA256SUMS"; } >"$work/message"
    ! sums | grep -Fqvx -f "$work/SHA256SUMS" ||
        die "$place has another build than this script, so nothing is installed; fetch this script and the files from one build"
    is_signed || die "SHA256SUMS from $place has no right signature, so nothing is installed; fetch the release again, and use OpenSSL 3"
    signer=$own
}

# The file has the fingerprint, and then the places whose packages must be signed. A URL may hold a password.
pin_key() {
    [ -n "$signer" ] || return 0
    if [ "$signer" = "$pinned" ] && grep -Fqx -- "$place" "$pin"; then return; fi
    if [ -z "$pin" ] || ! (
        umask 077
        mkdir -p "${pin%/*}" && { echo "$signer" && { tail -n +2 "$pin" 2>/dev/null || true; } && printf '%s\n' "$place"; } >"$pin.new" && mv "$pin.new" "$pin"
    ); then
        echo "note: the release key $signer has signed this build, but cannot be pinned; set HOME to a folder of yours" >&2
    elif [ -n "$named" ]; then
        echo "The release key $signer is pinned."
    elif [ "$signer" != "$pinned" ]; then
        echo "The release key $signer is pinned. Compare it with the one that the maintainer has published."
    fi
}

install_packages() {
    [ "$(id -u)" = 0 ] || die "only root can install packages; use sudo"
    command -v apt-get >/dev/null || die "the packages need apt, as on Debian or Ubuntu"
    for name in $(files_ending "_$architecture.deb"); do fetch "$name"; done
    # apt reads them as a user of its own.
    chmod -R a+rX "$work"
    apt-get -q update || true
    apt-get -q -y install "$work"/*.deb </dev/null
    echo "The packages are installed, and nothing is started; go on with gulp-setup and gulp-join, which have --help."
}

install_megam() {
    mkdir -p "$work/tree/bin" "$work/tree/share"
    if [ "$system" = Darwin ]; then
        fetch megam.sh
        load_image
        install -m 755 "$work/megam.sh" "$work/tree/bin/megam"
        advice="$engine must be able to run containers, and to mount your home and the present folder"
    else
        name=$(files_ending "-linux-$architecture.tar.gz")
        fetch "$name"
        tar -x -z -o -f "$work/$name" -C "$work/tree"
        advice="it needs glibc 2.36, OpenSSL 3 and libnghttp2, on Debian or Ubuntu by: apt install libnghttp2-14"
    fi
    mkdir -p "$prefix/bin" "$prefix/share" && [ -w "$prefix/bin" ] || die "cannot write to $prefix; choose another --prefix, or use sudo"
    # A megam that does not start must not replace one that does. It is tried in its place, because /tmp may forbid programs.
    cp "$work/tree/bin/megam" "$prefix/bin/.megam.new"
    if ! said=$("$prefix/bin/.megam.new" --version 2>&1 </dev/null); then
        rm "$prefix/bin/.megam.new"
        die "megam does not start here ($said); $advice"
    fi
    cp -R "$work/tree/share/." "$prefix/share/"
    mv "$prefix/bin/.megam.new" "$prefix/bin/megam"
    # megam finds the packages by this note. A URL may hold a password.
    mkdir -p "$prefix/share/megam"
    rm -f "$prefix/share/megam/packages-place" "$prefix/share/megam/release-key"
    (case $place in *://*@*) umask 077 ;; esac && echo "$place" >"$prefix/share/megam/packages-place")
    # The pin is in one user's home. This note holds the other users of this megam to the key too.
    [ -z "$signer" ] || echo "$signer" >"$prefix/share/megam/release-key"
    case :$PATH: in *":$prefix/bin:"*) ;; *) echo "Add $prefix/bin to your PATH." ;; esac
    echo "$prefix/bin/megam is installed. megam clusters create uses --packages $place unless you name others, and so does megam upgrade --latest."
}

main() {
    place='@URL@' prefix='' wants_packages=false named='' allows_untrusted=false signer='' engine=''
    while [ $# -gt 0 ]; do
        case $1 in
        --prefix)
            [ -n "${2:-}" ] || die "--prefix needs a folder" 2
            prefix=$2
            shift
            ;;
        --release-key)
            [ -n "${2:-}" ] || die "--release-key needs a fingerprint or a file" 2
            named=$2
            read_named_key
            shift
            ;;
        --allow-untrusted) allows_untrusted=true ;;
        --packages) wants_packages=true ;;
        --help | -h) usage && exit ;;
        -*) die "unknown option $1; --help lists the options" 2 ;;
        *) place=$1 ;;
        esac
        shift
    done
    if $wants_packages && [ -n "$prefix" ]; then die "--prefix is not for --packages; leave it out" 2; fi
    if $allows_untrusted && [ -n "$named" ]; then die "give --release-key or --allow-untrusted, not both" 2; fi
    [ -n "$place" ] || [ ! -f "$0" ] || place=$(cd "$(dirname "$0")" && pwd)
    [ -n "$place" ] || die "name the folder or URL of make dist's files" 2
    place=${place%/}
    [ ! -d "$place" ] || place=$(cd "$place" && pwd)
    if [ "$(id -u)" = 0 ]; then prefix=${prefix:-/usr/local}; else prefix=${prefix:-$HOME/.local}; fi
    system=$(uname -s) architecture=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
    case $system in
    Linux) ;;
    Darwin) ! $wants_packages || die "the packages are for servers with Debian or Ubuntu; on macOS leave --packages out" 2 ;;
    *) die "this build is for Linux and macOS, and not for $system; on Windows run this script in WSL 2" ;;
    esac
    case " $architectures " in
    *" $architecture "*) ;;
    *) die "this build has nothing for $architecture, only for: $architectures; take a release that has $architecture, or build the sources on a Debian for $architecture" ;;
    esac

    umask 022
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    case ${XDG_CONFIG_HOME:-} in
    /*) pin=$XDG_CONFIG_HOME/megam/release-key ;;
    *) pin=${HOME:+$HOME/.config/megam/release-key} ;;
    esac
    pinned=''
    [ ! -e "$pin" ] || pinned=$(head -n 1 "$pin")
    check_signature
    if $wants_packages; then install_packages; else install_megam; fi
    pin_key
}

# A script that was cut short on its way through a pipe does nothing.
main "$@"
