# Keeps root's data apart from a user's, and gives the user behind sudo the credentials.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

invoking_user=""
if [ $EUID = 0 ]; then
    PATH=$PATH:/usr/sbin:/sbin
    # In a secure cluster components have users of their own, who cannot run a python3 in root's home. This is sudo's order.
    [ -z "$secure" ] || PATH=/usr/local/bin:/usr/bin:$PATH
    [ "${SUDO_UID:-0}" = 0 ] || invoking_user=$SUDO_UID
    # sudo passes the user's umask on, which could close root's logs and the credentials to that same user.
    [ -z "$invoking_user" ] || umask 022
fi

# find_unsafe_folder FOLDER: prints the first folder from this one upwards that a stranger can change. Root runs the checkout's
# scripts, so their owner is no stranger.
find_unsafe_folder() {
    local folder owner user group mode trusted
    trusted=" 0 $invoking_user $(stat -c %u cluster/run.sh) "
    folder=$(realpath "$1")
    while [ -n "$folder" ]; do
        IFS=: read -r owner user group mode < <(stat -c %u:%U:%G:%#a "$folder")
        # Debian gives each user a group of their own. In a sticky folder such as /tmp, nobody can replace another's entry.
        [[ $group != "$user" && $group != root ]] || mode=$((mode & ~020))
        if ((mode & 01000)) && [ ! "$folder" -ef "$1" ]; then mode=0; fi
        if [[ $trusted != *" $owner "* ]] || ((mode & 022)); then
            echo "$folder"
            return
        fi
        folder=${folder%/*}
    done
}

check_safe_for_root() {
    local place folder text
    for place in cluster/run "$(dirname "$gulpd")" "$run_dir"; do
        folder=$(find_unsafe_folder "$place")
        [ -z "$folder" ] || break
    done
    [ -n "$folder" ] || return 0
    text="other users can change $folder, and so what runs as root; close it to them"
    [ "$place" != "$run_dir" ] || text+=", or choose a GULP_RUN_DIR such as /var/lib/gulp-run"
    # Root's own shell is often in a container that has no other users, with a checkout that is mounted writable for all.
    [ -z "$invoking_user" ] || die "$text"
    echo "run: warning: $text" >&2
}

# Root must not start what a user's cluster has stored, and a user cannot read root's.
check_data_owner() {
    local mark=$run_dir/peer-ports owner
    [[ -e $mark && ! -O $mark ]] || return 0
    owner=$(stat -c %U "$mark")
    [ "$owner" != root ] ||
        die "the cluster in $run_dir is root's; add ROOT=1, choose another GULP_RUN_DIR, or delete its data by: sudo rm -r $run_dir"
    die "the cluster in $run_dir is $owner's; start it as $owner without ROOT=1, choose another GULP_RUN_DIR, or delete its data by: rm -r $run_dir"
}

claim_run_dir() {
    check_data_owner
    mkdir -p "$run_dir" 2>/dev/null || true
    [[ -d $run_dir && -w $run_dir ]] || die "cannot write to $run_dir; add ROOT=1 if it is root's, or choose another GULP_RUN_DIR"
    [ $EUID != 0 ] || check_safe_for_root
}

# gulpd replaces the file when it renews the certificate, so this is repeated. Only root can change the folder.
share_credentials() {
    local key=$run_dir/m1/credentials/admin.pem
    [[ -z $invoking_user || ! -O $key ]] || chown --no-dereference "$invoking_user" "$key"
}
