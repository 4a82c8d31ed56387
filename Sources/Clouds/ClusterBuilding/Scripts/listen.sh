#!/bin/sh
# Lets a new server listen for probe.sh, for at most two minutes. collect.sh ends the listeners.
#   ports      the TCP ports, each of which answers with `word`
#   udp_port   its datagrams go into a file, whose folder ends with the unit
: "${ports:?}" "${word:?}" "${udp_port:?}"

set --
for port in $ports; do set -- "$@" "--listen=$port"; done
systemd-run --quiet --collect --unit=megam-probe --property=RuntimeMaxSec=120 \
    systemd-socket-activate --accept --inetd "$@" /bin/echo "$word"
systemd-run --quiet --collect --unit=megam-probe-udp --property=RuntimeMaxSec=120 --property=RuntimeDirectory=megam-probe \
    systemd-socket-activate --datagram --listen="$udp_port" /bin/sh -c 'exec dd bs=64 count=10000 of=/run/megam-probe/datagrams <&3'
for _ in $(seq 100); do
    [ -z "$(ss -Hltn "sport = :$port")" ] || [ -z "$(ss -Hlun "sport = :$udp_port")" ] || exit 0
    sleep 0.1
done
journalctl --unit=megam-probe --output=cat --lines=3
exit 1
