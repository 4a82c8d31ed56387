#!/bin/bash
# The first process of a builder: daemon.sh CACHE_BYTES IDLE_SECONDS RUNTIME_SCRIPT
# It runs Docker's daemon, whose BuildKit builds, keeps the cache within its limit, and ends when it has been idle.
set -eu
cache_bytes=$1 idle_seconds=$2
cache=/var/lib/docker
export PATH=/run/builder/bin:/usr/sbin:/usr/bin HOME=/run/builder

mkdir -p /run/builder/bin
printf %s "$3" >/run/builder/bin/runc
chmod +x /run/builder/bin/runc
# Each session holds this file's lock as a reader, and sets its time when it ends.
exec 9>/run/builder/busy
rm -rf $cache/sessions
mkdir -p $cache/contexts
mkdir $cache/sessions $cache/sessions/{lower,upper,work,both}

# BuildKit knows a kept context by its folder's name and this id, which would be random after each start.
mkdir -p $HOME/.docker/buildx
printf builder >$HOME/.docker/buildx/.buildNodeID

# An overlay cannot lie on every file system. Without one, each step copies its files.
driver=native options=lowerdir=lower,upperdir=upper,workdir=work
grep -q ' 4294967295$' /proc/self/uid_map || options+=,userxattr
if (cd $cache/sessions && mount -t overlay -o $options none both && umount both) 2>/dev/null; then driver=overlayfs; fi

# With containerd's store each layer is a file, so a session can hand out only those that have changed.
cat >/run/builder/daemon.json <<END
{"features": {"containerd-snapshotter": true}, "storage-driver": "$driver", "log-level": "error",
 "bridge": "none", "iptables": false, "ip-forward": false, "ip-masq": false, "userland-proxy": false,
 "builder": {"gc": {"enabled": true, "defaultKeepStorage": "$cache_bytes"}}}
END
dockerd --config-file /run/builder/daemon.json >/run/builder/log 2>&1 9>&- &
daemon=$!
trap 'kill $daemon 2>/dev/null; wait' EXIT
trap exit TERM

is_too_large() { [ "$(du -sxB1 $cache 2>/dev/null | cut -f 1)" -gt "$cache_bytes" ]; }

# They are moved first, so that none is left half deleted if the builder is killed.
drop_contexts() {
    mv $cache/contexts $cache/sessions/dropped
    mkdir $cache/contexts
    rm -rf $cache/sessions/dropped
}

# BuildKit bounds its steps by itself, but not the images. The newest stored results stay, because the daemon unpacks each,
# and would otherwise unpack all its layers again for the next release.
trim() {
    docker image ls --format '{{.Repository}}' 'result.invalid/*' | tail -n +33 | xargs -r docker image rm
    docker image prune --force
    is_too_large || return 0
    drop_contexts
    is_too_large || return 0
    docker image ls --format '{{.Repository}}' 'result.invalid/*' | xargs -r docker image rm
    is_too_large || return 0
    docker builder prune --all --force --keep-storage $((cache_bytes / 4))
    is_too_large || return 0
    rm -rf $cache/base-notes
    docker image prune --all --force
    docker builder prune --all --force
}

trimmed_after=
while kill -0 $daemon 2>/dev/null; do
    sleep 2 9>&- &
    wait $!
    flock --exclusive --nonblock 9 || continue
    used=$(stat -c %Y /run/builder/busy)
    if [ "$used" != "$trimmed_after" ] && [ $((EPOCHSECONDS - used)) -ge $((idle_seconds / 20)) ]; then
        trim >/dev/null 2>&1 || true
        trimmed_after=$used
    fi
    # The lock stays taken, so no session begins in a builder that is ending.
    [ $((EPOCHSECONDS - used)) -lt "$idle_seconds" ] || exit 0
    flock --unlock 9
done
# A session that waits for the daemon gets a moment to tell why it has ended.
touch /run/builder/failed
sleep 5
