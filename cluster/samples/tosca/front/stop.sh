#!/bin/bash -eu
# SIGQUIT lets open requests finish.
pid=$(cat nginx/nginx.pid)
kill -QUIT "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
