#!/bin/bash -eu
. front/nginx.sh
command -v nginx >/dev/null || { echo "nginx is missing on $MEGAM_NODE; install Debian's package nginx"; exit 1; }
mkdir -p nginx/backends
RELEASE=$(nginx -v 2>&1 | cut -d/ -f2)
export RELEASE
