# shellcheck shell=sh
# Prints two links that log the first admin in, and then the cluster's authority. After a failure, the last line has the reason.
set -e
settings=/etc/default/megam-gateway
fail() {
    echo "$1" >&2
    exit 1
}

[ -e $settings ] || fail "it is not installed there"
set -a
# shellcheck source=/dev/null
. $settings
set +a
cd /
case $MEGAM_GATEWAY_DATABASE in /*) [ -e "$MEGAM_GATEWAY_DATABASE" ] || fail "it has not started" ;; esac
# A failure prints no link, because the creator shows and stores the output of a failure.
first=$(runuser -u megam-gateway -- megam-gateway login-link)
second=$(runuser -u megam-gateway -- megam-gateway login-link)
authority=$(cat /var/lib/gulpd/credentials/ca.crt)
printf '%s\n' "$first" "$second" "$authority"
