# shellcheck shell=sh source-path=SCRIPTDIR
# Founds a secure cluster on one machine, or restores one. Founding.swift sets these variables, and BootScript.swift those of boot.sh:
: "${voters:?}"
# Lines for /etc/default/megam-gateway.
: "${gateway_settings?}"
# The input of `megam clusters inside advertise`; empty in a cloud.
: "${handover?}"
# The id of a backup; empty for a new store.
: "${snapshot?}"
: "${repository?}" "${recovery_key?}" "${access_key?}" "${secret_key?}" "${region?}"
# Whether to end when the backup is in place.
: "${only_fetches:?}"

. ./boot.sh

# A login that root has saved would lead megam to a gateway.
inside() { XDG_CONFIG_HOME=/nonexistent megam clusters inside "$@"; }

call_restic() (
    export RESTIC_REPOSITORY="$repository" RESTIC_PASSWORD="$recovery_key"
    export AWS_ACCESS_KEY_ID="$access_key" AWS_SECRET_ACCESS_KEY="$secret_key" AWS_DEFAULT_REGION="$region"
    # The packages may be those of 0.4, whose megam has no relay.
    if megam clusters restic -- version >/dev/null 2>&1; then megam clusters restic -- "$@"; else restic "$@"; fi
)

# Puts a backup's store and bundles in place. `ClusterBackup` has the names of its files.
restore() {
    data=/var/lib/gulpd fetched=/var/lib/gulpd-restore
    if [ ! -e $data/member ]; then
        step "fetching the backup"
        rm -rf $fetched $data/unfinished-restore
        mkdir -m 700 $fetched
        said=$(call_restic --cache-dir $fetched/cache --no-lock --quiet restore "$snapshot" --verify --target $fetched 2>&1) ||
            fail "cannot fetch the backup: $said"
        step "restoring the store"
        peer=$(gulp-join --found --name "$name" ${address:+--address "$address"} --print | sed -n 's/^GULPD_INITIAL_ADVERTISE_PEER_URLS=//p')
        said=$(gulpctl snapshot restore $fetched/data/store.db --sealing-key $fetched/data/sealing-key.json --data-dir $data \
            --name "$name" --initial-advertise-peer-urls "$peer" --initial-cluster "$name=$peer" --initial-cluster-token "$name" \
            --bump-revision 1000000000 --mark-compacted 2>&1) || fail "cannot restore the store: $said"
    fi
    if [ -e $fetched/data/files ]; then
        [ -d $data/agent ] || mkdir -m 711 $data/agent
        mv -T $fetched/data/files $data/agent/files
        sync -f $data
    fi
    rm -rf $fetched
}

main() {
    set_up
    if [ -n "$snapshot" ]; then
        restore
        ! $only_fetches || return 0
    else
        set -- --found --size "$voters"
    fi
    step "starting the store"
    said=$(gulp_join "$@") || fail "$said"
    await "the store does not start" "read journalctl -u gulpd on this machine" gulpctl join-url
    say "founded the cluster"
    [ -z "$gateway_settings" ] || add_settings megam-gateway MEGAM_GATEWAY_PUBLIC_URL "$gateway_settings"
    # No engine may see the lost cluster's machines, and they must not get in again.
    [ -z "$snapshot" ] || said=$(inside revive --machine "$name" 2>&1 && gulpctl member voters "$voters" 2>&1) ||
        fail "cannot remove the lost machines from the store: $said"
    [ -z "$handover" ] || said=$(printf %s "$handover" | inside advertise 2>&1) || fail "cannot store the settings: $said"
    start_services
}

# The script itself may be on standard input.
main </dev/null
