#!/bin/sh
# Prints `present` if `folder` has the file `name` with this `sha256`.
: "${folder:?}" "${name:?}" "${sha256:?}"

if [ -f "$folder/$name" ] && [ "$(sha256sum <"$folder/$name")" = "$sha256  -" ]; then echo present; fi
