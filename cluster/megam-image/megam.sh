#!/bin/sh
# Runs megam in its container image, by podman or docker. install.sh installs this as `megam` on macOS: see docs/start/install.md.
# The container sees your home, the present folder and the folders of the arguments, at their own paths.
set -eu

die() {
    echo "megam: $1" >&2
    exit 1
}

# Prints its arguments as quoted words.
words() { for word; do printf "'%s' " "$(printf '%s\n' "$word" | sed "s/'/'\\\\''/g")"; done; }

# Succeeds for a folder that would hide the image's own files.
is_system() {
    case $1/ in
    // | /bin/* | /dev/* | /etc/ | /etc/ssl/* | /lib/* | /lib64/* | /proc/* | /run/ | /sys/* | /usr/ | /usr/bin/* | /usr/lib/* | /usr/local/ | /usr/local/bin/* | /usr/share/*) ;;
    *) return 1 ;;
    esac
}

# bind FOLDER TARGET, unless an earlier mount covers the target.
bind() {
    if is_system "$2"; then return; fi
    case $1$2 in *:*) die "a container cannot mount $1, because its path has a colon; rename the folder" ;; esac
    parent=$2
    while [ -n "$parent" ]; do
        case $bound in *":$parent:"*) return ;; esac
        parent=${parent%/*}
    done
    bound=$bound$2:
    words --volume "$1:$2"
}

# Mounts a folder, or the folder of a file that may not exist yet. A path through a link, such as /tmp on macOS, works too.
share() {
    folder=$1
    [ -d "$folder" ] || folder=$(dirname -- "$1")
    real=$(cd -P -- "$folder" 2>/dev/null && pwd) || return 0
    bind "$real" "$real"
    case $folder in /*) bind "$real" "$(cd -- "$folder" && pwd)" ;; esac
}

# Prints the command. It runs in a subshell, so that its variables do not replace those that a compose file reads.
command_line() {
    image='@IMAGE@' engine='' bound=: CDPATH=''
    for each in podman docker; do
        if [ -z "$engine" ] && "$each" image inspect "$image" >/dev/null 2>&1; then engine=$each; fi
    done
    [ -n "$engine" ] || die "neither docker nor podman has the image $image; start the one that you use, or else run install.sh again"
    here=$(pwd -P)
    ! is_system "$here" || die "the container cannot work in $here; change to your project's folder"
    [ -d "${HOME:-}" ] || die "HOME names no folder; set it"

    notes=$(dirname "$(readlink -f "$0")")/../share/megam
    place=$(cat "$notes/packages-place" 2>/dev/null) || place=''
    words export "GULP_IMAGE_USER=$(id -un)" "GULP_IMAGE_PLACE=$place" "GULP_IMAGE_KEY=$(cat "$notes/release-key" 2>/dev/null)"
    # The engine keeps no log, because megam prints keys.
    printf '; ' && words exec "$engine" run --rm --interactive --pull never --log-driver none --network host --hostname "$(uname -n)" \
        --security-opt label=disable --security-opt no-new-privileges --workdir "$here"
    [ "$1" = pipe ] || words --tty
    shift

    # The container's root is the user, except under a docker that runs as root on Linux.
    case $(uname -s)-$engine in
    Darwin-docker) agent=/run/host-services/ssh-auth.sock ;;
    Darwin-podman) agent='' ;;
    *)
        agent=${SSH_AUTH_SOCK:-}
        [ -S "$agent" ] || agent=''
        if [ "$engine" = docker ] && ! docker info --format '{{.SecurityOptions}}' | grep -q rootless; then words --user "$(id -u):$(id -g)"; fi
        ;;
    esac
    [ -z "$agent" ] || words --volume "$agent:/run/ssh-agent" --env SSH_AUTH_SOCK=/run/ssh-agent

    # Only names are given, so that no secret is in the list of processes. The variables left out describe this computer.
    for name in GULP_IMAGE_USER GULP_IMAGE_PLACE GULP_IMAGE_KEY $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^[A-Za-z_][A-Za-z0-9_]*$/) print name }'); do
        case $name in
        PATH | SHELL | TMPDIR | XDG_RUNTIME_DIR | SSH_AUTH_SOCK | SSH_ASKPASS | DISPLAY | WAYLAND_DISPLAY | LD_* | DYLD_* | _) ;;
        *) printf -- '--env %s ' "$name" ;;
        esac
    done

    share "$HOME"
    share "$here"
    case ${XDG_CONFIG_HOME:-} in /*) mkdir -p "$XDG_CONFIG_HOME" && share "$XDG_CONFIG_HOME" ;; esac
    [ ! -d "$place" ] || share "$place"
    for argument in "${MEGAM_CACERT:-}" "${SSL_CERT_FILE:-}" "$@"; do
        # The words after -- are a command for an instance.
        case $argument in --) break ;; -*=*) argument=${argument#*=} ;; esac
        # A path that does not exist may be one in an instance, and an engine on macOS refuses to mount a folder such as /opt.
        case $(uname -s)$argument in
        Darwin/Users/* | Darwin/Volumes/* | Darwin/private/* | Darwin/tmp/*) ;;
        Darwin/*) [ -e "$argument" ] || continue ;;
        esac
        case $argument in */* | ..) share "$argument" ;; esac
        case $argument in /dev/*) ;; *) [ ! -L "$argument" ] || share "$(readlink -f -- "$argument")" ;; esac
    done
    for argument; do
        [ "$argument" != -- ] || break
        file=${argument#-*=}
        case $file in /etc/* | /dev/fd/*) ;; *) continue ;; esac
        if [ -e "$file" ] && is_system "${file%/*}"; then echo "megam: warning: the container cannot see your $file; copy it to your home" >&2; fi
    done
    words "$image"
}

# A terminal would mix the errors into the output, so the container gets one only if nothing is redirected.
if [ -t 0 ] && [ -t 1 ] && [ -t 2 ]; then megam_command=$(command_line terminal "$@"); else megam_command=$(command_line pipe "$@"); fi
eval "$megam_command"' "$@"'
