#!/bin/sh
# Tries other servers' ports. It prints `reached INDEX` for each connection, and a datagram carries that line.
#   probes   a line for each: INDEX tcp|udp|marked-udp ADDRESS PORT [the WORD that the other side must answer]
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
# The address of a node that is to be replaced still leads into the tunnel. The mark 2390 keeps a packet out of it.
# bash cannot set SO_MARK (36), and every system with dpkg has perl-base. The first line break ends WireGuard's handshakes in the listener's file.
# shellcheck disable=SC2016
send_marked='
    use Socket qw(:DEFAULT :addrinfo);
    my ($index, $address, $port) = @ARGV;
    my (undef, $to) = getaddrinfo($address, $port, {flags => AI_NUMERICHOST, socktype => SOCK_DGRAM});
    socket(my $out, $to->{family}, SOCK_DGRAM, 0) or exit 1;
    setsockopt($out, SOL_SOCKET, 36, 2390) or exit 1;
    for (1 .. 6) { send($out, "\nreached $index\n", 0, $to->{addr}); select(undef, undef, undef, 0.4) }'
while read -r index protocol address port word; do
    case $protocol in
    tcp) set -- bash -c "$connect" ;;
    udp) set -- bash -c "$send" ;;
    marked-udp) set -- perl -e "$send_marked" ;;
    esac
    timeout 10 "$@" "$index" "$address" "$port" "$word" 2>/dev/null </dev/null &
done <<END
$probes
END
wait
