#!/usr/bin/env bash
# Starts on loopback three gulpd, each a member of the store and an agent, two megamd, analytics and a gateway, with their data under
# ./.run/; launches the samples, prints a line for each step, prints a link that logs in, shows trouble from the logs, and
# stops it all cleanly on Ctrl-C, SIGTERM or SIGHUP (then returns 0). Run again, it finds the data of the time before.
# Started as root, it also runs containers. Its parts are in cluster/run/, and docs/start/local.md is its manual.
#
#   GULP_SECURE          1 for a secure cluster, with a fourth gulpd as its discovery service
#   GULPD GULPCTL        the programs                   (.build/release/…; gulp-guard lies beside gulpd)
#   MEGAMD MEGAM
#   GULP_GATEWAY         the programs, - for none       (megam-gateway and megam-analytics beside megam)
#   GULP_ANALYTICS
#   GULP_CONTAINERS      0 for no container engine      (1)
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
# shellcheck disable=SC2034,SC2154 # The parts share these variables.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

gulpd=${GULPD:-.build/release/gulpd}
gulpctl=${GULPCTL:-$(dirname "$gulpd")/gulpctl}
megamd=${MEGAMD:-.build/release/megamd}
megam=${MEGAM:-.build/release/megam}
secure=${GULP_SECURE:-}
[ "$secure" != 0 ] || secure=""
run_dir=${GULP_RUN_DIR:-.run${secure:+-secure}}
real_run_dir=$(realpath -m "$run_dir")
# Root follows no link on the way to its data, since a stranger might own one.
[[ $EUID != 0 || $real_run_dir = "$(realpath -ms "$run_dir")" ]] || run_dir=$real_run_dir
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

for part in die settings ownership programs containers network samples gateway usage stop; do
    # shellcheck source=/dev/null
    . "cluster/run/$part.sh"
done

check
trap stop_all EXIT
trap stop_on_signal INT TERM HUP QUIT PIPE
start_container_engine
endpoints=""
for i in 0 1 2; do endpoints+="${endpoints:+,}127.0.0.1:${client_ports[$i]}"; done
[ -z "$secure" ] || prepare_secure_founding
for i in 0 1 2; do start_member $i; done
for i in 0 1 2; do wait_until_ready $i; done
enter_phase launching
share_credentials
start_platform
permit_containers
write_usage
launch_samples
resume_assemblies
[ "$gateway" = - ] || check_gateway
! is_running 6 || fill_catalogue
enter_phase running
show_limits
show_first_steps
! is_running 6 || print_link
watch_members
