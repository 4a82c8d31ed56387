# shellcheck shell=sh source-path=SCRIPTDIR
# Makes a machine a node of a running cluster. BootScript.swift sets these variables, and those of boot.sh:
# A join URL, or the addresses of an open cluster's members.
: "${cluster:?}"
# The packages that stay in the folder: `nothing`, the `installed` ones, `all`, or their `url`.
: "${keeps:?}"

. ./boot.sh

main() {
    set_up
    step "joining the cluster"
    # As an argument, the URL's secret would show in the list of processes.
    said=$(printf '%s\n' "$cluster" | gulp_join -) || fail "$said"
    await "cannot join the cluster at ${cluster%%#*}" "let this machine reach those ports, and check its clock" \
        test -e /var/lib/gulpd/cluster.json
    say "joined the cluster"
    # shellcheck disable=SC2086 # each file is a word
    case $keeps in
    nothing) rm -f $files ;;
    all) for file in $(echo "$sums" | cut -c 67-); do obtain "$file"; done ;;
    url)
        rm -f $files
        echo "$sums" >SHA256SUMS
        echo "$sources" >URL
        ;;
    esac
    start_services
}

# The script itself may be on standard input.
main </dev/null
