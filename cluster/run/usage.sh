# Writes where everything listens, and commands to try, into usage.txt. The terminal gets the first steps and the limits.
# shellcheck shell=bash disable=SC2034,SC2154 # The parts of run.sh share its variables.

write_usage() {
    describe_cluster >"$run_dir/usage.txt"
    echo "run: three members serve${secure:+ a secure cluster} at $scheme://${endpoints//,/ $scheme://}"
}

describe_cluster() {
    local i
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

etcdctl is in Debian's package etcd-client.
END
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

etcdctl is in Debian's package etcd-client.
END
}

# These lines come last, where they stay in sight.
show_limits() {
    if [ -n "$container_obstacle" ]; then
        echo "run: no containers, only processes: $container_obstacle"
    else
        echo "run: containers work, so megam can deploy compose files; builds and containers may run as root"
    fi
    if [ -z "$secure" ]; then
        echo "run: the cluster is open, so every user of this computer can run programs through it as $(id -un 2>/dev/null); SECURE=1 prevents that"
    elif [ $EUID != 0 ]; then
        echo "run: without root the components are not isolated: they run as you, and can read the cluster's keys and each other's files"
    fi
    [ -z "$secure" ] || echo "run: if this computer is a cloud's VM, applications can reach its metadata service"
}

show_first_steps() {
    local access=MEGAM_ENDPOINTS=$endpoints
    [ -z "$secure" ] || printf -v access GULP_CREDENTIALS=%q "$GULP_CREDENTIALS"
    cat <<END

From another terminal:

  export $access
  $megam list

$run_dir/usage.txt has more commands, and each program's port, pid and log. Ctrl-C stops it all; the data stays.
END
}
