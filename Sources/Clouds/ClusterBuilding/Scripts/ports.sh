#!/bin/sh
# Prints facts for ServerFacts: the ports at which programs listen, and the firewall that filters arriving packets.
#   awaited    TCP ports whose listeners may still be starting
#   patience   the seconds to wait for them
: "${awaited?}" "${patience:?}"
set +e

for port in $awaited; do
    while [ "$patience" -gt 0 ] && [ -z "$(ss -Hltn "sport = :$port")" ]; do
        patience=$((patience - 1))
        sleep 1
    done
done
ss -Hltnp | awk '{ sub(".*:", "", $4); split($6, user, "\""); print "megam-fact port", $4, user[2] }'
ss -Hlunp | awk '{ sub(".*:", "", $4); split($6, user, "\""); print "megam-fact port", $4 "/udp", user[2] }'

owners_input_chains() { nft list ruleset | awk '/^table / { ours = $3 ~ /^gulp/ } /hook input/, /^\t}/ { if (!ours) print }'; }

if ufw status 2>/dev/null | grep -qx 'Status: active'; then
    echo megam-fact filter ufw
elif systemctl --quiet is-active firewalld.service 2>/dev/null; then
    echo megam-fact filter firewalld
elif iptables -S INPUT 2>/dev/null | grep -Eqw 'DROP|REJECT'; then
    echo megam-fact filter iptables
elif owners_input_chains 2>/dev/null | grep -Eqw 'drop|reject'; then
    echo megam-fact filter nftables
fi
