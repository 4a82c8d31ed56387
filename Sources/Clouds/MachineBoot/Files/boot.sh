# shellcheck shell=sh
# The steps that join.sh and found.sh share. It needs no program that an image may lack. BootScript.swift sets these variables:
# The place of the packages.
: "${folder:?}"
# The names of those to install.
: "${packages:?}"
# The output of sha256sum for their files; empty to take the files of the folder.
: "${sums?}"
# The URLs of the folders that have the files.
: "${sources?}"
# The options of gulp-setup, and a copy of it for packages that lack it, in base64 after gzip.
: "${setup_options?}" "${spare_setup?}"
# The seconds after which a wait fails.
: "${patience:?}"
# For gulp-join.
: "${name:?}" "${address?}" "${zone?}" "${labels?}"
# The services to start.
: "${units?}"
# Each is `true` or `false`.
: "${may_vote:?}" "${joins_gateways:?}"

set -eu
umask 022

tell() { printf '%s: %s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')"; }
step() { tell megam-step "$1" >&2; }
# The engine looks for these lines on a machine's console.
say() { tell megam-boot "$1"; }
fail() {
    say "$1"
    exit 1
}
now() { cut -d . -f 1 /proc/uptime; }
begin() { began=$(now) warned=false; }

# endure PROBLEM ADVICE REASON_FUNCTION reports a lasting problem once, and ends the script when the patience is used up.
endure() {
    waited=$(($(now) - began))
    [ $waited -lt "$patience" ] || fail "$1 ($($3)); $2"
    if [ $waited -ge 20 ] && ! $warned; then
        problem="$1 ($($3)), and keeps trying; $2"
        step "$problem"
        say "$problem"
        warned=true
    fi
    if $warned; then sleep 3; else sleep 0.3; fi
}

gulpd_reason() {
    journalctl -u gulpd -o cat -n 100 2>/dev/null | grep -E '"level":"(warn|error)|^gulpd:' | tail -n 1 |
        sed -E 's/.*"reason":"([^"]*)".*/\1/; s/.*"msg":"([^"]*)".*/\1/' | cut -c -300
}

# await PROBLEM ADVICE COMMAND …
await() {
    awaited=$1 advice=$2
    shift 2
    begin
    until "$@" >/dev/null 2>&1; do endure "$awaited" "$advice" gulpd_reason; done
}

# download URL FILE uses apt's downloader, because an image may lack curl. A proxy for the mirror would not reach the engines.
download() (
    rm -f "$2"
    # An endless answer must not fill the disk. The unit is 512 bytes.
    ulimit -f 4194304
    /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root -o Acquire::Retries=0 -o Acquire::http::Timeout=10 \
        -o Acquire::http::Proxy="${http_proxy:-DIRECT}" -o Acquire::https::Proxy="${https_proxy:-DIRECT}" download-file "$1" "$2"
)
matches() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$digest  -" ]; }
download_reason() { echo "$first" | sed -n 's/^E: Failed to fetch [^ ]* *//p' | cut -c -300; }

# obtain FILE puts a file with the right digest into the folder.
obtain() {
    digest=$(echo "$sums" | awk -v file="$1" '$2 == file { print tolower($1); exit }')
    matches "$1" || step "fetching $1"
    begin
    until matches "$1"; do
        wrong='' first=''
        for source in $sources; do
            if reason=$(download "$source$(echo "$1" | sed s/+/%2B/g)" "$1.part" 2>&1); then
                if matches "$1.part"; then mv "$1.part" "$1" && return; fi
                wrong=$source
            fi
            first=${first:-$reason}
        done
        rm -f "$1.part"
        [ -z "$wrong" ] || fail "$1 from $wrong has the wrong digest, so nothing of it is installed; put the right file there, or correct SHA256SUMS"
        endure "cannot fetch $1 from $sources" "let this machine reach that address" download_reason
    done
}

