#!/usr/bin/env bash
# Unpacks Debian's packages for the cross build into .build-arm. It installs nothing, and does nothing for a folder that is there.
#
#   compiler   Swift for amd64, with the programs that a build calls. Only the suite sid has a Swift that is new enough.
#   swift      that Swift's libraries for arm64
#   root       the system's libraries for arm64. They are Debian 12's, as in a release.
#   emulator   Debian 13's qemu-user, which needs no library
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
arm=$PWD/.build-arm
# The tests run the programs as another user.
umask 022

die() {
    echo "toolchain: $*" >&2
    exit 1
}

# download FOLDER SUITE ARCHITECTURE install|download PACKAGE...: `install` also fetches the dependencies.
# apt gets a state of its own, so this machine's sources and architectures stay as they are.
download() {
    local draft=$arm/$1.part mirror
    echo "unpacking Debian's packages into .build-arm/$1"
    # shellcheck disable=SC2016
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm' 'Component: main' |
        grep -E '/debian(\.list|/packages)?/$' | sed -n 1p) ||
        die "apt has no source for Debian 12's main archive, whose mirror would also have the suite $2; add one and try again"
    rm -rf "$draft/content"
    mkdir -p "$draft"/{lists/partial,partial,content}
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $2 main" >"$draft/sources.list"
    local apt=(apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)" -o Debug::NoLocking=true
        -o APT::Architecture="$3" -o APT::Architectures="$3" -o Dir::Etc::SourceList="$draft/sources.list" -o Dir::Etc::SourceParts=/nonexistent
        -o Dir::State::Lists="$draft/lists" -o Dir::State::Status=/dev/null -o Dir::Cache="$draft" -o Dir::Cache::Archives="$draft")
    (cd "$draft" && "${apt[@]}" update && "${apt[@]}" --download-only --no-install-recommends "${@:4}") ||
        die "apt-get could not download from Debian's suite $2 for $3: ${*:5}"
}

# finish FOLDER [PATTERN...]: unpacks the downloaded packages, or only these paths of them. The folder gets its name last.
finish() {
    local draft=$arm/$1.part package
    # Debian 12's packages still put files into /lib, which is a link on an installed system.
    mkdir -p "$draft/content/usr/lib"
    ln -s usr/lib "$draft/content/lib"
    for package in "$draft"/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x -C "$draft/content" --keep-directory-symlink --no-same-owner "${@:2}"
    done
    [ "$1" != root ] || make_links_relative "$draft/content"
    mv "$draft/content" "$arm/$1"
    rm -r "$draft"
}

# The linker and the emulator would follow an absolute link to this machine's own file.
make_links_relative() {
    local link
    find "$1" -type l -lname '/*' | while read -r link; do ln -sfnr "$1$(readlink "$link")" "$link"; done
}

if [ ! -d "$arm/swift" ] || [ ! -d "$arm/compiler" ]; then
    # Swift's modules suit only the compiler that made them, and sid's version changes. So both folders are made together.
    rm -rf "$arm"/{swift,compiler,build}
    download swift sid arm64 download swiftlang libswiftlang
    download compiler sid amd64 install swiftlang binutils-aarch64-linux-gnu g++ libjemalloc-dev pkgconf \
        bash coreutils dash diffutils gawk git grep python3 sed
    finish swift --exclude=./usr/libexec/swift/bin
    finish compiler
fi
if [ ! -d "$arm/root" ]; then
    download root bookworm arm64 install libc6-dev libstdc++-12-dev zlib1g-dev \
        lib{archive,argon2,crypt,jemalloc,nghttp2,pq,qrcodegen,rocksdb,sqlite3,ssl,systemd}-dev
    # The emulator looks for every file in this folder first, so it must not have /etc or /var.
    finish root --exclude=./etc --exclude=./var
fi
if [ ! -d "$arm/emulator" ]; then
    download emulator trixie amd64 download qemu-user
    finish emulator ./usr/bin/qemu-aarch64
fi
