#!/bin/bash -eu
. front/nginx.sh
rm -f "nginx/backends/$BACKEND"
reload
