#!/usr/bin/env bash
# Starts on loopback three gulpd, each a member of the store and an agent, two megamd, analytics and a gateway, with their data under
# ./.run/; launches the samples, shows where everything listens, prints a link that logs in, shows trouble from the logs, and
# stops it all cleanly on Ctrl-C or SIGTERM (then returns 0). Run again, it finds the data of the time before.
#
#   GULP_SECURE          1 for a secure cluster, with a fourth gulpd as its discovery service
#   GULPD GULPCTL        the programs                   (.build/release/…; gulp-guard lies beside gulpd)
#   MEGAMD MEGAM
#   GULP_GATEWAY         the programs, - for none       (megam-gateway and megam-analytics beside megam)
#   GULP_ANALYTICS
#   GULP_RUN_DIR         where data and logs go         (.run, or .run-secure)
#   GULP_CLIENT_PORTS    client ports of m1 m2 m3       (2379 22379 32379)
#   GULP_PEER_PORTS      peer ports of m1 m2 m3         (2380 22380 32380)
#   GULP_GATEWAY_PORT    the port of the page           (9000, or the next free one)
#   GULP_ANALYTICS_PORT  the port of analytics          (9010, or the next free one)
#   GULP_DOOR_PORT       HTTP at the door, which is m1  (8000, or the next free one)
#   GULP_DOOR_TLS_PORT   HTTPS there                    (8443, or the next free one)
#   GULP_DISCOVERY_PORTS its client and peer port       (2479 2480)
#   GULP_SAMPLE          what is launched, - for nothing (hello, shop and site from cluster/samples)
#   GULP_SAMPLE_PORT     the first port of hello        (8080)
#   GULP_SITE_PORT       the port of site               (GULP_SAMPLE_PORT + 10)
#   GULP_LOG_FILTER      which log lines are shown, an extended regular expression for their JSON
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

gulpd=${GULPD:-.build/release/gulpd}
gulpctl=${GULPCTL:-$(dirname "$gulpd")/gulpctl}
megamd=${MEGAMD:-.build/release/megamd}
megam=${MEGAM:-.build/release/megam}
secure=${GULP_SECURE:-}
[ "$secure" != 0 ] || secure=""
run_dir=${GULP_RUN_DIR:-.run${secure:+-secure}}
scheme=http${secure:+s}
database=$run_dir/gateway.db
# The names of the assemblies that this script has stopped, and must start again.
paused=$run_dir/paused-assemblies
sample=${GULP_SAMPLE:-cluster/samples/hello.yaml}
sample_port=${GULP_SAMPLE_PORT:-8080}
site_port=${GULP_SITE_PORT:-$((sample_port + 10))}
read -r -a client_ports <<<"${GULP_CLIENT_PORTS:-2379 22379 32379}"
read -r -a peer_ports <<<"${GULP_PEER_PORTS:-2380 22380 32380}"
discovery_ports=()
[ -z "$secure" ] || read -r -a discovery_ports <<<"${GULP_DISCOVERY_PORTS:-2479 2480}"
ready_seconds=60
stop_seconds=10
# The functions know the programs by their places in this list.
names=(m1 m2 m3 e1 e2 analytics gateway discovery)
phase=starting
samples=""

die() {
    echo "run: $*" >&2
    exit 1
}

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
    [[ $port =~ ^[1-9][0-9]{0,4}$ ]] && [ "$port" -le 65535 ] || die "$1 takes a port from 1 to 65535, not '$port'"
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
    [ ${#client_ports[@]} = 3 ] && [ ${#peer_ports[@]} = 3 ] ||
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
        echo "run: going on without a door; install haproxy to have one" >&2
    fi
    gateway_url=http://127.0.0.1:${gateway_port:-}
    # The peer URLs are part of the cluster's identity from its first start on.
    mkdir -p "$run_dir"
    local ports="${peer_ports[*]}"
    if [ -e "$run_dir/peer-ports" ] && [ "$(cat "$run_dir/peer-ports")" != "$ports" ]; then
        die "the data in $run_dir was made with GULP_PEER_PORTS='$(cat "$run_dir/peer-ports")'; use those, or remove $run_dir to start afresh"
    fi
    echo "$ports" >"$run_dir/peer-ports"
    rm -f "$run_dir/shown.json"
}

# The file may be older than a reboot, so the process must also work in the door's directory.
stop_door() {
    local door=$run_dir/m1/agent/door pid deadline=$((SECONDS + stop_seconds))
    pid=$(cat "$door/haproxy.pid" 2>/dev/null) && [ "/proc/$pid/cwd" -ef "$door" ] || return 0
    kill -TERM "$pid" 2>/dev/null || true
    while [ "/proc/$pid/cwd" -ef "$door" ] && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
}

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
    start 7 "$gulpd" --name discovery --data-dir "$run_dir/discovery" --discovery-serve --log-level warn \
        --listen-client-urls "$client" --advertise-client-urls "$client" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer"
    if [ ! -s "$file" ]; then
        url=$("$gulpctl" --endpoints "$client" --command-timeout "${ready_seconds}s" discovery new --secure --size 3) ||
            die "the discovery service has made no URL; see $(log_of 7)"
        (umask 077 && echo "$url" >"$file")
    fi
    GULP_CREDENTIALS=$(realpath "$run_dir")/m1/credentials
    export GULP_CREDENTIALS
}

