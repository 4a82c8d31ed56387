#!/bin/sh
# On a voter: frees the name and the seat of a node that a person has forgotten or retired. It uses only commands that release 0.4 has too.
#   name, host   the node, and its address as a URL writes it
: "${name:?}" "${host:?}"

# A login that root has saved would lead megam to a gateway.
export XDG_CONFIG_HOME=/nonexistent
# A retirement bars the name. The command fails if there is none.
megam nodes adopt "$name" >/dev/null 2>&1 || true
# `forget` of release 0.4 leaves the seat.
members=$(gulpctl member list)
for id in $(echo "$members" | awk -F ', ' -v name="$name" -v place="//$host:" '$3 == name && index($4, place) { print $1 }'); do
    gulpctl member remove "$id"
done
