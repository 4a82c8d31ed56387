# Stops everything that a run has started.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

# The file may be older than a reboot, so the process must also work in the door's directory.
stop_door() {
    local door=$run_dir/m1/agent/door pid deadline=$((SECONDS + stop_seconds))
    pid=$(cat "$door/haproxy.pid" 2>/dev/null) && [ "/proc/$pid/cwd" -ef "$door" ] || return 0
    kill -TERM "$pid" 2>/dev/null || true
    while [ "/proc/$pid/cwd" -ef "$door" ] && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
}

# Stops the assemblies while there are agents to do so. The next run starts them, except those that the user had stopped.
stop_assemblies() {
    [ -n "${launched:-}" ] || return 0
    local name state
    "$megam" --endpoints "$endpoints" list 2>/dev/null | tail -n +2 | while read -r name state _; do
        [[ $state == stop* || $state == destroy* ]] || echo "$name" >>"$paused"
        "$megam" --endpoints "$endpoints" stop "$name" --wait --wait-timeout "${stop_seconds}s" </dev/null >/dev/null ||
            echo "run: $name did not stop within $stop_seconds s, so it is ended with the cluster" >&2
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

# Prints the names by which the agents mark their processes and packet rules.
agent_identities() { cat "$run_dir"/m[123]/agent/identity 2>/dev/null || true; }

guard_pids() {
    local process argv
    for process in /proc/[0-9]*; do
        mapfile -d '' -t argv 2>/dev/null <"$process/cmdline" || continue
        [[ ${#argv[@]} -ge 2 && ${argv[0]##*/} = gulp-guard && ${argv[-1]} == /* ]] || continue
        [[ $(realpath -m "${argv[-1]}") != "$real_run_dir"/* ]] || echo "${process#/proc/}"
    done
}

component_pids() {
    local identity
    for identity in $(agent_identities); do
        grep -lsz "^GULP_RUN=.*@$identity" /proc/[0-9]*/environ | cut -d/ -f3 || true
    done
}

# end_listed SIGNAL FUNCTION: signals the pids that the function prints, until it prints none. Fails if some remain.
end_listed() {
    local found deadline=$((SECONDS + stop_seconds))
    while mapfile -t found < <("$2") && [ ${#found[@]} -gt 0 ]; do
        [ $SECONDS -lt $deadline ] || return 1
        kill "-$1" "${found[@]}" 2>/dev/null || true
        sleep 0.2
    done
}

report_leftover() {
    echo "run: could not remove $*" >&2
    has_leftovers=yes
}

# A component remains if its gulpd was killed, or if it is slow to stop. A guard takes SIGTERM for a request to stop.
end_components() {
    [ -z "$(guard_pids)" ] || echo "run: ending the components that still run"
    end_listed TERM guard_pids || true
    end_listed KILL component_pids || report_leftover "the processes $(component_pids | xargs)"
    end_listed TERM guard_pids || end_listed KILL guard_pids || report_leftover "the guards $(guard_pids | xargs)"
}

# No further signal and no failure may cut the stop short. With a closed terminal, even an echo fails.
begin_stopping() {
    trap '' INT TERM HUP QUIT PIPE
    trap - EXIT
    set +e
}

# The store stops after the programs that need it, and the container engine after the agents.
stop_all() {
    begin_stopping
    [ -z "${launch_pid:-}" ] || kill "$launch_pid" 2>/dev/null
    enter_phase stopping
    stop_assemblies
    stop_processes 6
    stop_processes 3 4 5
    stop_processes 0 1 2
    stop_processes 7
    stop_door
    show_logs
    end_components
    [ $EUID = 0 ] || return 0
    stop_container_engine
    remove_agent_rules
    remove_mounts "$real_run_dir"/m[123]/agent/pins
}

stop_on_signal() {
    begin_stopping
    # Bash keeps the text of a failed write, and would add it to the output of later commands.
    env echo 2>/dev/null || exec >/dev/null 2>&1
    echo "run: stopping"
    stop_all
    [ -z "${has_leftovers:-}" ] || die "stopped, except for what is named above; data kept in $run_dir"
    echo "run: stopped, data kept in $run_dir"
    exit 0
}
