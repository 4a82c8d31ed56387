#!/bin/bash -eu
. front/nginx.sh
echo "server $BACKEND fail_timeout=1s;" >"nginx/backends/$BACKEND"
reload
