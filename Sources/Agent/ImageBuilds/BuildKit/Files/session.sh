#!/bin/bash
# Builds, one after the other, as a conversation with the agent.
# Requests are lines on standard input. Each is answered on standard output by "ok BYTES" and that many bytes, or by
# "failed" or "out-of-memory". Standard error is the build's log.
#
#   begin NAME            starts a session, and answers when the builder is ready
#   has IMAGE             answers with the node's id of the image that `load` has given this name, if it is still there
#   load IMAGE ID BYTES   takes the archive of a base image
#   take FOLDER           moves a kept context into the session, and answers with nothing if it is gone
#   remove FOLDER BYTES   takes paths to delete, each with a zero byte at its end
#   unpack FOLDER BYTES   takes an archive of files
#   build FILE            bakes the service "result", and answers with the manifest of its image
#   blob DIGEST BYTES     answers with a layer, or with the image's settings
#   keep FOLDER           moves a context from the session to the kept ones
#   end                   deletes the session's files
#
# The end of the input ends the build, so nothing runs on for an agent that is gone.
set -u -o pipefail
export PATH=/usr/sbin:/usr/bin:/usr/libexec/docker/cli-plugins HOME=/run/builder BUILDX_NO_DEFAULT_ATTESTATIONS=1 BUILDX_GIT_INFO=0
cache=/var/lib/docker
blobs=$cache/containerd/daemon/io.containerd.content.v1.content/blobs
most_contexts=32
session='' held=''

answer() { printf 'ok %d\n%s' "${#1}" "$1"; }
fail() { cat log >&2; echo failed; }
# Each start of a client such as ctr or docker adds about a twentieth of a second to every release.
content() { cat "$held/$1" 2>/dev/null || cat "$blobs/${1/://}"; }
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

# daemon.sh deletes these notes before it deletes base images.
note_of() { echo "$cache/base-notes/$(sha256sum <<<"$1" | cut -c 1-64)"; }

has() { answer "$(cat "$(note_of "$1")" 2>/dev/null)"; }

load() {
    rm -f "$(note_of "$1")"
    if pass "$3" docker image load && docker image tag "$(sed -n '$s/.* //p' log)" "$1" >log 2>&1; then
        mkdir -p $cache/base-notes && echo "$2" >"$(note_of "$1")"
        answer ""
    else
        fail
    fi
}

take() { if mv "$cache/contexts/$1" "$cache/sessions/$session" 2>/dev/null; then answer taken; else answer ""; fi; }

remove() { if pass "$2" env --chdir="$1" xargs --null rm -rf --; then answer ""; else fail; fi; }

unpack() {
    mkdir -p "$1"
    if pass "$2" tar --extract --directory="$1" --numeric-owner --warning=no-timestamp; then answer ""; else fail; fi
}

# The oldest contexts go into the session, and are deleted with it. Another session could take one that is half deleted.
keep() {
    local own=$cache/sessions/$session
    touch "$own/$1" && mv "$own/$1" $cache/contexts
    # shellcheck disable=SC2012 # The agent names them in hexadecimal digits.
    ls -td $cache/contexts/* 2>/dev/null | tail -n +$((most_contexts + 1)) | xargs -r mv -t "$own" 2>/dev/null
    answer ""
}

# The file has an object for each service.
digest_of_result() { sed -n '/^  "result": {/,/^  }/s/^    "containerimage.digest": "\(sha256:[0-9a-f]*\)".*/\1/p' result.json; }

bake() {
    local ended status
    docker-buildx bake --progress=plain --metadata-file=result.json "$@" result </dev/null >&2 &
    local building=$!
    read -r <&0 &
    local listening=$!
    wait -n -p ended $building $listening
    status=$?
    [ "$ended" = $building ] || exit
    kill $listening
    wait $listening
    return $status
}

# Links the result's blobs into the session, where the trimming of the cache cannot reach them.
hold_result() {
    local manifest digest
    manifest=$(digest_of_result)
    for digest in "$manifest" $(content "$manifest" | grep -o 'sha256:[0-9a-f]\{64\}' | sort -u); do
        ln -f "$blobs/${digest/://}" "$held/$digest" 2>/dev/null || return
    done
}

# The daemon unpacks each image that it stores, which is a fifth of a small build's work. So the image is stored only if a blob
# is missing: the cache has just been trimmed, or BuildKit has not needed to pull a layer of a base image.
build() {
    local before manifest
    before=$(killed_for_memory)
    if bake --file="$1" --set=result.output=type=image,compression=uncompressed,store=false &&
        { hold_result || bake --file="$1"; } && manifest=$(content "$(digest_of_result)"); then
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

begin() {
    local deadline=$((SECONDS + 300))
    until [ -e /run/builder/ready ] || { [ -S /run/docker.sock ] && docker version >/dev/null 2>&1; }; do
        if [ -e /run/builder/failed ] || [ $SECONDS -gt $deadline ]; then
            tail -n 3 /run/builder/log >&2
            exit 1
        fi
        sleep 0.1
    done
    : >/run/builder/ready
    exec 9</run/builder/busy
    flock --shared 9
    session=$1 held=$cache/sessions/$1/blobs
    mkdir -p "$held" "/run/builder/sessions/$session" && cd "$_" || exit
    answer ""
}

# Without the lock, the builder may trim its cache or end while this script waits for the next build.
finish() {
    [ -n "$session" ] || return 0
    cd /
    rm -rf "$cache/sessions/$session" "/run/builder/sessions/$session"
    touch /run/builder/busy
    session=
    exec 9<&-
}

end() {
    finish
    answer ""
}

trap 'jobs -p | xargs -r kill 2>/dev/null; finish' EXIT
while read -r request first second third; do
    case $request in
        begin | has | load | take | remove | unpack | build | blob | keep | end) $request "$first" "$second" "$third" ;;
        *) exit 1 ;;
    esac
done
