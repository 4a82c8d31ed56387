#!/usr/bin/env bash
# The step of `make run` after the build: cluster/run/launcher.sh ROOT. It starts run.sh, through sudo only if ROOT is 1.
# `sudo make run` would lose Swift from the PATH, and leave root's files in .build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# shellcheck source=/dev/null
. cluster/run/die.sh

asks_for_root=${1:-0}
[[ $asks_for_root = [01] ]] || die "ROOT takes 1 or 0, not '$asks_for_root'"
[[ $EUID = 0 || $asks_for_root = 1 ]] || exec bash cluster/run.sh
[ $EUID = 0 ] || command -v sudo >/dev/null || die "ROOT=1 needs sudo; install it, or leave ROOT=1 out to run only processes"

# If a package cannot be installed, run.sh names it and goes on with processes.
[ "${GULP_CONTAINERS:-1}" = 0 ] || bash cluster/install-deps.sh containers || true
[ $EUID != 0 ] || exec bash cluster/run.sh

# Only the names go into the command line, which every user can read. A proxy's URL may hold a password.
kept=$(compgen -e | grep -E '^(GULP|MEGAM)|^(https?|no)_proxy$|^(HTTPS?|NO)_PROXY$' | paste -sd,) || true
exec sudo ${kept:+"--preserve-env=$kept"} bash cluster/run.sh
