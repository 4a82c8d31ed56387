# shellcheck shell=sh
# Each package brings the whole program, so that it installs alone and beside any other version. share_code FILE turns the installed copies
# of that file into hard links, so that the disk and the memory hold one. dpkg replaces a file by a new one, which ends the sharing.
share_code() {
    copies='' kept='' most=0
    # Among equals another package's copy is kept, because it may be running.
    for copy in /usr/bin/gulpd /usr/bin/gulpctl /usr/bin/megam /usr/bin/megamd /usr/bin/megam-gateway /usr/bin/megam-analytics; do
        # An admin may have given one name another owner or mode, which links cannot have.
        [ "$(stat -c '%F %a %u %g' "$copy" 2>/dev/null)" = "$(stat -c '%F %a %u %g' "$1")" ] || continue
        rank=$(($(stat -c %h "$copy") * 2))
        if [ "$(stat -c %i "$copy")" != "$(stat -c %i "$1")" ]; then
            cmp -s "$copy" "$1" || continue
            rank=$((rank + 1))
        fi
        copies="$copies $copy"
        [ $rank -le $most ] || kept=$copy most=$rank
    done
    for copy in $copies; do
        [ "$(stat -c %i "$copy")" != "$(stat -c %i "$kept")" ] || continue
        # The name is never missing, and a copy that cannot be replaced works too.
        { ln -f "$kept" "$copy.shared" && mv -f "$copy.shared" "$copy"; } || rm -f "$copy.shared"
    done
}
