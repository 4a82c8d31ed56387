#!/bin/sh
# Stands before runc, which BuildKit starts for each step.
previous=
for argument; do
    if [ "$previous" = --bundle ]; then
        # The builder's control group is read-only, and already has the limits. A step gets neither raw sockets, with which it
        # could forge the builder's MAC address, nor devices. On the node's network it could not mount a sysfs of its own.
        sed -i -e 's/"cgroupsPath":"[^"]*"/"cgroupsPath":""/' -e 's/"CAP_\(NET_RAW\|MKNOD\)",//g' \
            -e 's|"type":"sysfs","source":"sysfs","options":\[|"type":"none","source":"/sys","options":["rbind",|' \
            "$argument/config.json" || exit
    fi
    previous=$argument
done
# When memory runs out, the kernel kills a step rather than the builder or anything else on the node.
echo 1000 >/proc/self/oom_score_adj
exec /usr/sbin/runc --rootless=true "$@"
