#!/usr/bin/env bash
# Builds the programs of an earlier release from the repository's history, for the tests of a live upgrade.
#
#   Tests/build-released.sh FOLDER [0.1|0.3]     # the programs are then in FOLDER/bin
#
# The commit never changes, so programs that are there already are kept.
set -euo pipefail
folder=$(realpath -m "${1:?name the folder to build in}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

programs=(gulpd gulp-guard megamd megam)
case ${2:-0.1} in
0.1) commit=ed94b3e ;;
0.3) commit=c0a773d programs+=(gulpctl megam-gateway megam-analytics) ;;
*) echo "build-released: the releases are 0.1 and 0.3" >&2 && exit 2 ;;
esac

[ ! -d "$folder/bin" ] || exit 0
git cat-file -e "$commit^{commit}" 2>/dev/null || {
    echo "build-released: this copy lacks commit $commit; use a git clone with its history (git fetch --unshallow)" >&2
    exit 1
}
mkdir -p "$folder/tree" "$folder/bin.partial"
git archive $commit | tar -x -C "$folder/tree"
# A debug build is the quickest, and these tests do not depend on speed.
for program in "${programs[@]}"; do
    "${SWIFT:-swift}" build --package-path "$folder/tree" -debug-info-format none --disable-index-store --product "$program"
    cp "$folder/tree/.build/debug/$program" "$folder/bin.partial"
done
mv "$folder/bin.partial" "$folder/bin"
