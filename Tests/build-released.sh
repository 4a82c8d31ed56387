#!/usr/bin/env bash
# Builds the programs of an earlier release from the repository's history, for the tests of a live upgrade.
#
#   Tests/build-released.sh FOLDER [0.1|0.4]     # the programs are then in FOLDER/bin
#
# The commit never changes, so programs that are there already are kept.
set -euo pipefail
folder=$(realpath -m "${1:?name the folder to build in}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

programs=(gulpd gulp-guard megamd megam)
case ${2:-0.1} in
0.1) commit=ed94b3e ;;
0.4) commit=aaaa965 programs+=(gulpctl megam-gateway megam-analytics) ;;
*) echo "build-released: the releases are 0.1 and 0.4" >&2 && exit 2 ;;
esac

[ ! -d "$folder/bin" ] || exit 0
git cat-file -e "$commit^{commit}" 2>/dev/null || {
    echo "build-released: this copy lacks commit $commit; use a git clone with its history (git fetch --unshallow)" >&2
    exit 1
}
mkdir -p "$folder/tree" "$folder/bin.partial"
git archive $commit | tar -x -C "$folder/tree"
if [ -x "$folder/tree/cluster/quick-swift" ]; then
    "$folder/tree/cluster/quick-swift" build --target ShippedPrograms
    built=release
else
    # A debug build is the quickest, and these tests do not depend on speed.
    for program in "${programs[@]}"; do
        "${SWIFT:-swift}" build --package-path "$folder/tree" -debug-info-format none --disable-index-store --product "$program"
    done
    built=debug
fi
cp "${programs[@]/#/$folder/tree/.build/$built/}" "$folder/bin.partial"
mv "$folder/bin.partial" "$folder/bin"
