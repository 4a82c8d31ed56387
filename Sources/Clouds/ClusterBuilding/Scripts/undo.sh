# shellcheck shell=sh
# Takes back the settings of gulp-setup. The tools stay, and so does a file that the owner has changed.
# remove.sh and the postrm of the package gulpd both get this text, because neither can rely on a file of the package.
undo_setup() {
    state=/var/lib/gulpd-setup
    find $state/written -type f -printf '/%P\n' 2>/dev/null | while read -r file; do
        if cmp -s "$file" "$state/written$file"; then rm "$file"; fi
    done
    find $state/set-aside -type f -printf '/%P\n' 2>/dev/null | while read -r file; do
        # Its own package may have been purged first.
        if [ ! -e "$file" ] && dpkg-query --search "$file" >/dev/null 2>&1; then install -D -m 644 "$state/set-aside$file" "$file"; fi
    done
    [ ! -e $state/masked-haproxy ] || systemctl --quiet unmask haproxy.service || true
    rm -rf $state
}
