#!/bin/bash
# One build, as a conversation with the agent: session.sh NAME
# Requests are lines on standard input. Each is answered on standard output by "ok BYTES" and that many bytes, or by
# "failed" or "out-of-memory". The first "ok" says that the builder is ready. Standard error is the build's log.
#
#   has IMAGE             answers with the node's id of the image that `load` has given this name, if it is still there
#   load IMAGE ID BYTES   takes the archive of a base image
#   unpack FOLDER BYTES   takes an archive of files
#   build FILE IMAGE      bakes the service "result", and answers with the manifest of its image
#   blob DIGEST BYTES     answers with a layer, or with the image's settings
#
# The end of the input ends the build, so nothing runs on for an agent that is gone.
set -u -o pipefail
export PATH=/usr/sbin:/usr/bin:/usr/libexec/docker/cli-plugins HOME=/run/builder BUILDX_NO_DEFAULT_ATTESTATIONS=1 BUILDX_GIT_INFO=0
cache=/var/lib/docker
session=$1

answer() { printf 'ok %d\n%s' "${#1}" "$1"; }
# Each start of a client such as ctr or docker adds about a twentieth of a second to every release.
content() { cat "$cache/containerd/daemon/io.containerd.content.v1.content/blobs/${1/://}"; }
killed_for_memory() { grep -hs '^oom_kill ' /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control; }

# Passes the next bytes of the input to a command. All are read, also if the command ends early.
pass() {
    head -c "$1" | {
        "${@:2}" >log 2>&1
        local status=$?
        cat >/dev/null
        return $status
    }
}

note_of() { echo "$cache/bases/$(sha256sum <<<"$1" | cut -c 1-64)"; }

has() { if docker image inspect "$1" >/dev/null 2>&1; then answer "$(cat "$(note_of "$1")" 2>/dev/null)"; else answer ""; fi; }

load() {
    if pass "$3" docker image load && docker image tag "$(sed -n '$s/.* //p' log)" "$1" >log 2>&1; then
        mkdir -p $cache/bases && echo "$2" >"$(note_of "$1")"
        answer ""
    else
        cat log >&2
        echo failed
    fi
}

unpack() {
    mkdir -p "$1"
    if pass "$2" tar --extract --directory="$1" --numeric-owner --warning=no-timestamp; then
        answer ""
    else
        cat log >&2
        echo failed
    fi
}

build() {
    local before ended status manifest
    before=$(killed_for_memory)
    docker-buildx bake --progress=plain --file="$1" result </dev/null >&2 &
    local building=$!
    read -r <&0 &
    local listening=$!
    wait -n -p ended $building $listening
    status=$?
    [ "$ended" = $building ] || exit
    kill $listening
    wait $listening
    if [ $status = 0 ] && manifest=$(content "$(docker image inspect --format '{{.Id}}' "$2")"); then
        answer "$manifest"
    elif [ "$(killed_for_memory)" != "$before" ]; then
        echo out-of-memory
    else
        echo failed
    fi
}

blob() {
    echo "ok $2"
    content "$1" || exit
}

finish() {
    jobs -p | xargs -r kill 2>/dev/null
    rm -rf "$cache/sessions/$session" "/run/builder/sessions/$session"
    touch /run/builder/busy
}

until [ -e /run/builder/ready ] || { [ -S /run/docker.sock ] && docker version >/dev/null 2>&1; }; do
    if [ -e /run/builder/failed ] || [ $SECONDS -gt 300 ]; then
        tail -n 3 /run/builder/log >&2
        exit 1
    fi
    sleep 0.1
done
: >/run/builder/ready
exec 9</run/builder/busy
flock --shared 9
mkdir -p "/run/builder/sessions/$session" && cd "$_" || exit
trap finish EXIT
answer ""
while read -r request first second third; do
    case $request in
        has | load | unpack | build | blob) $request "$first" "$second" "$third" ;;
        *) exit 1 ;;
    esac
done
