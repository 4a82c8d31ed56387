#!/usr/bin/env bash
# Runs PostgreSQL on the instance's volume. The first start creates the database.
set -euo pipefail

PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
home=$MEGAM_VOLUME_DATA/postgres
mkdir -p "$home"

# PostgreSQL refuses to run as root. Its own user may be unable to pass the folders above the volume, such as /root,
# so it reaches the volume through an open descriptor.
as_owner=()
if [ "$(id -u)" = 0 ]; then
    chown -R postgres: "$home"
    exec 9<"$home"
    home=/proc/self/fd/9
    as_owner=(setpriv --reuid postgres --regid postgres --clear-groups --pdeathsig keep)
fi
cd /

# The folder gets its name last, so a start that is killed leaves no half-made database.
if [ ! -d "$home/data" ]; then
    rm -rf "$home/new"
    "${as_owner[@]}" bash -c 'initdb -D "$1" -U shop -A scram-sha-256 -E UTF8 --no-locale --no-instructions \
        --pwfile <(printenv PGPASSWORD)' initdb "$home/new"
    echo "host all shop all scram-sha-256" >"$home/new/pg_hba.conf"
    echo "CREATE TABLE orders (id text PRIMARY KEY, item text NOT NULL)" |
        "${as_owner[@]}" postgres --single -D "$home/new" postgres >/dev/null
    mv "$home/new" "$home/data"
fi

# Components that bind this one get these as DB_USER and DB_NAME.
printf 'user=shop\nname=postgres\n' >>"$MEGAM_OUTPUTS"
exec "${as_owner[@]}" postgres -D "$home/data" -h "$MEGAM_NODE_ADDRESS" -p "$PORT" -k "" -c shared_buffers=16MB
