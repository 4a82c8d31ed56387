#!/bin/sh
# On a voter: frees the name and the seat of a node whose server was installed anew. It uses only commands that release 0.4 has too.
#   name, host   the node, and its address as a URL writes it
#   is_known     true if the cluster still has the node. megam refuses to forget one that runs.
: "${name:?}" "${host:?}" "${is_known:?}"

# A login that root has saved would lead megam to a gateway.
export XDG_CONFIG_HOME=/nonexistent
if "$is_known"; then megam nodes forget "$name"; fi
# A retirement bars the name. The command fails if there is none.
megam nodes adopt "$name" >/dev/null 2>&1 || true
# `forget` of release 0.4 leaves the seat.
members=$(gulpctl member list)
for id in $(echo "$members" | awk -F ', ' -v name="$name" -v place="//$host:" '$3 == name && index($4, place) { print $1 }'); do
    gulpctl member remove "$id"
done
