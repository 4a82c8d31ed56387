#!/bin/sh
# The first script of each session on a server. It drops the variables of the login's start-up files, and goes on as root.
#   reader   the command that reads the next script from standard input
set -- "${reader:?}"

# apt and the downloads may need the server's proxy and its authorities.
# shellcheck disable=SC2013 # Each name is one word.
for variable in $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^[A-Za-z_][A-Za-z0-9_]*$/) print name }'); do
    case $variable in
    PATH | OPTIND | *_proxy | *_PROXY | SSL_CERT_FILE | SSL_CERT_DIR) ;;
    *) unset "$variable" 2>/dev/null ;;
    esac
done

[ "$(id -u)" != 0 ] || exec /bin/sh -c "$1"
sudo -n true </dev/null || exit 77
exec sudo -n /bin/sh -c "$1"
