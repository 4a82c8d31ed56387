#!/usr/bin/env bash
# Makes the quick build for arm64 on an amd64 machine, for the shard `arm`. A release is never built in this way.
#
#   Tests/Arm/cross-build.sh                    # .build-arm/bin then has the shipped programs, which start under an emulator
#   Tests/Arm/cross-build.sh --target Raft      # other arguments for `swift build`
#
# It needs root, or the right to make a user namespace. docs/contributing/developing.md says what it proves.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
arm=$PWD/.build-arm
# The tests run the programs as another user.
umask 022

# The compiler needs sid's libraries. So its /usr replaces this machine's, in a mount namespace that only the build has.
if [ "${1:-}" != --inside ]; then
    Tests/Arm/toolchain.sh
    namespaces=(--mount)
    [ "$(id -u)" = 0 ] || namespaces+=(--map-root-user)
    # shellcheck disable=SC2016
    exec unshare "${namespaces[@]}" bash -c 'mount -n --bind "$0" /usr && exec "$@"' "$arm/compiler/usr" \
        /usr/bin/env -u LANG -u LC_ALL PATH=/usr/bin bash Tests/Arm/cross-build.sh --inside "$@"
fi
shift

# put FILE: writes the standard input to a program. A file that is up to date keeps its time, so nothing is built again.
put() {
    cat >"$1.part"
    chmod 755 "$1.part"
    if cmp -s "$1.part" "$1"; then rm "$1.part"; else mv "$1.part" "$1"; fi
}

swift=/usr/libexec/swift
root=$arm/root
tools=$arm/tools
sdk=$arm/sdks/arm.artifactbundle
mkdir -p "$tools" "$sdk" "$arm/bin"

# cluster/build calls these by their plain names, as on an arm64 machine.
for name in ar as nm objcopy; do ln -sfn "/usr/bin/aarch64-linux-gnu-$name" "$tools/$name"; done
ln -sfn /usr/bin/gawk "$tools/awk"
# SwiftPM links manifests by ld.gold, which sid lacks. lld refuses to run under that name.
printf '#!/bin/sh\nexec %s "$@"\n' $swift/bin/ld.lld | put "$tools/ld.gold"

# The linker looks for Swift's start-up object in the system root.
for name in swift swift_static; do ln -sfn "../../../swift$swift/lib/$name" "$root/usr/lib/$name"; done

put "$sdk/info.json" <<END
{"schemaVersion": "1.0", "artifacts": {"arm": {"type": "swiftSDK", "version": "1", "variants": [{"path": "."}]}}}
END
put "$sdk/swift-sdk.json" <<END
{"schemaVersion": "4.0", "targetTriples": {"aarch64-unknown-linux-gnu": {
  "sdkRootPath": "$root",
  "swiftResourcesPath": "$arm/swift$swift/lib/swift",
  "swiftStaticResourcesPath": "$arm/swift$swift/lib/swift_static"}}}
END

export PATH=$tools:$swift/bin:/usr/bin SWIFT=$swift/bin/swift CROSS_ROOT=$root
export PKG_CONFIG_SYSROOT_DIR=$root

# The name changes with the source, so that SwiftPM links again.
newer_libc=$tools/newer_libc-$(cksum <Tests/Arm/newer_libc.c | cut -d ' ' -f 1).o
[ -e "$newer_libc" ] || clang --target=aarch64-linux-gnu --sysroot="$root" -std=gnu17 -O2 -fPIC -c Tests/Arm/newer_libc.c -o "$newer_libc"

[ $# != 0 ] || set -- --target ShippedPrograms
# Debian's compiler has assertions. Its verifier fails on GuardProcess.init, and the pass UsePrespecialized on the module Snapshots.
workarounds=(-Xswiftc -Xfrontend -Xswiftc -sil-verify-none -Xswiftc -Xllvm -Xswiftc -sil-disable-pass=UsePrespecialized)
cluster/build/swiftpm quick build --swift-sdks-path "$arm/sdks" --swift-sdk arm --static-swift-stdlib \
    --pkg-config-path "$root/usr/lib/aarch64-linux-gnu/pkgconfig" -Xlinker "$newer_libc" "${workarounds[@]}" "$@"

# This machine cannot start a program for arm64 by itself, so each gets a script. The program stands beside its script, because
# gulpd takes its role from its file's name and starts the gulp-guard of its folder.
for name in gulpd gulp-guard gulpctl megam megamd megam-gateway megam-analytics; do
    [ -e "$arm/build/release/$name" ] || continue
    [ "$arm/build/release/$name" -ef "$arm/bin/$name.arm64" ] || ln --force "$arm/build/release/$name" "$arm/bin/$name.arm64"
    printf '#!/bin/sh\nexec "%s" -L "%s" "%s" "$@"\n' "$arm/emulator/usr/bin/qemu-aarch64" "$root" "$arm/bin/$name.arm64" | put "$arm/bin/$name"
done
