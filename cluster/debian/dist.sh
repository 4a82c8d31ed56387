#!/usr/bin/env bash
# Fills a folder from which nobody needs Swift: the packages of build.sh as an apt repository, an archive and a container image of
# megam for each architecture, an install script, the licences, and the sums of all. docs/contributing/releasing.md lists the files.
#
#   PACKAGES      the folder of build.sh's packages                  (.build/packages)
#   MORE_PACKAGES further such folders, of other architectures, with spaces between them
#   BUILD         SwiftPM's folder, which has the licences           (.build-optimised, or else .build)
#   DIST          where the files go                                 (.build/dist; an earlier build there is replaced)
#   DIST_URL      where the folder will be served; the install script then needs no argument
#   RELEASE_KEY   the file of `cluster/release/key new`; without one nothing is signed
#   RECORD        a file to add as VERSIONS.txt
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
umask 022

packages=${PACKAGES:-.build/packages}
build=${BUILD:-$([ -d .build-optimised/checkouts ] && echo .build-optimised || echo .build)}
dist=${DIST:-.build/dist}
url=${DIST_URL:-}
key=${RELEASE_KEY:-}
[[ $url =~ ^(https?://[][A-Za-z0-9._~:/%+=-]+)?$ ]] || { echo "dist: give DIST_URL as https://HOST/PATH" >&2 && exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The files are made here, so that a failure leaves the earlier build as it was.
new=$work/new
mkdir "$new"

die() {
    echo "dist: $*" >&2
    exit 1
}

# take FOLDER copies one whole set of packages, and adds its architecture to the list.
take() {
    local name files found architecture=""
    for name in gulpd megam megam-gateway megam-analytics; do
        files=("$1/$name"_*.deb)
        [ -f "${files[0]}" ] || die "$1 has no package $name; give the whole folder that make deb has filled"
        [ ${#files[@]} = 1 ] || die "$1 has several packages $name; give each architecture its own folder, with one build"
        found=$(dpkg-deb --field "${files[0]}" Version)
        version=${version:-$found}
        [ "$found" = "$version" ] || die "${files[0]} has version $found, and the others have $version; build all from one commit, in one way"
        found=$(dpkg-deb --field "${files[0]}" Architecture)
        architecture=${architecture:-$found}
        [ "$found" = "$architecture" ] || die "$1 has no package $name for $architecture; give each architecture its own folder"
        cp "${files[0]}" "$new/${name}_${version}_$architecture.deb"
    done
    [[ " ${architectures[*]} " != *" $architecture "* ]] || die "$1 is a second folder for $architecture; give one for each architecture"
    architectures+=("$architecture")
}

version="" architectures=()
read -ra more <<<"${MORE_PACKAGES:-}"
for folder in "$packages" "${more[@]}"; do take "$folder"; done
mapfile -t architectures < <(printf '%s\n' "${architectures[@]}" | sort)

public=""
if [ -n "$key" ]; then
    cluster/release/key public "$key" >"$new/release-key.pem"
    public=$(sed -n 2p "$new/release-key.pem")
fi
cluster/release/licences "$build" >"$new/LICENSES.txt"
[ -z "${RECORD:-}" ] || cp "$RECORD" "$new/VERSIONS.txt"

# Each build's image has its own name, so that loading it does not change an installed megam of another build.
image=localhost/megam:$(cat "$new"/megam_*.deb | sha256sum | cut -c -16)
sed "s|@IMAGE@|$image|" cluster/megam-image/megam.sh >"$new/megam.sh"
for architecture in "${architectures[@]}"; do
    megam=$new/megam_${version}_$architecture.deb tree=$work/$architecture
    # The archive has the layout of a prefix such as /usr/local, in which megam finds the program of the cloud `local`.
    dpkg-deb --extract "$megam" "$tree"
    cp "$new/LICENSES.txt" "$tree/usr/share/doc/megam/"
    tar --create --gzip --file "$new/megam-$version-linux-$architecture.tar.gz" --directory "$tree/usr" \
        --sort=name --owner=0 --group=0 --numeric-owner \
        bin/megam share/megam/local share/doc/megam/{copyright,LICENSES.txt} share/man/man1/megam.1.gz \
        share/bash-completion/completions/megam share/zsh/vendor-completions/_megam share/fish/vendor_completions.d/megam.fish
    LICENCES=$new/LICENSES.txt cluster/megam-image/build "$megam" "$image" "$new/megam-$version-image-$architecture.tar"
done

# A flat repository has no folders, so the assets of a forge's release can be one.
(cd "$new" && dpkg-scanpackages --multiversion --hash sha256 . 2>"$work/log") | sed 's|^Filename: \./|Filename: |' >"$new/Packages" ||
    { cat "$work/log" >&2 && exit 1; }
cat >"$new/Release" <<END
Origin: gulp
Label: gulp
Date: $(date -R -u)
Architectures: ${architectures[*]}
SHA256:
 $(sha256sum <"$new/Packages" | cut -c -64) $(stat -c %s "$new/Packages") Packages
END
[ -z "$key" ] || cluster/release/key sign-repository "$key" "$new"

(cd "$new" && sha256sum ./*.deb ./*.tar.gz ./*.tar megam.sh | sed 's|  \./|  |') >"$work/sums"
sed "s|@URL@|$url|; s|@KEY@|$public|; s|@ARCHITECTURES@|${architectures[*]}|; s|@IMAGE@|$image|; /^@SUMS@$/{r $work/sums"$'\n'"d}" \
    cluster/debian/install.sh >"$new/install.sh"
chmod 755 "$new/install.sh"
(cd "$new" && sha256sum -- *) >"$work/sums"
mv "$work/sums" "$new/SHA256SUMS"
[ -z "$key" ] || cluster/release/key sign-sums "$key" "$new"

# The folder may be a web server's, with other files.
mkdir -p "$dist"
rm -f "$dist"/{gulpd,megam,megam-gateway,megam-analytics}_*.deb "$dist"/megam-*-{linux-*.tar.gz,image-*.tar} \
    "$dist"/{SHA256SUMS.sig,release-key.pem,InRelease,apt-key.asc,VERSIONS.txt}
cp "$new"/* "$dist/"
ls -d "$dist"/*
[ -n "$key" ] || echo "dist: the folder is not signed; make dist KEY=FILE signs it" >&2
