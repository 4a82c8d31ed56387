#!/usr/bin/env bash
# Runs PostgreSQL on the instance's volume, with the password of the present revision. The agent is root.
set -euo pipefail

PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
mkdir -p "$MEGAM_VOLUME_DATA/postgres"
chown postgres: "$MEGAM_VOLUME_DATA/postgres"
# PostgreSQL's user may not pass the folders above the volume, so it gets an open descriptor.
exec 9<"$MEGAM_VOLUME_DATA/postgres"
data=/proc/self/fd/9/data
as_owner=(setpriv --reuid postgres --regid postgres --clear-groups --pdeathsig keep)
cd /

if [ ! -d $data ]; then
    "${as_owner[@]}" initdb -D $data -U shop -E UTF8 --no-locale --no-sync --no-instructions
    echo "host all shop all scram-sha-256" >$data/pg_hba.conf
fi
echo "ALTER USER shop PASSWORD '${PGPASSWORD//\'/\'\'}'" | "${as_owner[@]}" postgres --single -D $data postgres >/dev/null
exec "${as_owner[@]}" postgres -D $data -h "$MEGAM_NODE_ADDRESS" -p "$PORT" -k "" -c shared_buffers=16MB
