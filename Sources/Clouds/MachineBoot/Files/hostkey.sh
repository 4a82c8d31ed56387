# shellcheck shell=sh
# Replaces the host key that a cloud's machine got in its user data. The exit status 255 makes the creator try again.
# `make` prints the public half of a new key, and `switch` lets sshd use it.
: "${task:?}"

set -eu
own=/etc/ssh/megam_host_key
case $task in
make)
    booted=/var/lib/cloud/instance/boot-finished
    for _ in $(seq 100); do [ -e $booted ] || sleep 0.5; done
    if [ ! -e $booted ]; then
        echo cloud-init has not finished >&2
        exit 255
    fi
    if [ ! -s $own.pub ]; then
        rm -f $own
        ssh-keygen -q -t ed25519 -N '' -f $own
    fi
    cat $own.pub
    ;;
switch)
    cd /etc/ssh
    for ending in .pub ''; do
        cp -p "$own$ending" megam_draft
        mv megam_draft "ssh_host_ed25519_key$ending"
    done
    sync ssh_host_ed25519_key .
    systemctl try-reload-or-restart ssh.service
    ;;
esac
