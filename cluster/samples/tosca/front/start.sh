#!/bin/bash -eu
. front/nginx.sh
write_configuration
nginx -e stderr -p "$PWD/nginx" -c nginx.conf
await_configuration
