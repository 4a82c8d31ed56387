# shellcheck shell=sh
# Up to 0.2 this package was called gulp. The old scripts stop all components at a removal, and delete the settings and perhaps the data at a
# purge. All that is ours now, and dpkg has no other way to keep them from running (docs/contributing/decisions/packages.md). Debian's own gulp
# never mentions gulpd.
disarm_old_package() {
    for name in prerm postrm; do
        script=$(dpkg-query --control-path gulp $name 2>/dev/null) || continue
        if [ -f "$script" ] && grep -q gulpd "$script"; then
            rm "$script"
            [ $name = prerm ] || echo "gulpd takes over the files of the old package gulp. Afterwards, \"apt purge gulp\" is safe and removes the rest."
        fi
    done
}
