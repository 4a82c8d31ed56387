#!/bin/sh
# Stores standard input in `folder` as the file `name`, if it has this `sha256`.
: "${folder:?}" "${name:?}" "${sha256:?}"

umask 022
mkdir -p "$folder"
cat >"$folder/.draft"
[ "$(sha256sum <"$folder/.draft")" = "$sha256  -" ] || { echo the file has changed on its way >&2; exit 1; }
mv "$folder/.draft" "$folder/$name"
