import CloudModel
import HostPort
import LaunchModel

/// The places from which a machine fetches its packages.
enum PackageSources {
    /// It ends with a slash.
    case url(String)
    case engines([HostAndPort])
}

/// The shell script that installs the packages on a Debian machine, and makes it a node.
///
/// It needs no program that an image with cloud-init may lack, so it fetches with Python and not with curl.
struct BootScript {
    /// The script's own lines on the console begin with this.
    static let mark = "megam-boot: "

    var name: String
    var zone: String?
    /// Empty if the join URL has them.
    var labels: [String: String]
    var services: [MachineTemplate.Service]
    /// The script gives up waiting after this long.
    var patienceSeconds: Int
    var mayVote = false
    /// Whether its gateway serves the page through the doors, with the accounts from the store.
    var joinsGateways = false
    var cloud: Cloud.Kind?
    /// Set on a person's own server: the address at which the others reach it. Such a machine may have other work.
    var serverAddress: String?

    /// - Parameter cluster: a join URL, or the addresses of an open cluster's members.
    func joining(_ cluster: String, packages: [PackageFile], from sources: PackageSources) throws(CloudError) -> String
    {
        let sums = packages.map { "\($0.sha256)  \($0.name)" }.joined(separator: "\n")
        let (urls, keeping) =
            switch sources {
            case .url(let url): ([url], #"rm -f $files; echo "$sums" >SHA256SUMS; echo "$sources" >URL"#)
            // An engine passes the packages on, also those of other architectures.
            case .engines(let addresses):
                (
                    addresses.map { "http://\($0)/" },
                    #"for file in $(echo "$sums" | cut -c 67-); do obtain "$file"; done"#
                )
            }
        return text(
            """
            sums=\(sums.quotedForShell)
            sources=\(urls.joined(separator: " ").quotedForShell)
            cluster=\(cluster.quotedForShell)
            \(installation)
            \(try joinSteps())
            \(services.contains(.engine) ? keeping : "rm -f $files")
            """)
    }

    /// Joins with the packages that are in the folder already.
    func joining(_ cluster: String) throws(CloudError) -> String {
        text(
            [Self.presentPackages, "cluster=\(cluster.quotedForShell)", installation, try joinSteps()].joined(
                separator: "\n"))
    }

    private func joinSteps() throws(CloudError) -> String {
        """
        # As an argument, the URL's secret would show in the list of processes.
        said=$(printf '%s\\n' "$cluster" | gulp-join \(try joinOptions()) $engine - 2>&1) || fail "$said"
        await test -e /var/lib/gulpd/cluster.json -- \\
            "cannot join the cluster at ${cluster%%#*}" "let this machine reach those ports, and check its clock"
        say "joined the cluster"
        """
    }

    private static let presentPackages = #"""
        sources=$(cat URL 2>/dev/null || true)
        if [ -n "$sources" ]; then sources=${sources%/}/ sums=$(tr '*' ' ' <SHA256SUMS); else sums=$(find . -name '*.deb' -printf '%P\n' | xargs -r sha256sum); fi
        """#

    /// - Parameter restoring: commands that fill gulpd's data directory; nil to found a new store.
    func founding(voters: Int, restoring: String? = nil, beforeServices: String) throws(CloudError) -> String {
        let founding = restoring == nil ? "--found --size \(voters)" : ""
        return text(
            """
            \(Self.presentPackages)
            \(installation)
            \(restoring.map { $0 + "\n" } ?? "")said=$(gulp-join \(founding) \(try joinOptions()) $engine 2>&1) || fail "$said"
            await gulpctl join-url -- "the store does not start" "read journalctl -u gulpd on this machine"
            say "founded the cluster"
            \(beforeServices)
            """)
    }

    /// The steps before `gulp-join`. They leave its option for containers in `$engine`.
    private var installation: String {
        let callsLibvirt = cloud == .libvirt && (services.contains(.engine) || services.contains(.gateway))
        var steps = [
            // dpkg would leave a person's own server with broken dependencies if its mirror fails.
            "install_packages" + (serverAddress == nil ? "" : " by-apt"),
            MachineTools.installation(callsLibvirt: callsLibvirt, isServer: serverAddress != nil),
        ]
        // A server's image need not have cloud-init, and so may lack Python.
        if serverAddress != nil {
            steps.insert(
                #"[ -z "$sources" ] || command -v python3 >/dev/null || { update_lists; apt_get install python3 ca-certificates; }"#,
                at: 0)
        }
        return (steps + (mayVote ? [Self.backupSettings] : [])).joined(separator: "\n")
    }

    private func joinOptions() throws(CloudError) -> String {
        try MachineBoot.check(labels: labels)
        var options = ["--name", name] + (serverAddress.map { ["--address", $0] } ?? [])
        // gulp-join refuses any other zone. The node then has it from its join URL, or not at all.
        if let zone, zone.hasOnlyLettersDigits(and: "._-"), zone.first?.isPunctuation == false {
            options += ["--zone", zone]
        }
        if !labels.isEmpty { options += ["--labels", labels.map { "\($0)=\($1)" }.sorted().joined(separator: ",")] }
        return options.map(\.quotedForShell).joined(separator: " ")
    }

    /// The steps are a function, so that the shell has read them all before a command can read its standard input.
    private func text(_ steps: String) -> String {
        let services = MachineTemplate.Service.allCases.filter(services.contains)
        var starts = services.isEmpty ? [] : ["start_units " + services.map(\.unit).joined(separator: " ")]
        if services.contains(.analytics) { starts.insert(Self.analyticsSetting, at: 0) }
        if joinsGateways { starts.insert(Self.gatewaySettings, at: 0) }
        return """
            set -eu
            umask 022
            export DEBIAN_FRONTEND=noninteractive
            folder=\(MachineBoot.standardFolder)
            packages='\(PackageFile.packages(for: services).joined(separator: " "))'
            patience=\(patienceSeconds)
            \(Self.functions)
            main() {
            mkdir -p $folder
            cd $folder
            \(steps)
            \(starts.joined(separator: "\n"))
            }
            main </dev/null

            """
    }

    /// Four backups reach back most of a day, and take 8 GiB if the store is at its quota.
    private static let backupSettings = #"""
        grep -qs ^GULPD_BACKUP_DIR= /etc/default/gulpd ||
            printf 'GULPD_BACKUP_%s\n' DIR=/var/backups/gulpd INTERVAL=6h KEEP=4 >>/etc/default/gulpd
        """#

    /// Gateways on other machines must reach the analytics, which by default listens on loopback. A reboot takes less
    /// than the delay, so it does not cost the kept logs.
    private static let analyticsSetting = #"""
        address=$(sed -n 's/^GULPD_AGENT_LISTEN_ADDRESS=\(.*\):2390$/\1/p' /etc/default/gulpd-join)
        grep -q ^MEGAM_ANALYTICS_FLAGS= /etc/default/megam-analytics ||
            echo "MEGAM_ANALYTICS_FLAGS=--listen $address:9010 --take-over-after 3m" >>/etc/default/megam-analytics
        """#

    /// An image may bring its own settings.
    private static let gatewaySettings = #"""
        grep -Eq '^MEGAM_GATEWAY_(PUBLIC_URL|LISTEN|BEHIND_DOORS)=' /etc/default/megam-gateway ||
            printf 'MEGAM_GATEWAY_%s\n' BEHIND_DOORS=true SHARE_DATABASE=join >>/etc/default/megam-gateway
        """#

    private static let functions = #"""
        say() { printf '\#(mark)%s\n' "$(printf %s "$*" | tr '\n' ' ')"; }
        fail() { say "$*"; exit 1; }
        now() { cut -d . -f 1 /proc/uptime; }
        begin() { began=$(now) warned=false; }
        # Reports a lasting problem once, and ends the script when the patience is used up.
        endure() {
            waited=$(($(now) - began))
            [ $waited -lt $patience ] || fail "$1 ($($3)); $2"
            if [ $waited -ge 20 ] && ! $warned; then say "$1 ($($3)), and keeps trying; $2"; warned=true; fi
            if $warned; then sleep 3; else sleep 0.3; fi
        }
        gulpd_reason() {
            journalctl -u gulpd -o cat -n 100 2>/dev/null | grep -E '"level":"(warn|error)|^gulpd:' | tail -n 1 |
                sed -E 's/.*"reason":"([^"]*)".*/\1/; s/.*"msg":"([^"]*)".*/\1/' | cut -c -300
        }
        # await WORD WORD [WORD] -- PROBLEM ADVICE
        await() {
            check=
            while [ "$1" != -- ]; do check="$check $1"; shift; done
            begin
            until $check >/dev/null 2>&1; do endure "$2" "$3" gulpd_reason; done
        }
        download() {
            python3 -I -c '
        import sys, urllib.request
        try:
            answer = urllib.request.urlopen(sys.argv[1], timeout=10)
            for _ in range(2048):
                sys.stdout.buffer.write(answer.read(1 << 20))
            sys.exit("the answer is cut short" if answer.length else 0)
        except Exception as error:
            sys.exit(str(getattr(error, "reason", error)))' "$1"
        }
        matches() { echo "$digest  $1" | sha256sum --check --status 2>/dev/null; }
        download_reason() { echo "$first"; }
        obtain() {
            digest=$(echo "$sums" | awk -v file="$1" '$2 == file { print $1; exit }')
            begin
            until matches "$1"; do
                wrong= first=
                for source in $sources; do
                    if reason=$(download "$source$(echo "$1" | sed s/+/%2B/g)" 2>&1 >"$1.part"); then
                        if matches "$1.part"; then mv "$1.part" "$1"; return; fi
                        wrong=$source
                    fi
                    first=${first:-$reason}
                done
                rm -f "$1.part"
                [ -z "$wrong" ] || fail "$1 from $wrong has the wrong digest, so nothing of it is installed; put the right file there, or correct SHA256SUMS"
                endure "cannot fetch $1 from $sources" "let this machine reach that address" download_reason
            done
        }
        apt_get() { apt-get -q -y -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 --no-install-recommends "$@"; }
        updated=false
        update_lists() { if ! $updated && apt_get --error-on=any update; then updated=true; fi; }
        install_packages() {
            architecture=$(dpkg --print-architecture)
            files=
            for package in $packages; do
                file=$(echo "$sums" | cut -c 67- | grep -x "${package}_.*_$architecture\.deb" | sort -V | tail -n 1)
                [ -n "$file" ] || fail "there is no package $package for $architecture; put one into $folder on the engines' machines, or choose another size"
                obtain "$file"
                files="$files ./$file"
            done
            # An image that has all dependencies needs no mirror.
            if [ "${1:-}" != by-apt ] && dpkg --install $files; then return; fi
            update_lists
            apt_get --fix-broken --no-remove install $files ||
                fail "cannot install the packages' dependencies; use an image of Debian 12 or 13, and let it reach a mirror"
            apt_get install ansible-core || say "cannot install ansible-core, which only TOSCA's playbooks need"
        }
        start_units() { systemctl --quiet enable --now "$@" || fail "cannot start $*; read journalctl on this machine"; }
        """#
}

extension MachineTemplate.Service {
    var debianPackage: String { self == .engine ? "megam" : unit }
    fileprivate var unit: String { self == .engine ? "megamd" : "megam-" + rawValue }
}