# The creator has put the packages into the folder, or their URL and their digests.
read_folder() {
    if [ ! -s URL ]; then
        sums=$(find . -name '*.deb' -printf '%P\n' | xargs -r sha256sum)
        return
    fi
    sources=$(cat URL) sums=$(tr '*' ' ' <SHA256SUMS)
    sources=${sources%/}/
    [ "${sources%%:*}" != https ] || [ -s /etc/ssl/certs/ca-certificates.crt ] || {
        step "installing ca-certificates"
        apt-get -q update || true
        DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -q -y -o DPkg::Lock::Timeout=300 --no-remove install ca-certificates
    }
}

# Installs the packages and the tools. It sets `files` and `engine`.
set_up() {
    mkdir -p "$folder"
    cd "$folder"
    [ -n "$sums" ] || read_folder
    architecture=$(dpkg --print-architecture)
    files='' setup=''
    for package in $packages; do
        file=$(echo "$sums" | cut -c 67- | grep -x "${package}_.*_$architecture\.deb" | sort -V | tail -n 1)
        [ -n "$file" ] || fail "$name finds no package $package for $architecture; put one into $folder on the engines' machines, and add $name anew"
        obtain "$file"
        files="$files ./$file"
        # The package's own script knows best what its programs need.
        [ "$package" != gulpd ] || setup=$(dpkg-deb --fsys-tarfile "$file" 2>/dev/null | tar -xO --occurrence ./usr/bin/gulp-setup 2>/dev/null) ||
            setup=$(echo "$spare_setup" | base64 -d | gzip -d 2>/dev/null) || setup=''
    done
    [ -n "$setup" ] || fail "the package gulpd has no gulp-setup; build the packages again"
    # shellcheck disable=SC2086 # each option and each file is a word
    engine=$(printf '%s\n' "$setup" | sh -s -- $setup_options --patience $((patience / 5)) $files) || exit
    [ "$engine" != none ] || engine=''
    # Four backups reach back most of a day, and take 8 GiB if the store is at its quota.
    ! $may_vote || add_settings gulpd GULPD_BACKUP_DIR GULPD_BACKUP_DIR=/var/backups/gulpd GULPD_BACKUP_INTERVAL=6h GULPD_BACKUP_KEEP=4
}

# add_settings PROGRAM PATTERN LINE … does nothing if the image or the owner has set a variable that matches.
add_settings() {
    settings=/etc/default/$1 pattern=$2
    shift 2
    ! grep -Eqs "^($pattern)=" "$settings" || return 0
    [ -z "$(tail -c 1 "$settings" 2>/dev/null)" ] || echo >>"$settings"
    printf '%s\n' "$@" >>"$settings"
}

# gulp_join ARGUMENT …
gulp_join() {
    gulp-join --name "$name" ${address:+--address "$address"} ${zone:+--zone "$zone"} ${labels:+--labels "$labels"} \
        ${engine:+"--container-engine=$engine"} "$@" 2>&1
}

start_services() {
    [ -n "$units" ] || return 0
    ! $joins_gateways || add_settings megam-gateway 'MEGAM_GATEWAY_(PUBLIC_URL|LISTEN|BEHIND_DOORS)' \
        MEGAM_GATEWAY_BEHIND_DOORS=true MEGAM_GATEWAY_SHARE_DATABASE=join
    case $units in *megam-analytics*)
        # Gateways on other machines must reach the analytics, which by default listens on loopback. A reboot takes less than the delay,
        # so it does not cost the kept logs.
        own=$(sed -n 's/^GULPD_AGENT_LISTEN_ADDRESS=\(.*\):2390$/\1/p' /etc/default/gulpd-join)
        add_settings megam-analytics MEGAM_ANALYTICS_FLAGS "MEGAM_ANALYTICS_FLAGS=--listen $own:9010 --take-over-after 3m"
        ;;
    esac
    step "starting $units"
    # shellcheck disable=SC2086 # each unit is a word
    systemctl --quiet enable --now $units || fail "cannot start $units; read journalctl on this machine"
}