start_member() {
    local i=$1 cluster="" j founding=() door=()
    [[ $i != 0 || -z ${door_port:-} ]] ||
        door=(--agent-labels door=true --agent-door-http "127.0.0.1:$door_port" --agent-door-https "127.0.0.1:$door_tls_port")
    for j in 0 1 2; do cluster+="${cluster:+,}${names[$j]}=http://127.0.0.1:${peer_ports[$j]}"; done
    [ -n "$secure" ] || founding=(--initial-cluster "$cluster" --initial-cluster-token gulp-run)
    # Every user can read a command line, so the URL goes into the environment.
    [ -z "$secure" ] || local -x GULPD_DISCOVERY=$(<"$run_dir/join-url")
    start "$i" "$gulpd" --name "${names[$i]}" --data-dir "$run_dir/${names[$i]}" \
        --listen-client-urls "http://127.0.0.1:${client_ports[$i]}" \
        --advertise-client-urls "http://127.0.0.1:${client_ports[$i]}" \
        --listen-peer-urls "http://127.0.0.1:${peer_ports[$i]}" \
        --initial-advertise-peer-urls "http://127.0.0.1:${peer_ports[$i]}" \
        "${founding[@]}" --agent "${door[@]}"
}

start_platform() {
    local i
    for i in 3 4; do start $i "$megamd" --name "${names[$i]}" --endpoints "$endpoints"; done
    [ "$analytics" = - ] ||
        start 5 "$analytics" --listen "127.0.0.1:$analytics_port" --endpoints "$endpoints" --data-dir "$run_dir/analytics"
    [ "$gateway" = - ] || start 6 "$gateway" --listen "127.0.0.1:$gateway_port" --endpoints "$endpoints" --database "$database"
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

# Stops the assemblies while there are agents to do so. The next run starts them, except those that the user had stopped.
stop_assemblies() {
    [ -n "${launched:-}" ] || return 0
    local name state
    "$megam" --endpoints "$endpoints" list 2>/dev/null | tail -n +2 | while read -r name state _; do
        [[ $state == stop* || $state == destroy* ]] || echo "$name" >>"$paused"
        "$megam" --endpoints "$endpoints" stop "$name" --wait --wait-timeout "${stop_seconds}s" </dev/null >/dev/null ||
            echo "run: $name did not stop within $stop_seconds s" >&2
    done || true
}

stop_processes() {
    local i deadline=$((SECONDS + stop_seconds))
    for i in "$@"; do
        if is_running "$i"; then kill -TERM "${pids[$i]}" 2>/dev/null || true; fi
    done
    for i in "$@"; do
        while is_running "$i" && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
        if is_running "$i"; then
            echo "run: ${names[$i]} did not stop within $stop_seconds s of SIGTERM, killing it (pid ${pids[$i]})" >&2
            kill -KILL "${pids[$i]}" 2>/dev/null || true
        fi
    done
}

# Ends the components of a gulpd that was killed. A guard takes SIGTERM for a request to stop.
end_leftovers() {
    local file argv directory
    directory=$(realpath "$run_dir")
    for file in /proc/[0-9]*/cmdline; do
        mapfile -d '' -t argv 2>/dev/null <"$file" || continue
        [ ${#argv[@]} = 2 ] && [ "${argv[0]##*/}" = gulp-guard ] && [[ ${argv[1]} == "$directory"/* ]] || continue
        echo "run: ending what runs in ${argv[1]}; its gulpd was killed"
        kill -TERM "$(basename "$(dirname "$file")")" 2>/dev/null || true
    done
}

# The store stops last, because the other programs need it.
stop_all() {
    trap '' INT TERM
    trap - EXIT
    enter_phase stopping
    stop_assemblies
    stop_processes 6
    stop_processes 3 4 5
    stop_processes 0 1 2
    stop_processes 7
    stop_door
    show_logs
    end_leftovers
}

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

is_launched() { "$megam" --endpoints "$endpoints" show "$1" >/dev/null 2>&1; }

# has_ports NAME VARIABLE PORT…: a launch keeps its ports for good, so none is made with a port that is taken.
has_ports() {
    local port
    for port in "${@:3}"; do
        is_taken "$port" || continue
        ! is_launched "$1" || return 0
        echo "run: $1 is not launched: $(explain_port "$port" "$2")" >&2
        return 1
    done
}

# launch_or_start NAME FILE [FLAG…]: a sample lasts from one run to the next. The first launches it, the others start it.
launch_or_start() {
    local name=$1 arguments=(launch "${@:2}") output=$run_dir/launch.txt
    ! is_launched "$name" || arguments=(start "$name")
    samples+=" $name "
    # In the background, so that a signal need not wait for it. The engine's log tells the same story.
    "$megam" --endpoints "$endpoints" "${arguments[@]}" --wait --wait-timeout "${ready_seconds}s" </dev/null >"$output" 2>&1 &
    while kill -0 $! 2>/dev/null; do pause 0.3; done
    show_logs
    if wait $!; then
        local urls
        urls=$("$megam" --endpoints "$endpoints" show "$name" | grep -o 'http://[^ ,]*' | sort -u | paste -sd ' ') || true
        [ -z "$urls" ] || echo "run: $name serves $urls"
    else
        cat "$output" >&2
        echo "run: $name does not run yet; see: $megam --endpoints $endpoints why $name" >&2
    fi
}

# The shop's database is created with this password, so it is written once.
store_password() {
    local key=/app/shop/password stored
    stored=$("$gulpctl" --endpoints "$endpoints" get $key --keys-only)
    [ -n "$stored" ] || od -An -N16 -tx1 /dev/urandom | tr -d ' \n' | "$gulpctl" --endpoints "$endpoints" put $key >/dev/null
}

launch_samples() {
    launched=yes
    [ "$sample" != - ] || return 0
    if [ -n "${GULP_SAMPLE:-}" ] || has_ports hello GULP_SAMPLE_PORT "$sample_port" $((sample_port + 1)); then
        launch_or_start "$(sed -n 's/^name: *//p' "$sample" | head -n 1)" "$sample" --input "port=$sample_port"
    fi
    [ -z "${GULP_SAMPLE:-}" ] || return 0
    store_password
    launch_or_start shop cluster/samples/shop/shop.yaml
    # A shop that an earlier release has launched has no route.
    [[ -z ${door_port:-} || $("$gulpctl" --endpoints "$endpoints" get /megam/routes/shop) != *shop.localhost* ]] ||
        echo "run: the door leads to shop at http://shop.localhost:$door_port/"
    ! has_ports site GULP_SITE_PORT "$site_port" || launch_or_start site cluster/samples/tosca/service.yaml --input "port=$site_port"
}

# Starts the user's own assemblies that the last run has stopped. It does not wait, since they may be slow or broken.
resume_assemblies() {
    [ -e "$paused" ] || return 0
    local name
    for name in $(sort -u "$paused"); do
        [[ $samples != *" $name "* ]] || continue
        if "$megam" --endpoints "$endpoints" start "$name" </dev/null >/dev/null; then
            echo "run: starting $name, which the last run has stopped"
        else
            echo "run: $name stays stopped; start it by: $megam --endpoints $endpoints start $name" >&2
        fi
    done
    rm "$paused"
}

show() {
    local i
    echo
    for i in 0 1 2; do
        echo "  ${names[$i]}  clients $scheme://127.0.0.1:${client_ports[$i]}  peers $scheme://127.0.0.1:${peer_ports[$i]}  pid ${pids[$i]}  log $(log_of "$i")"
    done
    for i in 3 4; do echo "  ${names[$i]}  engine  pid ${pids[$i]}  log $(log_of "$i")"; done
    [ "$analytics" = - ] || echo "  analytics  $scheme://127.0.0.1:$analytics_port/metrics  pid ${pids[5]}  log $(log_of 5)"
    [ "$gateway" = - ] || echo "  gateway  $gateway_url  pid ${pids[6]}  log $(log_of 6)"
    [ -z "${door_port:-}" ] || echo "  door  on m1  HTTP 127.0.0.1:$door_port  HTTPS 127.0.0.1:$door_tls_port"
    if [ -n "$secure" ]; then show_secure_usage; else show_usage; fi
}

show_secure_usage() {
    local own ca admin
    printf -v own %q "$GULP_CREDENTIALS"
    ca=$own/ca.crt admin=$own/admin.pem
    cat <<END

Three members serve a secure cluster, with an agent each, and two engines. From another terminal, for instance:

  export GULP_CREDENTIALS=$own
  $gulpctl put greeting hello
  $gulpctl join-url
  $megam nodes
  $megam list
  $megam logs hello -f

  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://${endpoints//,/,https://}
  export ETCDCTL_CACERT=$ca ETCDCTL_CERT=$admin ETCDCTL_KEY=$admin
  etcdctl get greeting
  curl --cacert $ca https://127.0.0.1:${client_ports[0]}/health

END
    [ $EUID = 0 ] || cat <<END
Without root the components are not isolated. They run as your own user, so they can read the machines' keys, the
administrator's credentials and each other's files, and they can reach cloud metadata addresses.

END
    printf "(etcdctl is in Debian's package etcd-client.) Ctrl-C stops it all; the data stays in %s.\n\n" "$run_dir"
}

show_usage() {
    cat <<END

Three members serve, with an agent each, and two engines. From another terminal, for instance:

  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$endpoints
  etcdctl put greeting hello
  etcdctl get greeting
  etcdctl watch --prefix greet
  etcdctl endpoint status --cluster -w table
  $gulpctl --endpoints $endpoints get greeting
  curl http://127.0.0.1:${client_ports[0]}/health

  export MEGAM_ENDPOINTS=$endpoints
  $megam nodes
  $megam list
  $megam show hello
  $megam logs hello -f

(etcdctl is in Debian's package etcd-client.) Ctrl-C stops it all; the data stays in $run_dir.

END
}

# Prints the body of the gateway's answer. curl need not be installed.
ask_gateway() (
    exec 3<>"/dev/tcp/127.0.0.1/$gateway_port"
    printf 'GET %s HTTP/1.1\r\nHost: 127.0.0.1:%s\r\nConnection: close\r\n\r\n' "$1" "$gateway_port" >&3
    timeout 5 sed '1,/^\r$/d' <&3
) 2>/dev/null

gateway_is_healthy() {
    health=$(ask_gateway /v2/health) || return 1
    # Until analytics has announced itself, the gateway says that there is none.
    [[ $health == *'"status":"ok"'* ]] && { ! is_running 5 || [[ $health != *'"none"'* ]]; }
}

# The store and the samples are of use without the page, so trouble here ends nothing.
check_gateway() {
    local health="" deadline=$((SECONDS + ready_seconds))
    until gateway_is_healthy; do
        is_running 6 || return 0
        if [ $SECONDS -ge $deadline ] || { [ "$analytics" != - ] && ! is_running 5 && [ -n "$health" ]; }; then
            echo "run: $gateway_url/v2/health answers ${health:-nothing}; see $(log_of 6)" >&2
            return 0
        fi
        pause 0.1
    done
    show_logs
    echo "run: $gateway_url/v2/health says that all is well"
}

# This happens once, so that an entry that the user has changed or deleted stays so.
fill_catalogue() {
    [ ! -e "$run_dir/catalogue-filled" ] || return 0
    local add=("$gateway" catalogue-add --database "$database") archive=$run_dir/sample.tar.gz
    if {
        "${add[@]}" --description "A small page in two instances" cluster/samples/hello.yaml &&
            tar -czf "$archive" -C cluster/samples/shop . &&
            "${add[@]}" --description "A web shop with a worker and a PostgreSQL" "$archive" &&
            tar -czf "$archive" -C cluster/samples/tosca . &&
            "${add[@]}" --description "TOSCA: web servers behind an nginx" "$archive"
    } >/dev/null; then
        rm "$archive"
        touch "$run_dir/catalogue-filled"
    else
        echo "run: the samples are not in the catalogue; the next run tries again" >&2
    fi
}

print_link() {
    local link command=("$gateway" login-link --database "$database" --public-url "$gateway_url")
    link=$("${command[@]}") || return 0
    printf '\nFor another link:%s\n' "$(printf ' %q' "${command[@]}")"
    printf 'Open this link in a browser. It logs you in, once:\n\n  %s\n\n' "$link"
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
        pause 0.5
    done
}

check
trap stop_all EXIT
trap 'echo; echo "run: stopping"; stop_all; echo "run: stopped, data kept in $run_dir"; exit 0' INT TERM
endpoints=""
for i in 0 1 2; do endpoints+="${endpoints:+,}127.0.0.1:${client_ports[$i]}"; done
[ -z "$secure" ] || prepare_secure_founding
for i in 0 1 2; do start_member $i; done
for i in 0 1 2; do wait_until_ready $i; done
enter_phase launching
start_platform
show
launch_samples
resume_assemblies
[ "$gateway" = - ] || check_gateway
! is_running 6 || fill_catalogue
enter_phase running
! is_running 6 || print_link
watch_members
