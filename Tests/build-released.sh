#!/usr/bin/env bash
# Provides the programs of an earlier release, for the tests of a live upgrade.
#
#   Tests/build-released.sh FOLDER [0.1|0.4|0.5]     # the programs are then in FOLDER/bin
#
# A release never changes, so it is built from the repository's history only once on a machine. All clones take it from
# ~/.cache/gulp/released, which may be deleted.
set -euo pipefail
folder=$(realpath -m "${1:?name the folder for the programs}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

programs=(gulpd gulp-guard megamd megam)
case ${2:-0.1} in
0.1) commit=ed94b3e ;;
0.4) commit=aaaa965 programs+=(gulpctl megam-gateway megam-analytics) ;;
0.5) commit=df5d36fe programs+=(gulpctl megam-gateway megam-analytics) ;;
*) echo "build-released: the releases are 0.1, 0.4 and 0.5" >&2 && exit 2 ;;
esac
# The programs link the system's libraries, and machines may share a home.
# shellcheck source=/dev/null
cache=${XDG_CACHE_HOME:-$HOME/.cache}/gulp/released/$commit-$(. /etc/os-release && echo "$ID${VERSION_ID:-}")-$(uname -m)

# An interrupted build goes on in the same tree.
build_into_cache() {
    local tree=$cache/tree built=release program
    git cat-file -e "$commit^{commit}" 2>/dev/null || {
        echo "build-released: this copy lacks commit $commit; use a git clone with its history (git fetch --unshallow)" >&2
        exit 1
    }
    mkdir -p "$tree" "$cache/bin.partial"
    git archive $commit | tar -x -C "$tree"
    if [ -x "$tree/cluster/quick-swift" ]; then
        "$tree/cluster/quick-swift" build --target ShippedPrograms
    else
        # A debug build is the quickest, and these tests do not depend on speed.
        built=debug
        for program in "${programs[@]}"; do
            "${SWIFT:-swift}" build --package-path "$tree" -debug-info-format none --disable-index-store --product "$program"
        done
    fi
    cp "${programs[@]/#/$tree/.build/$built/}" "$cache/bin.partial"
    mv "$cache/bin.partial" "$cache/bin"
    rm -rf "$tree"
}

mkdir -p "$cache" "$folder"
exec 9>"$cache/lock"
flock 9
[ ! -d "$folder/bin" ] || exit 0
[ -d "$cache/bin" ] || build_into_cache 9>&-
# The tests run as another user, to whom a home may be closed, so a link would not do.
rm -rf "$folder/bin.partial"
cp -r "$cache/bin" "$folder/bin.partial"
mv "$folder/bin.partial" "$folder/bin"
