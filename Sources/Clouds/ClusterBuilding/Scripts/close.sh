#!/bin/sh
# On the user's computer: ends the shared connections in `folder` when standard input closes, as it does however megam ends.
: "${folder:?}"

# megam takes closed output for a sign of the end, and would ask for that 200 times a second.
cat
exec >/dev/null 2>&1
for socket in "$folder"/*; do
    [ ! -S "$socket" ] || ssh -F /dev/null -S "$socket" -O exit server
    rm -f "$socket"
done
rmdir "$folder"
