#!/bin/bash -eu
python3 app/main.py &
# The node counts as started when this script ends, so wait until the server listens.
until (: <>"/dev/tcp/$ADDRESS/$PORT") 2>/dev/null; do
    kill -0 $!
    sleep 0.1
done
