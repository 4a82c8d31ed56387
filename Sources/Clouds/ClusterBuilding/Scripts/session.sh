#!/bin/sh
# Runs one script as root on a server, and frames its output. ShellTranscript reads the frame.
#   script   gets the rest of standard input
#   mark     the script runs only if mark_file has this text; empty for any server
: "${script:?}" "${mark?}" "${mark_file:?}"

HOME=~root
export HOME LC_ALL=C.UTF-8
umask 022
cd / || exit
printf '\nmegam-begin\n' >&2

step() { echo "megam-step: $*" >&2; }

# A megam that was killed may have left its command running.
exec 9>/run/megam-clusters.lock
flock --wait 10 9 || { step "waiting for an earlier command of megam to end" && flock 9; } || exit

if [ -n "$mark" ] && [ "$(cat "$mark_file" 2>/dev/null)" != "$mark" ]; then
    script='exit 78'
fi

# One write at the end keeps the words of the login's background jobs out of the answer.
# The second cat reads on when the connection is lost, so that no broken pipe ends dpkg halfway.
answer=$(
    exec 3>&1 9>&-
    {
        /bin/sh -ec "$script" 2>&1 >&3 3>&-
        printf '\nmegam-end %s' $? >&3
    } | { cat >&2 || cat >/dev/null; } 3>&-
)
printf '\nmegam-answer\n%s\n' "$answer"
