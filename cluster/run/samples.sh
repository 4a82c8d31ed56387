# Launches the samples, and starts the assemblies that the last run has stopped.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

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

# announce NAME FILE: prints a sample's addresses. hello has no health check, so on a busy machine it runs before it listens.
# Each of its two instances names its address once it does.
announce() {
    local urls expected=0 deadline=$((SECONDS + ready_seconds))
    [ "$2" != cluster/samples/hello.yaml ] || expected=2
    while
        urls=$("$megam" --endpoints "$endpoints" show "$1" | grep -o 'http://[^ ,]*' | sort -u | paste -sd ' ') || true
        [ "$(wc -w <<<"$urls")" -lt $expected ] && [ $SECONDS -lt $deadline ]
    do pause 0.3; done
    [ -z "$urls" ] || echo "run: $1 serves $urls"
}

# launch_or_start NAME FILE [FLAG…]: a sample lasts from one run to the next. The first launches it, the others start it.
launch_or_start() {
    local name=$1 arguments=(launch "${@:2}") output=$run_dir/launch.txt
    ! is_launched "$name" || arguments=(start "$name")
    samples+=" $name "
    # In the background, so that a signal need not wait for it. The engine's log tells the same story.
    "$megam" --endpoints "$endpoints" "${arguments[@]}" --wait --wait-timeout "${ready_seconds}s" </dev/null >"$output" 2>&1 &
    launch_pid=$!
    while kill -0 $! 2>/dev/null; do pause 0.3; done
    launch_pid=""
    show_logs
    if wait $!; then
        announce "$name" "$2"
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
        echo "run: the ingress node leads to shop at http://shop.localhost:$door_port/"
    ! has_ports site GULP_SITE_PORT "$site_port" || launch_or_start site cluster/samples/tosca/service.yaml --input "port=$site_port"
}

# Starts the user's own assemblies that the last run has stopped. It does not wait, since they may be slow or broken.
resume_assemblies() {
    [ -e "$paused" ] || return 0
    local name
    sort -u "$paused" | while read -r name; do
        [[ $samples != *" $name "* ]] || continue
        if "$megam" --endpoints "$endpoints" start "$name" </dev/null >/dev/null; then
            echo "run: starting $name, which the last run has stopped"
        else
            echo "run: $name stays stopped; start it by: $megam --endpoints $endpoints start $name" >&2
        fi
    done
    rm "$paused"
}
