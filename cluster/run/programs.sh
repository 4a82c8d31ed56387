# Starts the cluster's programs, watches them, and shows their logs.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

# gulpd's defaults are etcd's, which let any web page call. The list of hosts stops a page that points its own name at loopback.
own_hosts=127.0.0.1,localhost
browser_flags=()
[ -n "${GULPD_CORS:-}${ETCD_CORS:-}" ] || browser_flags+=(--cors none)
[ -n "${GULPD_HOST_WHITELIST:-}${ETCD_HOST_WHITELIST:-}" ] || browser_flags+=(--host-whitelist "$own_hosts")

log_of() { echo "$run_dir/${names[$1]}.log"; }

pids=()
started=()
# start NUMBER PROGRAM [FLAG…]. Standard output is dropped, so that the logs stay JSON: the gateway prints a first link there.
start() {
    local log
    log=$(log_of "$1")
    [ ! -e "$log" ] || mv "$log" "$log.before"
    : >"$log"
    # setsid keeps the terminal's Ctrl-C from the programs: this script stops them, each once.
    setsid "${@:2}" </dev/null >/dev/null 2>"$log" &
    pids[$1]=$!
    # The shell would report a killed job with this script's source.
    disown
    started+=("${names[$1]}")
}

# The programs find the credentials of m1 as they would on its machine. The URL admits voters, so only its owner may read it.
prepare_secure_founding() {
    local client=http://127.0.0.1:${discovery_ports[0]} peer=http://127.0.0.1:${discovery_ports[1]} file=$run_dir/join-url url
    start 7 "$gulpd" --name discovery --data-dir "$run_dir/discovery" --discovery-serve --log-level warn "${browser_flags[@]}" \
        --listen-client-urls "$client" --advertise-client-urls "$client" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer"
    if [ ! -s "$file" ]; then
        url=$("$gulpctl" --endpoints "$client" --command-timeout "${ready_seconds}s" discovery new --secure --size 3) ||
            die "the discovery service has made no URL; see $(log_of 7)"
        (umask 077 && echo "$url" >"$file")
    fi
    GULP_CREDENTIALS=$real_run_dir/m1/credentials
    export GULP_CREDENTIALS
}

start_member() {
    local i=$1 cluster="" j founding=() door=()
    [[ $i != 0 || -z ${door_port:-} ]] ||
        door=(--agent-labels door=true --agent-door-http "127.0.0.1:$door_port" --agent-door-https "127.0.0.1:$door_tls_port")
    for j in 0 1 2; do cluster+="${cluster:+,}${names[$j]}=http://127.0.0.1:${peer_ports[$j]}"; done
    [ -n "$secure" ] || founding=(--initial-cluster "$cluster" --initial-cluster-token gulp-run)
    # Every user can read a command line, so the URL goes into the environment.
    if [ -n "$secure" ]; then
        local -x GULPD_DISCOVERY
        GULPD_DISCOVERY=$(<"$run_dir/join-url")
    fi
    start "$i" "$gulpd" --name "${names[$i]}" --data-dir "$run_dir/${names[$i]}" \
        --listen-client-urls "http://127.0.0.1:${client_ports[$i]}" \
        --advertise-client-urls "http://127.0.0.1:${client_ports[$i]}" \
        --listen-peer-urls "http://127.0.0.1:${peer_ports[$i]}" \
        --initial-advertise-peer-urls "http://127.0.0.1:${peer_ports[$i]}" \
        "${founding[@]}" "${browser_flags[@]}" --agent "${door[@]}" "${container_flags[@]}"
}

start_platform() {
    local i
    # All containers stay on the bridge that the run has made and guards.
    for i in 3 4; do start $i "$megamd" --name "${names[$i]}" --endpoints "$endpoints" --container-ranges none; done
    [ "$analytics" = - ] ||
        start 5 "$analytics" --listen "127.0.0.1:$analytics_port" --endpoints "$endpoints" --data-dir "$run_dir/analytics" --host-whitelist "$own_hosts"
    [ "$gateway" = - ] || start 6 "$gateway" --listen "127.0.0.1:$gateway_port" --endpoints "$endpoints" --database "$database" \
        --host-whitelist "$own_hosts${MEGAM_GATEWAY_HOST_WHITELIST:+,$MEGAM_GATEWAY_HOST_WHITELIST}"
}

# Prints the logs' new lines. No process does so in the background, so none can print behind the login link by being late.
show_logs() {
    local sizes
    sizes=$(stat -c %s "$run_dir"/*.log 2>/dev/null) || return 0
    [ "$sizes" != "${shown_sizes:-}" ] || return 0
    shown_sizes=$sizes
    env --ignore-signal=INT /usr/bin/python3 -IS cluster/show_logs.py "$phase" "$run_dir" "${started[@]}" || true
}

# show_logs.py describes the phases.
enter_phase() {
    show_logs
    phase=$1
}

pause() {
    sleep "$1"
    show_logs
}

is_running() { [ -n "${pids[$1]:-}" ] && kill -0 "${pids[$1]}" 2>/dev/null; }

wait_until_ready() {
    local i=$1 log deadline=$((SECONDS + ready_seconds))
    log=$(log_of "$i")
    # The node must be registered too, or the whole sample is placed on the quickest one.
    until grep -q "ready to serve client requests" "$log" 2>/dev/null && grep -q '"msg":"registered"' "$log"; do
        is_running "$i" || die "${names[$i]} ended before it was ready: $(tail -n 1 "$log") (all of it: $log)"
        [ $SECONDS -lt $deadline ] || die "${names[$i]} was not ready within $ready_seconds s; see $log"
        pause 0.1
    done
}

watch_members() {
    local i alive reported=()
    while :; do
        alive=0
        for i in "${!pids[@]}"; do
            if is_running "$i"; then
                [ "$i" -gt 2 ] || alive=$((alive + 1))
            elif [ -z "${reported[$i]:-}" ]; then
                reported[i]=yes
                show_logs
                echo "run: ${names[$i]} has ended; see $(log_of "$i")" >&2
            fi
        done
        [ $alive -gt 0 ] || die "no member is left; their logs are in $run_dir"
        watch_container_engine
        share_credentials
        pause 0.5
    done
}
