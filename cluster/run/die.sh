# Ends launcher.sh or run.sh with a message.
# shellcheck shell=bash

die() {
    echo "run: $*" >&2
    exit 1
}
