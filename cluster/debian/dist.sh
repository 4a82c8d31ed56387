#!/usr/bin/env bash
# Fills a folder from which nobody needs Swift: the packages of build.sh, an archive of megam alone, an install script, and the sums of all.
#
#   PACKAGES   the folder of build.sh's packages                  (.build/packages)
#   DIST       where the files go                                 (.build/dist; an earlier build there is replaced)
#   DIST_URL   where the folder will be served; the install script then needs no argument
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
umask 022

packages=${PACKAGES:-.build/packages}
dist=${DIST:-.build/dist}
url=${DIST_URL:-}
[[ $url =~ ^(https?://[][A-Za-z0-9._~:/%+=-]+)?$ ]] || { echo "dist: give DIST_URL as https://HOST/PATH" >&2 && exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The folder may be a web server's, with other files.
mkdir -p "$dist"
rm -f "$dist"/{gulpd,megam,megam-gateway,megam-analytics}_*.deb "$dist"/megam-*-linux-*.tar.gz
cp "$packages"/{gulpd,megam,megam-gateway,megam-analytics}_*.deb "$dist/"
megam=$(echo "$dist"/megam_*.deb)
version=$(dpkg-deb --field "$megam" Version)
architecture=$(dpkg-deb --field "$megam" Architecture)

# The archive has the layout of a prefix such as /usr/local, in which megam finds the program of the cloud `local`.
dpkg-deb --extract "$megam" "$work"
tar --create --gzip --file "$dist/megam-$version-linux-$architecture.tar.gz" --directory "$work/usr" \
    --sort=name --owner=0 --group=0 --numeric-owner \
    bin/megam share/megam/local share/doc/megam/copyright share/man/man1/megam.1.gz \
    share/bash-completion/completions/megam share/zsh/vendor-completions/_megam share/fish/vendor_completions.d/megam.fish

(cd "$dist" && sha256sum {gulpd,megam,megam-gateway,megam-analytics}_*.deb megam-*-linux-*.tar.gz) >"$work/sums"
sed "s|@URL@|$url|; s|@ARCHITECTURE@|$architecture|; /^@SUMS@$/{r $work/sums"$'\n'"d}" cluster/debian/install.sh >"$dist/install.sh"
chmod 755 "$dist/install.sh"
(cd "$dist" && cat "$work/sums" && sha256sum install.sh) >"$dist/SHA256SUMS"
ls -d "$dist"/*
