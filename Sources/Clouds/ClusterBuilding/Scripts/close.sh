#!/bin/sh
# On the user's computer: ends the shared connections in `folder` when standard input closes, as it does however megam ends.
: "${folder:?}"

exec >/dev/null 2>&1
cat
for socket in "$folder"/*; do
    [ ! -S "$socket" ] || ssh -F /dev/null -S "$socket" -O exit server
    rm -f "$socket"
done
rmdir "$folder"
