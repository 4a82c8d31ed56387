#!/usr/bin/env bash
# Fills a folder from which nobody needs Swift: the packages of build.sh as an apt repository, an archive of megam alone, an install script,
# the licences, and the sums of all. docs/contributing/releasing.md lists the files.
#
#   PACKAGES      the folder of build.sh's packages                  (.build/packages)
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

public=""
if [ -n "$key" ]; then
    cluster/release/key public "$key" >"$new/release-key.pem"
    public=$(sed -n 2p "$new/release-key.pem")
fi
cluster/release/licences "$build" >"$new/LICENSES.txt"
[ -z "${RECORD:-}" ] || cp "$RECORD" "$new/VERSIONS.txt"

cp "$packages"/{gulpd,megam,megam-gateway,megam-analytics}_*.deb "$new/"
megam=$(echo "$new"/megam_*.deb)
version=$(dpkg-deb --field "$megam" Version)
architecture=$(dpkg-deb --field "$megam" Architecture)

# The archive has the layout of a prefix such as /usr/local, in which megam finds the program of the cloud `local`.
dpkg-deb --extract "$megam" "$work"
cp "$new/LICENSES.txt" "$work/usr/share/doc/megam/"
tar --create --gzip --file "$new/megam-$version-linux-$architecture.tar.gz" --directory "$work/usr" \
    --sort=name --owner=0 --group=0 --numeric-owner \
    bin/megam share/megam/local share/doc/megam/{copyright,LICENSES.txt} share/man/man1/megam.1.gz \
    share/bash-completion/completions/megam share/zsh/vendor-completions/_megam share/fish/vendor_completions.d/megam.fish

# A flat repository has no folders, so the assets of a forge's release can be one.
(cd "$new" && dpkg-scanpackages --hash sha256 . 2>"$work/log") | sed 's|^Filename: \./|Filename: |' >"$new/Packages" ||
    { cat "$work/log" >&2 && exit 1; }
cat >"$new/Release" <<END
Origin: gulp
Label: gulp
Date: $(date -R -u)
Architectures: $architecture
SHA256:
 $(sha256sum <"$new/Packages" | cut -c -64) $(stat -c %s "$new/Packages") Packages
END
[ -z "$key" ] || cluster/release/key sign-repository "$key" "$new"

(cd "$new" && sha256sum ./*.deb ./*.tar.gz | sed 's|  \./|  |') >"$work/sums"
sed "s|@URL@|$url|; s|@KEY@|$public|; s|@ARCHITECTURE@|$architecture|g; /^@SUMS@$/{r $work/sums"$'\n'"d}" cluster/debian/install.sh >"$new/install.sh"
chmod 755 "$new/install.sh"
(cd "$new" && sha256sum -- *) >"$work/sums"
mv "$work/sums" "$new/SHA256SUMS"
[ -z "$key" ] || cluster/release/key sign-sums "$key" "$new"

# The folder may be a web server's, with other files.
mkdir -p "$dist"
rm -f "$dist"/{gulpd,megam,megam-gateway,megam-analytics}_*.deb "$dist"/megam-*-linux-*.tar.gz \
    "$dist"/{SHA256SUMS.sig,release-key.pem,InRelease,apt-key.asc,VERSIONS.txt}
cp "$new"/* "$dist/"
ls -d "$dist"/*
[ -n "$key" ] || echo "dist: the folder is not signed; make dist KEY=FILE signs it" >&2
