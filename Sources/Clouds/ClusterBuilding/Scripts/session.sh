#!/bin/sh
# Runs one script as root on a server, and frames its output. ShellTranscript reads the frame.
#   script         gets the rest of standard input
#   mark           the script runs only if mark_file has this text; empty for any server
#   watches_dpkg   true to report a wait for dpkg's lock
: "${script:?}" "${mark?}" "${mark_file:?}" "${watches_dpkg:?}"

HOME=~root
export HOME LC_ALL=C.UTF-8
umask 022
cd / || exit
printf '\nmegam-begin\n' >&2

step() { echo "megam-step: $*" >&2; }

session_of() { sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d ' ' -f 4; }

# apt waits for the lock for minutes, as while a new server runs its first unattended upgrade.
watch_dpkg() {
    own=$(session_of $$)
    while kill -0 $$ 2>/dev/null; do
        for pid in $(find /proc/[0-9]*/fd -lname /var/lib/dpkg/lock-frontend 2>/dev/null | cut -d / -f 3); do
            other=$(session_of "$pid")
            if [ -n "$other" ] && [ "$other" != "$own" ] && [ "$pid" != "${told:-}" ]; then
                step "waiting for dpkg's lock, which $(cat "/proc/$pid/comm" 2>/dev/null) (process $pid) holds"
                told=$pid
            fi
        done
        sleep 3 2>/dev/null
    done
}

# A megam that was killed may have left its command running.
exec 9>/run/megam-clusters.lock
flock --wait 10 9 || { step "waiting for an earlier command of megam to end" && flock 9; } || exit

if [ -n "$mark" ] && [ "$(cat "$mark_file" 2>/dev/null)" != "$mark" ]; then
    script='exit 78'
fi

watcher=
if "$watches_dpkg"; then
    watch_dpkg >/dev/null 9>&- &
    watcher=$!
fi
# One write at the end keeps the words of the login's background jobs out of the answer.
answer=$(
    /bin/sh -ec "$script" 9>&-
    printf '\nmegam-end %s' $?
)
[ -z "$watcher" ] || kill "$watcher"
printf '\nmegam-answer\n%s\n' "$answer"
