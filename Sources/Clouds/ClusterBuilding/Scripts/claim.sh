#!/bin/sh
# Marks a server as one cluster's, and notes the tools that it lacks so far. It refuses a server that another cluster has taken meanwhile.
#   mark         goes into mark_file
#   tools_file   gets the tools that remove.sh may remove; all others are the owner's
#   is_voter     true or false
: "${mark:?}" "${mark_file:?}" "${tools_file:?}" "${is_voter:?}"

if [ -e "$mark_file" ]; then
    [ "$(cat "$mark_file")" = "$mark" ] || { echo it belongs to another cluster >&2; exit 1; }
    exit 0
fi
mkdir -p "${mark_file%/*}"
tools='restic sqlite3 haproxy ansible-core wireguard-tools wireguard-go'
# A worker gets no git from us, so a git that appears there later is the owner's.
! "$is_voter" || tools="$tools git git-lfs openssh-client"
{ [ -S /run/docker.sock ] && systemctl --quiet is-active docker.service; } || tools="$tools podman runc containernetworking-plugins catatonit"
for tool in $tools; do
    # shellcheck disable=SC2016 # dpkg-query expands it.
    dpkg-query -W -f '${db:Status-Status}' "$tool" 2>/dev/null | grep -qvx not-installed || echo "$tool"
done >"$tools_file"
echo "$mark" >"$mark_file.part"
sync "$tools_file" "$mark_file.part"
mv "$mark_file.part" "$mark_file"
