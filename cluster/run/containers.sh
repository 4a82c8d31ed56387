# Runs a podman service for the agents. It has its own images, containers and network, and sees none of the computer's.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

engine_data=$real_run_dir/containers
# podman needs short paths for its sockets, and notices a reboot by the loss of this folder.
engine_state=/run/gulp-run-$(sha256sum <<<"$real_run_dir" | cut -c1-12)
engine_log=$engine_data/podman.log
podman=$engine_data/podman
engine_pid=""
container_flags=()
# Says why containers cannot run; empty if they can.
container_obstacle=""

find_container_obstacle() {
    local program missing=()
    for program in podman runc catatonit ip nft iptables /usr/lib/cni/bridge; do
        command -v "$program" >/dev/null || missing+=("$program")
    done
    if [ "${GULP_CONTAINERS:-1}" = 0 ]; then
        echo "GULP_CONTAINERS is 0"
    elif [ $EUID != 0 ]; then
        echo "containers need root; for compose files, use: make run SECURE=1 ROOT=1"
    elif [ ${#missing[@]} -gt 0 ]; then
        echo "${missing[*]} not found; install what is missing by: make deps-containers"
    elif ! unshare --mount --net --pid --fork true 2>/dev/null; then
        echo "root may not create namespaces here, as in an unprivileged container"
    elif [ -n "$(bridge_owner)" ]; then
        echo "the cluster in $(bridge_owner) has the bridge $bridge; stop that one first"
    fi
}

# An overlay does not work on every file system. vfs does, by copying each layer.
choose_storage_driver() (
    local trial=$engine_data/tmp/overlay
    mkdir -p "$trial"/{lower,upper,work}
    if [ ! -d "$engine_data/storage/vfs" ] &&
        unshare --mount mount -t overlay -o "lowerdir=$trial/lower,upperdir=$trial/upper,workdir=$trial/work" none "$trial" 2>/dev/null; then
        echo overlay
    else
        echo vfs
    fi
)

# Writes the settings, and a script that calls podman with them.
configure_podman() {
    local files processes most command
    # podman's own limits are higher than root may set on some machines.
    files=$(ulimit -Hn) processes=$(ulimit -Hu)
    # Where it may not raise its limit of processes, podman lowers it to the number of pids.
    most=$(</proc/sys/kernel/pid_max)
    [[ $processes != unlimited && $processes -le $most ]] || processes=$most
    cat >"$engine_state/containers.conf" <<END
[containers]
default_ulimits = ["nofile=$files:$files", "nproc=$processes:$processes"]
default_capabilities = ["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"]
init_path = "$(command -v catatonit)"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
exit_command_delay = 30
tmp_dir = "$engine_state/libpod"
[network]
network_backend = "cni"
network_config_dir = "$engine_state/networks"
default_network = "$network"
END
    cat >"$engine_state/storage.conf" <<END
[storage]
driver = "$(choose_storage_driver)"
graphroot = '''$engine_data/storage'''
runroot = "$engine_state/storage"
END
    command=(env -u CONTAINER_HOST -u CONTAINER_CONNECTION "CONTAINERS_CONF=$engine_state/containers.conf" "TMPDIR=$engine_data/tmp"
        "CONTAINERS_STORAGE_CONF=$engine_state/storage.conf" podman)
    printf '#!/bin/bash\nexec %s "$@"\n' "${command[*]@Q}" >"$podman"
    chmod 700 "$podman"
    # podman's database holds only containers, which last for one run, and paths, which change when the folder is moved.
    rm -rf "$engine_data/storage/libpod"
}

# Runs one container with a published port. catatonit is a static program, so this needs no image.
try_container() {
    install -D "$(command -v catatonit)" "$engine_data/tmp/trial/catatonit" &&
        timeout -s KILL "$ready_seconds" "$podman" run --rm --publish 127.0.0.1::80 --rootfs "$engine_data/tmp/trial" /catatonit --version
}

start_podman_service() {
    local deadline=$((SECONDS + ready_seconds))
    setsid env --default-signal "$podman" system service --time=0 "unix://$engine_state/podman.sock" &
    echo $! >"$engine_state/pid"
    until [ -S "$engine_state/podman.sock" ]; do
        kill -0 $! 2>/dev/null && [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
}

# A signal waits for the end of this, so that the stop finds nothing half made.
set_up_engine() (
    trap '' INT TERM HUP QUIT
    mkdir -m 700 "$engine_state" && configure_podman && create_network && try_container && start_podman_service
) </dev/null >"$engine_log" 2>&1

# Sets container_flags, or else container_obstacle.
start_container_engine() {
    # A run that was killed has left its engine behind.
    [ $EUID != 0 ] || stop_container_engine
    container_obstacle=$(find_container_obstacle)
    [ -z "$container_obstacle" ] || return 0
    install -d -m 700 "$engine_data"
    if set_up_engine; then
        engine_pid=$(<"$engine_state/pid")
        container_flags=(--agent-container-engine "unix://$engine_state/podman.sock")
    else
        container_obstacle="a trial container did not start: $(grep -im1 '^error' "$engine_log" || tail -n 1 "$engine_log") (see $engine_log)"
        stop_container_engine
    fi
}

watch_container_engine() {
    [ ${#container_flags[@]} = 0 ] || keep_network_closed
    if [ -n "$engine_pid" ] && ! kill -0 "$engine_pid" 2>/dev/null; then
        echo "run: podman has ended, so no container starts until the next run; see $engine_log" >&2
        engine_pid=""
    fi
}

# Builds, and images with a user of their own, need this permission. It is granted once, so that a revocation lasts.
permit_containers() {
    [[ -n $secure && -z $container_obstacle && ! -e $run_dir/containers-permitted ]] || return 0
    # megam warns of what the permission allows, and show_limits says that in every run.
    if "$megam" --endpoints "$endpoints" --timeout "${ready_seconds}s" organisations grant default container-engine >/dev/null 2>&1; then
        touch "$run_dir/containers-permitted"
    else
        container_obstacle="the permission is missing; try: $megam organisations grant default container-engine"
    fi
}

# podman, conmon and their tools inherit our settings' path. A container or a build's step has one of our layers as its root.
engine_pids() {
    local roots
    grep -lszxF "CONTAINERS_CONF=$engine_state/containers.conf" /proc/[0-9]*/environ | cut -d/ -f3 || true
    roots=$(stat -c ' %d:%i ' "$engine_data"/storage/{overlay/*/merged,vfs/dir/*} 2>/dev/null) || true
    [ -z "$roots" ] || stat -L -c ' %d:%i %n' /proc/[0-9]*/root 2>/dev/null | grep -F "$roots" | cut -d/ -f3 || true
}

# remove_mounts FOLDER…: unmounts everything below these folders, the deepest first.
remove_mounts() {
    local target folder
    while read -r target; do
        printf -v target %b "$target"
        for folder; do
            [[ $target != "$folder"/* ]] || umount --lazy "$target" || report_leftover "the mount $target"
        done
    done < <(findmnt --raw --noheadings --output TARGET | LC_ALL=C sort -r)
}

# The images stay for the next run. Volumes are in the agents' folders.
stop_container_engine() {
    [ -d "$engine_state" ] || return 0
    if ! timeout -s KILL "$ready_seconds" "$podman" rm --all --force --volumes --time 0 </dev/null >>"$engine_log" 2>&1; then
        [ -z "$engine_pid" ] || report_leftover "all containers; see $engine_log"
    fi
    end_listed KILL engine_pids || report_leftover "podman's processes $(engine_pids | xargs)"
    remove_mounts "$engine_data" "$engine_state"
    remove_network
    rm -rf --one-file-system "$engine_state" "$engine_data/tmp" "$podman"
}
