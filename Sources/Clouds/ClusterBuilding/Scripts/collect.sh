#!/bin/sh
# Prints the datagrams that listen.sh has received, and ends its listeners.
cat /run/megam-probe/datagrams 2>/dev/null || true
systemctl stop megam-probe megam-probe-udp
