#!/bin/sh
# Tries other servers' ports. It prints `reached INDEX` for each connection, and a datagram carries that line.
#   probes   a line for each: INDEX tcp|udp ADDRESS PORT [the WORD that the other side must answer]
#   freed    the addresses of nodes that were just forgotten
: "${probes:?}" "${freed?}"

# Until the agent has dropped a former node, packets to its address enter a tunnel that nobody ends.
for address in $freed; do
    for _ in $(seq 30); do
        ip route get "$address" 2>/dev/null | grep -qw 'table 2390' || break
        sleep 1
    done
done

# shellcheck disable=SC2016 # bash expands them.
connect='exec 3<>"/dev/tcp/$1/$2" && { [ -z "$3" ] || { read -r -n 64 word <&3 && [ "$word" = "$3" ]; }; } && echo "reached $0"'
# shellcheck disable=SC2016
send='for _ in 1 2 3 4 5 6; do echo "reached $0" >"/dev/udp/$1/$2"; sleep 0.4; done'
while read -r index protocol address port word; do
    if [ "$protocol" = udp ]; then attempt=$send; else attempt=$connect; fi
    timeout 10 bash -c "$attempt" "$index" "$address" "$port" "$word" 2>/dev/null </dev/null &
done <<END
$probes
END
wait
