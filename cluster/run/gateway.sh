# Waits for the gateway, fills its catalogue, and prints a login link.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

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
    echo "run: $gateway_url/v2/health says that the gateway works"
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
    printf '\nFor another link:%s\n' "${invoking_user:+ sudo}$(printf ' %q' "${command[@]}")"
    printf 'Open this link in a browser. It logs you in, once:\n\n  %s\n\n' "$link"
}
