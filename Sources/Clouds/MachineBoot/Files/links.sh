# shellcheck shell=sh
# Prints two links that log the first admin in, and then the cluster's authority. The exit status 255 makes the creator try again.
set -e
settings=/etc/default/megam-gateway
postpone() {
    echo "$1" >&2
    exit 255
}

[ -e $settings ] || postpone "only the first machine has a gateway, and it does not answer"
set -a
# shellcheck source=/dev/null
. $settings
cd /
case $MEGAM_GATEWAY_DATABASE in /*) [ -e "$MEGAM_GATEWAY_DATABASE" ] || postpone "the gateway has not started" ;; esac
for _ in 1 2; do runuser -u megam-gateway -- megam-gateway login-link || exit 255; done
cat /var/lib/gulpd/credentials/ca.crt
