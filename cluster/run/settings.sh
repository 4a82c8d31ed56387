# Checks the settings, and chooses the ports.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

is_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# explain_port PORT VARIABLE
explain_port() {
    local holder
    holder=$(ss -Hltnp "sport = :$1" 2>/dev/null | sed -n '1s/.*users:(("\([^"]*\)",pid=\([0-9]*\).*/ by \1 (pid \2)/p') || true
    echo "port $1 is taken$holder; stop what listens there (ss -ltnp 'sport = :$1') or choose another by $2"
}

# choose_port VARIABLE DEFAULT: a default gives way, so that a second cluster starts beside the first.
choose_port() {
    local port=${!1:-$2}
    [[ $port =~ ^[1-9][0-9]{0,4}$ && $port -le 65535 ]] || die "$1 takes a port from 1 to 65535, not '$port'"
    local planned=" ${client_ports[*]} ${peer_ports[*]} ${discovery_ports[*]} $sample_port $((sample_port + 1)) $site_port ${gateway_port:-} ${door_port:-} "
    while is_taken "$port" || [[ $planned == *" $port "* ]]; do
        [ -z "${!1:-}" ] || die "$(explain_port "$port" "$1")"
        port=$((port + 1))
    done
    [ "$port" = "${!1:-$2}" ] || echo "run: port $2 is in use, so $1 is $port this time" >&2
    echo "$port"
}

# find_optional VARIABLE NAME: prints a program's path, or - to go on without it.
find_optional() {
    local program=${!1:-$(dirname "$megam")/$2}
    if [ "$program" != - ] && [ ! -x "$program" ]; then
        [ -z "${!1:-}" ] || die "no program at $program; fix $1, or set it to - for none"
        echo "run: going on without $program; build it with: make release" >&2
        program=-
    fi
    echo "$program"
}

check() {
    local program
    for program in "$gulpd" "$megamd" "$megam"; do
        [ -x "$program" ] || die "no program at $program; build it with: make release"
    done
    [ "$sample" = - ] || [ -r "$sample" ] || die "no file to launch at $sample; name one by GULP_SAMPLE, or - for none"
    [[ ${#client_ports[@]} = 3 && ${#peer_ports[@]} = 3 ]] ||
        die "GULP_CLIENT_PORTS and GULP_PEER_PORTS each take three ports"
    local port
    for port in "${client_ports[@]}" "${peer_ports[@]}"; do
        ! is_taken "$port" || die "$(explain_port "$port" "GULP_CLIENT_PORTS and GULP_PEER_PORTS")"
    done
    [[ -z $secure || $secure = 1 ]] || die "SECURE takes 1 or 0, not '$secure'"
    [[ -z $secure || ${#discovery_ports[@]} = 2 ]] || die "GULP_DISCOVERY_PORTS takes two ports"
    for port in "${discovery_ports[@]}"; do
        ! is_taken "$port" || die "$(explain_port "$port" GULP_DISCOVERY_PORTS)"
    done
    [[ ${GULP_CONTAINERS:-1} = [01] ]] || die "GULP_CONTAINERS takes 1 or 0, not '$GULP_CONTAINERS'"
    claim_run_dir
    [[ -n $secure || ! -e $run_dir/m1/trust ]] || die "the cluster in $run_dir is secure; add SECURE=1, or choose another GULP_RUN_DIR"
    [[ -z $secure || ! -e $run_dir/m1/member || -e $run_dir/m1/trust ]] ||
        die "the cluster in $run_dir is open; leave SECURE=1 out, or choose another GULP_RUN_DIR"
    gateway=$(find_optional GULP_GATEWAY megam-gateway)
    analytics=$(find_optional GULP_ANALYTICS megam-analytics)
    [ "$gateway" = - ] || gateway_port=$(choose_port GULP_GATEWAY_PORT 9000)
    [ "$analytics" = - ] || analytics_port=$(choose_port GULP_ANALYTICS_PORT 9010)
    # HAProxy outlives a run that was killed, and would hold the door's ports.
    stop_door
    if [ -x /usr/sbin/haproxy ]; then
        door_port=$(choose_port GULP_DOOR_PORT 8000)
        door_tls_port=$(choose_port GULP_DOOR_TLS_PORT 8443)
    else
        echo "run: going on without an ingress node; install haproxy to have one" >&2
    fi
    gateway_url=http://127.0.0.1:${gateway_port:-}
    # The peer URLs are part of the cluster's identity from its first start on.
    local ports="${peer_ports[*]}"
    if [ -e "$run_dir/peer-ports" ] && [ "$(cat "$run_dir/peer-ports")" != "$ports" ]; then
        die "the data in $run_dir was made with GULP_PEER_PORTS='$(cat "$run_dir/peer-ports")'; use those, or remove $run_dir to start afresh"
    fi
    echo "$ports" >"$run_dir/peer-ports"
    rm -f "$run_dir/shown.json"
}
